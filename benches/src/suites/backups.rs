//! `retrograph-bench backups`: a repository in a directory, compared with copying the same files durably.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow};
use clap::Parser;
use retrograph_backup::{
    Access, Backups, Credentials, Job, Options, Point, Repository, RepositoryKey,
};
use retrograph_engine::{CancelToken, Collected, Parameters, RunOptions};
use retrograph_graph::value::Value;
use retrograph_server::{BackupRequest, Database, OpenOptions, Repositories};

/// Measures backups and restores, what a second backup uploads, and queries during a backup.
#[derive(Parser)]
pub struct Settings {
    /// The nodes of the graph. Each has two relationships.
    #[arg(long, default_value_t = 2_000_000, value_parser = clap::value_parser!(u32).range(100..))]
    nodes: u32,
}

const NODES_PER_COMMIT: usize = 20_000;
/// How many backups and copies are timed. The medians are reported.
const ROUNDS: usize = 5;

struct Bench {
    database: Arc<Database>,
    nodes: i64,
}

impl Bench {
    fn run(&self, text: &str, id: i64) -> Result<()> {
        let parameters = Parameters::from(
            [("id", id), ("nodes", self.nodes)]
                .map(|(name, value)| (name.to_owned(), Value::Int(value))),
        );
        self.database.engine().run(
            &self.database.graph("g")?,
            text,
            &parameters,
            &RunOptions::default(),
            &mut Collected::default(),
        )?;
        Ok(())
    }

    fn for_each_id(&self, text: &str) -> Result<()> {
        let text = format!(
            "UNWIND range($id, $id + {NODES_PER_COMMIT} - 1) AS id WITH id WHERE id < $nodes {text}"
        );
        (0..self.nodes)
            .step_by(NODES_PER_COMMIT)
            .try_for_each(|first| self.run(&text, first))
    }

    /// Waits until the store has merged its files, as it has between two nightly backups.
    fn settle(&self) -> Result<()> {
        self.database.flush()?;
        let store = self.database.graph("g")?.store();
        loop {
            thread::sleep(Duration::from_secs(1));
            if store
                .statistics()
                .is_none_or(|store| store.running_compactions == 0)
            {
                return Ok(());
            }
        }
    }

    /// The 99th percentile of the times of a point query, which runs in a loop during some work.
    fn p99_during(&self, work: impl FnOnce() -> Result<()>) -> Result<Duration> {
        let is_over = AtomicBool::new(false);
        thread::scope(|scope| {
            let asking = scope.spawn(|| -> Result<Duration> {
                let (mut times, mut id) = (Vec::new(), 0);
                while !is_over.load(Ordering::Relaxed) || times.is_empty() {
                    id = (id + 104_729) % self.nodes;
                    times.push(timed(|| {
                        self.run("MATCH (:Person {id: $id})-[:KNOWS]->(f) RETURN f.name", id)
                    })?);
                }
                times.sort_unstable();
                Ok(times[times.len() * 99 / 100])
            });
            let worked = work();
            is_over.store(true, Ordering::Relaxed);
            worked.and(
                asking
                    .join()
                    .map_err(|_| anyhow!("the queries have panicked"))?,
            )
        })
    }
}

fn timed(work: impl FnOnce() -> Result<()>) -> Result<Duration> {
    let begun = Instant::now();
    work().map(|()| begun.elapsed())
}

fn median(mut times: Vec<Duration>) -> Duration {
    times.sort_unstable();
    times[times.len() / 2]
}

/// Copies a directory, and syncs each file.
fn copy(from: &Path, to: &Path) -> Result<()> {
    fs::create_dir(to)?;
    for entry in fs::read_dir(from)? {
        let (from, to) = entry.map(|entry| (entry.path(), to.join(entry.file_name())))?;
        match from.is_dir() {
            true => copy(&from, &to)?,
            false => fs::copy(&from, &to).and_then(|_| File::open(&to)?.sync_all())?,
        }
    }
    Ok(())
}

