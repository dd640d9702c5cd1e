//! Subqueries are run for the first rows of an order only.

use retrograph_engine::RunOptions;

use crate::Runner;

fn circle() -> Runner {
    Runner::new(&[
        "UNWIND range(0, 499) AS i CREATE (:P {i: i})",
        "MATCH (a:P), (b:P) WHERE (b.i - a.i + 500) % 500 IN range(1, a.i % 7) CREATE (a)-[:R]->(b)",
    ])
}

#[test]
fn they_give_what_they_give_before_the_order() {
    let runner = circle();
    for column in [
        "COUNT { (a)-->()-->(c) WHERE c.i > 3 }",
        "NOT EXISTS { (b)<--()<--(a) }",
        "[EXISTS { (a)-->(c) WHERE c.i > b.i }, COUNT { (b)--(a) }]",
    ] {
        let text = |between| {
            format!(
                "MATCH (a:P) OPTIONAL MATCH (a)-->(b) WITH a.i AS i, b.i AS j, {column} AS x {between}
                 ORDER BY i, j LIMIT 12 RETURN i, j, x"
            )
        };
        let early = runner.rows(&text("LIMIT 9999 WITH i, j, x"));
        assert_eq!(runner.rows(&text("")), early, "{column}");
        let plan = runner.run(&format!("EXPLAIN {}", text("")), &RunOptions::default());
        let plan = plan.unwrap().1.plan.unwrap();
        assert!(
            plan.find("SortTop").unwrap() < plan.rfind("Argument").unwrap(),
            "{plan}"
        );
    }
}

#[test]
fn one_that_fails_for_a_later_row_still_does() {
    let runner = circle();
    for text in [
        "MATCH (a:P) RETURN a.i, COUNT { (a)-->(b) WHERE 1 / (b.i - 400) > 0 } ORDER BY a.i LIMIT 1",
        "MATCH (p:P) WITH p.i AS i, [p, 5][p.i / 400] AS a RETURN i, EXISTS { (a)-->() } ORDER BY i LIMIT 1",
    ] {
        assert!(runner.run(text, &RunOptions::default()).is_err(), "{text}");
    }
}
