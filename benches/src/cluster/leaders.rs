//! What it gains to spread the leaders of six graphs over three members. Clients write at the leader of their graph, as drivers with
//! routing do.

use std::fmt::Write as _;
use std::net::TcpStream;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context as _, anyhow};
use retrograph_bolt::Value;
use retrograph_bolt::client::{Client, ClientError};
use retrograph_bolt::message::request::{Mode, Run};

use super::Settings;
use super::graphs::ask;
use super::servers::Servers;

const GRAPHS: [&str; 6] = ["neo4j", "g1", "g2", "g3", "g4", "g5"];
const MEMBERS: usize = 3;
const CLIENTS_PER_GRAPH: usize = 4;

/// So many periods of `--seconds` are measured, one after the other.
const PERIODS: u32 = 8;

/// What the clients of a period did.
#[derive(Default)]
struct Written {
    /// By the member that they were sent to.
    commits: [u64; MEMBERS],
    /// Transient errors, after which a driver tries again.
    retries: u64,
}

/// Measures with one leader and with spread leaders, and gives a table with a row for each period.
///
/// # Errors
/// If a server does not start, or a write fails for good.
pub fn spread_leaders(settings: &Settings) -> anyhow::Result<String> {
    Ok(format!(
        "| Spread | Until, s | Writes per second | Share of each leader, % | Busiest member, µs of processor per commit | Retries |\n\
         | --- | ---: | ---: | --- | ---: | ---: |\n{}{}",
        measure(settings, false)?,
        measure(settings, true)?
    ))
}

/// The rows for one value of `cluster.balance_leaders`.
fn measure(settings: &Settings, is_spread: bool) -> anyhow::Result<String> {
    let options = vec![format!("--cluster-balance-leaders={is_spread}")];
    let servers = Servers::with_options(&settings.program()?, MEMBERS, options)?;
    let mut admin = servers.connect(0)?;
    for graph in &GRAPHS[1..] {
        ask(
            &mut admin,
            "system",
            Mode::Write,
            &format!("CREATE DATABASE {graph}"),
        )?;
    }
    let mut table = String::new();
    let ticks = || {
        (0..MEMBERS)
            .map(|member| servers.ticks(member))
            .collect::<anyhow::Result<Vec<_>>>()
    };
    let connect = |_| {
        (0..MEMBERS)
            .map(|member| servers.connect(member))
            .collect::<anyhow::Result<Vec<_>>>()
    };
    let mut clients = (0..GRAPHS.len() * CLIENTS_PER_GRAPH)
        .map(connect)
        .collect::<anyhow::Result<Vec<_>>>()?;
    for period in 1..=PERIODS {
        let end = Instant::now() + Duration::from_secs_f64(settings.seconds);
        let (mut all, before) = (Written::default(), ticks()?);
        thread::scope(|scope| {
            let writers = clients.iter_mut().zip(GRAPHS.iter().cycle());
            for writer in Vec::from_iter(
                writers.map(|(client, graph)| scope.spawn(move || write_until(client, graph, end))),
            ) {
                let written = writer
                    .join()
                    .map_err(|_| anyhow!("a client has failed"))??;
                all.commits
                    .iter_mut()
                    .zip(written.commits)
                    .for_each(|(sum, commits)| *sum += commits);
                all.retries += written.retries;
            }
            anyhow::Ok(())
        })?;
        let total = all.commits.iter().sum::<u64>() as f64;
        let shares = all
            .commits
            .map(|commits| format!("{:.0}", 100.0 * commits as f64 / total))
            .join(", ");
        let (until, rate) = (
            f64::from(period) * settings.seconds,
            total / settings.seconds,
        );
        let used = ticks()?
            .into_iter()
            .zip(before)
            .map(|(after, before)| after - before);
        let busiest = used.fold(0.0, f64::max) * 1e4 / total;
        writeln!(
            table,
            "| {is_spread} | {until} | {rate:.0} | {shares} | {busiest:.0} | {} |",
            all.retries
        )?;
    }
    Ok(table)
}

/// Writes at the graph's leader, and asks once a second which member that is.
fn write_until(
    at_members: &mut [Client<TcpStream>],
    graph: &str,
    end: Instant,
) -> anyhow::Result<Written> {
    let mut written = Written::default();
    while Instant::now() < end {
        let leader = leader_of(&mut at_members[0], graph)?;
        let until = end.min(Instant::now() + Duration::from_secs(1));
        while Instant::now() < until {
            match ask(
                &mut at_members[leader],
                graph,
                Mode::Write,
                "CREATE (:Event)",
            ) {
                Ok(_) => written.commits[leader] += 1,
                Err(ClientError::Failed { code, .. })
                    if code.contains("Transient") || code.ends_with("NotALeader") =>
                {
                    written.retries += 1
                }
                Err(error) => return Err(error.into()),
            }
        }
    }
    Ok(written)
}

/// The place of the member that leads a graph; the first while none does.
fn leader_of(client: &mut Client<TcpStream>, graph: &str) -> anyhow::Result<usize> {
    let query = format!(
        "CALL cluster.graphs() YIELD graph, leader WHERE graph = '{graph}' RETURN coalesce(leader, 1) - 1"
    );
    client.ask(Run {
        query,
        ..Run::default()
    })?;
    match client.answer()?.0.concat()[..] {
        [Value::Int(place)] => usize::try_from(place).ok().filter(|place| *place < MEMBERS),
        _ => None,
    }
    .with_context(|| format!("graph `{graph}` is not listed"))
}
