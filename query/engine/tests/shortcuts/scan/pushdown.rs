//! Conditions in later clauses, by which a pattern is looked for.

use rand::prelude::*;
use retrograph_engine::{Collected, Parameters, Rule, RunOptions};
use retrograph_graph::value::Value;

use crate::shortcuts::{Rows, Runner};

const PEOPLE: u64 = 1_000;

const PUSHDOWN: [Rule; 2] = [Rule::PredicatePushdown, Rule::PredicateNormalization];

/// People with up to three firms each, of which there are a hundred.
fn register() -> Runner {
    Runner::new(&[
        "CREATE CONSTRAINT FOR (n:P) REQUIRE n.i IS UNIQUE",
        "CREATE CONSTRAINT FOR (n:F) REQUIRE n.i IS UNIQUE",
        "CREATE POINT INDEX FOR (n:P) ON (n.at)",
        "UNWIND range(0, 99) AS i CREATE (:F {i: i, k: CASE WHEN i % 7 > 0 THEN i % 5 END})",
        &format!(
            "UNWIND range(0, {PEOPLE} - 1) AS i
             CREATE (p:P {{i: i, k: CASE WHEN i % 11 > 0 THEN i % 4 END, at: point({{x: i, y: 0}})}})
             WITH p UNWIND range(1, p.i % 4) AS n MATCH (f:F {{i: (p.i * n * n + n) % 100}}) CREATE (p)-[:OF {{n: n}}]->(f)"
        ),
    ])
}

/// The rows or the error of a query, in any order. A `§` stands where `WITH * SKIP 0` keeps conditions back, if that is wanted.
fn outcome(runner: &Runner, text: &str, is_kept_back: bool) -> Result<Vec<String>, String> {
    let text = text.replace('§', if is_kept_back { "WITH * SKIP 0" } else { "" });
    let sorted = |rows: Rows| {
        let mut rows = Vec::from_iter(rows.iter().map(|row| format!("{row:?}")));
        rows.sort();
        rows
    };
    runner.outcome(&text).map(sorted)
}

#[test]
fn an_index_serves_a_condition_of_a_later_clause() {
    let runner = register();
    for text in [
        "MATCH (p:P) § WITH p, p.i AS i WHERE i = 7 RETURN p.k",
        "MATCH (p:P) § WITH p AS q, 7 AS wanted WITH q.i AS i, wanted WHERE i = wanted RETURN i",
        "MATCH (p:P) § LET i = p.i ORDER BY p.k FILTER i < 3 RETURN p.k",
        "MATCH (p:P)-[:OF]->(f) § WITH p.i AS i, count(f.k) AS n WHERE i IN [7, 9] AND n > 0 RETURN i, n",
        "MATCH (p:P) § OPTIONAL MATCH (p)-[:OF]->(f) WITH p, count(f.k) AS n WHERE p.i = 8 RETURN n",
        "MATCH (p:P) OPTIONAL MATCH (p)-[:OF]->(f:F) § WITH p, f WHERE f.i = 8 RETURN p.i",
        "MATCH (p:P) § UNWIND [p.k, 5] AS k MATCH (p)-[:OF]->(f) WHERE p.i = 7 RETURN k, f.i",
        "MATCH (p:P) § CALL (p) { MATCH (p)-->(f) RETURN max(f.k) AS k } FILTER p.i = 7 RETURN k",
        "MATCH (p:P) MATCH (f:F) § UNWIND [1, 2] AS n WITH * WHERE p.i = 7 AND f.i = 8 RETURN n",
        "CALL { MATCH (p:P) § RETURN p AS n UNION MATCH (f:F) RETURN f AS n } WITH n WHERE n.i = 7 RETURN n.k",
        "CALL { CALL { MATCH (p:P) § RETURN p.i AS i } RETURN i AS j } FILTER j = 7 RETURN j",
        "MATCH (p:P) § WITH p, point.distance(p.at, point({x: 9, y: 0})) AS d WHERE d < 3 RETURN p.i, d",
    ] {
        let rows = outcome(&runner, text, false).expect(text);
        assert!(!rows.is_empty(), "{text}");
        assert_eq!(Ok(rows), outcome(&runner, text, true), "{text}");
        let text = &(text.replace('§', "") + " SKIP 0");
        assert!(runner.profile(text).1 < 50, "{}", runner.plan(text));
        assert!(runner.profile_without(&PUSHDOWN, text).1 >= 100, "{text}");
    }
}

