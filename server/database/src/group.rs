//! One group on this member: a graph, and the replication of its log.
//!
//! The graph is the group's state machine, and the group's log what the graph writes to.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use parking_lot::Mutex;
use retrograph_errors::chain;
use retrograph_graph::apply::Verdict;
use retrograph_graph::ids::Version;
use retrograph_graph::replicate::{LeadError, Replicate};
use retrograph_graph::{Graph, GraphError};
use retrograph_raft::{
    ApplyError, EntryPayload, LogIndex, PurgeError, ReplicatedMachine, StateMachine, StopCause,
    Term,
};

use crate::backup::log_hold::LogHold;
use crate::group_location::Place;
use crate::health::report;
use crate::replication::Replication;

/// The graph of a group as its state machine.
#[derive(Clone)]
pub(crate) struct GraphMachine {
    graph: Arc<Graph>,
    place: Arc<Place>,
    /// Bytes of entries applied since the last flush of the graph.
    unflushed_bytes: Arc<AtomicU64>,
    name: Name,
    /// Whether it was said that it has failed.
    is_reported: Arc<AtomicBool>,
}

/// What people call the graph.
type Name = Arc<Mutex<Arc<str>>>;

impl StateMachine for GraphMachine {
    fn applied_index(&self) -> LogIndex {
        LogIndex(self.graph.applied().index)
    }

    fn apply(
        &self,
        index: LogIndex,
        _term: Term,
        payload: EntryPayload<'_>,
    ) -> Result<Verdict, ApplyError> {
        // A blank entry says that a term began. It is nothing to the graph: its applied index stays
        // behind, and a restart passes the blank entry once more.
        let EntryPayload::Data(payload) = payload else {
            return Ok(Verdict::Applied);
        };
        self.unflushed_bytes
            .fetch_add(payload.len() as u64, Ordering::Relaxed);
        self.graph.apply(index.0, payload).map_err(ApplyError::new)
    }

    fn failed(&self, cause: &StopCause) {
        if !self.is_reported.swap(true, Ordering::Relaxed) {
            let name = Arc::clone(&self.name.lock());
            report(&name, "takes no more writes", &cause.explain());
        }
    }
}

impl ReplicatedMachine for GraphMachine {
    fn flush(&self) -> Result<(), ApplyError> {
        self.graph.flush().map_err(ApplyError::new)
    }

    fn checkpoint(&self, directory: &Path) -> Result<(), ApplyError> {
        let made = self.graph.store().checkpoint(directory);
        made.map(drop).map_err(ApplyError::new)
    }

    fn install(&self, directory: &Path) -> Result<(), ApplyError> {
        let before = self.graph.store();
        let (name, store) = self.place.move_in(directory).map_err(ApplyError::new)?;
        self.graph.install(store).map_err(ApplyError::new)?;
        let used = self.place.use_store(&name, &before);
        used.map_err(ApplyError::new)
    }

    fn lead(&self, log: Arc<dyn Replicate>) -> Result<(), LeadError> {
        self.graph.lead(log)
    }

    fn resign(&self) {
        self.graph.resign();
    }
}

/// A group of this member.
pub(crate) struct Group {
    machine: GraphMachine,
    replication: Replication,
    /// Why its state could not be made durable the last time.
    flush_failure: Mutex<Option<String>>,
    /// The latest version that is [cleared](crate::cluster::auth_freshness) for users.
    cleared: AtomicU64,
    pub(crate) hold: LogHold,
    /// The format of its store before it was opened; none if the store was new.
    pub(crate) stored_format: Option<u32>,
}

impl Group {
    pub(crate) fn cleared(&self) -> Version {
        Version(self.cleared.load(Ordering::Acquire))
    }

    pub(crate) fn clear(&self, version: Version) {
        self.cleared.fetch_max(version.0, Ordering::AcqRel);
    }

