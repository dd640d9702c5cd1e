//! Subqueries are run, and ties are broken, for the first rows of an order only.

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

#[test]
fn the_first_rows_are_those_of_the_whole_order_whatever_ties_and_comes_later() {
    let runner = Runner::new(&[
        "UNWIND range(0, 2999) AS i CREATE (:P {i: i, n: i * 7919 % 101, d: date('2020-01-01') + duration({days: i * 31 % 53})})",
        "UNWIND [-1, 200, 0.5, 'a', null] AS n CREATE (:P {i: -1, n: n, d: n})",
    ]);
    for rows in ["WHERE p.i < 60", "WHERE 0 <= p.i < 3000", ""] {
        for order in ["p.n", "p.n DESC, p.i DESC", "p.d, p.n", "p.d DESC"] {
            let all = runner.rows(&format!(
                "MATCH (p:P) {rows} RETURN p.i, p.n ORDER BY {order}"
            ));
            for limit in [0, 1, 7, 30, 43, 44, 500] {
                let text =
                    format!("MATCH (p:P) {rows} RETURN p.i, p.n ORDER BY {order} LIMIT {limit}");
                assert_eq!(runner.rows(&text), all[..limit.min(all.len())], "{text}");
            }
        }
    }
}
