//! `retrograph-bench transfers`: questions about accounts, transfers and their history, each beside a plainer one that touches as much.

use clap::Parser;

use crate::pairs::{self, Question};

/// Measures ranges of versions, dates, orders, indexes, fuzzy names and paths.
#[derive(Parser)]
pub struct Settings {
    /// The accounts of the larger graph. It has ten times as many transfers, and a tenth as many commits that change some.
    #[arg(long, default_value_t = 100_000, value_parser = clap::value_parser!(u32).range(1_000..))]
    accounts: u32,
    #[command(flatten)]
    options: pairs::Options,
}

const QUESTIONS: [Question; 50] = [
    (
        "all versions of a 1-hop / now",
        "@ MATCH (:A {k: 7})-->(b) RETURN b.risk",
        ["FOR SYSTEM_TIME ALL", ""],
    ),
    (
        "all versions of a label / now",
        "@ MATCH (a:A) RETURN count(DISTINCT a.risk)",
        ["FOR SYSTEM_TIME ALL", ""],
    ),
    (
        "busy node, valid / system time",
        "FOR @_TIME ALL MATCH (a:A {k: 0}) RETURN max(a.risk)",
        ["VALID", "SYSTEM"],
    ),
    (
        "system_from / a datetime",
        "MATCH ()-[r]->() RETURN max(@)",
        ["system_from(r)", "r.at"],
    ),
    (
        "changes with states / without",
        "CALL graph.changes(2) YIELD @ AS x WITH x LIMIT 10000 RETURN count(x)",
        ["after", "id"],
    ),
    (
        "into a large commit / a small",
        "MATCH (a:A {k: $accounts - 9}) CALL graph.changes(@, elementId(a)) YIELD id RETURN id LIMIT 1",
        ["1", "9"],
    ),
    (
        "filter by date / integer",
        "MATCH ()-[r]->() WHERE @ RETURN count(*)",
        ["r.day > date('2022-01-01')", "r.n > 500"],
    ),
    (
        "filter by zoned time / integer",
        "MATCH ()-[r]->() WHERE @ RETURN count(*)",
        ["r.at > datetime('2022-01-01')", "r.n > 500"],
    ),
    (
        "first / last of a collect",
        "MATCH (a)-[r]->() WITH a, @(collect({r: r, at: r.at})) AS one RETURN max(one.at)",
        ["head", "last"],
    ),
    (
        "group by month / remainder",
        "MATCH ()-[r]->() RETURN @, count(*)",
        ["r.day.month", "r.n % 12"],
    ),
    (
        "sum of CASE / product",
        "MATCH ()-[r]->() RETURN sum(@)",
        ["CASE WHEN r.n > 500 THEN r.amount END", "r.n * r.amount"],
    ),
    (
        "top ten floats / integers",
        "MATCH ()-[r]->() RETURN r ORDER BY @ DESC LIMIT 10",
        ["r.amount", "r.n"],
    ),
    (
        "sorted / as found",
        "MATCH ()-[r]->() WITH r.amount AS x @ RETURN collect(x)[-5]",
        ["ORDER BY x", ""],
    ),
    (
        "fuzzy name / exact",
        "CALL db.index.fulltext.queryNodes('names', 'c4ca42@') YIELD node RETURN node",
        ["~1", ""],
    ),
    (
        "5 hops in order of time / all",
        "MATCH (:A {k: 7})-[rs*1..5]->(b) @ RETURN sum(b.risk)",
        [
            "WHERE all(i IN range(1, size(rs) - 1) WHERE rs[i - 1].day < rs[i].day)",
            "",
        ],
    ),
    (
        "sums of paths / last amounts",
        "MATCH (:A {k: 7})-[rs*1..5]->() RETURN max(@)",
        [
            "reduce(sum = 0, r IN rs | sum + r.amount)",
            "last(rs).amount",
        ],
    ),
    (
        "versions of a transfer / now",
        "@ MATCH ()-[r:T {number: 77}]->() RETURN r.amount",
        ["FOR SYSTEM_TIME ALL", ""],
    ),
    (
        "half the accounts, index / scan",
        "MATCH (a:A) WHERE a.k@ >= $accounts / 2 RETURN sum(a.risk)",
        ["", " + 0"],
    ),
    (
        "a common value, index / scan",
        "MATCH (a:A) WHERE a.kind@ = 1 RETURN sum(a.risk)",
        ["", " + 0"],
    ),
    (
        "half the transfers, index / scan",
        "MATCH ()-[r:T]->() WHERE r.number@ >= 5 * $accounts RETURN count(*)",
        ["", " + 0"],
    ),
    (
        "part of a name, index / scan",
        "MATCH (a@) WHERE a.name CONTAINS '4ca4' RETURN a.k",
        [":A", ""],
    ),
    (
        "1,000 ranges / values",
        "UNWIND range(1, 1000) AS i MATCH (a:A) WHERE @ RETURN count(*)",
        ["i <= a.k < i + 1", "a.k = i"],
    ),
    (
        "paths to one / its distances",
        "MATCH (b:A {k: 900}) MATCH p = @ RETURN a, min(length(p)) AS length ORDER BY length DESC LIMIT 1",
        ["shortestPath((a:A)-[*0..]->(b))", "(b)<-[*0..]-(a:A)"],
    ),
    (
        "either end / no direction",
        "MATCH (a:A)@ RETURN sum(r.amount)",
        [
            "-[r]->(b:A) WHERE a.k = 900 OR b.k = 900",
            "-[r]-(b:A) WHERE a.k = 900",
        ],
    ),
    (
        "pattern in WHERE / in MATCH",
        "MATCH (a:A)@-->(:A {k: 900}) RETURN sum(a.risk)",
        [" WHERE (a)", ""],
    ),
    (
        "two clauses / one",
        "MATCH (a:A)@-->(:A {k: 900}) RETURN sum(a.risk)",
        [" MATCH (a)", ""],
    ),
    (
        "NOT a pattern / any transfer",
        "MATCH (a:A) WHERE NOT (a)-->(@) RETURN count(*)",
        [":A {k: 900}", ""],
    ),
    (
        "averages in CALL / by groups",
        "MATCH (a:A) @ RETURN max(mean)",
        [
            "CALL (a) { MATCH (a)-[r]->() RETURN avg(r.amount) AS mean }",
            "OPTIONAL MATCH (a)-[r]->() WITH a, avg(r.amount) AS mean",
        ],
    ),
    (
        "group by labels / by kind",
        "MATCH (a) RETURN @, count(*)",
        ["labels(a)", "a.kind"],
    ),
    (
        "order of maps / of nodes",
        "MATCH (a:A) RETURN a {.name, to: [(a)-->(b) | b.k]} AS @ ORDER BY a.name LIMIT 20",
        ["a", "map"],
    ),
    (
        "optional key / given key",
        "WITH 900 AS k MATCH (a:A) WHERE @ a.k = k RETURN a.risk",
        ["k IS NULL OR", ""],
    ),
    (
        "computed label / written",
        "WITH 'A' AS label MATCH (a:@ {k: 900}) RETURN a.risk",
        ["$(label)", "A"],
    ),
    (
        "greatest key / one key",
        "MATCH (a:A @) RETURN max(a.k)",
        ["", "{k: 900}"],
    ),
    (
        "namesakes by OR / by one key",
        "MATCH (a:A), (b:A) WHERE a.k < b.k AND (toUpper(a.name) = toUpper(b.name) @) RETURN count(*)",
        ["OR a.name = reverse(b.name)", ""],
    ),
    (
        "two optional matches / one",
        "MATCH (a:A) OPTIONAL MATCH (a)-->(b) @ RETURN count(DISTINCT b), count(DISTINCT c)",
        ["OPTIONAL MATCH (a)<--(c)", "WITH b, b AS c"],
    ),
    (
        "a page with details / without",
        "MATCH (a:A) @ RETURN a.name, to ORDER BY a.name LIMIT 20",
        [
            "OPTIONAL MATCH (a)-->(b) WITH a, collect(b.k) AS to",
            "WITH a, [] AS to",
        ],
    ),
    (
        "last three of each / the last",
        "MATCH (a:A) CALL (a) { MATCH (a)-[r]->() @ } RETURN max(at)",
        [
            "RETURN r.at AS at ORDER BY at DESC LIMIT 3",
            "RETURN max(r.at) AS at",
        ],
    ),
    (
        "groups in CALL / by groups",
        "MATCH (a:A) @ RETURN max(n)",
        [
            "CALL (a) { MATCH (a)-->(b) RETURN b.kind AS kind, count(*) AS n }",
            "MATCH (a)-->(b) WITH a, b.kind AS kind, count(*) AS n",
        ],
    ),
    (
        "UNION in CALL / no direction",
        "MATCH (a:A) CALL (a) { @ } RETURN max(b.risk)",
        [
            "MATCH (a)-->(b) RETURN b UNION ALL MATCH (a)<--(b) RETURN b",
            "MATCH (a)--(b) RETURN b",
        ],
    ),
    (
        "latest ten / earliest",
        "MATCH (a:A) RETURN a.name ORDER BY a.k @ LIMIT 10",
        ["DESC", ""],
    ),
    (
        "a page of groups / of rows",
        "MATCH (a:A)-->(b) @ RETURN a.name, b.name, to ORDER BY a.k DESC LIMIT 20",
        [
            "OPTIONAL MATCH (b)-->(c) WITH a, b, collect(c.k) AS to",
            "WITH a, b, [] AS to",
        ],
    ),
    (
        "a late page / its keys",
        "MATCH (a:A) RETURN a.k @ ORDER BY a.k SKIP $accounts / 20 LIMIT 20",
        [", [(a)-->(b) | b {.*}]", ""],
    ),
    (
        "EXISTS of two hops / COUNT",
        "MATCH (a:A) WHERE @ RETURN count(*)",
        [
            "EXISTS { (a)-[{n: 7}]->()-->({kind: 1}) }",
            "COUNT { (a)-[{n: 7}]->()-->({kind: 1}) } = 1",
        ],
    ),
    (
        "years of numbers / of dates",
        "MATCH ()-[r]->() RETURN @.year, count(*)",
        ["datetime({epochSeconds: r.number * 100})", "r.day"],
    ),
    (
        "groups in a transaction / alone",
        "@ MATCH ()-[r]->() RETURN r.at.month, avg(r.amount)",
        ["BEGIN", ""],
    ),
    (
        "MERGE of few values / MATCH",
        "BEGIN MATCH (a:A) @ (b:A {k: a.k % 30}) RETURN count(b)",
        ["MERGE", "MATCH"],
    ),
    (
        "FOREACH / UNWIND",
        "BEGIN MATCH (a:A) @ RETURN count(*)",
        [
            "FOREACH (i IN [a.k] | CREATE (:B {i: i}))",
            "UNWIND [a.k] AS i CREATE (:B {i: i})",
        ],
    ),
    (
        "lightest path / shortest",
        "MATCH (a:A {k: 7}), (b:A {k: 900}) @ RETURN length(path)",
        [
            "CALL algo.dijkstra(a, b, {weight: 'amount'}) YIELD path",
            "MATCH path = shortestPath((a)-[*]->(b))",
        ],
    ),
    (
        "ten lightest paths / one",
        "MATCH (a:A {k: 7}), (b:A {k: 900}) CALL algo.kShortestPaths(a, b, @, {weight: 'amount'}) YIELD weight RETURN weight",
        ["10", "1"],
    ),
    (
        "triangles / components",
        "CALL algo.@() YIELD node RETURN count(node)",
        ["triangles", "wcc"],
    ),
];

