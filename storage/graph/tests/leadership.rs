//! What one leadership gave out binds no other: ids, names, versions, and those who wait for them.

use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll};
use std::thread;
use std::time::Duration;

use retrograph_graph::apply::Verdict;
use retrograph_graph::clock::ManualClock;
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::kv::MemoryStore;
use retrograph_graph::replicate::{Loopback, Lost, Pending, Refusal, Replicate, Room};
use retrograph_graph::value::Value;
use retrograph_graph::{
    CommitError, CommitInfo, CommitOutcome, Committed, Graph, GraphError, GraphOptions, IsOver,
    Isolation, Sequence, Transaction,
};

const SEQ: Sequence = Sequence::new(0, 0);

/// A log that can lose an entry after it was taken, as a leader does that is cut off for a moment.
#[derive(Clone, Default)]
struct Lossy {
    log: Loopback,
    loses_next: Arc<AtomicBool>,
    /// The next entry gets into the log, and nobody is told.
    hides_next: Arc<AtomicBool>,
    /// Another member that leads.
    leader: Arc<Mutex<Option<Arc<str>>>>,
}

struct CutOff;

impl Future for CutOff {
    type Output = Result<(), Lost>;

    fn poll(self: Pin<&mut Self>, _context: &mut Context<'_>) -> Poll<Self::Output> {
        Poll::Ready(Box::new(Self).wait())
    }
}

impl Pending for CutOff {
    fn wait(self: Box<Self>) -> Result<(), Lost> {
        let reason = "it was cut off".to_owned();
        Err(Lost::Unknown { reason })
    }
}

impl Replicate for Lossy {
    fn reserve(&self, bytes: usize, is_over: IsOver<'_>) -> Result<Room, Refusal> {
        self.log.reserve(bytes, is_over)
    }

    fn propose(&self, payload: Vec<u8>, room: Option<Room>) -> Result<Box<dyn Pending>, Refusal> {
        if let Some(leader) = self.leader.lock().unwrap().clone() {
            let leader = Some(leader);
            return Err(Refusal::NotLeader { leader });
        }
        if self.loses_next.swap(false, Ordering::SeqCst) {
            return Ok(Box::new(CutOff));
        }
        let proposed = self.log.propose(payload, room)?;
        if self.hides_next.swap(false, Ordering::SeqCst) {
            proposed.wait().unwrap();
            return Ok(Box::new(CutOff));
        }
        Ok(proposed)
    }
}

fn graph() -> (Arc<Graph>, Lossy) {
    graph_with(GraphOptions::default())
}

fn graph_with(options: GraphOptions) -> (Arc<Graph>, Lossy) {
    let graph = Arc::new(Graph::open(Arc::new(MemoryStore::new()), options).unwrap());
    let log = Lossy::default();
    log.log.attach(&graph).unwrap();
    graph.lead(Arc::new(log.clone())).unwrap();
    (graph, log)
}

/// A transaction that makes a node with a name of its own.
fn person(graph: &Arc<Graph>, label: &str, name: &str) -> Transaction {
    let transaction = graph.begin(Isolation::Serializable);
    let label = transaction.label_id(label).unwrap();
    let key = transaction.key_id("name").unwrap();
    let properties = vec![(key, Value::String(name.into()))];
    transaction.create_node(SEQ, &[label], properties).unwrap();
    transaction
}

fn commit(transaction: Transaction) -> Result<Committed, CommitError> {
    transaction.commit(CommitInfo::default())
}

/// Both were given the first free id and the first free number of a label.
#[test]
fn ids_and_names_of_one_leadership_are_not_committed_under_the_next() {
    let (graph, log) = graph();
    let before = person(&graph, "Before", "ana");
    graph.lead(Arc::new(log)).unwrap();
    let after = person(&graph, "After", "bo");
    commit(after).unwrap();
    assert!(commit(before).unwrap_err().is_transient());
    let read = graph.read_latest();
    assert_eq!(read.count_nodes(None).unwrap(), 1);
    assert_eq!(read.catalog().label("Before"), None);
    graph.verify().unwrap();
}

#[test]
fn a_leadership_begins_behind_what_was_on_its_way() {
    let (graph, log) = graph();
    let mut before = person(&graph, "Person", "ana");
    let on_its_way = before.commit_pipelined(CommitInfo::default()).unwrap();
    graph.lead(Arc::new(log)).unwrap();
    commit(person(&graph, "Person", "bo")).unwrap();
    on_its_way.unwrap().wait().unwrap();
    assert_eq!(graph.read_latest().count_nodes(None).unwrap(), 2);
    graph.verify().unwrap();
}

