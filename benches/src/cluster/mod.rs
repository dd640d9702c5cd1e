//! What replication costs: statements that write one node or read, at a server alone, at clusters of three and of one, and keys at
//! three members of etcd.
//!
//! All are processes of this machine, which share its processors and its disk with the clients. Each write is on the disks of a
//! majority before it is acknowledged.

mod beside;
mod etcd;
mod graphs;
mod leaders;
mod servers;

use std::fmt;
use std::path::PathBuf;
use std::sync::Barrier;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::anyhow;
use clap::Parser;
use hdrhistogram::Histogram;
use retrograph_bolt::message::request::Mode;

pub use beside::beside_work;
pub use graphs::with_graphs;
pub use leaders::spread_leaders;

/// Measures writes or reads at servers that are started for it.
#[derive(Clone, Debug, Parser)]
pub struct Settings {
    /// The program `retrograph`; by default the one beside this one.
    #[arg(long)]
    pub retrograph: Option<PathBuf>,
    /// The program `etcd`; left out if it is not there.
    #[arg(long, default_value = "etcd")]
    pub etcd: PathBuf,
    /// How many clients ask at the same time, each waiting for its answer.
    #[arg(long, value_delimiter = ',', default_value = "1,16,64,256")]
    pub clients: Vec<usize>,
    /// They read, without bookmarks, in place of writing. etcd is left out.
    #[arg(long)]
    pub reads: bool,
    /// Seconds for each measurement.
    #[arg(long, default_value_t = 5.0)]
    pub seconds: f64,
    /// Measures what so many graphs cost, in place of many clients.
    #[arg(long, value_parser = clap::value_parser!(u32).range(100..), conflicts_with_all = ["clients", "reads", "seconds"])]
    pub graphs: Option<u32>,
    /// Measures small statements beside work on so many nodes, in place of many clients.
    #[arg(long, value_name = "NODES", conflicts_with_all = ["clients", "reads", "seconds", "graphs"])]
    pub beside: Option<u32>,
    /// Measures how the writes of six graphs are spread over three members, in place of many clients.
    #[arg(long, conflicts_with_all = ["clients", "reads", "graphs", "beside"])]
    pub leaders: bool,
}

impl Settings {
    fn program(&self) -> std::io::Result<PathBuf> {
        match &self.retrograph {
            Some(program) => Ok(program.clone()),
            None => Ok(std::env::current_exe()?.with_file_name("retrograph")),
        }
    }
}

/// In how many parts the time of a measurement is taken.
const TURNS: u32 = 10;

/// Asks something once, and waits for the answer.
type Caller = Box<dyn FnMut() -> anyhow::Result<()> + Send>;

/// What many clients did together.
struct Calls {
    /// For how long.
    time: Duration,
    times_ns: Histogram<u64>,
}

impl Calls {
    fn nothing() -> anyhow::Result<Self> {
        Ok(Self {
            time: Duration::ZERO,
            times_ns: Histogram::new_with_bounds(1, 3_600_000_000_000, 3)?,
        })
    }

    #[allow(clippy::cast_precision_loss, reason = "a rate")]
    fn rate(&self) -> f64 {
        self.times_ns.len() as f64 / self.time.as_secs_f64()
    }
}

/// What was measured: for each number of clients, each system.
pub struct Report {
    systems: Vec<&'static str>,
    rows: Vec<(usize, Vec<Calls>)>,
}

#[allow(clippy::cast_precision_loss, reason = "for people")]
impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:>8}", "clients")?;
        for system in &self.systems {
            write!(f, "  {system:>36}")?;
        }
        writeln!(f, "  {:>12}", "three / one")?;
        for (clients, calls) in &self.rows {
            write!(f, "{clients:>8}")?;
            for one in calls {
                let (rate, times_ns) = (one.rate(), &one.times_ns);
                let at = |quantile| times_ns.value_at_quantile(quantile) as f64 / 1e6;
                let (median, slow) = (at(0.5), at(0.99));
                write!(f, "  {rate:>8.0}/s {median:>7.2} ms p99 {slow:>7.2} ms")?;
            }
            match &calls[..] {
                [one, three, ..] => writeln!(f, "  {:>12.2}", three.rate() / one.rate())?,
                _ => writeln!(f)?,
            }
        }
        Ok(())
    }
}

