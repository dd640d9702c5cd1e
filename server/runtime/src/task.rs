//! Background tasks. A task is a thread that does one *round* of work after each period, or when it is woken.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use parking_lot::{Condvar, Mutex};
use tracing::warn;

use crate::Backoff;

/// When the rounds of a task run, and how the task stops.
#[derive(Clone, Copy, Debug)]
#[must_use]
pub struct Schedule {
    name: &'static str,
    first: Duration,
    period: Duration,
    is_fixed_rate: bool,
    retry: Option<Backoff>,
    warning: Option<&'static str>,
    has_last_round: bool,
    patience: Duration,
}

impl Schedule {
    /// A round after each pause of this length. The name is that of the thread, and a label of the task's metric.
    pub const fn every(name: &'static str, period: Duration) -> Self {
        Self {
            name,
            first: period,
            period,
            is_fixed_rate: false,
            retry: None,
            warning: None,
            has_last_round: false,
            patience: Duration::MAX,
        }
    }

    /// A round only when the task is woken.
    pub const fn when_woken(name: &'static str) -> Self {
        Self::every(name, Duration::MAX)
    }

    /// The first round comes after another pause than the period.
    pub const fn first_after(self, first: Duration) -> Self {
        Self { first, ..self }
    }

    /// The period counts from the start of a round, and not from its end.
    pub const fn at_fixed_rate(self) -> Self {
        Self {
            is_fixed_rate: true,
            ..self
        }
    }

    /// After a round that has failed, the backoff gives the pause in place of the period.
    pub const fn retried(self, backoff: Backoff) -> Self {
        Self {
            retry: Some(backoff),
            ..self
        }
    }

    /// A failure is logged with this message, unless the round before failed for the same cause.
    pub const fn warns(self, warning: &'static str) -> Self {
        Self {
            warning: Some(warning),
            ..self
        }
    }

    /// One more round runs when the task is stopped.
    pub const fn with_last_round(self) -> Self {
        Self {
            has_last_round: true,
            ..self
        }
    }

    /// A stop waits no longer than this for the task, which may be waiting for a silent service. The thread then ends with the process.
    pub const fn left_after(self, patience: Duration) -> Self {
        Self { patience, ..self }
    }
}

#[derive(Debug, Default)]
struct State {
    is_woken: bool,
    is_stopping: bool,
    has_ended: bool,
}

#[derive(Debug, Default)]
struct Signal {
    state: Mutex<State>,
    changed: Condvar,
}

impl Signal {
    fn change(&self, change: fn(&mut State)) {
        change(&mut self.state.lock());
        self.changed.notify_all();
    }

    /// Waits for a wake-up, the stop or the end of a pause. Returns whether the task is to stop.
    fn wait(&self, pause: Duration) -> bool {
        let mut state = self.state.lock();
        self.changed
            .wait_while_for(&mut state, |it| !it.is_woken && !it.is_stopping, pause);
        state.is_woken = false;
        state.is_stopping
    }
}

/// Starts the next round of one task at once. A wake-up during a round, or before the task has started, is not lost.
#[derive(Clone, Debug, Default)]
pub struct Waker(Arc<Signal>);

impl Waker {
    /// Wakes the task.
    pub fn wake(&self) {
        self.0.change(|state| state.is_woken = true);
    }
}

/// What a round knows of its task.
pub struct Round<'r> {
    signal: &'r Signal,
    /// Whether this is the round that [`Schedule::with_last_round`] asks for.
    pub is_last: bool,
}

impl Round<'_> {
    /// Whether the task has been told to stop. Long work asks this between its steps.
    #[must_use]
    pub fn is_stopping(&self) -> bool {
        self.signal.state.lock().is_stopping
    }
}

/// A task that runs. Dropping it stops the task.
#[derive(Debug)]
pub struct Task {
    signal: Arc<Signal>,
    patience: Duration,
    thread: Option<JoinHandle<()>>,
}

impl Task {
    /// Starts the next round at once.
    pub fn wake(&self) {
        self.signal.change(|state| state.is_woken = true);
    }

    /// Stops the task. Returns whether it has ended in time.
    pub fn stop(&mut self) -> bool {
        self.signal.change(|state| state.is_stopping = true);
        // A round may hold the last reference to the owner of its own task.
        let Some(thread) = self
            .thread
            .take()
            .filter(|it| it.thread().id() != thread::current().id())
        else {
            return true;
        };
        let mut state = self.signal.state.lock();
        self.signal
            .changed
            .wait_while_for(&mut state, |it| !it.has_ended, self.patience);
        let has_ended = state.has_ended;
        drop(state);
        if has_ended {
            // A panic of the thread has been reported already.
            let _ = thread.join();
        }
        has_ended
    }
}

impl Drop for Task {
    fn drop(&mut self) {
        self.stop();
    }
}

/// Tells that the thread of a task has ended, even by a panic.
struct Ending(Arc<Signal>);

impl Drop for Ending {
    fn drop(&mut self) {
        self.0.change(|state| state.has_ended = true);
    }
}