#[test]
fn ends_of_relationships_and_paths_are_sought_as_nodes() {
    let runner = register();
    for (pattern, written, plain) in [
        ("(p:P)-[r:OF]->(f:F)", "startNode(r).i = 7", "p.i = 7"),
        ("(f:F)<-[r:OF]-(p:P)", "startNode(r).i = 7", "p.i = 7"),
        ("(f:F)<-[r:OF]-(p:P)", "endNode(r).i = 8", "f.i = 8"),
        ("w = (p:P)-[*1..2]->(f:F)", "nodes(w)[0].i = 7", "p.i = 7"),
        ("w = (f:F)<-[*]-(p:P)", "head(nodes(w)).i = 8", "f.i = 8"),
        ("w = (f:F)<-[*]-(p:P)", "last(nodes(w)).i = 7", "p.i = 7"),
        ("w = (p:P)-->(f:F)", "nodes(w)[-1].i = 8", "f.i = 8"),
        ("(p:P)-->(f:F)", "9 IN [p.i, f.i]", "p.i = 9 OR f.i = 9"),
    ] {
        let [written, plain] = [written, plain]
            .map(|test| runner.profile(&format!("MATCH {pattern} WHERE {test} RETURN p.i, f.i")));
        assert!(!plain.0.is_empty() && plain.1 < 50, "{pattern}: {plain:?}");
        assert_eq!(written, plain, "{pattern}");
    }
    // Without a direction either may be the start, and a node from the past is not the end that the relationship has now.
    let text = "MATCH (a)-[r:OF]-(b) WHERE startNode(r).i = 7 RETURN count(*)";
    assert_eq!(runner.rows(text), runner.rows("RETURN 6"));
    let before = runner.graph.latest().0;
    runner.rows("MATCH (p:P {i: 7}) SET p.k = 'new'");
    let text = format!(
        "CALL {{ AS OF VERSION {before} MATCH (p:P {{i: 7}}) RETURN p }}
         MATCH (p)-[r:OF]->() WHERE startNode(r).k = 'new' RETURN count(*)"
    );
    assert_eq!(runner.rows(&text), runner.rows("RETURN 3"));
}

