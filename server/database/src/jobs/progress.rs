//! How far the jobs of a graph have come.

use crate::database::Database;
use std::collections::BTreeMap;

use retrograph_graph::ids::SystemTime;
use retrograph_graph::{Graph, GraphError};

use super::step::{JobState, JobStep, all_steps, steps_from};

/// For how long after a step a job counts as running, in microseconds. Those who run one take steps more often.
const RUNNING_MICROS: i64 = 60_000_000;

/// A job as its steps describe it.
#[derive(Clone, Debug)]
pub struct JobProgress {
    /// When its first step was stated.
    pub started: SystemTime,
    /// Its latest step.
    pub last: JobStep,
}

impl JobProgress {
    /// The jobs of a graph by kind and name, as far as their steps are wanted.
    ///
    /// # Errors
    /// The ledger cannot be read.
    pub fn all(
        graph: &Graph,
        is_wanted: impl Fn(&JobStep) -> bool,
    ) -> Result<Vec<Self>, GraphError> {
        let mut jobs = BTreeMap::<_, Self>::new();
        all_steps(graph, |last| {
            if is_wanted(&last) {
                let job = (last.kind.clone(), last.job.clone());
                let started = jobs
                    .get(&job)
                    .map_or(SystemTime(last.time), |known| known.started);
                jobs.insert(job, Self { started, last });
            }
        })?;
        Ok(jobs.into_values().collect())
    }

    /// The job of a kind and a name, if it has a step.
    pub(super) fn find(graph: &Graph, job: (&str, &str)) -> Result<Option<Self>, GraphError> {
        let mut steps = steps_from(graph, job, 1)?;
        let started = steps.first().map(|(_, first)| SystemTime(first.time));
        let found = started.zip(steps.pop());
        Ok(found.map(|(started, (_, last))| Self { started, last }))
    }

    /// `running`, `stalled`, `at rest`, or how the job has ended.
    #[must_use]
    pub const fn state(&self, now: SystemTime) -> &'static str {
        let last = &self.last;
        let is_durable = last.graph.is_some() && last.member.is_none();
        match last.state {
            JobState::Unfinished if is_durable && last.remark.is_some() => "stalled",
            JobState::Unfinished if is_durable || now.0 - last.time < RUNNING_MICROS => "running",
            JobState::Unfinished => "at rest",
            ended => ended.name(),
        }
    }
}

impl Database {
    /// The [state](JobProgress::state) of a job of the server. This member may know at once that nothing carries the job on.
    pub(super) fn state_of(&self, job: &JobProgress) -> &'static str {
        let last = &job.last;
        let is_orphan = match last.member {
            Some(member) => {
                member == self.member_id().0 && !last.job.contains(&self.jobs.running.mark)
            }
            // A database that was restored from a cluster may have the move of a graph.
            None => !self.jobs.kinds.read().contains_key(&*last.kind),
        };
        match last.state == JobState::Unfinished && is_orphan {
            true => "at rest",
            false => job.state(self.system_graph().now()),
        }
    }
}
