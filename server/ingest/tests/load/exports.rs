//! What is exported comes back the same, or is refused.

use std::fs::{self, File};
use std::sync::Arc;

use retrograph_engine::AsOf;
use retrograph_graph::Graph;
use retrograph_graph::ids::Version;
use retrograph_ingest::csv::CsvSource;
use retrograph_ingest::jsonl::JsonLinesSource;
use retrograph_ingest::{LoadOptions, export};

use crate::load::support::{Watch, csv, one, query, run, write};

fn from_lines(graph: &Arc<Graph>, history: bool) -> Arc<Graph> {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("graph.jsonl");
    let mut file = File::create(&path).unwrap();
    let read = graph.read_latest();
    match history {
        true => export::export_history(&read, &mut file),
        false => export::export_jsonl(&read, &mut file),
    }
    .unwrap();
    let copy = Graph::in_memory().unwrap();
    let options = LoadOptions {
        history,
        ..LoadOptions::new("j", "t")
    };
    let mut source = JsonLinesSource::open(&path, None).unwrap();
    let loaded = Watch::default().load(&copy, &mut source, &options);
    loaded.unwrap_or_else(|error| panic!("{error}: {}", fs::read_to_string(&path).unwrap()));
    copy
}

fn from_csv(graph: &Arc<Graph>, formulas: export::Formulas) -> Result<Arc<Graph>, String> {
    let folder = tempfile::tempdir().unwrap();
    let read = graph.read_latest();
    let report =
        export::export_csv(&read, folder.path(), formulas).map_err(|error| error.to_string())?;
    let written = fs::read_to_string(folder.path().join("nodes.csv")).unwrap();
    assert_eq!(written.contains(",="), report.formulas > 0, "{written}");
    assert!(report.formulas == 0 || formulas == export::Formulas::Counted);
    let (nodes, relationships) = (
        folder.path().join("nodes.csv"),
        folder.path().join("relationships.csv"),
    );
    let copy = Graph::in_memory().unwrap();
    let mut source = CsvSource::open(csv(&[("", &nodes)], &[("", &relationships)]))
        .map_err(|error| format!("the export is not read: {error}"))?;
    Watch::default()
        .load(&copy, &mut source, &LoadOptions::new("j", "t"))
        .map_err(|error| format!("the export is not loaded: {error}"))?;
    Ok(copy)
}

/// Every element with its labels or type and its properties.
fn everything(graph: &Arc<Graph>, as_of: Option<AsOf>) -> Vec<Vec<String>> {
    let nodes = "MATCH (e) RETURN labels(e) AS names, properties(e) AS p";
    let links = "MATCH (a)-[e]->(b) RETURN type(e) AS names, properties(e) AS p, properties(a) AS a, properties(b) AS b";
    let mut rows = query(graph, nodes, as_of);
    rows.extend(query(graph, links, as_of));
    rows.sort();
    rows
}

#[test]
fn every_value_comes_back_from_json_lines_as_it_was() {
    let graph = Graph::in_memory().unwrap();
    run(
        &graph,
        "CREATE (a:P:Q {f: -953808.5579095037, n: 0.0/0.0, i: 1/0.0, z: -0.0, b: true, l: ['a', '', 'b'], e: [''], \
         o: [], `a b:int`: 9223372036854775807, d: date('2020-02-29'), t: time('12:00+01:00'), \
         u: duration('P1M2DT3.000000001S'), p: point({longitude: 1.5, latitude: 2}), \
         v: vector([1.5, 2.25, 0.1], 3, FLOAT32), w: vector([0.1], 1, FLOAT64)})-[:`R S` {x: 5e-324}]->(:`A;B`)",
    );
    let copy = from_lines(&graph, false);
    assert_eq!(everything(&copy, None), everything(&graph, None));
    let same = "MATCH (a:P) RETURN a.v = vector([1.5, 2.25, 0.1], 3, FLOAT32), a.w = vector([0.1], 1, FLOAT64)";
    assert_eq!(query(&copy, same, None), [["true", "true"]]);
}

