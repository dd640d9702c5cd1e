//! The entries of a group with one voter that are durable and not applied yet, and which thread applies them.
//!
//! The log store answers all groups one after the other, and a large entry takes seconds to apply. So an answer only puts
//! its entry here, and a thread that waits for this entry or a later one applies all that there are. For a lone proposer
//! that is the thread that wrote the round. Only what nobody waits for is applied by whoever brings it.

use std::collections::VecDeque;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};
use std::thread::{self, Thread};

use parking_lot::{Condvar, Mutex, MutexGuard};

use crate::store::Shared;
use crate::types::LogIndex;

/// Applies an entry and answers its proposer. It must not panic.
type Apply = Box<dyn FnOnce() + Send>;

/// See the module.
#[derive(Default)]
pub(crate) struct Backlog {
    state: Mutex<State>,
    /// Some entries were applied.
    applied: Condvar,
}

#[derive(Default)]
struct State {
    /// In the order of the log.
    entries: Vec<(LogIndex, Apply)>,
    /// The last entry that was put here.
    last: LogIndex,
    /// Whether a thread applies entries that it has taken out.
    is_applying: bool,
    /// The threads that wait, in the order of their entries. They mostly come and go in that order.
    waiters: VecDeque<(LogIndex, Thread)>,
}

impl State {
    /// How many threads wait for entries before one.
    fn waiters_before(&self, index: LogIndex) -> usize {
        self.waiters.partition_point(|(own, _)| *own < index)
    }

    /// The first entry, if it may be applied now.
    fn due(&self) -> Option<LogIndex> {
        let (first, _) = self.entries.first()?;
        (!self.is_applying).then_some(*first)
    }
}

impl Backlog {
    /// Takes the next entry for which the log has answered.
    pub fn push(&self, index: LogIndex, apply: Apply) {
        let mut state = self.state.lock();
        state.entries.push((index, apply));
        state.last = index;
        self.hand_on(state);
    }

    /// Waits for the outcome of an entry. Meanwhile it writes the log and applies entries, where no other thread does.
    pub fn wait<T>(&self, index: LogIndex, log: &Shared, outcome: impl Future<Output = T>) -> T {
        let mut state = self.state.lock();
        let at = state.waiters_before(index);
        state.waiters.insert(at, (index, thread::current()));
        drop(state);
        log.write_until(|| self.state.lock().last >= index);
        let waker = Waker::from(Arc::new(Unpark(thread::current())));
        let mut outcome = pin!(outcome);
        loop {
            let polled = outcome.as_mut().poll(&mut Context::from_waker(&waker));
            let mut state = self.state.lock();
            if let Poll::Ready(outcome) = polled {
                let at = state.waiters_before(index);
                state.waiters.remove(at);
                self.hand_on(state);
                return outcome;
            }
            if state.due().is_some() {
                self.apply(&mut state);
            } else {
                drop(state);
                thread::park();
            }
        }
    }

    /// Waits until all entries are applied.
    pub fn drain(&self) {
        let is_busy = |state: &mut State| state.is_applying || !state.entries.is_empty();
        self.applied.wait_while(&mut self.state.lock(), is_busy);
    }

    /// Wakes a thread that waits for the entries that are due, or else applies them.
    fn hand_on(&self, mut state: MutexGuard<'_, State>) {
        while let Some(first) = state.due() {
            if let Some((_, waiter)) = state.waiters.get(state.waiters_before(first)) {
                let waiter = waiter.clone();
                drop(state);
                return waiter.unpark();
            }
            self.apply(&mut state);
        }
    }

    fn apply(&self, state: &mut MutexGuard<'_, State>) {
        let entries = std::mem::take(&mut state.entries);
        state.is_applying = true;
        MutexGuard::unlocked(state, || entries.into_iter().for_each(|(_, apply)| apply()));
        state.is_applying = false;
        self.applied.notify_all();
    }
}

struct Unpark(Thread);

impl Wake for Unpark {
    fn wake(self: Arc<Self>) {
        self.0.unpark();
    }
}
