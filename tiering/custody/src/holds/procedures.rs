//! The procedures `hold.*`.

use std::sync::Arc;

use retrograph_approvals::{Approval, Request};
use retrograph_engine::functions::Signature;
use retrograph_engine::functions::{instant_named, version_named};
use retrograph_engine::output::element_id;
use retrograph_engine::types::Type;
use retrograph_engine::{Duty, Needs, Parameters, QueryError};
use retrograph_errors::chain;
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::value::{Map, Value};
use retrograph_graph::{CommitError, Graph, GraphError};
use retrograph_identity::{Entry, ForUsers, Rows};
use retrograph_server::{Confirmation, Database, Field, Record, SystemRecord, datetime};
use tracing::warn;

use super::{HoldRecord, Terms, entry_of, named, reconcile, register};
use crate::procedure::{Call, Declared, failed, int, new_id, now, receipt, refused, texts_type};
use crate::{Custody, OMBUDSPERSON, elements};

/// The most elements of one hold, which has to fit an entry of the log.
const ELEMENTS_MAX: usize = 100_000;

const RELEASE: &str = "hold.release";

pub(crate) fn procedures() -> Vec<Declared> {
    let place = Declared {
        name: "hold.place",
        needs: Needs::duty(Duty::Hold),
        description: "Places a legal hold on a graph, or on the elements that the option `query` finds with its `parameters`. \
                      The options `from` and `to` name the period of history, which is all that is kept by default.",
        parameters: vec![
            ("graph", Type::String),
            ("case", Type::String),
            ("authority", Type::String),
            ("options", Type::Map),
        ],
        required: 3,
        results: vec![
            ("id", Type::String),
            ("elements", Type::Integer),
            ("from", Type::DateTime),
            ("to", Type::DateTime),
            ("warning", Type::String),
            ("version", Type::Integer),
            ("receipt", Type::Any),
        ],
        body: place,
    };
    let list = Declared {
        name: "hold.list",
        needs: Needs::LOGIN,
        description: "The legal holds, the latest first. `elements` is null where the whole graph is held.",
        parameters: Vec::new(),
        required: 0,
        results: vec![
            ("id", Type::String),
            ("graph", Type::String),
            ("case", Type::String),
            ("authority", Type::String),
            ("state", Type::String),
            ("elements", Type::Integer),
            ("from", Type::DateTime),
            ("to", Type::DateTime),
            ("placedBy", Type::String),
            ("placed", Type::DateTime),
            ("releasedBy", Type::String),
            ("released", Type::DateTime),
            ("fromVersion", Type::Integer),
            ("toVersion", Type::Integer),
            ("elementIds", texts_type()),
        ],
        body: list,
    };
    // A server whose users log in replaces it.
    let release = Declared {
        name: RELEASE,
        needs: Needs::duty(Duty::Hold),
        description: "Releases a legal hold. It needs a server whose users log in.",
        parameters: vec![("id", Type::String), ("reason", Type::String)],
        required: 1,
        results: vec![
            ("state", Type::String),
            ("approval", Type::String),
            ("version", Type::Integer),
            ("receipt", Type::Any),
        ],
        body: |_| {
            Err(refused(
                "the release of a hold takes a second person, so it needs a server whose users log in",
            ))
        },
    };
    vec![place, list, release]
}

/// The first version of a period. An instant before the graph stands for its beginning.
fn first_version(graph: &Arc<Graph>, options: &Map) -> Result<Version, QueryError> {
    let read = graph.read_latest();
    match options.get("from") {
        None => Ok(graph.horizon()),
        Some(moment)
            if graph.horizon() == Version(0)
                && instant_named(moment)
                    .is_ok_and(|time| graph.oldest_time().is_ok_and(|oldest| time < oldest)) =>
        {
            Ok(Version(0))
        }
        Some(moment) => version_named(&read, graph.now().0, moment),
    }
}

/// The history that is held.
struct Period {
    from: (Version, SystemTime),
    to: (Option<Version>, Option<SystemTime>),
}

fn period(graph: &Arc<Graph>, options: &Map) -> Result<Period, QueryError> {
    let from = first_version(graph, options)?;
    let from_time = match from {
        Version(0) => graph.oldest_time()?,
        from => graph.version_time(from)?,
    };
    let to_time = match options.get("to") {
        None => None,
        Some(moment @ Value::Int(_)) => {
            Some(graph.version_time(version_named(&graph.read_latest(), graph.now().0, moment)?)?)
        }
        Some(moment) => Some(instant_named(moment)?),
    };
    if to_time.is_some_and(|to| to < from_time) {
        return Err(refused("the period of the hold ends before it begins"));
    }
    let to = to_time
        .filter(|to| *to <= graph.now())
        .map(|to| graph.reached_at(to))
        .transpose()?
        .flatten();
    Ok(Period {
        from: (from, from_time),
        to: (to, to_time),
    })
}