/// Starts the tasks of one database, and counts their failures.
#[derive(Clone, Debug, Default)]
pub struct Tasks(Arc<Mutex<BTreeMap<&'static str, u64>>>);

impl Tasks {
    /// Starts a task. The error of a round is its cause, as text.
    ///
    /// # Errors
    /// The system starts no more threads.
    pub fn start(
        &self,
        schedule: Schedule,
        work: impl FnMut(&Round<'_>) -> Result<(), String> + Send + 'static,
    ) -> io::Result<Task> {
        self.start_with(&Waker::default(), schedule, work)
    }

    /// Starts a task whose waker had to exist before it.
    ///
    /// # Errors
    /// The system starts no more threads.
    pub fn start_with(
        &self,
        waker: &Waker,
        schedule: Schedule,
        work: impl FnMut(&Round<'_>) -> Result<(), String> + Send + 'static,
    ) -> io::Result<Task> {
        self.spawn(Arc::clone(&waker.0), schedule, Box::new(work))
    }

    fn spawn(&self, signal: Arc<Signal>, schedule: Schedule, work: Work) -> io::Result<Task> {
        self.0.lock().entry(schedule.name).or_default();
        let (tasks, ending) = (self.clone(), Ending(Arc::clone(&signal)));
        let thread = thread::Builder::new().name(format!("retrograph-{}", schedule.name));
        let thread = thread.spawn(move || tasks.run(&ending.0, &schedule, work))?;
        Ok(Task {
            signal,
            patience: schedule.patience,
            thread: Some(thread),
        })
    }

    fn run(&self, signal: &Signal, schedule: &Schedule, mut work: Work) {
        let (mut pause, mut failures, mut last_cause) = (schedule.first, 0_u32, None);
        loop {
            let is_last = signal.wait(pause);
            if is_last && !schedule.has_last_round {
                return;
            }
            let begun = Instant::now();
            let cause = work(&Round { signal, is_last }).err();
            failures = cause.as_ref().map_or(0, |_| failures.saturating_add(1));
            if let Some(new) = &cause {
                *self.0.lock().entry(schedule.name).or_default() += 1;
                if let Some(warning) = schedule.warning.filter(|_| cause != last_cause) {
                    warn!(task = schedule.name, cause = new, "{warning}");
                }
            }
            if is_last {
                return;
            }
            last_cause = cause;
            pause = match schedule.retry {
                Some(backoff) if failures > 0 => backoff.pause(failures),
                _ if schedule.is_fixed_rate => schedule.period.saturating_sub(begun.elapsed()),
                _ => schedule.period,
            };
        }
    }

    /// The name of each task, and how many of its rounds have failed.
    #[must_use]
    pub fn failures(&self) -> BTreeMap<&'static str, u64> {
        self.0.lock().clone()
    }
}

type Work = Box<dyn FnMut(&Round<'_>) -> Result<(), String> + Send>;

#[cfg(test)]
mod tests {
    use std::sync::mpsc::channel;

    use super::*;

    #[test]
    fn a_wake_up_before_the_start_or_during_a_round_gives_another_round() {
        let (waker, (sender, rounds)) = (Waker::default(), channel());
        waker.wake();
        let (own, mut count) = (waker.clone(), 0);
        let work = move |_: &Round<'_>| {
            count += 1;
            if count == 1 {
                own.wake();
            }
            sender.send(count).map_err(|error| error.to_string())
        };
        let task = Tasks::default().start_with(&waker, Schedule::when_woken("t"), work);
        assert_eq!([rounds.recv(), rounds.recv()], [Ok(1), Ok(2)]);
        drop(task);
        assert!(rounds.recv().is_err());
    }

    #[test]
    fn failures_are_retried_and_counted_and_a_stop_gives_the_last_round() {
        let (tasks, (sender, rounds), mut count) = (Tasks::default(), channel(), 0);
        let schedule = Schedule::when_woken("t")
            .first_after(Duration::ZERO)
            .retried(Backoff::constant(Duration::from_millis(1)))
            .with_last_round();
        let task = tasks.start(schedule, move |round| {
            count += 1;
            sender.send(round.is_last).unwrap();
            (count > 2).then_some(()).ok_or_else(String::new)
        });
        assert_eq!(Vec::from_iter(rounds.iter().take(3)), [false; 3]);
        drop(task);
        assert_eq!(Vec::from_iter(rounds), [true]);
        assert_eq!(tasks.failures()["t"], 2);
    }

    #[test]
    fn a_stop_leaves_a_round_that_hangs_and_outlives_one_that_panics() {
        let ((release, released), (begin, begun)) = (channel::<()>(), channel());
        let at_once = Schedule::when_woken("t").first_after(Duration::ZERO);
        let begin_too = begin.clone();
        let hanging = Tasks::default().start(at_once.left_after(Duration::ZERO), move |_| {
            begin.send(()).unwrap();
            released.recv().map_err(|error| error.to_string())
        });
        let panicking = Tasks::default().start(at_once, move |_| {
            begin_too.send(()).unwrap();
            std::panic::resume_unwind(Box::new(()))
        });
        assert_eq!(begun.iter().take(2).count(), 2);
        assert!(!hanging.unwrap().stop());
        assert!(panicking.unwrap().stop());
        drop(release);
    }
}
