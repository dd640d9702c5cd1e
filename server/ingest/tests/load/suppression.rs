//! An import skips a subject that was erased.

use std::fs;
use std::sync::Arc;

use retrograph_graph::ids::NodeId;
use retrograph_graph::redaction::{Extent, Order};
use retrograph_graph::{CommitInfo, Graph};
use retrograph_ingest::LoadOptions;
use retrograph_ingest::csv::CsvSource;

use super::support::{Watch, csv, one, write};

fn erase(graph: &Arc<Graph>, id: u64) {
    let node = one(
        graph,
        &format!("MATCH (p:P {{id: '{id}'}}) RETURN min(id(p))"),
    );
    let subject = graph.subject_of(
        NodeId(node.parse().unwrap()).into(),
        Some(vec!["name".into()]),
    );
    let order = Order {
        erasure: id.to_string().into(),
        family: graph.identity().unwrap().family(),
        extent: Extent::Plain,
        identifiers: None,
        subjects: Vec::from_iter(subject.unwrap()),
    };
    graph
        .redact(&order, Vec::new(), &CommitInfo::default())
        .unwrap();
}

#[test]
fn an_erased_subject_and_its_relationships_are_skipped_and_counted_also_in_a_job_that_resumes() {
    let (dir, graph) = (tempfile::tempdir().unwrap(), Graph::in_memory().unwrap());
    let people = write(dir.path(), "people.csv", b"id:ID,name\n1,Ana\n2,Bo\n3,Cy\n");
    let knows = write(dir.path(), "knows.csv", b":START_ID,:END_ID\n1,2\n2,3\n");
    let load = |job: &str| {
        let mut source = CsvSource::open(csv(&[("P", &people)], &[("K", &knows)])).unwrap();
        let options = LoadOptions {
            batch_events: 1,
            ..LoadOptions::new(job, "t")
        };
        Watch::default().load(&graph, &mut source, &options)
    };
    load("first").unwrap();
    erase(&graph, 1);
    let report = load("second").unwrap();
    assert_eq!(
        (
            report.nodes_created,
            report.relationships_created,
            report.suppressed
        ),
        (2, 1, 2)
    );

    fs::write(&knows, b":START_ID,:END_ID\n1,2\n2,3\n3,9\n3,1\n").unwrap();
    load("third").unwrap_err();
    erase(&graph, 2);
    fs::write(&knows, b":START_ID,:END_ID\n1,2\n2,3\n3,3\n3,1\n").unwrap();
    let report = load("third").unwrap();
    assert_eq!(
        (
            report.relationships_created,
            report.suppressed,
            report.rejects
        ),
        (1, 1, 0)
    );
    assert_eq!(
        one(&graph, "MATCH (p:P {name: 'Ana'}) RETURN count(*)"),
        "0"
    );
}
