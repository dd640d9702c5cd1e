//! Erasure, which redacts the plain values of some elements and destroys the keys of their sealed ones.
//!
//! An erasure is `deferred` while a hold covers it, and `cancelled` if it is withdrawn then. It is `erased` once `system` orders
//! it, and goes through the [stages](Stage). It is `final` after the last stage, once no member and no backup of the keyring has
//! its keys.
//!
//! Two states are not stored. `erasing` is shown in the first stage, and `partial` if something [remains] that gives a value back.

mod approval;
pub(crate) mod deferred;
mod identifiers;
pub(crate) mod job;
pub(crate) mod member;
mod moved;
mod procedures;
pub(crate) mod progress;
mod quoted;
mod reach;
mod record;
mod related;
mod request;

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use retrograph_engine::QueryError;
use retrograph_engine::output::{element_id, element_of};
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::redaction::Order;
use retrograph_graph::value::Value;
use retrograph_keyring::KeyRange;
use retrograph_server::{Database, Field, Records, damaged_record, record};

pub(crate) use self::procedures::procedures;
pub use self::record::RECORD_TITLE;
use crate::custody::{has_records, own};
use crate::keyring::{self, Settled};
use crate::procedure::{failed, int, now};
use crate::{holds, texts};

/// Where the values of an erasure still are.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stage {
    /// In the rows of a graph.
    Values,
    /// In query texts, or in files of the members.
    Files,
    /// In backups, the archive, or cold files that were replaced.
    Copies,
    /// Nowhere.
    Done,
}

impl Field for Stage {
    fn from_value(value: &Value) -> Option<Self> {
        let all = [Self::Values, Self::Files, Self::Copies, Self::Done];
        all.into_iter().find(|stage| stage.to_value() == *value)
    }

    fn to_value(&self) -> Value {
        match self {
            Self::Values => "values",
            Self::Files => "files",
            Self::Copies => "copies",
            Self::Done => "done",
        }
        .into()
    }
}

record! {
    /// An erasure. The fields from `epoch` on are set when it is carried out, and when it becomes final.
    pub(crate) struct Erasure: "Erasure" {
        "id" => id: Arc<str>,
        "graph" => graph: Arc<str>,
        "group" => group: u64,
        /// The domain of keys that the graph shares with its forks.
        "family" => family: u64,
        "elements" => elements: Vec<Arc<str>>,
        /// The encoded ranges of keys.
        "keys" => keys: Arc<[u8]>,
        /// The names of the properties that are sealed, and of those that keep plain versions.
        "sealed" => sealed: Vec<Arc<str>>,
        "plain" => plain: Vec<Arc<str>>,
        /// The names of the properties whose plain versions are redacted.
        "redacted" => redacted: Option<Vec<Arc<str>>>,
        /// The encoded order for the graph, and then any for `system`. There are none before format 11.
        "orders" => orders: Option<Vec<Arc<[u8]>>>,
        /// Describes the elements that were found to be related, and are not erased.
        "related" => related: Option<Vec<Arc<str>>>,
        /// Copies that the keys do not cover. Release 0f86f95a did not record them.
        "unreached" => unreached: Option<Vec<Arc<str>>>,
        /// The domain of the keys of query texts, if all texts are erased too.
        "textDomain" => text_domain: Option<u64>,
        "reason" => reason: Option<Arc<str>>,
        "requestedBy" => requested_by: Arc<str>,
        "requested" => requested: SystemTime,
        /// Whether a second person has approved it.
        "isApproved" => is_approved: Option<bool>,
        /// For an erasure that was [recovered](deferred) after a restore: the holds that deferred it, and that the restore has lost.
        "lostHolds" => lost_holds: Option<Vec<Arc<str>>>,
        "state" => state: Arc<str>,
        "epoch" => epoch: Option<u64>,
        "erased" => erased: Option<SystemTime>,
        /// The holds for which the keys are kept, because they seal a held query text.
        "keptFor" => kept_for: Option<Vec<Arc<str>>>,
        "stage" => stage: Option<Stage>,
        /// What the stage waits for, and when that is expected to end.
        "remainders" => remainders: Option<Vec<Arc<str>>>,
        "until" => until: Option<SystemTime>,
        /// Since when the files of all members are without the values.
        "scrubbed" => scrubbed: Option<SystemTime>,
        /// The remainders that a user has declared destroyed.
        "declaredGone" => declared_gone: Option<Vec<Arc<str>>>,
        "finalized" => finalized: Option<SystemTime>,
        /// What the record of the keyring said when the last copy of the keys was gone.
        "members" => members: Option<Vec<Arc<str>>>,
        "backup" => backup: Option<Arc<str>>,
        "writtenOff" => written_off: Option<Vec<Arc<str>>>,
        "earlierBackups" => earlier_backups: Option<Vec<Arc<str>>>,
    }
}

