//! Columns are computed for the first rows of an order only, and further keys for the rows that tie.

use retrograph_engine::RunOptions;

use super::Runner;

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
        "[(a)-[*1..2]->(c) | toString(c.i * b.i)]",
        "COLLECT { MATCH (a)-->(c) RETURN c.i / 2 AS half ORDER BY half DESC LIMIT 2 }",
    ] {
        let text = |between| {
            format!(
                "MATCH (a:P) OPTIONAL MATCH (a)-->(b) WITH a.i AS i, b.i AS j, {column} AS x {between}
                 ORDER BY i, j LIMIT 12 RETURN i, j, x"
            )
        };
        let early = runner.rows(&text("LIMIT 9999 WITH i, j, x"));
        assert_eq!(runner.rows(&text("")), early, "{column}");
        let plan = runner.plan(&text(""));
        assert!(
            plan.find("SortTop").unwrap() < plan.rfind("Argument").unwrap(),
            "{plan}"
        );
    }
}

#[test]
fn a_column_fails_for_the_rows_within_the_limit() {
    let runner = circle();
    for column in [
        "1 / (a.i - 400)",
        "COUNT { (a)-->(b) WHERE 1 / (b.i - 400) > 0 }",
        "[(a)-->(b) | 1 / (b.i - 400)]",
    ] {
        for (order, fails) in [
            ("a.i LIMIT 3", false),
            ("a.i LIMIT 401", true),
            ("x LIMIT 3", true),
            ("a.i", true),
        ] {
            let text = format!("MATCH (a:P) RETURN a.i, {column} AS x ORDER BY {order}");
            assert_eq!(
                runner.run(&text, &RunOptions::default()).is_err(),
                fails,
                "{text}"
            );
        }
    }
}

#[test]
fn random_numbers_are_drawn_and_lists_are_let_go_before_the_order() {
    let runner = circle();
    for (column, is_late) in [
        ("sqrt(a.i)", true),
        ("sqrt(rand())", false),
        ("[(a)-->() | rand()]", false),
        ("sqrt(size(list))", false),
    ] {
        let text = format!(
            "EXPLAIN MATCH (a:P) WITH a, range(0, a.i) AS list RETURN {column} AS x ORDER BY a.i LIMIT 3"
        );
        let plan = runner
            .run(&text, &RunOptions::default())
            .unwrap()
            .1
            .plan
            .unwrap();
        assert_eq!(
            plan.find("SortTop").unwrap() < plan.find(" AS x").unwrap(),
            is_late,
            "{plan}"
        );
    }
}

#[test]
fn ties_are_broken_as_by_keys_that_all_rows_have() {
    let runner = Runner::new(&[
        "UNWIND range(0, 4999) AS i CREATE (:P {i: i, few: i % 3, many: i * 7919 % 4001, text: toString(i * 31 % 17)})",
        "UNWIND [-1, 0.0, 1.0, 'a', null, null] AS n CREATE (:P {i: -1, few: n, many: n, text: n})",
    ]);
    for rows in [
        "WHERE p.i = 7",
        "WHERE p.i < 40",
        "WHERE p.i >= 0",
        "",
        "WITH properties(p) AS p",
    ] {
        for order in [
            "p.few, p.text DESC",
            "p.many DESC, p.few, p.i DESC",
            "p.i, p.text",
            "p.none, p.many",
            "p.text, p.none",
        ] {
            let text = |order: &str| {
                format!("MATCH (p:P) {rows} WITH p ORDER BY {order} RETURN p.i, p.many")
            };
            let early = order.replace("p.", "[p][0].");
            assert_eq!(
                runner.rows(&text(order)),
                runner.rows(&text(&early)),
                "{}",
                text(order)
            );
        }
    }
    let text = "UNWIND [[1, {a: 1}], [2, 5]] AS row WITH row[0] AS i, row[1] AS map ORDER BY i, map.a RETURN map";
    assert!(runner.run(text, &RunOptions::default()).is_err());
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

#[test]
fn an_order_by_an_entry_of_a_map_does_not_wait_for_the_map() {
    let runner = circle();
    let others = "others: [(a)-->(b) | b.i]";
    for (map, is_late) in [
        (format!("a {{.i, {others}}}"), true),
        (format!("a {{.*, {others}}}"), true),
        (format!("{{i: a.i, {others}}}"), true),
        (format!("{{i: a.i, {others}, i: a.none}}"), true),
        (format!("a {{.i, i: -a.i, {others}}}"), false),
        (format!("a {{i: -a.i, .*, {others}}}"), false),
        (format!("a {{{others}}}"), false),
    ] {
        let text = format!("MATCH (a:P) RETURN {map} AS a ORDER BY a.i DESC");
        let (first, most) = runner.profile(&format!("{text} LIMIT 5"));
        assert_eq!(first, runner.rows(&text)[..5], "{text}");
        assert_eq!(most <= 500, is_late, "{text}");
    }
}

#[test]
fn a_column_is_not_computed_for_the_rows_that_are_skipped() {
    let runner = circle();
    for (skip, fails) in [(398, true), (400, true), (401, false)] {
        let text =
            format!("MATCH (a:P) RETURN a.i, 1 / (a.i - 400) ORDER BY a.i SKIP {skip} LIMIT 3");
        let found = runner.run(&text, &RunOptions::default());
        assert_eq!(found.is_err(), fails, "{text}");
    }
    assert_eq!(
        runner
            .rows("MATCH (a:P) RETURN a.i, COUNT { (a)-->() } ORDER BY a.i DESC SKIP 490 LIMIT 2"),
        runner.rows("UNWIND [9, 8] AS i RETURN i, i % 7")
    );
}

#[test]
fn the_first_rows_are_right_where_each_batch_has_better_ones() {
    let runner = Runner::new(&["UNWIND range(0, 6999) AS i CREATE (:P {i: i, steps: i / 9, rough: i + i * 7 % 50,
        float: CASE WHEN i % 1500 = 7 THEN 0.0 / 0.0 ELSE (i - 3000) / 4 * 0.5 END, some: CASE WHEN i % 700 > 0 THEN i END,
        edge: CASE i % 3 WHEN 0 THEN 9223372036854775807 WHEN 1 THEN i END, day: date('2020-01-01') + duration({days: i / 2}),
        any: CASE WHEN i < 2048 THEN i WHEN i < 4096 THEN i - 1000.5 ELSE i - 3000 END})"]);
    for key in ["i", "steps", "rough", "float", "some", "edge", "day", "any"] {
        for order in ["", "DESC", "DESC, p.i DESC"] {
            let text = format!("MATCH (p:P) RETURN p.i ORDER BY p.{key} {order}");
            let all = runner.rows(&text);
            for limit in [1, 4, 10, 25, 1000] {
                let text = format!("{text} LIMIT {limit}");
                assert_eq!(runner.rows(&text), all[..limit], "{text}");
            }
        }
    }
}
