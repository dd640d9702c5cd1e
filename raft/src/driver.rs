//! Replication in a group with a single voter.
//!
//! With one voter, an entry is committed as soon as it is durable. So the driver appends to the log
//! store, and applies what that has answered for, one entry at a time and in the order of the log ([`Backlog`]).
//!
//! **Leadership.** At each opening the member elects itself: it saves its vote in a new term, above
//! any it has seen, and puts a blank entry of that term into the log. Once that is applied the
//! driver is open, and the state machine holds everything earlier leaderships made durable. No two
//! openings share a (term, member), so nothing decided under one can pass under another.
//!
//! **Restart.** Everything durable in the log was or may have been acknowledged, so everything after
//! the state machine's applied index is applied again before the first proposal.
//!
//! **Failure.** After a failed write or a failed apply nothing is applied any more and everything is
//! refused with that cause; a panic while applying counts as a failure. The state machine is then
//! exactly at the last entry that it applied. If the log is whole, the group can go on from there once what
//! kept the state from being written is mended ([`SingleMember::resume`]).

use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use retrograph_graph::IsOver;
use retrograph_graph::apply::Verdict;
use retrograph_graph::replicate::Room;

use crate::backlog::Backlog;
use crate::error::LogError;
use crate::pending::Change;
use crate::replication::{
    ApplyError, CommitError, EntryPayload, Leadership, Proposal, ProposeError, PurgeError,
    StateMachine, StopCause,
};
use crate::room::Queue;
use crate::store::LogStore;
use crate::types::{GroupId, LogEntry, LogIndex, MemberId, Payload, Term, Vote};

/// How much of the log is read at a time while it is applied again.
const REPLAY_BYTES: usize = 4 << 20;

/// How long a pause waits for the writes that are under way.
const PAUSE_PATIENCE: Duration = Duration::from_secs(5);

/// The bounds of a driver.
#[derive(Debug, Clone)]
pub struct DriverOptions {
    /// The largest entry.
    pub entry_bytes_max: usize,
    /// How many bytes of entries may wait to be durable and applied.
    pub queued_bytes_max: usize,
}

impl Default for DriverOptions {
    fn default() -> Self {
        DriverOptions {
            entry_bytes_max: 4 << 20,
            queued_bytes_max: 64 << 20,
        }
    }
}

/// A driver cannot be opened.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum OpenError {
    /// The log store failed.
    #[error("the log of group {group} cannot be opened")]
    Log {
        /// The group.
        group: GroupId,
        /// Why not.
        #[source]
        source: LogError,
    },
    /// The log was written by another member.
    #[error("the log of group {group} belongs to member {owner}, not to {member}")]
    OtherMember {
        /// The group.
        group: GroupId,
        /// Whose log it is.
        owner: MemberId,
        /// Who opens it.
        member: MemberId,
    },
    /// The state machine has applied entries the log does not have: the log lost its end, or the
    /// two do not belong together.
    #[error("the log of group {group} ends at {last}, but entry {applied} is applied already")]
    LogTooShort {
        /// The group.
        group: GroupId,
        /// The last entry of the log.
        last: LogIndex,
        /// The last entry in the state.
        applied: LogIndex,
    },
    /// The entries that follow the applied ones are purged.
    #[error("the log of group {group} begins after {purged}, but only {applied} is applied")]
    LogPurged {
        /// The group.
        group: GroupId,
        /// The last purged entry.
        purged: LogIndex,
        /// The last entry in the state.
        applied: LogIndex,
    },
    /// The list of members is none that a group can have.
    #[error("the members of group {group} have no voter among them, or one without an address")]
    Members {
        /// The group.
        group: GroupId,
    },
    /// The times or bounds contradict each other.
    #[error("group {group} cannot be opened with these options: {reason}")]
    Options {
        /// The group.
        group: GroupId,
        /// Why not.
        reason: String,
    },
    /// The directory for images cannot be used.
    #[error("cannot use {path} for images")]
    Images {
        /// The directory.
        path: PathBuf,
        /// What the system said.
        #[source]
        source: io::Error,
    },
    /// An entry could not be applied, now or again.
    #[error("group {group} cannot be brought up to its log")]
    Stopped {
        /// The group.
        group: GroupId,
        /// Why not.
        #[source]
        source: Arc<StopCause>,
    },
}

