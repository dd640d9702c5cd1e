//! The log of a group as openraft writes and reads it: rows of the member's one log store.
//!
//! openraft asks for writes in order, votes among them, and for answers in that order. The store gives both: a
//! group has one queue, one thread writes at a time, and each write that counts is synced before its answer.

use std::fmt::Debug;
use std::io;
use std::ops::{Bound, RangeBounds};
use std::sync::Arc;

use openraft::LogState;
use openraft::storage::{IOFlushed, RaftLogReader, RaftLogStorage};
use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot, watch};

use super::failure::Failure;
use super::recent::Recent;
use super::types::{self, LogId, RaftEntry, RaftVote, Types};
use crate::error::LogError;
use crate::pending::Change;
use crate::replication::StopCause;
use crate::store::LogStore;
use crate::types::{GroupId, LogEntry, LogIndex, LogPosition};

/// How many bytes of entries are read at once for a member that is behind.
const READ_BYTES: usize = 4 << 20;

/// The log of a group.
#[derive(Clone)]
pub(crate) struct GroupRows {
    pub(crate) store: Arc<LogStore>,
    pub(crate) group: GroupId,
    pub(crate) failure: Arc<Failure>,
    /// Up to where the log is durable; `None` once it has failed.
    durable: Arc<watch::Sender<Option<LogIndex>>>,
    recent: Arc<Mutex<Recent>>,
    /// The log is committed further.
    has_committed: Arc<Notify>,
}

/// How far the log of a group is committed.
pub(crate) struct Commits {
    recent: Arc<Mutex<Recent>>,
    has_committed: Arc<Notify>,
}

impl Commits {
    /// Waits until all that is appended now is committed.
    pub(crate) async fn until_all(&self) {
        let last = self.recent.lock().last();
        loop {
            let has_committed = self.has_committed.notified();
            if self.recent.lock().committed() >= last {
                return;
            }
            has_committed.await;
        }
    }
}

impl GroupRows {
    pub(crate) fn open(
        store: Arc<LogStore>,
        group: GroupId,
        failure: Arc<Failure>,
    ) -> Result<Self, LogError> {
        let last = store.last(group)?.unwrap_or_default();
        Ok(GroupRows {
            store,
            group,
            failure,
            durable: Arc::new(watch::Sender::new(Some(last.index))),
            recent: Arc::default(),
            has_committed: Arc::default(),
        })
    }

    /// Up to where the log was heard to be committed since it was opened.
    pub(crate) fn committed(&self) -> LogIndex {
        self.recent.lock().committed()
    }

    /// The last entry that was appended since it was opened.
    pub(crate) fn appended(&self) -> LogIndex {
        self.recent.lock().last()
    }

    /// How far it is committed from now on, for who must not keep the store open.
    pub(crate) fn commits(&self) -> Commits {
        Commits {
            recent: Arc::clone(&self.recent),
            has_committed: Arc::clone(&self.has_committed),
        }
    }

    /// Waits until an entry is durable on this member. One that a majority has is committed before that, but the
    /// state must not be ahead of the log: after a cut of power nobody would know of which term its end is.
    pub(crate) async fn until_durable(&self, index: LogIndex) -> io::Result<()> {
        let mut durable = self.durable.subscribe();
        let reached = |durable: &Option<LogIndex>| durable.is_none_or(|last| last >= index);
        match durable.wait_for(reached).await.as_deref() {
            Ok(Some(_)) => Ok(()),
            Ok(None) | Err(_) => Err(io::Error::other("the log has failed")),
        }
    }

    /// The same, where everything counts as durable.
    #[cfg(test)]
    pub(crate) fn without_waiting(&self) -> Self {
        GroupRows {
            durable: Arc::new(watch::Sender::new(Some(LogIndex(u64::MAX)))),
            ..self.clone()
        }
    }

    /// Notes a failure as the reason why the group stops, and says it as openraft wants to hear it.
    fn failed(&self, error: LogError) -> io::Error {
        let text = error.clone();
        self.failure.set(StopCause::Log(error));
        io::Error::other(text)
    }

    /// Writes a change; returns when it is durable.
    pub(crate) async fn write(&self, change: Change) -> io::Result<()> {
        let written = self.write_rows(change).await;
        written.map_err(|error| self.failed(error))
    }

    pub(crate) async fn write_rows(&self, change: Change) -> Result<(), LogError> {
        let (sender, written) = oneshot::channel();
        let done = move |result| {
            // Nobody listens only if the group is being closed.
            let _ = sender.send(result);
        };
        let shared = self.store.shared();
        shared.submit(self.group, change, Box::new(done))?;
        shared.request_flush();
        written.await.unwrap_or(Err(LogError::Abandoned))
    }

    /// The last purged entry and the last one.
    pub(crate) fn ends(&self) -> Result<(LogPosition, LogPosition), LogError> {
        let purged = self.store.purged(self.group)?.unwrap_or_default();
        let last = self.store.last(self.group)?.unwrap_or_default();
        Ok((purged, last))
    }

