//! Scans that an index or a label stands in for.

use retrograph_engine::RunOptions;

use crate::shortcuts::Runner;

/// The same nodes with indexes and without.
fn twins(count: usize) -> [Runner; 2] {
    let nodes = [
        format!(
            "UNWIND range(0, {count} - 1) AS i CREATE (:N {{i: i, k: i * 7 % 200, odd: i % 2, s: 's' + i}})"
        ),
        "MATCH (n:N) WHERE n.i % 50 = 7 SET n:Few".to_owned(),
        "UNWIND [7.0, '7', [7], 0.0 / 0.0, null] AS k CREATE (:N:Odd {k: k, s: 1})".to_owned(),
    ];
    let indexes = [
        "CREATE CONSTRAINT FOR (n:N) REQUIRE n.i IS UNIQUE",
        "CREATE INDEX FOR (n:N) ON (n.k)",
        "CREATE INDEX FOR (n:N) ON (n.odd)",
        "CREATE INDEX FOR (n:N) ON (n.x)",
    ];
    let nodes = nodes.each_ref().map(String::as_str);
    [&indexes[..], &[]].map(|indexes| Runner::new(&[indexes, &nodes].concat()))
}

const ROWS: &str =
    "UNWIND [7, 57] AS x WITH x, null AS none, 'N' AS label, {k: x, odd: 1} AS wanted";

#[test]
fn values_of_the_row_decide_that_an_index_serves() {
    let [indexed, plain] = twins(1_000);
    for pattern in [
        "(n:N) WHERE x IS NULL OR n.k = x",
        "(n:N) WHERE (x IS NULL OR n.odd = 1) AND (none IS NULL OR toLower(n.s) = none) AND (x < 0 OR x = n.i)",
        "(n:N) WHERE n.s STARTS WITH 's' AND (size([x]) = 0 OR n.k IN [x, 3, x, null])",
        "(n:N) WHERE n.s = coalesce(none, n.s) AND n.i = coalesce(x, n.i)",
        "(n:N) WHERE CASE WHEN none > 1 THEN true WHEN x > 0 THEN n.k = x END",
        "(n:N) WHERE any(y IN [x + 2, x] WHERE n.k = y AND n.i > y)",
        "(n:N) WHERE all(key IN keys(wanted) WHERE n[key] = wanted[key])",
        "(n:N) WHERE [n.s, n.i] IN [['s8', 8], ['s' + x, x], [], 1]",
        "(n:$(label) {k: x})",
        "(n) WHERE label IN labels(n) AND n.i = x",
    ] {
        let text = format!("{ROWS} MATCH {pattern} RETURN x, n.i, n.s");
        let (rows, most) = indexed.profile(&text);
        assert!(!rows.is_empty() && most < 50, "{text}: {most}");
        assert_eq!(rows, plain.rows(&text), "{text}");
    }
}

#[test]
fn a_label_in_a_condition_is_scanned_alone() {
    let [runner, _] = twins(1_000);
    for test in [
        "name IN labels(n)",
        "name IS NULL OR name IN labels(n)",
        "any(label IN labels(n) WHERE label = name)",
        "any(label IN labels(n) WHERE label IN [name, 'Odd', 1])",
        "any(label IN ['Odd', name] WHERE label IN labels(n))",
    ] {
        let [written, plain] = [test.to_owned(), format!("coalesce({test}, false)")].map(|test| {
            format!("UNWIND ['Few', 'Few', 'Unknown', 'Odd', 'Few'] AS name MATCH (n) WHERE {test} RETURN name, id(n)")
        });
        let (rows, most) = runner.profile(&written);
        assert!(
            rows == runner.rows(&plain) && most < 100,
            "{written}: {most}"
        );
        let write =
            "MATCH (n:N {i: 57}), (m:N {i: 3}) REMOVE n:Few SET m:Few, m:Unknown CREATE (:Few)";
        let [written, plain] = runner.rows_behind(write, [&written, &plain]);
        assert_eq!(written, plain, "{test}");
    }
}

