//! The client of `benches/peers/present.py` for whatever is quickest asked from Rust: servers, and a database in this process.
//!
//! A driver for Python takes ten times as long as a small query, and not the same for each protocol. This asks as
//! `present_asking.py` does, by the same plan, and gives the same JSON.

mod resp;
mod ways;

use std::collections::BTreeMap;
use std::hint::black_box;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use clap::{Parser, Subcommand};
use serde_json::{Map, Value as Json, json};

use crate::resources::peak_bytes;
use ways::{Bolt, Falkor, Way, Within};

/// Asks a database by a plan, and prints answers and times as JSON.
#[derive(Clone, Debug, Parser)]
pub struct Settings {
    /// Where `plan.json` and `queries.json` are.
    pub folder: PathBuf,
    /// Whom to ask.
    #[command(subcommand)]
    pub asked: Asked,
}

/// Whom to ask.
#[derive(Clone, Debug, Subcommand)]
pub enum Asked {
    /// A server of this machine, over Bolt.
    Bolt {
        /// Its port.
        port: u16,
        /// The database.
        graph: String,
    },
    /// A server of FalkorDB on this machine.
    Falkordb {
        /// Its port.
        port: u16,
        /// The graph.
        graph: String,
    },
    /// A data directory, opened by this process.
    Within {
        /// The directory.
        data: PathBuf,
        /// The graph.
        graph: String,
    },
    /// The same, with all cached pages built. Each read is asked some questions to warm up, and others once; prints the
    /// nanoseconds that these took together.
    Once {
        /// The directory.
        data: PathBuf,
        /// The graph.
        graph: String,
    },
    /// Nobody: prints the nanoseconds that a read at a random place in memory takes, where the processor may make many at once.
    Memory,
}

/// Asks.
///
/// # Errors
/// If the plan cannot be read, or a query fails.
pub fn run(Settings { folder, asked }: &Settings) -> anyhow::Result<Json> {
    match asked {
        Asked::Bolt { port, graph } => ask(folder, Bolt::connect(*port, graph)?),
        Asked::Falkordb { port, graph } => ask(folder, Falkor::connect(*port, graph)?),
        Asked::Within { data, graph } => ask(folder, Within::open(data, graph)?),
        Asked::Once { data, graph } => ask_once(folder, Within::open(data, graph)?),
        Asked::Memory => Ok(memory_read().into()),
    }
}

fn ask<W: Way>(folder: &Path, mut way: W) -> anyhow::Result<Json> {
    let read = |name: &'static str| std::fs::read(folder.join(name)).context(name);
    let plan: Json = serde_json::from_slice(&read("plan.json")?)?;
    let queries: BTreeMap<String, String> = serde_json::from_slice(&read("queries.json")?)?;
    let text = |name: &str| {
        queries
            .get(name)
            .with_context(|| format!("no query {name}"))
    };
    let seconds = Duration::try_from_secs_f64(plan["seconds"].as_f64().context("no seconds")?)?;
    let compared = usize::try_from(plan["compared"].as_u64().context("no number to compare")?)?;
    let families = |kind| plan[kind].as_object().into_iter().flatten();
    let (mut answers, mut times) = (Map::new(), Map::new());
    for (name, questions) in families("reads") {
        let mut found = Vec::new();
        for values in within_time(questions, seconds) {
            let rows = way.call(W::request(text(name)?, values)?)?;
            found.push(W::json(rows)?);
        }
        found.truncate(compared);
        answers.insert(name.clone(), found.into());
    }
    for (name, questions) in families("reads").chain(families("writes")) {
        let mut took = Vec::new();
        for values in within_time(questions, seconds) {
            let request = W::request(text(name)?, values)?;
            let begun = Instant::now();
            way.call(request).with_context(|| name.clone())?;
            took.push(begun.elapsed().as_secs_f64() * 1e6);
        }
        times.insert(name.clone(), took.into());
    }
    let mut left = Vec::new();
    for name in ["people", "relationships"] {
        let rows = way.call(W::request(text(name)?, &json!({}))?)?;
        left.push(W::json(rows)?[0][0].clone());
    }
    Ok(json!({"answers": answers, "times": times, "left": left, "memory": peak_bytes()}))
}

fn ask_once(folder: &Path, mut way: Within) -> anyhow::Result<Json> {
    let plan: Json = serde_json::from_slice(&std::fs::read(folder.join("plan.json"))?)?;
    way.warm()?;
    let mut nanoseconds = Map::new();
    for (name, read) in plan.as_object().context("no reads")? {
        let text = read["text"].as_str().context("no text")?;
        let mut ask = |kind: &str| -> anyhow::Result<Duration> {
            let mut took = Duration::ZERO;
            for values in read[kind].as_array().context("no questions")? {
                let (request, begun) = (Within::request(text, values)?, Instant::now());
                way.call(request).with_context(|| name.clone())?;
                took += begun.elapsed();
            }
            Ok(took)
        };
        ask("warming")?;
        nanoseconds.insert(name.clone(), (ask("timed")?.as_secs_f64() * 1e9).into());
    }
    Ok(nanoseconds.into())
}

/// The questions until the time is over, but three of them in any case.
fn within_time(questions: &Json, time: Duration) -> impl Iterator<Item = &Json> {
    let (questions, begun) = (questions.as_array().into_iter().flatten(), Instant::now());
    let in_time = (0..).zip(questions);
    let in_time = in_time.take_while(move |(number, _)| *number < 3 || begun.elapsed() < time);
    in_time.map(|(_, question)| question)
}

fn memory_read() -> f64 {
    const WORDS: u32 = 1 << 25;
    let words: Vec<u64> = (0..WORDS.into()).collect();
    let places = (0..WORDS).map(|number| number.wrapping_mul(0x9e37_79b9) >> 7);
    let begun = Instant::now();
    black_box(places.fold(0, |sum, at| sum ^ black_box(&words)[at as usize]));
    begun.elapsed().as_secs_f64() * 1e9 / f64::from(WORDS)
}
