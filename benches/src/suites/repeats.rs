//! `retrograph-bench repeats`: questions that ask the same again for each row, or for more than they need, each beside one that does not.

use clap::Parser;

use crate::pairs::{self, Question};

/// Measures rows that are compared with their group, counts of which only 0 matters, and pages behind a cursor.
#[derive(Parser)]
pub struct Settings {
    /// The accounts of the larger graph. There is a firm for every four.
    #[arg(long, default_value_t = 100_000, value_parser = clap::value_parser!(u32).range(10_000..))]
    accounts: u32,
    #[command(flatten)]
    options: pairs::Options,
}

const QUESTIONS: [Question; 14] = [
    (
        "above the town's mean, by CALL",
        "MATCH @ WHERE a.x > mean RETURN count(*)",
        [
            "(a:A)-[:IN]->(t) CALL (t) { MATCH (t)<-[:IN]-(b) RETURN avg(b.x) AS mean } WITH *",
            "(t:T)<-[:IN]-(b) WITH t, avg(b.x) AS mean MATCH (t)<-[:IN]-(a)",
        ],
    ),
    (
        "the same by MATCH",
        "MATCH @ WHERE a.x > mean RETURN count(*)",
        [
            "(a:A)-[:IN]->(t) MATCH (t)<-[:IN]-(b) WITH a, avg(b.x) AS mean",
            "(t:T)<-[:IN]-(b) WITH t, avg(b.x) AS mean MATCH (t)<-[:IN]-(a)",
        ],
    ),
    (
        "the best firm of one's town",
        "MATCH @ RETURN max(a.k + f.k)",
        [
            "(a:A)-[:IN]->(t) CALL (t) { MATCH (t)<-[:AT]-(f) RETURN f ORDER BY f.x DESC, f.k LIMIT 1 }",
            "(t:T) CALL (t) { MATCH (t)<-[:AT]-(f) RETURN f ORDER BY f.x DESC, f.k LIMIT 1 } MATCH (t)<-[:IN]-(a)",
        ],
    ),
    (
        "how many are of one's kind",
        "MATCH @ RETURN max(a.k + alike)",
        [
            "(a:A) WITH a, COUNT { (b:A) WHERE b.kind = a.kind } AS alike",
            "(b:A) WITH b.kind AS kind, count(*) AS alike, collect(b) AS all UNWIND all AS a",
        ],
    ),
    (
        "pairs in a town, by kinds",
        "MATCH (a:A)-[:IN]->(t)@ RETURN kind, f.kind, sum(n)",
        [
            "<-[:AT]-(f) WITH a.kind AS kind, f, 1 AS n",
            " WITH t, a.kind AS kind, count(*) AS n MATCH (t)<-[:AT]-(f)",
        ],
    ),
    (
        "how many others in one's town",
        "MATCH (a:A)-[:IN]->(t)@ RETURN max(others)",
        [
            "<-[:IN]-(b) WHERE a <> b WITH a, count(b) AS others",
            " WITH a, sum(COUNT { (t)<-[:IN]-() } - 1) AS others",
        ],
    ),
    (
        "the same by COUNT { }",
        "MATCH (a:A)@ AS others RETURN max(others)",
        [
            " WITH COUNT { (a)-[:IN]->()<-[:IN]-() }",
            "-[:IN]->(t) WITH a, sum(COUNT { (t)<-[:IN]-() } - 1)",
        ],
    ),
    (
        "two labels in one MATCH",
        "MATCH (a:A)@",
        [
            ", (f:F) RETURN count(*), avg(f.x)",
            " WITH count(a.x) AS n MATCH (f:F) RETURN n, count(*), avg(f.x)",
        ],
    ),
    (
        "the latest, by NOT EXISTS",
        "MATCH (t:T)<-[:IN]-(a) @ RETURN t.k, a.k",
        [
            "WHERE NOT EXISTS { (t)<-[:IN]-(b) WHERE b.k > a.k }",
            "WITH t, max(a.k) AS last MATCH (a:A {k: last})",
        ],
    ),
    (
        "the same by OPTIONAL MATCH",
        "MATCH (t:T)<-[:IN]-(a) @ RETURN t.k, a.k",
        [
            "OPTIONAL MATCH (t)<-[:IN]-(b) WHERE b.k > a.k WITH * WHERE b IS NULL",
            "WITH t, max(a.k) AS last MATCH (a:A {k: last})",
        ],
    ),
    (
        "connected, by count(p) > 0",
        "MATCH (a:A {k: 1}), (b:A {k: 201}) @",
        [
            "MATCH p = (a)-[*]-(b) RETURN count(p) > 0",
            "RETURN EXISTS { (a)-[*]-(b) }",
        ],
    ),
    (
        "five of a comprehension",
        "MATCH (t:T {k: 1}) RETURN @",
        [
            "[(t)<-[:IN]-(a) | a {.*}][..5]",
            "COLLECT { MATCH (t)<-[:IN]-(a) WITH a LIMIT 5 RETURN a {.*} }",
        ],
    ),
    (
        "a page behind a cursor",
        "WITH 'name 5' AS name, 7 AS k MATCH (a:A) WHERE @ RETURN a.k ORDER BY a.name, a.k LIMIT 20",
        [
            "a.name > name OR a.name = name AND a.k > k",
            "a.name >= name AND (a.name > name OR a.k > k)",
        ],
    ),
    (
        "a range that may be null",
        "WITH 5000 AS low, 5100 AS high MATCH (a:A) WHERE @ RETURN sum(a.x)",
        [
            "(low IS NULL OR a.k >= low) AND (high IS NULL OR a.k < high)",
            "a.k >= low AND a.k < high",
        ],
    ),
];

/// What makes the graph. Half of the accounts and firms are in one of a hundred towns.
fn statements(accounts: u32) -> [String; 6] {
    let members = |count: u32, label: &str, link: &str| {
        format!(
            "UNWIND range(0, {count} - 1) AS k CALL (k) {{
               MATCH (t:T {{k: k % 2 * (k / 2) % 100}})
               CREATE (:{label} {{k: k, name: 'name ' + k, kind: 'kind ' + k % 7, x: k * 7919 % 1000 / 10.0}})-[:{link}]->(t)
             }} IN TRANSACTIONS"
        )
    };
    [
        "CREATE CONSTRAINT FOR (n:A) REQUIRE n.k IS UNIQUE".to_owned(),
        "CREATE CONSTRAINT FOR (n:T) REQUIRE n.k IS UNIQUE".to_owned(),
        "CREATE INDEX FOR (n:A) ON (n.name)".to_owned(),
        "UNWIND range(0, 99) AS k CREATE (:T {k: k})".to_owned(),
        members(accounts, "A", "IN"),
        members(accounts / 4, "F", "AT"),
    ]
}

/// Runs the suite and prints its table.
///
/// # Errors
/// If a query fails, or two queries that should agree do not.
pub fn run(settings: &Settings) -> anyhow::Result<()> {
    let accounts = settings.accounts;
    pairs::report(accounts, &settings.options, statements, &QUESTIONS)
}
