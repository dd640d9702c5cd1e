//! Rows that cannot be among the first of an order are left out before they are grouped or get their details.

use retrograph_engine::RunOptions;

use crate::shortcuts::{Runner, rows_of};

/// 40 people with 5,000 posts, some of which have two authors, or the same twice. Times tie, and some are missing.
fn posts() -> Runner {
    Runner::new(&[
        "CREATE CONSTRAINT FOR (n:M) REQUIRE n.i IS UNIQUE",
        "UNWIND range(0, 39) AS i CREATE (:P {i: i, town: 't' + i % 3})",
        "UNWIND range(0, 4999) AS i WITH i, i * 7919 % 1009 AS n
         CREATE (:M {i: i, n: n, few: n % 5, half: CASE n WHEN 7 THEN 0.0 / 0.0 WHEN 0 THEN -0.0 ELSE n / 2 * 0.5 END,
           day: date('2020-01-01') + duration({days: i / 3}), text: n + 'th number', some: CASE WHEN n % 400 > 0 THEN n END,
           any: CASE WHEN i < 2500 THEN n WHEN i < 4500 THEN n * 1.0 ELSE toString(n) END})",
        "MATCH (p:P) WITH collect(p) AS people MATCH (m:M) UNWIND [m.i, m.i, 3][..1 + m.n % 7 / 3] AS i
         WITH people[i % 40] AS p, m CREATE (p)-[:WROTE]->(m)",
        "MATCH (m:M) UNWIND range(1, m.n % 4) AS k MATCH (p:P {i: m.n * k % 40}) CREATE (p)-[:LIKES {k: k}]->(m)",
    ])
}

const WRITTEN: &str = "MATCH (m:M)<-[:WROTE]-(p)";

#[test]
fn a_page_is_that_part_of_the_whole_order() {
    let runner = posts();
    for details in [
        "OPTIONAL MATCH (m)<-[l:LIKES]-() RETURN m, p, count(l)",
        "OPTIONAL MATCH (m)<-[l:LIKES]-(q) WHERE l.k > 1 WITH m, p, collect(q {.i, k: l.k}) AS all RETURN m, p.i, all, size(all)",
        "MATCH (m)<-[l:LIKES]-(q) WITH m AS post, p, max(l.k) AS k WITH post AS m, collect(k) AS all RETURN m, all",
        "MATCH (m)<-[l:LIKES]-(q) WITH m, q ORDER BY l.k DESC RETURN m, collect(q.i)[..2]",
        "WITH DISTINCT m, p RETURN m, p",
        "OPTIONAL MATCH (m)<-[:LIKES]-(q) RETURN @, p.town, count(DISTINCT q)",
    ] {
        for key in ["i", "n", "few", "half", "day", "text", "some", "any"] {
            for direction in ["", "DESC", "DESC, m.i"] {
                if details.contains('@') && direction.contains(',') {
                    continue;
                }
                let text = format!("{WRITTEN} {details} ORDER BY @ {direction}")
                    .replace('@', &format!("m.{key}"));
                let all = runner.rows(&format!("{text} LIMIT 300 + 9000"));
                for (skip, limit) in [(0, 1), (0, 20), (90, 10)] {
                    let text = format!("{text} SKIP {skip} LIMIT {limit}");
                    let page = Vec::from_iter(all.iter().skip(skip).take(limit));
                    let [found, page] = [format!("{:?}", runner.rows(&text)), format!("{page:?}")];
                    assert_eq!(found, page, "{text}");
                }
                let plan = runner.plan(&format!("{text} LIMIT 1"));
                assert!(plan.contains("TopFilter"), "{plan}");
            }
        }
    }
}

#[test]
fn few_rows_get_their_details() {
    let runner = posts();
    for order in ["m.day DESC", "m.n", "m.text"] {
        let text = format!(
            "PROFILE {WRITTEN} OPTIONAL MATCH (m)<-[:LIKES]-(q) RETURN m, p, collect(q.i) ORDER BY {order} LIMIT 5"
        );
        let (_, summary) = runner.run(&text, &RunOptions::default()).unwrap();
        assert!(
            (5..900).contains(&rows_of("TopFilter", &summary)),
            "{order}"
        );
    }
}

#[test]
fn no_row_is_left_out_before_a_step_that_may_drop_rows_or_fail() {
    let runner = posts();
    for details in [
        "WITH m, p, count(*) AS n WHERE n > 1 RETURN m, p ORDER BY m.n",
        "WITH m, p, count(*) AS n MATCH (m)<-[:LIKES]-() RETURN m, p ORDER BY m.n",
        "RETURN m, p, count(*) AS n ORDER BY n",
        "RETURN m, p, min(m.n) AS n ORDER BY n",
        "RETURN m, p, sum(m.any) ORDER BY m.n",
        "RETURN m, p, collect(1 / m.n) ORDER BY m.n",
        "RETURN m, p, rand(), count(*) ORDER BY m.n",
        "RETURN m, 1 / p.i, count(*) ORDER BY m.n",
        "OPTIONAL MATCH (m)<-[l:LIKES]-() WHERE l.k RETURN m, count(l) ORDER BY m.n",
        "OPTIONAL MATCH (m)<-[l:LIKES]-() RETURN m, l ORDER BY l.k",
        "SET m.n = 0 RETURN m, p, count(*) ORDER BY m.n",
    ] {
        let plan = runner.plan(&format!("{WRITTEN} {details} LIMIT 5"));
        assert!(!plan.contains("TopFilter"), "{plan}");
    }
}