fn place(call: &Call<'_, '_>) -> Result<Rows, QueryError> {
    call.context
        .caller
        .require(Duty::Hold, &call.arguments.text(0)?)?;
    let (database, info) = (call.database, call.graph()?);
    let [case, authority] =
        [1, 2].map(|place| retrograph_approvals::reason(&call.arguments, place));
    let (case, authority, options) = (
        case?,
        authority?,
        call.options(3, &["query", "parameters", "from", "to"])?,
    );
    let graph = database.recalled_graph(&info.name).map_err(failed)?;
    if !(database.leads() && graph.is_leading()) {
        return Err(refused(
            "a hold is placed at the member that leads the cluster, on a graph that this member holds",
        ));
    }
    let elements = match options.get("query") {
        None => None,
        Some(Value::String(text)) => {
            let found = elements::find(call, &graph, (text, &options), ELEMENTS_MAX)?;
            let too_many = || {
                refused(format!(
                    "the query finds more than {ELEMENTS_MAX} elements; hold the whole graph, or place several holds"
                ))
            };
            Some(Vec::from_iter(
                found
                    .ok_or_else(too_many)?
                    .into_iter()
                    .map(|id| Arc::from(element_id(id))),
            ))
        }
        Some(_) => return Err(refused("the option `query` is a string")),
    };
    let (id, changing) = (new_id(), call.custody.changing.lock());
    // An erasure that was ordered before must not remove values once the hold stands.
    crate::erasure::member::redact_first(call.custody, database, &graph)?;
    let record = loop {
        let Period { from, to } = period(&graph, &options)?;
        let record = Terms {
            id: id.as_str().into(),
            case: case.as_str().into(),
            authority: authority.as_str().into(),
            from_version: from.0,
            from_time: from.1,
            to_version: to.0,
            to_time: to.1,
            elements: elements.clone(),
            placed_by: Arc::clone(&call.context.caller.user),
            placed: MachineClock.now(),
        };
        match graph.place_hold(entry_of(&record)) {
            // Retention came first. What is left is still "all that is kept".
            Err(CommitError::Graph(GraphError::BeforeHorizon { .. }))
                if !options.contains_key("from") => {}
            placed => break placed.map(|()| record)?,
        }
    };
    let by = call.by(format!("place legal hold {id} on graph `{}`", info.name));
    let ((), version) = database.change_records(&by, |records| {
        register(records, (&info, &graph), &entry_of(&record))
    })?;
    drop(changing);
    let warning = tell_repository(database).map_or(Value::Null, |cause| {
        Value::string(format!("the backup repository does not know of the hold yet, so `backup prune` would not respect it: {cause}"))
    });
    let (from, to) = (datetime(record.from_time), datetime(record.to_time));
    Ok(vec![vec![
        id.as_str().into(),
        count(&record),
        from,
        to,
        warning,
        int(version.0),
        receipt(database, version),
    ]])
}

/// Why the configured repository could not be told of the holds. The next backup tries again.
fn tell_repository(database: &Database) -> Option<String> {
    database
        .repositories()?
        .record_holds()
        .err()
        .map(|error| chain(&*error))
}

fn count(hold: &Terms) -> Value {
    hold.elements
        .as_ref()
        .map(|elements| elements.len() as u64)
        .to_value()
}

fn list(call: &Call<'_, '_>) -> Result<Rows, QueryError> {
    call.check_oversees(Duty::Hold)?;
    call.database.refresh_users(None);
    let text = "MATCH (h:Hold) OPTIONAL MATCH (g:Graph {group: h.group}) \
                RETURN h {.*, graph: coalesce(g.name, h.graph), isListed: g IS NOT NULL} ORDER BY h.placed DESC";
    let holds = call.audited(Duty::Hold, call.database.records()?.run(text, [])?)?;
    let row = |(properties, is_restricted): &(Record, bool)| {
        let (terms, hold) = (Terms::read(properties)?, HoldRecord::read(properties)?);
        let texts = [
            &terms.id,
            &hold.graph,
            &terms.case,
            &terms.authority,
            &hold.state,
        ];
        let mut row = Vec::from(texts.map(Field::to_value));
        row.extend([
            count(&terms),
            datetime(terms.from_time),
            datetime(terms.to_time),
            terms.placed_by.to_value(),
            datetime(terms.placed),
            hold.released_by.to_value(),
            datetime(hold.released),
            terms.from_version.to_value(),
            terms.to_version.to_value(),
            // A policy may hide some of them.
            terms.elements.filter(|_| !is_restricted).to_value(),
        ]);
        Ok(row)
    };
    holds.iter().map(row).collect()
}

