//! Clauses that form a cycle are one join, and the cycle is closed by intersection.

use retrograph_engine::{Edition, Rule};

use crate::shortcuts::Runner;

/// 240 people in 6 countries, each of whom knows 10 others. One knows itself, and two know each other twice.
fn people() -> Runner {
    Runner::new(&[
        "UNWIND range(0, 5) AS id CREATE (:Country {id: id})",
        "UNWIND range(0, 239) AS id MATCH (c:Country {id: id / 40}) CREATE (:Person {id: id})-[:IN]->(c)",
        "MATCH (a:Person) UNWIND range(1, 10) AS k MATCH (b:Person {id: (a.id + k * (k + 1) / 2) % 240}) CREATE (a)-[:KNOWS]->(b)",
        "MATCH (a:Person {id: 7}), (b:Person {id: 8}) CREATE (a)-[:KNOWS]->(a), (b)-[:KNOWS]->(a)",
    ])
}

/// The triples of people in one country.
const TRIPLES: u64 = 6 * 40 * 40 * 40;

const CLAUSES: [&str; 4] = [
    "MATCH (a:Person)-[:IN]->(n:Country)",
    "MATCH (b:Person)-[:IN]->(n:Country)",
    "MATCH (c:Person)-[:IN]->(n:Country)",
    "MATCH (a:Person)-[:KNOWS]-(b:Person)-[:KNOWS]-(c:Person)-[:KNOWS]-(a)",
];

fn in_order(order: [usize; 4]) -> String {
    format!(
        "{} RETURN count(*), sum(a.id * b.id - c.id), collect(a.id)[0] >= 0",
        order.map(|place| CLAUSES[place]).join(" ")
    )
}

#[test]
fn the_order_of_clauses_does_not_matter() {
    let runner = people();
    let expected = runner.rows(&in_order([3, 0, 1, 2]));
    for order in [[0, 1, 2, 3], [0, 1, 3, 2], [2, 3, 1, 0], [1, 0, 2, 3]] {
        let (rows, most) = runner.profile(&in_order(order));
        assert_eq!(rows, expected);
        assert!(most < TRIPLES / 10, "{order:?}: {most} rows");
    }
    assert_eq!(
        runner.most_rows_by(Edition::Pushdown, &in_order([0, 1, 2, 3])),
        TRIPLES
    );
}

#[test]
fn an_intersection_gives_the_rows_of_the_two_expands_in_their_order() {
    let runner = people();
    let check = || {
        for [one, two, three] in [["-", "-", "-"], ["->", "->", "-"], ["->", "-", "->"]] {
            let text = format!(
                "MATCH (a:Person)-[r:KNOWS]{one}(b)-[s:KNOWS]{two}(c)-[t:KNOWS]{three}(a) RETURN a.id, b.id, c.id, id(r), id(s), id(t)"
            );
            let (plain, _) = runner.profile_without(&[Rule::CycleIntersection], &text);
            assert!(!plain.is_empty() && runner.rows(&text) == plain, "{text}");
        }
    };
    check();
    runner.rows("MATCH (a:Person)-[r:KNOWS]->() WHERE a.id % 7 = 3 DELETE r");
    check();
    runner.graph.warm().unwrap();
    check();
}

#[test]
fn a_later_clause_is_estimated_with_the_labels_of_earlier_ones() {
    let runner = people();
    // Most places are no countries, so the type alone does not tell how many people a country has.
    runner.rows("MATCH (c:Country) SET c:Place WITH count(*) AS all UNWIND range(1, 2000) AS id CREATE (:Place:Town)");
    let cycle = "MATCH (a)-[:KNOWS]-(b)-[:KNOWS]-(c)-[:KNOWS]-(a)";
    let placed = "MATCH (a:Person)-[:IN]->(n:Country) MATCH (b:Person)-[:IN]->(n) MATCH (c:Person)-[:IN]->(n)";
    let [written, best] = [[placed, cycle], [cycle, placed]]
        .map(|clauses| runner.profile(&format!("{} RETURN count(*)", clauses.join(" "))));
    assert!(
        written.0 == best.0 && written.1 < TRIPLES / 10,
        "{written:?} {best:?}"
    );
}
