//! Relationships that say when they hold are loaded in bulk, with the outcome of transactions.

use std::fmt::Write as _;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use retrograph_graph::apply::{ApplyObserver, Change};
use retrograph_graph::ids::Version;
use retrograph_graph::kv::MemoryStore;
use retrograph_graph::{Graph, GraphOptions, ImageMemory};
use retrograph_ingest::csv::CsvSource;
use retrograph_ingest::{ExistingSpace, LoadOptions};

use crate::load::support::{Watch, csv, query, run, write};

/// Ten kinds of nodes: some hold for a while, from some time on, or with a gap.
const NODES: [&str; 9] = [
    "UNWIND range(0, 3) AS id CREATE (:P {id: toString(id)}) VALID FROM date('2000-01-01')",
    "CREATE (:P {id: '4'}) VALID FROM date('2000-01-01') TO date('2015-01-01')",
    "CREATE (:P {id: '5'}) VALID FROM date('2008-01-01') TO date('2300-01-01')",
    "CREATE (:P {id: '6'})",
    "UNWIND range(7, 9) AS id CREATE (:P {id: toString(id)}) VALID FROM date('2000-01-01')",
    "MATCH (p:P {id: '7'}) SET p.name = 'Ana' VALID FROM date('2006-01-01')",
    "MATCH (p:P {id: '8'}) DELETE p VALID FROM date('2006-01-01') TO date('2007-01-01')",
    "MATCH (p:P {id: '9'}) SET p.name = 'Bo'",
    "CREATE CONSTRAINT FOR (p:P) REQUIRE p.id IS UNIQUE",
];

/// Counts bulk batches, which it is told of as such where there are no cached pages.
#[derive(Default)]
struct Batches(AtomicU64);

impl ApplyObserver for Batches {
    fn committed(&self, _: Version, _: &[Change<'_>]) {}

    fn ingested(&self, _: Version) {
        self.0.fetch_add(1, Ordering::Relaxed);
    }
}

/// A batch with periods of all kinds, one whose periods have no end, and one without any.
fn relationships() -> String {
    let mut text = ":START_ID(P),:END_ID(P),x:int,:VALID_FROM,:VALID_TO,:SOURCE\n".to_owned();
    let periods = [
        "2003-01-01,",
        "2009-01-01,",
        ",",
        "2001-01-01,2005-01-01",
        "2005-01-01,2010-01-01",
        "2010-01-01,2015-01-01",
        "2200-01-01,",
    ];
    for row in 0..30_000 {
        let (period, source) = match row / 10_000 {
            0 => (periods[row % 7], ["", "register"][row % 13 / 12]),
            1 => (periods[row % 7 % 3], ""),
            _ => (",", ""),
        };
        let [start, end] = [row % 10, row / 10 % 10];
        writeln!(text, "{start},{end},{row},{period},{source}").unwrap();
    }
    text
}

/// The lines that are rejected and the answers afterwards; and how many batches were loaded in bulk.
fn loaded(can_apply: bool, in_bulk: bool) -> (Vec<u64>, Vec<Vec<Vec<String>>>, u64) {
    let mut options = GraphOptions {
        can_apply: Some(Arc::new(move |_| can_apply)),
        ..GraphOptions::default()
    };
    options.page_cache.memory = ImageMemory::new(0);
    let graph = Graph::loopback(Arc::new(MemoryStore::new()), options).unwrap();
    NODES.iter().for_each(|text| run(&graph, text));
    let (folder, batches) = (tempfile::tempdir().unwrap(), Arc::new(Batches::default()));
    graph.observe(Arc::clone(&batches) as _);
    let path = write(folder.path(), "r.csv", relationships().as_bytes());
    let options = LoadOptions {
        batch_events: 10_000,
        rejects_max: None,
        in_bulk,
        existing: vec![ExistingSpace::parse("P.id").unwrap()],
        ..LoadOptions::new("j", "t")
    };
    let (mut source, mut watch) = (
        CsvSource::open(csv(&[], &[("R", &path)])).unwrap(),
        Watch::default(),
    );
    watch.load(&graph, &mut source, &options).unwrap();
    graph.verify().unwrap();
    let found = "MATCH (a)-[r]->(b) RETURN count(r), sum(r.x), sum(r.x * toInteger(a.id + b.id))";
    let years = [2002, 2006, 2009, 2014, 2016, 2250];
    let at = years.map(|year| format!("FOR VALID_TIME AS OF date('{year}-06-01') {found}"));
    let sources = "MATCH ()-[r]->() WHERE r.x < 500 CALL graph.history(r) YIELD source RETURN source, count(*)";
    let texts = at.iter().map(String::as_str).chain([found, sources]);
    (
        Vec::from_iter(watch.rejects.iter().map(|reject| reject.place.line)),
        texts.map(|text| query(&graph, text, None)).collect(),
        batches.0.load(Ordering::Relaxed),
    )
}

#[test]
fn bulk_batches_keep_and_reject_what_transactions_do() {
    let (rejected, answers, batches) = loaded(true, false);
    assert_eq!(batches, 0);
    for lines in [2..10_002, 10_002..20_002, 20_002..30_002] {
        let count = rejected.iter().filter(|line| lines.contains(*line)).count();
        assert!((2_000..8_000).contains(&count), "{count} of {lines:?}");
    }
    assert_eq!(loaded(true, true), (rejected.clone(), answers.clone(), 3));
    // Members of an earlier program take only the batch that states nothing.
    assert_eq!(loaded(false, true), (rejected, answers, 1));
}
