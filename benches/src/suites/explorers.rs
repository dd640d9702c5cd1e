//! `retrograph-bench explorers`: questions of tools that know no schema, each beside one that has its names written out.

use clap::Parser;

use crate::pairs::{self, Question};

/// Measures types, labels and keys that are values, and pages by ids.
#[derive(Parser)]
pub struct Settings {
    /// The accounts of the larger graph. Each has four relationships.
    #[arg(long, default_value_t = 100_000, value_parser = clap::value_parser!(u32).range(10_000..))]
    accounts: u32,
    #[command(flatten)]
    options: pairs::Options,
}

const QUESTIONS: [Question; 9] = [
    (
        "two types of a hub",
        "MATCH (:Bank)-@ RETURN a.k",
        [
            "[r]-(a) WHERE type(r) IN ['OWNS', 'AUDITS']",
            "[:OWNS|AUDITS]-(a)",
        ],
    ),
    (
        "all but one type of it",
        "MATCH (:Bank)-@-(a) RETURN a.k",
        ["[:!AT]", "[:OWNS|AUDITS|PAID]"],
    ),
    (
        "paths of some types",
        "MATCH (:Bank)-@ RETURN count(*)",
        [
            "[rs*1..4]-() WHERE all(r IN rs WHERE type(r) IN ['OWNS', 'PAID'])",
            "[:OWNS|PAID*1..4]-()",
        ],
    ),
    (
        "all of a computed type",
        "MATCH (a)-[:@]->() RETURN a.k",
        ["$(toUpper('owns'))", "OWNS"],
    ),
    (
        "all of a computed label",
        "MATCH (a:@) RETURN max(a.name)",
        ["$(toUpper('a'))", "A"],
    ),
    (
        "a value in any property",
        "MATCH (a:A) WHERE @ RETURN a.k",
        [
            "any(key IN keys(a) WHERE a[key] = 'name 77')",
            "'name 77' IN [a.k, a.name, a.city, a.opened]",
        ],
    ),
    (
        "a text in listed properties",
        "MATCH (a:A) WHERE @ RETURN a.k",
        [
            "any(key IN ['name', 'city'] WHERE a[key] CONTAINS '777')",
            "a.name CONTAINS '777' OR a.city CONTAINS '777'",
        ],
    ),
    (
        "how often each key occurs",
        "MATCH (a:A) @",
        [
            "UNWIND keys(a) AS key RETURN key, count(*)",
            "RETURN count(a.k), count(a.name), count(a.city), count(a.opened)",
        ],
    ),
    (
        "a page by ids / by an index",
        "MATCH (a:A) WHERE @ LIMIT 100",
        [
            "id(a) > $accounts / 2 RETURN a.name ORDER BY id(a)",
            "a.k > $accounts / 2 RETURN a.name ORDER BY a.k",
        ],
    ),
];

/// What makes the graph. All accounts are at one bank, which owns ten and audits ten; each pays three others.
fn statements(accounts: u32) -> [String; 5] {
    [
        "CREATE CONSTRAINT FOR (n:A) REQUIRE n.k IS UNIQUE".to_owned(),
        "CREATE (:Bank)".to_owned(),
        format!(
            "MATCH (bank:Bank) UNWIND range(0, {accounts} - 1) AS k CALL (bank, k) {{
               CREATE (:A {{k: k, name: 'name ' + k, city: 'city ' + k % 100, opened: CASE WHEN k % 3 > 0 THEN date('2020-01-01') END}})-[:AT]->(bank)
             }} IN TRANSACTIONS"
        ),
        format!(
            "MATCH (a:A) UNWIND [31, 613, 7919] AS factor CALL (a, factor) {{
               MATCH (b:A {{k: (a.k * factor + 1) % {accounts}}}) CREATE (a)-[:PAID]->(b)
             }} IN TRANSACTIONS"
        ),
        "MATCH (bank:Bank), (a:A) WHERE a.k < 10 CREATE (a)<-[:OWNS]-(bank)-[:AUDITS]->(a)".to_owned(),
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
