//! Functions, groups and aggregates give of whole columns what they give of single values.

use retrograph_engine::functions::registry;
use retrograph_engine::{QueryError, RunOptions};

use crate::shortcuts::Runner;

/// Properties of each kind, for a number `i`.
const PROPERTIES: [(&str, &str); 12] = [
    ("small", "i * 7 % 5 - 1"),
    (
        "extreme",
        "[-9223372036854775808, 9007199254740993, 3][i % 3]",
    ),
    ("float", "(i * 37 % 101 - 50) * 0.125"),
    (
        "odd",
        "[0.0, -0.0, 0.0 / 0.0, 1.0 / 0.0, 1e300, 0.49999999999999994, 9007199254740992.0][i % 7]",
    ),
    ("mixed", "[1, 1.0, 2.5, -0.0, 0, 0.0 / 0.0][i * i % 17 % 6]"),
    ("truth", "i % 3 = 0"),
    ("text", "['Oslo', 'oslo', '12', ''][i % 4]"),
    ("near", "date('1969-12-28') + duration({days: i % 9})"),
    (
        "day",
        "date('0001-01-01') + duration({days: i % 97 * 7919})",
    ),
    (
        "local",
        "localdatetime('1969-12-01T00:00:00.123456789') + duration({minutes: i % 97 * 977})",
    ),
    // Midnight was skipped there, and an hour came twice.
    (
        "zoned",
        "datetime(['2018-11-03T22:00', '2018-02-17T22:00'][i % 2] + '[America/Sao_Paulo]') + duration({minutes: i % 9 * 25})",
    ),
    (
        "offset",
        "datetime('2024-12-29T00:00+05:45') + duration({hours: i % 97})",
    ),
];

/// So many nodes that have them, but for each eleventh.
fn runner(nodes: usize) -> Runner {
    let all = PROPERTIES
        .map(|(key, value)| format!("n.{key} = {value}"))
        .join(", ");
    Runner::new(&[&format!(
        "UNWIND range(1, {nodes}) AS i CREATE (n:N {{i: i}}) WITH * WHERE i % 11 <> 0 SET {all}"
    )])
}

/// The rows or the error of a query as text, which tells 1 from 1.0 and has NaN equal to itself.
fn outcome(runner: &Runner, text: &str) -> Result<String, String> {
    let found = runner.run(text, &RunOptions::default());
    found
        .map(|(rows, _)| format!("{rows:?}"))
        .map_err(|error| error.to_string())
}

/// Compares an expression of each property `@` with itself in a `reduce`, which goes row by row. Gives how many have values.
fn compare_with_single_rows(runner: &Runner, expression: &str) -> usize {
    let has_values = PROPERTIES.iter().filter(|(key, _)| {
        let expression = expression.replace('@', &format!("n.{key}"));
        let [whole, single] = [
            expression.clone(),
            format!("reduce(last = null, once IN [1] | {expression})"),
        ]
        .map(|item| outcome(runner, &format!("MATCH (n:N) RETURN {item} AS item")).ok());
        assert_eq!(whole, single, "{expression}");
        whole.is_some()
    });
    has_values.count()
}

#[test]
fn each_function_of_a_column_is_that_of_its_values() {
    let runner = runner(100);
    // Those of APOC have no loops of their own, and some make values as large as their argument.
    let functions = registry::all().iter().filter(|function| {
        function.is_deterministic && function.required <= 1 && !function.name.starts_with("apoc.")
    });
    let compared = functions
        .map(|function| compare_with_single_rows(&runner, &format!("{}(@)", function.name)));
    assert!(compared.sum::<usize>() > 200);
}

#[test]
fn operators_and_several_arguments_give_what_single_rows_do() {
    let runner = runner(200);
    for expression in [
        "-@",
        "@ ^ 2",
        "n.small ^ @",
        "@ % 2.5",
        "[@ < n.odd, n.float >= @, @ = 9007199254740992.0]",
        "round(@, 2)",
        "nullIf(@, n.small)",
        "n.text + @",
        "toLower(n.text) + toString(@)",
        "left(@, n.small + 1)",
        "@ IN ['oslo', 1, null]",
        "@ =~ n.text + '.*'",
        "coalesce(@, toUpper(n.text), 'none')",
        "CASE WHEN n.truth THEN @ WHEN n.small > 0 THEN 'other' END",
        "[n['text'], n['unknown'], n[n.text], @]",
    ] {
        assert!(
            compare_with_single_rows(&runner, expression) > 0,
            "{expression}"
        );
    }
}