    /// Connects an open graph with its log: `open` starts the replication on the state machine.
    pub(crate) fn connect<E>(
        name: &str,
        graph: Arc<Graph>,
        place: Place,
        open: impl FnOnce(GraphMachine) -> Result<Replication, E>,
    ) -> Result<Self, E> {
        let machine = GraphMachine {
            graph,
            place: Arc::new(place),
            unflushed_bytes: Arc::default(),
            name: Arc::new(Mutex::new(name.into())),
            is_reported: Arc::default(),
        };
        Ok(Self {
            replication: open(machine.clone())?,
            machine,
            flush_failure: Mutex::default(),
            cleared: AtomicU64::new(0),
            hold: LogHold::default(),
            stored_format: None,
        })
    }

    /// Goes on after the store had no room. False if it still has none, or that is not what failed.
    pub(crate) fn recover(&self) -> bool {
        match self.replication.failure() {
            Some(cause) if !cause.lacks_room() => return false,
            Some(_) if self.graph().reload().is_err() => return false,
            // A commit may have heard of the failure only after the group went on.
            _ => {}
        }
        let recovered = self.replication.resume(self.graph());
        if recovered {
            self.machine.is_reported.store(false, Ordering::Relaxed);
        }
        recovered
    }

    /// What people call the graph.
    pub(crate) fn name(&self) -> Arc<str> {
        Arc::clone(&self.machine.name.lock())
    }

    /// Says what people call the graph from now on.
    pub(crate) fn rename(&self, name: &str) {
        *self.machine.name.lock() = name.into();
    }

    /// Why the graph takes no writes, and what to do about it, if it or its log has failed.
    pub(crate) fn write_failure(&self) -> Option<String> {
        match self.replication.failure() {
            Some(cause) => Some(cause.explain()),
            None => self.graph().write_failure(),
        }
    }

    /// Why its state could not be made durable the last time that was tried, if it could not.
    pub(crate) fn flush_failure(&self) -> Option<String> {
        self.flush_failure.lock().clone()
    }

    /// Ends the replication: nothing is written any more, whoever still holds the graph.
    pub(crate) fn close(&self) {
        self.graph().resign();
        self.replication.close();
    }

    pub(crate) fn graph(&self) -> &Arc<Graph> {
        &self.machine.graph
    }

    /// Whether another member writes it, or nobody does at the moment.
    pub(crate) fn is_led_elsewhere(&self) -> bool {
        self.replication.among_members().is_some() && !self.graph().is_leading()
    }

    pub(crate) const fn replication(&self) -> &Replication {
        &self.replication
    }

    /// Entries of the log that are not applied yet.
    pub(crate) fn unapplied_entries(&self) -> u64 {
        self.replication.unapplied_entries()
    }

    pub(crate) fn unflushed_bytes(&self) -> u64 {
        self.machine.unflushed_bytes.load(Ordering::Relaxed)
    }

    /// Makes the state durable and removes the part of the log that it contains, unless the archive still needs that.
    pub(crate) fn flush(&self) -> Result<(), FlushError> {
        // What is applied from here on is either in the flush too, or stays in the log.
        let flushed = self.graph().applied().index;
        let unflushed_bytes = &self.machine.unflushed_bytes;
        let bytes = unflushed_bytes.swap(0, Ordering::Relaxed);
        let done = self.graph().flush().map_err(FlushError::from);
        let done = done.and_then(|()| {
            Ok(self
                .replication
                .purge_to(LogIndex(self.hold.purgeable(flushed, bytes)))?)
        });
        if done.is_err() {
            unflushed_bytes.fetch_add(bytes, Ordering::Relaxed);
        }
        *self.flush_failure.lock() = done.as_ref().err().map(|error| chain(error));
        done
    }

    /// Has the group open a copy of its store the next time. It is closed, and views may still hold the store that it had.
    pub(crate) fn copy_store(&self) -> Result<(), GraphError> {
        Ok(self.machine.place.use_copy_of(&self.graph().store())?)
    }

    /// Whether this member has files of the group beside its store: of an earlier store, or of an image on its way.
    pub(crate) fn has_other_files(&self) -> bool {
        self.machine.place.has_other_files()
    }

    /// Removes files that nobody reads any more.
    pub(crate) fn clean(&self) {
        self.machine.place.clean();
    }
}

