//! `retrograph-bench clauses`: questions whose clauses come in a costly order, each beside one that was put in order by hand.

use clap::Parser;

use crate::pairs::{self, Question};

/// Measures late conditions, rows that multiply, the first matches at a hub, and the first rows of an order.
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
        "a condition on a column",
        "MATCH (a:A)@ RETURN k, name",
        [
            " WITH a.k AS k, a.name AS name WHERE k = 7",
            " WHERE a.k = 7 WITH a.k AS k, a.name AS name",
        ],
    ),
    (
        "behind OPTIONAL MATCH, groups",
        "MATCH (a:A) @ RETURN a.name, firms",
        [
            "OPTIONAL MATCH (a)-[:OWNS]->(f) WITH a, collect(f.k) AS firms WHERE a.k = 7",
            "WHERE a.k = 7 OPTIONAL MATCH (a)-[:OWNS]->(f) WITH a, collect(f.k) AS firms",
        ],
    ),
    (
        "on what is optional",
        "MATCH (a:A)@ WHERE f.k = 7 RETURN a.name",
        [
            " OPTIONAL MATCH (a)-[:OWNS]->(f:F) WITH a, f",
            "-[:OWNS]->(f:F)",
        ],
    ),
    (
        "behind a UNION",
        "CALL { MATCH (n:A) @ RETURN n.k",
        [
            "RETURN n UNION MATCH (n:F) RETURN n } WITH n WHERE n.k = 7",
            "WHERE n.k = 7 RETURN n UNION MATCH (n:F) WHERE n.k = 7 RETURN n }",
        ],
    ),
    (
        "on the end of a path",
        "MATCH p = (:A)-[:OWNS*1..2]->(f:F) WHERE @.k = 7 RETURN p",
        ["last(nodes(p))", "f"],
    ),
    (
        "two counts for each town",
        "MATCH @ RETURN t.k, accounts, firms",
        [
            "(a:A)-[:IN]->(t:T)<-[:AT]-(f:F) WITH t, count(DISTINCT a) AS accounts, count(DISTINCT f) AS firms",
            "(a:A)-[:IN]->(t:T) WITH t, count(DISTINCT a) AS accounts MATCH (t)<-[:AT]-(f:F) WITH t, accounts, count(DISTINCT f) AS firms",
        ],
    ),
    (
        "those in the towns of firms",
        "MATCH (f:F)-[:AT]->(t) WHERE f.k % 7 = 0 @ MATCH (t)<-[:IN]-(a) RETURN count(DISTINCT a)",
        ["", "WITH DISTINCT t"],
    ),
    (
        "two labels in one MATCH",
        "MATCH (a:A)@ max(f.k)",
        [
            ", (f:F) RETURN max(a.k),",
            " WITH max(a.k) AS most MATCH (f:F) RETURN most,",
        ],
    ),
    (
        "who is not alone in a town",
        "MATCH (a:A)-[:IN]->(t)@ RETURN count(DISTINCT a)",
        [
            "<-[:IN]-(b:A) WHERE a <> b",
            " WHERE COUNT { (t)<-[:IN]-(:A) } > 1",
        ],
    ),
    (
        "the same by EXISTS",
        "MATCH (a:A)@ RETURN count(a)",
        [
            " WHERE EXISTS { (a)-[:IN]->()<-[:IN]-(b:A) WHERE a <> b }",
            "-[:IN]->(t) WHERE COUNT { (t)<-[:IN]-(:A) } > 1",
        ],
    ),
    (
        "the last ten of an index",
        "MATCH (a:A) @ RETURN a.name ORDER BY a.k DESC LIMIT 10",
        ["", "WHERE a.k IS NOT NULL"],
    ),
    (
        "the same with their firms",
        "MATCH (a:A)@-[:OWNS]->(f:F) RETURN a.name, f.k ORDER BY a.k DESC LIMIT 10",
        ["", " WITH a ORDER BY a.k DESC LIMIT 10 MATCH (a)"],
    ),
    (
        "ten that pass a condition",
        "MATCH (a:A) WHERE @ a.name ENDS WITH '7' RETURN a.name ORDER BY a.k LIMIT 10",
        ["", "a.k >= 0 AND"],
    ),
    (
        "one that passes / no index",
        "MATCH (a:A) WHERE a.name = 'name 7777' RETURN a.k ORDER BY @ DESC LIMIT 10",
        ["a.k", "a.name"],
    ),
];

/// What makes the graph. Half of the accounts and firms are in one of a hundred towns, and each account owns a firm.
fn statements(accounts: u32) -> [String; 6] {
    let firms = accounts / 4;
    [
        "CREATE CONSTRAINT FOR (n:A) REQUIRE n.k IS UNIQUE".to_owned(),
        "CREATE CONSTRAINT FOR (n:F) REQUIRE n.k IS UNIQUE".to_owned(),
        "CREATE CONSTRAINT FOR (n:T) REQUIRE n.k IS UNIQUE".to_owned(),
        "UNWIND range(0, 99) AS k CREATE (:T {k: k})".to_owned(),
        format!(
            "UNWIND range(0, {firms} - 1) AS k CALL (k) {{
               MATCH (t:T {{k: k % 2 * (k / 2) % 100}}) CREATE (:F {{k: k}})-[:AT]->(t)
             }} IN TRANSACTIONS"
        ),
        format!(
            "UNWIND range(0, {accounts} - 1) AS k CALL (k) {{
               MATCH (t:T {{k: k % 2 * (k / 2) % 100}}), (f:F {{k: k * 7919 % {firms}}})
               CREATE (f)<-[:OWNS]-(:A {{k: k, name: 'name ' + k}})-[:IN]->(t)
             }} IN TRANSACTIONS"
        ),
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
