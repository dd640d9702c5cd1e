//! Groups of several members over graphs: what was acknowledged is on all of them, whatever breaks.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

use retrograph_graph::apply::Verdict;
use retrograph_graph::ids::Version;
use retrograph_graph::kv::{OrderedStore, RocksOptions, RocksResources, RocksStore};
use retrograph_graph::replicate::{LeadError, Replicate};
use retrograph_graph::{
    CommitError, CommitInfo, Committed, Graph, GraphOptions, Isolation, Sequence,
};
use retrograph_raft::{
    ApplyError, ChangeError, DriverOptions, EntryPayload, FoundError, GroupId, GroupLog,
    GroupOptions, LogIndex, LogOptions, LogStore, MemberId, Members, MemoryDisk, MemoryNetwork,
    OpenError, ReplicatedGroup, ReplicatedMachine, SingleMember, StateMachine, Term, TransferError,
};
use retrograph_testing::wait::eventually;
use tempfile::TempDir;
use tokio::runtime::Runtime;

const GROUP: GroupId = GroupId(1);
const ALL: [MemberId; 3] = [MemberId(1), MemberId(2), MemberId(3)];

/// A graph on disk as a state machine. The file `current` names the directory of its store.
struct GraphMachine {
    graph: Arc<Graph>,
    directory: PathBuf,
    options: RocksOptions,
    installed: AtomicU64,
}

impl GraphMachine {
    fn open(directory: &Path) -> Arc<Self> {
        let options = RocksOptions {
            resources: RocksResources::new(4 << 20, 16 << 20),
            ..RocksOptions::default()
        };
        let current = fs::read_to_string(directory.join("current"));
        let store = directory.join(current.unwrap_or_else(|_| "store".to_owned()));
        let store = RocksStore::open(&store, &options).expect("the store opens");
        let graph = Graph::open(Arc::new(store), GraphOptions::default());
        Arc::new(GraphMachine {
            graph: Arc::new(graph.expect("the graph opens")),
            directory: directory.to_owned(),
            options,
            installed: AtomicU64::default(),
        })
    }
}

impl StateMachine for GraphMachine {
    fn applied_index(&self) -> LogIndex {
        LogIndex(self.graph.applied().index)
    }

    fn apply(
        &self,
        index: LogIndex,
        _: Term,
        payload: EntryPayload<'_>,
    ) -> Result<Verdict, ApplyError> {
        match payload {
            EntryPayload::Blank => Ok(Verdict::Applied),
            EntryPayload::Data(entry) => self.graph.apply(index.0, entry).map_err(ApplyError::new),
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
        let number = self.installed.fetch_add(1, Ordering::SeqCst);
        let name = format!("installed-{}-{number}", self.graph.applied().index);
        let path = self.directory.join(&name);
        fs::rename(directory, &path).map_err(ApplyError::new)?;
        let store = RocksStore::open(&path, &self.options).map_err(ApplyError::new)?;
        let store: Arc<dyn OrderedStore> = Arc::new(store);
        self.graph.install(store).map_err(ApplyError::new)?;
        fs::write(self.directory.join("current"), name).map_err(ApplyError::new)
    }

    fn lead(&self, log: Arc<dyn Replicate>) -> Result<(), LeadError> {
        self.graph.lead(log)
    }

    fn resign(&self) {
        self.graph.resign();
    }
}

/// Three members in one process.
struct Cluster {
    running: BTreeMap<MemberId, Arc<ReplicatedGroup>>,
    machines: BTreeMap<MemberId, Arc<GraphMachine>>,
    logs: BTreeMap<MemberId, Arc<LogStore>>,
    disks: BTreeMap<MemberId, MemoryDisk>,
    network: MemoryNetwork,
    options: GroupOptions,
    directory: TempDir,
    runtime: Runtime,
}

impl Cluster {
    /// Members that run, and do not know each other.
    fn unfounded(options: GroupOptions) -> Self {
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(3)
            .enable_time()
            .build();
        let mut cluster = Cluster {
            running: BTreeMap::new(),
            machines: BTreeMap::new(),
            logs: BTreeMap::new(),
            disks: ALL.map(|member| (member, MemoryDisk::new())).into(),
            network: MemoryNetwork::new(1),
            options,
            directory: tempfile::tempdir().expect("a directory"),
            runtime: runtime.expect("a runtime"),
        };
        for member in ALL {
            cluster.start(member);
        }
        cluster
    }

