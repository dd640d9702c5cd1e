//! A group of three members over sockets: what was acknowledged is on all of them, whichever connections break.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use parking_lot::Mutex;
use retrograph_graph::apply::Verdict;
use retrograph_graph::replicate::{LeadError, Replicate};
use retrograph_members::{Authority, MemberNetwork, MemberStream, Receive};
use retrograph_raft::{
    ApplyError, EntryPayload, GroupId, GroupOptions, LogIndex, LogOptions, LogStore, MemberId,
    MemoryDisk, ReplicatedGroup, ReplicatedMachine, Request, Response, StateMachine, Term,
};
use tempfile::TempDir;

use crate::fixture::{anywhere, listen};

const GROUP: GroupId = GroupId(1);
const ALL: [u64; 3] = [1, 2, 3];
/// Far more than anything takes: whoever waits this long waits for something that does not come.
const FOR_EVER: Duration = Duration::from_secs(60);

/// A state that is all that was proposed, in its order.
#[derive(Default)]
struct Notes {
    state: Mutex<(LogIndex, Vec<Vec<u8>>)>,
    log: Mutex<Option<Arc<dyn Replicate>>>,
}

impl StateMachine for Notes {
    fn applied_index(&self) -> LogIndex {
        self.state.lock().0
    }

    fn apply(
        &self,
        index: LogIndex,
        _: Term,
        payload: EntryPayload<'_>,
    ) -> Result<Verdict, ApplyError> {
        let mut state = self.state.lock();
        state.0 = index;
        if let EntryPayload::Data(note) = payload {
            state.1.push(note.to_vec());
        }
        Ok(Verdict::Applied)
    }
}

impl ReplicatedMachine for Notes {
    fn flush(&self) -> Result<(), ApplyError> {
        Ok(())
    }

    fn checkpoint(&self, _: &Path) -> Result<(), ApplyError> {
        Err(ApplyError::new(
            "the log is never purged, so nobody needs an image",
        ))
    }

    fn install(&self, _: &Path) -> Result<(), ApplyError> {
        Err(ApplyError::new("nobody makes images"))
    }

    fn lead(&self, log: Arc<dyn Replicate>) -> Result<(), LeadError> {
        *self.log.lock() = Some(log);
        Ok(())
    }

    fn resign(&self) {
        self.log.lock().take();
    }
}

/// Answers requests about a member's only group.
struct Receiver(Arc<ReplicatedGroup>);

impl Receive for Receiver {
    fn answer(
        &self,
        _: MemberId,
        group: GroupId,
        request: Request,
    ) -> Pin<Box<dyn Future<Output = Response> + Send>> {
        assert_eq!(group, GROUP);
        let group = Arc::clone(&self.0);
        Box::pin(async move { group.answer(request).await })
    }

    fn ask(
        &self,
        _: MemberId,
        _: &str,
        _: Bytes,
    ) -> Pin<Box<dyn Future<Output = Result<Bytes, String>> + Send>> {
        Box::pin(async { Err("only the group is asked about".to_owned()) })
    }

    fn stream(&self, _: MemberId, _: Bytes, _: MemberStream) {}
}

/// A member that runs.
struct Running {
    network: Arc<MemberNetwork>,
    group: Arc<ReplicatedGroup>,
    notes: Arc<Notes>,
    _receiver: Arc<dyn Receive>,
}

struct Cluster {
    authority: Authority,
    disks: BTreeMap<u64, MemoryDisk>,
    running: BTreeMap<u64, Running>,
    directory: TempDir,
}

impl Cluster {
    /// Starts a member with what is on its disk.
    async fn start(&mut self, member: u64, address: SocketAddr) {
        let credentials = self.authority.issue().expect("credentials");
        let network = listen(credentials, member, address).expect("the address is free");
        let log = LogStore::in_memory(&self.disks[&member], LogOptions::default());
        let notes = Arc::new(Notes::default());
        let group = ReplicatedGroup::open(
            Arc::new(log.expect("the log opens")),
            GROUP,
            MemberId(member),
            Arc::<Notes>::clone(&notes),
            self.directory.path().join(member.to_string()),
            network.transport(),
            GroupOptions::default(),
        );
        let group = Arc::new(group.await.expect("the group opens"));
        let receiver: Arc<dyn Receive> = Arc::new(Receiver(Arc::clone(&group)));
        network.serve(Arc::downgrade(&receiver));
        let running = Running {
            network,
            group,
            notes,
            _receiver: receiver,
        };
        self.running.insert(member, running);
    }

    fn leader(&self) -> Option<(u64, Arc<dyn Replicate>)> {
        self.running.iter().find_map(|(member, running)| {
            let log = running.notes.log.lock().clone();
            Some((*member, log?))
        })
    }

    /// Writes a note wherever that is possible, until it is acknowledged. Returns who took it.
    async fn write(&self, note: &str) -> u64 {
        eventually("a note is acknowledged", async || {
            let (member, log) = self.leader()?;
            let pending = log.propose(note.as_bytes().to_vec(), None).ok()?;
            pending.await.ok().map(|()| member)
        })
        .await
    }

    /// Checks that all members come to the same notes, among them all that were acknowledged.
    async fn check(&self, acknowledged: &[String]) {
        let notes = |member: u64| self.running[&member].notes.state.lock().1.clone();
        let all = eventually("all members have the same notes", async || {
            let first = notes(1);
            let last = acknowledged.last().expect("there are some");
            let is_there = first.iter().any(|note| note == last.as_bytes());
            (is_there && first == notes(2) && first == notes(3)).then_some(first)
        });
        // A note may be there twice: it is written again when its answer is lost.
        let all = all.await;
        for note in acknowledged {
            assert!(
                all.iter().any(|there| there == note.as_bytes()),
                "{note} is lost"
            );
        }
    }
}

async fn eventually<T>(what: &str, mut look: impl AsyncFnMut() -> Option<T>) -> T {
    let begun = Instant::now();
    loop {
        if let Some(found) = look().await {
            return found;
        }
        assert!(begun.elapsed() < FOR_EVER, "never: {what}");
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_group_commits_over_sockets_and_survives_broken_ones() {
    let mut cluster = Cluster {
        authority: Authority::create().expect("an authority"),
        disks: ALL.map(|member| (member, MemoryDisk::new())).into(),
        running: BTreeMap::new(),
        directory: tempfile::tempdir().expect("a directory"),
    };
    for member in ALL {
        cluster.start(member, anywhere()).await;
    }
    let members = cluster.running.iter().map(|(member, running)| {
        let address = running.network.address().to_string();
        (MemberId(*member), address)
    });
    let founding = cluster.running[&1].group.found(members.collect::<Vec<_>>());
    founding.await.expect("the group is made");

    let mut acknowledged = Vec::new();
    for round in 0..2 {
        let mut leader = 0;
        for number in 0..20 {
            let note = format!("round {round}, note {number}");
            leader = cluster.write(&note).await;
            acknowledged.push(note);
        }
        // The leader is cut off: it notices, and others take over.
        let running = cluster.running.remove(&leader).expect("it runs");
        let address = running.network.address();
        running.network.close();
        let note = format!("round {round}, without member {leader}");
        assert_ne!(cluster.write(&note).await, leader);
        acknowledged.push(note);
        running.group.close().await;
        drop(running);
        cluster.start(leader, address).await;
        let note = format!("round {round}, with member {leader} again");
        cluster.write(&note).await;
        acknowledged.push(note);
        cluster.check(&acknowledged).await;
    }
    for running in cluster.running.values() {
        running.group.close().await;
    }
}
