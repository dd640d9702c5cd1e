//! Subqueries and ends of patterns whose results serve later rows.

use rand::prelude::*;
use retrograph_engine::{Engine, EngineSettings};

use crate::shortcuts::Runner;

/// So many people and firms in twelve towns. Half are in one town, and one has no firms. `k` has few values and is sometimes null.
/// `v` has numbers of both types, of which some are equal; `w` has these, strings, lists and NaN. `u` ascends as a number or a string.
fn towns(count: u64) -> Runner {
    let node = "{i: i, k: CASE WHEN i % 13 > 0 THEN i * 7 % 9 END, x: 1.0 / (1 + i % 97), name: 'n' + i % 6, u: CASE WHEN i % 8 = 0 THEN toString(10000 + i) ELSE i END,
        v: [1, 1.0, 2.5, null, -0.0, 0, 9007199254740993, 9007199254740992.0][i / 2 % 8],
        w: [1, 'a', [1], 2.5, 0.0 / 0.0, [2], 'b', null][i / 22 % 8], day: date('2020-01-01') + duration({days: i / 2})}";
    Runner::new(&[
        "CREATE CONSTRAINT FOR (n:T) REQUIRE n.i IS UNIQUE",
        "UNWIND range(0, 11) AS i CREATE (:T {i: i, k: i % 3})",
        "MATCH (t:T), (next:T) WHERE next.i - t.i IN [1, 2, 5] CREATE (t)-[:ROAD]->(next)",
        &format!(
            "UNWIND range(0, {count} - 1) AS i MATCH (t:T {{i: i % 2 * (i / 2) % 12}}) CREATE (:P {node})-[:IN]->(t)"
        ),
        &format!(
            "UNWIND range(0, {count} - 1) AS i MATCH (t:T {{i: i % 2 * i % 11}}) CREATE (:F {node})-[:AT]->(t)"
        ),
    ])
}

const PEOPLE: &str = "MATCH (p:P)-[:IN]->(t) WITH * SKIP 0";

/// A query as it is, and with what keeps its results from being reused: `§` stands before an aggregation, and `¤` ends a condition.
fn spellings(text: &str) -> [String; 2] {
    [["", ""], ["WITH * SKIP 0", "AND rand() < 2"]]
        .map(|[fence, draw]| text.replace('§', fence).replace('¤', draw))
}

/// Has some queries give the rows and errors of their plain spellings, floats bit by bit; tells how many took half the rows or fewer.
fn spared(runner: &Runner, texts: impl IntoIterator<Item = String>) -> usize {
    let spares = |text: &String| {
        let [usual, plain] = spellings(text).map(|text| {
            let profiled = runner.run(&format!("PROFILE {text}"), &Default::default());
            profiled
                .map(|(rows, summary)| (format!("{rows:?}"), crate::shortcuts::most_rows(&summary)))
        });
        let [(rows, most), (expected, all)] =
            [usual, plain].map(|it| it.unwrap_or_else(|error| (error.to_string(), 0)));
        assert!(rows == expected, "{text}\n{rows:.300}\n{expected:.300}");
        most > 0 && 2 * most <= all
    };
    texts.into_iter().filter(spares).count()
}

