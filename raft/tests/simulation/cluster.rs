//! Three members in one thread, whose time, chance, network and disks follow from a seed.

use std::cell::RefCell;
use std::ops::{Deref, Range};
use std::path::Path;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use retrograph_graph::clock::{Clock as _, ManualClock};
use retrograph_graph::ids::SystemTime;
use retrograph_raft::{
    GroupId, GroupOptions, LogOptions, LogStore, MemberId, MemoryDisk, MemoryNetwork,
    ReplicatedGroup, ReplicatedMachine,
};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep};

/// The time of a simulation, for work that does not run in it.
pub struct Time {
    began: Instant,
    shown: ManualClock,
}

impl Time {
    fn begin() -> Self {
        Self {
            began: Instant::now(),
            shown: ManualClock::new(SystemTime(BEGINNING)),
        }
    }

    /// Shows what time it is in the simulation.
    pub fn tick(&self) {
        let passed = self.began.elapsed().as_micros() as i64;
        self.shown.set(SystemTime(BEGINNING + passed));
    }

    pub fn now(&self) -> SystemTime {
        self.shown.now()
    }
}

/// A state machine, and what outlives its process.
pub trait Machine: ReplicatedMachine + Sized {
    /// Shared between copies.
    type Stored: Clone + Default;

    /// Opens what a process has stored.
    fn open(at: usize, time: &Arc<Time>, plant: Plant, stored: &Self::Stored) -> Self;

    /// What is left if the process ends now, apart from it.
    fn copy(stored: &Self::Stored) -> Self::Stored;
}

/// A group on a member, with its state machine.
pub struct Group<M> {
    replication: Arc<ReplicatedGroup>,
    machine: Arc<M>,
}

impl<M> Group<M> {
    pub fn machine(&self) -> &M {
        &self.machine
    }
}

impl<M> Deref for Group<M> {
    type Target = ReplicatedGroup;

    fn deref(&self) -> &ReplicatedGroup {
        &self.replication
    }
}

const GROUP: GroupId = GroupId(1);
pub const ALL: [MemberId; 3] = [MemberId(1), MemberId(2), MemberId(3)];

/// When simulations begin: the ninth of September 2001.
const BEGINNING: i64 = 1_000_000_000_000_000;

/// How long a disk takes to write a round.
const WRITE_TIME: Range<u64> = 100..5_000;

/// What is done wrong on purpose, to see whether it is found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Plant {
    Nothing,
    /// Disks say that they have synced, and have not.
    LyingDisks,
    /// Reads do not ask whether the member has everything.
    StaleReads,
    /// What may have been committed is proposed once more.
    BlindRetries,
    /// A member is started from an older copy of its disk.
    OldCopies,
    /// Transactions write what they had made of an older state, and nobody checks that.
    NoCertification,
    /// The past is told before it is final.
    OpenPast,
    /// Transactions are checked against what is applied, and not against commits on their way.
    InFlightIgnored,
    /// The log refuses an entry now and then, and takes the next. Nothing is wrong with that.
    Refusals,
    /// The same, while entries do not say to which leadership they belong and which one they follow.
    NoFence,
}

struct Running<M: Machine> {
    group: Arc<Group<M>>,
    flusher: JoinHandle<()>,
}

struct Member<M: Machine> {
    disk: MemoryDisk,
    stored: M::Stored,
    /// What a backup took.
    copy: Option<(MemoryDisk, M::Stored)>,
    running: Option<Running<M>>,
}

pub struct Cluster<'d, M: Machine> {
    pub plant: Plant,
    pub network: MemoryNetwork,
    members: RefCell<Vec<Member<M>>>,
    directory: &'d Path,
    seed: u64,
    time: Arc<Time>,
    trace: RefCell<Vec<String>>,
}

/// Chance of its own for each part of a simulation, so that one does not change what another draws.
pub fn chance(seed: u64, part: u64) -> StdRng {
    StdRng::seed_from_u64(seed.wrapping_mul(1_000) + part)
}