impl Erasure {
    fn orders(&self) -> Result<Vec<Order>, QueryError> {
        let orders = self
            .orders
            .iter()
            .flatten()
            .map(|bytes| Order::decode(bytes));
        orders
            .collect::<Result<_, _>>()
            .map_err(|_| damaged_record("Erasure", "orders"))
    }

    fn keys(&self) -> Result<Vec<KeyRange>, QueryError> {
        KeyRange::decode_all(&self.keys).ok_or_else(|| damaged_record("Erasure", "keys"))
    }

    /// The names of all properties that go.
    fn erases(&self) -> Vec<Arc<str>> {
        let names = self.sealed.iter().chain(self.redacted.iter().flatten());
        Vec::from_iter(BTreeSet::from_iter(names.cloned()))
    }
}

/// What can give a value back although an erasure has done all that it does.
fn remains(erasure: &Erasure) -> BTreeSet<String> {
    let sealed = erasure.sealed.iter().filter(|_| erasure.redacted.is_none());
    let both = sealed.filter(|name| erasure.plain.contains(name));
    let unreached = erasure.unreached.iter().flatten().map(ToString::to_string);
    both.map(|name| format!("the property `{name}` has plain versions"))
        .chain(unreached)
        .collect()
}

/// The state of an erasure as it is shown and signed.
fn state(erasure: &Erasure) -> Arc<str> {
    match &*erasure.state {
        "erased" if erasure.stage == Some(Stage::Values) => "erasing".into(),
        "erased" | "final" if !remains(erasure).is_empty() => "partial".into(),
        _ => Arc::clone(&erasure.state),
    }
}

/// The holds in force that cover an erasure.
fn covering_holds(
    database: &Database,
    records: &Records<'_>,
    erasure: &Erasure,
) -> Result<Vec<holds::Terms>, QueryError> {
    let mut holds = holds::active_in(records, erasure.family)?;
    // Any hold covers the query texts of its graph.
    if erasure.text_domain.is_none() && !holds.is_empty() {
        let mut births = HashMap::<_, _>::from_iter(
            erasure
                .elements
                .iter()
                .map(|id| (id.to_string(), Version(0))),
        );
        let subjects = erasure
            .orders()?
            .into_iter()
            .take(1)
            .flat_map(|it| it.subjects);
        births.extend(subjects.map(|subject| (element_id(subject.element), subject.birth)));
        let relatives = database.relatives(erasure.group).map_err(failed)?;
        holds.retain(|(group, hold)| {
            // After a fork, the two graphs give the same ids to different elements.
            let relative = relatives.iter().find(|relative| relative.group == *group);
            let is_shared = |birth: &Version| relative.is_none_or(|it| *birth <= it.common);
            match &hold.elements {
                None => births.values().any(is_shared),
                Some(held) => held
                    .iter()
                    .filter_map(|id| births.get(&**id))
                    .any(is_shared),
            }
        });
    }
    Ok(holds.into_iter().map(|(_, hold)| hold).collect())
}

