//! Compares a tiered graph and a follower of it with a twin that applies the same log without the moves.

use std::cell::Cell;
use std::sync::Arc;

use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;
use retrograph_cold::Content;
use retrograph_cold::tier::{CacheSettings, TierError};
use retrograph_errors::ErrorCode;
use retrograph_graph::Graph;
use retrograph_graph::cold::ColdTable;
use retrograph_graph::entry::{Entry, Stated};
use retrograph_graph::ids::Version;
use retrograph_graph::kv::{Family, MemoryStore, OrderedStore as _};
use retrograph_graph::rows::meta::STORE_FORMAT;

use super::{Tiered, options, rows};
use crate::support::{Exported, run, some_write};

/// Applies the rest of a log. A twin gets an entry that changes nothing in place of each move.
fn catch_up(graph: &Graph, tiered: &Tiered, is_twin: bool) {
    for (index, payload) in (1..)
        .zip(tiered.log.entries())
        .skip(graph.applied().index as usize)
    {
        let payload = match Entry::decode(index, &payload).unwrap() {
            (id, Entry::Tier(_)) if is_twin => Entry::RequiredFormat(STORE_FORMAT).encode(id),
            _ => payload.to_vec(),
        };
        graph.apply(index, &payload).unwrap();
    }
}

fn some_statement(random: &mut ChaCha8Rng, k: u32, has_times: bool) -> String {
    let some = format!("k % 4 = {}", random.random_range(0..4));
    match random.random_range(0..24) {
        0 => "CREATE INDEX of_v IF NOT EXISTS FOR (n:N) ON (n.v)".to_owned(),
        1 => "CREATE FULLTEXT INDEX of_text IF NOT EXISTS FOR (n:N) ON EACH [n.text]".to_owned(),
        2 if k.is_multiple_of(3) => "DROP INDEX of_v IF EXISTS".to_owned(),
        2..=4 => format!(
            "MATCH (n:N WHERE n.{some}) SET n.text = 'word{} other', n.d = duration({{days: {k}}})",
            k % 3
        ),
        5 | 6 => format!("MATCH (n:N WHERE n.{some}) REMOVE n:L0, n:L1"),
        7 | 8 => format!(
            "MATCH (a:N) WITH a ORDER BY a.k LIMIT 1 MATCH (b:N WHERE b.{some}) CREATE (a)-[:S {{k: {k}}}]->(b)"
        ),
        9 | 10 => format!("MATCH ()-[r:S]->(b WHERE b.{some}) DELETE r"),
        _ => some_write(random, k, has_times),
    }
}

fn some_query(random: &mut ChaCha8Rng, graph: &Arc<Graph>) -> String {
    let versions = graph.horizon().0.max(1)..=graph.latest().0;
    let [one, other] = [(); 2].map(|()| random.random_range(versions.clone()));
    let (first, last) = (one.min(other), one.max(other));
    let time = |version| {
        format!(
            "datetime('{}')",
            graph.version_time(Version(version)).unwrap().datetime()
        )
    };
    let year = [2003, 2007, 2015, 2100, 2250].choose(random).unwrap();
    let moments = [
        format!("AS OF VERSION {one}"),
        format!("AS OF VERSION {one}"),
        format!("AS OF {}", time(one)),
        format!("FOR VALID_TIME AS OF {} AS OF VERSION {one}", time(other)),
        format!("FOR VALID_TIME AS OF datetime('{year}-01-01') AS OF VERSION {one}"),
        format!("FOR VALID_TIME ALL AS OF VERSION {one}"),
        format!("FOR SYSTEM_TIME FROM {} TO {}", time(first), time(last)),
    ];
    let (moment, v) = (moments.choose(random).unwrap(), random.random_range(0..3));
    let patterns = [
        "MATCH (n) RETURN n, system_from(n), system_to(n), valid_from(n), valid_to(n)".to_owned(),
        "MATCH (n:L0) RETURN n".to_owned(),
        "MATCH (n:L1) RETURN count(n)".to_owned(),
        format!("MATCH (n:N {{v: {v}}}) RETURN n"),
        format!("MATCH (n:N) WHERE n.v >= {v} RETURN n.k"),
        "MATCH (a:N)-[r]-(b) RETURN id(a), r, id(b)".to_owned(),
        "MATCH (a:N)-[:S]->() RETURN id(a), count(*)".to_owned(),
        "MATCH (a:N)-[:S]->(b)<-[:R]-(a) RETURN id(a), id(b)".to_owned(),
        "MATCH ()-[r:R]->() RETURN r".to_owned(),
    ];
    match random.random_range(0..12) {
        0 => format!("CALL graph.diff({first}, {last})"),
        1 => format!("CALL graph.changes({})", first + 1),
        2 => "CALL graph.commits()".to_owned(),
        3 => format!(
            "CALL () {{ AS OF VERSION {one} MATCH (n) RETURN elementId(n) AS e }} CALL graph.history(e) YIELD version, change RETURN *"
        ),
        4 => format!(
            "AS OF VERSION {one} CALL db.index.fulltext.queryNodes('of_text', 'word{v}') YIELD node, score RETURN node, score"
        ),
        _ => format!("{moment} {}", patterns.choose(random).unwrap()),
    }
}

