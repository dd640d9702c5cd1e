//! What held at an instant is read by blocks and lists, also where it was told later.

use retrograph_engine::{RunOptions, Summary};
use retrograph_graph::PageCacheOptions;

use super::{Rows, Runner, most_reads};

/// Two blocks of nodes and four of relationships, with periods of all kinds.
const IMPORT: [&str; 4] = [
    "CREATE CONSTRAINT FOR (n:N) REQUIRE n.i IS UNIQUE",
    "UNWIND range(0, 4999) AS i CREATE (:N {i: i, x: i % 10}) VALID FROM date('2000-01-01')",
    "UNWIND range(5000, 5099) AS i CREATE (:N:Brief {i: i, x: 3}) VALID FROM date({year: 2000 + i % 20}) TO date('2021-01-01')",
    "UNWIND range(0, 9999) AS i MATCH (a:N {i: i / 2}), (b:N {i: i * i % 499})
     CREATE (a)-[:$(['R', 'R', 'S'][i % 3]) {x: i % 10}]->(b)
     VALID FROM date({year: 2000 + i % 20}) TO [null, date('2020-06-01'), date('2200-01-01')][i % 7 % 3]",
];

const QUESTIONS: [&str; 14] = [
    "MATCH (n) RETURN count(n)",
    "MATCH (n:Brief) RETURN count(n)",
    "MATCH ()-[r:R]->() RETURN count(r)",
    "MATCH (n:N) WHERE n.x > 5 RETURN sum(n.i)",
    "MATCH (n:N) RETURN n.x, count(*)",
    "MATCH (n:Brief) RETURN n.i",
    "MATCH (a:N)-[r:R]->(b:N) WHERE r.x + 0 = 4 RETURN sum(a.i), sum(b.i)",
    "MATCH ()-[r]->() WHERE r.x > 7 RETURN type(r), sum(r.x)",
    "UNWIND range(0, 300) AS i MATCH (:N {i: i * 17})-[r]->(b:N) RETURN i, r.x, b.i",
    "UNWIND range(0, 30) AS i MATCH (:N {i: i})-[r]-(b) RETURN i, type(r), b.i",
    "UNWIND range(0, 30) AS i MATCH (:N {i: i})<-[r:R]-(b) RETURN i, r.x, b.i",
    "MATCH (n:N) RETURN sum(n.i * COUNT { (n)--() })",
    "MATCH (:N {i: 3})-[*1..2]-(b) RETURN count(DISTINCT b)",
    "MATCH (n:N {i: 7}) RETURN n.x",
];

const IN_2015: &str = "FOR VALID_TIME AS OF date('2015-01-01')";

/// A graph whose pages are built when the test says so.
fn with_pages(statements: &[&str]) -> Runner {
    let runner = Runner::with_page_cache(PageCacheOptions {
        background: false,
        misses: 1,
        ..PageCacheOptions::default()
    });
    for statement in statements {
        runner.rows(statement);
    }
    runner
}

/// The rows and the profile of a query, once the pages are there that it misses.
fn when_warm(runner: &Runner, text: &str) -> (Rows, Summary) {
    let text = &format!("PROFILE {text}");
    let run = || runner.run(text, &RunOptions::default()).expect(text);
    let mut last = run();
    // One page may be missed only once another is there.
    for _ in 0..3 {
        runner.graph.build_images().unwrap();
        let before = std::mem::replace(&mut last, run());
        assert_eq!(last.0, before.0, "{text}");
    }
    last
}

/// The clause for the instant of the last commit.
fn by_now(runner: &Runner) -> String {
    let micros = runner.graph.read_latest().time().unwrap().0;
    let instant = format!("datetime({{epochSeconds: 0}}) + duration({{microseconds: {micros}}})");
    format!("FOR VALID_TIME AS OF {instant}")
}

#[test]
fn pages_answer_as_single_looks_do() {
    let runner = with_pages(&IMPORT);
    let mut moments = vec![String::new(), IN_2015.to_owned()];
    for changes in [
        &["RETURN 1"][..],
        &[
            "MATCH ()-[r]->() WHERE id(r) % 97 = 0 DELETE r VALID FROM date('2012-01-01')",
            "MATCH ()-[r:S]->() WHERE id(r) % 89 = 0 DELETE r VALID FROM date('2021-01-01')",
        ],
        &[
            "MATCH (n:N) WHERE n.i % 499 = 17 DETACH DELETE n",
            "MATCH (n:N {i: 34}) REMOVE n:N",
            "MATCH (n:N {i: 7}) SET n.i = -7, n:Brief",
            "MATCH (a:N {i: 3}), (b:N {i: 4}) CREATE (b)-[:R {x: 9}]->(a)-[:R {x: 4}]->(:N {i: 7, x: 9})",
        ],
        &[
            "MATCH (n:N) WHERE n.i % 1000 = 51 SET n.x = 77 VALID FROM date('2014-01-01')",
            "MATCH (n:N {i: 68}) SET n.i = 5100 VALID FROM date('2100-01-01')",
            "MATCH (a:N {i: 3}), (b:N) WHERE b.i IN range(8, 12) CREATE (b)-[:R {x: 8}]->(a) VALID FROM date('2010-01-01')",
        ],
    ] {
        moments.push(by_now(&runner));
        for change in changes {
            runner.rows(change);
        }
        let texts = (moments.iter()).flat_map(|at| QUESTIONS.map(|text| format!("{at} {text}")));
        runner.graph.clear_images();
        let by_rows = Vec::from_iter(texts.map(|text| (runner.rows(&text), text)));
        for (expected, text) in by_rows {
            assert_eq!(when_warm(&runner, &text).0, expected, "{changes:?} {text}");
        }
    }
}

