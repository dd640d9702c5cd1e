//! Queries over a range of versions against the same query in each version of it, over random histories.

use std::collections::BTreeMap;
use std::sync::Arc;

use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};
use retrograph_engine::{Collected, Engine, EngineSettings, Output, Parameters, RunOptions};
use retrograph_graph::ids::Version;
use retrograph_graph::kv::MemoryStore;
use retrograph_graph::value::text::to_text;
use retrograph_graph::{Graph, GraphOptions, ImageMemory, PageCacheOptions, Reads};

struct World {
    engine: Engine,
    graph: Arc<Graph>,
}

impl World {
    fn new() -> Self {
        Self::with(PageCacheOptions::default())
    }

    fn with(page_cache: PageCacheOptions) -> Self {
        let options = GraphOptions {
            page_cache,
            ..GraphOptions::default()
        };
        Self {
            engine: Engine::new(EngineSettings::default()),
            graph: Graph::loopback(Arc::new(MemoryStore::new()), options).unwrap(),
        }
    }

    fn run(&self, text: &str, found: &mut Collected) -> Result<(), String> {
        let (parameters, options) = (
            Parameters::new(),
            RunOptions {
                is_anew: true,
                ..RunOptions::default()
            },
        );
        let run = self
            .engine
            .run(&self.graph, text, &parameters, &options, found);
        run.map(drop).map_err(|error| error.to_string())
    }

    fn rows(&self, text: &str) -> Vec<Vec<String>> {
        let mut found = Collected::default();
        self.run(text, &mut found)
            .unwrap_or_else(|error| panic!("{text}: {error}"));
        let shown = |output: &Output| match output {
            Output::Value(value) => to_text(value).to_string(),
            other => format!("{other:?}"),
        };
        let rows = found.rows.iter();
        rows.map(|row| row.iter().map(shown).collect()).collect()
    }

    /// A history of commits that create, change, replace and delete a few elements over and over.
    fn random(seed: u64) -> Self {
        let world = Self::new();
        let mut random = SmallRng::seed_from_u64(seed);
        for step in 0..60 {
            if step == seed % 4 * 15 {
                world.index();
            }
            world.rows(&write(&mut random));
        }
        world
    }

    fn index(&self) {
        self.rows("CREATE INDEX FOR (a:A) ON (a.k)");
        self.rows("CREATE INDEX FOR (a:B) ON (a.k, a.n)");
        self.rows("CREATE INDEX FOR ()-[r:R]-() ON (r.n)");
        self.graph.build_indexes(|| true).unwrap();
    }
}

fn write(random: &mut SmallRng) -> String {
    let [k, n, other] = [4, 3, 4].map(|end| random.random_range(0..end));
    match random.random_range(0..13) {
        0..2 => format!("MERGE (a:A {{k: {k}}}) SET a.n = {n}"),
        2 => format!("CREATE (:B {{k: {k}, n: {n}}})"),
        3 => format!("MATCH (a {{k: {k}}}) SET a.n = {n}"),
        4 => format!("MATCH (a:A {{k: {k}}}) SET a:B"),
        5 => format!("MATCH (a:B {{k: {k}}}) REMOVE a:B"),
        6..8 => format!(
            "MATCH (a {{k: {k}}}), (b {{k: {other}}}) WITH a, b LIMIT 2 CREATE (a)-[:R {{n: {n}}}]->(b)"
        ),
        8 => format!("MATCH ()-[r {{n: {n}}}]->() WITH r LIMIT 1 SET r.n = {k}"),
        9 => format!("MATCH (a {{k: {k}, n: {n}}}) SET a.k = {other}"),
        10 => format!("MATCH (a {{k: {k}, n: {n}}}) REMOVE a:A"),
        11 => format!("MATCH ()-[r {{n: {n}}}]->() WITH r LIMIT 1 DELETE r"),
        _ => format!("MATCH (a {{k: {k}, n: {n}}}) WITH a LIMIT 1 DETACH DELETE a"),
    }
}

const SHOWN: &str = "elementId(a), a.n, system_from(a)";

