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