/// What a deferred erasure has to wait for.
fn obstacles(
    database: &Database,
    records: &Records<'_>,
    erasure: &Erasure,
) -> Result<Vec<String>, QueryError> {
    let mut obstacles = Vec::from_iter(
        covering_holds(database, records, erasure)?
            .iter()
            .map(holds::named),
    );
    obstacles.dedup();
    obstacles.extend(erasure.lost_holds.iter().flatten().map(|id| {
        format!("legal hold {id}, which the restore has lost: place it again if it still stands, request the erasure again, and cancel this one")
    }));
    let unconfirmed = records.run("MATCH (:UnconfirmedHolds) RETURN {found: true}", [])?;
    obstacles.extend(
        unconfirmed
            .first()
            .map(|_| "`retrograph restore confirm`".to_owned()),
    );
    Ok(obstacles)
}

/// All keys that an erasure destroys now: those of its elements, and those of the query texts that may concern them.
fn doomed_keys(database: &Database, erasure: &Erasure) -> Result<Vec<KeyRange>, QueryError> {
    let mut ranges = erasure.keys()?;
    if ranges.is_empty() && erasure.text_domain.is_none() {
        return Ok(ranges);
    }
    let keyring = database.keyring().current().map_err(failed)?;
    let generation = keyring.first_key(erasure.family);
    ranges.extend(generation.map(|name| KeyRange {
        first: 0,
        ..name.into()
    }));
    let texts = erasure.text_domain;
    ranges.extend(texts.map(|domain| texts::keys_until(domain, MachineClock.now().0)));
    Ok(ranges)
}

/// Orders the keys of an erasure destroyed, if it has any.
fn destroy_keys(
    database: &Database,
    records: &Records<'_>,
    erasure: &Erasure,
) -> Result<(), QueryError> {
    let ranges = doomed_keys(database, erasure)?;
    let epoch = match ranges.is_empty() {
        true => Value::Null,
        false => int(keyring::order_destruction(database, records, &ranges)?),
    };
    let text = "MATCH (e:Erasure {id: $id}) SET e.epoch = $epoch, e.keptFor = null";
    records
        .run(text, [("id", erasure.id.to_value()), ("epoch", epoch)])
        .map(drop)
}

/// Orders a deferred erasure carried out, unless it has to wait. Returns whether it did.
fn carry_out(
    database: &Database,
    records: &Records<'_>,
    erasure: &Erasure,
) -> Result<bool, QueryError> {
    if !obstacles(database, records, erasure)?.is_empty() {
        return Ok(false);
    }
    if erasure.kept_for.is_none() {
        destroy_keys(database, records, erasure)?;
    }
    let stage = erasure.orders.as_ref().map(|_| Stage::Values);
    let text =
        "MATCH (e:Erasure {id: $id}) SET e.state = 'erased', e.stage = $stage, e.erased = $now";
    let parameters = [
        ("id", erasure.id.to_value()),
        ("stage", stage.to_value()),
        ("now", now()),
    ];
    records.run(text, parameters).map(|_| true)
}

/// A deferred erasure with what its elements have now, added to what they had when it was requested.
fn reached_now(database: &Database, erasure: Erasure) -> Result<Erasure, QueryError> {
    let mut listed = database.graphs().map_err(failed)?.into_iter();
    // The ids in an erasure from after the restored moment may have gone to other elements.
    let Some(info) =
        listed.find(|info| info.group == erasure.group && erasure.lost_holds.is_none())
    else {
        return Ok(erasure);
    };
    let widened = || {
        let graph = database.current_graph(&info.name).map_err(failed)?;
        let order = match erasure.orders()?.into_iter().next() {
            Some(order) => order,
            None => {
                let elements = erasure.elements.iter().filter_map(|id| element_of(id));
                let chosen = elements.map(|element| (element, Some(Vec::new())));
                reach::order(&graph, &erasure.id, chosen.collect(), None)?
            }
        };
        let go_on = || Ok(());
        let search = related::Search::new(database, &graph, &order.subjects, &go_on)?;
        let related = search.describe(&order.subjects)?.into_iter();
        let mut erasure = erasure.clone();
        let related = BTreeSet::from_iter(related.chain(erasure.related.into_iter().flatten()));
        erasure.related = Some(related.into_iter().collect());
        reach::extend(database, (&info, &graph), erasure, order, &go_on)
    };
    // The keys that are known are destroyed in any case.
    Ok(widened().unwrap_or_else(|error| {
        let mut erasure = erasure;
        let reason = format!("the elements may have got further values while the erasure waited, and cannot be read: {error}");
        erasure.unreached.get_or_insert_default().push(reason.into());
        erasure
    }))
}