impl<'d, M: Machine> Cluster<'d, M> {
    pub async fn new(seed: u64, plant: Plant, directory: &'d Path) -> Rc<Self> {
        let network = MemoryNetwork::new(seed);
        network.delay(Duration::from_micros(200)..Duration::from_millis(10));
        let member = |_| Member {
            disk: MemoryDisk::new(),
            stored: M::Stored::default(),
            copy: None,
            running: None,
        };
        let cluster = Rc::new(Self {
            plant,
            network,
            members: RefCell::new(ALL.into_iter().map(member).collect()),
            directory,
            seed,
            time: Arc::new(Time::begin()),
            trace: RefCell::default(),
        });
        for at in 0..ALL.len() {
            cluster.start(at).await;
        }
        let members = ALL.map(|member| (member, String::new()));
        let first = cluster.group(0).expect("it runs");
        first.found(members).await.expect("the group is made");
        cluster
    }

    /// Notes what happens, with the time.
    pub fn note(&self, what: impl FnOnce() -> String) {
        let time = self.time.began.elapsed().as_micros();
        self.trace.borrow_mut().push(format!("{time} {}", what()));
    }

    pub fn trace(&self) -> Vec<String> {
        self.trace.take()
    }

    pub fn group(&self, at: usize) -> Option<Arc<Group<M>>> {
        let members = self.members.borrow();
        let running = members[at].running.as_ref()?;
        Some(Arc::clone(&running.group))
    }

    /// The member that takes proposals, if one does.
    pub fn leader(&self) -> Option<(usize, Arc<Group<M>>)> {
        let running = (0..ALL.len()).filter_map(|at| Some((at, self.group(at)?)));
        let mut leaders = running.filter(|(_, group)| group.leadership().is_some());
        leaders.next()
    }

    pub async fn start(&self, at: usize) {
        if self.group(at).is_some() {
            return;
        }
        let (disk, stored) = {
            let members = self.members.borrow();
            (members[at].disk.clone(), members[at].stored.clone())
        };
        disk.set_lying(self.plant == Plant::LyingDisks);
        let options = LogOptions {
            background: false,
            ..LogOptions::default()
        };
        let log = Arc::new(LogStore::in_memory(&disk, options).expect("it is in memory"));
        let written = Arc::downgrade(&log);
        let mut chance = chance(self.seed, 100 + at as u64);
        let flusher = tokio::spawn(async move {
            while let Some(log) = written.upgrade() {
                log.flush();
                drop(log);
                sleep(Duration::from_micros(chance.random_range(WRITE_TIME))).await;
            }
        });
        let machine = Arc::new(M::open(at, &self.time, self.plant, &stored));
        let opened = ReplicatedGroup::open(
            log,
            GROUP,
            ALL[at],
            Arc::<M>::clone(&machine),
            self.directory.join(at.to_string()),
            self.network.transport(ALL[at]),
            GroupOptions::default(),
        );
        let replication = match opened.await {
            Ok(group) => Arc::new(group),
            // Its disk has lost what it had synced.
            Err(error) => return self.note(|| format!("{at} does not start: {error}")),
        };
        self.network.connect(ALL[at], GROUP, &replication);
        let group = Arc::new(Group {
            replication,
            machine,
        });
        self.note(|| format!("{at} starts"));
        self.members.borrow_mut()[at].running = Some(Running { group, flusher });
    }

    /// Stops a member as a cut of power does: its disk keeps what was synced, and perhaps some of what was written since.
    pub fn kill(&self, at: usize, rounds_kept: usize) {
        let mut members = self.members.borrow_mut();
        let member = &mut members[at];
        let Some(running) = member.running.take() else {
            return;
        };
        self.note(|| format!("{at} is killed"));
        member.disk.set_failing(true);
        member.disk = member.disk.cut_power(rounds_kept);
        running.flusher.abort();
        // The state that the process had is gone; what it had stored stays.
        member.stored = M::copy(&member.stored);
        if self.plant == Plant::OldCopies
            && let Some((disk, stored)) = &member.copy
        {
            member.disk = disk.cut_power(usize::MAX);
            member.stored = M::copy(stored);
        }
    }

    /// Copies the disk of a member.
    pub fn back_up(&self, at: usize) {
        let mut members = self.members.borrow_mut();
        let member = &mut members[at];
        let stored = M::copy(&member.stored);
        member.copy = Some((member.disk.cut_power(usize::MAX), stored));
    }

    /// Stores the state of a member, and lets the log up to there go.
    pub fn flush(&self, at: usize) {
        let Some(group) = self.group(at) else { return };
        let applied = group.machine().applied_index();
        group.machine().flush().expect("it is in memory");
        self.note(|| format!("{at} is flushed up to {applied}"));
        // A member that has just begun may know less of its log.
        let _ = group.purge_to(applied);
    }
}