    fn new(options: GroupOptions) -> Self {
        let cluster = Self::unfounded(options);
        let members = ALL.map(|member| (member, format!("m{member}")));
        let first = &cluster.running[&ALL[0]];
        let founded = cluster.runtime.block_on(first.found(members));
        founded.expect("the group is made");
        cluster
    }

    fn open(&mut self, member: MemberId) -> Result<ReplicatedGroup, OpenError> {
        let directory = self.directory.path().join(member.to_string());
        fs::create_dir_all(&directory).expect("made");
        let log = LogStore::in_memory(&self.disks[&member], LogOptions::default());
        let log = Arc::new(log.expect("the log opens"));
        let machine = GraphMachine::open(&directory);
        let group = self.runtime.block_on(ReplicatedGroup::open(
            Arc::clone(&log),
            GROUP,
            member,
            Arc::<GraphMachine>::clone(&machine),
            directory.join("images"),
            self.network.transport(member),
            self.options.clone(),
        ))?;
        self.machines.insert(member, machine);
        self.logs.insert(member, log);
        Ok(group)
    }

    fn start(&mut self, member: MemberId) {
        let group = Arc::new(self.open(member).expect("the group opens"));
        self.network.connect(member, GROUP, &group);
        self.running.insert(member, group);
    }

    /// Stops a member as a cut of power does: of its log it keeps what was synced.
    fn kill(&mut self, member: MemberId) {
        let disk = &self.disks[&member];
        disk.set_failing(true);
        let left = disk.cut_power(0);
        self.disks.insert(member, left);
        self.close(member);
    }

    fn close(&mut self, member: MemberId) {
        let group = self.running.remove(&member).expect("it runs");
        self.runtime.block_on(group.close());
        let machine = Arc::downgrade(&self.machines.remove(&member).expect("it runs"));
        // The store writes what is queued when it is dropped, which is to be here, before another has its disk.
        let log = self.logs.remove(&member).expect("it runs");
        drop(group);
        eventually("the files are closed", || {
            (machine.strong_count() == 0 && Arc::strong_count(&log) == 1).then_some(())
        });
    }

    fn graph(&self, member: MemberId) -> &Arc<Graph> {
        &self.machines[&member].graph
    }

    /// The member whose graph can be written, if one was found.
    fn leading(&self) -> Option<MemberId> {
        let mut running = self.running.keys().copied();
        running.find(|member| self.graph(*member).is_leading())
    }

    fn leader(&self) -> MemberId {
        eventually("a member leads", || self.leading())
    }

    /// Commits wherever that is possible, until it is acknowledged.
    fn commit(&self) -> Committed {
        eventually("a commit is acknowledged", || {
            commit(self.graph(self.leading()?))
        })
    }

