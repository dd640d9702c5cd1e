//! A sort leaves out the rows that cannot be the first of their groups, if nothing else is taken of these.

use retrograph_engine::{Collected, Parameters, RunOptions};

use crate::shortcuts::{Runner, rows_of};

/// 40 people with 5,000 messages. Times tie, some are missing, and texts begin alike.
fn messages() -> Runner {
    Runner::new(&[
        "UNWIND range(0, 39) AS i CREATE (:P {i: i, town: 't' + i % 3})",
        "MATCH (p:P) WITH collect(p) AS people UNWIND range(0, 4999) AS i
         WITH people[i * i % 40] AS p, i, i * 7919 % 1009 AS n
         CREATE (p)-[:WROTE]->(:M {i: i, n: n, few: n % 5, half: n / 2.0, day: date('2020-01-01') + duration({days: n}),
           text: 'number ' + n, some: CASE WHEN n % 4 > 0 THEN n END, any: CASE WHEN n % 2 = 0 THEN n ELSE toString(n) END})",
    ])
}

/// The rows that leave the sort of a query.
fn sorted_rows(runner: &Runner, text: &str) -> u64 {
    let text = format!("PROFILE {text}");
    let (_, summary) = runner.run(&text, &RunOptions::default()).unwrap();
    rows_of("Sort", &summary)
}

#[test]
fn groups_and_their_order_are_those_of_all_rows() {
    let runner = messages();
    let orders = [
        "m.n",
        "m.day DESC, m.i DESC",
        "m.few, m.n % 7",
        "m.half DESC",
        "m.text, m.i",
        "m.some",
        "m.some DESC, m.n",
        "m.any",
    ];
    let groups = ["", "p,", "p.town AS town,", "k,", "p, k, one,", "w,", "m,"];
    let items = ["m", "{m: m, n: m.n}", "[m.some]", "some", "m.some"];
    for (at, order) in orders.into_iter().enumerate() {
        for (group, item) in groups
            .iter()
            .flat_map(|group| items.map(|item| (group, item)))
        {
            // One batch, and many.
            let count = [300, 5_000][(at + item.len()) % 2];
            let text = |more| {
                format!(
                    "MATCH (one:P {{i: 0}}) MATCH (p:P)-[w:WROTE]->(m:M) WHERE m.i < {count}
                     WITH one, p, w, m, m.some AS some, [null, 1, 1.0, 'a'][m.i % 4] AS k ORDER BY {order}
                     WITH {group} head(collect({item}){more}) AS best RETURN *"
                )
            };
            let (found, expected) = (runner.rows(&text("")), runner.rows(&text(" + []")));
            assert!(
                format!("{found:?}") == format!("{expected:?}"),
                "{}",
                text("")
            );
        }
    }
}

#[test]
fn rows_are_left_out_only_if_nothing_but_the_first_is_taken() {
    let runner = messages();
    let text = |taken| {
        format!(
            "MATCH (p:P)-[:WROTE]->(m:M) WITH p, m, m.some AS some ORDER BY m.day DESC RETURN {taken}"
        )
    };
    for taken in [
        "p, head(collect(m))",
        "p.town, collect([m.i])[0]",
        "p, head(collect({m: m, n: m.n})).n",
    ] {
        assert!(sorted_rows(&runner, &text(taken)) < 100, "{taken}");
    }
    for taken in [
        "p, head(collect(m)), count(*)",
        "p, collect(m)[1]",
        "p, head(collect(some))",
        "p, head(collect(m.some))",
        "p, head(collect({q: 1 / (m.i + 1)})).q",
        "m.i % 2, head(collect(m))",
    ] {
        assert_eq!(sorted_rows(&runner, &text(taken)), 5_000, "{taken}");
    }
}

#[test]
fn a_row_that_is_not_the_best_still_fails() {
    let runner = messages();
    for rest in [
        "ORDER BY m.i, 1 / (m.i - 4000) RETURN p, head(collect(m))",
        "ORDER BY m.i RETURN p, head(collect({q: 1 / (m.i - 4000)})).q",
        "ORDER BY m.i RETURN 1 / (m.i - 4000), head(collect(m))",
    ] {
        let text = format!("MATCH (p:P)-[:WROTE]->(m:M) WITH p, m {rest}");
        assert!(runner.run(&text, &RunOptions::default()).is_err(), "{rest}");
    }
}

