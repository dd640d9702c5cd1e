//! What many graphs cost, at a server alone and at three members: each figure beside that with a tenth of the graphs.

use std::fmt::Write as _;
use std::net::TcpStream;
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{anyhow, ensure};
use retrograph_bolt::client::{Client, ClientError};
use retrograph_bolt::message::request::{Extra, Mode, Run};

use super::Settings;
use super::servers::Servers;

const PASSWORD: &str = "a grant on each graph";

/// Of so many calls the median is taken.
const CALLS: usize = 501;

/// So many clients write after the leader is killed, each to its share of the graphs.
const WRITERS: usize = 20;

/// Measures with so many graphs, and gives a table.
///
/// # Errors
/// If a server does not start, or a call fails.
pub fn with_graphs(settings: &Settings, graphs: u32) -> anyhow::Result<String> {
    let program = settings.program()?;
    let mut columns = Vec::new();
    for members in [0, 3] {
        let [few, many] = [graphs / 10, graphs].map(|graphs| measure(&program, members, graphs));
        columns.push((few?, many?));
    }
    let mut table = format!(
        "| {graphs} graphs | one server | × a tenth of them | three members | × a tenth of them |\n"
    );
    table.push_str("| --- | --- | --- | --- | --- |\n");
    for (row, (name, _)) in columns[1].0.iter().enumerate() {
        write!(table, "| {name} |")?;
        for (few, many) in &columns {
            match few.get(row).zip(many.get(row)) {
                Some(((_, few), (_, many))) => write!(table, " {many:.2} | {:.1} |", many / few)?,
                None => table.push_str(" | |"),
            }
        }
        table.push('\n');
    }
    Ok(table)
}

fn measure(
    program: &Path,
    members: usize,
    graphs: u32,
) -> anyhow::Result<Vec<(&'static str, f64)>> {
    let mut servers = Servers::start(program, members)?;
    let mut admin = servers.connect(0)?;
    let mut administer = |text: &str| ask(&mut admin, "system", Mode::Write, text);
    administer(&format!(
        "CREATE USER ana SET PASSWORD '{PASSWORD}' CHANGE NOT REQUIRED"
    ))?;
    administer("CREATE ROLE clerk")?;
    administer("GRANT ROLE clerk TO ana")?;
    let names = Vec::from_iter((0..graphs).map(|number| format!("g{number:06}")));
    let mut other = servers.connect(0)?;
    let mut create = |name: &String| {
        let time = administer(&format!("CREATE DATABASE {name}"))?;
        administer(&format!(
            "GRANT ALL GRAPH PRIVILEGES ON GRAPH {name} TO clerk"
        ))?;
        Ok(time)
    };
    let disk_before = servers.disk_kib()?;
    let (most, last) = names.split_at(names.len() - 5);
    let mut figures = vec![("making one, ms", median(most.iter().map(&mut create))?)];
    let beside = thread::scope(|scope| {
        let making = scope.spawn(|| median(last.iter().map(create)));
        let mut slowest = 0.0_f64;
        for name in ["neo4j", &names[0]]
            .iter()
            .cycle()
            .take_while(|_| !making.is_finished())
        {
            slowest = slowest.max(read(&mut other, name)?);
        }
        making
            .join()
            .map_err(|_| anyhow!("a client has failed"))??;
        anyhow::Ok(slowest)
    })?;
    figures.push(("the slowest query while five are made, ms", beside));
    let disk = (servers.disk_kib()? - disk_before) / 1024.0;
    figures.push(("disk for each, MiB", disk / f64::from(graphs)));

    let mut ana = servers.log_in(0, "ana", PASSWORD)?;
    for (what, among) in [
        ("a query on the same graph, ms", 1),
        ("on another than the last, ms", 2),
    ] {
        let times = (0..CALLS).map(|call| read(&mut ana, &last[call % among]));
        figures.push((what, median(times)?));
    }
    let shown = (0..CALLS).map(|_| ask(&mut ana, "system", Mode::Read, "SHOW DATABASES"));
    figures.push(("`SHOW DATABASES`, ms", median(shown)?));

    let (member, killed) = (members.saturating_sub(1), Instant::now());
    servers.restart(program, member)?;
    // By then a member is opening all graphs.
    thread::sleep(Duration::from_millis(500));
    let mut client = servers.connect(member)?;
    read(&mut client, &last[0])?;
    figures.push((
        "from a kill until one has answered, s",
        killed.elapsed().as_secs_f64(),
    ));
    for name in &names {
        read(&mut client, name)?;
    }
    figures.push(("until all have, s", killed.elapsed().as_secs_f64()));
    let transfer = (members > 0)
        .then(|| transfer(&servers, &names))
        .transpose()?;
    let failover = (members > 0)
        .then(|| failover(&mut servers, &names))
        .transpose()?;
    figures.push(("idle, % of a core", idle(&servers, members)?));
    figures.extend(transfer.map(|time| ("handing on the lead of all, s", time)));
    figures.extend(failover.map(|time| {
        (
            "from a kill of the leader until each has taken a write, s",
            time,
        )
    }));
    Ok(figures)
}