#[test]
fn times_are_truncated_together_as_alone() {
    let runner = runner(60);
    for unit in "millennium century decade year weekYear quarter month week day hour minute second millisecond microsecond".split(' ') {
        let compared = ["date", "localdatetime", "datetime", "time"].map(|kind| compare_with_single_rows(&runner, &format!("{kind}.truncate('{unit}', @)")));
        assert!(compared.iter().sum::<usize>() >= 9, "{unit}");
    }
}

#[test]
fn random_numbers_are_drawn_for_rows_that_are_alike() {
    let runner = runner(200);
    assert_eq!(
        runner.rows(
            "MATCH (n:N) WITH n.truth AS truth, rand() AS drawn RETURN count(DISTINCT drawn)"
        ),
        runner.rows("RETURN 200")
    );
}

#[test]
fn a_number_is_rounded_as_its_digits_say() {
    let differing = "UNWIND range(-300, 300) AS i UNWIND [i / 200.0, i / 2000.0 + 1e8, sin(i) * 10 ^ (i % 17), i * 0.005, i / 0.0, -0.0] AS x UNWIND range(0, 10) AS places
        WITH * WHERE toString(round(x, places)) <> toString(round(x, places, 'HALF_UP')) RETURN x, places";
    assert_eq!(outcome(&Runner::new(&[]), differing).unwrap(), "[]");
}

#[test]
fn keys_in_columns_have_the_groups_of_keys_in_lists() {
    let runner = runner(700);
    for (key, _) in PROPERTIES {
        for pair in [
            [
                "RETURN @, count(*)",
                "WITH [@] AS k, count(*) AS c RETURN k[0], c",
            ],
            [
                "RETURN @, sum(n.i)",
                "WITH [@] AS k, sum(n.i) AS c RETURN k[0], c",
            ],
            [
                "RETURN toLower(n.text) AS t, @, sum(n.i)",
                "WITH [toLower(n.text), @] AS k, sum(n.i) AS c RETURN k[0], k[1], c",
            ],
            ["RETURN DISTINCT @", "WITH DISTINCT [@] AS k RETURN k[0]"],
            [
                "RETURN count(DISTINCT @)",
                "WITH DISTINCT [@] AS k RETURN count(k[0])",
            ],
            [
                "RETURN n.truth, collect(DISTINCT @)",
                "WITH DISTINCT [n.truth, @] AS k RETURN k[0], collect(k[1])",
            ],
        ] {
            let [flat, listed] = pair.map(|rest| {
                outcome(
                    &runner,
                    &format!("MATCH (n:N) {}", rest.replace('@', &format!("n.{key}"))),
                )
                .unwrap()
            });
            assert_eq!(flat, listed, "{key}: {}", pair[0]);
        }
    }
}

#[test]
fn aggregates_by_group_are_those_of_each_group_alone() {
    let runner = runner(700);
    for (key, _) in PROPERTIES {
        for aggregate in ["count", "sum", "avg", "min", "max", "stDev", "collect"] {
            let grouped =
                format!("MATCH (n:N) RETURN n.i % 4 AS k, {aggregate}(n.{key}) ORDER BY k");
            let alone = format!(
                "UNWIND range(0, 3) AS k CALL (k) {{ MATCH (n:N) WHERE n.i % 4 = k RETURN {aggregate}([n.{key}][0]) AS a }} RETURN k, a"
            );
            assert_eq!(
                outcome(&runner, &grouped),
                outcome(&runner, &alone),
                "{grouped}"
            );
        }
    }
}

#[test]
fn extremes_and_percentiles_stand_at_their_places_in_the_order() {
    let runner = runner(300);
    for key in ["small", "extreme", "float", "odd", "mixed"] {
        let numbers =
            format!("MATCH (n:N) UNWIND range(1, 20) AS part WITH part / 20.0 AS p, n.{key} AS x");
        let sorted = format!("{numbers} ORDER BY p, x WITH p, collect(x) AS all");
        let found = format!(
            "{numbers} RETURN p, percentileDisc(x, p), min(x) + 0.0, max(x) + 0.0, percentileCont(x, p) ORDER BY p"
        );
        let grouped_by = |keys| {
            outcome(
                &runner,
                &format!(
                    "MATCH (n:N) WITH {keys} percentileCont(n.{key}, 0.3) AS found RETURN found"
                ),
            )
            .unwrap()
        };
        assert_eq!(grouped_by(""), grouped_by("n.i > 0 AS all,"), "{key}");
        let expected = format!(
            "{sorted} WITH *, p * (size(all) - 1) AS at RETURN p, all[toInteger(ceil(p * size(all))) - 1], all[0] + 0.0, all[-1] + 0.0,
             CASE at % 1 WHEN 0 THEN toFloat(all[toInteger(at)]) ELSE all[toInteger(at)] * (1 - at % 1) + all[toInteger(at) + 1] * (at % 1) END"
        );
        assert_eq!(
            outcome(&runner, &found).unwrap(),
            outcome(&runner, &expected).unwrap(),
            "{key}"
        );
    }
}

