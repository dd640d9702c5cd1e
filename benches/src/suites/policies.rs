//! `retrograph-bench policies`: the same queries by a user without a policy and by one under a policy.

use std::io::{self, Write};
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use clap::Parser;
use retrograph_engine::{Collected, Parameters, RunOptions};
use retrograph_graph::Graph;
use retrograph_graph::value::Value;
use retrograph_identity::{Authenticator, Directory, UserAuthorizer, procedures};
use retrograph_server::{Database, OpenOptions};

/// Measures what a policy costs: seeks and expansions under one, and the first query after it has changed.
#[derive(Parser)]
pub struct Settings {
    /// The nodes of the graph. Each has five relationships.
    #[arg(long, default_value_t = 1_000_000)]
    nodes: u32,
}

const NODES_PER_COMMIT: usize = 20_000;
const ROUNDS: usize = 9;
const QUERIES_PER_ROUND: i64 = 3_000;

const QUERIES: [(&str, &str); 3] = [
    ("seek", "MATCH (p:Person {id: $id}) RETURN p.name"),
    (
        "1 hop",
        "MATCH (:Person {id: $id})-[:KNOWS]->(f) RETURN f.name",
    ),
    (
        "2 hops",
        "MATCH (:Person {id: $id})-[:KNOWS]->()-[:KNOWS]->(f) RETURN f.name",
    ),
];

/// The users, each with a role of the same name and the privilege of that. Each policy hides one node in a hundred.
const USERS: [(&str, &str); 3] = [
    ("property", "DENY READ {passport} ON GRAPH g NODES Person"),
    ("label", "DENY TRAVERSE ON GRAPH g NODES Informant"),
    (
        "condition",
        "DENY TRAVERSE ON GRAPH g FOR (p:Person) WHERE p.region <> 'EU'",
    ),
];

struct Bench {
    directory: Arc<Directory>,
    graph: Arc<Graph>,
    nodes: i64,
}

impl Bench {
    fn run(&self, text: &str, id: i64, options: &RunOptions) -> Result<()> {
        let parameters = [("id", id), ("nodes", self.nodes)]
            .map(|(name, value)| (name.to_owned(), Value::Int(value)));
        let engine = self.directory.database().engine();
        engine.run(
            &self.graph,
            text,
            &Parameters::from(parameters),
            options,
            &mut Collected::default(),
        )?;
        Ok(())
    }

    fn own(&self, text: &str) -> Result<()> {
        self.run(text, 0, &RunOptions::default())
    }

    fn load(&self) -> Result<()> {
        self.own("CREATE CONSTRAINT FOR (p:Person) REQUIRE p.id IS UNIQUE")?;
        let each = format!(
            "UNWIND range($id, $id + {NODES_PER_COMMIT} - 1) AS id WITH id WHERE id < $nodes"
        );
        for text in [
            "CREATE (p:Person {id: id, name: 'n' + id, passport: 'p' + id, region: CASE id % 100 WHEN 1 THEN 'US' ELSE 'EU' END}) \
             FOREACH (_ IN CASE id % 100 WHEN 0 THEN [1] ELSE [] END | SET p:Informant)",
            "MATCH (a:Person {id: id}) UNWIND range(1, 5) AS k MATCH (b:Person {id: (id * 7919 + k * 104729) % $nodes}) CREATE (a)-[:KNOWS]->(b)",
        ] {
            for first in (0..self.nodes).step_by(NODES_PER_COMMIT) {
                self.run(&format!("{each} {text}"), first, &RunOptions::default())?;
            }
        }
        Ok(())
    }

    /// The options of a new user who may read the graph, and has a role of their own.
    fn user(&self, name: &str) -> Result<RunOptions> {
        self.directory.create_user("bench", name, None, false)?;
        self.directory.create_role("bench", name)?;
        self.directory
            .assign_all("bench", &[name], &["reader", name])?;
        let principal = self
            .directory
            .principal(name)?
            .context("the user was not made")?;
        let authorizer = UserAuthorizer::new(&principal, &self.directory, "g".into());
        let authorizer =
            authorizer.for_statements(self.directory.database().group_number(&self.graph), None);
        Ok(RunOptions {
            authorizer: Some(Arc::new(authorizer)),
            ..RunOptions::default()
        })
    }

    /// The median time of a query for each user, in microseconds. The users take turns, and no two rounds ask about the same
    /// nodes.
    fn times(&self, text: &str, users: &[RunOptions]) -> Result<Vec<f64>> {
        let (mut rounds, mut next) = (vec![Vec::new(); users.len()], 0..);
        for _ in 0..ROUNDS {
            for (options, times) in users.iter().zip(&mut rounds) {
                let begun = Instant::now();
                for number in next.by_ref().take(QUERIES_PER_ROUND as usize) {
                    self.run(text, number * 15_485_863 % self.nodes, options)?;
                }
                times.push(begun.elapsed());
            }
        }
        Ok(rounds
            .into_iter()
            .map(|times| median(times).as_secs_f64() * 1e6 / QUERIES_PER_ROUND as f64)
            .collect())
    }
}

fn median(mut times: Vec<Duration>) -> Duration {
    times.sort();
    times[times.len() / 2]
}

/// Prints a table in Markdown.
///
/// # Errors
/// The graph cannot be made, or a query fails.
pub fn run(settings: &Settings) -> Result<()> {
    let folder = tempfile::tempdir()?;
    let database = Database::open(&folder.path().join("data"), OpenOptions::creating())?;
    let directory = Arc::new(Directory::open(Arc::clone(&database))?);
    let authenticator = Arc::new(Authenticator::new(Arc::clone(&directory)));
    procedures(&authenticator)
        .into_iter()
        .for_each(|procedure| database.engine().register_procedure(procedure));
    let bench = Bench {
        directory,
        graph: database.create_graph("g")?,
        nodes: settings.nodes.max(1).into(),
    };
    bench.load()?;
    let mut users = vec![bench.user("plain")?];
    for (name, privilege) in USERS {
        users.push(bench.user(name)?);
        bench.own(&format!("{privilege} TO {name}"))?;
    }
    let mut out = io::stdout();
    writeln!(
        out,
        "| Query | No policy | {} |\n|{}",
        USERS.map(|(name, _)| name).join(" | "),
        " --- |".repeat(5)
    )?;
    for (name, text) in QUERIES {
        // The first pass fills the caches.
        bench.times(text, &users)?;
        let times = bench.times(text, &users)?;
        let ratios = Vec::from_iter(
            times[1..]
                .iter()
                .map(|time| format!("{:.2}×", time / times[0])),
        );
        writeln!(
            out,
            "| {name} | {:.1} µs | {} |",
            times[0],
            ratios.join(" | ")
        )?;
    }
    let mut firsts = Vec::new();
    for round in 0..ROUNDS {
        let begun = Instant::now();
        bench.own(&format!(
            "DENY TRAVERSE ON GRAPH g FOR (p:Person) WHERE p.name = 'n{round}' TO condition"
        ))?;
        bench.run(QUERIES[2].1, 2, &users[3])?;
        firsts.push(begun.elapsed());
    }
    writeln!(
        out,
        "\nA change of the policy and the first query after it: {:.1?}",
        median(firsts)
    )?;
    Ok(())
}
