//! A verifier tells a redaction from tampering.

use std::sync::Arc;

use retrograph_graph::ids::{ElementId, Version};
use retrograph_graph::kv::{Family, WriteBatch};
use retrograph_graph::redaction::{Extent, Order};
use retrograph_graph::rows::element_key;
use retrograph_graph::rows::meta::redaction_key;
use retrograph_graph::value::Value;
use retrograph_graph::{CommitInfo, Graph, Isolation, Sequence};

/// Two nodes with a name, of which the first is redacted by version 2.
fn redacted() -> (Arc<Graph>, [ElementId; 2]) {
    let graph = Graph::in_memory().unwrap();
    let transaction = graph.begin(Isolation::Serializable);
    let name = transaction.key_id("name").unwrap();
    let nodes = ["Ada", "Bob"].map(|value| {
        let properties = vec![(name, Value::string(value))];
        let made = transaction.create_node(Sequence::default(), &[], properties);
        ElementId::from(made.unwrap())
    });
    transaction.commit(CommitInfo::default()).unwrap();
    let order = Order {
        erasure: "1".into(),
        family: graph.identity().unwrap().family(),
        extent: Extent::Plain,
        identifiers: None,
        subjects: Vec::from_iter(graph.subject_of(nodes[0], None).unwrap()),
    };
    graph
        .redact(&order, Vec::new(), &CommitInfo::default())
        .unwrap();
    assert!(!graph.is_due(&order).unwrap() && graph.scrub(&|| true).unwrap());
    graph.verify().unwrap();
    (graph, nodes)
}

#[test]
fn a_marker_that_no_redaction_names_is_found() {
    let (graph, [ada, bob]) = redacted();
    let marked = graph.store().get(Family::Element, &element_key(ada));
    let mut batch = WriteBatch::new();
    batch.put(
        Family::Element,
        &element_key(bob),
        &marked.unwrap().unwrap(),
    );
    graph.store().write(batch).unwrap();
    assert!(graph.verify().is_err());
}

#[test]
fn a_value_in_place_of_a_marker_is_found() {
    let (graph, [ada, bob]) = redacted();
    let named = graph.store().get(Family::Element, &element_key(bob));
    let mut batch = WriteBatch::new();
    batch.put(Family::Element, &element_key(ada), &named.unwrap().unwrap());
    graph.store().write(batch).unwrap();
    let found = graph.verify().unwrap_err().to_string();
    assert!(
        found.contains("another value than its redaction has left"),
        "{found}"
    );
}

#[test]
fn a_record_of_a_redaction_that_is_not_that_of_its_leaf_is_found() {
    let (graph, _) = redacted();
    let key = redaction_key(Version(2));
    let mut record = graph.store().get(Family::Meta, &key).unwrap().unwrap();
    // The id of the erasure follows its length.
    record[1] = b'2';
    let mut batch = WriteBatch::new();
    batch.put(Family::Meta, &key, &record);
    graph.store().write(batch).unwrap();
    let reopened = Graph::open(graph.store(), Default::default()).unwrap();
    let found = reopened.verify().unwrap_err().to_string();
    assert!(found.contains("not those that the ledger names"), "{found}");
}
