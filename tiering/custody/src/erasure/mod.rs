//! Erasure, which destroys the keys of some elements.
//!
//! An erasure is `deferred` while a hold covers it. It is `erased` once `system` orders its keys destroyed, from when on no
//! member reads the values. It is `final` once no member and no backup of the keyring has these keys. An
//! erasure that is withdrawn while it is deferred is `cancelled`.
//!
//! The state `partial` is not stored. It is shown in place of `erased` and `final` if something [remains] that gives a value back.

mod approval;
pub(crate) mod deferred;
pub(crate) mod job;
mod moved;
mod procedures;
mod reach;
mod record;

use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;

use retrograph_engine::QueryError;
use retrograph_engine::output::element_of;
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;
use retrograph_keyring::KeyRange;
use retrograph_server::{Database, Field, Records, damaged_record, record};

pub(crate) use self::procedures::procedures;
use self::reach::{Reach, has_plain_versions};
pub use self::record::RECORD_TITLE;
use crate::custody::{has_records, own};
use crate::keyring::{self, Settled};
use crate::procedure::{failed, int, now};
use crate::{holds, texts};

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
        /// The names of the properties that are sealed, and of those that have plain versions.
        "sealed" => sealed: Vec<Arc<str>>,
        "plain" => plain: Vec<Arc<str>>,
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
        "finalized" => finalized: Option<SystemTime>,
        /// What the record of the keyring said when the erasure became final.
        "members" => members: Option<Vec<Arc<str>>>,
        "backup" => backup: Option<Arc<str>>,
        "writtenOff" => written_off: Option<Vec<Arc<str>>>,
        "earlierBackups" => earlier_backups: Option<Vec<Arc<str>>>,
    }
}

/// What can give a value back although the keys of an erasure are destroyed.
fn remains(erasure: &Erasure) -> BTreeSet<String> {
    let both = erasure
        .sealed
        .iter()
        .filter(|name| erasure.plain.contains(name));
    let unreached = erasure.unreached.iter().flatten().map(ToString::to_string);
    both.map(|name| has_plain_versions(name))
        .chain(unreached)
        .collect()
}

/// The state of an erasure as it is shown and signed.
fn state(erasure: &Erasure) -> Arc<str> {
    match matches!(&*erasure.state, "erased" | "final") && !remains(erasure).is_empty() {
        true => "partial".into(),
        false => Arc::clone(&erasure.state),
    }
}

/// A deferred erasure with what its elements have now, added to what they had when it was requested. They may have got new keys
/// in a fork meanwhile.
fn reached_now(database: &Database, erasure: Erasure) -> Result<Erasure, QueryError> {
    let mut listed = database.graphs().map_err(failed)?.into_iter();
    // The ids in an erasure from after the restored moment may have gone to other elements.
    let Some(info) =
        listed.find(|info| info.group == erasure.group && erasure.lost_holds.is_none())
    else {
        return Ok(erasure);
    };
    let elements = erasure
        .elements
        .iter()
        .filter_map(|id| element_of(id))
        .collect();
    let graph = database.current_graph(&info.name).map_err(failed);
    // The keys that are known are destroyed in any case.
    let mut reach = graph.and_then(|graph| Reach::of(database, (&info, &graph), &elements, &|| Ok(()))).unwrap_or_else(|error| Reach {
        unreached: [format!("the elements may have got further keys while the erasure waited, and cannot be read: {error}")].into(),
        ..Reach::default()
    });
    reach
        .unreached
        .extend(erasure.unreached.iter().flatten().map(ToString::to_string));
    reach.keys.extend(keys_of(&erasure)?);
    reach.sealed.extend(erasure.sealed);
    reach.plain.extend(erasure.plain);
    Ok(Erasure {
        keys: KeyRange::encode_all(&reach.keys).into(),
        sealed: reach.sealed.into_iter().collect(),
        plain: reach.plain.into_iter().collect(),
        unreached: Some(reach.unreached.into_iter().map(Arc::from).collect()),
        ..erasure
    })
}