#[test]
fn what_other_rows_do_or_decide_stays() {
    let runner = register();
    let before = runner.graph.latest().0;
    runner.rows("MATCH (p:P {i: 5}) SET p.at = 'nowhere' CREATE (:F {i: 200})");
    for text in [
        "MATCH (p:P) § WITH p ORDER BY p.i LIMIT 5 UNWIND [1] AS n WITH p WHERE p.i > 3 RETURN p.i",
        "MATCH (p:P) § ORDER BY p.i SKIP 5 FILTER p.i < 7 RETURN p.i",
        "MATCH (p:P) § WITH p.k AS k, max(p.i) AS i WHERE i < 999 RETURN k, i",
        "MATCH (p:P) § WITH p.k AS k WITH k MATCH (p:F) WHERE p.i = 1 RETURN count(*)",
        "MATCH (p:P)-->(f) § WITH f AS p, p AS f UNWIND [1] AS n WITH * WHERE p.i = 8 RETURN f.i",
        "MATCH (p:P) § WITH p {i: 7} WHERE p.i = 7 RETURN count(*)",
        "MATCH (p:P) § OPTIONAL MATCH (p)-->(f) WHERE p.i = 7 RETURN count(*), count(f)",
        "OPTIONAL CALL { MATCH (f:F {i: 1}) § RETURN f } WITH f WHERE f.k IS NULL RETURN count(*)",
        "CALL { MATCH (p:P) § RETURN p ORDER BY p.i LIMIT 3 } WITH p WHERE p.i > 1 RETURN p.i",
        "CALL { MATCH (p:P) § RETURN p NEXT MATCH (f:F {i: 1}) RETURN f AS p } FILTER p.i = 1 RETURN count(*)",
        "MATCH (f:F) CALL (f) { MATCH (f)<--() § WITH *, count(*) AS n WHERE f.i = 8 RETURN n } RETURN n",
        "MATCH (p:P) § CALL apoc.util.validate(p.i = 9, 'no', []) WITH p WHERE p.i = 7 RETURN p.i",
        "MATCH (p:P) § CALL (p) { CALL apoc.util.validate(p.i = 9, 'no', []) RETURN 1 AS n } FILTER p.i = 7 RETURN n",
        "MATCH (p:P) § WITH p, apoc.util.validatePredicate(p.i = 9, 'no', []) AS isFine WITH * WHERE p.i = 7 RETURN isFine",
        // No distance is computed for a node that is not found.
        "MATCH (p:P)-[:OF {n: 2}]->() § WITH p, point.distance(p.at, point({x: 9, y: 0})) AS d WHERE d < 5 RETURN p.i",
        "MATCH (p:P {k: 2}) § WITH p, point.distance(p.at, point({x: 9, y: 0})) AS d WHERE d < 5 RETURN p.i",
        "MATCH (p:P:F) § WITH p, point.distance(p.i, p.i) AS d WHERE d < 5 RETURN p.i",
        "MATCH (p:P) § UNWIND [] AS n WITH p, point.distance(p.i, p.i) AS d WHERE d < 5 RETURN p.i",
        &format!(
            "CALL {{ CALL {{ AS OF VERSION {before} MATCH (p:P) § RETURN p }} RETURN p UNION MATCH (p:P) § RETURN p }}
             WITH p WHERE p.at = 'nowhere' RETURN count(*)"
        ),
        &format!(
            "CALL {{ AS OF VERSION {before} MATCH (old:P {{i: 5}}) RETURN old }}
             CALL (old) {{ MATCH (old) § RETURN old AS p UNION MATCH (p:P) § RETURN p }} WITH p WHERE p.at = 'nowhere' RETURN count(*)"
        ),
        &format!(
            "CALL {{ AS OF VERSION {before} MATCH (p:P) § RETURN p }} WITH p WHERE p.at = 'nowhere' RETURN count(*)"
        ),
    ] {
        let [usual, plain] = [false, true].map(|it| outcome(&runner, text, it));
        assert_eq!(usual, plain, "{text}");
        assert_eq!(
            usual.is_err(),
            text.contains("validate"),
            "{text}: {usual:?}"
        );
    }
    for write in ["SET p.k = 9", "CALL (p) { SET p.k = 10 RETURN 1 AS n }"] {
        let text = format!("MATCH (p:P) {write} WITH p WHERE p.i = 7 RETURN p.k");
        runner.rows(&text);
        let values = "MATCH (p:P) RETURN count(DISTINCT p.k), count(p.k)";
        assert_eq!(runner.rows(values), runner.rows("RETURN 1, 1000"), "{text}");
    }
}

#[test]
fn a_parameter_that_is_no_list_fails_only_for_rows_that_come_to_it() {
    let runner = register();
    let parameters = Parameters::from_iter([("ids".into(), Value::Int(5))]);
    let run = |text: &str| {
        let (options, found) = (RunOptions::default(), &mut Collected::default());
        (runner.engine).run(&runner.graph, text, &parameters, &options, found)
    };
    for (start, is_answered) in [
        ("MATCH (p:P) UNWIND [] AS x WITH * WHERE p.i IN $ids", true),
        (
            "MATCH (p:P) UNWIND [] AS x FILTER NOT p.i IN $ids OR p.k = 1",
            true,
        ),
        (
            "MATCH (p:P) WITH p.i AS i WHERE $ids <> 5 AND i IN $ids",
            true,
        ),
        (
            "OPTIONAL MATCH (p:P) WITH p WHERE $ids <> 5 AND p.i IN $ids",
            true,
        ),
        (
            "CALL { MATCH (p:P) RETURN p } UNWIND [] AS x FILTER p.i IN $ids",
            true,
        ),
        (
            "MATCH (p:P) UNWIND [1] AS x WITH * WHERE p.i IN $ids",
            false,
        ),
    ] {
        let answer = run(&format!("{start} RETURN count(*)"));
        assert_eq!(answer.is_ok(), is_answered, "{start}");
    }
    let explained = run("EXPLAIN MATCH (p:P) WITH p WHERE p.i IN $ids RETURN p");
    let plan = explained.unwrap().plan.unwrap();
    assert!(plan.contains("SeekNodes"), "{plan}");
}

