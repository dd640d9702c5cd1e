//! Pages of indexes give the rows that the store gives, in their order: in the past, with stated times and own writes too.

use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};
use retrograph_engine::{Output, RunOptions};
use retrograph_graph::{Graph, ImageMemory, PageCacheOptions};

use crate::shortcuts::{Rows, Runner, most_reads};

const INDEXES: [&str; 6] = [
    "INDEX k FOR (a:A) ON (a.k)",
    "INDEX FOR (a:A) ON (a.x, a.y)",
    "TEXT INDEX FOR (a:A) ON (a.s)",
    "POINT INDEX FOR (a:A) ON (a.p)",
    "FULLTEXT INDEX words FOR (a:A) ON EACH [a.s]",
    "INDEX FOR ()-[r:R]-() ON (r.k)",
];

const SEEKS: [&str; 12] = [
    "MATCH (a:A {k: 2})",
    "MATCH (a:A) WHERE 1 < a.k <= 5",
    "MATCH (a:A) WHERE a.k < 6 WITH a ORDER BY a.k DESC LIMIT 40",
    "MATCH (a:A {x: 1, y: 2})",
    "MATCH (a:A {x: 0}) WHERE a.y >= 1",
    "MATCH (a:A) WHERE a.s STARTS WITH 'w1'",
    "MATCH (a:A) WHERE a.s CONTAINS '1\\u0000 v'",
    "MATCH (a:A) WHERE a.s ENDS WITH '2'",
    "MATCH (a:A) WHERE point.distance(a.p, point({x: 0, y: 1})) < 2",
    "CALL db.index.fulltext.queryNodes('words', 'w1* v2 w12~1') YIELD node AS a",
    "MATCH ()-[a:R]->() WHERE a.k > 3",
    "MATCH (a)-[:R {k: 2}]-()",
];

/// What the writes of a history may state.
const TIMES: [&[&str]; 4] = [&[], &[EARLIER], &[SINCE; 3], &[EARLIER, SINCE, SINCE]];
const EARLIER: &str = "VALID FROM '2001-01-01' TO '2003-01-01'";
const SINCE: &str = "VALID FROM '2002-01-01'";

/// A graph without pages, and one that builds them when it is told to.
struct Twins([Runner; 2]);

impl Twins {
    fn new(delta_rows: u32) -> Self {
        let twins = Self([0, 1 << 30].map(|bytes| {
            let page_cache = PageCacheOptions {
                memory: ImageMemory::new(bytes),
                misses: 1,
                delta_rows,
                background: false,
                ..PageCacheOptions::default()
            };
            Runner::with_page_cache(page_cache)
        }));
        for index in INDEXES {
            twins.rows(&format!("CREATE {index}")).unwrap();
        }
        twins
    }

    /// What both answer; none if both refuse.
    fn rows(&self, text: &str) -> Option<Rows> {
        let options = RunOptions {
            is_anew: true,
            ..RunOptions::default()
        };
        let [plain, paged] = self
            .0
            .each_ref()
            .map(|runner| Some(runner.run(text, &options).ok()?.0));
        assert_eq!(paged, plain, "{text}");
        plain
    }

    fn paged(&self) -> &Graph {
        &self.0[1].graph
    }
}

fn write(random: &mut SmallRng, times: &[&str]) -> String {
    let [n, step] = [0..50, 2..40].map(|range| random.random_range(range));
    let values = "{k: n % 7, x: n % 2, y: n % 5, s: 'w' + n % 13 + '\\u0000 v' + n % 3, p: point({x: n % 5 - 2, y: n % 4})}";
    let some = format!("WHERE (id(e) + {n}) % {step} = 0 WITH e, id(e) + {n} AS n");
    let time = times.get(random.random_range(0..4)).unwrap_or(&"");
    match random.random_range(0..8) {
        0..3 => format!(
            "UNWIND range({n}, {n} + {step}) AS n CREATE (:A {values})-[:R {{k: n % 7}}]->() {time}"
        ),
        3 | 4 => format!("MATCH (e:A) {some} SET e += {values} {time}"),
        5 => format!("MATCH ()-[e:R]->() {some} SET e.k = n % 7 {time}"),
        6 => format!("MATCH (e:A) {some} REMOVE e:A"),
        _ => format!("MATCH (e) {some} DETACH DELETE e {time}"),
    }
}

#[test]
fn every_seek_finds_on_pages_what_it_finds_in_the_store() {
    let mut found = [0; SEEKS.len()];
    for seed in 0..8 {
        let (twins, mut random) = (Twins::new(8 << seed), SmallRng::seed_from_u64(seed));
        for own in SEEKS.iter().cycle().take(48) {
            let write = write(&mut random, TIMES[seed as usize % TIMES.len()]);
            let written = twins.rows(&format!(
                "{write} WITH count(*) AS written {own} RETURN id(a)"
            ));
            assert!(written.is_some() || seed % 4 > 0, "{write}");
            let past = format!(
                "AS OF VERSION {}",
                random.random_range(6..=twins.paged().latest().0)
            );
            for time in ["", &past, "FOR VALID_TIME AS OF '2002-06-01'"] {
                for (seek, found) in SEEKS.iter().zip(&mut found) {
                    *found += twins
                        .rows(&format!("{time} {seek} RETURN id(a)"))
                        .expect(seek)
                        .len();
                }
            }
            match random.random_range(0..16) {
                0 => twins.paged().clear_images(),
                1..8 => twins.paged().build_images().unwrap(),
                _ => {}
            }
        }
    }
    assert!(found.iter().all(|found| *found > 1_000), "{found:?}");
}

