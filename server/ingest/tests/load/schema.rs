//! Constraints and indexes that come with an import.

use std::fmt::Write as _;
use std::path::Path;
use std::sync::Arc;

use retrograph_graph::Graph;
use retrograph_ingest::csv::{CsvOptions, CsvSource};
use retrograph_ingest::{LoadOptions, LoadReport};

use crate::load::support::{Watch, csv, one, query, run, write};

const SCRIPT: &str = "// People; one of each.
CREATE CONSTRAINT one FOR (p:P)
  REQUIRE p.number IS UNIQUE;

create index FOR (p:P) ON (p.name);CREATE LOOKUP INDEX labels FOR (n) ON EACH labels(n);
CREATE FULLTEXT INDEX `größe;` FOR (p:P) ON EACH [p.name];
CREATE INDEX IF NOT EXISTS FOR (p:P) ON (p.name);
";

/// Loads so many people, of whom the eighth has the number of the seventh, behind a script.
fn load(
    graph: &Arc<Graph>,
    (script, rows): (&[u8], usize),
    watch: &mut Watch,
    restart: bool,
) -> LoadReport {
    let folder = tempfile::tempdir().unwrap();
    let mut people = ":ID,number:int,name\n".to_owned();
    for row in 0..rows {
        writeln!(people, "{row},{},n{row}", row - usize::from(row == 7)).unwrap();
    }
    let people = write(folder.path(), "p.csv", people.as_bytes());
    let options = CsvOptions {
        schema: Some(write(folder.path(), "s.cypher", script)),
        ..csv(&[("P", &people)], &[])
    };
    let mut source = CsvSource::open(options).unwrap();
    let options = LoadOptions {
        rejects_max: None,
        restart,
        ..LoadOptions::new("j", "t")
    };
    watch.load(graph, &mut source, &options).unwrap()
}

fn rejected_lines(watch: &Watch) -> Vec<(&str, u64)> {
    let places = watch.rejects.iter().map(|reject| &reject.place);
    let name = |file| Path::new(file).file_name().unwrap().to_str().unwrap();
    places.map(|at| (name(&*at.file), at.line)).collect()
}

#[test]
fn they_hold_for_the_rows_and_answer_behind_them() {
    for rows in [10, 10_500] {
        let (graph, mut watch) = (Graph::in_memory().unwrap(), Watch::default());
        let report = load(&graph, (SCRIPT.as_bytes(), rows), &mut watch, false);
        assert_eq!(
            (report.schema_created, report.nodes_created),
            (3, rows as u64 - 1)
        );
        assert_eq!(rejected_lines(&watch), [("p.csv", 9)]);
        let found =
            "CALL db.index.fulltext.queryNodes('größe;', 'n9') YIELD node RETURN node.number";
        assert_eq!(query(&graph, found, None), [["9"]]);
        assert_eq!(one(&graph, "MATCH (p:P {name: 'n8'}) RETURN p.number"), "8");
    }
}

#[test]
fn a_job_goes_on_behind_each_of_them_however_the_file_is_saved_meanwhile() {
    let utf16 = "\u{feff}".encode_utf16().chain(SCRIPT.encode_utf16());
    let forms = [
        SCRIPT.replace('\n', "\r\n").into_bytes(),
        format!("\u{feff}{}", SCRIPT.replace('\n', "\r")).into_bytes(),
        utf16.flat_map(u16::to_le_bytes).collect(),
    ];
    for (commits, saved) in (1..=5).zip(forms.iter().cycle()) {
        let graph = Graph::in_memory().unwrap();
        let mut watch = Watch {
            stop_after: Some(commits),
            ..Watch::default()
        };
        let first = load(&graph, (SCRIPT.as_bytes(), 10), &mut watch, false);
        let rest = load(&graph, (saved, 10), &mut Watch::default(), false);
        assert_eq!((rest.events_resumed, rest.nodes_created), (commits, 9));
        assert_eq!(first.schema_created + rest.schema_created, 3);
    }
}

#[test]
fn what_is_there_already_is_no_reject_and_what_only_has_its_name_is() {
    let graph = Graph::in_memory().unwrap();
    load(&graph, (SCRIPT.as_bytes(), 5), &mut Watch::default(), false);
    let mut watch = Watch::default();
    let report = load(&graph, (SCRIPT.as_bytes(), 5), &mut watch, true);
    assert_eq!((report.schema_created, rejected_lines(&watch)), (0, vec![]));

    run(&graph, "CREATE (:Q)");
    let others = "CREATE CONSTRAINT one FOR (p:P) REQUIRE p.number IS NOT NULL;\r
        CREATE CONSTRAINT two FOR (p:P) REQUIRE p.number IS UNIQUE;\r\r
        CREATE FULLTEXT INDEX `größe;` FOR (p:P) ON EACH [p.name, p.city];
        MATCH (n) DETACH DELETE n; CREATE INDEX";
    load(&graph, (others.as_bytes(), 5), &mut watch, true);
    assert_eq!(
        rejected_lines(&watch),
        [1, 2, 4, 5, 5].map(|line| ("s.cypher", line))
    );
    assert_eq!(one(&graph, "MATCH (n) RETURN count(n)"), "6");
}

#[test]
fn a_file_of_something_else_is_one_reject_with_a_short_reason() {
    let (graph, mut watch) = (Graph::in_memory().unwrap(), Watch::default());
    load(
        &graph,
        ("1,Zoë\n".repeat(9_000).as_bytes(), 1),
        &mut watch,
        false,
    );
    assert_eq!(rejected_lines(&watch), [("s.cypher", 1)]);
    assert!(watch.rejects[0].reason.len() < 1_000);
}

#[test]
fn a_file_that_cannot_be_read_is_named_before_anything_is_loaded() {
    let folder = tempfile::tempdir().unwrap();
    let people = write(folder.path(), "p.csv", b":ID\n1\n");
    for (script, cause) in [
        (None, "s.cypher"),
        (
            Some(b"\nCREATE INDEX \xE4".to_vec()),
            "line 2 is not in UTF-8",
        ),
        (Some(vec![b' '; (16 << 20) + 1]), "more than 16777216 bytes"),
    ] {
        let path = folder.path().join("s.cypher");
        _ = script.inspect(|script| std::fs::write(&path, script).unwrap());
        let options = CsvOptions {
            schema: Some(path),
            ..csv(&[("P", &people)], &[])
        };
        let error = CsvSource::open(options).err().unwrap().to_string();
        assert!(error.contains(cause), "{error}");
    }
}
