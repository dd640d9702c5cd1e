//! The task that states the steps of this member's running jobs, and passes requests for cancellation on to them.
//!
//! Only the member that runs a job states its steps, so two steps never get the same number.

use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use retrograph_errors::chain;
use retrograph_runtime::{Schedule, Task, Waker};

use super::cancellation::requested_by;
use super::running::Shared;
use super::step::{JobState, JobStep};
use crate::database::Database;

/// How often the jobs are looked at.
const PERIOD: Duration = Duration::from_millis(250);

/// The shortest time between two steps, and the time after which a routine job is recorded.
const STEP_TIME_MIN: Duration = Duration::from_secs(1);

/// A job takes a step after this time even without progress, so that others see that it runs.
const STEP_TIME_MAX: Duration = Duration::from_secs(30);

/// For how long the end of a job is kept while it cannot be stated.
const END_PATIENCE: Duration = Duration::from_mins(10);

/// How long a stop waits for the last steps.
const STOP_PATIENCE: Duration = Duration::from_secs(2);

/// A job, and what the ledger has of it.
struct Recorded {
    job: Arc<Shared>,
    /// The last step that was stated, and when.
    last: Option<(JobStep, Instant)>,
    /// A step that may or may not have reached the ledger. It is sent again unchanged.
    unconfirmed: Option<JobStep>,
}

impl Recorded {
    /// The next step, if one is due.
    fn due(&self, database: &Database) -> Option<JobStep> {
        let (job, system) = (&self.job, database.system_graph());
        let (age, end, (done, total)) = (job.begun.elapsed(), job.end.get(), job.counter.get());
        let step = match &self.last {
            None if job.is_routine && age < STEP_TIME_MIN => return None,
            None => JobStep {
                time: system.now().0 - i64::try_from(age.as_micros()).unwrap_or(0),
                version: system.latest().0,
                member: Some(database.member_id().0),
                ..job.first.clone()
            },
            Some((last, at)) => {
                // The steps of a long job become rarer, so that their number grows slowly.
                let pause = match done > last.done {
                    true => (age / 10).clamp(STEP_TIME_MIN, STEP_TIME_MAX),
                    false => STEP_TIME_MAX,
                };
                if last.state != JobState::Unfinished || end.is_none() && at.elapsed() < pause {
                    return None;
                }
                JobStep {
                    time: system.now().0,
                    state: end.map_or(JobState::Unfinished, |(state, ..)| *state),
                    remark: end.map(|(_, remark, _)| remark.clone()),
                    ..last.next()
                }
            }
        };
        let group = || {
            let name = database.graph_name(step.graph.as_deref()?);
            let is_settled = step.step == 1 || step.state == JobState::Complete;
            database
                .group_named(&name)
                .ok()
                .filter(|_| is_settled)
                .map(|group| group.0)
        };
        Some(JobStep {
            group: step.group.or_else(group),
            done,
            total: (total > 0).then_some(total),
            ..step
        })
    }

    /// Whether nothing more is to be stated.
    fn is_over(&self) -> bool {
        let Some((.., ended)) = self.job.end.get() else {
            return false;
        };
        let is_recorded = match &self.last {
            Some((last, _)) => last.state != JobState::Unfinished,
            None => self.job.is_routine && *ended - self.job.begun < STEP_TIME_MIN,
        };
        is_recorded || ended.elapsed() > END_PATIENCE
    }

    fn heed_cancellation(&self, database: &Database) -> Result<(), String> {
        let (job, first) = (&self.job, &self.job.first);
        let request = requested_by(database.system_graph(), (&first.kind, &first.job));
        if let Some(actor) = request.map_err(|error| chain(&error))? {
            job.cancelled_by.get_or_init(|| actor);
            job.cancel.cancel();
        }
        Ok(())
    }

    fn state_steps(&mut self, database: &Database) -> Result<(), String> {
        while !self.is_over()
            && let Some(step) = self.unconfirmed.take().or_else(|| self.due(database))
        {
            let leaf = self.unconfirmed.insert(step).leaf();
            database.state_at_leader(database.system_graph(), leaf.stated())?;
            self.last = self.unconfirmed.take().map(|step| (step, Instant::now()));
        }
        Ok(())
    }
}

impl Database {
    /// Records the [running jobs](super::RunningJob) of this member for as long as the task lives. A server calls this once.
    ///
    /// # Errors
    /// The system starts no more threads.
    pub fn record_jobs(self: &Arc<Self>) -> io::Result<Task> {
        let schedule = Schedule::every("jobs", PERIOD)
            .with_last_round()
            .left_after(STOP_PATIENCE)
            .warns("the progress of jobs cannot be recorded");

        let waker = self.jobs.running.recorder.get_or_init(Waker::default);
        let (database, mut jobs) = (Arc::clone(self), Vec::<Recorded>::new());
        self.tasks.start_with(waker, schedule, move |_| {
            let begun = std::mem::take(&mut *database.jobs.running.begun.lock());
            jobs.extend(begun.into_iter().map(|job| Recorded {
                job,
                last: None,
                unconfirmed: None,
            }));
            let heeded = jobs
                .iter()
                .try_for_each(|job| job.heed_cancellation(&database));
            let stated = jobs
                .iter_mut()
                .try_for_each(|job| job.state_steps(&database));
            jobs.retain(|job| !job.is_over());
            heeded.and(stated)
        })
    }
}
