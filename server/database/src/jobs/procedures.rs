//! Jobs by procedure: listing them, taking their steps, and ending them.
//!
//! Everybody sees their own; those who may audit see all.

use std::sync::Arc;

use retrograph_engine::functions::{CallContext, Procedure, instant_utc};
use retrograph_engine::types::Type;
use retrograph_engine::{Authorizer, Effect, Needs, QueryError, Refusal, Right, RuntimeError};
use retrograph_graph::Graph;
use retrograph_graph::value::Value;
use retrograph_raft::GroupId;

use super::kinds;
use super::manifest;
use super::progress::JobProgress;
use super::step::{JobState, JobStep, last_step};
use super::verification;
use crate::database::Database;
use crate::procedures::{is_true, text};
use crate::receipts::procedures::{int, ledger_of, listing, sees_all};
use crate::registry;

/// What is told of a job.
const COLUMNS: [(&str, Type); 11] = [
    ("kind", Type::String),
    ("job", Type::String),
    ("state", Type::String),
    ("subject", Type::String),
    ("user", Type::String),
    ("version", Type::Integer),
    ("steps", Type::Integer),
    ("done", Type::Integer),
    ("total", Type::Integer),
    ("remark", Type::String),
    ("started", Type::DateTime),
];

pub(super) fn procedures(database: &Arc<Database>) -> [Procedure; 6] {
    [
        list(database),
        record(database),
        verify(database),
        cancel(database),
        manifest::of_graph(database),
        manifest::of_server(database),
    ]
}

/// Whether a caller is told of a step. The jobs of the server are shown to administrators, but not to the auditors of a graph,
/// because the graph's name may have belonged to another tenant when a job ran.
pub(super) fn sees(database: &Database, context: &CallContext<'_>, step: &JobStep) -> bool {
    let caller = context.caller;
    let is_own = *step.actor == *caller.actor;
    match &step.graph {
        None => is_own || sees_all(context),
        Some(_) if caller.is_tool => false,
        Some(graph) => {
            // A policy follows its graph through a rename, so the present name counts.
            let is_unrestricted = |authorizer: &Arc<dyn Authorizer>| {
                database.list().is_ok_and(|list| {
                    let present = step.group.and_then(|group| list.of_group(GroupId(group)));
                    !authorizer.is_restricted_on(present.map_or(&**graph, |info| &*info.name))
                })
            };
            is_own || !caller.is_confined && caller.authorizer.as_ref().is_none_or(is_unrestricted)
        }
    }
}

/// The kind that an argument names, among those that state their steps in the ledger of a graph.
pub(super) fn kind(arguments: &[Value], at: usize) -> Result<&'static str, RuntimeError> {
    let name = text(arguments, at);
    let mut known = kinds::STATED_IN_GRAPH.into_iter();
    known.find(|kind| *kind == &*name).ok_or_else(|| {
        RuntimeError::argument(format!(
            "{name:?} is none of 'export', 'query', 'verification', 'index' and 'adapter'"
        ))
    })
}

fn refuse(step: &JobStep, last: Option<&JobStep>) -> Result<(), RuntimeError> {
    step.misfit(last).map_or(Ok(()), |reason| {
        let message = format!("the {} `{}` {reason}", step.kind, step.job);
        Err(RuntimeError::argument(message))
    })
}

/// States a step if it is the next of its job.
fn append(database: &Database, graph: &Graph, step: &mut JobStep) -> Result<(), QueryError> {
    let _one_at_a_time = database.jobs.stepping.lock();
    let last = last_step(graph, (&step.kind, &step.job), step.step.saturating_sub(1))?;
    refuse(step, last.as_ref())?;
    Ok(step.state_in(graph)?)
}

fn list(database: &Arc<Database>) -> Procedure {
    listing(
        database,
        ("graph.jobs", Needs::READ),
        "The exports, long queries, runs of adapters, verifications and builds of indexes of this graph, and how far they have come. One that has \
         not ended is `running`, and `at rest` after a minute without a step. Who may not audit sees their own.",
        &[],
        0,
        &COLUMNS,
        Box::new(|database, context, _, sink| {
            let graph = &ledger_of(database, context)?;
            let jobs = JobProgress::all(graph, |step| {
                step.graph.is_none() && sees(database, context, step)
            })?;
            let users = registry::users(database.system.graph());
            let users = users.map_err(crate::failed)?;
            for job in jobs {
                let (state, JobProgress { started, last }) = (job.state(graph.now()), job);
                let user = users.get(&*last.actor).cloned();
                sink(vec![
                    Value::string(last.kind),
                    Value::string(last.job),
                    Value::string(state),
                    Value::string(last.subject),
                    Value::String(user.unwrap_or_else(|| last.actor.into())),
                    int(last.version),
                    int(last.step.into()),
                    int(last.done),
                    last.total.map_or(Value::Null, int),
                    last.remark.map_or(Value::Null, Value::string),
                    instant_utc(started.0),
                ])?;
            }
            Ok(())
        }),
    )
}