/// Measures.
///
/// # Errors
/// If a server does not start, or a call fails.
pub fn run(settings: &Settings) -> anyhow::Result<Report> {
    let program = settings.program()?;
    let most = settings.clients.iter().copied().max().unwrap_or_default();
    let alone = servers::Servers::start(&program, 0)?;
    let one = servers::Servers::start(&program, 1)?;
    let three = servers::Servers::start(&program, 3)?;
    let (mode, etcd) = match settings.reads {
        true => (Mode::Read, None),
        false => (Mode::Write, etcd::Etcd::start(&settings.etcd)?),
    };
    let mut systems = vec![
        "one server",
        "three members",
        "at a follower",
        "a cluster of one",
    ];
    let mut callers = Vec::new();
    for (servers, member) in [(&alone, 0), (&three, 0), (&three, 1), (&one, 0)] {
        let all = (0..most).map(|_| servers.caller(member, mode));
        callers.push(all.collect::<Result<_, _>>()?);
    }
    if let Some(etcd) = &etcd {
        systems.push("etcd, three members");
        let all = (0..most).map(|number| etcd.writer(number));
        callers.push(all.collect::<Result<_, _>>()?);
    }
    let time = Duration::from_secs_f64(settings.seconds);
    let rows = settings.clients.iter();
    let rows = rows.map(|&clients| Ok((clients, measure(&mut callers, clients, time)?)));
    let rows = rows.collect::<anyhow::Result<_>>()?;
    Ok(Report { systems, rows })
}

/// Has so many callers of each system call for a time. The systems take turns, for the speed of a machine changes from one
/// second to the next.
fn measure(
    systems: &mut [Vec<Caller>],
    clients: usize,
    time: Duration,
) -> anyhow::Result<Vec<Calls>> {
    let mut all = Vec::new();
    for callers in &mut *systems {
        // To warm up.
        call(&mut callers[..clients], time / TURNS)?;
        all.push(Calls::nothing()?);
    }
    for _ in 0..TURNS {
        for (callers, sum) in systems.iter_mut().zip(&mut all) {
            let turn = call(&mut callers[..clients], time / TURNS)?;
            sum.time += turn.time;
            sum.times_ns.add(turn.times_ns)?;
        }
    }
    Ok(all)
}

/// Has all call as often as they can for a time.
fn call(callers: &mut [Caller], time: Duration) -> anyhow::Result<Calls> {
    let barrier = Barrier::new(callers.len());
    let parts: Vec<_> = thread::scope(|scope| {
        let threads: Vec<_> = callers
            .iter_mut()
            .map(|caller| {
                let barrier = &barrier;
                scope.spawn(move || -> anyhow::Result<Calls> {
                    let mut calls = Calls::nothing()?;
                    barrier.wait();
                    let begun = Instant::now();
                    while begun.elapsed() < time {
                        let before = Instant::now();
                        caller()?;
                        let took = u64::try_from(before.elapsed().as_nanos());
                        calls.times_ns.saturating_record(took.unwrap_or(u64::MAX));
                    }
                    calls.time = begun.elapsed();
                    Ok(calls)
                })
            })
            .collect();
        threads
            .into_iter()
            .map(thread::ScopedJoinHandle::join)
            .collect()
    });
    let mut all = Calls::nothing()?;
    for part in parts {
        let part = part.map_err(|_| anyhow!("a client's thread panicked"))??;
        all.time = all.time.max(part.time);
        all.times_ns.add(part.times_ns)?;
    }
    Ok(all)
}