/// Carries out the erasures that no hold covers any more, and destroys the keys that no hold needs any more.
pub(crate) fn carry_out_deferred(database: &Database) -> Result<(), QueryError> {
    if !has_records(database, "Erasure") {
        return Ok(());
    }
    let text = "MATCH (e:Erasure {state: 'deferred'}) RETURN properties(e) ORDER BY e.requested";
    let mut is_any = false;
    for erasure in database.records()?.read(text, [])? {
        if !obstacles(database, &database.records()?, &erasure)?.is_empty() {
            continue;
        }
        let erasure = reached_now(database, erasure)?;
        let by = own(format!("carry out erasure {}", erasure.id));
        let key = [("id", erasure.id.to_value()), ("state", "deferred".into())];
        let (is_erased, _) = database.change_records(&by, |records| {
            if records.find::<Erasure>(&key)?.is_empty() {
                return Ok(false);
            }
            records.save(&key, &erasure)?;
            carry_out(database, records, &erasure)
        })?;
        is_any |= is_erased;
    }
    let text =
        "MATCH (e:Erasure {state: 'erased'}) WHERE e.keptFor IS NOT NULL RETURN properties(e)";
    for erasure in database.records()?.read::<Erasure, 0>(text, [])? {
        let active = holds::active_in(&database.records()?, erasure.family)?;
        let mut names = active.iter().map(|(_, hold)| Arc::from(holds::named(hold)));
        if names.any(|name| erasure.kept_for.iter().flatten().any(|it| *it == name)) {
            continue;
        }
        let kept_for = reach::holds_on_keys(database, &erasure)?;
        let by = own(format!("destroy the keys of erasure {}", erasure.id));
        database.change_records(&by, |records| match &kept_for {
            None => destroy_keys(database, records, &erasure),
            Some(holds) => {
                let text = "MATCH (e:Erasure {id: $id}) SET e.keptFor = $holds";
                records
                    .run(
                        text,
                        [("id", erasure.id.to_value()), ("holds", holds.to_value())],
                    )
                    .map(drop)
            }
        })?;
        is_any = true;
    }
    if is_any {
        database.spread_rules();
    }
    Ok(())
}

/// Marks the erasures as final that wait for nothing.
fn declare_final(records: &Records<'_>) -> Result<(), QueryError> {
    let text = "MATCH (e:Erasure {state: 'erased'}) WHERE coalesce(e.stage, 'done') = 'done' AND e.keptFor IS NULL \
                AND (e.epoch IS NULL OR e.members IS NOT NULL) SET e.state = 'final', e.finalized = $now";
    records.run(text, [("now", now())]).map(drop)
}

/// Notes in the erasures whose keys all holders of the keyring have destroyed that this is so.
pub(crate) fn note_keys_gone(
    database: &Database,
    settings: &keyring::Settings,
    settled: &[(u64, Result<Settled, String>)],
) -> Result<(), QueryError> {
    let epochs = settled
        .iter()
        .map(|(_, settled)| settled.as_ref().map_or(0, |settled| settled.epoch));
    let epoch = epochs.min().unwrap_or(0);
    let by = own(format!(
        "note that the keys up to epoch {epoch} are destroyed"
    ));
    database.change_records(&by, |records| {
        // A member or a store that was added meanwhile has not been asked.
        if keyring::settings(records)? != *settings {
            return Ok(());
        }
        let fields = [
            ("members", settings.holders.to_value()),
            ("backup", settings.backup.to_value()),
            ("writtenOff", settings.written_off.to_value()),
            ("earlierBackups", settings.earlier_backups.to_value()),
        ];
        let text = "MATCH (e:Erasure {state: 'erased'}) WHERE e.epoch <= $epoch AND e.members IS NULL SET e += $fields";
        records.run(text, [("epoch", int(epoch)), ("fields", Value::map(fields))])?;
        declare_final(records)
    })?;
    Ok(())
}
