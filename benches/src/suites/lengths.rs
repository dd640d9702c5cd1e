//! `retrograph-bench lengths`: long statements, lists and chains, each beside one of a tenth of its length.

use std::io::Write as _;
use std::time::{Duration, Instant};

use anyhow::ensure;
use clap::Parser;
use retrograph_engine::{Collected, Engine, EngineSettings, Parameters, RunOptions};
use retrograph_graph::Graph;

/// Measures how the time of a statement grows with its length, planning included.
#[derive(Parser)]
pub struct Settings {
    /// The shorter length.
    #[arg(long, default_value_t = 500)]
    length: i64,
}

/// A chain from 0 to `§`, and a hub that all but the first lead to.
const GRAPH: [&str; 4] = [
    "CREATE INDEX FOR (c:C) ON (c.tenant)",
    "CREATE CONSTRAINT FOR (a:P) REQUIRE a.id IS UNIQUE",
    "UNWIND range(0, §) AS id CREATE (:P {id: id})",
    "CREATE (hub) WITH hub MATCH (a:P), (b:P {id: a.id + 1}) CREATE (a)-[:R]->(b)-[:IN]->(hub)",
];

/// Names and texts. `§` is the length, and the answer. What stands between two `~` comes so often, with its number as `#` and the next as `@`.
const STATEMENTS: [(&str, &str); 20] = [
    (
        "MATCH and CREATE, again and again",
        "~MATCH (a:P {id: #}), (b:P {id: @}) CREATE (a)-[:T]->(b) WITH b.id AS n ~RETURN n",
    ),
    (
        "OPTIONAL MATCH, again and again",
        "MATCH (a0:P {id: 0}) ~OPTIONAL MATCH (a#)-[:R]->(a@) ~RETURN a§.id",
    ),
    (
        "UNION ALL",
        "CALL () { ~MATCH (a:P {id: #}) RETURN a UNION ALL ~RETURN null AS a } RETURN count(a)",
    ),
    (
        "a script of CREATE",
        "CREATE (a0) ~CREATE (a@ {id: @}) ~~CREATE (a#)-[:T]->(a@) ~RETURN a§.id",
    ),
    (
        "a script of MERGE",
        "CREATE (a0) ~MERGE (a@:P {id: @}) ~~MERGE (a#)-[:T]->(a@) ~RETURN a§.id",
    ),
    (
        "one pattern of many nodes",
        "MATCH (:P {id: 0})~, (a@:P {id: @})~ RETURN a§.id",
    ),
    (
        "FOREACH over a collected list",
        "MATCH (a:P) WITH collect(a) AS all FOREACH (i IN range(1, §) | CREATE (b:B) SET b.id = all[i].id) WITH 1 AS one MATCH (b:B) RETURN count(b.id)",
    ),
    (
        "shares of a total",
        "WITH range(1, §) AS all RETURN size([x IN all | x / reduce(sum = 0.0, y IN all | sum + y)])",
    ),
    (
        "any() over a collected list",
        "MATCH (a:P) WITH collect(a) AS all MATCH (b:P) WHERE any(a IN all WHERE a.id = b.id + 1) RETURN count(*)",
    ),
    (
        "groups by a list",
        "WITH range(1, §) AS all UNWIND all AS x WITH all, count(*) AS count RETURN count",
    ),
    (
        "keys of a map, one by one",
        "WITH {~k#: 1, ~k: 0} AS map UNWIND keys(map) AS key RETURN sum(apoc.map.get(map, key))",
    ),
    (
        "a subquery from a hub",
        "MATCH (:P)-[:IN]->(hub) RETURN max(COUNT { (hub)<--(a) WHERE a.id > 0 })",
    ),
    (
        "neighbours at a hub, by a value",
        "MATCH (a:P)-[:IN]->(hub) RETURN sum(COUNT { (hub)<--(b) WHERE b.id * 2 = a.id + a.id })",
    ),
    (
        "MERGE under two nodes",
        "UNWIND range(1, §) AS i MATCH (a:P {id: i % 2}) MERGE (a)-[:HAS]->(b:C {id: i}) RETURN count(DISTINCT b)",
    ),
    (
        "MERGE between two nodes",
        "UNWIND range(1, §) AS i MATCH (a:P {id: 0}), (b:P {id: 1}) MERGE (a)-[r:T {id: i}]->(b) RETURN count(DISTINCT r)",
    ),
    (
        "MERGE with an index on the tenant",
        "UNWIND range(1, §) AS i MERGE (b:C {tenant: i % 2, id: i}) RETURN count(DISTINCT b)",
    ),
    (
        "states of a node, each ending one",
        "UNWIND range(1, §) AS i CALL (i) { MATCH (a:P {id: 0}) OPTIONAL MATCH (a)-[r:WAS]->() WHERE r.to IS NULL SET r.to = i CREATE (a)-[:WAS]->() } RETURN count(*)",
    ),
    (
        "the nodes of a chain",
        "MATCH (:P {id: 0})-[:R*]->(a) RETURN count(a)",
    ),
    (
        "the same, quantified",
        "MATCH (:P {id: 0})(()-[:R]->(:P))+(a) RETURN count(a)",
    ),
    (
        "the paths of a chain",
        "MATCH p = (:P {id: 0})-[:R*]->() RETURN max(length(p))",
    ),
];

fn written_out(text: &str, length: i64) -> String {
    let text = text.replace('§', &length.to_string());
    let parts = text.split('~').zip([1, length].into_iter().cycle());
    let parts = parts.flat_map(|(part, times)| {
        (0..times).map(move |at| {
            part.replace('#', &at.to_string())
                .replace('@', &(at + 1).to_string())
        })
    });
    parts.collect()
}

/// The least time of a few runs, each on a new graph in memory.
fn time_of(text: &str, length: i64) -> anyhow::Result<Duration> {
    (0..3).try_fold(Duration::MAX, |least, _| {
        let (engine, graph) = (Engine::new(EngineSettings::default()), Graph::in_memory()?);
        let run = |text: &str| {
            let (text, mut found) = (written_out(text, length), Collected::default());
            let begun = Instant::now();
            engine.run(
                &graph,
                &text,
                &Parameters::new(),
                &RunOptions::default(),
                &mut found,
            )?;
            anyhow::Ok((found.rows, begun.elapsed()))
        };
        GRAPH.into_iter().try_for_each(|text| run(text).map(drop))?;
        graph.build_indexes(|| true)?;
        graph.warm()?;
        let (rows, time) = run(text)?;
        ensure!(rows == run("RETURN §")?.0, "{text} gave {rows:?}");
        Ok(least.min(time))
    })
}

/// Runs the suite and prints its table.
///
/// # Errors
/// If a query fails, or two queries that should agree do not.
pub fn run(settings: &Settings) -> anyhow::Result<()> {
    let (length, mut out) = (settings.length, std::io::stdout().lock());
    writeln!(
        out,
        "{:<36}{length:>10}{:>10}{:>8}",
        "milliseconds",
        10 * length,
        "ratio"
    )?;
    for (name, text) in STATEMENTS {
        let [short, long] = [time_of(text, length)?, time_of(text, 10 * length)?]
            .map(|time| time.as_secs_f64() * 1e3);
        writeln!(
            out,
            "{name:<36}{short:>10.2}{long:>10.2}{:>8.1}",
            long / short
        )?;
    }
    Ok(())
}
