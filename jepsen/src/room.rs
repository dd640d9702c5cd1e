//! A graph whose volume is full, and then has room again: it says so, and goes on by itself.

use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, bail, ensure};
use retrograph_engine::{Collected, Output, Parameters, QueryError, RunOptions};
use retrograph_graph::value::Value;
use retrograph_graph::{CommitError, Graph};
use retrograph_server::{Database, OpenOptions};

use crate::fault::{self, Mounted};
use crate::scenario::Outcome;

/// How long it may take until a graph goes on.
const PATIENCE: Duration = Duration::from_secs(60);

/// About half a megabyte that does not compress.
const WRITE: &str = "UNWIND range(1, 500) AS i CREATE (:N {batch: $batch, t: reduce(t = '', j IN range(1, 30) | t + randomUUID())})";

fn ask(
    database: &Database,
    graph: &Arc<Graph>,
    text: &str,
    batch: i64,
) -> Result<Option<i64>, QueryError> {
    let mut found = Collected::default();
    let parameters = Parameters::from([("batch".to_owned(), Value::Int(batch))]);
    let options = RunOptions::default();
    let engine = database.engine();
    engine.run(graph, text, &parameters, &options, &mut found)?;
    Ok(match found.rows.first().and_then(|row| row.first()) {
        Some(Output::Value(Value::Int(value))) => Some(*value),
        _ => None,
    })
}

/// Fills the volume of a graph, makes room, and writes on.
///
/// # Errors
/// If the graph does not say what is wrong, does not go on, or has lost something.
pub fn full_and_again() -> Result<Outcome> {
    if let Some(obstacle) = fault::mount_obstacle() {
        return Ok(Outcome::Skipped(obstacle));
    }
    let directory = tempfile::tempdir()?;
    let data = directory.path().join("data");
    drop(Database::open(&data, OpenOptions::creating())?.create_graph("g")?);
    // The store of the graph has a volume of its own; the log has not.
    let disk = Mounted::tmpfs(directory.path(), 48)?;
    let (store, moved) = (data.join("groups/1"), disk.point().join("1"));
    fault::run(
        "cp",
        &["-r", &store.to_string_lossy(), &moved.to_string_lossy()],
    )?;
    std::fs::remove_dir_all(&store)?;
    std::os::unix::fs::symlink(&moved, &store)?;

    let database = Database::open(&data, OpenOptions::default())?;
    let graph = database.graph("g")?;
    let mut batch = 0;
    let error = loop {
        match ask(&database, &graph, WRITE, batch) {
            Ok(_) => batch += 1,
            Err(error) => break error,
        }
        ensure!(batch < 1_000, "the volume never was full");
    };
    ensure!(
        error.to_string().contains("o space left"),
        "the error does not name the full volume: {error}"
    );
    let troubles = database.troubles().join("\n");
    ensure!(
        troubles.contains("graph g") && troubles.contains("make room"),
        "it is not told that the graph takes no writes: {troubles:?}"
    );
    match ask(&database, &graph, WRITE, -1) {
        Err(QueryError::Commit(CommitError::Stopped { .. })) => {}
        other => bail!("a write to a full volume gave {other:?}"),
    }
    ensure!(
        ask(&database, &graph, "MATCH (n:N) RETURN count(n)", 0)? >= Some(batch * 500),
        "what was acknowledged cannot be read"
    );

    disk.resize(512)?;
    let begun = Instant::now();
    while !database.troubles().is_empty() {
        ensure!(
            begun.elapsed() < PATIENCE,
            "it did not go on: {:?}",
            database.troubles()
        );
        thread::sleep(Duration::from_millis(50));
    }
    for _ in 0..20 {
        batch += 1;
        ask(&database, &graph, WRITE, batch).context("it has room, and does not write")?;
    }
    let count = "MATCH (n:N) WITH n.batch AS batch, count(*) AS nodes WHERE nodes = 500 RETURN count(batch)";
    let whole = ask(&database, &graph, count, 0)?;
    drop(graph);
    drop(database);
    let database = Database::open(&data, OpenOptions::default())?;
    let graph = database.graph("g")?;
    ensure!(
        ask(&database, &graph, count, 0)? == whole && whole >= Some(batch),
        "{whole:?} batches of {batch} are whole"
    );
    Ok(Outcome::Held(format!("{batch} commits acknowledged")))
}
