//! Erasures as jobs. A job has two parts: the erasure is ordered, and it becomes final.

use retrograph_engine::QueryError;
use retrograph_extension::{DurableJob, JobState};
use retrograph_graph::CommitInfo;
use retrograph_server::{Database, JobStep};

use super::{Erasure, obstacles, remains};
use crate::custody::has_records;
use crate::procedure::refused;

pub(crate) const KIND: &str = "erasure";

/// States how an erasure stands. `actor` counts only for the first step.
pub(super) fn record(
    database: &Database,
    erasure: &Erasure,
    actor: &str,
) -> Result<(), QueryError> {
    let (done, state, remark) = match &*erasure.state {
        "deferred" => {
            let obstacles = obstacles(database, &database.records()?, erasure)?;
            let remark = format!("it waits for {}", obstacles.join(", "));
            (
                0,
                JobState::Unfinished,
                (!obstacles.is_empty()).then_some(remark),
            )
        }
        "cancelled" => (0, JobState::Cancelled, Some(format!("by {actor}"))),
        "erased" => (1, JobState::Unfinished, None),
        _ if remains(erasure).is_empty() => (2, JobState::Complete, None),
        _ => {
            let remark =
                "the erasure has ended, but a value stays readable; `erasure list` says where";
            (2, JobState::Failed, Some(remark.to_owned()))
        }
    };
    database.record_job(&DurableJob {
        kind: KIND,
        name: &erasure.id,
        graph: &erasure.graph,
        group: erasure.group,
        subject: &format!("elements: {}", erasure.elements.len()),
        actor,
        progress: (done, 2),
        state,
        remark: remark.as_deref(),
    })
}

/// States how all erasures stand. Only the leader of the cluster can.
pub(crate) fn record_all(database: &Database) -> Result<(), QueryError> {
    if !has_records(database, "Erasure") {
        return Ok(());
    }
    let erasures = database.records()?.find::<Erasure>(&[])?;
    erasures
        .iter()
        .try_for_each(|erasure| record(database, erasure, "system"))
}

/// Withdraws an erasure that is still deferred.
pub(crate) fn cancel(database: &Database, job: &JobStep, by: CommitInfo) -> Result<(), QueryError> {
    let (erasure, _) = database.change_records(&by, |records| {
        let text = "MATCH (e:Erasure {id: $id, state: 'deferred'}) SET e.state = 'cancelled' RETURN properties(e)";
        let found = records.read(text, [("id", job.job.as_str().into())])?.pop();
        found.ok_or_else(|| refused("the erasure is carried out already, so it cannot be cancelled"))
    })?;
    record(database, &erasure, &by.actor)
}