/// Moves the boundary, merges files or brings them to the present place, and is often stopped on the way.
fn move_some(random: &mut ChaCha8Rng, tiered: &Tiered) {
    let patience = Cell::new(random.random_range(0..20_u32));
    let go_on = |_| patience.replace(patience.get().saturating_sub(1)) > 0;
    let latest = tiered.graph.latest().0;
    let outcome = tiered.moving(&go_on, |mover| match random.random_range(0..10) {
        0..6 => mover.advance(Version(
            random.random_range(latest.saturating_sub(8)..=latest),
        )),
        6..9 => mover.compact(&|_, _| true),
        _ => mover.gather(),
    });
    assert!(
        matches!(outcome, Ok(()) | Err(TierError::Stopped)),
        "{outcome:?}"
    );
}

#[test]
#[ignore = "slow: make test-long"]
fn a_tiered_graph_answers_as_its_untiered_twin_does() {
    let (mut answered, mut merged, mut tables) = (0, 0, std::collections::BTreeSet::new());
    let seeds = std::env::var("TWIN_SEEDS").map_or(24, |seeds| seeds.parse().unwrap());
    for seed in 0..seeds {
        let (mut random, mut tiered) = (
            ChaCha8Rng::seed_from_u64(seed),
            Tiered::new(CacheSettings::default()),
        );
        let open = |cold, has_pages| {
            Arc::new(Graph::open(Arc::new(MemoryStore::new()), options(cold, has_pages)).unwrap())
        };
        // The follower removes its hot copies at other times, and so seals its segments at other versions.
        let (twin, follower) = (open(None, false), open(Some(&tiered.cold), seed % 2 == 0));
        let mut done = vec!["CREATE (:N {k: 0, v: 0})".to_owned()];
        run(&tiered.graph, &done[0]).unwrap();
        for k in 1..120 {
            let text = some_statement(&mut random, k, seed % 3 > 0);
            done.extend(run(&tiered.graph, &text).is_ok().then_some(text));
            match random.random_range(0..24) {
                0..=3 => move_some(&mut random, &tiered),
                4..=6 => drop(tiered.graph.sweep(&|| true).unwrap()),
                7 => drop(follower.sweep(&|| true).unwrap()),
                8 => tiered.store.flush().unwrap(),
                9 => tiered.kill(random.random()),
                10 if seed % 4 == 0 => tiered
                    .graph
                    .retain_from(Version(tiered.graph.latest().0 / 3))
                    .unwrap(),
                11 if seed % 2 == 1 => {
                    let other = format!(
                        "file://{}/{}",
                        tiered.folder.path().display(),
                        random.random_range(0..2)
                    );
                    tiered.url = if random.random() {
                        "members".to_owned()
                    } else {
                        other
                    };
                    tiered.is_encrypted = random.random();
                }
                _ => {}
            }
            catch_up(&twin, &tiered, true);
            catch_up(&follower, &tiered, false);
            for _ in 0..3 {
                let text = some_query(&mut random, &twin);
                let expected = rows(&twin, &text);
                assert!(
                    !expected
                        .as_ref()
                        .is_err_and(|error| error.code() == ErrorCode::SyntaxError),
                    "{text}: {expected:?}"
                );
                answered += usize::from(expected.as_ref().is_ok_and(|rows| !rows.is_empty()));
                let expected = expected.map_err(|error| error.to_string());
                for graph in [&tiered.graph, &follower] {
                    let found = rows(graph, &text).map_err(|error| error.to_string());
                    assert_eq!(
                        found,
                        expected,
                        "seed {seed}, boundary {}: {text} after {done:#?}",
                        graph.tiers().boundary
                    );
                }
            }
            if k % 40 == 39 {
                for graph in [&tiered.graph, &follower] {
                    graph
                        .verify()
                        .unwrap_or_else(|error| panic!("seed {seed}: {error} after {done:#?}"));
                }
            }
        }
        let listing =
            |graph: &Arc<Graph>| Exported::of(graph.read_latest(), Content::History).listing;
        assert_eq!(listing(&tiered.graph), listing(&twin), "seed {seed}");
        tables.extend(tiered.graph.tiers().files.iter().map(|file| file.table));
        let is_merge = |entry: &Arc<[u8]>| matches!(Entry::decode(0, entry), Ok((_, Entry::Tier(change))) if !change.removed.is_empty());
        merged += tiered
            .log
            .entries()
            .iter()
            .filter(|entry| is_merge(entry))
            .count();
    }
    assert!(
        answered > 3_000 && merged > 20 && tables.len() >= 6,
        "too little was tried: {answered}, {merged}, {tables:?}"
    );
}

