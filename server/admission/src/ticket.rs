//! The way of one query through a server: it waits until there is room, holds a slot while it has something to do, takes
//! memory, and is charged once it is over.

use std::cell::RefCell;
use std::sync::{Arc, OnceLock, Weak};
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use crate::cancel::CancelToken;
use crate::controller::{Admission, Permit, Wait};
use crate::memory::Pool;
use crate::scheduler::{Length, Rejected, Requester};
use crate::units::{Units, Usage};

thread_local! {
    /// The ticket of the last query that began on this thread.
    static OF_THREAD: RefCell<Weak<Ticket>> = const { RefCell::new(Weak::new()) };
}

/// Waits for something outside of this server. If the calling thread runs a query, another may use its slot meanwhile.
pub fn without_slot<T>(wait: impl FnOnce() -> T) -> T {
    let ticket = OF_THREAD.with_borrow(Weak::upgrade);
    let Some(ticket) =
        ticket.filter(|ticket| matches!(ticket.progress.lock().stage, Stage::Running(_)))
    else {
        return wait();
    };
    ticket.pause_for_graph();
    let outcome = wait();
    // It fails if the query was cancelled or is out of time, which the query's next check of its limits finds too.
    let _ = ticket.resume();
    outcome
}

/// See the module. Dropped, it gives its slot back.
#[derive(Debug)]
pub struct Ticket {
    admission: Arc<Admission>,
    requester: Requester,
    /// Found when memory is taken first; most queries need none.
    pool: OnceLock<Arc<Pool>>,
    progress: Mutex<Progress>,
}

#[derive(Debug)]
struct Progress {
    arrived: Instant,
    begun: Option<Instant>,
    paused: Option<Instant>,
    /// When it needed nothing but a client that takes its rows.
    left: Option<Instant>,
    /// How long it paused for its client.
    idle: Duration,
    stage: Stage,
    deadline: Option<Instant>,
    cancel: [Option<CancelToken>; 2],
}

#[derive(Debug)]
enum Stage {
    /// It has not begun, is over, or needs no slot.
    Free,
    Running(Permit),
    Paused(Permit),
    /// It needs its slot no more, but has not been charged yet.
    Left(Permit),
}

/// What a query came to.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Charge {
    /// What it cost.
    pub units: Units,
    /// From its arrival to its end, without what its client took.
    pub time: Duration,
    /// How long of that it waited until it could begin.
    pub waited: Duration,
}

impl Progress {
    fn wait<T>(&self, body: impl FnOnce(&Wait<'_>) -> Result<T, Rejected>) -> Result<T, Rejected> {
        Wait::until(&self.cancel, self.deadline, body)
    }
}

impl Ticket {
    /// A ticket for a query that has just arrived.
    #[must_use]
    pub fn new(admission: &Arc<Admission>, requester: Requester) -> Arc<Self> {
        Arc::new(Self {
            admission: Arc::clone(admission),
            requester,
            pool: OnceLock::new(),
            progress: Mutex::new(Progress {
                arrived: Instant::now(),
                begun: None,
                paused: None,
                left: None,
                idle: Duration::ZERO,
                stage: Stage::Free,
                deadline: None,
                cancel: [None, None],
            }),
        })
    }

    /// For whom the query runs.
    #[must_use]
    pub const fn requester(&self) -> &Requester {
        &self.requester
    }

    /// How many queries run at its server.
    pub(crate) fn running(&self) -> usize {
        self.admission.load().0 as usize
    }

    /// The memory of whom it runs for.
    pub fn pool(&self) -> &Arc<Pool> {
        self.pool
            .get_or_init(|| self.admission.pool_of(&self.requester))
    }

    /// The disk space for the staged transactions of whom it runs for.
    pub(crate) fn disk_pool(&self) -> Arc<Pool> {
        self.admission.disk_pool_of(&self.requester)
    }

    /// Waits until the query may run, or until its deadline, or until one of the tokens is set.
    ///
    /// # Errors
    /// It may not run, or not soon enough.
    pub fn begin(
        self: &Arc<Self>,
        length: Length,
        cancel: [Option<&CancelToken>; 2],
        deadline: Option<Instant>,
    ) -> Result<(), Rejected> {
        let mut progress = self.progress.lock();
        progress.deadline = deadline;
        progress.cancel = cancel.map(Option::<&CancelToken>::cloned);
        let permit = progress.wait(|wait| self.admission.enter(&self.requester, length, wait))?;
        OF_THREAD.set(Arc::downgrade(self));
        progress.stage = Stage::Running(permit);
        progress.begun = Some(Instant::now());
        Ok(())
    }

    /// The query runs without a slot.
    pub fn begin_at_once(&self) {
        self.progress.lock().begun = Some(Instant::now());
    }

    /// The query has nothing to do while its client does not want any rows. Nothing happens if it paused already.
    pub fn pause(&self) {
        let mut progress = self.progress.lock();
        progress.stage = match std::mem::replace(&mut progress.stage, Stage::Free) {
            Stage::Running(permit) => {
                permit.pause();
                progress.paused = Some(Instant::now());
                Stage::Paused(permit)
            }
            other => other,
        };
    }

