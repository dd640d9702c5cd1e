//! Where a deletion comes from is kept under the hash of its commit, for as long as its history is.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use retrograph_graph::effect::encode_effect;
use retrograph_graph::ids::{NodeId, Version};
use retrograph_graph::kv::{Family, MemoryStore, WriteBatch};
use retrograph_graph::rows::entry::deletion_key;
use retrograph_graph::rows::meta::{DELETION_FORMAT, FORMAT_KEY, STORE_FORMAT, read_format};
use retrograph_graph::transaction::Writing;
use retrograph_graph::{CommitInfo, Graph, GraphOptions, Isolation, Provenance, Sequence};

fn court() -> Provenance {
    Provenance {
        source: Some("court".into()),
        activity: None,
        purpose: Some("p".into()),
    }
}

/// Makes a node, and deletes it by order of the court. Returns it, with the version of that.
fn deleted(graph: &Arc<Graph>) -> (NodeId, Version) {
    let transaction = graph.begin(Isolation::Serializable);
    let node = transaction.create_node(Sequence(0), &[], vec![]).unwrap();
    transaction.commit(CommitInfo::default()).unwrap();
    let writing = Writing {
        provenance: Some(Arc::new(court())),
        ..Sequence(0).into()
    };
    let transaction = graph.begin(Isolation::Serializable);
    transaction.delete_node(writing, node).unwrap();
    (
        node,
        transaction.commit(CommitInfo::default()).unwrap().version,
    )
}

fn told(graph: &Arc<Graph>, (node, version): (NodeId, Version)) -> Option<Provenance> {
    let read = graph.read_at(version).unwrap();
    read.provenance(node.into()).unwrap()
}

fn format(graph: &Graph) -> u32 {
    read_format(
        &graph
            .store()
            .get(Family::Meta, &FORMAT_KEY)
            .unwrap()
            .unwrap(),
    )
    .unwrap()
}

#[test]
fn it_keeps_its_bytes_and_cannot_be_changed_unnoticed() {
    let graph = Graph::in_memory().unwrap();
    let (node, version) = deleted(&graph);
    assert_eq!(told(&graph, (node, version)), Some(court()));
    let mut bytes = Vec::new();
    encode_effect(&graph.effects(version).unwrap()[0], &mut bytes).unwrap();
    assert_eq!(bytes, b"\x05\x00\x01\x05court\x00\x01p");
    graph.verify().unwrap();
    let key = deletion_key(version, node.into());
    for row in [Some(b"\x05clerk\x00\x01p"), None] {
        let mut batch = WriteBatch::new();
        match row {
            Some(row) => batch.put(Family::Entry, &key, row),
            None => batch.delete(Family::Entry, &key),
        }
        graph.store().write(batch).unwrap();
        let refusal = graph.verify().unwrap_err().to_string();
        assert!(refusal.contains("commit 2"), "{refusal}");
    }
}

#[test]
fn it_goes_with_the_history_that_is_given_up() {
    let graph = Graph::in_memory().unwrap();
    let ((node, version), later) = (deleted(&graph), deleted(&graph));
    graph.retain_from(version).unwrap();
    graph.sweep(&|| true).unwrap();
    let row = graph
        .store()
        .get(Family::Entry, &deletion_key(version, node.into()));
    assert_eq!(row.unwrap(), None);
    assert_eq!(told(&graph, later), Some(court()));
    assert_eq!(format(&graph), DELETION_FORMAT);
    graph.verify().unwrap();
}

#[test]
fn it_is_written_from_when_all_members_can_apply_it() {
    let can_apply = Arc::new(AtomicBool::new(false));
    let asked = Arc::clone(&can_apply);
    let options = GraphOptions {
        can_apply: Some(Arc::new(move |_| asked.load(Ordering::Relaxed))),
        ..GraphOptions::default()
    };
    let graph = Graph::loopback(Arc::new(MemoryStore::new()), options).unwrap();
    assert_eq!(told(&graph, deleted(&graph)), None);
    assert_eq!(format(&graph), STORE_FORMAT);
    // A member that is not heard of later does not take that back.
    for is_known in [true, false] {
        can_apply.store(is_known, Ordering::Relaxed);
        assert_eq!(told(&graph, deleted(&graph)), Some(court()));
    }
    graph.verify().unwrap();
}