/// Patterns, and what tells their versions apart.
const PATTERNS: &[(&str, &str)] = &[
    (
        "MATCH (a:B), (b:A {k: a.n})",
        ", elementId(b), system_from(b)",
    ),
    (
        "MATCH (a:A {k: 1})-[r]-(c), (b:A) WHERE b.k = r.n",
        ", elementId(r), system_from(r), system_from(c), elementId(b), system_from(b)",
    ),
    ("MATCH (a:A)", ""),
    ("MATCH (a:B {k: 1, n: 1.0})", ""),
    (
        "MATCH (a)<-[r:R]-() WHERE r.n IN [0, 2, null]",
        ", elementId(r), system_from(r)",
    ),
    (
        "MATCH (a)-[r]-() WHERE id(r) IN [0, 2, 3]",
        ", system_from(r)",
    ),
    (
        "MATCH ()-[r {n: 1}]->() MATCH (a)<-[r]-()",
        ", system_from(r)",
    ),
    ("MATCH (a:A) WHERE a.k IN [1, 3.0, null, 1, 'x', {}]", ""),
    (
        "MATCH (a)<--(b) WHERE elementId(b) = 'n:0'",
        ", system_from(b)",
    ),
    (
        "MATCH (a) WHERE id(a) IN [1, 2.0, -1, 1, 'n:0', 9223372036854775807]",
        "",
    ),
    ("MATCH (a)--(:A)-->()", ""),
    ("MATCH (a:A {k: 1})", ""),
    (
        "MATCH (a)-[r]->(b:B)",
        ", elementId(r), system_from(r), elementId(b), system_from(b)",
    ),
    (
        "MATCH (a:A)-[r:R]-(b) WHERE a.n <= b.n",
        ", elementId(r), system_from(r), elementId(b), system_from(b)",
    ),
    (
        "MATCH (a:A) MATCH (a)<-[r]-(b)-[s]->(c)",
        ", elementId(r), system_from(r), system_from(b), elementId(s), system_from(s), system_from(c)",
    ),
    (
        "MATCH (a)-[rs*1..2]->(b)",
        ", [r IN rs | elementId(r)], [r IN rs | system_from(r)], elementId(b), system_from(b)",
    ),
    (
        "MATCH p = (a:A)-[*0..2]->() WHERE all(x IN nodes(p) WHERE x.n < 2)",
        ", [x IN nodes(p) | elementId(x)], [x IN nodes(p) | system_from(x)], [r IN relationships(p) | system_from(r)]",
    ),
    (
        "MATCH (a:A) OPTIONAL MATCH (a)-[r:R]->(b:B)",
        ", elementId(r), system_from(r), elementId(b), system_from(b)",
    ),
];

#[test]
fn a_range_of_versions_has_the_rows_of_each_version() {
    let mut compared = 0;
    for seed in 0..12 {
        let world = World::random(seed);
        let last = world.graph.latest().0;
        let text = "CALL graph.commits() YIELD version, time RETURN time, version";
        let versions: BTreeMap<String, u64> = world
            .rows(text)
            .into_iter()
            .map(|row| (row[0].clone(), row[1].parse().unwrap()))
            .collect();
        for (pattern, also) in PATTERNS {
            for [first, end] in [[0, last + 1], [last / 3, 2 * last / 3]] {
                let range = match end > last {
                    true => "FOR SYSTEM_TIME ALL".to_owned(),
                    false => format!("FOR SYSTEM_TIME FROM {first} TO {end}"),
                };
                let text =
                    format!("{range} {pattern} RETURN system_from(), system_to(), {SHOWN}{also}");
                let found = world.rows(&text);
                for version in first..end {
                    let holds = |row: &&Vec<String>| {
                        let from = versions.get(&row[0]).copied().unwrap_or(0);
                        let to = versions.get(&row[1]).copied().unwrap_or(u64::MAX);
                        from <= version && version < to
                    };
                    let mut then: Vec<&[String]> =
                        found.iter().filter(holds).map(|row| &row[2..]).collect();
                    let text = format!("AS OF VERSION {version} {pattern} RETURN {SHOWN}{also}");
                    let mut expected = world.rows(&text);
                    then.sort_unstable();
                    expected.sort_unstable();
                    assert_eq!(then, expected, "seed {seed}, version {version}: {text}");
                    compared += expected.len();
                }
            }
        }
    }
    assert!(compared > 10_000, "{compared} rows are few");
}

#[test]
fn what_is_asked_of_valid_time_begins_at_the_horizon() {
    let world = World::new();
    world.rows("CREATE (:A {k: 1}) VALID FROM date('2020-01-01')");
    world.rows("MATCH (a:A) SET a.k = 2");
    world.rows("MATCH (a:A) DELETE a VALID FROM date('2100-01-01')");
    let all = "FOR VALID_TIME ALL MATCH (a:A) RETURN a.k, toString(valid_to())";
    assert_eq!(world.rows(all).len(), 2);
    world.graph.retain_from(Version(2)).unwrap();
    let kept = world.rows(all);
    assert_eq!(kept, [["2", "2100-01-01T00:00:00Z"]]);
    for time in [
        "AS OF date('2020-06-01')",
        "FROM date('2020-06-01') TO date('2200-01-01')",
    ] {
        let text = format!("FOR VALID_TIME {time} MATCH (a) RETURN a");
        let refused = world.run(&text, &mut Collected::default());
        assert!(
            refused.is_err_and(|error| error.contains("before the history")),
            "{time}"
        );
    }
    // What was kept can be brought back.
    world.rows("MATCH (a:A) DELETE a VALID FROM date('2000-01-01')");
    assert!(world.rows(all).is_empty());
    world.rows("CALL graph.restore('n:0', 3)");
    assert_eq!(world.rows(all), kept);
}

