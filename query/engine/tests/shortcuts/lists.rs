//! Long lists, texts and vectors: what is computed of them, how often, and in how much memory.

use retrograph_engine::{QueryError, RunOptions};

use crate::{Rows, Runner};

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
