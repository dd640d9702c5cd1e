//! `retrograph-bench changing`: reads of a graph whose nodes have just changed, beside the same at rest.

use std::io::Write as _;
use std::sync::Arc;
use std::time::Instant;

use anyhow::ensure;
use clap::Parser;
use retrograph_engine::{Collected, Engine, EngineSettings, Output, Parameters, RunOptions};
use retrograph_graph::kv::{RocksOptions, RocksStore};
use retrograph_graph::{Graph, GraphOptions};

/// Measures what changes cost that the cached pages have not absorbed yet.
#[derive(Parser)]
pub struct Settings {
    /// The nodes of the graph; a tenth of them is measured too.
    #[arg(long, default_value_t = 1_000_000, value_parser = clap::value_parser!(u32).range(10_000..))]
    nodes: u32,
}

const INSERT: &str =
    "MATCH (h:Hub) CREATE (:X {id: i, age: i % 90, city: 'c' + i % 47})-[:IN]->(h)";

/// Each is done to a hundredth of the nodes: the numbers, where `N` is that of all, and what is done for each.
const CHANGES: [(&str, &str, &str); 3] = [
    ("inserted", "N, N + N / 100", INSERT),
    (
        "updated",
        "0, N, 100",
        "MATCH (n:X {id: i}) SET n.age = 7, n.city = 'c7'",
    ),
    (
        "deleted",
        "1, N, 100",
        "MATCH (n:X {id: i}) DETACH DELETE n",
    ),
];

const QUESTIONS: [(&str, &str); 8] = [
    (
        "filtered count",
        "MATCH (n:X) WHERE n.age > 80 RETURN count(*)",
    ),
    (
        "without a label",
        "MATCH (n) WHERE n.age > 80 RETURN count(*)",
    ),
    ("average", "MATCH (n:X) RETURN avg(n.age)"),
    ("group by city", "MATCH (n:X) RETURN n.city, count(*)"),
    (
        "1,000 point reads",
        "UNWIND range(0, 999) AS i MATCH (n:X {id: i * 7}) RETURN sum(n.age)",
    ),
    (
        "degree of the hub",
        "MATCH (h:Hub) RETURN COUNT { (h)<-[:IN]-() }",
    ),
    (
        "1,000 ways from it",
        "MATCH (h:Hub) UNWIND range(0, 999) AS i MATCH (n:X {id: i * 7}) RETURN sum(COUNT { (h)<-[:IN]-(n) })",
    ),
    (
        "all its neighbours",
        "MATCH (:Hub)<-[:IN]-(n) RETURN sum(n.age)",
    ),
];

type Answer = Vec<Vec<Output>>;

struct Asked {
    engine: Engine,
    graph: Arc<Graph>,
}

impl Asked {
    fn run(&self, text: &str) -> anyhow::Result<Answer> {
        let (mut found, options) = (Collected::default(), RunOptions::default());
        self.engine
            .run(&self.graph, text, &Parameters::new(), &options, &mut found)?;
        Ok(found.rows)
    }

    fn change(&self, numbers: &str, each: &str) -> anyhow::Result<()> {
        self.run(&format!(
            "UNWIND range({numbers}) AS i CALL (i) {{ {each} }} IN TRANSACTIONS"
        ))?;
        Ok(())
    }

    /// The answer to each question, and the least of its times in milliseconds.
    fn ask(&self) -> anyhow::Result<(Vec<Answer>, Vec<f64>)> {
        let each = QUESTIONS.iter().map(|(_, text)| {
            let mut least = f64::INFINITY;
            for _ in 0..15 {
                let begun = Instant::now();
                self.run(text)?;
                least = least.min(begun.elapsed().as_secs_f64() * 1e3);
            }
            Ok((self.run(text)?, least))
        });
        each.collect()
    }

    fn ask_at_rest(&self) -> anyhow::Result<(Vec<Answer>, Vec<f64>)> {
        self.graph.clear_images();
        self.graph.warm()?;
        self.ask()
    }
}

/// A table for a graph of so many nodes.
fn measure(nodes: u32) -> anyhow::Result<String> {
    let directory = tempfile::tempdir()?;
    let store = RocksStore::open(directory.path(), &RocksOptions::default())?;
    let mut options = GraphOptions::default();
    // Else the changes would be absorbed after two seconds without another.
    options.page_cache.background = false;
    let asked = Asked {
        engine: Engine::new(EngineSettings {
            cores: 1,
            ..EngineSettings::default()
        }),
        graph: Graph::loopback(Arc::new(store), options)?,
    };
    asked.run("CREATE CONSTRAINT FOR (n:X) REQUIRE n.id IS UNIQUE")?;
    asked.run("CREATE (:Hub)")?;
    asked.change(&format!("0, {nodes} - 1"), INSERT)?;
    let (at_rest, mut columns) = (asked.ask_at_rest()?.1, Vec::new());
    for (name, numbers, each) in CHANGES {
        asked.change(&numbers.replace('N', &nodes.to_string()), each)?;
        // New blocks get their pages, and pages with too many changes their successors.
        asked.graph.warm()?;
        asked.graph.build_images()?;
        let (answers, times) = asked.ask()?;
        ensure!(
            answers == asked.ask_at_rest()?.0,
            "{name}: new pages have other answers"
        );
        columns.push((name, times));
    }
    columns.push(("later", asked.ask()?.1));
    let mut table = format!("{:<20}at rest, ms", format!("{nodes} nodes"));
    table.extend(columns.iter().map(|(name, _)| format!("{name:>11}")));
    for (at, (name, _)) in QUESTIONS.iter().enumerate() {
        table += &format!("\n{name:<20}{:>11.3}", at_rest[at]);
        let ratios = columns.iter().map(|(_, times)| times[at] / at_rest[at]);
        table.extend(ratios.map(|ratio| format!("{ratio:>9.1} ×")));
    }
    Ok(table)
}

/// Runs the suite and prints its table.
///
/// # Errors
/// If a query fails, or two queries that should agree do not.
pub fn run(settings: &Settings) -> anyhow::Result<()> {
    let nodes = settings.nodes;
    let tables = [measure(nodes / 10)?, measure(nodes)?];
    Ok(writeln!(
        std::io::stdout().lock(),
        "{}",
        tables.join("\n\n")
    )?)
}