#[test]
fn a_pattern_begins_where_the_history_is_shortest() {
    let world = World::new();
    world.rows(
        "CREATE (:Changed {n: 0}), (:Refilled) FOREACH (i IN range(1, 100) | CREATE (:Calm))",
    );
    let first = |labels: [&str; 2]| {
        let text = format!(
            "EXPLAIN FOR SYSTEM_TIME ALL MATCH (a:{})-->(b:{}) RETURN a, b",
            labels[0], labels[1]
        );
        let (engine, mut found) = (Engine::new(EngineSettings::default()), Collected::default());
        let summary = engine.run(
            &world.graph,
            &text,
            &Parameters::new(),
            &RunOptions::default(),
            &mut found,
        );
        let plan = summary.unwrap().plan.unwrap();
        labels
            .into_iter()
            .min_by_key(|label| plan.find(label).unwrap())
            .unwrap()
            .to_owned()
    };
    for label in ["Changed", "Refilled"] {
        assert_eq!(first(["Calm", label]), label);
    }
    for _ in 0..150 {
        world.rows("MATCH (c:Changed), (r:Refilled) SET c.n = c.n + 1 DELETE r CREATE (:Refilled)");
    }
    for label in ["Changed", "Refilled"] {
        assert_eq!(first([label, "Calm"]), "Calm");
    }
}

/// The years at which stated times begin and end: before the graph was made, and long after.
const YEARS: [u32; 6] = [2001, 2003, 2005, 2101, 2103, 2105];

impl World {
    /// All that a version says of a day in each of the years.
    fn beliefs(&self, version: Version) -> Vec<Vec<Vec<String>>> {
        let of_year = |year: &u32| {
            let mut rows = self.rows(&format!(
                "AS OF VERSION {version} FOR VALID_TIME AS OF date('{year}-06-01') \
                 MATCH (a) OPTIONAL MATCH (a)-[r]->(b) \
                 RETURN elementId(a), labels(a), properties(a), elementId(r), properties(r), elementId(b)"
            ));
            rows.sort();
            rows
        };
        YEARS.iter().map(of_year).collect()
    }
}

/// A write that mostly says when it holds.
fn timed_write(random: &mut SmallRng) -> String {
    let [k, n, other] = [3, 5, 3].map(|end| random.random_range(0..end));
    let from = random.random_range(0..YEARS.len());
    let to = YEARS.get(from + random.random_range(1..6));
    let valid = match (random.random_bool(0.75), to) {
        (false, _) => String::new(),
        (true, None) => format!("VALID FROM date('{}-01-01')", YEARS[from]),
        (true, Some(to)) => format!(
            "VALID FROM date('{}-01-01') TO date('{to}-01-01')",
            YEARS[from]
        ),
    };
    match random.random_range(0..10) {
        0 => format!("CREATE (:A {{k: {k}, n: {n}}}) {valid}"),
        1..3 => format!("CREATE (:A {{k: {k}, n: {n}}}) VALID FROM date('2001-01-01')"),
        3..5 => format!("MATCH (a {{k: {k}}}) SET a.n = {n} {valid}"),
        5..7 => format!(
            "MATCH (a {{k: {k}}}), (b {{k: {other}}}) WITH a, b LIMIT 1 CREATE (a)-[:R {{n: {n}}}]->(b) {valid}"
        ),
        7 => format!("MATCH ()-[r]->() WITH r LIMIT 1 SET r.n = {n} {valid}"),
        8 => format!("MATCH ()-[r]->() WITH r LIMIT 1 DELETE r {valid}"),
        _ => format!("MATCH (a {{k: {k}}}) WITH a LIMIT 1 DETACH DELETE a {valid}"),
    }
}

