//! The port to the log that replicates a graph.
//!
//! ```text
//! reserve ──▶ room ──▶ propose ──▶ pending ──▶ durable and applied, or lost
//!  may wait            never waits              may be awaited
//! ```
//!
//! The leader proposes entries in the order of their versions; the log makes them durable and has them
//! applied in that order, by calling [`Graph::apply`]. All waiting is done outside of the leader's lock: for
//! room in the queue before it is taken, for the entry after it is released, so one sync serves all that wait.
//! [`Loopback`] is the log of tests and throw-away graphs: a list in memory, applied by whoever waits.

use std::collections::BTreeSet;
use std::pin::Pin;
use std::sync::{Arc, Weak};
use std::task::{Context, Poll};

use parking_lot::Mutex;

use super::apply::Verdict;
use crate::error::GraphError;
use crate::graph::Graph;
use crate::ids::SystemTime;
use crate::transaction::retry_queue::IsOver;

/// A log that replicates the entries of one graph.
pub trait Replicate: Send + Sync {
    /// Keeps room in the queue for entries of so many bytes together; waits for it until it is over.
    ///
    /// # Errors
    /// [`Refusal::Full`] if there was no room in time.
    fn reserve(&self, bytes: usize, is_over: IsOver<'_>) -> Result<Room, Refusal>;

    /// Appends an entry to the log, in the order of the calls. Does not wait, so it can be called under a
    /// lock. The room is given back when the entry is applied.
    ///
    /// # Errors
    /// The entry is not in the log and never will be.
    fn propose(&self, payload: Vec<u8>, room: Option<Room>) -> Result<Box<dyn Pending>, Refusal>;

    /// Whether other members apply the entries, too. Then whatever an entry needs has to come with the log.
    fn is_shared(&self) -> bool {
        false
    }

    /// The time up to which older programs, which wrote no marks, promised that history is final: no entry
    /// may get a time at or below it.
    ///
    /// # Errors
    /// If the log cannot be read.
    fn closed(&self) -> Result<Option<SystemTime>, Refusal> {
        Ok(None)
    }
}

/// Room in the queue of a log, given back when it is dropped.
pub type Room = Box<dyn Send>;

/// An entry on its way. It can be awaited, or waited for by a thread.
pub trait Pending: Future<Output = Result<(), Lost>> + Send + Unpin {
    /// Waits until the entry is durable and has been applied to this member's graph.
    ///
    /// # Errors
    /// If it is not committed, or that is unknown.
    fn wait(self: Box<Self>) -> Result<(), Lost>;
}

/// The log did not take an entry.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Refusal {
    /// This member does not lead the graph.
    #[error("this member does not lead the graph")]
    NotLeader {
        /// The member that leads, if known.
        leader: Option<Arc<str>>,
    },
    /// Too much is on its way.
    #[error("too many entries are on their way")]
    Full,
    /// The log takes no more entries, since it or the store has failed.
    #[error("the log takes no more entries: {reason}")]
    Stopped {
        /// Why, and what to do.
        reason: String,
    },
}

/// The log took an entry that did not become part of the graph, or may not have.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Lost {
    /// The entry is not part of the graph and never will be.
    #[error("the entry is not committed: one before it was lost, or another leadership has begun")]
    NotCommitted,
    /// The entry may or may not be part of the graph.
    #[error("it is unknown whether the entry is committed: {reason}")]
    Unknown {
        /// Why, and what to do.
        reason: String,
    },
}

/// This member could not begin to lead a graph.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum LeadError {
    /// The log did not take the entry that begins the leadership.
    #[error("the log takes no entries")]
    Refused(#[from] Refusal),
    /// The entry that begins the leadership was lost.
    #[error("the first entry of the leadership was lost")]
    Lost(#[from] Lost),
    /// The graph's files cannot be read or written.
    #[error(transparent)]
    Graph(#[from] GraphError),
}

/// A log in memory for one graph.
#[derive(Clone, Default)]
pub struct Loopback {
    inner: Arc<Mutex<LoopbackLog>>,
    applying: Arc<Mutex<()>>,
}

#[derive(Default)]
struct LoopbackLog {
    graph: Weak<Graph>,
    entries: Vec<Arc<[u8]>>,
    /// The indexes of those that were passed over.
    passed_over: BTreeSet<u64>,
}

impl Loopback {
    /// An empty log.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Applies to `graph` the entries it has not seen, then makes it lead with this log.
    ///
    /// # Errors
    /// If an entry cannot be applied.
    pub fn attach(&self, graph: &Arc<Graph>) -> Result<(), LeadError> {
        self.inner.lock().graph = Arc::downgrade(graph);
        self.apply_up_to(u64::MAX)?;
        graph.lead(Arc::new(self.clone()))
    }

    /// The entries so far; the first has the index 1.
    #[must_use]
    pub fn entries(&self) -> Vec<Arc<[u8]>> {
        self.inner.lock().entries.clone()
    }

    fn apply_up_to(&self, index: u64) -> Result<(), Lost> {
        let _one_at_a_time = self.applying.lock();
        let unknown = |reason| Lost::Unknown { reason };
        loop {
            let (graph, next, payload) = {
                let log = self.inner.lock();
                let Some(graph) = log.graph.upgrade() else {
                    return Err(unknown("the graph was closed".to_owned()));
                };
                let next = graph.applied().index + 1;
                match log.entries.get(next as usize - 1) {
                    Some(payload) if next <= index => (graph, next, Arc::clone(payload)),
                    _ => return Ok(()),
                }
            };
            let applied = graph.apply(next, &payload);
            if applied.map_err(|error| unknown(error.to_string()))? == Verdict::PassedOver {
                self.inner.lock().passed_over.insert(next);
            }
        }
    }
}

impl Replicate for Loopback {
    fn reserve(&self, _bytes: usize, _is_over: IsOver<'_>) -> Result<Room, Refusal> {
        Ok(Box::new(()))
    }

    fn propose(&self, payload: Vec<u8>, _room: Option<Room>) -> Result<Box<dyn Pending>, Refusal> {
        let mut log = self.inner.lock();
        log.entries.push(payload.into());
        let index = log.entries.len() as u64;
        Ok(Box::new(LoopbackPending {
            log: self.clone(),
            index,
        }))
    }
}

struct LoopbackPending {
    log: Loopback,
    index: u64,
}

impl LoopbackPending {
    fn apply(&self) -> Result<(), Lost> {
        self.log.apply_up_to(self.index)?;
        match self.log.inner.lock().passed_over.contains(&self.index) {
            true => Err(Lost::NotCommitted),
            false => Ok(()),
        }
    }
}

impl Future for LoopbackPending {
    type Output = Result<(), Lost>;

    fn poll(self: Pin<&mut Self>, _context: &mut Context<'_>) -> Poll<Self::Output> {
        Poll::Ready(self.apply())
    }
}

impl Pending for LoopbackPending {
    fn wait(self: Box<Self>) -> Result<(), Lost> {
        self.apply()
    }
}
