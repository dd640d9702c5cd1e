//! The documented predicates select from an export what the graph answers, on both time axes.

use std::sync::Arc;

use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use retrograph_cold::{Content, ExportError};
use retrograph_graph::ids::{KeyId, SystemTime, Version};
use retrograph_graph::value::Value;
use retrograph_graph::{Graph, GraphRead};

use crate::support::{Exported, Record, number, run, some_write};

/// The elements of a view, in the form of [`shown`].
fn state(read: &GraphRead) -> Vec<String> {
    let (catalog, mut all) = (read.catalog(), Vec::new());
    let values = |properties: Vec<(KeyId, Value)>| {
        ["k", "v"].map(|name| {
            properties.iter().find_map(|(key, value)| match value {
                Value::Int(value) if catalog.key_name(*key).as_deref() == Some(name) => {
                    Some(*value)
                }
                _ => None,
            })
        })
    };
    let passed = read.pass_nodes::<ExportError>(|id, data| {
        let mut labels = Vec::from_iter(
            data.labels()
                .into_iter()
                .filter_map(|label| catalog.label_name(label)),
        );
        labels.sort();
        all.push(format!(
            "{} {labels:?} {:?}",
            id.0,
            values(data.properties()?)
        ));
        Ok(())
    });
    passed.unwrap();
    let passed = read.pass_relationships::<ExportError>(|data| {
        let ends = [data.start().0, data.end().0];
        all.push(format!(
            "{} {ends:?} {:?}",
            data.id().0,
            values(data.properties()?)
        ));
        Ok(())
    });
    passed.unwrap();
    all.sort();
    all
}

fn shown<'r>(records: impl Iterator<Item = &'r Record>) -> Vec<String> {
    let mut all = Vec::from_iter(records.map(|record| {
        let shape = match record.get("labels") {
            Some(labels) => labels.to_string(),
            None => format!(
                "{:?}",
                ["src", "dst"].map(|end| number(record, end).unwrap())
            ),
        };
        let values = ["k_integer", "v_integer"].map(|column| number(record, column));
        format!("{} {shape} {values:?}", number(record, "id").unwrap())
    }));
    all.sort();
    all
}

fn is_within(record: &Record, [from, to]: [&str; 2], point: i64) -> bool {
    number(record, from).unwrap() <= point && number(record, to).is_none_or(|to| point < to)
}

/// The predicate of `docs/reference/parquet.md`.
fn holds(record: &Record, commits: &[Record], version: i64, instant: i64) -> bool {
    let versions = ["from_version", "to_version"];
    if record.contains_key("valid_from") {
        return is_within(record, versions, version)
            && is_within(record, ["valid_from", "valid_to"], instant);
    }
    let then = commits
        .iter()
        .rfind(|commit| number(commit, "time").unwrap() <= instant);
    then.is_some_and(|commit| {
        is_within(
            record,
            versions,
            version.min(number(commit, "version").unwrap()),
        )
    })
}

fn elements(exported: &Exported) -> Vec<Record> {
    [exported.records("nodes"), exported.records("relationships")].concat()
}

/// Instants between the stated years and at every commit, as far as the graph can still answer for them.
fn instants(graph: &Arc<Graph>) -> Vec<SystemTime> {
    let time = |version| graph.version_time(Version(version)).unwrap();
    let years = [1990, 2003, 2007, 2015, 2100, 2250, 2400]
        .map(|year: i64| SystemTime((year - 1970) * 31_556_952_000_000));
    let mut all = Vec::from_iter((1..=graph.latest().0).map(time).chain(years));
    all.retain(|instant| graph.horizon() == Version(0) || *instant >= time(graph.horizon().0));
    all
}

#[test]
fn an_export_answers_as_its_graph_does_at_every_version_and_instant() {
    let (mut stated, mut ended) = (0, 0);
    for seed in 0..60 {
        let (mut random, graph) = (ChaCha8Rng::seed_from_u64(seed), Graph::in_memory().unwrap());
        let mut done = vec!["CREATE (:N {k: 0, v: 0})".to_owned()];
        run(&graph, &done[0]).unwrap();
        for k in 1..30 {
            let text = some_write(&mut random, k, seed % 4 > 0);
            done.extend(run(&graph, &text).is_ok().then_some(text));
        }
        let last = random.random_range(graph.latest().0.div_ceil(2)..=graph.latest().0);
        if seed % 3 == 0 {
            graph
                .retain_from(Version(random.random_range(1..=last)))
                .unwrap();
            graph.sweep(&|| seed % 2 == 0).unwrap();
        }
        let read = graph.read_at(Version(last)).unwrap();
        let history = Exported::of(read.clone(), Content::History);
        let (rows, commits) = (elements(&history), history.records("commits"));
        let times = elements(&Exported::of(read.clone(), Content::Times));
        assert_eq!(history.listing.oldest_version, graph.horizon().0);
        assert_eq!(
            number(commits.last().unwrap(), "version"),
            Some(last as i64)
        );
        for instant in instants(&graph) {
            for version in graph.horizon().0..=last {
                let expected = state(
                    &read
                        .at(Version(version))
                        .unwrap()
                        .valid_at(instant)
                        .unwrap(),
                );
                let found = shown(
                    rows.iter()
                        .filter(|row| holds(row, &commits, version as i64, instant.0)),
                );
                assert_eq!(
                    found, expected,
                    "seed {seed}, version {version}, {instant:?}: {done:#?}"
                );
            }
            let found = shown(
                times
                    .iter()
                    .filter(|row| holds(row, &[], last as i64, instant.0)),
            );
            assert_eq!(
                found,
                state(&read.valid_at(instant).unwrap()),
                "seed {seed}, {instant:?}: {done:#?}"
            );
        }
        assert_eq!(
            shown(elements(&Exported::of(read.clone(), Content::State)).iter()),
            state(&read)
        );
        stated += rows
            .iter()
            .filter(|row| row.contains_key("valid_from"))
            .count();
        ended += rows
            .iter()
            .filter(|row| row.contains_key("to_version"))
            .count();
    }
    assert!(
        stated > 200 && ended > 200,
        "the writes cover too little: {stated}, {ended}"
    );
}

#[test]
fn rows_grow_with_the_corrections_of_an_element_and_no_faster() {
    let graph = Graph::in_memory().unwrap();
    run(&graph, "CREATE (:N {v: 0}) VALID FROM '1000-01-01'").unwrap();
    for year in 1001..=1200 {
        run(
            &graph,
            &format!("MATCH (n) SET n.v = {year} VALID FROM '{year}-01-01'"),
        )
        .unwrap();
    }
    // Each correction ends one row, and begins one for the time before it and one for the time after it.
    assert_eq!(
        Exported::of(graph.read_latest(), Content::History)
            .listing
            .files[0]
            .rows,
        1 + 2 * 200
    );
}