    /// The entries that the log has in a range of openraft's indexes, up to about so many bytes.
    fn read(&self, range: &impl RangeBounds<u64>, bytes_max: usize) -> io::Result<Vec<RaftEntry>> {
        let first = match range.start_bound() {
            Bound::Included(first) => first + 1,
            Bound::Excluded(before) => before + 2,
            Bound::Unbounded => 1,
        };
        let end = match range.end_bound() {
            Bound::Included(last) => last.saturating_add(2),
            Bound::Excluded(end) => end.saturating_add(1),
            Bound::Unbounded => u64::MAX,
        };
        let mut first = LogIndex(first);
        let entries = loop {
            if let Some(entries) = self.recent.lock().get(first..LogIndex(end)) {
                break entries;
            }
            match self
                .store
                .entries(self.group, first..LogIndex(end), bytes_max)
            {
                // The log may be purged meanwhile.
                Err(LogError::Purged { purged, .. }) => first = purged.next(),
                entries => break entries.map_err(|error| self.failed(error))?,
            }
        };
        let entries = entries.into_iter().map(types::raft_entry);
        entries
            .collect::<Option<_>>()
            .ok_or_else(|| io::Error::other("an entry names members that no group can have"))
    }
}

impl RaftLogReader<Types> for GroupRows {
    async fn try_get_log_entries<R>(&mut self, range: R) -> io::Result<Vec<RaftEntry>>
    where
        R: RangeBounds<u64> + Clone + Debug + Send,
    {
        self.read(&range, usize::MAX)
    }

    async fn limited_get_log_entries(
        &mut self,
        start: u64,
        end: u64,
    ) -> io::Result<Vec<RaftEntry>> {
        self.read(&(start..end), READ_BYTES)
    }

    async fn read_vote(&mut self) -> io::Result<Option<RaftVote>> {
        let vote = self.store.read_vote(self.group);
        let vote = vote.map_err(|error| self.failed(error))?;
        Ok(vote.map(types::raft_vote))
    }
}

impl RaftLogStorage<Types> for GroupRows {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> io::Result<LogState<Types>> {
        let (purged, last) = self.ends().map_err(|error| self.failed(error))?;
        Ok(LogState {
            last_purged_log_id: types::log_id(purged),
            last_log_id: types::log_id(last),
        })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &RaftVote) -> io::Result<()> {
        self.write(Change::Vote(types::vote(vote))).await
    }

    async fn save_committed(&mut self, committed: Option<LogId>) -> io::Result<()> {
        let index = types::position(committed).index;
        self.recent.lock().commit(index);
        self.has_committed.notify_waiters();
        let saved = self.store.save_committed(self.group, index);
        saved.map_err(|error| self.failed(error))
    }

    async fn read_committed(&mut self) -> io::Result<Option<LogId>> {
        let read = || {
            let Some(committed) = self.store.read_committed(self.group)? else {
                return Ok(None);
            };
            let (purged, _) = self.ends()?;
            // What is purged was committed.
            let index = committed.max(purged.index);
            self.store.position(self.group, index).map(types::log_id)
        };
        read().map_err(|error| self.failed(error))
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<Types>) -> io::Result<()>
    where
        I: IntoIterator<Item = RaftEntry> + Send,
        I::IntoIter: Send,
    {
        let entries: Vec<LogEntry> = entries.into_iter().map(types::entry).collect();
        let last = entries.last().map(|entry| entry.index);
        let rows = self.clone();
        let done = move |result: Result<(), LogError>| {
            match (&result, last) {
                (Ok(()), Some(last)) => drop(rows.durable.send_replace(Some(last))),
                (Ok(()), None) => {}
                (Err(_), _) => drop(rows.durable.send_replace(None)),
            }
            callback.io_completed(result.map_err(|error| rows.failed(error)));
        };
        self.recent.lock().append(&entries);
        let appended = self.store.append(self.group, entries, Box::new(done));
        appended.map_err(|error| self.failed(error))
    }

    async fn truncate_after(&mut self, last: Option<LogId>) -> io::Result<()> {
        let index = types::position(last).index;
        let kept = || {
            let (_, end) = self.ends()?;
            match index < end.index {
                true => self.store.position(self.group, index).map(Some),
                false => Ok(None),
            }
        };
        match kept().map_err(|error| self.failed(error))? {
            Some(kept) => {
                self.recent.lock().clear();
                self.write(Change::TruncateAfter(kept)).await?;
                self.durable.send_replace(Some(kept.index));
                Ok(())
            }
            None => Ok(()),
        }
    }

    async fn purge(&mut self, last: LogId) -> io::Result<()> {
        let last = types::position(Some(last));
        self.recent.lock().drop_to(last.index);
        let purged = self.store.purge(self.group, last);
        purged.map_err(|error| self.failed(error))
    }
}
