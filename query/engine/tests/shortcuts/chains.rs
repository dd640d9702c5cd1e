//! An expand reads no ids of relationships where it cannot come to one that its row has used.

use super::Runner;

#[test]
fn a_pattern_uses_no_relationship_twice() {
    let runner = Runner::new(&[
        "CREATE INDEX FOR (n:N) ON (n.i)",
        "UNWIND range(0, 29) AS i CREATE (:N {i: i})",
        // With loops, short cycles and parallel relationships, and nodes that have none of these.
        "MATCH (a:N) UNWIND [1, 2, 5] AS k MATCH (b:N {i: (a.i * a.i * k + a.i + k - 1) % 30}) CREATE (a)-[:R]->(b)",
    ]);
    let arrows = [("-", "->"), ("<-", "-"), ("-", "-")];
    for mut number in 0..arrows.len().pow(3) {
        let steps = [("a", "r", "b"), ("b", "s", "c"), ("c", "t", "d")].map(|(from, name, to)| {
            let (left, right) = arrows[number % arrows.len()];
            number /= arrows.len();
            format!("({from}){left}[{name}:R]{right}({to})")
        });
        for start in [
            "UNWIND range(0, 29) AS i CALL (i) { MATCH (a:N {i: i}) RETURN a LIMIT 1 } MATCH (a)",
            "MATCH (a:N {i: 0})",
            "MATCH (a:N {i: 7})",
            "MATCH (c:N {i: 1})",
        ] {
            for (length, differ) in [(2, "r <> s"), (3, "r <> s AND r <> t AND s <> t")] {
                for answer in ["count(*)", "count(DISTINCT c), sum(c.i), count(s)"] {
                    let (one, apart) =
                        (steps[..length].join(", "), steps[..length].join(" MATCH "));
                    assert_eq!(
                        runner.rows(&format!("{start} MATCH {one} RETURN {answer}")),
                        runner.rows(&format!(
                            "{start} MATCH {apart} WHERE {differ} RETURN {answer}"
                        )),
                        "{start} {one} {answer}"
                    );
                }
            }
        }
    }
}

#[test]
fn rows_that_are_only_counted_go_on_in_parts() {
    let runner = Runner::new(&[
        "CREATE (hub:Hub) WITH hub UNWIND range(1, 500) AS i CREATE (:Spoke)-[:R]->(hub)-[:R]->()",
    ]);
    let chain = "MATCH (:Spoke)-[:R]->(hub) WITH hub ORDER BY id(hub) MATCH (hub)-[:R]->()";
    let all = runner.rows(&format!("{chain} RETURN count(*), sum(2)"));
    assert_eq!(all, runner.rows("RETURN 250000, 500000"));
    let (_, most) = runner.profile(&format!("{chain} WITH 1 AS one LIMIT 5 RETURN count(*)"));
    assert!(most < 100_000, "{most}");
}