#[test]
fn what_follows_a_lost_entry_is_not_committed_and_harms_nobody() {
    let (graph, log) = graph();
    commit(person(&graph, "Person", "ana")).unwrap();
    let mut import = person(&graph, "Person", "bo");
    log.loses_next.store(true, Ordering::SeqCst);
    let lost = import
        .commit_pipelined(CommitInfo::default())
        .unwrap()
        .unwrap();
    import.create_node(SEQ, &[], vec![]).unwrap();
    let after = import
        .commit_pipelined(CommitInfo::default())
        .unwrap()
        .unwrap();
    let refused = after.wait().unwrap_err();
    assert!(matches!(refused, CommitError::NotLeading), "{refused}");
    assert!(lost.wait().is_err());
    assert!(!graph.is_leading());
    assert_eq!(graph.latest(), Version(1));

    graph.lead(Arc::new(log)).unwrap();
    commit(person(&graph, "Person", "cy")).unwrap();
    assert_eq!(graph.read_latest().count_nodes(None).unwrap(), 2);
    graph.verify().unwrap();
}

/// It waits for a version that another commit gets once the leadership is over.
#[test]
fn a_wait_ends_with_its_leadership() {
    let (graph, log) = graph();
    let info = CommitInfo {
        token: Some([7; 16]),
        ..CommitInfo::default()
    };
    log.loses_next.store(true, Ordering::SeqCst);
    let mut first = person(&graph, "Person", "ana");
    let lost = first.commit_pipelined(info.clone()).unwrap().unwrap();
    thread::scope(|scope| {
        let again = scope.spawn(|| person(&graph, "Person", "ana").commit(info.clone()));
        // Long enough for it to wait; too short a time would only make the test pass.
        thread::sleep(Duration::from_millis(100));
        graph.lead(Arc::new(log.clone())).unwrap();
        let other = commit(person(&graph, "Person", "bo")).unwrap();
        assert_eq!(other.version, lost.committed().version);
        let outcome = again.join().unwrap();
        assert!(
            matches!(outcome, Err(CommitError::OutcomeUnknown { .. })),
            "the commit of another was taken for its own: {outcome:?}"
        );
    });
}

/// Whatever a member applies, it is what the leader certified, without a gap.
#[test]
fn what_does_not_follow_is_passed_over_by_every_member() {
    let (graph, log) = graph();
    for name in ["ana", "bo"] {
        commit(person(&graph, "Person", name)).unwrap();
    }
    let entries = log.log.entries();
    let store = Arc::new(MemoryStore::new());
    let open = || Graph::open(store.clone(), GraphOptions::default()).unwrap();
    let follower = open();
    // The genesis entry, two leaderships, two commits.
    assert_eq!(entries.len(), 5);
    for (index, entry) in (1..).zip(&entries[..3]) {
        assert_eq!(follower.apply(index, entry).unwrap(), Verdict::Applied);
    }
    assert_eq!(follower.apply(4, &entries[4]).unwrap(), Verdict::PassedOver);
    assert_eq!(follower.apply(5, &entries[1]).unwrap(), Verdict::PassedOver);
    assert_eq!(follower.latest(), Version(0));
    // That is known after a restart too.
    drop(follower);
    let follower = open();
    assert_eq!(follower.applied().index, 5);
    assert_eq!(follower.apply(6, &entries[3]).unwrap(), Verdict::Applied);
    assert_eq!(follower.apply(7, &entries[4]).unwrap(), Verdict::Applied);
    assert_eq!(follower.ledger_root(), graph.ledger_root());
}

/// Entries that name no leadership are those of older programs, and come before all that do.
#[test]
fn a_leadership_goes_on_behind_an_older_log() {
    let (graph, log) = graph();
    for name in ["ana", "bo"] {
        commit(person(&graph, "Person", name)).unwrap();
    }
    let entries = log.log.entries();
    let unnamed = |entry: &[u8]| [&[1, entry[1]], &entry[4..]].concat();
    let older = Graph::open(Arc::new(MemoryStore::new()), GraphOptions::default()).unwrap();
    older.apply(1, &entries[0]).unwrap();
    older.apply(2, &unnamed(&entries[3])).unwrap();
    older.apply(3, &entries[1]).unwrap();
    // The second entry of the second leadership becomes the first of the first.
    let mut next = entries[4].to_vec();
    assert_eq!(next[2..4], [2, 2]);
    next[2..4].copy_from_slice(&[1, 1]);
    assert_eq!(older.apply(4, &next).unwrap(), Verdict::Applied);
    assert_eq!(older.ledger_root(), graph.ledger_root());
    older.verify().unwrap();
}