#[test]
fn undoing_brings_back_what_was_believed_of_every_time_and_changes_no_past() {
    let mut undone = 0;
    let seeds = std::env::var("HISTORIES").map_or(100, |seeds| seeds.parse().unwrap());
    for seed in 0..seeds {
        let world = World::new();
        let mut random = SmallRng::seed_from_u64(seed);
        world.rows("CREATE (:A {k: 0, n: 0})");
        // A copy of everything for each version, from 1 on.
        let mut copies = vec![world.beliefs(Version(1))];
        let mut texts = Vec::new();
        for _ in 0..24 {
            let latest = copies.len();
            let (text, expected) = match random.random_range(0..8) {
                0 => {
                    let version = random.random_range(1..=latest);
                    (format!("CALL graph.restoreAll({version})"), Some(version))
                }
                1 if latest > 1 => (format!("CALL graph.revert({latest})"), Some(latest - 1)),
                _ => (timed_write(&mut random), None),
            };
            let ran = world.run(&text, &mut Collected::default());
            texts.push(format!("{text}: {ran:?}"));
            let now = world.beliefs(world.graph.latest());
            if let Some(version) = expected {
                assert_eq!(ran, Ok(()), "seed {seed}: {texts:#?}");
                assert_eq!(now, copies[version - 1], "seed {seed}: {texts:#?}");
                undone += usize::from(now != copies[latest - 1]);
            }
            if world.graph.latest().0 > latest as u64 {
                copies.push(now);
            }
        }
        for (version, copy) in (1..).map(Version).zip(&copies) {
            assert_eq!(
                world.beliefs(version),
                *copy,
                "seed {seed}, version {version}"
            );
        }
        world.graph.verify().unwrap();
    }
    assert!(undone > 100, "little was undone: {undone}");
}

/// Pages that are built only when a test says so, and replaced after few changes.
fn pages_on_demand() -> PageCacheOptions {
    PageCacheOptions {
        misses: 1,
        delta_rows: 2,
        background: false,
        ..PageCacheOptions::default()
    }
}

#[test]
fn pages_and_indexes_of_any_age_change_no_row_of_a_range() {
    let mut compared = 0;
    for seed in 0..24 {
        let plain = World::with(PageCacheOptions {
            memory: ImageMemory::new(0),
            ..PageCacheOptions::default()
        });
        let (paged, mut random) = (
            World::with(pages_on_demand()),
            SmallRng::seed_from_u64(seed),
        );
        for step in 0..70 {
            if step == 2 * seed {
                paged.index();
                // They take versions, too.
                for other in ["x", "y", "z"] {
                    plain.rows(&format!("CREATE INDEX FOR (a:A) ON (a.{other})"));
                }
            }
            let (horizon, latest) = (
                plain.graph.read_latest().horizon().0,
                plain.graph.latest().0,
            );
            let first = random.random_range(horizon..=latest);
            let text = match random.random_range(0..12) {
                0 => format!("CALL graph.restoreAll({first})"),
                1..6 if seed % 2 == 1 => timed_write(&mut random),
                _ => write(&mut random),
            };
            for world in [&plain, &paged] {
                // Some stated times are refused.
                let _ = world.run(&text, &mut Collected::default());
                if step == 50 && seed % 3 == 0 {
                    world.graph.retain_from(Version(first)).unwrap();
                }
            }
            match random.random_range(0..16) {
                0 => paged.graph.clear_images(),
                1..8 => paged.graph.build_images().unwrap(),
                _ => {}
            }
            let between = format!(
                "SYSTEM_TIME BETWEEN {first} AND {}",
                random.random_range(first..=latest)
            );
            for range in ["SYSTEM_TIME ALL", &between, "VALID_TIME ALL"] {
                for pattern in [
                    "(a:A {k: 1})",
                    "(a:A WHERE a.k IN [0, 2])--(b)",
                    "(a)-[r:R]->()",
                    "(a)-[r:R {n: 1}]-()",
                    "(a:B {n: 1, k: 2})",
                ] {
                    let text = format!(
                        "FOR {range} MATCH {pattern} RETURN id(a), a.n, system_to(a) IS NULL"
                    );
                    let expected = plain.rows(&text);
                    assert_eq!(
                        paged.rows(&text),
                        expected,
                        "seed {seed}, step {step}: {text}"
                    );
                    compared += expected.len();
                }
            }
        }
    }
    assert!(compared > 10_000, "{compared} rows are few");
}