#[test]
fn a_csv_export_comes_back_the_same_or_is_refused() {
    for (create, is_held) in [
        (
            "(:P:Q {s: 'x, \"y\"', e: '', i: -7, f: 0.5, n: 0.0/0.0, d: date('2020-02-29'), l: [1, 2]}), (:P {s: 'line\nbreak'})",
            true,
        ),
        (
            "(:P {l: ['a', '', 'b', '']}), (:P {l: []}), (:P {l: ['', '']})",
            true,
        ),
        ("(:P {l: [1, 2]}), (:P {l: []})", true),
        ("(:P {l: ['[a]']}), (:P {l: ['{a', 'b}']})", true),
        (
            "(:P {s: '=1+1', l: ['-a', 'b']}), (:P {s: \"'x\", l: ['[a]']}), (:P {s: \"'=1\"})",
            true,
        ),
        (
            "(:P {s: '\\\\N'}), (:P {s: ' \"a\" '}), (:P {s: ' '}), (:P {s: 'a\r'}), (:P {l: ['\\\\N']})",
            true,
        ),
        (
            "(:P {p: point({x: 1, y: 2.5}), q: point({longitude: 1, latitude: 2, height: 3})})",
            true,
        ),
        (
            "(:P {v: vector([1.5, 0.1], 2, FLOAT32), w: vector([0.1], 1, FLOAT64)})",
            true,
        ),
        (
            "(:P {t: datetime('2020-07-01T00:00[Europe/Berlin]'), u: duration('P1M-2DT3.5S')})",
            true,
        ),
        (
            "(:P {`a:b`: 1, `c{d}`: 'x', `http://e.org/f`: 2})-[:`A B` {w: 1.0}]->(:`Q R`)",
            true,
        ),
        ("(:P {l: ['']})", false),
        ("(:P {l: ['a;b']})", false),
        ("(:P {a: 1}), (:P {a: 'x'})", false),
        ("(:`A;B`)", false),
        ("(:` A`)", false),
        ("(:`:A`)", false),
        ("(:P {` a`: 1})", false),
        ("(:P {`:ID`: 1})", false),
    ] {
        let graph = Graph::in_memory().unwrap();
        run(&graph, &format!("CREATE {create}"));
        for formulas in [export::Formulas::Counted, export::Formulas::Marked] {
            match from_csv(&graph, formulas) {
                Ok(copy) => {
                    assert!(is_held, "{create}");
                    assert_eq!(
                        everything(&copy, None),
                        everything(&graph, None),
                        "{create}"
                    );
                }
                Err(error) => {
                    assert!(
                        !is_held && error.contains("CSV cannot hold"),
                        "{create}: {error}"
                    );
                }
            }
        }
    }
}

