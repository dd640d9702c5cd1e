//! `retrograph-bench history`: questions about all of a history of small commits, each beside a plainer one.

use clap::Parser;

use crate::pairs::{self, Question};

/// Measures ranges of time, the times of elements, and the procedures that tell of commits.
#[derive(Parser)]
pub struct Settings {
    /// The accounts of the larger graphs. The first has twice as many commits.
    #[arg(long, default_value_t = 100_000, value_parser = clap::value_parser!(u32).range(10_000..))]
    accounts: u32,
    #[command(flatten)]
    options: pairs::Options,
}

const EVER_AND_NOW: [&str; 2] = ["FOR SYSTEM_TIME ALL", ""];

const OF_COMMITS: [Question; 10] = [
    (
        "ever a name / now",
        "@ MATCH (a:A {name: 'c4ca42'}) RETURN a.k",
        EVER_AND_NOW,
    ),
    (
        "ever an amount / now",
        "@ MATCH (a)-[r:T]->() WHERE r.amount = 77 RETURN max(a.k)",
        EVER_AND_NOW,
    ),
    (
        "ever paid to a name / now",
        "@ MATCH (a:A)-->(:A {name: 'c4ca42'}) RETURN count(a)",
        EVER_AND_NOW,
    ),
    (
        "all versions / now",
        "@ MATCH (a:A) RETURN count(DISTINCT a.name)",
        EVER_AND_NOW,
    ),
    (
        "all, valid / system time",
        "FOR @_TIME ALL MATCH (a:A) RETURN count(*)",
        ["VALID", "SYSTEM"],
    ),
    (
        "ended of late / diff",
        "@ RETURN count(*)",
        [
            "FOR SYSTEM_TIME FROM 2 * $accounts - 100 TO 2 * $accounts MATCH (a:A) WHERE system_to(a) IS NOT NULL",
            "CALL graph.diff(2 * $accounts - 100) YIELD id",
        ],
    ),
    (
        "last changed / greatest",
        "MATCH (a:A) RETURN a ORDER BY @ DESC LIMIT 10",
        ["system_from(a)", "a.k * 2"],
    ),
    (
        "commits, maps / authors",
        "CALL graph.commits() YIELD @ AS x RETURN count(x)",
        ["commit", "actor"],
    ),
    (
        "changes, states / ids",
        "CALL graph.changes($accounts) YIELD @ AS x WITH x LIMIT $accounts RETURN count(x)",
        ["after", "id"],
    ),
    (
        "history, states / authors",
        "MATCH (a:A) CALL graph.history(a) YIELD @ AS x RETURN count(x)",
        ["after", "actor"],
    ),
];

const OF_PERIODS: [Question; 2] = [
    (
        "held in a month / on a day",
        "FOR VALID_TIME @ MATCH ()-[r:T]->() RETURN count(r)",
        [
            "FROM date('2021-01-01') TO date('2021-02-01')",
            "AS OF date('2021-01-15')",
        ],
    ),
    (
        "ever an amount / on a day",
        "FOR VALID_TIME @ MATCH ()-[r:T]->() WHERE r.amount = 77 RETURN count(r)",
        ["ALL", "AS OF date('2021-01-15')"],
    ),
];

const OF_LATE_COMMITS: [Question; 1] = [(
    "told late, valid / system time",
    "FOR @_TIME ALL MATCH (a:A) RETURN sum(a.k)",
    ["VALID", "SYSTEM"],
)];

const OF_SERIES: [Question; 8] = [
    ("a series, early / now", "@ MATCH (a:A {k: 0}) RETURN a.v", [EARLY, ""]),
    ("in one commit, early / now", "@ MATCH (a:A {k: 1}) RETURN a.v", [EARLY, ""]),
    ("valid_from / its value", "MATCH (a:A {k: 0}) RETURN @", ["valid_from(a)", "a.v"]),
    (
        "ten values / one",
        "@ MATCH (a:A {k: 0}) RETURN a.v",
        ["FOR VALID_TIME FROM '2000-01-02T00:00:00Z' TO '2000-01-02T10:00:00Z'", EARLY],
    ),
    ("its values / its versions", "FOR @_TIME ALL MATCH (a:A {k: 0}) RETURN sum(a.v)", ["VALID", "SYSTEM"]),
    (
        "stating a series / nodes",
        "CREATE (a:B) VALID FROM date('2000-01-01') WITH a UNWIND range(1, $accounts / 10) AS i
         @ VALID FROM datetime('2000-01-01') + duration({hours: i}) RETURN count(*)",
        ["SET a.v = i", "CREATE (:B {v: i})"],
    ),
    (
        "of the future / nodes",
        "CREATE (a:B) WITH a UNWIND range(1, $accounts / 10) AS i
         @ VALID FROM datetime('2100-01-01') + duration({hours: i}) RETURN count(*)",
        ["SET a.v = i", "CREATE (:B {v: i})"],
    ),
    (
        "holders of a key / of many",
        "WITH randomUUID() AS k UNWIND range(1, $accounts / 10) AS i WITH k, i, datetime('2000-01-01') + duration({hours: i}) AS t
         CREATE (:A {k: @}) VALID FROM t TO t + duration('PT1H') RETURN count(*)",
        ["k", "k + i"],
    ),
];