#[test]
fn a_common_value_is_found_whole_behind_large_commits() {
    let twins = Twins::new(u32::MAX);
    for (write, count) in [
        ("UNWIND range(1, 6000) AS n CREATE (:A {k: 2, n: n})", 6_000),
        ("MATCH (a:A) WHERE a.n % 3 = 0 SET a.k = 3", 4_000),
        ("MATCH (a:A) WHERE a.n % 6 = 0 SET a.k = 2", 5_000),
    ] {
        twins.rows(write).unwrap();
        for own in ["", "", "CREATE () WITH 1 AS one"] {
            assert_eq!(
                twins
                    .rows(&format!("{own} MATCH (a:A {{k: 2}}) RETURN id(a)"))
                    .unwrap()
                    .len(),
                count
            );
            twins.paged().build_images().unwrap();
        }
    }
}

#[test]
fn the_pages_of_an_index_go_with_it() {
    let twins = Twins::new(512);
    twins
        .rows("UNWIND range(1, 6000) AS k CREATE (:A {k: k})")
        .unwrap();
    twins.paged().warm().unwrap();
    let bytes = || twins.paged().image_statistics().bytes;
    let hashed = bytes();
    twins
        .rows("MATCH (a:A) WHERE a.k < 5 RETURN id(a)")
        .unwrap();
    twins.paged().build_images().unwrap();
    assert!(bytes() > hashed);
    twins.rows("DROP INDEX k").unwrap();
    assert!(bytes() < hashed - 100_000);
}

/// How often the store is read for each of so many nodes, by seeks whose rows come from several sources.
fn reads_by_node(nodes: u64) -> [f64; 4] {
    let Twins([runner, _]) = Twins::new(512);
    let Output::Value(begun) = &runner.rows("RETURN datetime()")[0][0] else {
        unreachable!("a time is no element");
    };
    runner.rows(&format!(
        "UNWIND range(1, {nodes}) AS n CREATE (:A {{k: n, x: 1, y: n}}) {SINCE}"
    ));
    runner.rows(&format!(
        "UNWIND range(1, {nodes}) AS n CREATE (:A {{k: 0}}) {SINCE} TO '2004-01-01'"
    ));
    // The rows of that time are closed by now.
    runner.rows("MATCH (a:A) WHERE a.k % 3 = 0 SET a.k = -a.k, a.x = 2");
    let late = format!("FOR VALID_TIME AS OF '{begun}'");
    [
        ("FOR VALID_TIME AS OF '2003-01-01'", "a.k = 0"),
        (&*late, "a.k > 0"),
        (&*late, "a.x = 1 AND a.y > 0"),
        (
            "MATCH (a:A) SET a.k = a.k - 100000 WITH count(*) AS moved",
            "a.k < 100000",
        ),
    ]
    .map(|(before, test)| {
        let text = format!("PROFILE {before} MATCH (a:A) WHERE {test} RETURN id(a)");
        let (rows, summary) = runner.run(&text, &RunOptions::default()).unwrap();
        assert_eq!(rows.len() as u64, nodes, "{text}");
        assert!(summary.plan.as_ref().unwrap().contains("Seek"), "{text}");
        most_reads(&summary) as f64 / nodes as f64
    })
}

#[test]
fn no_batch_of_a_seek_passes_what_the_others_do() {
    let [few, many] = [5_000, 25_000].map(reads_by_node);
    assert!(
        few.iter().zip(many).all(|(few, many)| many < 1.2 * few),
        "{few:?} {many:?}"
    );
}

#[test]
fn a_range_is_whole_while_commits_are_applied_and_pages_replaced() {
    let runner = Runner::new(&[
        "CREATE INDEX FOR (a:A) ON (a.k)",
        "UNWIND range(1, 1000) AS n CREATE (:A {k: n, n: n})",
    ]);
    let both = "RETURN COLLECT { MATCH (a:A) WHERE a.k >= 100 RETURN a } \
                = COLLECT { MATCH (a:A) WHERE a.k + 0 >= 100 RETURN a ORDER BY a.k, id(a) }";
    std::thread::scope(|threads| {
        let writer = threads.spawn(|| {
            for round in 0..400 {
                let step = 3 + round % 50;
                runner.rows(&format!(
                    "MATCH (a:A) WHERE a.n % {step} = 0 SET a.k = (a.k * 31 + {round}) % 700"
                ));
            }
        });
        let mut is_last = false;
        while !is_last {
            is_last = writer.is_finished();
            assert_eq!(runner.rows(both), runner.rows("RETURN true"));
        }
    });
}

#[test]
fn the_greatest_limit_is_no_limit_behind_any_skip() {
    let runner = Runner::new(&[
        "CREATE CONSTRAINT FOR (n:N) REQUIRE n.i IS UNIQUE",
        "UNWIND range(0, 299) AS i CREATE (:N {i: i})-[:R]->()",
    ]);
    for start in [
        "MATCH (n:N) RETURN n.i ORDER BY n.i",
        "MATCH (n:N) WHERE n.i > 3 RETURN n.i ORDER BY n.i DESC",
        "MATCH (n:N) RETURN n.i ORDER BY id(n)",
        "MATCH (n:N) OPTIONAL MATCH (n)-->(m) RETURN n.i, count(m.k) ORDER BY n.i",
        "MATCH (n:N)-->(m) RETURN DISTINCT n.i ORDER BY n.i",
    ] {
        for skip in [0, 290, i64::MAX] {
            let text = format!("{start} SKIP {skip}");
            let limited = format!("{text} LIMIT {}", i64::MAX);
            assert_eq!(runner.rows(&limited), runner.rows(&text), "{text}");
            let within = format!(
                "UNWIND range(1, 20) AS j RETURN COUNT {{ {} }}",
                limited.replace("(n:N)", "(n:N {i: j})")
            );
            assert_eq!(runner.rows(&within).len(), 20);
        }
    }
}
