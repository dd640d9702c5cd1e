//! Relationships that are created together need each of their ends, as one by itself does.

#![allow(clippy::unwrap_used)]

use std::sync::Arc;

use retrograph_graph::ids::NodeId;
use retrograph_graph::transaction::NewRelationship;
use retrograph_graph::{
    CommitError, CommitInfo, Graph, GraphError, Isolation, Sequence, Transaction,
};

const SEQ: Sequence = Sequence(0);

/// Seven nodes, with or without read images.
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
    let all = nodes.chunks_exact(2).map(|pair| NewRelationship {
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