#[test]
fn rows_and_errors_are_those_of_the_scan() {
    let [indexed, plain] = twins(1_000);
    for (pattern, is_answered) in [
        ("(n:N) WHERE x IS NULL OR n.k = x", true),
        ("(n:N) WHERE x IS NULL OR n.odd = x % 2", true),
        ("(n:N) WHERE x IS NULL OR n.k = x OR n.s = 's3'", true),
        ("(n:N) WHERE NOT (x IS NULL OR n.k = x)", true),
        ("(n:N) WHERE none(y IN [x] WHERE n.k = y)", true),
        ("(n:N) WHERE all(y IN [] WHERE n.k = y)", true),
        ("(n:N) WHERE x IS NULL OR n.i = 1 / (x - 57)", false),
        ("(n:N) WHERE x IS NULL OR n.i IN [x][0]", false),
        ("(n:N) WHERE x IS NULL OR n.i = x AND n.s", false),
        (
            "(n:N) WHERE x IS NULL OR n.i = x AND toLower(n.s) = 's7'",
            false,
        ),
        (
            "(n:N) WHERE (x IS NULL OR toLower(n.s) = 's7') AND (x IS NULL OR n.i = x)",
            false,
        ),
        (
            "(n:N) WHERE (x IS NULL OR n.i = x) AND (x IS NULL OR toLower(n.s) = 's7')",
            true,
        ),
    ] {
        for rows in ["[7, 57, null, 8]", "[7, 57]"] {
            let text = format!("UNWIND {rows} AS x MATCH {pattern} RETURN x, n.i");
            let found = indexed.outcome(&text);
            assert!(found == plain.outcome(&text), "{text}");
            assert_eq!(found.is_ok(), is_answered, "{text}");
        }
    }
}

#[test]
fn a_value_that_no_node_asks_for_may_be_too_large() {
    let [indexed, _] = twins(1_000);
    let options = RunOptions {
        memory_bytes_max: Some(1 << 20),
        ..RunOptions::default()
    };
    let text = "UNWIND [9000000] AS x MATCH (n:N) WHERE n.s IS NOT NULL OR n.i IN range(0, x) RETURN count(*)";
    let (rows, _) = indexed.run(text, &options).unwrap();
    assert_eq!(rows, indexed.rows("RETURN 1005"));
}

#[test]
fn a_merge_by_a_computed_label_finds_what_it_has_made() {
    let [indexed, plain] = twins(1_000).map(|runner| {
        let (_, most) = runner.profile(
            "UNWIND range(0, 99) AS i MERGE (n:$(['N'][0]) {i: 980 + i % 40}) ON MATCH SET n.k = i ON CREATE SET n.s = i",
        );
        let now = "MATCH (n:N) WHERE n.i > 970 RETURN n.i, n.k, n.s ORDER BY n.i";
        let then = "AS OF VERSION 1 WITH 7 AS x MATCH (n:N) WHERE x IS NULL OR n.x = x RETURN n";
        (most, [now, then].map(|text| runner.rows(text)))
    });
    assert!(indexed.0 <= 100 && plain.0 > 1_000, "{}", indexed.0);
    assert_eq!(indexed.1, plain.1);
}

/// Has twins give the same rows behind a write, in its transaction and later. `is_sought` is whether the first then reads few.
fn ask(twins: &[Runner; 2], write: &str, text: &str, is_sought: bool) {
    let [indexed, plain] = twins.each_ref().map(|runner| {
        let [behind] = runner.rows_behind(write, [text]);
        // NaN equals nothing, and 1 equals 1.0.
        let (rows, most) = runner.profile(text);
        (format!("{behind:?} {rows:?}"), most)
    });
    assert_eq!(indexed.0, plain.0, "{write} {text}");
    assert_eq!(indexed.1 < 600, is_sought, "{write} {text}: {}", indexed.1);
}

#[test]
fn least_and_greatest_values_are_read_from_the_ends_of_indexes() {
    let twins = twins(9_000);
    for (text, is_sought) in [
        (
            "MATCH (n:N) RETURN min(n.i), max(n.i) + 1, max(n.k), min(n.k)",
            true,
        ),
        ("MATCH (n:N) WHERE n.i IS NOT NULL RETURN max(n.i)", true),
        ("MATCH (n:N) WHERE n.k IS NOT NULL RETURN max(n.i)", false),
        ("MATCH (n:N) RETURN max(n.i), count(*)", false),
        ("MATCH (n:N) RETURN max(n.i), max(n.s)", false),
        ("MATCH (n:N) RETURN max(n.odd)", false),
    ] {
        ask(&twins, "RETURN 1", text, is_sought);
    }
    for write in [
        "RETURN 1",
        "MATCH (n:N) WHERE n.i < 100 SET n.x = n.i % 10 * 1.0",
        "MATCH (n:N) WHERE n.i IN [4000, 4009] SET n.x = n.i % 10",
        "MATCH (n:N) WHERE n.x = 9 OR n.x = 0 DELETE n",
        "MATCH (n:N) WHERE n.x = 8 REMOVE n:N CREATE (:N {x: -0.0}), (:N {x: 0.0})",
        "UNWIND ['a', true, [1], date('2020-01-01'), point({x: 1, y: 2})] AS x CREATE (:N {x: x})",
    ] {
        ask(&twins, write, "MATCH (n:N) RETURN min(n.x), max(n.x)", true);
    }
}

