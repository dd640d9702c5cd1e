//! An export of the history has both time axes, and imports to an equal graph.

use std::fs::{self, File};
use std::sync::Arc;

use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use retrograph_engine::{AsOf, Collected, Engine, EngineSettings};
use retrograph_graph::Graph;
use retrograph_graph::ids::Version;
use retrograph_ingest::LoadOptions;
use retrograph_ingest::export::export_history;
use retrograph_ingest::jsonl::JsonLinesSource;

use crate::load::support::{Watch, query, write};

/// A write of any kind, to one of a few elements. Many of them fail, which changes nothing.
fn some_write(random: &mut ChaCha8Rng, number: u32) -> String {
    let years = [2000, 2005, 2010, 2200, 2300];
    let first = random.random_range(0..4);
    let (from, to) = (years[first], years[random.random_range(first + 1..5)]);
    let range = match random.random_bool(0.5) {
        true => format!("FROM '{from}-01-01' TO '{to}-01-01'"),
        false => format!("FROM '{from}-01-01'"),
    };
    let valid = if random.random_bool(0.7) {
        format!("VALID {range}")
    } else {
        String::new()
    };
    let [a, b] = [(); 2].map(|()| format!("k % 3 = {}", random.random_range(0..3)));
    match random.random_range(0..11) {
        0..=2 => format!("CREATE (:N {{k: {number}, v: 0}}) {valid}"),
        3 | 4 => format!(
            "MATCH (a:N WHERE a.{a}), (b:N WHERE b.{b}) LIMIT 1 CREATE (a)-[:R {{k: {number}}}]->(b) {valid}"
        ),
        5 => format!("MATCH (n:N WHERE n.{a}) SET n.v = n.v + 1 {valid}"),
        6 => format!("MATCH (n:N WHERE n.{a}) LIMIT 1 DETACH DELETE n {valid}"),
        7 => format!(
            "FOR VALID_TIME {range} MATCH (n:N WHERE n.{a})-[r]-() SET r.v = n.v, n.w = {number}"
        ),
        8 => format!("FOR VALID_TIME {range} MATCH (n:N WHERE n.{a}) DETACH DELETE n"),
        9 => format!("MATCH (n:N WHERE n.{a}) SET n:L{}", number % 2),
        _ => format!(
            "CALL () {{ FOR VALID_TIME ALL MATCH (n:N WHERE n.{a}) RETURN n LIMIT 1 }} CALL graph.extend(n, '{from}-01-01', null) YIELD id FINISH"
        ),
    }
}

/// What a graph knew at a time of all valid time.
fn known(graph: &Arc<Graph>, as_of: AsOf) -> Vec<Vec<String>> {
    let shown = "e.k, e.v, e.w, toString(valid_from()), toString(valid_to())";
    let mut rows = query(
        graph,
        &format!("FOR VALID_TIME ALL MATCH (e) RETURN e:L0, e:L1, {shown}"),
        Some(as_of),
    );
    rows.extend(query(
        graph,
        &format!("FOR VALID_TIME ALL MATCH ()-[e]->() RETURN {shown}"),
        Some(as_of),
    ));
    rows.sort();
    rows
}

fn load_history(path: &std::path::Path, stop_after: Option<u64>) -> Arc<Graph> {
    let (copy, options) = (
        Graph::in_memory().unwrap(),
        LoadOptions {
            history: true,
            ..LoadOptions::new("j", "t")
        },
    );
    loop {
        let mut watch = Watch {
            stop_after,
            ..Watch::default()
        };
        let loaded = watch.load(
            &copy,
            &mut JsonLinesSource::open(path, None).unwrap(),
            &options,
        );
        if loaded
            .unwrap_or_else(|error| panic!("{error}: {}", fs::read_to_string(path).unwrap()))
            .is_complete
        {
            return copy;
        }
    }
}

#[test]
fn a_copy_knew_at_each_time_what_its_graph_knew() {
    for seed in 0..40 {
        let mut random = ChaCha8Rng::seed_from_u64(seed);
        let (graph, engine) = (
            Graph::in_memory().unwrap(),
            Engine::new(EngineSettings::default()),
        );
        let mut done = Vec::new();
        for number in 0..25 {
            let text = some_write(&mut random, number);
            let ran = engine.run(
                &graph,
                &text,
                &Default::default(),
                &Default::default(),
                &mut Collected::default(),
            );
            assert!(
                !matches!(ran, Err(retrograph_engine::QueryError::Compile(_))),
                "{text}: {ran:?}"
            );
            done.extend(ran.is_ok().then_some(text));
        }
        graph.check_rows().unwrap();
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("history.jsonl");
        export_history(&graph.read_latest(), &mut File::create(&path).unwrap()).unwrap();
        let copy = load_history(&path, (seed % 4 == 0).then_some(3));
        for version in (1..=graph.latest().0).map(Version) {
            let at = AsOf::Time(graph.version_time(version).unwrap());
            assert_eq!(
                known(&copy, at),
                known(&graph, at),
                "seed {seed}, version {version}: {done:#?}"
            );
        }
    }
}

#[test]
fn a_history_keeps_the_periods_that_its_changes_state() {
    let folder = tempfile::tempdir().unwrap();
    let lines = br#"{"type":"node","id":"1","time":"2020-01-01T00:00Z","valid_from":"2019-01-01T00:00Z","properties":{"v":1}}
{"type":"node","id":"1","op":"update","time":"2021-01-01T00:00Z","valid_from":"2021-06-01T00:00Z","valid_to":"2022-01-01T00:00Z","properties":{"v":2}}"#;
    let graph = load_history(&write(folder.path(), "h.jsonl", lines), None);
    let text = "FOR VALID_TIME ALL MATCH (n) RETURN n.v ORDER BY valid_from()";
    assert_eq!(query(&graph, text, None).concat(), ["1", "2", "1"]);
}

#[test]
fn a_restart_removes_what_has_ended() {
    let folder = tempfile::tempdir().unwrap();
    let line = br#"{"type":"node","id":"1","valid_from":"2019-01-01T00:00Z","valid_to":"2020-01-01T00:00Z"}"#;
    let (path, graph) = (
        write(folder.path(), "a.jsonl", line),
        Graph::in_memory().unwrap(),
    );
    for restart in [false, true] {
        let options = LoadOptions {
            restart,
            ..LoadOptions::new("j", "t")
        };
        Watch::default()
            .load(
                &graph,
                &mut JsonLinesSource::open(&path, None).unwrap(),
                &options,
            )
            .unwrap();
    }
    assert_eq!(
        query(&graph, "FOR VALID_TIME ALL MATCH (n) RETURN count(*)", None),
        [["1"]]
    );
}
