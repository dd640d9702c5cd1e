//! `retrograph-bench hierarchies`: questions about folders and groups within each other, each beside a spelling that fixes a good order.

use clap::Parser;

use crate::pairs::{self, Question};

/// Measures walks up and down trees, and checks of permissions.
#[derive(Parser)]
pub struct Settings {
    /// The accounts of the larger graph. It has as many documents, and a tenth as many folders and groups.
    #[arg(long, default_value_t = 100_000, value_parser = clap::value_parser!(u32).range(10_000..))]
    accounts: u32,
    #[command(flatten)]
    options: pairs::Options,
}

const QUESTIONS: [Question; 7] = [
    (
        "documents below a folder",
        "MATCH @<-[:IN*]-(d:Document) RETURN sum(d.size)",
        [
            "(:Folder {k: $accounts / 1000})",
            "(f:Folder {k: $accounts / 1000}) WITH f SKIP 0 MATCH (f)",
        ],
    ),
    (
        "the same, changed",
        "BEGIN MATCH @<-[:IN*]-(d:Document) SET d.size = 0 RETURN count(*)",
        [
            "(:Folder {k: $accounts / 1000})",
            "(f:Folder {k: $accounts / 1000}) WITH f SKIP 0 MATCH (f)",
        ],
    ),
    (
        "folders above a document",
        "MATCH @-[:IN*]->(f:Folder) RETURN f.k",
        [
            "(:Document {k: 7})",
            "(d:Document {k: 7}) WITH d SKIP 0 MATCH (d)",
        ],
    ),
    (
        "may one read one",
        "MATCH (a:A {k: 7}), (d:Document {k: 7}) RETURN EXISTS { @ }",
        [
            "(a)-[:MEMBER*]->()-[:READS]->()<-[:IN*]-(d)",
            "MATCH (d)-[:IN*]->()<-[:READS]-(g) WITH a, g SKIP 0 MATCH (a)-[:MEMBER*]->(g)",
        ],
    ),
    (
        "what one may read",
        "MATCH (:A {k: 7})-[:MEMBER*]->()-[:READS]->@<-[:IN*]-(d:Document) RETURN count(DISTINCT d)",
        ["()", "(f) WITH f SKIP 0 MATCH (f)"],
    ),
    (
        "all who are not in a group",
        "@ RETURN count(a)",
        [
            "MATCH (a:A) WHERE NOT (a)-[:MEMBER*]->(:Group {k: 2})",
            "MATCH (:Group {k: 2})<-[:MEMBER*]-(m) WITH collect(DISTINCT m) AS members MATCH (a:A) WHERE NOT a IN members",
        ],
    ),
    (
        "memberships implied by others",
        "MATCH (a:A)-[:MEMBER]->(g) WHERE a.k < 1000 AND @ RETURN count(*)",
        [
            "(a)-[:MEMBER*2..]->(g)",
            "EXISTS { MATCH (a)-[:MEMBER]->(h) MATCH (h)-[:MEMBER*]->(g) }",
        ],
    ),
];

/// What makes the graph. A folder has five folders and ten documents; accounts and groups are members of two groups each.
fn statements(accounts: u32) -> [String; 8] {
    let tenth = accounts / 10;
    let unique = |label| format!("CREATE CONSTRAINT FOR (n:{label}) REQUIRE n.k IS UNIQUE");
    [
        unique("A"),
        unique("Document"),
        unique("Folder"),
        unique("Group"),
        format!("UNWIND range(0, {tenth} - 1) AS k CREATE (:Folder {{k: k}}), (:Group {{k: k}})"),
        format!(
            "UNWIND range(1, {tenth} - 1) AS k
             MATCH (f:Folder {{k: k}}), (above:Folder {{k: (k - 1) / 5}})
             MATCH (g:Group {{k: k}}), (one:Group {{k: (k - 1) / 3}}), (other:Group {{k: (k - 1) / 4}})
             CREATE (f)-[:IN]->(above), (one)<-[:MEMBER]-(g)-[:MEMBER]->(other)"
        ),
        format!(
            "MATCH (g:Group), (f:Folder {{k: {tenth} / 10 + g.k * 613 % ({tenth} * 9 / 10)}}) CREATE (g)-[:READS]->(f)"
        ),
        format!(
            "UNWIND range(0, {accounts} - 1) AS k CALL (k) {{
               MATCH (f:Folder {{k: k * 31 % {tenth}}}), (one:Group {{k: k * 7919 % {tenth}}}), (other:Group {{k: k * 613 % {tenth}}})
               CREATE (:Document {{k: k, size: k % 1000}})-[:IN]->(f), (one)<-[:MEMBER]-(:A {{k: k}})-[:MEMBER]->(other)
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
