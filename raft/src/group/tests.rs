//! openraft's own tests of storage, on the log store and a state machine of ours.
//!
//! They leave out entries: logs begin at the second, states jump. Ours refuse gaps, so what is left out is filled
//! with blank entries, or purged, before it reaches them.

use std::fs;
use std::io;
use std::path::Path;
use std::sync::Arc;

use openraft::storage::{EntryResponder, IOFlushed, RaftLogStorage, RaftStateMachine};
use openraft::testing::log::{StoreBuilder, Suite};
use openraft::type_config::alias::SnapshotOf;
use openraft::{EntryPayload, LogState, StorageError};
use parking_lot::Mutex;
use retrograph_graph::apply::Verdict;
use retrograph_graph::replicate::{LeadError, Replicate};
use tempfile::TempDir;
use tokio_stream::{Stream, StreamExt};

use super::image::Image;
use super::log::GroupRows;
use super::machine::{Machine, State};
use super::types::{self, LogId, RaftEntry, RaftVote, SnapshotMeta, StoredMembership, Types};
use crate::replication::{ApplyError, EntryPayload as Content, ReplicatedMachine, StateMachine};
use crate::rows::MemoryDisk;
use crate::store::{LogOptions, LogStore};
use crate::types::{GroupId, LogIndex, LogPosition, MemberId, Term};

/// A state that is the index of its last entry.
#[derive(Default)]
struct Counter(Mutex<u64>);

impl StateMachine for Counter {
    fn applied_index(&self) -> LogIndex {
        LogIndex(*self.0.lock())
    }

    fn apply(&self, index: LogIndex, _: Term, _: Content<'_>) -> Result<Verdict, ApplyError> {
        *self.0.lock() = index.0;
        Ok(Verdict::Applied)
    }
}

impl ReplicatedMachine for Counter {
    fn flush(&self) -> Result<(), ApplyError> {
        Ok(())
    }

    fn checkpoint(&self, directory: &Path) -> Result<(), ApplyError> {
        let state = self.0.lock().to_string();
        let write = || {
            fs::create_dir(directory)?;
            fs::write(directory.join("state"), state)
        };
        write().map_err(ApplyError::new)
    }

    fn install(&self, directory: &Path) -> Result<(), ApplyError> {
        let state = fs::read_to_string(directory.join("state")).map_err(ApplyError::new)?;
        *self.0.lock() = state.parse().map_err(ApplyError::new)?;
        Ok(())
    }

    fn lead(&self, _: Arc<dyn Replicate>) -> Result<(), LeadError> {
        Ok(())
    }

    fn resign(&self) {}
}

/// A log that may begin later than with its first entry.
struct Log {
    rows: GroupRows,
    /// What was purged only because it was never there.
    left_out: Option<LogPosition>,
}

impl RaftLogStorage<Types> for Log {
    type LogReader = GroupRows;

    async fn get_log_state(&mut self) -> io::Result<LogState<Types>> {
        let mut state = self.rows.get_log_state().await?;
        if self.left_out == Some(types::position(state.last_purged_log_id)) {
            state.last_purged_log_id = None;
        }
        Ok(state)
    }

    async fn get_log_reader(&mut self) -> GroupRows {
        self.rows.clone()
    }

    async fn save_vote(&mut self, vote: &RaftVote) -> io::Result<()> {
        self.rows.save_vote(vote).await
    }

    async fn save_committed(&mut self, committed: Option<LogId>) -> io::Result<()> {
        self.rows.save_committed(committed).await
    }

    async fn read_committed(&mut self) -> io::Result<Option<LogId>> {
        self.rows.read_committed().await
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<Types>) -> io::Result<()>
    where
        I: IntoIterator<Item = RaftEntry> + Send,
        I::IntoIter: Send,
    {
        let entries: Vec<_> = entries.into_iter().collect();
        let first = entries.first().expect("an entry").log_id;
        let is_empty = self.rows.get_log_state().await?.last_log_id.is_none();
        if let (true, Some(before)) = (is_empty, first.index.checked_sub(1)) {
            let before = LogId::new(first.leader_id, before);
            self.rows.purge(before).await?;
            self.left_out = Some(types::position(Some(before)));
        }
        self.rows.append(entries, callback).await
    }

    async fn truncate_after(&mut self, last: Option<LogId>) -> io::Result<()> {
        self.rows.truncate_after(last).await
    }

    async fn purge(&mut self, last: LogId) -> io::Result<()> {
        self.left_out = None;
        self.rows.purge(last).await
    }
}

/// A state machine that is given every entry.
struct Filled(Machine);

impl RaftStateMachine<Types> for Filled {
    type SnapshotData = Image;
    type SnapshotBuilder = Machine;

    async fn applied_state(&mut self) -> io::Result<(Option<LogId>, StoredMembership)> {
        self.0.applied_state().await
    }

    async fn apply<S>(&mut self, mut entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<Types>>> + Unpin + Send,
    {
        while let Some(entry) = entries.next().await {
            let (entry, responder) = entry?;
            // openraft's index of the next entry is ours of the last.
            let missing = self.0.0.last().index.0..entry.log_id.index;
            let blank = |index| RaftEntry {
                log_id: LogId::new(entry.log_id.leader_id, index),
                payload: EntryPayload::Blank,
            };
            let mut filled: Vec<_> = missing.map(|index| Ok((blank(index), None))).collect();
            filled.push(Ok((entry, responder)));
            self.0.apply(tokio_stream::iter(filled)).await?;
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> Machine {
        self.0.get_snapshot_builder().await
    }

    async fn install_snapshot(&mut self, meta: &SnapshotMeta, image: Image) -> io::Result<()> {
        self.0.install_snapshot(meta, image).await
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<SnapshotOf<Types, Image>>> {
        self.0.get_current_snapshot().await
    }
}

struct Builder;

impl StoreBuilder<Types, Log, Filled, TempDir> for Builder {
    async fn build(&self) -> Result<(TempDir, Log, Filled), StorageError<Types>> {
        let directory = tempfile::tempdir().expect("a directory");
        let store = LogStore::in_memory(&MemoryDisk::new(), LogOptions::default());
        let store = Arc::new(store.expect("the log opens"));
        let rows = GroupRows::open(store, GroupId(1), Arc::default()).expect("the log is read");
        // What is applied in these tests need not be in the log.
        let applied = rows.without_waiting();
        let machine = Arc::new(Counter::default());
        let images = directory.path().to_owned();
        let state = State::open(machine, applied, MemberId(0), images).await;
        let log = Log {
            rows,
            left_out: None,
        };
        let state = Arc::new(state.expect("the state opens"));
        Ok((directory, log, Filled(Machine(state))))
    }
}

#[test]
fn storage_keeps_what_openraft_expects() {
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    // They sleep for stores that purge in the background.
    let runtime = runtime.enable_time().start_paused(true).build();
    let tested = runtime
        .expect("a runtime")
        .block_on(Suite::test_all(Builder));
    tested.expect("all pass");
}