/// The replication of a group whose only voter is this member.
///
/// Dropping it refuses further proposals, and waits until those made are durable and applied.
pub struct SingleMember<M: StateMachine> {
    applier: Arc<Applier<M>>,
    backlog: Arc<Backlog>,
    log: Arc<LogStore>,
    group: GroupId,
    leadership: Leadership,
    options: DriverOptions,
    /// The index of the next proposal. The log store's own lock is held within it only.
    next: Mutex<LogIndex>,
}

/// What the answers of the log store work on.
struct Applier<M> {
    machine: M,
    applied: AtomicU64,
    flow: Mutex<Flow>,
    queue: Arc<Queue>,
}

#[derive(Default)]
struct Flow {
    /// Proposals are refused, and why. Those on their way are still applied if it is for closing.
    refused: Option<Arc<StopCause>>,
    /// Nothing is applied any more.
    is_failed: bool,
}

impl<M: StateMachine> SingleMember<M> {
    /// Opens the driver of a group: elects this member and brings the state up to the log.
    pub fn open(
        log: Arc<LogStore>,
        group: GroupId,
        member: MemberId,
        machine: M,
        options: DriverOptions,
    ) -> Result<Self, OpenError> {
        let failed = |source| OpenError::Log { group, source };
        let vote = log.read_vote(group).map_err(failed)?.unwrap_or_default();
        if let Some(owner) = vote.voted_for.filter(|owner| *owner != member) {
            return Err(OpenError::OtherMember {
                group,
                owner,
                member,
            });
        }
        let last = log.last(group).map_err(failed)?.unwrap_or_default();
        let purged = log.purged(group).map_err(failed)?.unwrap_or_default().index;
        let applied = match log.read_image(group).map_err(failed)? {
            // The last entries of an image may have changed nothing in its state.
            Some(image) if image.state == machine.applied_index() => image.position.index,
            _ => machine.applied_index(),
        };
        if applied > last.index {
            return Err(OpenError::LogTooShort {
                group,
                last: last.index,
                applied,
            });
        }
        if applied < purged {
            return Err(OpenError::LogPurged {
                group,
                purged,
                applied,
            });
        }
        let term = Term(vote.term.max(last.term).0 + 1);
        let vote = Vote {
            term,
            voted_for: Some(member),
            is_committed: true,
        };
        log.save_vote(group, vote).map_err(failed)?;

        let applier = Applier {
            machine,
            applied: AtomicU64::new(applied.0),
            flow: Mutex::default(),
            queue: Queue::new(options.queued_bytes_max),
        };
        let driver = SingleMember {
            applier: Arc::new(applier),
            backlog: Arc::default(),
            log,
            group,
            leadership: Leadership { term, member },
            options,
            next: Mutex::new(last.index.next()),
        };
        driver.replay(last.index)?;
        let stopped = |source| OpenError::Stopped { group, source };
        let blank = driver
            .append(Payload::Blank, None)
            .map_err(|error| match error {
                ProposeError::Stopped(cause) => stopped(cause),
                // An empty entry is neither too large nor too much.
                _ => stopped(Arc::new(StopCause::Closed)),
            })?;
        blank.wait().map_err(|error| match error {
            CommitError::Unknown {
                cause: Some(cause), ..
            } => stopped(cause),
            _ => stopped(Arc::new(StopCause::Log(LogError::Abandoned))),
        })?;
        Ok(driver)
    }

    /// Applies the entries up to `last` that the state does not contain.
    fn replay(&self, last: LogIndex) -> Result<(), OpenError> {
        let group = self.group;
        let mut next = self.applied_index().next();
        while next <= last {
            let entries = self.log.entries(group, next..last.next(), REPLAY_BYTES);
            for entry in entries.map_err(|source| OpenError::Log { group, source })? {
                self.applier
                    .apply(&entry)
                    .map_err(|source| OpenError::Stopped { group, source })?;
                next = entry.index.next();
            }
        }
        Ok(())
    }

    /// The state machine.
    pub fn machine(&self) -> &M {
        &self.applier.machine
    }