#[test]
fn a_question_about_history_reads_by_the_size_of_its_answer() {
    let world = World::with(pages_on_demand());
    world.rows(
        "CREATE (hub:A:Hub {k: 0}) FOREACH (k IN range(1, 2000) | CREATE (:A {k: k})-[:R]->(hub))",
    );
    world.index();
    for n in 0..100 {
        world.rows(&format!("MATCH (a:A) WHERE a.k IN [0, 1] SET a.n = {n}"));
    }
    for (text, rows) in [
        (
            "FOR SYSTEM_TIME ALL MATCH ()-[r]->() WHERE elementId(r) = 'r:7' RETURN r",
            1,
        ),
        ("FOR SYSTEM_TIME ALL MATCH (a:A {k: 7}) RETURN a.n", 1),
        (
            "FOR SYSTEM_TIME ALL MATCH (a:A) WHERE a.k IN [7, 8] RETURN a.n",
            2,
        ),
        (
            "FOR SYSTEM_TIME ALL MATCH (:A)<--(a) WHERE elementId(a) = 'n:4100' RETURN a.n",
            1,
        ),
        (
            "FOR SYSTEM_TIME ALL MATCH (a:A {k: 1})-->(hub) RETURN a.n, hub.n",
            101,
        ),
        ("FOR SYSTEM_TIME ALL MATCH (:Hub)<--(a) RETURN a.n", 2100),
        ("MATCH ()-[r]->() RETURN system_from(r), system_to(r)", 2000),
    ] {
        for _ in 0..4 {
            world.rows(text);
            world.graph.build_images().unwrap();
        }
        let before = Reads::of_thread();
        assert_eq!(world.rows(text).len() as u64, rows, "{text}");
        let after = Reads::of_thread();
        assert!(
            after.rows - before.rows < 20 && after.pages - before.pages < 20 * rows,
            "{text}: {before:?}, {after:?}"
        );
    }
}

#[test]
fn what_is_deleted_for_all_of_its_time_is_in_force_no_more() {
    let world = World::new();
    world.rows("CREATE (:A)-[:R]->(:B) VALID FROM date('2001-01-01')");
    world.rows("MATCH (a:A) DETACH DELETE a VALID FROM date('2001-01-01')");
    for pattern in ["(a:A)", "(:A)", "()-[r]->()"] {
        assert_eq!(
            world.rows(&format!(
                "FOR SYSTEM_TIME ALL MATCH {pattern} RETURN system_to() IS NULL"
            )),
            [["false"]]
        );
    }
}

#[test]
fn without_stated_times_what_held_is_what_was_in_force() {
    for seed in 0..12 {
        let world = World::random(seed);
        for (pattern, _) in PATTERNS {
            let [system, valid] = ["system", "valid"].map(|time| {
                world.rows(&format!(
                    "FOR {time}_TIME ALL {pattern} RETURN id(a), a.n, {time}_from()"
                ))
            });
            assert_eq!(valid, system, "seed {seed}: {pattern}");
        }
    }
}

#[test]
fn a_range_has_every_version_while_commits_and_pages_come() {
    let world = World::with(PageCacheOptions {
        background: true,
        ..pages_on_demand()
    });
    world.rows("CREATE (:A {n: 0})-[:R {n: 0}]->(:B)");
    std::thread::scope(|scope| {
        let writer = scope.spawn(|| {
            for n in 1..400 {
                world.rows(&format!(
                    "MATCH (a:A)-[r]->(b) SET a.n = {n} DELETE r CREATE (a)-[:R {{n: {n}}}]->(b)"
                ));
            }
        });
        let mut is_last = false;
        while !is_last {
            is_last = writer.is_finished();
            let least = world.graph.latest().0;
            let found = world.rows("FOR SYSTEM_TIME ALL MATCH (a:A)-[r]->() RETURN a.n, r.n");
            let expected =
                (0..least.max(found.len() as u64)).map(|n| [n.to_string(), n.to_string()]);
            assert_eq!(found, Vec::from_iter(expected));
        }
    });
}

#[test]
fn a_type_that_was_never_used_matches_as_one_that_no_relationship_has() {
    let world = World::with(pages_on_demand());
    world.rows("CREATE (:A {n: 1})-[:R]->(:A {n: 2}), (:B)-[:ELSEWHERE]->(:B)");
    for range in ["", "FOR SYSTEM_TIME ALL", "FOR VALID_TIME ALL"] {
        for (length, count) in [("", 0), ("*0..1", 2), ("*0..", 2), ("*0", 2), ("*1..2", 0)] {
            let [unknown, known] = ["NEVER", "ELSEWHERE"].map(|name| {
                world.rows(&format!(
                    "{range} MATCH (a:A)-[:{name}{length}]-(b) RETURN a.n, b.n ORDER BY a.n"
                ))
            });
            assert_eq!(unknown.len(), count, "{range} {length}");
            assert_eq!(unknown, known, "{range} {length}");
        }
    }
}
