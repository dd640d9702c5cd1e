//! Long lists, texts and vectors: what is computed of them, how often, and in how much memory.

use retrograph_engine::{QueryError, RunOptions};
use retrograph_graph::PageCacheOptions;

use crate::shortcuts::{Rows, Runner, most_reads};

/// The rows of a query that has 8 MiB.
fn in_little_memory(text: &str) -> Result<Rows, QueryError> {
    let options = RunOptions {
        memory_bytes_max: Some(8 << 20),
        ..RunOptions::default()
    };
    Ok(Runner::new(&[]).run(text, &options)?.0)
}

#[test]
fn large_values_of_each_type_count_towards_the_memory_of_a_query() {
    for value in [
        "vector(range(i, i + 999), 1000, FLOAT32)",
        "{v: [vector(range(i, i + 499), 500, FLOAT64)]}",
        "range(i, i + 200)",
        "apoc.text.repeat(toString(i), 1000)",
    ] {
        let of = |rows| {
            in_little_memory(&format!(
                "UNWIND range(1, {rows}) AS i RETURN size(collect({value}))"
            ))
        };
        assert!(of(1_000).is_ok(), "{value}");
        assert!(
            matches!(of(3_000), Err(QueryError::OutOfMemory { .. })),
            "{value}"
        );
    }
}

#[test]
fn a_text_is_split_where_a_regular_expression_of_the_delimiters_matches() {
    let differing = "WITH ['a', 'aa', 'aé', 'éa', 'é', 'aéa', 'x'] AS all UNWIND all AS one UNWIND all AS other UNWIND range(0, 63) AS bits
        WITH one, other, reduce(text = '', bit IN [1, 2, 4, 8, 16, 32] | text + ['a', 'é'][bits / bit % 2]) AS text
        WHERE apoc.text.join(split(text, [one, other]), '-') <> apoc.text.replace(text, one + '|' + other, '-') RETURN text, one, other";
    assert_eq!(Runner::new(&[]).rows(differing), Rows::new());
}

/// Values of `i` items or characters, for a list `l` and a text `t`.
const PREFIXES: [&str; 4] = [
    "l[..i]",
    "range(1, i)",
    "[x IN l WHERE x <= i]",
    "split(left(t, i), '')",
];
const LONG: &str = "WITH range(1, 1200) AS l, apoc.text.repeat('a', 1200) AS t";

#[test]
fn large_values_that_are_not_kept_are_made_for_few_rows_at_a_time() {
    let expected = in_little_memory("RETURN 1200 * 1201 / 2").unwrap();
    for prefix in PREFIXES {
        for rest in [
            format!("UNWIND l AS i RETURN sum(size({prefix}))"),
            format!("UNWIND l AS i WITH {prefix} AS p SKIP 0 RETURN sum(size(p))"),
            format!("RETURN reduce(s = 0, n IN [i IN l | size({prefix})] | s + n)"),
        ] {
            assert_eq!(
                in_little_memory(&format!("{LONG} {rest}")).expect(&rest),
                expected,
                "{rest}"
            );
        }
    }
}

#[test]
fn a_list_of_large_values_is_held_to_the_memory_of_the_query() {
    for prefix in PREFIXES {
        let found = in_little_memory(&format!("{LONG} RETURN size([i IN l | {{p: {prefix}}}])"));
        assert!(
            matches!(
                found,
                Err(QueryError::OutOfMemory {
                    limit_bytes: 0x80_0000,
                    ..
                })
            ),
            "{prefix}: {found:?}"
        );
    }
}

/// The rows of a query, or its error.
fn outcome(runner: &Runner, text: &str) -> String {
    let found = runner.run(text, &RunOptions::default());
    assert!(
        matches!(found, Ok(_) | Err(QueryError::Runtime(_))),
        "{text}: {found:?}"
    );
    format!("{:?}", found.map(|(rows, _)| rows))
}

