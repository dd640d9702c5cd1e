//! Taking the rows of a group image under clients that use the graph.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use retrograph_graph::apply::{ApplyObserver, Change, Verdict};
use retrograph_graph::ids::Version;
use retrograph_graph::kv::MemoryStore;
use retrograph_graph::replicate::Loopback;
use retrograph_graph::{CommitInfo, Graph, GraphError, GraphOptions, Isolation, Sequence};

/// Remembers the latest version that it was told of.
#[derive(Default)]
struct Told(AtomicU64);

impl ApplyObserver for Told {
    fn committed(&self, version: Version, _changes: &[Change<'_>]) {
        self.0.store(version.0, Ordering::SeqCst);
    }

    fn ingested(&self, version: Version) {
        self.0.store(version.0, Ordering::SeqCst);
    }
}

fn open() -> Arc<Graph> {
    let store = Arc::new(MemoryStore::new());
    Arc::new(Graph::open(store, GraphOptions::default()).unwrap())
}

fn commit(graph: &Arc<Graph>) {
    let transaction = graph.begin(Isolation::Serializable);
    let label = transaction.label_id("Person").unwrap();
    transaction
        .create_node(Sequence::default(), &[label], vec![])
        .unwrap();
    transaction.commit(CommitInfo::default()).unwrap();
}

fn image(graph: &Arc<Graph>) -> Arc<dyn retrograph_graph::kv::OrderedStore> {
    graph.store().checkpoint(Path::new("image")).unwrap()
}

#[test]
fn an_image_is_installed_under_open_views() {
    let (leader, log) = (open(), Loopback::new());
    log.attach(&leader).unwrap();
    commit(&leader);
    let follower = open();
    let told = Arc::new(Told::default());
    follower.observe(Arc::clone(&told) as Arc<_>);
    let apply = |from: u64| {
        let entries = log.entries();
        for (index, entry) in (1..).zip(&entries).skip(from as usize) {
            assert_eq!(follower.apply(index, entry).unwrap(), Verdict::Applied);
        }
    };
    apply(0);
    let before = follower.read_latest();
    let transaction = follower.begin(Isolation::Serializable);

    for _ in 0..4 {
        commit(&leader);
    }
    let older = image(&leader);
    commit(&leader);
    follower.install(image(&leader)).unwrap();
    assert_eq!(told.0.load(Ordering::SeqCst), 6);
    assert_eq!(follower.applied(), leader.applied());
    assert_eq!(follower.read_latest().count_nodes(None).unwrap(), 6);
    // What began before goes on as it was.
    for view in [&before, &transaction.read()] {
        assert_eq!(view.version(), Version(1));
        assert_eq!(view.count_nodes(None).unwrap(), 1);
    }
    // And the log goes on behind the image.
    let installed = log.entries().len() as u64;
    commit(&leader);
    apply(installed);
    assert_eq!(told.0.load(Ordering::SeqCst), 7);
    assert_eq!(follower.ledger_root(), leader.ledger_root());
    follower.verify().unwrap();

    let refused = follower.install(older);
    assert!(matches!(refused, Err(GraphError::NotInstalled { .. })));
    let (other, its_log) = (open(), Loopback::new());
    its_log.attach(&other).unwrap();
    let refused = other.install(image(&leader));
    assert!(matches!(refused, Err(GraphError::NotInstalled { .. })));
}

#[test]
fn a_member_leads_anew_after_an_image() {
    let (graph, log) = (open(), Loopback::new());
    log.attach(&graph).unwrap();
    commit(&graph);
    graph.install(image(&graph)).unwrap();
    let transaction = graph.begin(Isolation::Serializable);
    let refused = transaction.label_id("Other");
    assert!(matches!(
        refused,
        Err(GraphError::NotLeading { leader: None })
    ));
    log.attach(&graph).unwrap();
    commit(&graph);
    assert_eq!(graph.read_latest().count_nodes(None).unwrap(), 2);
}