/// What makes the graph. The indexes come after the accounts, as after an import.
fn statements(accounts: u32) -> [String; 8] {
    [
        format!("UNWIND range(0, {accounts} - 1) AS k CREATE (:A {{k: k, kind: k % 2, risk: 0, name: left(apoc.util.md5([k]), 6)}})"),
        "CREATE CONSTRAINT FOR (a:A) REQUIRE a.k IS UNIQUE".to_owned(),
        "CREATE FULLTEXT INDEX names FOR (a:A) ON EACH [a.name]".to_owned(),
        format!(
            "UNWIND range(0, 10 * {accounts} - 1) AS i CALL (i) {{
               MATCH (a:A {{k: i / 10}}), (b:A {{k: i * i % 1000003 % {accounts}}})
               WITH *, datetime({{epochSeconds: 1600000000 + i * 61803399 % 100000000, timezone: 'Europe/Berlin'}}) AS at
               CREATE (a)-[:T {{number: i * 7919 % (10 * {accounts}), n: i % 1000, amount: i * i % 99991 / 100.0, at: at, day: date(at)}}]->(b)
             }} IN TRANSACTIONS"
        ),
        "CREATE INDEX FOR (a:A) ON (a.kind)".to_owned(),
        "CREATE TEXT INDEX FOR (a:A) ON (a.name)".to_owned(),
        "CREATE INDEX FOR ()-[r:T]-() ON (r.number)".to_owned(),
        format!(
            "UNWIND range(1, {accounts} / 10) AS i CALL (i) {{
               MATCH (a:A) WHERE a.k IN [0] + range(10 * i - 10, 10 * i - 1) SET a.risk = 1 + i % 9
             }} IN TRANSACTIONS OF 1 ROW"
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
