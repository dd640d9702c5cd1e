//! Walks from hubs that end with their first matches.

use crate::shortcuts::Runner;

const PEOPLE: u64 = 3_000;

/// People in two large towns and many small ones. Each third is in a small one as well.
fn towns() -> Runner {
    Runner::new(&[
        "CREATE CONSTRAINT FOR (n:T) REQUIRE n.i IS UNIQUE",
        "UNWIND range(0, 999) AS i CREATE (:T {i: 999 - i})",
        &format!(
            "UNWIND range(0, {PEOPLE} - 1) AS i CREATE (p:P {{i: i}})
             WITH p, i UNWIND [CASE WHEN i % 5 > 0 THEN i % 2 END, CASE WHEN i % 3 = 0 THEN i / 3 END] AS town
             MATCH (t:T {{i: town}}) CREATE (p)-[:IN]->(t)"
        ),
    ])
}

/// Queries with a `§` for a condition on `p` and `q`, and the same without an early end.
const QUERIES: [[&str; 2]; 4] = [
    [
        "MATCH (p:P) WHERE p.i < 150 AND EXISTS { (p)-[:IN]->()<-[:IN]-(q) WHERE § } RETURN p.i",
        "MATCH (p:P) WHERE p.i < 150 AND size([(p)-[:IN]->()<-[:IN]-(q) WHERE § | q.i]) > 0 RETURN p.i",
    ],
    [
        "MATCH (p:P)-[:IN]->(t) WHERE p.i < 150 WITH * SKIP 0 RETURN EXISTS { (t)<-[:IN]-(q) WHERE § }",
        "MATCH (p:P)-[:IN]->(t) WHERE p.i < 150 WITH * SKIP 0 RETURN head([(t)<-[:IN]-(q) WHERE § | 1]) IS NOT NULL",
    ],
    [
        "MATCH (p:P) WHERE p.i < 150 CALL (p) { MATCH (p)-[:IN]->()<-[r:IN]-(q) WHERE § RETURN r, q LIMIT 140 } RETURN sum(id(r) * p.i), sum(q.i)",
        "MATCH (p:P) WHERE p.i < 150 UNWIND [(p)-[:IN]->()<-[r:IN]-(q) WHERE § | [r, q]][..140] AS it RETURN sum(id(it[0]) * p.i), sum(it[1].i)",
    ],
    [
        "MATCH (p:P)-[:IN]->(t) WHERE p.i < 150 WITH * SKIP 0 MATCH (t)<-[:IN]-(q) WHERE § RETURN DISTINCT p.i",
        "MATCH (p:P)-[:IN]->(t) WHERE p.i < 150 WITH * SKIP 0 MATCH (t)<-[:IN]-(q) WHERE § WITH * SKIP 0 RETURN DISTINCT p.i",
    ],
];

#[test]
fn matches_are_found_wherever_they_lie_in_a_list() {
    let tests = ["q <> p", "q.i > p.i * 21", "q.i < 3 AND q <> p"];
    let pairs = tests.map(|test| QUERIES.map(|pair| pair.map(|text| text.replace('§', test))));
    let changes = ["MATCH (p:P)-[r:IN]->() WHERE p.i < 400 AND p.i % 7 = 1 DELETE r"];
    towns().agrees_behind(&changes, pairs.as_flattened());
}

#[test]
fn a_hub_is_not_read_for_each_row() {
    let runner = towns();
    for text in [
        "MATCH (p:P) WHERE EXISTS { (p)-[:IN]->()<-[:IN]-(q) WHERE q <> p } RETURN count(p)",
        "MATCH (p:P)-[:IN]->(t) WITH * SKIP 0 WHERE EXISTS { (t)<-[:IN]-(q) WHERE q <> p } RETURN count(p)",
        "MATCH (p:P) CALL (p) { MATCH (p)-[:IN]->()<-[:IN]-(q) RETURN q LIMIT 2 } RETURN count(q)",
    ] {
        let most = runner.profile(text).1;
        assert!(most < 30 * PEOPLE, "{text}: {most}");
    }
}

#[test]
fn a_run_sees_what_earlier_ones_have_written() {
    // Heads are kept in between.
    let text = "UNWIND range(1, 200) AS i MATCH (t:T {i: 0}) CALL (t, i) {
          UNWIND range(1, 4) AS round CALL (t, round) { MATCH (t)<-[r:IN]-(q) WHERE q.i > -round RETURN r, q LIMIT 1 }
          WITH DISTINCT r, q DELETE r RETURN q
        } RETURN count(DISTINCT q)";
    let runner = towns();
    assert_eq!(runner.rows(text), runner.rows("RETURN 200"));
}