const EARLY: &str = "FOR VALID_TIME AS OF date('2000-01-02')";

const KEY: &str = "CREATE CONSTRAINT FOR (a:A) REQUIRE a.k IS UNIQUE";

/// Ten transfers from each account, with something behind `CREATE`.
fn transfers(accounts: u32, times: &str) -> String {
    format!(
        "UNWIND range(0, 10 * {accounts} - 1) AS i CALL (i) {{
           MATCH (a:A {{k: i / 10}}), (b:A {{k: i * i % 1000003 % {accounts}}}) CREATE (a)-[:T {{amount: i % 9973}}]->(b) {times}
         }} IN TRANSACTIONS OF 10000 ROWS"
    )
}

/// Each account is made by a commit of its own, and changed by another, in no order.
fn with_commits(accounts: u32) -> [String; 4] {
    [
        KEY.to_owned(),
        format!("UNWIND range(0, {accounts} - 1) AS k CALL (k) {{ CREATE (:A {{k: k, name: 'new'}}) }} IN TRANSACTIONS OF 1 ROW"),
        transfers(accounts, ""),
        "MATCH (a:A) WITH a, left(apoc.util.md5([a.k]), 6) AS name ORDER BY name CALL (a, name) { SET a.name = name } IN TRANSACTIONS OF 1 ROW".to_owned(),
    ]
}

/// Each transfer holds for ten days of ten years.
fn with_periods(accounts: u32) -> [String; 3] {
    let day = |later| format!("date('2015-01-01') + duration({{days: i * 7919 % 3650 + {later}}})");
    [
        KEY.to_owned(),
        format!(
            "UNWIND range(0, {accounts} - 1) AS k CREATE (:A {{k: k}}) VALID FROM date('2015-01-01')"
        ),
        transfers(accounts, &format!("VALID FROM {} TO {}", day(0), day(10))),
    ]
}

/// Each account is made by a commit of its own, which says that it began a moment before.
fn with_late_commits(accounts: u32) -> [String; 1] {
    [format!(
        "UNWIND range(0, {accounts} - 1) AS k CALL (k) {{
           CREATE (:A {{k: k}}) VALID FROM datetime.realtime() - duration('PT0.01S')
         }} IN TRANSACTIONS OF 1 ROW"
    )]
}

/// Two accounts get a value for each hour, a tenth as many as `accounts`: the first in a commit for each, the second in one.
fn with_series(accounts: u32) -> [String; 4] {
    let of = |k, each| {
        format!(
            "UNWIND range(1, {accounts} / 10) AS i CALL (i) {{
               MATCH (a:A {{k: {k}}}) SET a.v = i VALID FROM datetime('2000-01-01') + duration({{hours: i}})
             }} IN TRANSACTIONS OF {each} ROWS"
        )
    };
    [
        KEY.to_owned(),
        "CREATE (:A {k: 0}), (:A {k: 1}) VALID FROM date('2000-01-01')".to_owned(),
        of(0, 1),
        of(1, accounts),
    ]
}

/// Runs the suite and prints its table.
///
/// # Errors
/// If a query fails, or two queries that should agree do not.
pub fn run(settings: &Settings) -> anyhow::Result<()> {
    let accounts = settings.accounts;
    pairs::report(accounts, &settings.options, with_commits, &OF_COMMITS)?;
    pairs::report(accounts, &settings.options, with_periods, &OF_PERIODS)?;
    pairs::report(
        accounts,
        &settings.options,
        with_late_commits,
        &OF_LATE_COMMITS,
    )?;
    pairs::report(accounts, &settings.options, with_series, &OF_SERIES)
}
