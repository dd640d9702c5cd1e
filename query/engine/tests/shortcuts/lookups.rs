//! Scans that an index or a label stands in for.

use retrograph_engine::RunOptions;

use super::Runner;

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

#[test]
fn least_and_greatest_values_are_read_from_the_ends_of_indexes() {
    let twins = twins(9_000);
    let ask = |write: &str, text: &str, is_sought: bool| {
        let [indexed, plain] = twins.each_ref().map(|runner| {
            let [behind] = runner.rows_behind(write, [text]);
            // NaN equals nothing, and 1 equals 1.0.
            let (rows, most) = runner.profile(text);
            (format!("{behind:?} {rows:?}"), most)
        });
        assert_eq!(indexed.0, plain.0, "{write} {text}");
        assert_eq!(indexed.1 < 600, is_sought, "{write} {text}: {}", indexed.1);
    };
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
        ask("RETURN 1", text, is_sought);
    }
    for write in [
        "RETURN 1",
        "MATCH (n:N) WHERE n.i < 100 SET n.x = n.i % 10 * 1.0",
        "MATCH (n:N) WHERE n.i IN [4000, 4009] SET n.x = n.i % 10",
        "MATCH (n:N) WHERE n.x = 9 OR n.x = 0 DELETE n",
        "MATCH (n:N) WHERE n.x = 8 REMOVE n:N CREATE (:N {x: -0.0}), (:N {x: 0.0})",
        "UNWIND ['a', true, [1], date('2020-01-01'), point({x: 1, y: 2})] AS x CREATE (:N {x: x})",
    ] {
        ask(write, "MATCH (n:N) RETURN min(n.x), max(n.x)", true);
    }
}