/// The outcome for a list `§` that rows share, and for a copy in each place that nothing can know to be the same.
fn shared_and_copied(graph: &[&str], text: &str) -> [String; 2] {
    ["l", "[c IN l WHERE rand() < 2]"]
        .map(|list| outcome(&Runner::new(graph), &text.replace('§', list)))
}

#[test]
fn rows_with_the_same_arguments_have_the_values_that_each_has_alone() {
    let lists = "UNWIND [range(1, 150), range(2, 41), [], [3], null, range(2, 41)] AS l UNWIND [1, 1.0, 0.0, -0.0] AS k";
    for value in [
        "reduce(s = k, y IN § | s * 1)",
        "[y IN § WHERE y < 5 | y * k]",
        "any(y IN § WHERE y * k > 100)",
        "apoc.coll.max(§) + apoc.coll.min(§)",
        "apoc.coll.set(§, 0, k)[..2]",
        "[§[x / 50..][0], §[..x / 50]]",
        "[y IN § | 1 / (y - 3 - x / 100)][0]",
    ] {
        for rest in [
            format!("UNWIND l AS x RETURN {value}"),
            format!("RETURN [x IN l | {value}]"),
            format!("RETURN reduce(all = [], x IN l | all + [{value}])"),
        ] {
            let [shared, copied] = shared_and_copied(&[], &format!("{lists} {rest}"));
            assert!(shared == copied, "{rest}");
        }
    }
}

#[test]
fn a_value_is_not_kept_across_writes_or_versions() {
    let change = "MATCH (n:N) SET n.v = n.v + 1";
    let graph = [
        "UNWIND range(1, 40) AS i CREATE (:N {i: i, v: 1})",
        change,
        change,
        change,
        change,
    ];
    let all = "MATCH (n:N) WITH collect(n) AS l";
    let sum = "reduce(s = 0, m IN § | s + m.v) % 97";
    for text in [
        format!("{all} UNWIND l AS n SET n.v = {sum} RETURN n.v"),
        format!("{all} FOREACH (n IN l | SET n.v = size(keys(apoc.map.groupBy(§, 'v'))) + 9) RETURN [n IN l | n.v]"),
        format!("{all} UNWIND l AS n CALL (n, l) {{ SET n.v = {sum} }} IN TRANSACTIONS OF 5 ROWS RETURN {sum}"),
        "WITH range(1, 40) AS l CALL (l) { FOR SYSTEM_TIME ALL MATCH (n:N {i: 1}) WHERE reduce(s = 0, y IN § | s + n.v) < 180 RETURN n.v AS v } RETURN v".to_owned(),
    ] {
        let [shared, copied] = shared_and_copied(&graph, &text);
        assert!(shared.starts_with("Ok([["), "{text}: {shared}");
        assert_eq!(shared, copied, "{text}");
    }
}

#[test]
fn what_is_drawn_is_drawn_for_each_row() {
    let runner = Runner::new(&[]);
    for value in [
        "[x IN l | rand()]",
        "apoc.coll.shuffle(l)",
        "reduce(s = 0, x IN l | s + rand())",
    ] {
        let text = format!("WITH range(1, 100) AS l UNWIND l AS i RETURN DISTINCT {value}");
        assert_eq!(runner.rows(&text).len(), 100, "{value}");
    }
}

#[test]
fn a_loop_that_reads_nothing_of_the_row_is_not_run_for_each() {
    let runner = Runner::with_page_cache(PageCacheOptions {
        misses: u32::MAX / 16,
        background: false,
        ..PageCacheOptions::default()
    });
    runner.rows("UNWIND range(1, 200) AS i CREATE (:N {v: i})");
    for rest in [
        "UNWIND l AS n RETURN n.v IN [m IN l | m.v]",
        "RETURN [n IN l | n.v / reduce(s = 0, m IN l | s + m.v)]",
        "RETURN reduce(s = 1, n IN l | s * size(keys(apoc.map.groupBy(l, 'v'))) % 7)",
    ] {
        let text = format!("PROFILE MATCH (n:N) WITH collect(n) AS l {rest}");
        let reads = most_reads(&runner.run(&text, &RunOptions::default()).unwrap().1);
        assert!((200..1_000).contains(&reads), "{rest}: {reads}");
    }
}