    /// Checks that all members come to the same state, which has all that was acknowledged.
    fn check(&self, acknowledged: &[Committed]) {
        let last = self.commit();
        let graphs: Vec<_> = self
            .running
            .keys()
            .map(|member| self.graph(*member))
            .collect();
        eventually("all members have the same entries", || {
            let first = graphs[0].ledger_root();
            let is_there = |graph: &&Arc<Graph>| graph.latest() >= last.version;
            let is_same = graphs.iter().all(|graph| graph.ledger_root() == first);
            (graphs.iter().all(is_there) && is_same).then_some(())
        });
        for (member, group) in &self.running {
            assert!(group.failure().is_none(), "{member}: {:?}", group.failure());
            let graph = self.graph(*member);
            for Committed { version, time } in acknowledged {
                let found = graph.version_time(*version).expect("the version is there");
                assert_eq!(
                    found, *time,
                    "{version:?} of member {member} is another commit"
                );
            }
            graph.verify().expect("the rows are whole");
        }
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        for group in self.running.values() {
            self.runtime.block_on(group.close());
        }
    }
}

fn commit(graph: &Arc<Graph>) -> Option<Committed> {
    let transaction = graph.begin(Isolation::Serializable);
    let made = transaction.create_node(Sequence::default(), &[], vec![]);
    made.ok()?;
    transaction.commit(CommitInfo::default()).ok()
}

#[test]
fn what_the_leader_acknowledges_is_on_all_members() {
    let cluster = Cluster::new(GroupOptions::default());
    let acknowledged: Vec<_> = (0..50).map(|_| cluster.commit()).collect();
    cluster.check(&acknowledged);
    let leader = cluster.leader();
    let leaderships: Vec<_> = cluster
        .running
        .values()
        .filter_map(|group| group.leadership())
        .collect();
    assert_eq!(leaderships.len(), 1);
    assert_eq!(leaderships[0].member, leader);
    for group in cluster.running.values() {
        assert_eq!(group.leader(), Some(leader));
    }
}

#[test]
fn a_leader_whose_log_has_failed_sends_writers_elsewhere() {
    let cluster = Cluster::new(GroupOptions::default());
    cluster.commit();
    let leader = cluster.leader();
    let graph = cluster.graph(leader);
    let begun: Vec<_> = (0..20)
        .map(|_| graph.begin(Isolation::Serializable))
        .collect();
    for transaction in &begun {
        let made = transaction.create_node(Sequence::default(), &[], vec![]);
        made.expect("it leads");
    }
    cluster.disks[&leader].set_failing(true);
    for transaction in begun {
        // The others may have made a commit durable without it.
        let refused = transaction.commit(CommitInfo::default()).err();
        let is_final = matches!(refused, Some(CommitError::Stopped { .. }));
        assert!(!is_final, "{refused:?}");
    }
    eventually("another member leads", || {
        cluster.leading().filter(|other| *other != leader)
    });
}

#[test]
fn a_group_is_made_once_and_by_one_of_its_members() {
    let cluster = Cluster::unfounded(GroupOptions::default());
    let found = |member: MemberId, members: &[MemberId]| {
        let addresses = members.iter().map(|member| (*member, String::new()));
        let group = &cluster.running[&member];
        cluster.runtime.block_on(group.found(addresses))
    };
    let error = found(ALL[0], &ALL[1..]).expect_err("it is not among them");
    assert!(matches!(error, FoundError::NotAMember { member } if member == ALL[0]));
    found(ALL[0], &ALL).expect("made");
    let error = found(ALL[0], &ALL).expect_err("there is one");
    assert!(matches!(error, FoundError::Exists));
    cluster.check(&[]);
}

#[test]
fn every_member_answers_with_all_that_was_acknowledged() {
    let cluster = Cluster::new(GroupOptions::default());
    let catch_up = |member: MemberId| {
        let group = &cluster.running[&member];
        cluster.runtime.block_on(group.catch_up())
    };
    for _ in 0..20 {
        let committed = cluster.commit();
        for member in ALL {
            // There may be an election now and then.
            eventually("it catches up", || catch_up(member).ok());
            assert!(cluster.graph(member).latest() >= committed.version);
        }
    }
    // One that was the leader, and does not know yet that it is not.
    let old = cluster.leader();
    cluster.network.isolate(old);
    assert!(catch_up(old).is_err());
}

#[test]
fn a_group_grows_and_shrinks_while_it_is_written() {
    let cluster = Cluster::unfounded(GroupOptions::default());
    let first = &cluster.running[&ALL[0]];
    let address = |member: MemberId| format!("m{member}");
    let founding = first.found([(ALL[0], address(ALL[0]))]);
    cluster
        .runtime
        .block_on(founding)
        .expect("the group is made");
    let mut acknowledged = vec![cluster.commit()];
    for member in &ALL[1..] {
        cluster
            .runtime
            .block_on(first.add(*member, address(*member)))
            .expect("added");
        acknowledged.push(cluster.commit());
    }
    cluster
        .runtime
        .block_on(first.set_voters(ALL))
        .expect("all vote");
    let members = Members::voting(ALL.map(|member| (member, address(member))));
    for group in cluster.running.values() {
        eventually("all know", || (group.members() == members).then_some(()));
    }
    cluster.check(&acknowledged);

    let follower = cluster
        .running
        .values()
        .find(|group| group.leadership().is_none());
    let change = follower.expect("there are two").set_voters([ALL[0]]);
    let error = cluster
        .runtime
        .block_on(change)
        .expect_err("it does not lead");
    assert!(matches!(error, ChangeError::NotLeading { .. }));

    // The leader goes, and its place is taken.
    let leader = cluster.leader();
    let rest: Vec<_> = ALL.into_iter().filter(|member| *member != leader).collect();
    let change = cluster.running[&leader].set_voters(rest.iter().copied());
    cluster
        .runtime
        .block_on(change)
        .expect("it has no vote any more");
    eventually("another leads", || {
        cluster.leading().filter(|member| rest.contains(member))
    });
    acknowledged.push(cluster.commit());
    cluster.check(&acknowledged);
}

#[test]
fn a_killed_leader_takes_nothing_acknowledged_with_it() {
    let mut cluster = Cluster::new(GroupOptions::default());
    let mut acknowledged = vec![cluster.commit()];
    for _ in 0..2 {
        let leader = cluster.leader();
        let graph = Arc::clone(cluster.graph(leader));
        let written = Arc::new(Mutex::new(Vec::new()));
        let writers: Vec<_> = (0..4)
            .map(|_| {
                let (graph, written) = (Arc::clone(&graph), Arc::clone(&written));
                // Until the leader is gone: every wait must end then.
                thread::spawn(move || {
                    while let Some(committed) = commit(&graph) {
                        written.lock().expect("no panics").push(committed);
                    }
                })
            })
            .collect();
        eventually("some are written", || {
            (written.lock().expect("no panics").len() > 100).then_some(())
        });
        drop(graph);
        cluster.kill(leader);
        for writer in writers {
            writer.join().expect("no panics");
        }
        acknowledged.append(&mut written.lock().expect("no panics"));
        acknowledged.push(cluster.commit());
        cluster.start(leader);
        cluster.check(&acknowledged);
    }
}

#[test]
fn a_leader_that_is_cut_off_stops_leading_and_catches_up() {
    let cluster = Cluster::new(GroupOptions::default());
    let mut acknowledged = vec![cluster.commit()];
    let old = cluster.leader();
    cluster.network.isolate(old);
    // Its entry may be in its log; nobody acknowledges it, and the wait ends.
    assert_eq!(commit(cluster.graph(old)), None);
    eventually("it stops leading", || {
        (!cluster.graph(old).is_leading()).then_some(())
    });
    // It would take writes if it led again: nothing has failed.
    assert_eq!(cluster.graph(old).write_failure(), None);
    acknowledged.extend((0..10).map(|_| cluster.commit()));
    assert_ne!(cluster.leader(), old);
    cluster.network.heal();
    cluster.check(&acknowledged);
}

#[test]
fn a_short_silence_of_the_others_halts_nobody() {
    let cluster = Cluster::new(GroupOptions::default());
    let mut acknowledged = vec![cluster.commit()];
    let is_over = AtomicBool::new(false);
    thread::scope(|scope| {
        let writers: Vec<_> = (0..4)
            .map(|_| {
                scope.spawn(|| {
                    let mut written = Vec::new();
                    while !is_over.load(Ordering::SeqCst) {
                        written.extend(cluster.leading().and_then(|l| commit(cluster.graph(l))));
                    }
                    written
                })
            })
            .collect();
        // Longer than the leader may take entries without an answer, shorter or longer than others wait for it.
        for milliseconds in [850, 300, 900, 1000, 870] {
            let leader = cluster.leader();
            cluster.network.isolate(leader);
            thread::sleep(Duration::from_millis(milliseconds));
            cluster.network.heal();
            cluster.commit();
        }
        is_over.store(true, Ordering::SeqCst);
        for writer in writers {
            acknowledged.extend(writer.join().expect("no panics"));
        }
    });
    cluster.check(&acknowledged);
}

#[test]
fn a_group_sleeps_until_something_happens() {
    let mut cluster = Cluster::new(GroupOptions::default());
    let until_asleep = |cluster: &Cluster| {
        eventually("all sleep", || {
            cluster
                .running
                .values()
                .for_each(|group| group.rest(&BTreeSet::new()));
            let mut running = cluster.running.values();
            running.all(|group| group.is_asleep()).then_some(())
        });
    };
    let mut acknowledged = vec![cluster.commit()];
    until_asleep(&cluster);
    let leader = cluster.leader();
    let leadership = cluster.running[&leader].leadership();
    // Nobody says anything, and nobody misses it.
    ALL.into_iter()
        .for_each(|member| cluster.network.isolate(member));
    thread::sleep(2 * GroupOptions::default().election_max);
    cluster.network.heal();
    acknowledged.extend(commit(cluster.graph(leader)));
    assert_eq!(acknowledged.len(), 2);
    assert_eq!(cluster.running[&leader].leadership(), leadership);

    // One that has started anew hears of the leader.
    until_asleep(&cluster);
    let others: Vec<_> = ALL.into_iter().filter(|member| *member != leader).collect();
    cluster.kill(others[0]);
    cluster.start(others[0]);
    eventually("it knows who leads", || {
        cluster.running[&others[0]].leader()
    });
    cluster.check(&acknowledged);

    // Whoever watches the members has another one lead when the leader is gone.
    until_asleep(&cluster);
    let leader = cluster.leader();
    cluster.kill(leader);
    let next = cluster.running.values().next().expect("two are left");
    cluster.runtime.block_on(next.take_over());
    acknowledged.extend((0..3).map(|_| cluster.commit()));
    cluster.start(leader);
    cluster.check(&acknowledged);
}

#[test]
fn a_group_sleeps_without_an_absent_member_until_that_is_back() {
    let cluster = Cluster::new(GroupOptions::default());
    let until_asleep = |absent: &BTreeSet<MemberId>| {
        eventually("the others sleep", || {
            let others = cluster
                .running
                .iter()
                .filter(|(member, _)| !absent.contains(member));
            let mut others = others.map(|(_, group)| group);
            others.clone().for_each(|group| group.rest(absent));
            others.all(|group| group.is_asleep()).then_some(())
        });
    };
    let mut acknowledged = vec![cluster.commit()];
    until_asleep(&BTreeSet::new());
    // It sleeps on, and so never asks for what it misses.
    let away = ALL
        .into_iter()
        .find(|member| *member != cluster.leader())
        .expect("there are three");
    cluster.network.isolate(away);
    for _ in 0..2 {
        acknowledged.push(cluster.commit());
        until_asleep(&BTreeSet::from([away]));
    }
    let leader = &cluster.running[&cluster.leader()];
    assert!(!leader.lacking().expect("it leads").contains_key(&away));
    cluster.network.heal();
    leader.rest(&BTreeSet::new());
    assert!(!leader.is_asleep());
    eventually("it has everything", || {
        (cluster.graph(away).latest() >= acknowledged[2].version).then_some(())
    });
    until_asleep(&BTreeSet::new());
    cluster.check(&acknowledged);
}

#[test]
fn a_member_that_falls_silent_as_the_group_goes_to_sleep_costs_no_leadership() {
    let cluster = Cluster::new(GroupOptions::default());
    cluster.commit();
    let leader = cluster.leader();
    let leadership = cluster.running[&leader].leadership();
    for silent in ALL.into_iter().filter(|member| *member != leader) {
        // The group is idle for long enough to sleep.
        thread::sleep(Duration::from_millis(2_500));
        cluster.network.silence(silent);
        cluster.running[&leader].rest(&BTreeSet::new());
        thread::sleep(2 * cluster.options.election_max);
        assert!(commit(cluster.graph(leader)).is_some());
        assert_eq!(cluster.running[&leader].leadership(), leadership);
        cluster.network.heal();
    }
}

/// Else it would hand over to the one that is gone, and take no entries meanwhile.
#[test]
fn who_takes_over_a_group_that_slept_does_not_count_on_the_leader_before() {
    let mut cluster = Cluster::new(GroupOptions::default());
    cluster.commit();
    let gone = cluster.leader();
    eventually("all sleep", || {
        cluster.running[&gone].rest(&BTreeSet::new());
        let mut groups = cluster.running.values();
        groups.all(|group| group.is_asleep()).then_some(())
    });
    cluster.kill(gone);
    // Until then the others would not vote.
    thread::sleep(cluster.options.election_max);
    let next = cluster.running.values().next().expect("two are left");
    cluster.runtime.block_on(next.take_over());
    let lacking = cluster.running[&cluster.leader()].lacking();
    assert!(!lacking.expect("it leads").contains_key(&gone));
}

#[test]
fn neither_a_long_sleep_nor_a_read_after_it_causes_an_election() {
    let cluster = Cluster::new(GroupOptions::default());
    cluster.commit();
    let leader = &cluster.running[&cluster.leader()];
    let leadership = leader.leadership();
    let followers = cluster.running.values();
    for follower in followers.filter(|group| group.leadership().is_none()) {
        eventually("all sleep", || {
            leader.rest(&BTreeSet::new());
            cluster
                .running
                .values()
                .all(|group| group.is_asleep())
                .then_some(())
        });
        thread::sleep(3 * cluster.options.election_max);
        assert!(cluster.running.values().all(|group| group.is_asleep()));
        cluster
            .runtime
            .block_on(follower.catch_up())
            .expect("it is read");
        cluster.commit();
        assert_eq!(
            leader.leadership().map(|it| it.term),
            leadership.map(|it| it.term)
        );
    }
}

#[test]
fn a_transfer_that_cannot_succeed_says_so_and_writes_go_on() {
    let mut cluster = Cluster::new(GroupOptions::default());
    let mut acknowledged = vec![cluster.commit()];
    let leader = cluster.leader();
    let other = ALL
        .into_iter()
        .find(|member| *member != leader)
        .expect("there are three");
    let transfer = |cluster: &Cluster, to| {
        let transferred = cluster.running[&cluster.leader()].transfer_leadership(to);
        cluster.runtime.block_on(transferred)
    };
    assert_eq!(transfer(&cluster, MemberId(9)), Err(TransferError::NoVote));
    // The member has all entries when it goes, so it is asked; later it lacks some, and is not.
    cluster.check(&acknowledged);
    cluster.kill(other);
    for _ in 0..2 {
        transfer(&cluster, other).expect_err("it is gone");
        acknowledged.push(cluster.commit());
    }
    cluster.start(other);
    eventually("it takes over", || transfer(&cluster, other).ok());
    cluster.check(&acknowledged);
}

#[test]
fn a_member_far_behind_gets_an_image() {
    for (kept_entries_max, kept_bytes_max) in [(0, u64::MAX), (u64::MAX, 0)] {
        install_an_image(GroupOptions {
            kept_entries_max,
            kept_bytes_max,
            chunk_bytes: 1000,
            ..GroupOptions::default()
        });
    }
}

fn install_an_image(options: GroupOptions) {
    let mut cluster = Cluster::new(options);
    let mut acknowledged = vec![cluster.commit()];
    let leader = cluster.leader();
    let behind = ALL.into_iter().find(|member| *member != leader);
    let behind = behind.expect("there are three");
    cluster.check(&acknowledged);
    cluster.close(behind);
    acknowledged.extend((0..50).map(|_| cluster.commit()));
    // What it lacks is in no log any more.
    for (member, group) in &cluster.running {
        let graph = cluster.graph(*member);
        let flushed = eventually("all is applied", || {
            let applied = graph.applied();
            (applied.version >= acknowledged[50].version).then_some(applied.index)
        });
        graph.flush().expect("flushed");
        group.purge_to(LogIndex(flushed)).expect("it is applied");
        eventually("the log is purged", || {
            (group.purged_index() >= LogIndex(flushed)).then_some(())
        });
    }
    // The first attempts lose some of it on the way.
    cluster.network.lose(5);
    cluster.start(behind);
    acknowledged.extend((0..10).map(|_| cluster.commit()));
    cluster.network.lose(0);
    cluster.check(&acknowledged);
    let installed = &cluster.machines[&behind].installed;
    assert!(installed.load(Ordering::SeqCst) > 0);

    // It goes on from there after a restart, and can lead.
    cluster.kill(behind);
    cluster.start(behind);
    eventually("it leads", || {
        let leader = cluster.leading()?;
        let transferred = cluster.running[&leader].transfer_leadership(behind);
        cluster.runtime.block_on(transferred).ok()?;
        (cluster.leading()? == behind).then_some(())
    });
    cluster.check(&acknowledged);
}

/// With its vote the third member would lead, and take back what the other two had acknowledged.
#[test]
fn an_older_copy_of_a_member_is_refused_before_it_votes() {
    let mut cluster = Cluster::new(GroupOptions::default());
    let mut acknowledged = vec![cluster.commit()];
    cluster.check(&acknowledged);
    let leader = cluster.leader();
    let others: Vec<_> = ALL.into_iter().filter(|id| *id != leader).collect();
    let (copied, third) = (others[0], others[1]);
    let copy = cluster.disks[&copied].cut_power(usize::MAX);
    // The third hears of the member as it leads.
    for next in [copied, leader] {
        eventually("it leads", || {
            let transferred = cluster.running[&cluster.leading()?].transfer_leadership(next);
            cluster.runtime.block_on(transferred).ok()?;
            (cluster.leading()? == next).then_some(())
        });
        cluster.check(&acknowledged);
    }
    cluster.close(third);
    acknowledged.extend((0..5).map(|_| cluster.commit()));
    cluster.close(leader);
    cluster.close(copied);
    fs::remove_dir_all(cluster.directory.path().join(copied.to_string())).expect("removed");
    cluster.disks.insert(copied, copy);
    cluster.start(copied);
    cluster.start(third);
    let stored = |cluster: &Cluster| {
        let disk = cluster.disks[&copied].cut_power(0);
        let log = LogStore::in_memory(&disk, LogOptions::default()).expect("the log opens");
        log.stamp(copied, third).err()
    };
    let found = eventually("it is found out", || {
        assert_eq!(cluster.leading(), None);
        stored(&cluster)
    });
    assert!(found.to_string().contains("an older copy"), "{found}");
    cluster.close(copied);
    assert!(cluster.open(copied).is_err(), "it stays out");
    cluster.start(leader);
    cluster.check(&acknowledged);
}

/// As one does that was let go from the group, and is back before the leader has forgotten what it had.
#[test]
fn a_member_without_a_vote_that_has_removed_its_log_is_sent_all_again() {
    let mut cluster = Cluster::new(GroupOptions::default());
    let acknowledged = [cluster.commit()];
    let leader = cluster.leader();
    let learner = ALL.into_iter().find(|member| *member != leader);
    let learner = learner.expect("there are three");
    let voters = ALL.into_iter().filter(|member| *member != learner);
    let changed = cluster.running[&leader].set_voters(voters);
    cluster.runtime.block_on(changed).expect("it leads");
    cluster.check(&acknowledged);
    cluster.close(learner);
    let log = LogStore::in_memory(&cluster.disks[&learner], LogOptions::default());
    log.expect("it opens").forget(GROUP).expect("written");
    fs::remove_dir_all(cluster.directory.path().join(learner.to_string())).expect("removed");
    cluster.start(learner);
    eventually("it has everything again", || {
        (cluster.graph(learner).latest() > acknowledged[0].version).then_some(())
    });
    cluster.check(&acknowledged);
}

#[test]
fn all_members_restart_from_their_disks() {
    let mut cluster = Cluster::new(GroupOptions::default());
    let mut acknowledged = Vec::new();
    for _ in 0..3 {
        acknowledged.extend((0..20).map(|_| cluster.commit()));
        for member in ALL {
            cluster.kill(member);
        }
        for member in ALL {
            cluster.start(member);
        }
        cluster.check(&acknowledged);
    }
}

#[test]
fn a_group_knows_its_members_as_soon_as_it_is_open() {
    let mut cluster = Cluster::new(GroupOptions::default());
    cluster.check(&[cluster.commit()]);
    let members = cluster.running[&ALL[0]].members();
    for member in ALL {
        cluster.close(member);
    }
    // With one thread, the tasks of the group run only while the opening waits for them.
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    cluster.runtime = runtime.enable_time().build().expect("a runtime");
    cluster.start(ALL[0]);
    assert_eq!(cluster.running[&ALL[0]].members(), members);
    let group = cluster.running.remove(&ALL[0]).expect("it runs");
    cluster.runtime.block_on(group.close());
}

#[test]
fn a_network_that_loses_and_delays_loses_no_commit() {
    let cluster = Cluster::new(GroupOptions::default());
    cluster.network.lose(3);
    cluster
        .network
        .delay(Duration::ZERO..Duration::from_millis(10));
    let acknowledged: Vec<_> = thread::scope(|scope| {
        let writers = [(); 4].map(|()| scope.spawn(|| (0..20).map(|_| cluster.commit()).collect()));
        let written = writers.map(|writer| writer.join().expect("no panics"));
        written
            .into_iter()
            .flat_map(|written: Vec<_>| written)
            .collect()
    });
    cluster.network.lose(0);
    cluster.check(&acknowledged);
}

#[test]
fn the_log_of_a_single_member_opens_as_a_group_of_one() {
    let member = ALL[0];
    let mut cluster = Cluster::unfounded(GroupOptions::default());
    cluster.close(member);
    cluster.disks.insert(member, MemoryDisk::new());
    let directory = cluster.directory.path().join("1");
    let (before, index) = {
        let log = LogStore::in_memory(&cluster.disks[&member], LogOptions::default());
        let machine = GraphMachine::open(&directory);
        let driver = SingleMember::open(
            Arc::new(log.expect("the log opens")),
            GROUP,
            member,
            Arc::clone(&machine),
            DriverOptions::default(),
        );
        let driver = Arc::new(driver.expect("the driver opens"));
        let log = Arc::new(GroupLog::new(&driver));
        machine.graph.lead(log).expect("it leads");
        let before = commit(&machine.graph).expect("acknowledged");
        // Part of the log is purged, as it is in an older data directory.
        machine.graph.flush().expect("flushed");
        let flushed = LogIndex(machine.graph.applied().index);
        driver.purge_to(flushed).expect("purged");
        (
            vec![before, commit(&machine.graph).expect("acknowledged")],
            flushed,
        )
    };
    assert!(index > LogIndex(0));
    cluster.close(ALL[1]);
    cluster.disks.insert(ALL[1], cluster.disks[&member].clone());
    let error = cluster.open(ALL[1]).err().expect("it is another's");
    assert!(matches!(error, OpenError::OtherMember { owner, .. } if owner == member));
    cluster.start(member);
    assert_eq!(cluster.commit().version, Version(3));
    let leadership = cluster.running[&member].leadership().expect("it leads");
    assert_eq!(leadership.term, Term(2));
    cluster.kill(member);
    cluster.start(member);
    let graph = cluster.graph(member);
    for Committed { version, time } in before {
        assert_eq!(graph.version_time(version).expect("there"), time);
    }
    assert_eq!(cluster.commit().version, Version(4));
}