/// A condition on some of the elements `a` and `b` and the values `x` and `y`.
fn condition(random: &mut SmallRng) -> String {
    let element = *["a", "b"].choose(random).unwrap();
    let values = ["a.i", "a.k", "b.i", "b.k", "x", "y", "2"];
    let [one, other] = [(); 2].map(|()| *values.choose(random).unwrap());
    match random.random_range(0..14) {
        0 => format!("{element} IS NULL"),
        1 => format!("{element} IS NOT NULL"),
        2 => format!("{one} IS NULL"),
        3 => format!("{element}:F"),
        4 => format!("{one} IN [1, {other}]"),
        5 => format!("{one} IN []"),
        6 => format!("0 < {one} <= {other}"),
        7 => format!("{one} <> {other}"),
        8 | 9 => format!("NOT ({})", condition(random)),
        10 | 11 => {
            let word = ["AND", "OR", "XOR"].choose(random).unwrap();
            format!("({} {word} {})", condition(random), condition(random))
        }
        _ => format!("{one} = {other}"),
    }
}

/// A clause before and behind which there are `a`, `b`, `x` and `y`.
fn clause(random: &mut SmallRng) -> String {
    let test = condition(random);
    match random.random_range(0..12) {
        0 => format!("FILTER {test}"),
        1 => format!("WITH b AS a, a AS b, y AS x, a.k AS y WHERE {test}"),
        2 => format!("WITH a, b, b.k AS x, count(*) AS y WHERE {test}"),
        3 => format!("WITH DISTINCT a, b, a.i AS x, 1 AS y WHERE {test}"),
        4 => "WITH a, b, x UNWIND range(1, coalesce(x, 1) % 3) AS y".to_owned(),
        5 => "WITH a, b, y LET x = b.i".to_owned(),
        6 => "WITH a, x, y OPTIONAL MATCH (a)-[:OF {n: 2}]-(b) §".to_owned(),
        7 => format!("WITH b, x, y MATCH (a)-[:OF {{n: 3}}]-(b) WHERE {test} §"),
        8 => "WITH a, b, x CALL (b) { MATCH (b)--(c) § RETURN max(c.k) AS y }".to_owned(),
        9 => {
            "WITH a, y CALL (a) { MATCH (a)--(b) § RETURN b, b.k AS x UNION RETURN a AS b, 1 AS x }"
                .to_owned()
        }
        10 => "WITH a, b, x, y ORDER BY a.i, b.i, id(a), id(b), x, y LIMIT 40".to_owned(),
        _ => format!("WITH * WHERE {test}"),
    }
}

#[test]
fn rows_are_those_of_the_clauses_one_after_the_other() {
    let (runner, mut random) = (register(), SmallRng::seed_from_u64(1));
    runner.rows("MATCH (p:P) WHERE p.i >= 80 DETACH DELETE p");
    let (mut with_rows, mut moved) = (0, 0);
    for _ in 0..600 {
        let start = [
            "MATCH (a:P)-[:OF]->(b) §",
            "MATCH (a:P) § OPTIONAL MATCH (a)-[:OF]->(b:F) §",
            "MATCH (a:F) § MATCH (b:P {k: 1}) WHERE b.i < 9 §",
        ];
        let count = random.random_range(0..4);
        let clauses = Vec::from_iter((0..count).map(|_| clause(&mut random))).join(" ");
        let text = format!(
            "{} WITH a, b, a.k AS x, b.i AS y {clauses} WITH * WHERE {} RETURN a.i, b.i, x, y",
            start.choose(&mut random).unwrap(),
            condition(&mut random)
        );
        let rows = outcome(&runner, &text, false).expect(&text);
        with_rows += usize::from(!rows.is_empty());
        assert_eq!(Ok(rows), outcome(&runner, &text, true), "{text}");
        let text = &(text.replace('§', "") + " SKIP 0");
        let plans = [&PUSHDOWN[..], &[]].map(|disabled| {
            runner
                .engine
                .disable_rules(disabled.iter().copied().collect());
            let plan = runner.plan(text);
            let names = plan.lines().filter_map(|it| it.split_whitespace().next());
            Vec::from_iter(names.map(str::to_owned))
        });
        moved += usize::from(plans[0] != plans[1]);
    }
    assert!(with_rows > 200 && moved > 200, "{with_rows} {moved}");
}