#[test]
fn receipts_and_proofs_reach_across_the_boundary_and_their_hot_rows_go() {
    let tiered = Tiered::uncached();
    let (graph, id) = (&tiered.graph, |number: u32| {
        u128::from(number).to_be_bytes()
    });
    run(graph, "CREATE (:N {v: 0})").unwrap();
    for number in 0..300 {
        run(graph, "MATCH (n) SET n.v = n.v + 1").unwrap();
        graph
            .state(vec![Stated {
                id: id(number),
                public: &number.to_be_bytes(),
                private: b"opening",
            }])
            .unwrap();
    }
    let (size, _) = graph.ledger_root();
    let told = || {
        let receipts = [0, 150, 299].map(|number| {
            graph
                .statement(&id(number))
                .unwrap()
                .map(|leaf| (leaf.index, leaf.public, leaf.private))
        });
        let proofs = [0, 300, size - 1].map(|leaf| graph.inclusion_proof(leaf, size).unwrap());
        let times =
            Vec::from_iter((1..=301).map(|version| graph.version_time(Version(version)).unwrap()));
        (
            receipts,
            proofs,
            times,
            graph.leaves(0..size).unwrap(),
            graph.last_statement([id(0), id(200)]).unwrap(),
        )
    };
    let bytes = || {
        Family::ALL
            .iter()
            .flat_map(|family| tiered.store.rows(*family))
            .map(|(key, value)| key.len() + value.len())
            .sum::<usize>()
    };
    let (before, bytes_before) = (told(), bytes());
    tiered.move_all();
    graph.reload().unwrap();
    assert!(told() == before);
    assert_eq!(graph.check_rows().unwrap().statements, 300);
    assert!(
        bytes() < bytes_before / 3,
        "{} of {bytes_before} bytes are still hot",
        bytes()
    );
    for table in [
        ColdTable::Commits,
        ColdTable::Receipts,
        ColdTable::Leaves,
        ColdTable::Tiles,
    ] {
        assert_eq!(tiered.files(table).len(), 1, "{table:?}");
    }
    // The first leaf has the key of the salts.
    let key = graph
        .read_latest()
        .identity()
        .unwrap()
        .salt_key
        .kept()
        .unwrap();
    let mut has_key = false;
    tiered
        .cold
        .read_back(&tiered.files(ColdTable::Leaves)[0], &mut |block| {
            has_key |= block
                .rows()
                .any(|(_, value)| value.windows(32).any(|bytes| bytes == key));
        })
        .unwrap();
    assert!(!has_key);
}

#[test]
fn values_of_every_type_come_back_exactly() {
    let tiered = Tiered::uncached();
    let values = "[1, -0.0, 0.0 / 0.0, 'ä', '', true, [], [1], [0.5], ['a', ''], [false], [date('2020-01-01')], date('0001-01-01'), \
        date({year: 99999}), localdatetime('1969-12-31T23:59:59.5'), localdatetime('2020-01-01T00:00:00.000000001'), datetime('1900-01-01T00:00Z'), \
        datetime('2020-06-01T12:00[Europe/Oslo]'), time('12:00+01:00'), duration('P1MT1.5S'), point({x: 1, y: 2}), \
        vector([0.1, 2], 2, FLOAT32), vector([0.1, 2], 2, FLOAT64)]";
    let create = format!("UNWIND {values} AS x CREATE (:A:`b c` {{x: x, X: 1}})-[:R {{x: x}}]->()");
    run(&tiered.graph, &create).unwrap();
    let past = || {
        rows(
            &tiered.graph,
            "AS OF VERSION 1 MATCH (n)-[r]->() RETURN n, r",
        )
        .unwrap()
    };
    let before = past();
    run(&tiered.graph, "MATCH (n) DETACH DELETE n").unwrap();
    tiered.move_all();
    assert!(
        tiered
            .store
            .rows(Family::Closed)
            .iter()
            .all(|(key, _)| key[0] != 0),
        "records are still hot"
    );
    assert_eq!((past(), before.len()), (before, 23));
    tiered.graph.verify().unwrap();
}

#[test]
fn files_before_the_horizon_are_forgotten_but_the_ledger_stays() {
    let tiered = Tiered::uncached();
    run(&tiered.graph, "CREATE (:N {v: 0})").unwrap();
    for _ in 0..3 {
        run(&tiered.graph, "MATCH (n) SET n.v = n.v + 1").unwrap();
        tiered.move_all();
    }
    tiered.graph.retain_from(Version(3)).unwrap();
    assert_eq!(
        [ColdTable::Nodes, ColdTable::Commits].map(|table| tiered.files(table).len()),
        [1, 3]
    );
    assert_eq!(
        rows(&tiered.graph, "AS OF VERSION 3 MATCH (n {v: 2}) RETURN 1")
            .unwrap()
            .len(),
        1
    );
    assert!(rows(&tiered.graph, "AS OF VERSION 2 MATCH (n) RETURN n").is_err());
    tiered.graph.verify().unwrap();
}
