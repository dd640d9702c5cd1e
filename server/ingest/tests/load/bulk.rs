//! Bulk batches, each of which is filled while the one before is committed, and read in pieces.

use std::fmt::Write as _;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use retrograph_graph::ids::Version;
use retrograph_graph::{Graph, Reads};
use retrograph_ingest::csv::{CsvOptions, CsvSource};
use retrograph_ingest::{
    Event, LoadError, LoadOptions, LoadReport, Observer, Progress, Reject, Source, SourceError,
    load,
};

use crate::load::support::{Watch, csv, one, run, write};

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
fn the_unique_values_of_the_rest_of_a_file_are_not_looked_up_one_by_one() {
    let [whole, with_rest] = [BATCH, BATCH + 3_000].map(|count| {
        let graph = Graph::in_memory().unwrap();
        run(
            &graph,
            "CREATE CONSTRAINT FOR (p:P) REQUIRE p.number IS UNIQUE",
        );
        let before = Reads::of_thread().rows;
        let (report, _) = load_people(&graph, 0..count);
        assert_eq!(report.unwrap().nodes_created, count);
        Reads::of_thread().rows - before
    });
    assert!(whole > 0 && with_rest < whole + 300, "{whole} {with_rest}");
}

#[test]
fn each_commit_is_told_once_it_is_there_whatever_comes_last() {
    for count in [3 * BATCH, 2 * BATCH + 500, 2 * BATCH + 5] {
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

/// People, of whom some have no age that can be read, and whom they know. A column of sources, if there is one, is empty but in the last row.
fn people_and_friends(folder: &Path, source: Option<&str>) -> CsvOptions {
    let mut people = "id:ID,age:int,:LABEL\n".to_owned();
    let mut knows = format!(
        ":START_ID,since:int,:END_ID{}\n",
        source.map_or("", |_| ",:SOURCE")
    );
    let count = 3 * BATCH;
    for id in 0..count {
        let age = if id % 7_000 == 6_999 { "old" } else { "40" };
        writeln!(people, "{id},{age},{}", ["", "A", "A;B"][id as usize % 3]).unwrap();
        let said = source.map(|source| format!(",{}", if id + 1 == count { source } else { "" }));
        writeln!(
            knows,
            "{id},{},{}{}",
            id % 50,
            id / 2,
            said.unwrap_or_default()
        )
        .unwrap();
    }
    let people = write(folder, "p.csv", people.as_bytes());
    let knows = write(folder, "k.csv", knows.as_bytes());
    csv(&[("P", &people)], &[("KNOWS", &knows)])
}

/// Batches of two pieces and a half, of which the second has nodes and relationships.
fn in_pieces() -> LoadOptions {
    LoadOptions {
        batch_events: 25_000,
        rejects_max: None,
        ..LoadOptions::new("j", "t")
    }
}

/// What each commit has made, and how far it says that the job has come.
fn commits(graph: &Arc<Graph>) -> Vec<String> {
    let of = |version| {
        let header = graph.commit_header(Version(version)).unwrap().unwrap();
        format!(
            "{:?} {:?}",
            header.job,
            graph.effects(Version(version)).unwrap()
        )
    };
    (1..=graph.latest().0).map(of).collect()
}

#[test]
fn batches_that_are_read_in_pieces_make_the_commits_of_whole_ones() {
    let folder = tempfile::tempdir().unwrap();
    for in_bulk in [true, false] {
        let options = LoadOptions {
            in_bulk,
            ..in_pieces()
        };
        let loaded = |is_whole| {
            let mut source = CsvSource::open(people_and_friends(folder.path(), None)).unwrap();
            assert!(source.only_creates());
            let (graph, mut watch) = (Graph::in_memory().unwrap(), Watch::default());
            let report = match is_whole {
                true => watch.load(
                    &graph,
                    &mut Faulty {
                        files: source,
                        events_left: u64::MAX,
                        only_creates: false,
                    },
                    &options,
                ),
                false => watch.load(&graph, &mut source, &options),
            };
            assert_eq!(report.unwrap().commits, 3);
            graph.verify().unwrap();
            (commits(&graph), watch.rejects)
        };
        assert!(loaded(false) == loaded(true));
    }
}

#[test]
fn what_a_late_row_of_a_batch_states_is_kept() {
    let folder = tempfile::tempdir().unwrap();
    let mut source = CsvSource::open(people_and_friends(folder.path(), Some("a letter"))).unwrap();
    let options = LoadOptions {
        batch_events: 100_000,
        ..in_pieces()
    };
    let graph = Graph::in_memory().unwrap();
    Watch::default()
        .load(&graph, &mut source, &options)
        .unwrap();
    let stated = "MATCH ({id: '29999'})-[k]->() CALL graph.history(k) YIELD source RETURN source";
    assert_eq!(one(&graph, stated), "a letter");
}

/// Files that fail behind some events, and need not tell that they only create.
struct Faulty {
    files: CsvSource,
    events_left: u64,
    only_creates: bool,
}

impl Source for Faulty {
    fn describe(&self) -> String {
        self.files.describe()
    }

    fn fingerprint(&self) -> String {
        self.files.fingerprint()
    }

    fn next(&mut self) -> Result<Option<Event>, SourceError> {
        self.events_left = self
            .events_left
            .checked_sub(1)
            .ok_or_else(|| SourceError::Command {
                command: "reading".to_owned(),
                message: "the disk is gone".to_owned(),
            })?;
        self.files.next()
    }

    fn progress(&self) -> Progress {
        self.files.progress()
    }

    fn for_reading_ahead(&mut self) -> Option<&mut (dyn Source + Send)> {
        Some(self)
    }

    fn only_creates(&self) -> bool {
        self.only_creates
    }
}

#[test]
fn a_batch_of_which_only_some_pieces_could_be_read_leaves_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let open = || CsvSource::open(people_and_friends(folder.path(), None)).unwrap();
    let sums = "MATCH (p:P) OPTIONAL MATCH (p)-[k]->(q) RETURN [count(p), sum(k.since), sum(toInteger(q.id))]";
    let whole = Graph::in_memory().unwrap();
    let rejects = Watch::default()
        .load(&whole, &mut open(), &in_pieces())
        .unwrap()
        .rejects;
    for (events_left, in_bulk, kept) in [(21_000, true, 0), (46_000, true, 1), (46_000, false, 1)] {
        let (graph, options) = (
            Graph::in_memory().unwrap(),
            LoadOptions {
                in_bulk,
                ..in_pieces()
            },
        );
        let failed = Watch::default().load(
            &graph,
            &mut Faulty {
                files: open(),
                events_left,
                only_creates: true,
            },
            &options,
        );
        assert!(matches!(failed, Err(LoadError::Source(_))), "{failed:?}");
        assert_eq!(graph.latest(), Version(kept));
        let resumed = Watch::default()
            .load(&graph, &mut open(), &options)
            .unwrap();
        assert_eq!(
            (resumed.events_resumed, resumed.rejects),
            (kept * 25_000, rejects)
        );
        assert_eq!(one(&graph, sums), one(&whole, sums));
    }
}

#[test]
fn a_load_that_is_stopped_ends_behind_a_whole_batch() {
    let folder = tempfile::tempdir().unwrap();
    let mut source = CsvSource::open(people_and_friends(folder.path(), None)).unwrap();
    let (graph, mut watch) = (Graph::in_memory().unwrap(), Watch::default());
    *watch.stop.get_mut() = true;
    let report = watch.load(&graph, &mut source, &in_pieces()).unwrap();
    assert_eq!((report.is_complete, report.commits), (false, 1));
    assert_eq!(report.nodes_created + report.rejects, 25_000);
    assert_eq!(
        one(&graph, "MATCH (p) RETURN count(p)"),
        report.nodes_created.to_string()
    );
}