/// The state of a group was not made durable, or its log not shortened.
#[derive(Debug, thiserror::Error)]
pub enum FlushError {
    /// The graph's store failed.
    #[error("the graph cannot be flushed")]
    Graph(#[from] GraphError),
    /// The log could not be shortened.
    #[error(transparent)]
    Purge(#[from] PurgeError),
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use retrograph_graph::clock::ManualClock;
    use retrograph_graph::ids::{SystemTime, Version};
    use retrograph_graph::kv::{MemoryStore, RocksOptions};
    use retrograph_graph::{CommitInfo, GraphOptions, Isolation, Sequence};
    use retrograph_raft::{DriverOptions, GroupId, LogEntry, LogOptions, LogStore, MemberId};

    use super::*;

    /// A group on a log, whose graph is in memory.
    fn connect(
        log: &Arc<LogStore>,
        store: &Arc<MemoryStore>,
        clock: &Arc<ManualClock>,
        options: DriverOptions,
    ) -> Group {
        let graph_options = GraphOptions {
            clock: Arc::clone(clock) as Arc<_>,
            ..GraphOptions::default()
        };
        let graph = Arc::new(Graph::open(store.clone(), graph_options).unwrap());
        let place = Place::new("nowhere".into(), GroupId(1), RocksOptions::default());
        let log = Arc::clone(log);
        let led = Arc::clone(&graph);
        Group::connect("g", graph, place, |machine| {
            Replication::alone(log, GroupId(1), MemberId(1), machine, &led, options)
        })
        .unwrap()
    }

    fn commit(group: &Group) -> SystemTime {
        let transaction = group.graph().begin(Isolation::Serializable);
        transaction
            .create_node(Sequence::default(), &[], vec![])
            .unwrap();
        transaction.commit(CommitInfo::default()).unwrap().time
    }

    #[test]
    fn a_full_queue_holds_up_those_who_commit_and_nobody_else() {
        let directory = tempfile::tempdir().unwrap();
        let log = LogStore::open(directory.path(), LogOptions::default()).unwrap();
        let log = Arc::new(log);
        let clock = Arc::new(ManualClock::new(SystemTime(1_000_000)));
        // Room for one commit and no more.
        let options = DriverOptions {
            queued_bytes_max: 1,
            ..DriverOptions::default()
        };
        let group = connect(&log, &Arc::default(), &clock, options);
        commit(&group);
        // As long as this answer is being given, nobody gets the next.
        let (finish, finished) = std::sync::mpsc::channel::<()>();
        let entry = LogEntry {
            index: LogIndex(1),
            term: Term(1),
            payload: vec![1].into(),
        };
        let wait = move |_| finished.recv().unwrap();
        log.append(GroupId(2), vec![entry], Box::new(wait)).unwrap();
        std::thread::scope(|scope| {
            for _ in 0..3 {
                scope.spawn(|| commit(&group));
            }
            // Long enough for them to stand before the queue; too short a time would only make the test pass.
            std::thread::sleep(std::time::Duration::from_millis(200));
            let (sender, begun) = std::sync::mpsc::channel();
            let graph = Arc::clone(group.graph());
            scope.spawn(move || sender.send(graph.begin(Isolation::Serializable).view()));
            let begun = begun.recv_timeout(std::time::Duration::from_secs(10));
            finish.send(()).unwrap();
            assert_eq!(begun, Ok(Version(1)), "it waits behind the full queue");
        });
        assert_eq!(group.graph().latest(), Version(4));
    }

    #[test]
    fn a_clock_set_back_across_a_restart_puts_no_commit_where_an_instant_was_answered() {
        let directory = tempfile::tempdir().unwrap();
        let clock = Arc::new(ManualClock::new(SystemTime(1_000_000)));
        let store = Arc::default();
        let open = || {
            let log = LogStore::open(directory.path(), LogOptions::default()).unwrap();
            connect(&Arc::new(log), &store, &clock, DriverOptions::default())
        };
        let group = open();
        commit(&group);
        clock.set(SystemTime(3_000_000));
        let instant = SystemTime(2_999_000);
        assert_eq!(group.graph().resolve(instant).unwrap(), Version(1));
        drop(group);

        clock.set(SystemTime(2_800_000));
        let group = open();
        assert_eq!(commit(&group), SystemTime(2_999_001));
        assert_eq!(group.graph().resolve(instant).unwrap(), Version(1));
    }
}
