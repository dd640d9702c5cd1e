//! The jobs that run on this member. The work only updates memory; the [recorder](super::recorder) states the steps.

use std::fmt::Display;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Instant;

use parking_lot::Mutex;
use retrograph_engine::CancelToken;
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_runtime::Waker;

use super::step::{JobState, JobStep, remark};
use crate::database::{Database, SYSTEM};

/// What the kinds share with the recorder.
pub(super) struct Running {
    /// Wakes the recorder. A database that is not served has none, and its jobs are not recorded.
    pub recorder: OnceLock<Waker>,
    /// A random text in the names of this process's jobs, which tells them from those before a restart.
    pub mark: String,
    /// How many jobs have begun.
    count: AtomicU64,
    /// The jobs that the recorder has not seen yet.
    pub begun: Mutex<Vec<Arc<Shared>>>,
}

impl Default for Running {
    fn default() -> Self {
        Self {
            recorder: OnceLock::new(),
            mark: format!("-{:08x}-", rand::random::<u32>()),
            count: AtomicU64::new(0),
            begun: Mutex::default(),
        }
    }
}

/// What a job shares with the recorder.
pub(super) struct Shared {
    /// The first step, without its time, version and member.
    pub first: JobStep,
    pub is_routine: bool,
    pub begun: Instant,
    pub counter: JobCounter,
    pub cancel: CancelToken,
    /// Who has cancelled the job through the registry.
    pub cancelled_by: OnceLock<String>,
    /// How the job has ended, with a remark, and when.
    pub end: OnceLock<(JobState, String, Instant)>,
}

/// How much of a job is done, in a unit of the job's choice. Clones count together.
#[derive(Clone, Debug, Default)]
pub struct JobCounter(Arc<[AtomicU64; 2]>);

impl JobCounter {
    /// Adds to the work that there is to do.
    pub fn expect(&self, amount: u64) {
        self.0[1].fetch_add(amount, Ordering::Relaxed);
    }

    /// Adds to the work that is done.
    pub fn advance(&self, amount: u64) {
        self.0[0].fetch_add(amount, Ordering::Relaxed);
    }

    /// Says how much is done in all.
    pub fn reach(&self, done: u64) {
        self.0[0].fetch_max(done, Ordering::Relaxed);
    }

    /// The work that is done, and all the work that is known so far.
    #[must_use]
    pub fn get(&self) -> (u64, u64) {
        let [done, total] = self.0.each_ref().map(|it| it.load(Ordering::Relaxed));
        (done, total)
    }
}

/// A job that is about to begin. Its texts stay in the ledger for ever, so they must not quote data.
#[derive(Clone, Debug, Default)]
pub struct JobStart<'s> {
    /// The graph that the job concerns, if it concerns one.
    pub graph: Option<&'s str>,
    /// What is made or worked on.
    pub subject: &'s str,
    /// Who has asked for the job, as commits record them. None stands for the server itself.
    pub actor: Option<&'s str>,
    /// Cancelling the job cancels this token, so no other work may depend on the token.
    pub cancel: CancelToken,
    /// Whether the work is frequent and usually short. Such a job is recorded only if it takes longer than a second.
    pub is_routine: bool,
}

/// Begins the jobs of one kind. It does not keep the database open.
#[derive(Clone)]
pub struct JobKind {
    name: &'static str,
    running: Arc<Running>,
}

impl JobKind {
    /// Begins a job. The call does not wait for the ledger.
    pub fn begin(&self, start: JobStart<'_>) -> RunningJob {
        let number = self.running.count.fetch_add(1, Ordering::Relaxed) + 1;
        let name = format!(
            "{}{}{number}",
            MachineClock.now().0 / 1_000_000,
            self.running.mark
        );
        let shared = Arc::new(Shared {
            first: JobStep {
                subject: remark(start.subject),
                graph: Some(start.graph.unwrap_or(SYSTEM).to_owned()),
                ..JobStep::first(self.name, &name, start.actor.unwrap_or(SYSTEM), 0)
            },
            is_routine: start.is_routine,
            begun: Instant::now(),
            counter: JobCounter::default(),
            cancel: start.cancel,
            cancelled_by: OnceLock::new(),
            end: OnceLock::new(),
        });
        let mut waker = self.running.recorder.get().cloned();
        if waker.is_some() {
            self.running.begun.lock().push(Arc::clone(&shared));
        }
        waker.take_if(|_| start.is_routine);
        waker.iter().for_each(Waker::wake);
        RunningJob { shared, waker }
    }
}

/// A job that runs on this member. If it is dropped before its [end](Self::end), it has failed.
#[must_use]
pub struct RunningJob {
    shared: Arc<Shared>,
    /// Wakes the recorder at the end.
    waker: Option<Waker>,
}

impl RunningJob {
    /// Counts the progress.
    #[must_use]
    pub fn counter(&self) -> &JobCounter {
        &self.shared.counter
    }

    /// The token that the work has to look at.
    #[must_use]
    pub fn cancel_token(&self) -> &CancelToken {
        &self.shared.cancel
    }

    /// Ends the job with a summary or an error. The text stays in the ledger for ever, so it must not quote data.
    pub fn end(&self, outcome: Result<impl Display, impl Display>) {
        let (state, text) = match (outcome, self.shared.cancelled_by.get()) {
            (Ok(summary), _) => (JobState::Complete, summary.to_string()),
            (Err(_), Some(actor)) => (JobState::Cancelled, format!("by {actor}")),
            (Err(error), None) => (JobState::Failed, error.to_string()),
        };
        let end = (state, remark(&text), Instant::now());
        if self.shared.end.set(end).is_ok() {
            self.waker.iter().for_each(Waker::wake);
        }
    }
}

impl Drop for RunningJob {
    fn drop(&mut self) {
        self.end(Err::<&str, _>("the work was given up"));
    }
}

impl Database {
    /// Registers a kind of job that runs on one member, and ends if that member stops. The name is one word in lower case.
    #[must_use]
    pub fn job_kind(&self, name: &'static str) -> JobKind {
        self.jobs.kinds.write().entry(name).or_default();
        JobKind {
            name,
            running: Arc::clone(&self.jobs.running),
        }
    }
}
