//! Counts that are compared with 0, and lists of which the first items are read.

use crate::shortcuts::Runner;

/// Fourteen nodes that all know each other, one that knows nobody, and a hub.
fn clique() -> Runner {
    Runner::new(&[
        "CREATE CONSTRAINT FOR (n:N) REQUIRE n.i IS UNIQUE",
        "UNWIND range(0, 14) AS i CREATE (:N {i: i})",
        "MATCH (a:N), (b:N) WHERE a.i < b.i < 14 CREATE (a)-[:K]->(b)",
        "MATCH (a:N {i: 0}) UNWIND range(1, 9000) AS i CREATE (a)-[:HAS]->(:M {i: i * 7 % 9001})",
    ])
}

#[test]
fn whether_a_count_is_zero_is_told_by_the_first_of_endless_paths() {
    let runner = clique();
    for (test, is_positive) in [
        ("@ > 0", true),
        ("@ <> 0", true),
        ("1 <= @", true),
        ("@ = 0", false),
        ("0 >= @", false),
        ("@ < 1", false),
    ] {
        for (start, count) in [
            ("", "COUNT { (a)-[:K*]-(b) }"),
            ("", "size([(a)-[:K*]-(b) | 1])"),
            ("MATCH p = (a)-[:K*]-(b)", "count(p)"),
            ("MATCH (a)-[:K]-+(b)", "count(*)"),
            ("OPTIONAL MATCH p = (a)-[:K*]-(b)", "count(p)"),
        ] {
            for (end, is_connected) in [(13, true), (14, false)] {
                let test = test.replace('@', count);
                let text =
                    format!("MATCH (a:N {{i: 0}}), (b:N {{i: {end}}}) {start} RETURN {test}");
                let expected = format!("RETURN {}", is_positive == is_connected);
                assert_eq!(runner.rows(&text), runner.rows(&expected), "{text}");
            }
        }
    }
}

#[test]
fn a_count_that_is_read_otherwise_has_all_matches() {
    let runner = clique();
    let start = "MATCH (:N {i: 0})-[:K*1..2]->(b)";
    for (end, expected) in [
        ("RETURN count(*) > 1", "true"),
        ("RETURN count(*) = 1", "false"),
        ("WITH count(*) AS n RETURN n > 0, n", "true, 91"),
        ("WITH count(*) AS n WHERE n > 0 RETURN n + 0", "91"),
        ("RETURN count(*) > 0, max(b.i)", "true, 13"),
        (
            "WITH CASE WHEN b.i = 13 THEN b END AS c RETURN count(c) > 0",
            "true",
        ),
        (
            "SET b.seen = true WITH count(*) > 0 AS any MATCH (n {seen: true}) RETURN count(n)",
            "13",
        ),
        (
            "WITH b LIMIT 1 RETURN COUNT { (:N {i: 0})-[:K*1..2]->() } > 1",
            "true",
        ),
    ] {
        let expected = runner.rows(&format!("RETURN {expected}"));
        assert_eq!(runner.rows(&format!("{start} {end}")), expected, "{end}");
    }
}

#[test]
fn the_first_items_of_a_subquery_are_found_without_the_others() {
    let runner = clique();
    for list in [
        "[(a)-[:HAS]->(m) | m.i]",
        "[p = (a)-[:K*1..4]-(b:N {i: 5}) WHERE b.i > 2 | [n IN nodes(p) | n.i]]",
        "COLLECT { MATCH (a)-[:K*1..3]-()-[:K]-(b) RETURN b.i }",
    ] {
        for first in ["head(@)", "@[2]", "@[..5]", "@[3..6]", "@[..0]"] {
            let start = "MATCH (a:N {i: 0})";
            let text = format!("{start} RETURN {}", first.replace('@', list));
            let whole = format!(
                "{start} WITH {list} AS all RETURN {}",
                first.replace('@', "all")
            );
            let ((rows, most), (expected, all)) = (runner.profile(&text), runner.profile(&whole));
            assert_eq!(rows, expected, "{text}");
            assert!(4 * most < all, "{most} {all} {text}");
        }
    }
}
