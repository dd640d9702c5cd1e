//! The procedure `erasure.request`.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::sync::Arc;

use retrograph_approvals::commit_guarded;
use retrograph_engine::output::{element_id, element_of};
use retrograph_engine::{Duty, QueryError};
use retrograph_errors::chain;
use retrograph_graph::Graph;
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::redaction::Order;
use retrograph_graph::rows::meta::REDACTION_FORMAT;
use retrograph_graph::value::{Map, Value};
use retrograph_identity::{Arguments, Rows};
use retrograph_keyring::KeyRange;
use retrograph_server::{Field, GraphInfo, generation_domain, text_domain};

use super::procedures::{row, waits_for};
use super::reach::{self, Check, Chosen};
use super::related::Search;
use super::{Erasure, approval, carry_out, identifiers, job, moved, progress};
use crate::procedure::{Call, failed, list_of, new_id, refused};
use crate::{elements, holds, keyring, texts};

/// How many elements an erasure may have unless its caller allows more. It cannot be undone, so a query that finds far more
/// than one person is taken for a mistake.
const ELEMENTS: usize = 20;
const ELEMENTS_MAX: usize = 100_000;

const OPTIONS: [&str; 9] = [
    "parameters",
    "elements",
    "properties",
    "include",
    "suppress",
    "reason",
    "atMost",
    "texts",
    "dryRun",
];

/// The name that stands for all properties.
const ALL: &str = "*";

const INCLUDABLE: [&str; 4] = ["relationships", "twins", "merged", "matches"];

/// The options of a call.
struct Options(Map);

impl Options {
    fn is_set(&self, name: &str) -> Result<bool, QueryError> {
        match self.0.get(name) {
            None => Ok(false),
            Some(Value::Bool(is_set)) => Ok(*is_set),
            Some(_) => Err(refused(format!("the option `{name}` is true or false"))),
        }
    }

    fn texts(&self, name: &str) -> Result<Option<Vec<Arc<str>>>, QueryError> {
        let wrong = || refused(format!("the option `{name}` is a list of strings"));
        self.0
            .get(name)
            .map(|list| Vec::from_value(list).ok_or_else(wrong))
            .transpose()
    }

    /// A list of properties, each of which the graph has had.
    fn properties(
        &self,
        name: &str,
        graph: &Arc<Graph>,
    ) -> Result<Option<Vec<Arc<str>>>, QueryError> {
        let (names, catalog) = (self.texts(name)?, graph.read_latest().catalog());
        let is_unknown =
            |it: &&Arc<str>| catalog.key(it).is_none() && (&***it, name) != (ALL, "properties");
        match names.iter().flatten().find(is_unknown) {
            Some(unknown) => Err(refused(format!(
                "the graph has never had a property `{unknown:.60}`; names are case-sensitive, and `{ALL}` erases all properties"
            ))),
            None => Ok(names),
        }
    }

    fn limit(&self) -> Result<usize, QueryError> {
        match self.0.get("atMost") {
            None => Ok(ELEMENTS),
            Some(Value::Int(limit)) if (1..=ELEMENTS_MAX as i64).contains(limit) => {
                Ok(*limit as usize)
            }
            Some(_) => Err(refused(format!(
                "the option `atMost` is a number from 1 to {ELEMENTS_MAX}"
            ))),
        }
    }

    fn reason(&self) -> Result<Option<Arc<str>>, QueryError> {
        let reason = [self.0.get("reason").cloned().unwrap_or_default()];
        if !reason[0].is_null() {
            retrograph_approvals::reason(&Arguments::new("the option `reason`", &reason), 0)?;
        }
        Ok(Field::from_value(&reason[0]))
    }
}