/// Lists the holds that the graphs of a restored database have before it is confirmed, and afterwards does what has waited.
pub(crate) fn at_confirmation(
    custody: &Custody,
    database: &Database,
    moment: Confirmation,
) -> Result<(), QueryError> {
    if moment == Confirmation::Made {
        go_on(custody);
        return Ok(());
    }
    for info in database.graphs().map_err(failed)? {
        // Only the holds of open graphs are reconciled. One that is on other members is open there.
        let _ = database.graph(&info.name);
    }
    let _changing = custody.changing.lock();
    reconcile(database)
}

/// Does what has waited. The call itself has succeeded, so a failure is only logged, and the service tries again.
fn go_on(custody: &Custody) {
    if let Err(error) = custody.maintain() {
        warn!(
            error = chain(&error),
            "what has waited for a hold is not done yet"
        );
    }
}

pub(crate) fn release_entry(custody: &Arc<Custody>) -> Entry {
    let custody = Arc::clone(custody);
    let description = "Asks an ombudsperson to approve the release of a legal hold, for a `reason`. Called again after the approval, it \
                       releases the hold.";
    Signature::new(Needs::duty(Duty::Hold), RELEASE, description)
        .takes("id", Type::String)
        .may_take("reason", Type::String)
        .gives("state", Type::String)
        .gives("approval", Type::String)
        .gives("version", Type::Integer)
        .gives("receipt", Type::Any)
        .rows(move |call| release(&custody, call))
}

fn release(
    custody: &Custody,
    call: &retrograph_identity::Call<'_, '_>,
) -> Result<Rows, QueryError> {
    let (id, database, user) = (
        call.arguments.text(0)?,
        call.directory.database(),
        retrograph_approvals::in_person(call)?,
    );
    let changing = custody.changing.lock();
    reconcile(database)?;
    let activity = format!("release legal hold {id:.40}");
    let (((hold, graph), approval), version) =
        call.directory
            .change_records(&call.actor(), &activity, |records| {
                let found = records.run(
                    "MATCH (h:Hold {id: $id, state: 'active'}) OPTIONAL MATCH (g:Graph {group: h.group}) RETURN h {.*, graph: coalesce(g.name, h.graph)}",
                    [("id", id.as_str().into())],
                )?;
                let unknown = || {
                    refused(format!(
                        "no hold `{id:.40}` is in force; `SHOW HOLDS` lists the holds"
                    ))
                };
                let is_own = |hold: &&Record| call.context.caller.has_duty(Duty::Hold, Some(&hold.text("graph")));
                let found = found.iter().find(is_own).ok_or_else(unknown)?;
                let hold = (Terms::read(found)?, HoldRecord::read(found)?.graph);
                let approval = retrograph_approvals::take(records, RELEASE, &id, &user.id)?
                    .map(|(approval, _)| approval);
                if let Some(approval) = &approval {
                    let fields = [
                        ("state", "released".into()),
                        ("releasedBy", Value::String(Arc::clone(&user.name))),
                        ("released", now()),
                        ("approval", Value::String(Arc::clone(approval))),
                    ];
                    records.run(
                        "MATCH (h:Hold {id: $id}) SET h += $fields",
                        [("id", id.as_str().into()), ("fields", Value::map(fields))],
                    )?;
                }
                Ok((hold, approval))
            })?;
    drop(changing);
    if let Some(approval) = approval {
        go_on(custody);
        tell_repository(database);
        return Ok(vec![vec![
            "released".into(),
            Value::String(approval),
            int(version.0),
            receipt(database, version),
        ]]);
    }
    let last = Approval::all(&call.directory.records()?, RELEASE)?
        .into_iter()
        .find(|it| *it.subject == *id && it.requester == user.id);
    let last = last.map(|it| (Arc::clone(&it.id), it.state()));
    let approval = match (last, call.arguments.value(1).is_null()) {
        (Some((approval, state)), _) if &*state == "pending" => approval.to_string(),
        (Some((approval, state)), true) => {
            return Err(refused(format!(
                "{} stays, because approval {approval} is {state}; give a reason to ask again",
                named(&hold)
            )));
        }
        (None, true) => {
            return Err(refused(format!(
                "{} stays until an ombudsperson approves its release; give a reason to ask for that",
                named(&hold)
            )));
        }
        (_, false) => Request {
            kind: RELEASE,
            subject: &id,
            details: Parameters::from(
                [("graph", &graph), ("case", &hold.case)]
                    .map(|(key, text)| (key.to_owned(), text.to_value())),
            ),
            tenant: &user.tenant,
            role: OMBUDSPERSON,
            reason: &retrograph_approvals::reason(&call.arguments, 1)?,
            expires: None,
        }
        .file(call)?,
    };
    Ok(vec![vec![
        "pending".into(),
        approval.as_str().into(),
        Value::Null,
        Value::Null,
    ]])
}