#[test]
fn columns_show_what_has_changed_since_their_pages_were_built() {
    let runner = runner(5_000);
    let differing =
        "MATCH (n:N) WHERE coalesce(n.text, 0) <> coalesce(properties(n).text, 0) RETURN n.i";
    for (every, value) in [
        (900, "'Oslo'"),
        (600, "'Bergen'"),
        (450, "null"),
        (300, "n.i"),
        (200, "'oslo'"),
        (9, "'Molde'"),
    ] {
        let change = format!(
            "MATCH (n:N) WHERE n.i % {every} = 0 SET n.text = {value} WITH count(*) AS changed"
        );
        for text in [&format!("{change} {differing}"), differing] {
            assert_eq!(outcome(&runner, text).unwrap(), "[]", "{value}");
        }
    }
}

#[test]
fn a_computed_key_is_looked_up_where_the_element_is_seen() {
    let runner = runner(50);
    runner.rows("MATCH (n:N) SET n.later = 1");
    let text = "MATCH (n:N) WITH collect(n) AS all CALL (all) { AS OF VERSION 1 UNWIND all AS n RETURN sum(n['la' + 'ter']) AS computed, sum(n.later) AS written } RETURN [computed, written]";
    assert_eq!(runner.rows(text), runner.rows("RETURN [50, 50]"));
}

#[test]
fn many_relationships_have_their_own_ends_and_ids() {
    let runner = runner(100);
    let wrong = "MATCH (a:N) OPTIONAL MATCH (a)-[r]->(b) WITH *, startNode(r) AS start, endNode(r) AS end, id(r) AS id
        RETURN count(start) = count(r), sum(CASE WHEN start <> a OR end <> b OR 'r:' + id <> elementId(r) THEN 1 END), count(DISTINCT r) = count(r)";
    for half in 0..2 {
        let made = format!(
            "MATCH (a:N), (b:N {{i: a.i * 7 % 100 + 1}}) WHERE a.i % 2 = {half} CREATE (a)-[:R]->(b) WITH count(*) AS made"
        );
        for text in [&format!("{made} {wrong}"), wrong] {
            assert_eq!(runner.rows(text), runner.rows("RETURN true, 0, 1 = 1"));
            runner.graph.warm().unwrap();
        }
    }
}

#[test]
fn held_rows_are_charged_for_the_values_of_their_codes() {
    let options = RunOptions {
        memory_bytes_max: Some(2 << 20),
        ..RunOptions::default()
    };
    for text in [
        "toString(i % 3)",
        "toString(i / 1000)",
        "CASE i % 2 WHEN 0 THEN 'even' ELSE 'odd' END",
    ] {
        let sorted = |hundreds| {
            let query = format!(
                "UNWIND range(1, {hundreds}) AS i UNWIND range(1, 100) AS j WITH {text} AS text ORDER BY text RETURN text"
            );
            Runner::new(&[])
                .run(&query, &options)
                .map(|(rows, _)| rows.len())
        };
        assert_eq!(sorted(200).unwrap(), 20_000, "{text}");
        assert!(
            matches!(sorted(900), Err(QueryError::OutOfMemory { .. })),
            "{text}"
        );
    }
}

#[test]
fn distinct_nodes_are_counted_for_each_group_whatever_comes_between_them() {
    let runner = runner(3_000);
    let rows =
        "MATCH (n:N) UNWIND [1, 2, 3] AS turn OPTIONAL MATCH (m:N {i: n.i * n.i % 3100 / turn})";
    for key in ["n", "n.i % 7", "n.i / 500, turn"] {
        for value in [
            "m",
            "n",
            "CASE WHEN n.i > 2500 AND turn = 2 THEN n.i % 5 ELSE m END",
        ] {
            let [counted, collected] = ["count(DISTINCT @)", "size(collect(DISTINCT @))"]
                .map(|call| format!("{rows} RETURN {key}, {}", call.replace('@', value)));
            assert!(
                runner.rows(&counted) == runner.rows(&collected),
                "{counted}"
            );
        }
    }
}