#[test]
fn the_first_rows_of_an_order_are_read_from_an_end_of_an_index() {
    let twins = twins(9_000);
    let none = "RETURN 1";
    for (text, is_sought) in [
        ("RETURN n.s ORDER BY n.i SKIP 20 LIMIT 10", true),
        ("RETURN n.i, n.k AS k ORDER BY k LIMIT 70", true),
        ("RETURN n.i ORDER BY n.k, n.s DESC LIMIT 5", true),
        (
            "WHERE n.s ENDS WITH '7' RETURN n.s ORDER BY n.i LIMIT 5",
            true,
        ),
        (
            "OPTIONAL MATCH (n)-->(m) RETURN n.i, m ORDER BY n.k LIMIT 5",
            true,
        ),
        // Too few pass, too many tie, too few have the property, and some have none.
        (
            "WHERE n.s CONTAINS '000' OR n.s = 's1' RETURN n.i ORDER BY n.i LIMIT 5",
            false,
        ),
        ("RETURN n.i ORDER BY n.odd, n.s LIMIT 5", false),
        ("RETURN n.i ORDER BY n.x LIMIT 5", false),
        ("RETURN n.s ORDER BY n.i DESC LIMIT 7", false),
    ] {
        ask(&twins, none, &format!("MATCH (n:N) {text}"), is_sought);
    }
    let text = "UNWIND [1, 2] AS round MATCH (n:N) WHERE n.i % 2 = round % 2 RETURN round, n.i ORDER BY n.i LIMIT 9";
    ask(&twins, none, text, false);
    let last = "MATCH (n:N) RETURN n.i, n.k ORDER BY n.k DESC LIMIT 60";
    for (write, is_sought) in [
        ("MATCH (n:N) WHERE n.k IS NULL DELETE n", true),
        ("MATCH (n:N {i: 4000}) REMOVE n.k", false),
        ("MATCH (n:N {i: 4000}) REMOVE n:N", true),
        ("CREATE (:N {i: -1})", false),
        ("MATCH (n:N {i: -1}) SET n.k = date('2020-01-01')", true),
    ] {
        ask(&twins, write, last, is_sought);
    }
    let first = "MATCH (n:N) RETURN n.i, n.x ORDER BY n.x LIMIT 8";
    ask(
        &twins,
        "MATCH (n:N) WHERE n.i % 2000 = 1 SET n.x = -n.i",
        first,
        false,
    );
    ask(
        &twins,
        "MATCH (n:N) WHERE n.i % 2000 = 2 SET n.x = 'a'",
        first,
        true,
    );
}

#[test]
fn a_range_that_is_given_is_looked_up() {
    let twins = twins(9_000);
    let texts = "MATCH (n:N) WHERE n.i % 9 = 0 SET n.x = 'name ' + n.i";
    for (test, is_sought) in [
        (
            "(x IS NULL OR n.i >= x) AND (x IS NULL OR n.i < x + 9)",
            true,
        ),
        (
            "(none IS NULL OR n.i >= none) AND (x IS NULL OR x > n.i)",
            true,
        ),
        (
            "n.i <= coalesce(x, n.i) AND n.k >= coalesce(none, n.k)",
            true,
        ),
        ("n.i < x OR n.i > 8990.5 OR n.i > none OR n.i < 'a'", true),
        ("x IS NULL OR n.x STARTS WITH 'name ' + x", true),
        (
            "any(y IN ['name 18', 'name 7'] WHERE n.x STARTS WITH y)",
            true,
        ),
        ("n.x =~ 'name ' + x + '.*'", true),
        ("[n.i, n.k] < [x, 400]", true),
        // These are wide, or no ranges.
        ("x IS NULL OR n.i > x", false),
        ("n.x =~ 'name 7|name 9.*'", false),
        ("n.x =~ 'name 72?.*'", false),
        ("n.x =~ '(?i)NAME 7.*'", false),
        ("[n.i, n.k] <> [none, 7]", false),
        ("x IS NULL OR n.k >= [x]", false),
        ("x IS NULL OR NOT n.i > x", false),
    ] {
        let text = format!("WITH 57 AS x, null AS none MATCH (n:N) WHERE {test} RETURN n.i, n.k");
        let write = if test.contains("n.x") {
            texts
        } else {
            "RETURN 1"
        };
        let [indexed, plain] = twins.each_ref().map(|runner| {
            let [behind] = runner.rows_behind(write, [&text]);
            (format!("{behind:?}"), runner.profile(&text))
        });
        assert_eq!(indexed.0, plain.0, "{test}");
        assert_eq!(format!("{:?}", indexed.1.0), plain.0, "{test}");
        assert!(!is_sought || indexed.1.1 < 600, "{test}: {}", indexed.1.1);
    }
}

