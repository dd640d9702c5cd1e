//! The rows for which OPTIONAL MATCH finds nothing: among the others, and by themselves.

use crate::shortcuts::Runner;

/// 5,000 nodes, of which some stretches and each third have no relationship; a part of the ends has no label.
fn nodes() -> Runner {
    Runner::new(&[
        "UNWIND range(0, 4999) AS i CREATE (:P {i: i, name: 'n' + i % 9})",
        "MATCH (p:P) WITH collect(p) AS all UNWIND all AS a WITH all, a WHERE a.i % 3 > 0 AND a.i / 100 % 7 > 0
         UNWIND range(0, a.i % 4) AS n WITH a, n, all[(a.i * 31 + n) % 5000] AS b CREATE (a)-[:K {n: n}]->(b)",
        "MATCH (p:P) WHERE p.i % 5 = 0 REMOVE p:P",
    ])
}

#[test]
fn rows_without_a_match_stand_among_the_others_with_nulls() {
    let runner = nodes();
    for pattern in [
        "(a)-[k:K]->(b)",
        "(a)-[k:K]-(b:P) WHERE b.i % 2 = 0",
        "(a)-[k:K*1..2]->(b)",
        "k = (a)-->()-->(b)",
    ] {
        let shown = "RETURN a.i, name, k, b, b.name, b:P, keys(b), b IS NULL";
        let start = "MATCH (a) WITH a, a.name AS name";
        // A SKIP has the subquery run for each row by itself.
        let plain =
            format!("{start} OPTIONAL CALL (a) {{ MATCH {pattern} RETURN k, b SKIP 0 }} {shown}");
        let written = format!("{start} OPTIONAL MATCH {pattern} {shown}");
        assert!(runner.rows(&written) == runner.rows(&plain), "{written}");
    }
}

#[test]
fn rows_without_a_match_are_found_without_the_others() {
    let runner = nodes();
    for (text, tested) in [
        (
            "MATCH (a) OPTIONAL MATCH (a)-[k:K]->(b) WITH * WHERE $x IS NULL RETURN a.i, k, b.name",
            "b",
        ),
        (
            "MATCH (a) OPTIONAL MATCH (a)-[k]-(b:P {name: 'n1'}) WITH a, k WHERE $x IS NULL RETURN a.name, count(*), count(k)",
            "k",
        ),
        (
            "MATCH (a)-->(b) OPTIONAL MATCH (a)-[k:K {n: 0}]->(b) WITH * WHERE $x IS NULL RETURN a.i, b.i",
            "k",
        ),
        (
            "MATCH (p) OPTIONAL MATCH (p)-->(a) OPTIONAL MATCH (a)-->(b) WITH * WHERE $x IS NULL RETURN p.i, a.i LIMIT 3000",
            "b",
        ),
        (
            "MATCH (p) RETURN COUNT { MATCH (p)-->(a) OPTIONAL MATCH (a)-->(b) WITH a, b WHERE $x IS NULL RETURN a, b }",
            "b",
        ),
    ] {
        let (written, plain) = (
            text.replace("$x", tested),
            text.replace("$x", &format!("[{tested}][0]")),
        );
        assert!(runner.plan(&written).contains("NOT EXISTS"), "{written}");
        assert!(runner.rows(&written) == runner.rows(&plain), "{written}");
    }
    // These are not null for each match, or not only then.
    for text in [
        "MATCH (p) OPTIONAL MATCH (p)-->(a) OPTIONAL MATCH (p)-[:K]->(a) WITH * WHERE a IS NULL RETURN count(*)",
        "MATCH (a) OPTIONAL MATCH (a)-->(b) WITH * WHERE b.none IS NULL RETURN count(*)",
    ] {
        assert!(!runner.plan(text).contains("NOT EXISTS"), "{text}");
    }
}

#[test]
fn a_match_that_the_statement_has_made_counts() {
    let runner = nodes();
    let lonely = "MATCH (a) OPTIONAL MATCH (a)-[:K]->(b) WITH a, b WHERE b IS NULL";
    let expected = runner.rows("MATCH (a) WHERE COUNT { (a)-->() } = 0 RETURN count(*), 0");
    let text = format!(
        "{lonely} CREATE (a)-[:K]->(a) WITH count(*) AS made CALL () {{ {lonely} RETURN count(*) AS left }} RETURN made, left"
    );
    assert_eq!(runner.rows(&text), expected);
}