const COMPARISONS: [&str; 12] = [
    "CALL (t) { MATCH (t)<-[:AT]-(f) WHERE f.i > 0 ¤ RETURN avg(f.x) AS mean } RETURN p.i, p.x > mean",
    "CALL (t) { MATCH (t)<-[:AT]-(f) WHERE f.i > 0 ¤ RETURN f ORDER BY f.x, f.i LIMIT 2 } RETURN p.i, f.i",
    "CALL (p) { MATCH (f:F) WHERE f.name = p.name ¤ RETURN max(f.i) AS last } RETURN p.i, last",
    "CALL (p) { MATCH (p)-[:IN]->()<-[:AT]-(f) § RETURN avg(f.x) AS mean } RETURN p.i, mean",
    "RETURN p.i, COUNT { MATCH (f:F) WHERE f.k > p.k ¤ }",
    "MATCH (t)<-[:AT]-(f) § RETURN p.i, avg(f.x), count(*)",
    "OPTIONAL MATCH (t)<-[:AT]-(f) WHERE f.k > 2 § RETURN p.i, count(f)",
    "MATCH (t)<-[:AT]-(f) § RETURN p.name, f.k, count(p), sum(f.i)",
    "MATCH (f:F) WHERE f.k > p.k § RETURN p.i, count(f)",
    "WITH * WHERE NOT EXISTS { (t)<-[:IN]-(later) WHERE later.day > p.day ¤ } RETURN p.i",
    "OPTIONAL MATCH (t)<-[:IN]-(later) WHERE later.day > p.day § WITH p, later WHERE later IS NULL RETURN p.i",
    "MATCH (f:F) WHERE f.i % 500 = 7 ¤ AND f.i > p.i RETURN p.i, f.i",
];

#[test]
fn rows_grow_with_the_graph_and_not_with_the_pairs() {
    let [few, many] = [2_000, 20_000].map(towns);
    for text in COMPARISONS.map(|end| format!("{PEOPLE} {end}")) {
        let [usual, plain] = spellings(&text);
        assert_eq!(few.rows(&usual), few.rows(&plain), "{text}");
        let most = many.profile(&usual).1;
        assert!(most < 200 * 20_000, "{most} {text}");
    }
}