#[test]
fn sums_are_those_of_one_item_after_the_other() {
    let runner = Runner::new(&[]);
    for initial in [
        "0",
        "0.1",
        "n",
        "9223372036854775000",
        "CASE WHEN n > 3 THEN n END",
    ] {
        for addends in [
            "x",
            "0.1 * x + 1e15 + -1e15",
            "l[x] * n",
            "[0.5, 1.5, 4.0][x % 3] + [0.5, 1.5][x % 3 - 1]",
            "1 / (150 - x)",
            "x * 1e306",
            "[1, 0.5][x % 2]",
            "[1, 'a'][x / 19]",
        ] {
            let text = |sum| {
                format!(
                    "UNWIND [0, 3, null, 20, 200, 17, 1] AS n WITH n, range(1, n) AS l RETURN reduce(s = {initial}, x IN l | {sum} + {addends})"
                )
            };
            assert_eq!(
                outcome(&runner, &text("s")),
                outcome(&runner, &text("[s][0]")),
                "{}",
                text("s")
            );
        }
    }
}

#[test]
fn a_large_value_that_rows_share_is_not_charged_to_each() {
    for value in [
        "apoc.text.repeat('a' + k, 10000)",
        "vector(range(k, k + 3999), 4000, FLOAT64)",
    ] {
        for step in [
            "v, i ORDER BY -i SKIP 0",
            "DISTINCT v, i",
            "v, i, count(*) AS n",
        ] {
            let text = format!(
                "UNWIND [1, 2] AS k WITH {value} AS v UNWIND range(1, 1000) AS i WITH {step} RETURN count(v)"
            );
            assert_eq!(
                in_little_memory(&text).expect(&text),
                in_little_memory("RETURN 2000").unwrap()
            );
        }
    }
}

#[test]
fn joined_lists_and_texts_take_the_memory_of_few_rows() {
    for test in [
        "i IN l + l",
        "size(l + i) = 1201",
        "t + t + t + t + t + t + t + t CONTAINS 'a'",
    ] {
        let text = format!("{LONG} UNWIND l AS i WITH * WHERE {test} RETURN count(*)");
        assert_eq!(
            in_little_memory(&text).expect(test),
            in_little_memory("RETURN 1200").unwrap()
        );
    }
}

#[test]
fn keys_that_are_hashed_answer_as_those_that_are_compared() {
    let runner = Runner::new(&[]);
    for last in ["[]", "[null]", "{k: 0.0 / 0}", "{k: [1, null]}", "'no map'"] {
        for test in [
            "any(x IN l WHERE x.k = v",
            "none(x IN l WHERE v = x.k",
            "all(x IN l WHERE x.k <> v",
            "all(x IN l WHERE x <> {k: v}",
        ] {
            for others in ["[]", "[500, null, 1.0, 0.0 / 0, [1, 2]]"] {
                let text = |more| {
                    format!(
                        "UNWIND [[i IN range(1, 200) | {{k: i}}] + {last}, [], null] AS l UNWIND range(1, 99) + {others} AS v RETURN {test}{more})"
                    )
                };
                assert_eq!(
                    outcome(&runner, &text("")),
                    outcome(&runner, &text(" AND rand() < 2")),
                    "{}",
                    text("")
                );
            }
        }
    }
}

#[test]
fn a_value_for_which_there_is_no_room_is_computed_again() {
    let text = "WITH range(1, 50000) AS l UNWIND range(1, 100) AS i RETURN sum(size([x IN l | l]))";
    assert_eq!(
        in_little_memory(text).unwrap(),
        in_little_memory("RETURN 5000000").unwrap()
    );
}