/// The order for the elements that a call names or includes, and the search for what is related to those that it names.
fn choose<'s>(
    call: &'s Call<'_, '_>,
    graph: &'s Arc<Graph>,
    options: &Options,
    check: Check<'s>,
) -> Result<(Order, Search<'s>), QueryError> {
    let (id, limit) = (Arc::from(new_id()), options.limit()?);
    let too_many = |what: &str| {
        refused(format!(
            "{what} more than {limit} elements, and an erasure cannot be undone; allow more with `atMost` (--at-most)"
        ))
    };
    let (ids, include) = (
        options.texts("elements")?,
        options.texts("include")?.unwrap_or_default(),
    );
    if let Some(unknown) = include.iter().find(|it| !INCLUDABLE.contains(&&***it)) {
        return Err(refused(format!(
            "`{unknown:.40}` cannot be included; there are {}",
            INCLUDABLE.join(", ")
        )));
    }
    let includes = |kind: &str| include.iter().any(|it| **it == *kind);
    let named = options.properties("properties", graph)?.unwrap_or_default();
    let named = named.iter().all(|name| **name != *ALL).then_some(named);
    let identifiers = options.properties("suppress", graph)?;

    let mut found = match (call.arguments.value(1), &ids) {
        (Value::Null, Some(_)) => {
            elements::check_readable(call, graph).map(|()| BTreeSet::new())?
        }
        _ => elements::find(call, graph, (&call.arguments.text(1)?, &options.0), limit)?
            .ok_or_else(|| too_many("the query finds"))?,
    };
    for id in ids.iter().flatten() {
        let wrong = || {
            refused(format!(
                "`{id:.60}` is not the id of an element, as `elementId()` gives it"
            ))
        };
        found.insert(element_of(id).ok_or_else(wrong)?);
    }
    let mut chosen = Chosen::from_iter(found.into_iter().map(|it| (it, named.clone())));
    let subjects = reach::order(graph, &id, chosen.clone(), None)?.subjects;
    let search = Search::new(call.database, graph, &subjects, check)?;
    let [twins, matches] = match includes("twins") || includes("matches") {
        true => search.twins_and_matches()?,
        false => Default::default(),
    };
    if includes("merged") {
        chosen.extend(
            search
                .merged()?
                .into_keys()
                .map(|node| (node, named.clone())),
        );
    }
    // A twin is the subject under another id, and may have a twin of its own.
    let mut more = BTreeSet::from_iter(twins.keys().copied());
    while includes("twins") && chosen.len() <= limit {
        chosen.extend(more.iter().map(|it| {
            let own = twins.get(it).into_iter().flatten().cloned();
            (
                *it,
                named
                    .as_ref()
                    .map(|named| named.iter().cloned().chain(own).collect()),
            )
        }));
        more = moved::partners(graph, &chosen.keys().copied().collect(), check)?;
        if more.is_empty() {
            break;
        }
    }
    if includes("relationships") {
        let found = search
            .relationships(chosen.keys().copied())?
            .into_values()
            .flatten();
        for (element, _) in found {
            chosen.entry(element).or_insert_with(|| named.clone());
        }
    }
    for (element, names) in matches.into_iter().filter(|_| includes("matches")) {
        let own = chosen.entry(element).or_insert(Some(Vec::new()));
        own.iter_mut()
            .for_each(|own| own.extend(names.iter().cloned()));
    }
    match chosen.len() {
        0 => Err(refused("the option `elements` is empty")),
        count if count > limit => Err(too_many("the subject has")),
        _ => Ok((reach::order(graph, &id, chosen, identifiers)?, search)),
    }
}

/// The record of an erasure that is deferred.
fn requested(
    call: &Call<'_, '_>,
    (info, graph): (&GraphInfo, &Arc<Graph>),
    order: Order,
    options: &Options,
) -> Result<Erasure, QueryError> {
    let has_texts = options.is_set("texts")?;
    let inherited = texts::inherited(graph).into_iter().filter(|_| has_texts);
    let keys =
        Vec::from_iter(inherited.map(|id| texts::keys_until(text_domain(id), info.created.0)));
    let identity = graph.identity().filter(|_| has_texts);
    let erasure = Erasure {
        id: Arc::clone(&order.erasure),
        graph: Arc::clone(&info.name),
        group: info.group,
        family: generation_domain(graph),
        elements: order
            .subjects
            .iter()
            .map(|it| element_id(it.element).into())
            .collect(),
        keys: KeyRange::encode_all(&keys).into(),
        sealed: Vec::new(),
        plain: Vec::new(),
        redacted: None,
        orders: None,
        related: None,
        unreached: None,
        text_domain: identity.map(|of| text_domain(of.graph)),
        reason: options.reason()?,
        requested_by: Arc::clone(&call.context.caller.user),
        requested: MachineClock.now(),
        is_approved: None,
        lost_holds: None,
        state: "deferred".into(),
        epoch: None,
        erased: None,
        kept_for: None,
        stage: None,
        remainders: None,
        until: None,
        scrubbed: None,
        declared_gone: None,
        finalized: None,
        members: None,
        backup: None,
        written_off: None,
        earlier_backups: None,
    };
    let erasure = reach::extend(call.database, (info, graph), erasure, order, &|| {
        call.check()
    })?;
    if erasure.sealed.is_empty()
        && !erasure
            .orders()?
            .first()
            .is_some_and(|it| it.extent.removes_values())
    {
        return Err(refused(format!(
            "the elements have no sealed property and none that `properties` (--properties) names, so nothing can be erased; `retrograph erasure list` shows earlier erasures. Their plain properties are: {}",
            erasure.plain.join(", ")
        )));
    }
    Ok(erasure)
}

