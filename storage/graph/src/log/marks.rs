//! Marks: entries that carry nothing but a time, so that a read of a past instant is answered for ever.
//!
//! The answer for an instant is final once an entry with that time or a later one is applied, since times
//! grow along the log, whoever leads and whatever clocks show. So whoever asks for an instant after the last
//! entry has a mark put there, and waits for it outside of all locks. One mark is on its way at a time, for all
//! who ask meanwhile the next one is shared; without such reads there are none.

use parking_lot::{Condvar, Mutex, MutexGuard};

use super::entry::Entry;
use super::leadership::Leader;
use super::sequencer::ENTRY_OVERHEAD_BYTES;
use crate::error::CommitError;
use crate::graph::Graph;
use crate::ids::SystemTime;

/// The marks of a leadership.
#[derive(Default)]
pub(crate) struct Marks {
    state: Mutex<State>,
    /// A mark was applied, or lost.
    settled: Condvar,
}

#[derive(Default)]
struct State {
    /// The latest instant that somebody asked for.
    wanted: SystemTime,
    is_on_its_way: bool,
}

/// Why an instant cannot be answered for ever.
pub(crate) enum NotClosed {
    /// This member does not give entries their times.
    NotLeading,
    /// It lies ahead of the clock; history is final up to this.
    Ahead(SystemTime),
    /// The mark was refused or lost.
    Failed(CommitError),
}

impl Leader {
    /// Makes history final up to an instant, and waits until it is.
    pub fn close(&self, graph: &Graph, time: SystemTime) -> Result<(), NotClosed> {
        let closed = graph.options.clock.now().max(self.order.lock().last_time);
        if time > closed {
            return Err(NotClosed::Ahead(closed));
        }
        let mut marks = self.marks.state.lock();
        marks.wanted = marks.wanted.max(time);
        while self.replica.applied().time < time {
            if !self.is_leading() {
                return Err(NotClosed::NotLeading);
            }
            if marks.is_on_its_way {
                self.marks.settled.wait(&mut marks);
                continue;
            }
            marks.is_on_its_way = true;
            let wanted = marks.wanted;
            let marked = MutexGuard::unlocked(&mut marks, || self.mark(wanted));
            marks.is_on_its_way = false;
            self.marks.settled.notify_all();
            marked.map_err(NotClosed::Failed)?;
        }
        Ok(())
    }

    /// Puts an entry into the log that has at least this time, and waits until it is applied.
    fn mark(&self, time: SystemTime) -> Result<(), CommitError> {
        let room = self.reserve(ENTRY_OVERHEAD_BYTES, &|| false)?;
        let pending = {
            let mut order = self.order.lock();
            if !self.is_leading() {
                return Err(CommitError::NotLeading);
            }
            // Also behind a later one: nobody else may be waiting for that to become durable.
            let time = time.max(SystemTime(order.last_time.0.saturating_add(1)));
            let pending = order.propose(self, &Entry::Mark(time), Some(room))?;
            order.last_time = time;
            pending
        };
        self.settle(pending)
    }
}