#[test]
fn changes_from_now_on_leave_earlier_instants_to_pages() {
    let runner = with_pages(&IMPORT);
    let texts = QUESTIONS.map(|text| format!("{IN_2015} {text}"));
    let before = texts.each_ref().map(|text| runner.rows(text));
    for change in [
        "RETURN 1",
        "MATCH (n:N) WHERE n.i % 7 = 0 SET n.x = 50, n.i = -n.i - 1",
        "MATCH (n:N) WHERE n.i % 11 = 3 DETACH DELETE n",
    ] {
        runner.rows(change);
        for (text, before) in texts.iter().zip(&before) {
            let (rows, summary) = when_warm(&runner, text);
            assert_eq!(
                (&rows, most_reads(&summary)),
                (before, 0),
                "{change} {text}"
            );
        }
    }
}

#[test]
fn ids_find_only_what_holds() {
    let runner = with_pages(&IMPORT);
    let all = "CALL () { FOR VALID_TIME AS OF date('2019-06-01') MATCH ()-[r]->() RETURN collect(r)[..50] AS all }";
    for at in ["", IN_2015, "FOR VALID_TIME AS OF date('2100-01-01')"] {
        let count = |found: &str| runner.rows(&format!("{at} {all} {found} RETURN count(*)"));
        let expected = count("MATCH ()-[r]->() WHERE id(r) + 0 IN [it IN all | id(it)]");
        assert_ne!(expected, runner.rows("RETURN 50"), "{at}");
        for found in [
            "UNWIND all AS it MATCH ()-[r]->() WHERE id(r) = id(it)",
            "UNWIND all AS it MATCH ()-[r]->() WHERE elementId(r) = elementId(it)",
            "CALL apoc.nodes.rels([it IN all | id(it)]) YIELD rel",
        ] {
            assert_eq!(count(found), expected, "{at} {found}");
        }
    }
}

#[test]
fn what_was_told_later_is_passed_once() {
    let [small, large] = [5_000, 40_000].map(|count| {
        let create = format!("UNWIND range(1, {count}) AS i CREATE (n:N {{i: i}})");
        let runner = with_pages(&[&create]);
        let then = by_now(&runner);
        let after = then.trim_start_matches("FOR VALID_TIME AS OF ");
        runner.rows(&format!(
            "{create} VALID FROM {after} + duration({{microseconds: 1}})"
        ));
        let text = format!("{then} MATCH (n:N) RETURN max(n.i + 1) - {count}");
        let (rows, summary) = when_warm(&runner, &text);
        assert_eq!(rows, runner.rows("RETURN 1"));
        let steps = summary.profile.iter().flatten();
        steps.map(|step| step.page_hits).sum::<u64>()
    });
    assert!(large < 8 * small, "{small} and {large} pages");
}

#[test]
fn instants_share_what_is_read_of_late_commits() {
    let runner = Runner::new(&[
        "UNWIND range(1, 300) AS k CALL (k) { CREATE (:N {k: k, n: 0}) VALID FROM datetime.realtime() - duration('PT0.002S') } IN TRANSACTIONS OF 1 ROW",
        "MATCH (a:N) CALL (a) { SET a.n = 1 VALID FROM valid_from(a) + duration('PT0.000001S') } IN TRANSACTIONS OF 1 ROW",
    ]);
    let text = "PROFILE FOR VALID_TIME ALL MATCH (a:N) RETURN count(*), sum(a.n)";
    let (rows, summary) = runner.run(text, &RunOptions::default()).unwrap();
    assert_eq!(rows, runner.rows("RETURN 600, 300"));
    let reads = most_reads(&summary);
    assert!(reads < 20 * 600, "{reads}");
}

#[test]
fn a_join_resolves_each_corrected_value_once() {
    let runner = Runner::new(&[
        "UNWIND range(0, 3) AS i CREATE (:T {i: i}) VALID FROM date('2015-01-01')",
        "UNWIND range(0, 199) AS i MATCH (t:T {i: i % 4}) CREATE (:S {g: i % 7})-[:AT]->(t) VALID FROM date('2016-01-01')",
        "UNWIND range(0, 599) AS i MATCH (t:T {i: i % 4}) CREATE (:P {i: i, g: i % 7, was: i % 7})-[:IN]->(t) VALID FROM date('2016-01-01')",
        "MATCH (p:P) WHERE p.i % 2 = 0 SET p.g = p.g + 1 VALID FROM date('2019-01-01')",
    ]);
    let count = |year: u32, value: &str| {
        let join = format!(
            "MATCH (s:S) RETURN sum(COUNT {{ (s)-[:AT]->(t)<-[:IN]-(p) WHERE {value} - s.g = 0 }})"
        );
        let before = retrograph_graph::Reads::of_thread().pages;
        let rows = runner.rows(&format!("FOR VALID_TIME AS OF date('{year}-01-01') {join}"));
        (rows, retrograph_graph::Reads::of_thread().pages - before)
    };
    let (early, pages) = count(2018, "p.g");
    assert!(pages < 10_000, "{pages} pages for 30,000 pairs");
    assert_eq!(early, count(2018, "p.was").0);
    assert_eq!(count(2020, "p.g").0, count(2020, "p.was + 1 - p.i % 2").0);
    assert_ne!(early, count(2020, "p.g").0);
}