    /// Why nothing more is accepted and applied, if the log or the state has failed.
    pub fn failure(&self) -> Option<Arc<StopCause>> {
        let flow = self.applier.flow.lock();
        flow.refused.clone().filter(|_| flow.is_failed)
    }

    /// Goes on after an entry could not be applied: applies it again, and what the log has behind it. The state
    /// machine must be at the last entry that it applied whole. If that fails, all stays as it was.
    ///
    /// # Errors
    /// It is not that which failed, the log cannot be read, or an entry still cannot be applied.
    pub fn resume(&self) -> Result<(), OpenError> {
        let group = self.group;
        // Nobody proposes meanwhile, and everything proposed has had its answer.
        let next = self.next.lock();
        self.drain();
        {
            let mut flow = self.applier.flow.lock();
            match &flow.refused {
                None => return Ok(()),
                Some(cause) if matches!(**cause, StopCause::Apply { .. }) => {}
                Some(source) => {
                    let source = Arc::clone(source);
                    return Err(OpenError::Stopped { group, source });
                }
            }
            flow.is_failed = false;
        }
        let applied = self.applier.machine.applied_index();
        self.applier.applied.store(applied.0, Ordering::Release);
        let replayed = self.replay(LogIndex(next.0.saturating_sub(1)));
        let mut flow = self.applier.flow.lock();
        match replayed {
            Ok(()) => flow.refused = None,
            Err(_) => flow.is_failed = true,
        }
        self.applier.queue.wake_all();
        replayed
    }

    /// How many entries were proposed and are not applied yet.
    pub fn unapplied_entries(&self) -> u64 {
        let next = self.next.lock().0;
        next.saturating_sub(self.applied_index().0 + 1)
    }

    /// The time up to which an older program promised that the history of the group is final.
    pub fn read_closed(&self) -> Result<Option<i64>, LogError> {
        self.log.read_closed(self.group)
    }

    /// Refuses further proposals, and waits until those made are durable and applied.
    pub fn close(&self) {
        self.applier.refuse(Arc::new(StopCause::Closed), false);
        // Whoever holds this lock has queued its entry when it is free.
        drop(self.next.lock());
        self.drain();
    }

    /// Waits until all that was proposed is durable and applied.
    fn drain(&self) {
        self.log.shared().drain();
        self.backlog.drain();
    }

    /// Has whoever wants to write wait until the answer is dropped. What is under way is done then, unless it takes long.
    pub fn pause(&self) -> Room {
        self.applier.queue.take_all(PAUSE_PATIENCE)
    }

    /// Keeps room in the queue for proposals of so many bytes; waits for it until it is over.
    ///
    /// # Errors
    /// [`ProposeError::Full`] if there was none in time.
    pub fn reserve(&self, bytes: usize, is_over: IsOver<'_>) -> Result<Room, ProposeError> {
        let refused = || match &self.applier.flow.lock().refused {
            Some(cause) => Err(ProposeError::Stopped(Arc::clone(cause))),
            None => Ok(()),
        };
        let hurry = || self.log.shared().request_flush();
        self.applier.queue.reserve(bytes, is_over, refused, hurry)
    }

    /// Puts an entry into the log and returns before it is durable. The room is given back when it is applied.
    ///
    /// Indexes are dense and in the order of the calls, so a caller that decides something about the
    /// entry and proposes it under one lock of its own has both in one order. Costs no input or
    /// output and no switch of threads.
    ///
    /// # Errors
    /// The entry is not and will not be in the log.
    pub fn propose(&self, payload: Vec<u8>, room: Option<Room>) -> Result<Proposal, ProposeError> {
        let (bytes, entry_bytes_max) = (payload.len(), self.options.entry_bytes_max);
        if bytes == 0 {
            return Err(ProposeError::Empty);
        }
        if bytes > entry_bytes_max {
            return Err(ProposeError::TooLarge {
                bytes,
                entry_bytes_max,
            });
        }
        self.append(payload.into(), room)
    }