#[test]
fn the_page_behind_a_cursor_is_read_from_there() {
    let twins = twins(9_000);
    for (test, order) in [
        ("k IS NULL OR n.k > k", "n.k, n.s"),
        ("n.k > k OR n.k = k AND n.i > i", "n.k, n.i"),
        ("n.k = k AND n.i < i OR n.k < k", "n.k DESC, n.i DESC"),
        ("[n.k, n.i] > [k, i]", "n.k, n.i"),
        ("[k, i] >= [n.k, n.i]", "n.k DESC"),
        (
            "(k IS NULL OR n.odd = 1) AND (k IS NULL OR n.k >= k)",
            "n.k",
        ),
    ] {
        // Some pages are short, or empty, or begin among values of two types.
        for k in ["100", "7.0", "199", "0", "'7'", "'8'", "date()"] {
            let text = format!(
                "WITH {k} AS k, 4000 AS i MATCH (n:N) WHERE {test} RETURN n.i, n.k ORDER BY {order} LIMIT 30"
            );
            ask(&twins, "RETURN 1", &text, true);
        }
    }
    let text = "WITH 150 AS k MATCH (n:N) WHERE n.k > k OR n.k = '7' RETURN n.i, n.k ORDER BY n.k LIMIT 30";
    let [indexed, plain] = twins.each_ref().map(|runner| runner.rows(text));
    assert_eq!(indexed, plain);
    let text =
        "MATCH (n:N) WHERE [n.k, n.i] > [150, 4000] RETURN n.i, n.k ORDER BY n.k, n.i LIMIT 30";
    let write = "MATCH (n:N {k: 150}) WHERE n.i % 3 = 0 SET n.k = 150.5 CREATE (:N {k: 150.0, i: 10000 + n.i})";
    ask(&twins, write, text, true);
}

#[test]
fn who_has_read_the_last_rows_conflicts_with_a_node_that_loses_its_value() {
    let [runner, _] = twins(9_000);
    runner.rows("MATCH (n:Odd) DELETE n");
    let text = "MATCH (n:N) WITH n ORDER BY n.i DESC LIMIT 1 CREATE (:Last {s: n.s})";
    assert!(runner.commits_behind(text, "MATCH (n:N {i: 5}) SET n.s = 'other'"));
    assert!(!runner.commits_behind(text, "MATCH (n:N {i: 5}) REMOVE n.i"));
    runner.rows("MATCH (n:N {s: 'other'}) DELETE n");
    assert!(!runner.commits_behind(text, "CREATE (:N)"));
}

#[test]
fn relationships_are_found_from_the_end_that_has_the_order() {
    let [indexed, plain] = twins(9_000).map(|runner| {
        runner.rows("MATCH (n:N) WHERE n.i % 5 > 0 CREATE (n)<-[:R {w: n.i % 3}]-(:M {i: n.i})");
        runner
    });
    for (pattern, order, is_sought) in [
        ("(m:M)-[r:R]->(n:N)", "n.i", true),
        ("(n:N)-[r:R]-(m)", "n.k, m.i", true),
        ("(m:M)-[r:R]->(n:N)", "n.i DESC", false),
        ("(m:M)-[r:R]->(n:N)", "m.i", false),
        ("(m:M)<-[r:R]-(n:N)", "n.i", false),
    ] {
        let text = format!("MATCH {pattern} RETURN m.i, r.w ORDER BY {order} LIMIT 9");
        let (rows, most) = indexed.profile(&text);
        assert_eq!(rows, plain.rows(&text), "{text}");
        assert_eq!(most < 600, is_sought, "{}", indexed.plan(&text));
    }
}
