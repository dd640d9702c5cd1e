//! Damaged files and absent stores fail what needs them, and nothing else.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use retrograph_cold::tier::{CacheSettings, ColdStore, TierError};
use retrograph_graph::Graph;
use retrograph_graph::cold::ColdTable;
use retrograph_graph::ids::Version;
use retrograph_graph::kv::MemoryStore;
use retrograph_graph::replicate::{Loopback, Replicate as _};
use retrograph_objects::Credentials;
use retrograph_server::ColdTier as _;
use retrograph_testing::object_store::ObjectStore;

use super::{Tiered, options, rows};
use crate::support::run;

pub(super) const PAST: &str = "AS OF VERSION 1 MATCH (a:N)-[r]->(b) RETURN a.v, r.v, b.v";

/// Writes three versions, and returns the answer to [`PAST`].
pub(super) fn fill(tiered: &Tiered) -> Vec<String> {
    for text in [
        "UNWIND range(1, 50) AS i CREATE (:N {v: i})-[:R {v: i}]->(:M {v: i})",
        "MATCH (n:N) WHERE n.v % 2 = 0 DETACH DELETE n",
        "MATCH (n:M) SET n.v = 0",
    ] {
        run(&tiered.graph, text).unwrap();
    }
    rows(&tiered.graph, PAST).unwrap()
}

#[test]
fn a_missing_damaged_or_swapped_file_fails_the_query_with_its_name() {
    let tiered = Tiered::uncached();
    let expected = fill(&tiered);
    tiered.move_all();
    let other = fs::read(tiered.path(&tiered.files(ColdTable::Commits)[0])).unwrap();
    for (table, text) in [
        (
            ColdTable::Nodes,
            "AS OF VERSION 1 MATCH (n) WHERE n.v = 1 RETURN n LIMIT 1",
        ),
        (ColdTable::Relationships, PAST),
        (
            ColdTable::Adjacency,
            "AS OF VERSION 1 MATCH (n:M) RETURN COUNT { (n)--() }",
        ),
        (
            ColdTable::Index,
            "AS OF VERSION 1 MATCH (n:N) RETURN n LIMIT 1",
        ),
    ] {
        let file = &tiered.files(table)[0];
        let (path, bytes) = (tiered.path(file), fs::read(tiered.path(file)).unwrap());
        let flipped = |at: usize| {
            let mut bytes = bytes.clone();
            bytes[at] ^= 1;
            Some(bytes)
        };
        let mut same_size = other.clone();
        same_size.resize(bytes.len(), 0);
        for wrong in [
            None,
            flipped(20),
            flipped(bytes.len() - 20),
            Some(bytes[..10].to_vec()),
            Some(other.clone()),
            Some(same_size),
        ] {
            match wrong {
                Some(wrong) => fs::write(&path, wrong).unwrap(),
                None => fs::remove_file(&path).unwrap(),
            }
            assert!(tiered.cold.read_back(file, &mut |_| ()).is_err());
            let error = rows(&tiered.graph, text).expect_err(text);
            assert!(
                error.to_string().contains(&*file.name) && !error.code().is_transient(),
                "{text}: {error}"
            );
            assert!(
                tiered
                    .graph
                    .verify()
                    .unwrap_err()
                    .to_string()
                    .contains(&*file.name)
            );
        }
        fs::write(&path, bytes).unwrap();
    }
    assert_eq!(rows(&tiered.graph, PAST).unwrap(), expected);
}