/// Prints the figures.
///
/// # Errors
/// The graph cannot be made, or a backup fails.
pub fn run(settings: &Settings) -> Result<()> {
    let folder = tempfile::tempdir()?;
    let (data, key) = (folder.path().join("data"), folder.path().join("key"));
    let bench = Bench {
        database: Database::open(&data, OpenOptions::creating())?,
        nodes: settings.nodes.into(),
    };
    bench.database.create_graph("g")?;
    bench.run("CREATE CONSTRAINT FOR (p:Person) REQUIRE p.id IS UNIQUE", 0)?;
    bench.for_each_id("CREATE (:Person {id: id, name: randomUUID()})")?;
    bench.for_each_id("MATCH (a:Person {id: id}) UNWIND [1, 2] AS k MATCH (b:Person {id: (id * 7919 + k) % $nodes}) CREATE (a)-[:KNOWS]->(b)")?;
    bench.settle()?;

    RepositoryKey::generate(&key)?;
    let access = Access {
        key_file: Some(key.clone()),
        ..Access::default()
    };
    let backups = Backups::attach(
        Arc::clone(&bench.database),
        Options {
            access,
            ..Options::default()
        },
        None,
    );
    let url = |name: &str| format!("file://{}/{name}", folder.path().display());
    let back_up = |name: &str| {
        let request = BackupRequest {
            url: url(name),
            ..BackupRequest::default()
        };
        backups
            .back_up(&request, &CancelToken::new())
            .map(drop)
            .map_err(|error| anyhow!(error))
    };
    let open = |name: &str| {
        Repository::open(
            &url(name),
            &Credentials::default(),
            RepositoryKey::read(&key)?,
        )
    };
    let mut times = [const { Vec::new() }; 3];
    for round in 0..ROUNDS {
        let (name, scratch) = (
            format!("repository-{round}"),
            tempfile::tempdir_in(folder.path())?,
        );
        times[0].push(timed(|| {
            copy(&data.join("groups"), &scratch.path().join("copy"))
        })?);
        times[1].push(timed(|| back_up(&name))?);
        let restore = || {
            open(&name)?.restore_everything(
                &scratch.path().join("data"),
                &Point::default(),
                false,
                &Job::default(),
            )
        };
        times[2].push(timed(|| Ok(restore().map(drop)?))?);
    }
    let [copied, backed_up, restored] = times.map(median);

    bench.database.graph("g")?.warm()?;
    let idle = || {
        thread::sleep(backed_up * ROUNDS as u32);
        Ok(())
    };
    bench.p99_during(idle)?;
    let quiet = bench.p99_during(idle)?;
    let busy =
        bench.p99_during(|| (0..ROUNDS).try_for_each(|round| back_up(&format!("busy-{round}"))))?;

    bench.for_each_id("AND id % 100 = 0 MATCH (p:Person {id: id}) SET p.name = randomUUID()")?;
    bench.settle()?;
    back_up("repository-0")?;
    let second = open("repository-0")?
        .list()?
        .graphs
        .into_iter()
        .rfind(|listed| listed.graph == "g")
        .context("the backup is not listed")?;

    let mut out = io::stdout();
    writeln!(
        out,
        "Copying {} MB takes {copied:.2?}.",
        second.bytes / 1_000_000
    )?;
    writeln!(
        out,
        "A backup takes {:.2} times as long, and a restore {:.2} times.",
        backed_up.div_duration_f64(copied),
        restored.div_duration_f64(copied)
    )?;
    writeln!(
        out,
        "After a change of 1 % of the nodes, a backup uploads {:.1} %.",
        100.0 * second.uploaded as f64 / second.bytes as f64
    )?;
    Ok(writeln!(
        out,
        "The p99 of a query is {quiet:.1?}, and {:.2} times that during a backup.",
        busy.div_duration_f64(quiet)
    )?)
}