#[test]
fn rows_are_left_out_in_a_transaction_too_unless_it_has_deleted_what_they_read() {
    let runner = messages();
    let (engine, options) = (&runner.engine, RunOptions::default());
    let transaction = engine.begin(&runner.graph, options.clone()).unwrap();
    let run = |text: &str| {
        let (none, mut found) = (Parameters::new(), Collected::default());
        let ran = engine.run_in(&transaction, text, &none, &options, &mut found);
        ran.map(|summary| (found.rows, summary))
    };
    let (before, order) = (
        "MATCH (p:P)-[:WROTE]->(m:M)",
        "WITH p, m ORDER BY id(m) RETURN p.i, head(collect([m.n]))",
    );
    run("MATCH (m:M {i: 0}) SET m.n = -1").unwrap();
    let (rows, summary) = run(&format!("PROFILE {before} {order}")).unwrap();
    assert_eq!(rows[0], runner.rows("RETURN 0, [-1]")[0]);
    assert!(rows_of("Sort", &summary) < 100);
    let deletion = "FOREACH (x IN CASE m.i WHEN 4999 THEN [m] END | DETACH DELETE x)";
    let error = run(&format!("{before} {deletion} {order}")).unwrap_err();
    assert!(error.to_string().contains("was deleted"), "{error}");
}

/// The best row of each group by one order, and some of the groups by another.
fn best_groups([order, group, kept, again]: [&str; 4], count: usize, more: &str) -> String {
    format!(
        "MATCH (p:P)-[:WROTE]->(m:M) WHERE m.i < {count}
         WITH p, m, m.n AS n, m.i % 301 AS k, [null, 1, 1.0, 'a'][m.i % 4] AS alike ORDER BY {order}
         WITH {group} AS g, head(collect({{m: m, by: {kept}}}){more}) AS best
         RETURN g, best.by AS by, best.m.i AS i ORDER BY {again}"
    )
}

#[test]
fn the_first_groups_by_their_best_rows_are_those_of_all_rows() {
    let runner = messages();
    let orders = [
        ("n", "n", "by LIMIT 2"),
        ("m.day DESC, m.i", "m.day", "by DESC, i DESC LIMIT 3"),
        ("m.few", "m.few", "by SKIP 70 LIMIT 9"),
        ("m.half", "m.half", "by, g SKIP 1 LIMIT 2"),
        ("m.text", "m.text", "by LIMIT 5"),
        ("m.some DESC", "m.some", "by DESC LIMIT 100"),
        ("m.some", "m.some", "by LIMIT 0"),
        ("m.n", "m.n", "by LIMIT 9223372036854775807"),
        // These say nothing about the order of the rows.
        ("m.n", "m.n", "by DESC LIMIT 2"),
        ("m.n", "m.i", "by LIMIT 2"),
        ("m.i", "p.i", "by LIMIT 2"),
        ("m.n", "m.n", "i, by LIMIT 2"),
        // Only the last groups fail.
        ("m.i", "m.i", "by, 1 / (i - 299) LIMIT 2"),
    ];
    for (order, kept, again) in orders {
        for group in ["p", "k", "m", "alike", "m.few"] {
            for count in [300, 5_000] {
                let text = |more| best_groups([order, group, kept, again], count, more);
                let [found, expected] = ["", " + []"].map(|more| runner.outcome(&text(more)));
                assert_eq!(
                    format!("{found:?}"),
                    format!("{expected:?}"),
                    "{}",
                    text("")
                );
            }
        }
    }
}

#[test]
fn groups_beyond_the_limit_of_the_same_order_are_not_made() {
    let runner = messages();
    let groups = |again| {
        let text = best_groups(["m.day DESC", "k", "m.day", again], 5_000, "");
        let ran = runner.run(&format!("PROFILE {text}"), &RunOptions::default());
        rows_of("Aggregate", &ran.unwrap().1)
    };
    // Each batch keeps about ten, as hashes fall, and a few rows are not looked at again.
    assert!(groups("by DESC, i LIMIT 10") < 75);
    assert_eq!(groups("by, i LIMIT 10"), 301);
}
