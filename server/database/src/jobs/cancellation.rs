//! `job.cancel`.
//!
//! A running job of the server is cancelled by a request in the ledger of `system`, which reaches every member. The member that
//! runs the job ends the work, and states the last step itself.

use std::sync::Arc;

use retrograph_engine::functions::{CallContext, Procedure};
use retrograph_engine::types::Type;
use retrograph_engine::{Needs, QueryError, Right, RuntimeError};
use retrograph_errors::ErrorCode;
use retrograph_graph::{CommitInfo, Graph, GraphError};
use serde::{Deserialize, Serialize};

use super::kinds;
use super::listing::{graph_of, may_read};
use super::procedures::{cancel_in_graph, sees};
use super::progress::JobProgress;
use super::step::{Leaf, ids_of};
use crate::database::Database;
use crate::procedures::text;
use crate::receipts::procedures::listing;

/// The leaf that asks for a job to end.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Request {
    kind: String,
    cancel: String,
    actor: String,
    /// In microseconds since 1970.
    time: i64,
}

/// Who has asked for a job of the server to be cancelled.
pub(super) fn requested_by(
    system: &Graph,
    job: (&str, &str),
) -> Result<Option<String>, GraphError> {
    let mut actor = None;
    system.statements(ids_of(job, 0, 0), |stated| {
        let request = serde_json::from_slice::<Request>(stated.public).ok();
        let request = request.filter(|it| (&*it.kind, &*it.cancel) == job);
        actor = request.map(|request| request.actor);
        Ok::<_, GraphError>(actor.is_none())
    })?;
    Ok(actor)
}

fn failure(code: ErrorCode, message: String) -> QueryError {
    RuntimeError::argument(message).with_code(code).into()
}

pub(super) fn not_found(id: &str) -> QueryError {
    failure(
        ErrorCode::JobNotFound,
        format!("there is no job `{id:.300}` that you may see"),
    )
}

pub(super) fn procedure(database: &Arc<Database>) -> Procedure {
    listing(
        database,
        ("job.cancel", Needs::administering_locally(Right::Login)),
        "Cancels the job with an `id` of `SHOW JOBS`. A job of the server ends a moment later, on whichever member it runs. \
         For whoever began the job, and administrators.",
        &[("id", Type::String)],
        1,
        &[],
        Box::new(|database, context, arguments, _| cancel(database, context, &text(arguments, 0))),
    )
}

fn cancel(database: &Database, context: &CallContext<'_>, id: &str) -> Result<(), QueryError> {
    let [kind, graph, name] = Vec::from_iter(id.splitn(3, ':'))[..] else {
        return Err(not_found(id));
    };
    if !kinds::is_of_graph(kind) {
        return cancel_of_server(database, context, id, (kind, name));
    }
    may_read(context, false)?;
    if database.graph_name(graph) != database.graph_name(graph_of(context)) {
        let message =
            format!("`{id:.300}` is a job of another graph; call `job.cancel` on that graph");
        return Err(RuntimeError::argument(message).into());
    }
    if kind == kinds::IMPORT {
        return database.cancel_import(context, &database.import_id(graph, name));
    }
    if kind == kinds::STAGING {
        return database.cancel_staged(context, id, name);
    }
    let step = cancel_in_graph(database, context, (kind, name))?;
    step.map(drop).ok_or_else(|| not_found(id))
}

fn cancel_of_server(
    database: &Database,
    context: &CallContext<'_>,
    id: &str,
    (kind, name): (&str, &str),
) -> Result<(), QueryError> {
    let (system, caller) = (database.system_graph(), context.caller);
    let job = JobProgress::find(system, (kind, name))?;
    let job = job
        .filter(|job| sees(database, context, &job.last))
        .ok_or_else(|| not_found(id))?;
    let state = database.state_of(&job);
    if !matches!(state, "running" | "stalled") {
        let message = format!("`{id}` does not run; its state is `{state}`");
        return Err(failure(ErrorCode::NotRunning, message));
    }
    let mut outcome = Ok(());
    if job.last.member.is_some() {
        let request = Request {
            kind: kind.to_owned(),
            cancel: name.to_owned(),
            actor: caller.actor.to_string(),
            time: system.now().0,
        };
        let leaf = Leaf::new((kind, name), 0, &request);
        (context.wait)(&mut || {
            let stated = database.state_at_leader(system, leaf.stated());
            outcome = stated.map_err(|cause| failure(ErrorCode::Unavailable, cause));
        })?;
        return outcome;
    }
    // Only administrators begin durable jobs, and one who is no administrator any more has no say in them.
    if caller.is_confined {
        let message = format!("only an administrator can cancel `{id}`");
        return Err(failure(ErrorCode::Forbidden, message));
    }
    let cancel = database.jobs.kinds.read().get(kind).cloned().flatten();
    let cancel = cancel.ok_or_else(|| {
        let message = format!("this program cannot cancel a job of the kind '{kind}'");
        failure(ErrorCode::NotRunning, message)
    })?;
    let by = CommitInfo {
        actor: Arc::clone(&caller.actor),
        on_behalf_of: caller.on_behalf_of.clone(),
        activity: Some(format!("cancel job `{id}`").into()),
        ..CommitInfo::default()
    };
    (context.wait)(&mut || outcome = cancel(database, &job.last, by.clone()))?;
    outcome
}
