//! The size of cold history, and what reads of it cost, on the macro benchmark's graph with its changes.
//!
//! The files lie in a directory. All history is moved in ten steps, as a server would move it over time. A point read asks for
//! a relationship just before one of its changes, and an expand for a random person at a random version.

use std::sync::Arc;
use std::time::Instant;

use anyhow::{Result, ensure};
use clap::Parser;
use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;
use retrograph_backup::Credentials;
use retrograph_cold::tier::{CacheSettings, ColdStore, Mover};
use retrograph_cold::{Content, ViewSource, export};
use retrograph_engine::{AsOf, Collected, Output, Parameters, RunOptions};
use retrograph_graph::Reads;
use retrograph_graph::ids::Version;
use retrograph_graph::value::Value;
use retrograph_server::Caches;

use crate::churn::{Churn, Update};
use crate::load::{Loaded, load, open};
use crate::social::Social;

/// That of the macro benchmark.
const SEED: u64 = 42;

const STEPS: u64 = 10;

const QUERIES: [(&str, &str); 2] = [
    (
        "point read",
        "MATCH ()-[k]->() WHERE id(k) = $id RETURN k.since",
    ),
    (
        "expand",
        "MATCH (:Person {id: $id})-[k:KNOWS]->(f) RETURN id(f), k.since ORDER BY id(f), k.since",
    ),
];

/// Measures the size of cold history, and reads of it with an empty cache.
#[derive(Parser)]
pub struct Settings {
    /// The nodes of the graph.
    #[arg(long, default_value_t = 100_000)]
    people: usize,
    /// Its relationships before the changes.
    #[arg(long, default_value_t = 2_000_000)]
    relationships: usize,
    /// The changes.
    #[arg(long, default_value_t = 1_000_000)]
    updates: usize,
    /// How many of them make a commit.
    #[arg(long, default_value_t = 1_000)]
    commit_size: usize,
    /// How often each query is asked.
    #[arg(long, default_value_t = 100)]
    calls: usize,
}

/// One call of a query, and its answer before the move.
struct Call {
    parameters: Parameters,
    version: Version,
    rows: Vec<Vec<Output>>,
}

fn ask(
    loaded: &Loaded,
    text: &str,
    parameters: &Parameters,
    version: Version,
) -> Result<Vec<Vec<Output>>> {
    let (options, mut found) = (
        RunOptions {
            as_of: Some(AsOf::Version(version)),
            ..RunOptions::default()
        },
        Collected::default(),
    );
    loaded
        .database
        .engine()
        .run(&loaded.graph, text, parameters, &options, &mut found)?;
    Ok(found.rows)
}