#[test]
fn commits_and_hot_reads_never_ask_for_a_cold_file() {
    let mut tiered = Tiered::uncached();
    fill(&tiered);
    run(
        &tiered.graph,
        "CREATE (:Lease {fee: 1}) VALID FROM '2020-01-01'",
    )
    .unwrap();
    run(
        &tiered.graph,
        "MATCH (l:Lease) SET l.fee = 2 VALID FROM '2021-01-01'",
    )
    .unwrap();
    tiered.move_all();
    let before = tiered.cold.statistics().requests;
    for has_pages in [false, true] {
        tiered.kill(has_pages);
        for text in [
            "MATCH (n:M) SET n.v = n.v + 1",
            "MATCH (a:N), (b:M) LIMIT 5 CREATE (a)-[:R]->(b)",
            "MATCH (n:N) LIMIT 2 DETACH DELETE n",
            "MATCH (l:Lease) SET l.fee = l.fee + 1",
            "MATCH (n) OPTIONAL MATCH (n)--(m) RETURN n, m, system_from(n)",
            "AS OF VERSION 5 MATCH (n)--(m) RETURN n, m",
            "AS OF VERSION 6 MATCH (n:N) RETURN n",
        ] {
            rows(&tiered.graph, text).unwrap();
            assert_eq!(tiered.cold.statistics().requests, before, "{text}");
        }
        tiered.graph.warm().unwrap();
    }
    assert_eq!(tiered.cold.statistics().requests, before);
}

/// The Parquet files below a folder.
pub(super) fn count_files(folder: &Path) -> usize {
    let paths = fs::read_dir(folder)
        .unwrap()
        .map(|entry| entry.unwrap().path());
    let count = |path: PathBuf| match path.is_dir() {
        true => count_files(&path),
        false => usize::from(
            path.extension()
                .is_some_and(|end| end == "parquet" || end == "enc"),
        ),
    };
    paths.map(count).sum()
}

#[test]
fn rows_stay_hot_until_all_files_are_written_and_leftovers_are_deleted() {
    let tiered = Tiered::uncached();
    let expected = fill(&tiered);
    let stopped = tiered.moving(&|moved| moved.files < 2, |mover| mover.advance(Version(3)));
    assert!(matches!(stopped, Err(TierError::Stopped)));
    // A file in place of a folder makes the last write before the entry fail.
    let obstacle = tiered.folder.path().join("cold/holders");
    fs::remove_dir(&obstacle).unwrap();
    fs::write(&obstacle, b"").unwrap();
    assert!(matches!(
        tiered.try_to_move(Version(3)),
        Err(TierError::Object(_))
    ));
    assert_eq!(
        (
            tiered.graph.tiers().boundary,
            tiered.graph.sweep(&|| true).unwrap()
        ),
        (Version(0), 0)
    );
    fs::remove_file(obstacle).unwrap();
    tiered.move_all();
    let named = tiered.graph.tiers().files.len();
    for (delete_after, files) in [
        (Duration::from_secs(3_600), 2 * named + 2),
        (Duration::ZERO, named),
    ] {
        let cold = ColdStore::new(Credentials::default(), CacheSettings::default());
        cold.deleting_after(delete_after)
            .tidy(&tiered.holder())
            .unwrap();
        assert_eq!(count_files(tiered.folder.path()), files);
    }
    assert_eq!(rows(&tiered.graph, PAST).unwrap(), expected);
    tiered.graph.verify().unwrap();
}

#[test]
fn two_spellings_of_one_store_lose_no_file() {
    let mut tiered = Tiered::uncached();
    let expected = fill(&tiered);
    tiered.try_to_move(Version(2)).unwrap();
    tiered.url = tiered.url.replace("/cold", "/./cold");
    tiered.move_all();
    assert!(
        tiered
            .files(ColdTable::Commits)
            .windows(2)
            .any(|pair| pair[0].store != pair[1].store)
    );
    for _ in 0..2 {
        tiered.cold.tidy(&tiered.holder()).unwrap();
    }
    assert_eq!(rows(&tiered.graph, PAST).unwrap(), expected);
    tiered.graph.verify().unwrap();
}

