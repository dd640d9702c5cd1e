//! The counts behind the metrics.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::ask::Cause;
use crate::check::Status;

/// The upper bounds of [`Statistics::times`].
pub const SECONDS_BOUNDS: [f64; 9] = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.5, 5.0];

const ANSWERED: &str = "answered";

/// What has been asked and checked.
#[derive(Clone, Debug)]
pub struct Statistics {
    /// The questions by outcome: `answered`, or the cause of the early exit.
    pub questions: BTreeMap<&'static str, u64>,
    /// How many questions took at most each of [`SECONDS_BOUNDS`].
    pub times: [u64; SECONDS_BOUNDS.len()],
    /// How long all questions took.
    pub time: Duration,
    /// The checked citations by status.
    pub checks: BTreeMap<&'static str, u64>,
}

impl Default for Statistics {
    fn default() -> Self {
        let outcomes = Cause::ALL.map(Cause::name).into_iter().chain([ANSWERED]);
        Self {
            questions: outcomes.map(|outcome| (outcome, 0)).collect(),
            times: Default::default(),
            time: Duration::ZERO,
            checks: Status::ALL.map(|status| (status.name(), 0)).into(),
        }
    }
}

impl Statistics {
    pub(crate) fn count_question(&mut self, cause: Option<Cause>, time: Duration) {
        *self
            .questions
            .entry(cause.map_or(ANSWERED, Cause::name))
            .or_default() += 1;
        self.time += time;
        for (count, bound) in self.times.iter_mut().zip(SECONDS_BOUNDS) {
            *count += u64::from(time.as_secs_f64() <= bound);
        }
    }

    pub(crate) fn count_check(&mut self, status: Status) {
        *self.checks.entry(status.name()).or_default() += 1;
    }
}