#[test]
fn a_list_of_several_types_comes_back_from_json_lines_and_is_refused_by_csv() {
    for list in ["[2.5,1]", r#"["a",1,true]"#] {
        let folder = tempfile::tempdir().unwrap();
        let line = format!(r#"{{"type":"node","id":"1","properties":{{"l":{list}}}}}"#);
        let path = write(folder.path(), "g.jsonl", line.as_bytes());
        let graph = Graph::in_memory().unwrap();
        let mut source = JsonLinesSource::open(&path, None).unwrap();
        Watch::default()
            .load(&graph, &mut source, &LoadOptions::new("j", "t"))
            .unwrap();
        let copy = from_lines(&graph, false);
        assert_eq!(everything(&copy, None), everything(&graph, None), "{list}");
        let error = from_csv(&graph, export::Formulas::Counted).err().unwrap();
        assert!(
            error.contains("`l`") && error.contains("several types"),
            "{error}"
        );
    }
}

/// The statements that make constraints and indexes.
fn schema(graph: &Arc<Graph>) -> Vec<Vec<String>> {
    let mut all = query(
        graph,
        "SHOW CONSTRAINTS YIELD createStatement RETURN createStatement",
        None,
    );
    let indexes = "SHOW INDEXES YIELD createStatement RETURN createStatement";
    all.extend(query(graph, indexes, None));
    all
}

#[test]
fn constraints_and_indexes_come_back_with_the_data() {
    let graph = Graph::in_memory().unwrap();
    run(
        &graph,
        "CREATE (:P {id: 1, name: 'a'})-[:K {since: 2}]->(:P {id: 2, name: 'b'})",
    );
    for statement in [
        "CREATE CONSTRAINT one FOR (p:P) REQUIRE p.id IS UNIQUE",
        "CREATE CONSTRAINT `two words` FOR (p:P) REQUIRE p.name IS NOT NULL",
        "CREATE CONSTRAINT typed FOR (p:P) REQUIRE p.id IS :: INTEGER",
        "CREATE INDEX since FOR ()-[k:K]-() ON (k.since)",
        "CREATE TEXT INDEX names FOR (p:P) ON (p.name)",
        "CREATE FULLTEXT INDEX words FOR (p:P) ON EACH [p.name]",
    ] {
        run(&graph, statement);
    }
    for history in [false, true] {
        let copy = from_lines(&graph, history);
        assert_eq!(schema(&copy), schema(&graph), "history: {history}");
        assert_eq!(everything(&copy, None), everything(&graph, None));
    }
}

#[test]
fn a_statement_in_a_file_of_data_makes_schema_and_nothing_else() {
    let folder = tempfile::tempdir().unwrap();
    let lines = br#"{"type":"node","id":"1","labels":["P"]}
{"type":"schema","statement":"MATCH (n) DETACH DELETE n"}
{"type":"schema","statement":"CREATE CONSTRAINT"}
{"type":"schema","statement":"CREATE INDEX a FOR (p:P) ON (p.a)"}
{"type":"schema","statement":"CREATE INDEX a FOR (p:P) ON (p.b)"}
"#;
    let path = write(folder.path(), "g.jsonl", lines);
    let graph = Graph::in_memory().unwrap();
    let options = LoadOptions {
        rejects_max: None,
        ..LoadOptions::new("j", "t")
    };
    let mut watch = Watch::default();
    let mut source = JsonLinesSource::open(&path, None).unwrap();
    let report = watch.load(&graph, &mut source, &options).unwrap();
    let places: Vec<u64> = watch
        .rejects
        .iter()
        .map(|reject| reject.place.line)
        .collect();
    assert_eq!((places, report.schema_created), (vec![2, 3, 5], 1));
    assert_eq!(one(&graph, "MATCH (n) RETURN count(n)"), "1");
}

#[test]
fn a_history_comes_back_version_by_version() {
    let graph = Graph::in_memory().unwrap();
    for statement in [
        "CREATE (:P {id: 1})-[:K {n: 1}]->(:P {id: 2}), (:P {id: 3})",
        "MATCH (a:P {id: 1}), (b:P {id: 2}) CREATE (a)-[:K {n: 2}]->(b)",
        "MATCH (a:P {id: 1}) SET a:Q, a.name = 'x' REMOVE a:P",
        "MATCH ()-[k:K {n: 1}]->() SET k.n = 5, k.m = 'm'",
        "MATCH ()-[k:K {n: 2}]->() DELETE k",
        "MATCH (b:P {id: 2}) DETACH DELETE b",
        "CREATE (:P {id: 4})",
    ] {
        run(&graph, statement);
    }
    let copy = from_lines(&graph, true);
    assert_eq!(copy.latest(), graph.latest());
    for version in 1..=graph.latest().0 {
        let version = Version(version);
        assert_eq!(
            copy.version_time(version).unwrap(),
            graph.version_time(version).unwrap()
        );
        let as_of = Some(AsOf::Version(version));
        assert_eq!(
            everything(&copy, as_of),
            everything(&graph, as_of),
            "{version}"
        );
    }
}

#[test]
fn an_export_is_the_same_from_rows_as_from_any_other_view() {
    let lines = |read: &retrograph_graph::GraphRead| {
        let mut lines = Vec::new();
        export::export_jsonl(read, &mut lines).unwrap();
        String::from_utf8(lines).unwrap()
    };
    let graph = Graph::in_memory().unwrap();
    let mut exports = vec![String::new()];
    for statement in [
        "UNWIND range(1, 4200) AS i CREATE (:P {i: i})-[:K {i: i}]->(:Q)",
        "MATCH (p:P)-[k]->() WHERE p.i % 3 = 0 SET p:R, k.i = null",
        "MATCH (p:P) WHERE p.i % 5 = 0 DETACH DELETE p",
        "CREATE (:Former) VALID FROM date('2001-01-01') TO date('2002-01-01')",
    ] {
        run(&graph, statement);
        exports.push(lines(
            &graph.begin(retrograph_graph::Isolation::Snapshot).read(),
        ));
        for (version, then) in (0..).zip(&exports) {
            let read = graph.read_latest().at(Version(version)).unwrap();
            assert!(lines(&read) == *then, "{version} behind {statement}");
        }
    }
    assert_eq!(exports[4].lines().count(), 4200 * 3 - 840 * 2);
}