#[test]
fn a_write_without_a_leader_is_refused_at_once() {
    let (graph, _) = graph();
    commit(person(&graph, "Person", "ana")).unwrap();
    graph.resign();
    let transaction = graph.begin(Isolation::Serializable);
    // What is known can be read, and named.
    let label = transaction.label_id("Person").unwrap();
    assert_eq!(transaction.read().count_nodes(Some(label)).unwrap(), 1);
    for refused in [
        transaction.create_node(SEQ, &[label], vec![]).unwrap_err(),
        transaction.label_id("Other").unwrap_err(),
        graph.bulk().err().unwrap(),
    ] {
        assert!(matches!(refused, GraphError::NotLeading { leader: None }));
    }
}

#[test]
fn the_first_refusal_ends_the_leadership_and_tells_who_leads() {
    let (graph, log) = graph();
    let open = person(&graph, "Person", "ana");
    *log.leader.lock().unwrap() = Some("member 2".into());
    assert!(matches!(commit(open), Err(CommitError::NotLeading)));
    assert!(!graph.is_leading());
    let transaction = graph.begin(Isolation::Serializable);
    let refused = transaction.create_node(SEQ, &[], vec![]).unwrap_err();
    assert_eq!(
        refused.to_string(),
        "this member does not lead the graph, so it cannot write; member 2 does"
    );
}

#[test]
fn the_next_leadership_tells_what_became_of_a_commit() {
    let (graph, log) = graph_with(GraphOptions {
        outcome_patience: Duration::from_secs(120),
        ..GraphOptions::default()
    });
    for (fault, takes_place) in [(&log.hides_next, true), (&log.loses_next, false)] {
        fault.store(true, Ordering::SeqCst);
        let version = graph.latest().next();
        let outcome = thread::scope(|scope| {
            let outcome = scope.spawn(|| commit(person(&graph, "Person", "ana")));
            while graph.is_leading() {
                thread::yield_now();
            }
            graph.lead(Arc::new(log.clone())).unwrap();
            // It may get the version that the other had.
            commit(person(&graph, "Person", "bo")).unwrap();
            outcome.join().unwrap()
        });
        match outcome {
            Ok(committed) => assert!(takes_place && committed.version == version),
            Err(error) => assert!(!takes_place && error.is_transient(), "{error}"),
        }
    }
}

const MINUTE: i64 = 60_000_000;

fn commit_with(graph: &Arc<Graph>, token: u8) -> Committed {
    let info = CommitInfo {
        token: Some([token; 16]),
        ..CommitInfo::default()
    };
    person(graph, "Person", "ana").commit(info).unwrap()
}

fn graph_with_clock() -> (Arc<Graph>, Lossy, Arc<ManualClock>) {
    let clock = Arc::new(ManualClock::new(SystemTime(0)));
    let (graph, log) = graph_with(GraphOptions {
        clock: Arc::<ManualClock>::clone(&clock),
        ..GraphOptions::default()
    });
    (graph, log, clock)
}

#[test]
fn a_commit_is_denied_only_by_a_later_leadership_and_only_for_a_time() {
    let (graph, log, clock) = graph_with_clock();
    let leadership = graph.leadership().unwrap();
    let committed = CommitOutcome::Committed(commit_with(&graph, 1));
    let outcome = |token| graph.outcome(&[token; 16], leadership, SystemTime(0));
    let outcomes = || [1, 2].map(|token| outcome(token).unwrap());
    assert_eq!(outcomes(), [committed, CommitOutcome::Unknown]);
    graph.lead(Arc::new(log)).unwrap();
    assert_eq!(outcomes(), [committed, CommitOutcome::Never]);
    clock.set(SystemTime(10 * MINUTE));
    commit_with(&graph, 3);
    assert_eq!(outcomes(), [committed, CommitOutcome::Unknown]);
}

#[test]
fn a_token_outlasts_any_number_of_commits_for_a_time() {
    let (graph, _, clock) = graph_with_clock();
    let go_on = |minutes: i64, commits: u32| {
        clock.set(SystemTime(minutes * MINUTE));
        for _ in 0..commits {
            let transaction = graph.begin(Isolation::Serializable);
            transaction.create_node(SEQ, &[], vec![]).unwrap();
            commit(transaction).unwrap();
        }
    };
    let is_known = |token| {
        let found = graph.read_latest().committed_with(&[token; 16]);
        found.unwrap().is_some()
    };
    commit_with(&graph, 1);
    go_on(5, 1);
    commit_with(&graph, 2);
    go_on(14, 65_700);
    commit_with(&graph, 3);
    assert_eq!([1, 2, 3].map(is_known), [true, true, true]);
    go_on(16, 64);
    assert_eq!([1, 2, 3].map(is_known), [false, true, true]);
    go_on(60, 64);
    assert_eq!([1, 2, 3].map(is_known), [false, false, true]);
}
