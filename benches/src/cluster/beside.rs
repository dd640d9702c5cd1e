//! How long small statements wait beside large work, at a server alone.

use std::fmt::Write as _;
use std::thread;
use std::time::Duration;

use anyhow::anyhow;
use retrograph_bolt::message::request::Mode;

use super::Settings;
use super::graphs::ask;
use super::servers::Servers;

/// The small statements, with their graphs.
const SMALL: [(&str, &str); 3] = [
    ("neo4j", "MATCH (s:Small) RETURN count(s)"),
    ("other", "CREATE (:Small)"),
    ("neo4j", "CREATE (:Small)"),
];

/// Between two of a kind.
const PAUSE: Duration = Duration::from_millis(5);

/// Measures beside work on so many nodes, and gives a table: the slowest call of each kind, and its share of the work's time.
///
/// # Errors
/// If the server does not start, or a call fails.
pub fn beside_work(settings: &Settings, nodes: u32) -> anyhow::Result<String> {
    let servers = Servers::start(&settings.program()?, 0)?;
    ask(
        &mut servers.connect(0)?,
        "system",
        Mode::Write,
        "CREATE DATABASE other",
    )?;
    let create = format!("UNWIND range(1, {nodes}) AS i CREATE (:Large {{k: i}})");
    let works = [
        ("one commit", 1, &create[..]),
        (
            "a constraint",
            1,
            "CREATE CONSTRAINT FOR (a:Large) REQUIRE a.k IS UNIQUE",
        ),
        (
            "16 reports",
            16,
            "MATCH (a:Large) RETURN sum(size('a' + a.k + 'b' + a.k))",
        ),
    ];
    let mut table =
        "| ms | the work | a read | a write to another graph | to the same |\n".to_owned();
    table.push_str("| --- | --- | --- | --- | --- |\n");
    for (name, clients, text) in works {
        let (work, small) = measure(&servers, clients, text)?;
        write!(table, "| {name} | {work:.0} |")?;
        for time in small {
            write!(table, " {time:.0} ({:.3}) |", time / work)?;
        }
        table.push('\n');
    }
    Ok(table)
}

/// The milliseconds of the slowest of some clients that run a text, and of each small statement meanwhile.
fn measure(servers: &Servers, clients: usize, text: &str) -> anyhow::Result<(f64, Vec<f64>)> {
    let mut small = Vec::new();
    for (graph, text) in SMALL {
        let mut client = servers.connect(0)?;
        let mut call = move || ask(&mut client, graph, Mode::Write, text);
        call()?;
        small.push(call);
    }
    let clients = (0..clients).map(|_| servers.connect(0));
    let clients = clients.collect::<Result<Vec<_>, _>>()?;
    thread::scope(|scope| {
        let work = scope.spawn(|| {
            together(clients, |mut client| {
                Ok(ask(&mut client, "neo4j", Mode::Write, text)?)
            })
        });
        let small = together(small, |mut call| {
            let mut slowest = call()?;
            while !work.is_finished() {
                thread::sleep(PAUSE);
                slowest = slowest.max(call()?);
            }
            Ok(slowest)
        })?;
        let times = work.join().map_err(|_| anyhow!("a client has failed"))??;
        Ok((times.into_iter().fold(0.0, f64::max), small))
    })
}

/// Has each client run on a thread of its own.
fn together<C: Send>(
    clients: Vec<C>,
    run: impl Fn(C) -> anyhow::Result<f64> + Sync,
) -> anyhow::Result<Vec<f64>> {
    thread::scope(|scope| {
        let threads = Vec::from_iter(
            clients
                .into_iter()
                .map(|client| scope.spawn(|| run(client))),
        );
        threads
            .into_iter()
            .map(|thread| thread.join().map_err(|_| anyhow!("a client has failed"))?)
            .collect()
    })
}