    /// The same while it waits for the graph, as for its own commit, which is time that it takes.
    pub fn pause_for_graph(&self) {
        self.pause();
        self.progress.lock().paused = None;
    }

    /// Waits until it may go on. Nothing happens if it has not paused.
    ///
    /// # Errors
    /// It was cancelled, or its time was over.
    pub fn resume(&self) -> Result<(), Rejected> {
        let mut progress = self.progress.lock();
        let permit = match std::mem::replace(&mut progress.stage, Stage::Free) {
            Stage::Paused(permit) => permit,
            other => {
                progress.stage = other;
                return Ok(());
            }
        };
        let paused = progress.paused.take();
        progress.idle += paused.map_or(Duration::ZERO, |since| since.elapsed());
        let resumed = progress.wait(|wait| permit.resume(wait));
        progress.stage = Stage::Running(permit);
        resumed
    }

    /// All is done but handing out rows: from now on there is nothing to pause or resume.
    pub fn leave(&self) {
        self.pause();
        let mut progress = self.progress.lock();
        progress.left = Some(Instant::now());
        progress.stage = match std::mem::replace(&mut progress.stage, Stage::Free) {
            Stage::Paused(permit) => Stage::Left(permit),
            other => other,
        };
    }

    /// The query is over and has used so much, its own time aside. What that came to, if it had begun.
    pub fn finish(&self, usage: Usage) -> Option<Charge> {
        let mut progress = self.progress.lock();
        let begun = progress.begun.take()?;
        let units = match std::mem::replace(&mut progress.stage, Stage::Free) {
            Stage::Free => Units::default(),
            Stage::Running(permit) | Stage::Paused(permit) | Stage::Left(permit) => {
                permit.finish(usage)
            }
        };
        // What its client took is the client's.
        let ended = progress.left.unwrap_or_else(Instant::now);
        Some(Charge {
            units,
            time: (ended - progress.arrived).saturating_sub(progress.idle),
            waited: begun - progress.arrived,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::controller::Settings;

    fn ticket(admission: &Arc<Admission>) -> Arc<Ticket> {
        let requester = Requester {
            tenant: "t".into(),
            quota: "t".into(),
            user: "u".into(),
            tenant_limits: Arc::default(),
            user_limits: Arc::default(),
        };
        Ticket::new(admission, requester)
    }

    #[test]
    fn a_thread_that_waits_for_something_outside_lends_the_slot_of_its_query() {
        let admission = Admission::new(&Settings::default());
        let ticket = ticket(&admission);
        ticket
            .begin(Length::Long, [None, None], None)
            .expect("room");
        let running = || (without_slot(|| admission.load().0), admission.load().0);
        assert_eq!(running(), (0, 1));
        assert_eq!(
            std::thread::scope(|scope| scope.spawn(running).join().ok()),
            Some((1, 1))
        );
        // A query that has paused for its client is not resumed by such a wait.
        ticket.pause();
        assert_eq!(running(), (0, 0));
    }

    #[test]
    fn a_slot_is_held_while_there_is_something_to_do_and_charged_once() {
        let admission = Admission::new(&Settings {
            slots: 1,
            ..Settings::default()
        });
        let ticket = ticket(&admission);
        assert_eq!(ticket.finish(Usage::default()), None, "it has not begun");
        ticket
            .begin(Length::Long, [None, None], None)
            .expect("room");
        assert_eq!(admission.load(), (1, 0));
        for pause in [Ticket::pause, Ticket::pause_for_graph] {
            pause(&ticket);
            pause(&ticket);
            assert_eq!(admission.load(), (0, 0));
            ticket.resume().expect("room");
            ticket.resume().expect("it runs already");
            assert_eq!(admission.load(), (1, 0));
        }
        ticket.leave();
        ticket.resume().expect("nothing to resume");
        assert_eq!(admission.load(), (0, 0));
        let charge = ticket.finish(Usage::default()).expect("it had begun");
        assert!(charge.units >= Units::whole(1) && charge.waited <= charge.time);
        assert_eq!(ticket.finish(Usage::default()), None, "it is over");
    }

    #[test]
    fn who_is_cancelled_or_late_does_not_begin() {
        let admission = Admission::new(&Settings {
            slots: 1,
            ..Settings::default()
        });
        let running = ticket(&admission);
        running
            .begin(Length::Long, [None, None], None)
            .expect("room");
        let token = CancelToken::new();
        token.cancel();
        let refused = ticket(&admission).begin(Length::Long, [None, Some(&token)], None);
        assert_eq!(refused, Err(Rejected::Cancelled));
        let late = ticket(&admission).begin(Length::Long, [None, None], Some(Instant::now()));
        assert_eq!(late, Err(Rejected::TimedOut));
        drop(running);
        assert_eq!(admission.load(), (0, 0));
        let express = ticket(&admission);
        express.begin_at_once();
        assert_eq!(admission.load(), (0, 0));
        let charge = express.finish(Usage::default()).expect("it had begun");
        assert_eq!(charge.units, Units::default());
    }
}
