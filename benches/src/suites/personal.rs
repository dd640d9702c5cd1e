//! `retrograph-bench personal`: the same queries on a graph whose property is plain and on one where it is personal.

use std::io::Write;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Result;
use clap::Parser;
use retrograph_custody::Custody;
use retrograph_engine::{Collected, Parameters, RunOptions};
use retrograph_escrow::PrivateKey;
use retrograph_extension::{Environment, Registry};
use retrograph_graph::Graph;
use retrograph_graph::value::Value;
use retrograph_objects::{Credentials, Objects};
use retrograph_server::{Database, OpenOptions};

use crate::measure::Cap;

/// Measures what sealing a property costs, and how long an erasure takes.
#[derive(Parser)]
pub struct Settings {
    /// The people of each graph.
    #[arg(long, default_value_t = 1_000_000)]
    nodes: u32,
}

const NODES_PER_COMMIT: usize = 20_000;
const ERASURES: i64 = 100;
const CAP: Cap = Cap {
    calls: 20_000,
    time: Duration::from_secs(5),
};

const SEARCH: &str = "MATCH (p:Person {email: 'person' + $id + '@example.org'}) RETURN p.id";

const QUERIES: [(&str, &str); 6] = [
    (
        "Read the property of one node",
        "MATCH (p:Person {id: $id}) RETURN p.email",
    ),
    (
        "Read another property of one node",
        "MATCH (p:Person {id: $id}) RETURN p.age",
    ),
    ("Read one whole node", "MATCH (p:Person {id: $id}) RETURN p"),
    ("Find a node by the property", SEARCH),
    (
        "Test the property of all nodes",
        "MATCH (p:Person) WHERE p.email ENDS WITH '7@example.org' RETURN count(p)",
    ),
    (
        "Set the property of one node",
        "MATCH (p:Person {id: $id}) SET p.email = randomUUID()",
    ),
];

fn ask(
    database: &Database,
    graph: &Arc<Graph>,
    text: &str,
    parameters: &[(&str, Value)],
) -> Result<()> {
    let parameters = Parameters::from_iter(
        parameters
            .iter()
            .map(|(name, value)| ((*name).to_owned(), value.clone())),
    );
    database.engine().run(
        graph,
        text,
        &parameters,
        &RunOptions::default(),
        &mut Collected::default(),
    )?;
    Ok(())
}

fn load(database: &Database, name: &str, rule: &str, nodes: i64) -> Result<Arc<Graph>> {
    let graph = database.create_graph(name)?;
    ask(
        database,
        &graph,
        "CREATE CONSTRAINT FOR (p:Person) REQUIRE p.id IS UNIQUE",
        &[],
    )?;
    ask(
        database,
        &graph,
        &format!("CREATE CONSTRAINT FOR (p:Person) REQUIRE p.email IS {rule}"),
        &[],
    )?;
    let text = "UNWIND range($first, $last) AS id CREATE (:Person {id: id, age: id % 90, email: 'person' + id + '@example.org'})";
    for first in (0..nodes).step_by(NODES_PER_COMMIT) {
        let last = (first + NODES_PER_COMMIT as i64).min(nodes) - 1;
        ask(
            database,
            &graph,
            text,
            &[("first", Value::Int(first)), ("last", Value::Int(last))],
        )?;
    }
    graph.warm()?;
    Ok(graph)
}

/// Prints a table in Markdown.
///
/// # Errors
/// The graphs cannot be made, or a query fails.
pub fn run(settings: &Settings, out: &mut dyn Write) -> Result<()> {
    let (folder, nodes) = (
        tempfile::tempdir()?,
        i64::from(settings.nodes).max(ERASURES),
    );
    let database = Database::open(&folder.path().join("data"), OpenOptions::creating())?;
    let open_store = |url: &str| {
        Objects::open(url, &Credentials::default(), true).map_err(|error| error.to_string())
    };
    Custody::attach(
        &mut Registry::new(&database, Environment::default()),
        Arc::new(open_store),
    );
    let custodians = ["first", "second"].map(|name| {
        (
            name,
            Value::string(PrivateKey::generate().public().to_pem()),
        )
    });
    let backup = Value::string(format!("file://{}/keys", folder.path().display()));
    let system = database.system_graph();
    ask(
        &database,
        system,
        "CALL keyring.create($backup, $custodians)",
        &[("backup", backup), ("custodians", Value::map(custodians))],
    )?;
    let graphs = [
        load(&database, "plain", "UNIQUE", nodes)?,
        load(&database, "sealed", "PERSONAL", nodes)?,
    ];

    let begun = Instant::now();
    ask(&database, &graphs[1], SEARCH, &[("id", Value::Int(0))])?;
    let first_search = begun.elapsed();
    writeln!(
        out,
        "| Query | Plain | Personal, as a multiple |\n| --- | ---: | ---: |"
    )?;
    // Each call is about another node, so that no key is at hand from the call before.
    let mut next = 0;
    for (name, text) in QUERIES {
        let mut call = |kind: usize, _| {
            next += 1;
            ask(
                &database,
                &graphs[kind],
                text,
                &[("id", Value::Int(next * 15_485_863 % nodes))],
            )
        };
        let plain = CAP.time(|number| call(0, number))?.median_ns as f64 / 1e3;
        writeln!(out, "| {name} | {plain:.1} µs | {:.2} |", CAP.ratio(call)?)?;
    }

    let begun = Instant::now();
    let erase = "CALL erasure.request('sealed', 'MATCH (p:Person {id: $id}) RETURN p', {parameters: {id: $id}})";
    (0..ERASURES).try_for_each(|at| {
        ask(
            &database,
            system,
            erase,
            &[("id", Value::Int(at * (nodes / ERASURES)))],
        )
    })?;
    let (each, bytes) = (
        begun.elapsed() / ERASURES as u32,
        database.keyring().current()?.encode().len(),
    );
    writeln!(
        out,
        "\nThe first search takes {first_search:.1?}. An erasure and its search for related elements take {each:.1?}. After {ERASURES} of them, the keyring has {bytes} bytes."
    )?;
    Ok(())
}