#[test]
fn two_copies_of_one_graph_do_not_delete_each_others_files() {
    let one = Tiered::uncached();
    let expected = fill(&one);
    one.try_to_move(Version(2)).unwrap();
    let mut other = Tiered {
        url: one.url.clone(),
        ..Tiered::uncached()
    };
    other.graph = Arc::new(
        Graph::open(
            Arc::new(MemoryStore::new()),
            options(Some(&other.cold), false),
        )
        .unwrap(),
    );
    other.log = Loopback::new();
    for entry in one.log.entries() {
        drop(other.log.propose(entry.to_vec(), None).unwrap());
    }
    other.log.attach(&other.graph).unwrap();
    for (copy, label) in [(&one, "One"), (&other, "Other")] {
        run(&copy.graph, &format!("MATCH (n:M) SET n:{label}, n.v = 1")).unwrap();
        copy.move_all();
    }
    for copy in [&one, &other, &one] {
        copy.moving(&|_| true, |mover| mover.compact(&|_, _| true))
            .unwrap();
        copy.cold.tidy(&copy.holder()).unwrap();
        for copy in [&one, &other] {
            copy.graph.verify().unwrap();
            assert_eq!(rows(&copy.graph, PAST).unwrap(), expected);
        }
    }
    let named = [&one, &other]
        .map(|copy| copy.graph.tiers())
        .into_iter()
        .flat_map(|tiers| tiers.files.clone());
    assert_eq!(
        count_files(one.folder.path()),
        BTreeSet::from_iter(named.map(|file| file.url())).len()
    );
}

#[test]
fn readers_miss_nothing_while_rows_move() {
    let tiered = Tiered::new(CacheSettings::default());
    run(&tiered.graph, "CREATE (:Hub {v: 1})").unwrap();
    let is_done = AtomicBool::new(false);
    thread::scope(|scope| {
        scope.spawn(|| {
            while !is_done.load(Ordering::Relaxed) {
                let latest = tiered.graph.latest().0;
                for version in latest.saturating_sub(3).max(2)..=latest {
                    let text = format!("AS OF VERSION {version} MATCH (h:Hub {{v: {version}}})-->(s:Spoke {{v: {version}}}) RETURN 1");
                    assert_eq!(rows(&tiered.graph, &text).unwrap().len(), 3, "{text}");
                }
            }
        });
        let moved = (2..80).try_for_each(|version| {
            let text = format!(
                "MATCH (h:Hub) SET h.v = {version} CALL (h) {{ MATCH (h)-->(s) DETACH DELETE s }} \
                 FOREACH (i IN [1, 2, 3] | CREATE (h)-[:R]->(:Spoke {{v: {version}}}))"
            );
            run(&tiered.graph, &text).map_err(|error| error.to_string())?;
            tiered
                .try_to_move(tiered.graph.latest())
                .map_err(|error| error.to_string())?;
            tiered
                .graph
                .sweep(&|| true)
                .map(drop)
                .map_err(|error| error.to_string())
        });
        is_done.store(true, Ordering::Relaxed);
        moved.unwrap();
    });
}

#[test]
fn a_point_read_from_s3_takes_two_requests_and_a_lost_server_is_a_transient_error() {
    let Some(server) = ObjectStore::start("s3") else {
        return;
    };
    let credentials = Credentials::default().with(server.variables.clone());
    let tiered = Tiered::at(
        Some("s3://plain/history"),
        credentials,
        CacheSettings::default(),
    );
    let expected = fill(&tiered);
    let id = tiered
        .graph
        .read_at(Version(1))
        .unwrap()
        .nodes_since(Version(1), None)
        .unwrap()
        .pop()
        .unwrap()
        .0;
    tiered.move_all();
    let before = tiered.cold.statistics().requests;
    let point = format!("AS OF VERSION 1 MATCH (n) WHERE id(n) = {id} AND n.v = 50 RETURN n");
    assert_eq!(rows(&tiered.graph, &point).unwrap().len(), 1);
    assert_eq!(tiered.cold.statistics().requests - before, 2);
    assert_eq!(rows(&tiered.graph, PAST).unwrap(), expected);
    drop(server);
    let error = rows(&tiered.graph, "CALL graph.commits()").unwrap_err();
    assert!(
        error.code().is_transient() && error.to_string().contains("s3://plain/history"),
        "{error}"
    );
    run(&tiered.graph, "CREATE ()").unwrap();
}