/// The seconds until the first member has handed on all its graphs, which were just in use.
fn transfer(servers: &Servers, names: &[String]) -> anyhow::Result<f64> {
    let mut client = servers.connect(0)?;
    for name in names {
        read(&mut client, name)?;
    }
    let begun = Instant::now();
    ask(
        &mut client,
        "system",
        Mode::Write,
        "CALL cluster.transferLeader(2)",
    )?;
    loop {
        client.ask(Run {
            query: "CALL cluster.graphs() YIELD leader WHERE coalesce(leader, 1) = 1 RETURN leader"
                .to_owned(),
            extra: Extra {
                mode: Mode::Read,
                database: Some("system".to_owned()),
                ..Extra::default()
            },
            ..Run::default()
        })?;
        if client.count_rows()? == 0 {
            return Ok(begun.elapsed().as_secs_f64());
        }
        ensure!(
            begun.elapsed() < Duration::from_secs(600),
            "the lead is not handed on"
        );
        thread::sleep(Duration::from_millis(50));
    }
}

/// Kills the second member, which leads all graphs by now. Returns the seconds until each graph has taken a write at the first.
fn failover(servers: &mut Servers, names: &[String]) -> anyhow::Result<f64> {
    let shares = names.chunks(names.len().div_ceil(WRITERS));
    let writers = shares
        .map(|names| Ok((servers.connect(0)?, names)))
        .collect::<anyhow::Result<Vec<_>>>()?;
    let killed = Instant::now();
    servers.kill(1)?;
    let write_each = |(mut client, names): (Client<TcpStream>, &[String])| {
        for name in names {
            while let Err(error) = ask(&mut client, name, Mode::Write, "CREATE (:Event)") {
                ensure!(
                    killed.elapsed() < Duration::from_secs(600),
                    "`{name}` takes no write: {error}"
                );
                thread::sleep(Duration::from_millis(50));
            }
        }
        Ok(())
    };
    thread::scope(|scope| {
        let threads = Vec::from_iter(
            writers
                .into_iter()
                .map(|writer| scope.spawn(move || write_each(writer))),
        );
        threads
            .into_iter()
            .try_for_each(|it| it.join().map_err(|_| anyhow!("a client has failed"))?)
    })?;
    Ok(killed.elapsed().as_secs_f64())
}

/// The share of a core that a server takes without clients; of a cluster the busier member, after the leader is lost.
fn idle(servers: &Servers, members: usize) -> anyhow::Result<f64> {
    const TIME: Duration = Duration::from_secs(5);
    let running = match members {
        0 => vec![0],
        _ => vec![0, 2],
    };
    thread::sleep(3 * TIME);
    let ticks = || -> anyhow::Result<Vec<f64>> {
        running
            .iter()
            .map(|&member| servers.ticks(member))
            .collect()
    };
    let before = ticks()?;
    thread::sleep(TIME);
    let used = ticks()?
        .into_iter()
        .zip(before)
        .map(|(after, before)| after - before);
    Ok(used.fold(0.0, f64::max) / TIME.as_secs_f64())
}

fn read(client: &mut Client<TcpStream>, graph: &str) -> Result<f64, ClientError> {
    ask(client, graph, Mode::Read, "RETURN 1")
}

/// The milliseconds of a statement.
pub(super) fn ask(
    client: &mut Client<TcpStream>,
    graph: &str,
    mode: Mode,
    text: &str,
) -> Result<f64, ClientError> {
    let begun = Instant::now();
    client.ask(Run {
        query: text.to_owned(),
        extra: Extra {
            mode,
            database: Some(graph.to_owned()),
            ..Extra::default()
        },
        ..Run::default()
    })?;
    client.count_rows()?;
    Ok(begun.elapsed().as_secs_f64() * 1e3)
}

fn median(times: impl Iterator<Item = Result<f64, ClientError>>) -> Result<f64, ClientError> {
    let mut times = times.collect::<Result<Vec<_>, _>>()?;
    times.sort_by(f64::total_cmp);
    Ok(times[times.len() / 2])
}
