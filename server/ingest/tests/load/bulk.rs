//! Bulk batches, each of which is filled while the one before is committed.

use std::fmt::Write as _;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use retrograph_graph::Graph;
use retrograph_ingest::csv::CsvSource;
use retrograph_ingest::{LoadError, LoadOptions, LoadReport, Observer, Progress, Reject, load};

use crate::support::{csv, one, run, write};

/// The least that is loaded in bulk.
const BATCH: u64 = 10_000;

/// Keeps how many commits and nodes it is told of, and checks that they are there.
struct Told<'g>(&'g Arc<Graph>, Vec<(u64, u64)>);

impl Observer for Told<'_> {
    fn progress(&mut self, report: &LoadReport, _: Progress) {
        let then = self.0.read_at(report.last_version.unwrap()).unwrap();
        let nodes = report.events_resumed + report.nodes_created;
        assert_eq!(then.count_nodes(None).unwrap(), nodes);
        self.1.push((report.commits, nodes));
    }

    fn reject(&mut self, _: &Reject) -> std::io::Result<()> {
        Ok(())
    }
}

/// Loads people with these numbers. Gives what was told, too.
fn load_people(
    graph: &Arc<Graph>,
    numbers: impl Iterator<Item = u64>,
) -> (Result<LoadReport, LoadError>, Vec<(u64, u64)>) {
    let mut text = "number:long\n".to_owned();
    numbers.for_each(|number| writeln!(text, "{number}").unwrap());
    let folder = tempfile::tempdir().unwrap();
    let path = write(folder.path(), "p.csv", text.as_bytes());
    let mut source = CsvSource::open(csv(&[("P", &path)], &[])).unwrap();
    let options = LoadOptions {
        batch_events: BATCH as usize,
        ..LoadOptions::new("j", "t")
    };
    let (mut told, cancelled) = (Told(graph, Vec::new()), AtomicBool::new(false));
    let loaded = load(graph, &mut source, &options, &mut told, &cancelled);
    (loaded, told.1)
}

#[test]
fn each_commit_is_told_once_it_is_there_whatever_comes_last() {
    for count in [3 * BATCH, 2 * BATCH + 5] {
        let graph = Graph::in_memory().unwrap();
        let (report, told) = load_people(&graph, 0..count);
        assert_eq!(told, [(1, BATCH), (2, 2 * BATCH), (3, count)]);
        assert_eq!(report.unwrap().last_version, Some(graph.latest()));
    }
}

#[test]
fn a_value_of_the_batch_before_is_rejected_and_that_batch_stays() {
    let graph = Graph::in_memory().unwrap();
    run(
        &graph,
        "CREATE CONSTRAINT FOR (p:P) REQUIRE p.number IS UNIQUE",
    );
    let (stopped, told) = load_people(&graph, (0..2 * BATCH).chain(2 * BATCH - 1..3 * BATCH));
    assert!(matches!(stopped, Err(LoadError::TooManyRejects { .. })));
    assert_eq!(told, [(1, BATCH), (2, 2 * BATCH)]);

    let (mended, told) = load_people(&graph, 0..3 * BATCH);
    assert!(mended.unwrap().is_complete);
    assert_eq!(told, [(1, 3 * BATCH)]);
    let distinct = one(&graph, "MATCH (p:P) RETURN count(DISTINCT p.number)");
    assert_eq!(distinct, (3 * BATCH).to_string());
}