#[test]
fn aggregates_of_parts_are_those_of_all_matches() {
    let (runner, mut random) = (towns(2_000), SmallRng::seed_from_u64(1));
    let mut pick = |all: &[&'static str]| *all.choose(&mut random).unwrap();
    let texts = (0..80).map(|_| {
        let pattern = pick(&[
            "MATCH (t)<-[:AT]-(f)",
            "MATCH (t)<-[:AT]-(f) WHERE f.k < p.k",
            "MATCH (t)<-[:AT]-(f) WHERE f.w = p.w",
            "OPTIONAL MATCH (t)<-[:AT]-(f) WHERE f.i % 3 > 0",
            "MATCH (t)-[:ROAD*0..1]->()<-[:AT]-(f)",
            "MATCH (t)<-[:AT]-(g) WITH *, g AS f, g.k + 1 AS k",
            "MATCH (f:F) WHERE f.name < p.name",
        ]);
        let keys = pick(&[
            "",
            "p,",
            "p.k,",
            "t.k, f.v,",
            "f.name,",
            "f.k = p.k,",
            "f.w, p.v,",
            "f,",
        ]);
        let [one, other] = ["one", "other"].map(|name| {
            let call = pick(&[
                "count(*)",
                "count(p.k)",
                "count(f.k)",
                "sum(f.v)",
                "sum(f.k * p.k)",
                "sum(p.v)",
                "avg(p.x * 1e308)",
                "stDevP(p.x)",
                "avg(f.x)",
                "sum(duration({days: f.k}))",
                "stDev(f.x)",
                "min(f.w)",
                "max(f.v)",
                "max(p.i)",
                "max(DISTINCT f.k)",
                "collect(DISTINCT f.v)",
                "count(DISTINCT p)",
                "head(collect({k: f.k})).k",
                "percentileDisc(f.k, 0.5)",
                "sum(100 / (p.i - 1998))",
            ]);
            format!("{call} AS {name}")
        });
        format!("{PEOPLE} {pattern} § RETURN {keys} {one}, {other}, count(*) AS all")
    });
    let count = spared(&runner, texts);
    assert!(count > 20, "{count}");
}

#[test]
fn groups_of_the_first_node_and_pages_of_groups_are_the_same() {
    let texts = [
        "MATCH (p:P) MATCH (f:F) WHERE f.k > p.k § RETURN p, count(f), max(f.x)",
        "MATCH (p:P) MATCH (f:F) WHERE f.k > p.k § RETURN p, sum(f.i) LIMIT 1500",
        "MATCH (p:P) MATCH (f:F) WHERE f.k > p.k § RETURN p.name AS name, f.k AS k, count(*) ORDER BY name, k LIMIT 3",
        "MATCH (p:P) MATCH (f:F) WHERE f.k > p.k § RETURN p.name AS name, f.k AS k, count(*) ORDER BY k DESC, name LIMIT 3",
        "MATCH (p:P), (f:F) § RETURN count(*), count(p.k), avg(f.x), avg(p.x), sum(p.v), sum(f.v), stDev(p.i), stDev(f.i)",
    ];
    assert!(spared(&towns(2_000), texts.map(String::from)) >= 4);
}

#[test]
fn a_subquery_gives_each_row_what_its_own_run_would() {
    let (runner, mut random) = (towns(2_000), SmallRng::seed_from_u64(2));
    let mut pick = |all: &[&'static str]| *all.choose(&mut random).unwrap();
    let texts = (0..60).map(|_| {
        let pattern = pick(&[
            "MATCH (t)<-[:AT]-(f) WHERE f.k > 3",
            "MATCH (t)<-[:AT]-(f) WHERE f.k < p.k",
            "MATCH (f:F) WHERE toString(f.v) = toString(p.v)",
            "MATCH (f:F) WHERE f.w = p.w",
            "MATCH (f:F) WHERE f.k < m.k",
            "MATCH (t)<-[:AT]-(f) WHERE 9 / (f.k - p.k + 8) > 0",
        ]);
        let result = pick(&[
            "RETURN sum(f.x) AS a",
            "RETURN f AS a ORDER BY f.x, f.i LIMIT 3",
            "RETURN DISTINCT f.name AS a",
            "RETURN f.k AS a, count(*) AS b, p.v AS c",
            "WITH f WHERE f.i % 200 = 4 RETURN f.i AS a, t AS b",
            "RETURN collect(f.i)[..2] AS a UNION RETURN t.k AS a",
        ]);
        let (optional, end) = (pick(&["", "OPTIONAL"]), pick(&["", "", "LIMIT 1711"]));
        format!("{PEOPLE} WITH *, {{k: p.k}} AS m {optional} CALL (*) {{ {pattern} ¤ {result} }} RETURN * {end}")
    });
    let count = spared(&runner, texts);
    assert!(count > 20, "{count}");
}

#[test]
fn an_extreme_answers_as_all_matches_would() {
    let runner = towns(2_400);
    let mut texts = Vec::new();
    for key in ["day", "i", "k", "u", "v", "w", "name"] {
        for (test, more) in [
            ("o.@ > p.@", ""),
            ("o.@ >= p.@", "AND o.i % 50 = 48"),
            ("p.@ > o.@", "AND o.k = p.k"),
            ("o.@ <= p.@", "AND o.i > 2300"),
            ("o.@ > p.@ + 1", "AND o.i < 0 - t.i"),
        ] {
            let test = test.replace('@', key);
            texts.push(format!(
                "{PEOPLE} RETURN p.i, EXISTS {{ (t)<-[:IN]-(o) WHERE {test} {more} ¤ }}"
            ));
        }
    }
    let count = spared(&runner, texts);
    assert!(count > 5, "{count}");
}

#[test]
fn an_error_comes_with_its_row_and_not_before() {
    let runner = towns(2_000);
    let call = "CALL (t, k) { MATCH (t)<-[:AT]-(f) WHERE 7 / k > 0 ¤ RETURN count(f) AS firms }";
    let start = format!("{PEOPLE} WITH *, CASE WHEN p.i >= 1800 THEN 0 ELSE 1 END AS k {call}");
    let before = runner.rows(&format!("{PEOPLE} RETURN p.i"));
    let first = before
        .iter()
        .position(|row| *row == runner.rows("RETURN 1800")[0]);
    let [good, bad] =
        [0, 1].map(|more| format!("{start} RETURN p.i, firms LIMIT {}", first.unwrap() + more));
    assert_eq!(spared(&runner, [good, bad.clone()]), 1);
    assert!(runner.outcome(&spellings(&bad)[0]).is_err());
}

#[test]
fn a_sum_may_overflow_in_a_part_and_not_in_all() {
    let text = String::from(
        "MATCH (p:P), (t:T {i: 0}) WITH p.i % 2 * 2 - 1 AS sign, t SKIP 0 MATCH (t)<-[:AT]-(f) §
         RETURN sum(sign * (9223372036854775807 - f.i))",
    );
    let runner = towns(2_400);
    assert_eq!(runner.rows(&spellings(&text)[0]), runner.rows("RETURN 0"));
    assert_eq!(spared(&runner, [text]), 1);
}

#[test]
fn each_view_has_its_own_records() {
    let pairs = COMPARISONS.map(|end| spellings(&format!("{PEOPLE} {end}")));
    towns(1_400).agrees_behind(&["MATCH (f:F {k: 3}) DETACH DELETE f"], &pairs);
    // Each turn sees what those before it have written, and a step nothing of the steps behind it.
    let [usual, plain] = spellings(&format!(
        "UNWIND [1, 2, 3] AS turn CALL (turn) {{
           {PEOPLE} CALL (t) {{ MATCH (t)<-[:IN]-(o) WHERE o.i >= 0 ¤ RETURN max(o.x) AS most }}
           SET p.x = p.x + most RETURN sum(most) AS all
         }} RETURN all"
    ));
    let (rows, most) = towns(2_000).profile(&usual);
    let (expected, all) = towns(2_000).profile(&plain);
    assert_eq!(rows, expected);
    assert!(4 * most < all, "{most} {all}");
}