/// Prints the figures.
///
/// # Errors
/// The database has failed, or an answer has changed with the move.
pub fn run(settings: &Settings, out: &mut dyn std::io::Write) -> Result<()> {
    let folder = tempfile::tempdir()?;
    let social = Social::generate(settings.people, settings.relationships, SEED);
    let churn = Churn::generate(&social, settings.updates, settings.commit_size, SEED);
    let twin_bytes = load(
        &folder.path().join("twin"),
        &social,
        &churn.outcome(&social),
    )?
    .0
    .compacted_bytes()?;
    let (mut loaded, _) = load(&folder.path().join("graph"), &social, &social.relationships)?;
    let first = loaded.graph.latest().0;
    loaded.change(&churn)?;
    let (last, untiered_bytes, mut random) = (
        loaded.graph.latest().0,
        loaded.compacted_bytes()?,
        ChaCha8Rng::seed_from_u64(1),
    );
    let mut calls = [Vec::new(), Vec::new()];
    for (kind, (_, text)) in QUERIES.iter().enumerate() {
        // Each state of the cache has its own calls, because the result cache would answer repeated ones.
        while calls[kind].len() < 2 * settings.calls {
            // The version just before a random change.
            let at = random.random_range(0..churn.updates.len());
            let id = match (kind, churn.updates[at]) {
                (0, Update::Change(number, _)) => {
                    loaded.relationships[number as usize].0.cast_signed()
                }
                (0, _) => continue,
                _ => social.people[random.random_range(0..social.people.len())].id,
            };
            let parameters = Parameters::from_iter([("id".to_owned(), Value::Int(id))]);
            let version = Version(first + (at / settings.commit_size) as u64);
            calls[kind].push(Call {
                rows: ask(&loaded, text, &parameters, version)?,
                parameters,
                version,
            });
        }
    }

    // Opened anew, so that no page of the past answers in place of the files.
    let path = loaded.database.path().to_owned();
    drop(loaded);
    let (database, graph) = open(&path, Caches::default())?;
    let cold = Arc::new(ColdStore::new(
        Credentials::default(),
        CacheSettings::default(),
    ));
    database.use_cold_tier(Arc::<ColdStore>::clone(&cold));
    let (url, begun) = (
        format!("file://{}/cold", folder.path().display()),
        Instant::now(),
    );
    let holder = database.cold_holder(database.group_number(&graph).unwrap_or_default(), &graph);
    let mut mover = Mover::new(
        &holder,
        &cold,
        &retrograph_server::ColdPlace::at(&url),
        &|_| true,
    )?;
    for step in 1..=STEPS {
        mover.advance(Version(first + (last - first) * step / STEPS))?;
        mover.compact(&|_, _| true)?;
        graph.sweep(&|| true)?;
    }
    let (took, tiers) = (begun.elapsed(), graph.tiers());
    let loaded = Loaded {
        database,
        graph: Arc::clone(&graph),
        nodes: Vec::new(),
        relationships: Vec::new(),
    };
    let (hot_bytes, cold_bytes) = (
        loaded.compacted_bytes()?,
        tiers.files.iter().map(|file| file.bytes).sum::<u64>(),
    );
    let megabytes = |bytes: u64| bytes as f64 / 1e6;
    writeln!(
        out,
        "without history {:.1} MB; with history {:.1} MB; hot after the move {:.1} MB, which is {:.2} times the first",
        megabytes(twin_bytes),
        megabytes(untiered_bytes),
        megabytes(hot_bytes),
        hot_bytes as f64 / twin_bytes as f64
    )?;
    writeln!(
        out,
        "cold {:.1} MB in {} files, {:.1} bytes for each change, moved in {:.1} s",
        megabytes(cold_bytes),
        tiers.files.len(),
        cold_bytes as f64 / settings.updates as f64,
        took.as_secs_f64()
    )?;
    let (source, begun) = (
        ViewSource::new(graph.read_latest(), Content::History),
        Instant::now(),
    );
    let files = export("graph", &source, folder.path(), &mut |_, _| ())?.files;
    writeln!(
        out,
        "export with history {:.1} MB, {} rows of relationships, written in {:.1} s\n",
        megabytes(files.iter().map(|file| file.bytes).sum()),
        files[1].rows,
        begun.elapsed().as_secs_f64()
    )?;
    writeln!(
        out,
        "| query | cache | rows | ms | requests | kB |\n|{}",
        " --- |".repeat(6)
    )?;
    for ((name, text), calls) in QUERIES.iter().zip(&calls) {
        for ((cache, is_emptied), calls) in [("empty", true), ("filling", false)]
            .into_iter()
            .zip(calls.chunks(settings.calls.max(1)))
        {
            let (before, begun) = (Reads::of_thread(), Instant::now());
            for call in calls {
                if is_emptied {
                    cold.empty_cache();
                }
                ensure!(
                    ask(&loaded, text, &call.parameters, call.version)? == call.rows,
                    "an answer has changed with the move"
                );
            }
            let (read, mean) = (Reads::of_thread(), |total: f64| total / calls.len() as f64);
            writeln!(
                out,
                "| {name} | {cache} | {:.1} | {:.2} | {:.1} | {:.0} |",
                mean(calls.iter().map(|call| call.rows.len() as f64).sum()),
                mean(begun.elapsed().as_secs_f64() * 1e3),
                mean((read.cold_requests - before.cold_requests) as f64),
                mean((read.cold_bytes - before.cold_bytes) as f64 / 1e3)
            )?;
        }
    }
    Ok(())
}