pub(super) fn request(call: &Call<'_, '_>) -> Result<Rows, QueryError> {
    let (database, caller) = (call.database, call.context.caller);
    let options = Options(call.options(2, &OPTIONS)?);
    database.require_in_relatives(caller, Duty::Erase, &call.arguments.text(0)?)?;
    let info = call.graph()?;
    let graph = database.recalled_graph(&info.name).map_err(failed)?;
    let check = || call.check();
    let (mut order, search) = choose(call, &graph, &options, &check)?;
    let unrecognised = identifiers::complete(&graph, &mut order)?;
    let chosen = order.subjects.clone();
    let is_dry_run = options.is_set("dryRun")?;
    // No hold is placed between the search for held texts and the order.
    let changing = (!is_dry_run).then(|| call.custody.changing.lock());
    let mut erasure = requested(call, (&info, &graph), order, &options)?;
    let ordered = erasure.orders()?.into_iter().next();
    let subjects = ordered.map_or(chosen, |order| order.subjects);
    // What was to be included, and lies in a copy of the graph, keeps the erasure from being whole.
    let (included, (mut unreached, mut elsewhere)) = (
        options.texts("include")?.unwrap_or_default(),
        (Vec::new(), Vec::new()),
    );
    for (kind, sentence) in search.in_copies(info.group)? {
        match included.iter().any(|it| **it == *kind) {
            true => unreached.push(sentence),
            false => elsewhere.push(sentence),
        }
    }
    erasure.unreached.get_or_insert_default().extend(unreached);
    let related = || {
        let found = search
            .describe(&subjects)?
            .into_iter()
            .chain(elsewhere.clone());
        Ok::<_, QueryError>(Vec::from_iter(
            found.chain(unrecognised.clone().map(Arc::from)),
        ))
    };
    if is_dry_run {
        erasure.related = Some(related()?);
        let mut row = row(database, &erasure, None)?;
        (row[0], row[2]) = (Value::Null, "dry run".into());
        if caller.authorizer.is_some()
            && approval::needed(&database.records()?, &erasure, caller)?.is_some()
        {
            let others = waits_for(database, &erasure, None)?.into_iter();
            row[6] = list_of(others.chain(["the approval of an ombudsperson".to_owned()]));
        }
        return Ok(vec![row]);
    }
    if erasure
        .orders()?
        .iter()
        .any(|it| it.extent.removes_values())
    {
        database
            .require_system_format(REDACTION_FORMAT)
            .map_err(failed)?;
    }
    holds::reconcile(database)?;
    let activity = format!(
        "request erasure {} in graph `{}`",
        erasure.id, erasure.graph
    );
    let is_erased = Cell::new(false);
    commit_guarded(database, &caller.into(), &activity, |records| {
        let change = approval::needed(records, &erasure, caller)?;
        let is_approved = (change.is_some() && caller.authorizer.is_some()).then_some(true);
        records.create(&Erasure {
            is_approved,
            ..erasure.clone()
        })?;
        is_erased.set(carry_out(database, records, &erasure)?);
        Ok(change)
    })?;
    // The erasure stands from here on. The upkeep repeats a step that fails, and the failure must not look like a refusal.
    let record_job = |erasure| drop(job::record(database, erasure, &caller.actor));
    record_job(&erasure);
    drop(changing);
    if is_erased.get() {
        database.spread_rules();
    }
    let redacted = progress::advance(call.custody, database).map(drop);
    let settled = keyring::maintain(call.custody, database);
    let outcome = redacted
        .and(settled)
        .and(progress::await_members(call.custody, database));
    let related = related().unwrap_or_else(|error| {
        vec![
            format!(
                "the search for related elements has failed: {}",
                chain(&error)
            )
            .into(),
        ]
    });
    let key = [("id", erasure.id.to_value())];
    if !related.is_empty() {
        let text = "MATCH (e:Erasure {id: $id}) SET e.related = $related";
        let by = call.by(format!(
            "note the elements that erasure {} leaves",
            erasure.id
        ));
        database.change_records(&by, |records| {
            records.run(text, [key[0].clone(), ("related", list_of(&related))])
        })?;
    }
    let trouble = outcome.err().map(|error| chain(&error));
    let stored = database.records()?.find::<Erasure>(&key)?;
    stored.iter().for_each(record_job);
    stored
        .iter()
        .map(|erasure| row(database, erasure, trouble.clone()))
        .collect()
}
