//! Relationships that are created together are checked, read and committed as one by itself is.

use std::sync::Arc;

use retrograph_graph::ids::NodeId;
use retrograph_graph::rule::{RuleKind, Target};
use retrograph_graph::transaction::NewRelationship;
use retrograph_graph::value::Value;
use retrograph_graph::{
    CommitError, CommitInfo, Graph, GraphError, Isolation, Sequence, Transaction,
};

const SEQ: Sequence = Sequence(0);

/// Seven nodes, with or without cached pages.
fn nodes(is_warm: bool) -> (Arc<Graph>, Vec<NodeId>) {
    let graph = Graph::in_memory().unwrap();
    let transaction = graph.begin(Isolation::Snapshot);
    let nodes = transaction.create_nodes(SEQ, &[], vec![vec![]; 7]).unwrap();
    transaction.commit(CommitInfo::default()).unwrap();
    if is_warm {
        graph.warm().unwrap();
    }
    (graph, nodes)
}

/// Joins the first six in pairs.
fn join(transaction: &Transaction, nodes: &[NodeId]) -> Result<usize, GraphError> {
    let type_id = transaction.type_id("T").unwrap();
    let all = nodes.as_chunks::<2>().0.iter().map(|pair| NewRelationship {
        type_id,
        ends: [pair[0], pair[1]],
        properties: vec![],
    });
    Ok(transaction.create_relationships(SEQ, all.collect())?.len())
}

#[test]
fn any_end_that_is_deleted_before_or_meanwhile_fails_them() {
    for (is_warm, at) in [false, true]
        .into_iter()
        .flat_map(|is_warm| (0..7).map(move |at| (is_warm, at)))
    {
        let (graph, nodes) = nodes(is_warm);
        let [early, deleting] = [(); 2].map(|()| graph.begin(Isolation::Snapshot));
        let check = |transaction: &Transaction| match join(transaction, &nodes) {
            Err(GraphError::NoSuchEnd(node)) => assert!(at < 6 && node == nodes[at]),
            joined => assert_eq!((at, joined.unwrap()), (6, 3)),
        };
        assert_eq!(join(&early, &nodes).unwrap(), 3);
        let own = graph.begin(Isolation::Snapshot);
        own.delete_node(SEQ, nodes[at]).unwrap();
        check(&own);

        deleting.delete_node(SEQ, nodes[at]).unwrap();
        deleting.commit(CommitInfo::default()).unwrap();
        check(&graph.begin(Isolation::Snapshot));
        match early.commit(CommitInfo::default()) {
            Err(CommitError::Conflict { .. }) => assert!(at < 6),
            committed => assert!(at == 6 && committed.is_ok(), "{at}: {committed:?}"),
        }
    }
}

#[test]
fn a_rule_that_comes_before_or_meanwhile_fails_them() {
    let (graph, nodes) = nodes(true);
    let [early, backdated, ruling] = [(); 3].map(|()| graph.begin(Isolation::Snapshot));
    join(&early, &nodes).unwrap();
    let targets = vec![Target::Type(ruling.type_id("T").unwrap())];
    let keys = vec![ruling.key_id("k").unwrap()];
    ruling
        .create_rule("r", targets, keys, RuleKind::Key)
        .unwrap();
    ruling.commit(CommitInfo::default()).unwrap();
    let behind = graph.begin(Isolation::Snapshot);
    join(&backdated, &nodes).unwrap();
    join(&behind, &nodes).unwrap();
    assert!(matches!(
        behind.check_statement(),
        Err(GraphError::PropertyMissing { .. })
    ));
    for transaction in [early, backdated, behind] {
        assert!(transaction.commit(CommitInfo::default()).is_err());
    }
}

#[test]
fn they_are_committed_once_whether_they_were_read_or_not() {
    let (graph, nodes) = nodes(true);
    let mut transaction = graph.begin(Isolation::Snapshot);
    for (round, readers) in (0..).zip([0, 0, 1, 4, 0]) {
        join(&transaction, &nodes).unwrap();
        std::thread::scope(|scope| {
            for read in (0..readers).map(|_| transaction.read()) {
                scope.spawn(move || {
                    assert_eq!(read.count_relationships(None).unwrap(), 6 * round + 3)
                });
            }
        });
        join(&transaction, &nodes).unwrap();
        let commit = transaction.commit_pipelined(CommitInfo::default());
        commit.unwrap().unwrap().wait().unwrap();
    }
    assert_eq!(graph.read_latest().count_relationships(None).unwrap(), 30);
    graph.verify().unwrap();
}

#[test]
fn a_name_is_committed_if_an_element_differs_from_the_last_by_it_alone() {
    let (graph, nodes) = nodes(false);
    let transaction = graph.begin(Isolation::Snapshot);
    let shapes = [("A", "a"), ("A", "a"), ("A", "b"), ("B", "b"), ("B", "bc")];
    for (name, keys) in shapes {
        let properties = |kind: &str| {
            let key = |key| transaction.key_id(&format!("{kind} {key}")).unwrap();
            Vec::from_iter(keys.chars().map(|it| (key(it), Value::Int(1))))
        };
        let label = transaction.label_id(name).unwrap();
        transaction
            .create_nodes(SEQ, &[label], vec![properties("node")])
            .unwrap();
        let new = NewRelationship {
            type_id: transaction.type_id(name).unwrap(),
            ends: [nodes[0]; 2],
            properties: properties("relationship"),
        };
        transaction.create_relationships(SEQ, vec![new]).unwrap();
    }
    let version = transaction.commit(CommitInfo::default()).unwrap().version;
    let header = graph.commit_header(version).unwrap().unwrap();
    // Of either kind five elements, two names and three keys.
    assert_eq!(header.effect_count, 2 * (5 + 2 + 3));
}
