//! What a driver works with: the state machine that applies entries, proposals on their way, and what can
//! become of them.

use std::error::Error;
use std::fmt;
use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use retrograph_errors::chain;
use retrograph_graph::GraphError;
use retrograph_graph::apply::Verdict;
use retrograph_graph::kv::StoreError;
use retrograph_graph::replicate::{LeadError, Replicate};

use crate::answer::{Answer, Answered, answer};
use crate::backlog::Backlog;
use crate::error::{LogError, explain};
use crate::room::Full;
use crate::store::Shared;
use crate::types::{LogIndex, MemberId, Payload, Term};

/// What entries of a group are applied to.
///
/// Entries come one at a time, in the order of the log, each exactly once as long as
/// [`applied_index`](Self::applied_index) tells the truth after a restart. All members apply the same
/// entries and must come to the same state, so an entry is applied, or passed over by all of them, or the
/// member stops.
pub trait StateMachine: Send + Sync + 'static {
    /// The last entry contained in the state that was opened; 0 if none is. Read once, when the
    /// driver opens.
    fn applied_index(&self) -> LogIndex;

    /// Applies the entry that follows the last one.
    ///
    /// It need not be durable on return: what a crash loses is applied again. Called on whatever
    /// thread found the entry durable, with later entries waiting.
    fn apply(
        &self,
        index: LogIndex,
        term: Term,
        payload: EntryPayload<'_>,
    ) -> Result<Verdict, ApplyError>;

    /// Told once when the log or the state has failed, so that nothing more is applied or accepted until the
    /// group is opened anew. It must not wait.
    fn failed(&self, _cause: &StopCause) {}
}

/// A state machine of a group with several members.
///
/// Only the leader writes to the log. The state machine is told when it leads, and gets the log then.
pub trait ReplicatedMachine: StateMachine {
    /// Makes everything applied so far durable.
    ///
    /// # Errors
    /// It cannot be written.
    fn flush(&self) -> Result<(), ApplyError>;

    /// Writes everything applied so far into files of a new directory, without directories of its own. Nothing is
    /// applied meanwhile, so it should share files instead of copying them.
    ///
    /// # Errors
    /// They cannot be written.
    fn checkpoint(&self, directory: &Path) -> Result<(), ApplyError>;

    /// Takes the state that the files of a directory hold in place of what there is, durable on return. The files
    /// are durable, and may be moved away; what is left of the directory is removed afterwards.
    ///
    /// # Errors
    /// They do not hold a newer state of this group, or cannot be taken over.
    fn install(&self, directory: &Path) -> Result<(), ApplyError>;

    /// This member leads from now on, and everything in the log before is applied. It may propose entries and
    /// wait for them.
    ///
    /// # Errors
    /// It cannot lead. It is asked again as long as this member is the elected one.
    fn lead(&self, log: Arc<dyn Replicate>) -> Result<(), LeadError>;

    /// This member does not lead any more. It must not wait.
    fn resign(&self);
}

impl<M: StateMachine> StateMachine for Arc<M> {
    fn applied_index(&self) -> LogIndex {
        (**self).applied_index()
    }

    fn apply(
        &self,
        index: LogIndex,
        term: Term,
        payload: EntryPayload<'_>,
    ) -> Result<Verdict, ApplyError> {
        (**self).apply(index, term, payload)
    }

    fn failed(&self, cause: &StopCause) {
        (**self).failed(cause);
    }
}

/// The content of an entry to apply.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EntryPayload<'a> {
    /// An entry that changes nothing but the applied index: the first of a leadership, with which
    /// everything of all leaderships before is applied, and one that says who belongs to the group.
    Blank,
    /// What was proposed.
    Data(&'a [u8]),
}

impl<'a> EntryPayload<'a> {
    /// The content of an entry of the log. Who belongs to the group is nothing to its state.
    pub(crate) fn new(payload: &'a Payload) -> Self {
        match payload {
            Payload::Data(data) => EntryPayload::Data(data),
            Payload::Blank | Payload::Members(_) => EntryPayload::Blank,
        }
    }
}

/// An entry cannot be applied: the state is not what the entries before it make, or cannot be
/// written. The member stops applying for good.
#[derive(Debug)]
pub struct ApplyError(Box<dyn Error + Send + Sync>);

impl ApplyError {
    /// For this reason.
    pub fn new(reason: impl Into<Box<dyn Error + Send + Sync>>) -> Self {
        ApplyError(reason.into())
    }
}

impl fmt::Display for ApplyError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.0, f)
    }
}

impl Error for ApplyError {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        self.0.source()
    }
}

/// Who leads a group, and since which election.
///
/// Both together are the fence of everything decided under that leadership: they are equal only for
/// the same one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Leadership {
    /// The term the leader was elected in.
    pub term: Term,
    /// The leader.
    pub member: MemberId,
}

/// A proposed entry on its way.
///
/// Wait for it, await it, or drop it to let it go its way alone. While it is held and neither is done, its
/// entry may lie undurable until another proposer waits.
#[must_use = "nothing is known of a proposal before it was waited for"]
pub struct Proposal {
    index: LogIndex,
    outcome: Answered<Outcome>,
    log: Arc<Shared>,
    backlog: Arc<Backlog>,
    is_known: bool,
}

pub(crate) type Outcome = Result<Verdict, Arc<StopCause>>;

