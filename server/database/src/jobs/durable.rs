//! Jobs whose state is stored, such as an erasure that waits for a hold. The leader of the cluster states each change.

use std::sync::Arc;

use retrograph_engine::QueryError;
use retrograph_graph::{CommitInfo, GraphError};

use super::progress::JobProgress;
use super::step::{JobState, JobStep, last_step, remark};
use crate::database::Database;

/// Cancels an unfinished durable job in somebody's name, or says why that is not possible. It is given the job's last step.
pub type CancelJob =
    dyn Fn(&Database, &JobStep, CommitInfo) -> Result<(), QueryError> + Send + Sync;

/// How a durable job stands now. Its texts stay in the ledger for ever, so they must not quote data.
#[derive(Clone, Debug)]
pub struct DurableJob<'j> {
    /// The kind of the job.
    pub kind: &'j str,
    /// The name of the job, which no other job of the kind has.
    pub name: &'j str,
    /// The graph that the job concerns.
    pub graph: &'j str,
    /// The group of that graph.
    pub group: u64,
    /// What is made or worked on.
    pub subject: &'j str,
    /// Who has asked for the job, as commits record them.
    pub actor: &'j str,
    /// How much is done, and how much there is to do.
    pub progress: (u64, u64),
    /// Whether more is to come.
    pub state: JobState,
    /// What an unfinished job waits for, or how a job has ended.
    pub remark: Option<&'j str>,
}

impl Database {
    /// Registers a kind of durable job. The name is one word in lower case.
    pub fn durable_job_kind(&self, name: &'static str, cancel: Arc<CancelJob>) {
        self.jobs.kinds.write().insert(name, Some(cancel));
    }

    /// States a step, unless the job has ended or stands as it did. The graph, the subject and the actor stay those of the first step.
    ///
    /// # Errors
    /// This member does not lead the cluster, or the ledger cannot be read.
    pub fn record_job(&self, job: &DurableJob<'_>) -> Result<(), QueryError> {
        let (system, _one_at_a_time) = (self.system_graph(), self.jobs.stepping.lock());
        let (done, total) = job.progress;
        let text = job.remark.map(remark);
        let step = match last_step(system, (job.kind, job.name), 1)? {
            Some(last) if last.state != JobState::Unfinished => return Ok(()),
            Some(last) if (last.state, last.done, &last.remark) == (job.state, done, &text) => {
                return Ok(());
            }
            Some(last) => last.next(),
            None => JobStep {
                subject: remark(job.subject),
                graph: Some(job.graph.to_owned()),
                group: Some(job.group),
                ..JobStep::first(job.kind, job.name, job.actor, system.latest().0)
            },
        };
        let mut step = JobStep {
            done,
            total: Some(total),
            state: job.state,
            remark: text,
            ..step
        };
        Ok(step.state_in(system)?)
    }

    /// The last steps of the unfinished jobs of a kind. This reads the steps of all jobs of the server.
    ///
    /// # Errors
    /// The ledger cannot be read.
    pub fn unfinished_jobs(&self, kind: &str) -> Result<Vec<JobStep>, GraphError> {
        let jobs = JobProgress::all(self.system_graph(), |step| step.kind == kind)?;
        let steps = jobs.into_iter().map(|job| job.last);
        Ok(steps
            .filter(|last| last.state == JobState::Unfinished)
            .collect())
    }
}