#[test]
fn the_nodes_that_a_scan_has_kept_end_with_their_view() {
    let text = "UNWIND [1, 2, 3] AS turn CALL (turn) {
        UNWIND [1, 2] AS twice WITH twice SKIP 0 MATCH (f:F) WHERE f.i < 0
        WITH count(*) AS found CREATE (:F {i: -1}) RETURN found
    } RETURN collect(found)";
    let runner = towns(100);
    assert_eq!(runner.rows(text), runner.rows("RETURN [0, 2, 4]"));
}

#[test]
fn random_numbers_are_drawn_for_each_row() {
    let runner = towns(2_000);
    for end in [
        "CALL (t) { MATCH (t)<-[:AT]-(f) WITH rand() AS one RETURN sum(one) AS drawn }",
        "MATCH (t)<-[:AT]-(f) WITH p, rand() AS one WITH p, sum(one) AS drawn",
    ] {
        let text = format!(
            "{PEOPLE} {end} WITH * WHERE drawn > 0 RETURN count(drawn) - count(DISTINCT drawn)"
        );
        assert_eq!(runner.rows(&text), runner.rows("RETURN 0"), "{text}");
    }
}

#[test]
fn records_that_do_not_fit_are_made_again_and_fail_no_query() {
    let mut runner = towns(4_000);
    runner.engine = Engine::new(EngineSettings {
        memory_bytes_max: 400_000,
        ..EngineSettings::default()
    });
    let texts = [
        "MATCH (f:F) WHERE f.i > p.i / 20 § RETURN f.i % 90, count(*), sum(f.x)",
        "CALL (p) { MATCH (f:F) WHERE f.k < p.k ¤ RETURN collect(f.i) AS all } RETURN sum(size(all))",
    ];
    let start = "MATCH (q:P) WITH {i: q.i / 20 * 20, k: q.k} AS p SKIP 0";
    assert!(spared(&runner, texts.map(|end| format!("{start} {end}"))) >= 1);
}