fn record(database: &Arc<Database>) -> Procedure {
    listing(
        database,
        ("graph.recordStep", Needs::new(Right::Read, Effect::Record)),
        "States in the ledger that the caller has written so many `bytes` from a `version` of this graph, as the next `step` of \
         a `job` of the `kind` 'export' or 'query'. `retrograph export` and `retrograph query` call it for --job. \
         `retrograph adapter run` counts records, with the `kind` 'adapter'.",
        &[
            ("job", Type::String),
            ("kind", Type::String),
            ("step", Type::Integer),
            ("version", Type::Integer),
            ("subject", Type::String),
            ("bytes", Type::Integer),
            ("sha256", Type::String),
            ("complete", Type::Boolean),
        ],
        8,
        &[("step", Type::Integer)],
        Box::new(|database, context, arguments, sink| {
            let graph = &ledger_of(database, context)?;
            let number = |at: usize, most: u64| match arguments.get(at) {
                Some(Value::Int(number @ 0..)) if number.cast_unsigned() <= most => {
                    Ok(number.cast_unsigned())
                }
                _ => Err(RuntimeError::argument(
                    "a step, a version or a size is none",
                )),
            };
            let kind @ (kinds::EXPORT | kinds::QUERY | kinds::ADAPTER) = kind(arguments, 1)? else {
                return Err(RuntimeError::argument("the server states such steps itself").into());
            };
            let (job, version) = (text(arguments, 0), number(3, graph.latest().0)?);
            let mut step = JobStep {
                step: number(2, (u32::MAX - 1).into())? as u32,
                subject: text(arguments, 4).to_string(),
                done: number(5, u64::MAX)?,
                sha256: Some(text(arguments, 6).to_string()),
                state: match is_true(arguments, 7) {
                    true => JobState::Complete,
                    false => JobState::Unfinished,
                },
                ..JobStep::first(kind, &job, &context.caller.actor, version)
            };
            append(database, graph, &mut step)?;
            sink(vec![Value::Int(step.step.into())])
        }),
    )
}

fn verify(database: &Arc<Database>) -> Procedure {
    listing(
        database,
        ("graph.verify", Needs::new(Right::Read, Effect::Record)),
        "Takes the next step of a `job` that checks all that this graph stores, and begins it if there is none. It is to be \
         called until the `state` is no longer 'unfinished'; `retrograph job verify` does. For those who may audit.",
        &[("job", Type::String)],
        1,
        &[
            ("state", Type::String),
            ("done", Type::Integer),
            ("total", Type::Integer),
            ("remark", Type::String),
        ],
        Box::new(|database, context, arguments, sink| {
            crate::receipts::procedures::may_audit(context, "graph.verify")?;
            let (graph, job) = (
                context.read.graph_for("a verification")?,
                text(arguments, 0),
            );
            let mut step = match last_step(graph, (kinds::VERIFICATION, &job), 1)? {
                None => verification::first(context, &job),
                Some(last) => {
                    let mut step = JobStep {
                        actor: context.caller.actor.to_string(),
                        ..last.next()
                    };
                    refuse(&step, Some(&last))?;
                    verification::take(context, &mut step)?;
                    step
                }
            };
            append(database, graph, &mut step)?;
            sink(vec![
                Value::string(step.state.name()),
                int(step.done),
                int(step.version),
                step.remark.map_or(Value::Null, Value::string),
            ])
        }),
    )
}

fn cancel(database: &Arc<Database>) -> Procedure {
    listing(
        database,
        ("graph.cancelJob", Needs::administering_locally(Right::Read)),
        "Ends a `job` of the `kind` 'export', 'query' or 'verification' for good: its next step is refused. No row if there \
         is none. For whoever began it, and those who administer.",
        &[("job", Type::String), ("kind", Type::String)],
        2,
        &[("step", Type::Integer)],
        Box::new(|database, context, arguments, sink| {
            let job = (kind(arguments, 1)?, &*text(arguments, 0));
            match cancel_in_graph(database, context, job)? {
                Some(step) => sink(vec![Value::Int(step.into())]),
                None => Ok(()),
            }
        }),
    )
}

/// States that a job of the caller's graph is cancelled. Returns the number of that step, or `None` if there is no such job.
pub(super) fn cancel_in_graph(
    database: &Database,
    context: &CallContext<'_>,
    (kind, job): (&str, &str),
) -> Result<Option<u32>, QueryError> {
    let graph = &ledger_of(database, context)?;
    if kind == kinds::INDEX {
        return Err(RuntimeError::argument("DROP INDEX ends the build of one").into());
    }
    let _one_at_a_time = database.jobs.stepping.lock();
    let last = last_step(graph, (kind, job), 1)?;
    let Some(last) = last.filter(|last| sees(database, context, last)) else {
        return Ok(None);
    };
    let caller = context.caller;
    if caller.is_confined && *last.actor != *caller.actor {
        let reason = format!("the {kind} `{job}` was begun by somebody else");
        return Err(Refusal::Forbidden(reason).into());
    }
    let mut step = JobStep {
        state: JobState::Cancelled,
        remark: Some(format!("by {}", caller.actor)),
        ..last.next()
    };
    refuse(&step, Some(&last))?;
    step.state_in(graph)?;
    Ok(Some(step.step))
}