fn keys_of(erasure: &Erasure) -> Result<Vec<KeyRange>, QueryError> {
    KeyRange::decode_all(&erasure.keys).ok_or_else(|| damaged_record("Erasure", "keys"))
}

/// The holds in force that cover an erasure.
fn covering_holds(
    records: &Records<'_>,
    erasure: &Erasure,
) -> Result<Vec<holds::Terms>, QueryError> {
    let elements: HashSet<_> = erasure.elements.iter().collect();
    let mut holds = holds::active_in(records, erasure.family)?;
    // Any hold covers the query texts of its graph.
    holds.retain(|hold| {
        let covers = |held: &Vec<_>| held.iter().any(|element| elements.contains(element));
        erasure.text_domain.is_some() || hold.elements.as_ref().is_none_or(covers)
    });
    Ok(holds)
}

/// What an erasure has to wait for.
fn obstacles(records: &Records<'_>, erasure: &Erasure) -> Result<Vec<String>, QueryError> {
    let mut obstacles = Vec::from_iter(covering_holds(records, erasure)?.iter().map(holds::named));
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

/// Orders the keys of a deferred erasure destroyed, unless it has to wait. Returns whether it did.
fn carry_out(
    database: &Database,
    records: &Records<'_>,
    erasure: &Erasure,
) -> Result<bool, QueryError> {
    if !obstacles(records, erasure)?.is_empty() {
        return Ok(false);
    }
    let mut ranges = keys_of(erasure)?;
    let keyring = database.keyring().current().map_err(failed)?;
    let generation = keyring.first_key(erasure.family);
    ranges.extend(generation.map(|name| KeyRange {
        first: 0,
        ..name.into()
    }));
    ranges.extend(
        erasure
            .text_domain
            .map(|domain| texts::keys_until(domain, MachineClock.now().0)),
    );
    let epoch = keyring::order_destruction(database, records, &ranges)?;
    let text =
        "MATCH (e:Erasure {id: $id}) SET e.state = 'erased', e.epoch = $epoch, e.erased = $now";
    records.run(
        text,
        [
            ("id", erasure.id.to_value()),
            ("epoch", int(epoch)),
            ("now", now()),
        ],
    )?;
    Ok(true)
}

/// Carries out the erasures that no hold covers any more.
pub(crate) fn carry_out_deferred(database: &Database) -> Result<(), QueryError> {
    if !has_records(database, "Erasure") {
        return Ok(());
    }
    let text = "MATCH (e:Erasure {state: 'deferred'}) RETURN properties(e) ORDER BY e.requested";
    let mut is_any = false;
    for erasure in database.records()?.read(text, [])? {
        if !obstacles(&database.records()?, &erasure)?.is_empty() {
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
    if is_any {
        database.spread_rules();
    }
    Ok(())
}

/// Marks the erasures as final that all holders of the keyring have settled.
pub(crate) fn finalize(
    database: &Database,
    settings: &keyring::Settings,
    settled: &[(u64, Result<Settled, String>)],
) -> Result<(), QueryError> {
    let epochs = settled
        .iter()
        .map(|(_, settled)| settled.as_ref().map_or(0, |settled| settled.epoch));
    let epoch = epochs.min().unwrap_or(0);
    database.change_records(
        &own(format!(
            "declare the erasures up to key epoch {epoch} final"
        )),
        |records| {
            // A member or a store that was added meanwhile has not been asked.
            if keyring::settings(records)? != *settings {
                return Ok(());
            }
            let fields = [
                ("state", "final".into()),
                ("finalized", now()),
                ("members", settings.holders.to_value()),
                ("backup", settings.backup.to_value()),
                ("writtenOff", settings.written_off.to_value()),
                ("earlierBackups", settings.earlier_backups.to_value()),
            ];
            let text =
                "MATCH (e:Erasure {state: 'erased'}) WHERE e.epoch <= $epoch SET e += $fields";
            records
                .run(
                    text,
                    [("epoch", int(epoch)), ("fields", Value::map(fields))],
                )
                .map(drop)
        },
    )?;
    Ok(())
}
