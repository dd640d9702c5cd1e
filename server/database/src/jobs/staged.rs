//! Staged transactions as jobs. They end with their member, so no ledger has them.

use std::sync::Arc;

use retrograph_engine::functions::CallContext;
use retrograph_engine::{QueryError, RuntimeError};
use retrograph_errors::ErrorCode;
use retrograph_graph::{Graph, StagingPhase};
use serde::{Deserialize, Serialize};

use super::cancellation::not_found;
use crate::database::Database;
use crate::receipts::procedures::{ledger_of, sees_all};

/// Gives the staged transactions that the other members have last told of.
pub(super) type Heard = dyn Fn() -> Vec<StagedJob> + Send + Sync;

/// A staged transaction, as its member tells the others.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StagedJob {
    group: u64,
    pub(super) member: u64,
    number: u64,
    pub(super) actor: Option<String>,
    /// In microseconds since 1970.
    pub(super) started: i64,
    pub(super) phase: String,
    pub(super) done: u64,
    pub(super) total: Option<u64>,
    pub(super) is_cancelled: bool,
}

impl StagedJob {
    /// The last part of its id.
    pub(super) fn name(&self) -> String {
        format!("{}-{}", self.member, self.number)
    }
}

impl Database {
    /// The transactions that are staged on this member.
    #[must_use]
    pub fn staged_jobs(&self) -> Vec<StagedJob> {
        let (groups, mut jobs) = (self.groups.lock().clone(), Vec::new());
        for (id, group) in groups {
            jobs.extend(group.graph().staged_transactions().into_iter().map(|it| {
                StagedJob {
                    group: id.0,
                    member: self.member_id().0,
                    number: it.number,
                    actor: it.actor.as_deref().map(str::to_owned),
                    started: it.started.0,
                    phase: match it.phase {
                        StagingPhase::Writing => "writing",
                        StagingPhase::Preparing => "preparing",
                        StagingPhase::Sending => "sending",
                        StagingPhase::Applying => "applying",
                    }
                    .to_owned(),
                    done: it.done,
                    total: (it.total > 0).then_some(it.total),
                    is_cancelled: it.is_cancelled,
                }
            }));
        }
        jobs
    }

    /// Says how this member learns of the [staged jobs](Self::staged_jobs) of the others.
    pub fn hear_of_staged_jobs_by(
        &self,
        heard: impl Fn() -> Vec<StagedJob> + Send + Sync + 'static,
    ) {
        self.jobs.staged_elsewhere.get_or_init(|| Box::new(heard));
    }

    /// The staged transactions of a graph that a caller sees, on all members.
    pub(super) fn staged_jobs_of(
        &self,
        graph: &Arc<Graph>,
        context: &CallContext<'_>,
    ) -> Vec<StagedJob> {
        let (mut jobs, group) = (self.staged_jobs(), self.group_number(graph));
        jobs.extend(
            self.jobs
                .staged_elsewhere
                .get()
                .into_iter()
                .flat_map(|heard| heard()),
        );
        jobs.retain(|job| {
            let is_own = job.actor.as_deref() == Some(&context.caller.actor);
            group.is_some_and(|group| group == job.group) && (is_own || sees_all(context))
        });
        jobs
    }

    /// Has a staged transaction fail, unless it is being applied.
    pub(super) fn cancel_staged(
        &self,
        context: &CallContext<'_>,
        id: &str,
        name: &str,
    ) -> Result<(), QueryError> {
        let graph = ledger_of(self, context)?;
        let job = self
            .staged_jobs_of(&graph, context)
            .into_iter()
            .find(|job| job.name() == name);
        let job = job.ok_or_else(|| not_found(id))?;
        let (code, refusal) =
            if context.caller.is_confined && job.actor.as_deref() != Some(&context.caller.actor) {
                (
                    ErrorCode::Forbidden,
                    "was begun by somebody else".to_owned(),
                )
            } else if job.member != self.member_id().0 {
                (
                    ErrorCode::NotRunning,
                    format!("runs on member {}; cancel it there", job.member),
                )
            } else if job.phase == "applying" {
                (
                    ErrorCode::NotRunning,
                    "is committed already; undo it once it has been applied".to_owned(),
                )
            } else {
                graph.cancel_staged(job.number);
                return Ok(());
            };
        Err(RuntimeError::argument(format!("`{id}` {refusal}"))
            .with_code(code)
            .into())
    }
}