    fn append(&self, payload: Payload, room: Option<Room>) -> Result<Proposal, ProposeError> {
        let mut next = self.next.lock();
        if let Some(cause) = &self.applier.flow.lock().refused {
            return Err(ProposeError::Stopped(Arc::clone(cause)));
        }
        let index = *next;
        let entry = LogEntry {
            index,
            term: self.leadership.term,
            payload,
        };
        let log = self.log.shared();
        let backlog = Arc::clone(&self.backlog);
        let (proposal, answer) = Proposal::new(index, Arc::clone(log), Arc::clone(&backlog));
        let applier = Arc::clone(&self.applier);
        let to_apply = entry.clone();
        let apply = move |durable: Result<(), LogError>| {
            let outcome = match durable {
                Ok(()) => applier.apply(&to_apply),
                Err(error) => Err(applier.refuse(Arc::new(StopCause::Log(error)), true)),
            };
            drop(room);
            answer.give(outcome);
        };
        let done = move |durable| backlog.push(index, Box::new(move || apply(durable)));
        match log.submit(self.group, Change::Append(vec![entry]), Box::new(done)) {
            Ok(()) => *next = index.next(),
            Err(error) => {
                let cause = self.applier.refuse(Arc::new(StopCause::Log(error)), true);
                return Err(ProposeError::Stopped(cause));
            }
        }
        Ok(proposal)
    }

    /// The leadership under which proposals are made now.
    pub fn leadership(&self) -> Leadership {
        self.leadership
    }

    /// The last entry applied on this member.
    pub fn applied_index(&self) -> LogIndex {
        LogIndex(self.applier.applied.load(Ordering::Acquire))
    }

    /// Removes the log up to and including `index`.
    ///
    /// For the scheduler of the state machine to call once the state is durable up to there; what
    /// it has not flushed must stay in the log.
    ///
    /// # Errors
    /// If the entry is not applied, or the log store failed.
    pub fn purge_to(&self, index: LogIndex) -> Result<(), PurgeError> {
        let applied = self.applied_index();
        if index > applied {
            return Err(PurgeError::NotApplied { index, applied });
        }
        let purged = self
            .log
            .purged(self.group)
            .map_err(PurgeError::Log)?
            .unwrap_or_default();
        if index <= purged.index {
            return Ok(());
        }
        let position = self
            .log
            .position(self.group, index)
            .map_err(PurgeError::Log)?;
        self.log
            .purge(self.group, position)
            .map_err(PurgeError::Log)
    }
}

impl<M: StateMachine> Drop for SingleMember<M> {
    fn drop(&mut self) {
        self.close();
    }
}

impl<M: StateMachine> Applier<M> {
    /// Applies a durable entry. Never called by two threads at once.
    fn apply(&self, entry: &LogEntry) -> Result<Verdict, Arc<StopCause>> {
        {
            let flow = self.flow.lock();
            if let (true, Some(cause)) = (flow.is_failed, &flow.refused) {
                return Err(Arc::clone(cause));
            }
        }
        let index = entry.index;
        let applied = LogIndex(self.applied.load(Ordering::Relaxed));
        let payload = EntryPayload::new(&entry.payload);
        let machine = AssertUnwindSafe(|| {
            assert_eq!(
                index,
                applied.next(),
                "entries are applied in the order of the log"
            );
            self.machine.apply(index, entry.term, payload)
        });
        match catch_unwind(machine) {
            Ok(Ok(verdict)) => {
                self.applied.store(index.0, Ordering::Release);
                Ok(verdict)
            }
            Ok(Err(source)) => Err(self.refuse(Arc::new(StopCause::Apply { index, source }), true)),
            Err(_) => {
                let source = ApplyError::new("it panicked");
                Err(self.refuse(Arc::new(StopCause::Apply { index, source }), true))
            }
        }
    }

    /// Refuses proposals from now on, and applies too if `is_failed`. Returns the cause that counts:
    /// the first failure.
    fn refuse(&self, cause: Arc<StopCause>, is_failed: bool) -> Arc<StopCause> {
        let mut flow = self.flow.lock();
        let has_failed_now = is_failed && !flow.is_failed;
        if flow.refused.is_none() || has_failed_now {
            flow.refused = Some(Arc::clone(&cause));
        }
        flow.is_failed |= is_failed;
        self.queue.wake_all();
        let counts = flow.refused.clone().unwrap_or(cause);
        drop(flow);
        if has_failed_now {
            self.machine.failed(&counts);
        }
        counts
    }
}