impl Proposal {
    pub(crate) fn new(
        index: LogIndex,
        log: Arc<Shared>,
        backlog: Arc<Backlog>,
    ) -> (Self, Answer<Outcome>) {
        let (answer, outcome) = answer();
        let proposal = Proposal {
            index,
            outcome,
            log,
            backlog,
            is_known: false,
        };
        (proposal, answer)
    }

    /// The place of the entry in the log.
    pub fn index(&self) -> LogIndex {
        self.index
    }

    /// Waits until the entry is committed and applied on this member; returns its index.
    pub fn wait(mut self) -> Result<LogIndex, CommitError> {
        self.is_known = true;
        let outcome = self.backlog.wait(self.index, &self.log, &mut self.outcome);
        self.result(outcome)
    }

    fn result(&self, outcome: Option<Outcome>) -> Result<LogIndex, CommitError> {
        let index = self.index;
        match outcome {
            Some(Ok(Verdict::Applied)) => Ok(index),
            Some(Ok(Verdict::PassedOver)) => Err(CommitError::PassedOver { index }),
            Some(Err(cause)) => Err(CommitError::Unknown {
                index,
                cause: Some(cause),
            }),
            None => Err(CommitError::Unknown { index, cause: None }),
        }
    }
}

impl Future for Proposal {
    type Output = Result<LogIndex, CommitError>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let outcome = Pin::new(&mut self.outcome).poll(context);
        if outcome.is_pending() {
            // No thread waits, so none would write it.
            self.log.request_flush();
        }
        let outcome = ready!(outcome);
        self.is_known = true;
        Poll::Ready(self.result(outcome))
    }
}

impl Drop for Proposal {
    fn drop(&mut self) {
        if !self.is_known {
            self.log.request_flush();
        }
    }
}

impl fmt::Debug for Proposal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Proposal")
            .field("index", &self.index)
            .finish_non_exhaustive()
    }
}

/// Why a driver does no more.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum StopCause {
    /// The log store failed.
    #[error("the log failed")]
    Log(#[source] LogError),
    /// An entry could not be applied.
    #[error("entry {index} cannot be applied")]
    Apply {
        /// The entry.
        index: LogIndex,
        /// Why not.
        #[source]
        source: ApplyError,
    },
    /// The replication among the members ended by itself.
    #[error("the replication has stopped: {reason}")]
    Replication {
        /// Why.
        reason: String,
    },
    /// The driver was closed.
    #[error("the replication of the group is closed")]
    Closed,
}

impl StopCause {
    /// What happened, with its causes, and what to do about it.
    #[must_use]
    pub fn explain(&self) -> String {
        match self.lacks_room() {
            true => format!(
                "{}; make room on the volume: it then takes writes again by itself within seconds",
                chain(self)
            ),
            false => explain(self),
        }
    }

    /// Whether the log is whole and only the state had no room on its volume, so that the group can go on once
    /// it has.
    #[must_use]
    pub fn lacks_room(&self) -> bool {
        let StopCause::Apply { source, .. } = self else {
            return false;
        };
        let failed = source.source().and_then(|error| error.downcast_ref());
        matches!(failed, Some(GraphError::Store(StoreError::NoSpace { .. })))
    }
}

/// A proposal was not taken: its entry is not and will not be in the log.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ProposeError {
    /// The driver does no more.
    #[error("the replication of the group has stopped")]
    Stopped(#[source] Arc<StopCause>),
    /// Too much was on its way for as long as room was waited for.
    #[error("{queued_bytes} bytes of proposals wait already, at most {queued_bytes_max} may")]
    Full {
        /// What waits.
        queued_bytes: usize,
        /// What may.
        queued_bytes_max: usize,
    },
    /// The entry is larger than entries may be.
    #[error("an entry of {bytes} bytes is larger than {entry_bytes_max}")]
    TooLarge {
        /// Its size.
        bytes: usize,
        /// The largest size.
        entry_bytes_max: usize,
    },
    /// The entry has no content; only the first of a leadership has none.
    #[error("an entry needs content")]
    Empty,
}

impl From<Full> for ProposeError {
    fn from(full: Full) -> Self {
        let Full {
            queued_bytes,
            queued_bytes_max,
        } = full;
        ProposeError::Full {
            queued_bytes,
            queued_bytes_max,
        }
    }
}

/// A proposal was taken and is not, or may not be, part of the state.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum CommitError {
    /// The entry is in the log, and changed nothing.
    #[error("entry {index} does not follow the last one applied")]
    PassedOver {
        /// The entry.
        index: LogIndex,
    },
    /// The entry may be committed or not.
    #[error("it is unknown whether entry {index} is committed")]
    Unknown {
        /// The index the entry has if it is.
        index: LogIndex,
        /// Why it is unknown; `None` if the answer was lost in a panic.
        #[source]
        cause: Option<Arc<StopCause>>,
    },
}

/// The log was not purged.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum PurgeError {
    /// The entry is not applied yet, so it cannot be in any state.
    #[error("the log cannot be purged to {index}, entries are applied up to {applied}")]
    NotApplied {
        /// The index asked for.
        index: LogIndex,
        /// The last applied entry.
        applied: LogIndex,
    },
    /// The log store failed.
    #[error("the log cannot be purged")]
    Log(#[source] LogError),
}
