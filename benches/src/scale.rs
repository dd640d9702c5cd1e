//! How reads hold up: as the graph grows, as its memory shrinks, and while others write.
//!
//! Each figure is a line of JSON, which `benches/plots/plot.py` draws. Times are microseconds.

mod cores;
mod writes;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use clap::Parser;
use retrograph_engine::{Parameters, RunOptions};
use retrograph_graph::Graph;
use retrograph_server::{Caches, Database};
use serde_json::{Value as Json, json};
use tempfile::TempDir;

use crate::churn::Churn;
use crate::draw::{Draw, draws};
use crate::family::Family;
use crate::limit::{Answer, Loops, Present};
use crate::load;
use crate::measure::{Cap, Times};
use crate::resources::{directory_bytes, machine};
use crate::social::Social;
use cores::Apart;
use writes::Twins;

/// How many relationships a person has, on average.
const DEGREE: usize = 20;

/// In so many turns the sizes are compared.
const TURNS: usize = 7;

/// So many answers to a question are compared.
const COMPARED: usize = 10;

/// Where memory is too short, cached pages are built for ever.
const WARMING_ROUNDS_MAX: usize = 4;

/// Room for the cached pages of the largest graph.
const AMPLE_BYTES: usize = 16 << 30;

/// The reads that begin at one person, and those that read all.
const LOCAL: [Family; 4] = [
    Family::PointRead,
    Family::Hop1,
    Family::Hop2,
    Family::Triangle,
];
const WHOLE: [Family; 2] = [Family::AverageAge, Family::EdgeScan];

/// Measures reads as the graph grows, as its memory shrinks, and while others write.
#[derive(Clone, Debug, Parser)]
pub struct Settings {
    /// The sizes of the graph, in relationships.
    #[arg(long, value_delimiter = ',', default_value = "100000,1000000,10000000")]
    pub sizes: Vec<usize>,
    /// That of them which is also given little memory.
    #[arg(long, default_value_t = 1_000_000)]
    pub pressed: usize,
    /// The size of the graph that is read beside writes.
    #[arg(long, default_value_t = 2_000_000)]
    pub written: usize,
    /// Commits a second beside the reads.
    #[arg(long, default_value_t = 5_000, value_parser = clap::value_parser!(u32).range(1..))]
    pub rate: u32,
    /// In how many turns each read is timed beside them.
    #[arg(long, default_value_t = 11, value_parser = clap::value_parser!(u32).range(1..))]
    pub turns: u32,
    /// Beside them, only the families whose name contains one of these words.
    #[arg(long, value_delimiter = ',')]
    pub only: Vec<String>,
    /// Milliseconds for each measurement.
    #[arg(long, default_value_t = 700)]
    pub milliseconds: u64,
}

/// Takes a figure.
pub type Tell<'t> = dyn FnMut(Json) -> anyhow::Result<()> + 't;

/// A graph that is open, and what it is asked.
struct Asked<'a> {
    database: Arc<Database>,
    graph: Arc<Graph>,
    draws: &'a [Draw],
    cap: Cap,
}

fn micros(nanoseconds: u64) -> f64 {
    nanoseconds as f64 / 1e3
}

/// Measures.
///
/// # Errors
/// If the database fails, or answers otherwise than the loops.
pub fn run(settings: &Settings, tell: &mut Tell<'_>) -> anyhow::Result<()> {
    tell(json!({"machine": machine()}))?;
    let cap = Cap {
        calls: 1_000_000,
        time: Duration::from_millis(settings.milliseconds),
    };
    let sizes = settings.sizes.iter().map(|size| Made::new(*size));
    let sizes = sizes.collect::<anyhow::Result<Vec<_>>>()?;
    let mut open = Vec::new();
    for made in &sizes {
        let asked = Asked::open(&made.path(), ample(), &made.draws, cap)?;
        let begun = Instant::now();
        asked.graph.warm()?;
        tell(json!({
            "relationships": made.social.relationships.len(),
            "loading_s": made.loading.as_secs_f64(),
            "images_s": begun.elapsed().as_secs_f64(),
            "image_bytes": asked.graph.image_statistics().bytes,
            "disk_bytes": directory_bytes(&made.path())?,
        }))?;
        open.push((made, asked));
    }
    beside_loops(&open, tell)?;
    let image_bytes = |(made, asked): (_, Asked<'_>)| (made, asked.graph.image_statistics().bytes);
    let closed: Vec<(&Made, usize)> = open.into_iter().map(image_bytes).collect();
    for (made, image_bytes) in closed {
        if made.social.relationships.len() == settings.pressed {
            with_less_memory(&made.path(), image_bytes, (&made.draws, cap), tell)?;
        }
    }
    beside_writes(settings, cap, None, tell)?;
    if let Some(apart) = Apart::begin()? {
        beside_writes(settings, cap, Some(&apart), tell)?;
    }
    Ok(())
}

fn ample() -> Caches {
    Caches {
        image_bytes_max: AMPLE_BYTES,
        ..Caches::default()
    }
}

/// Asks a new graph while it is written. If the reader has a core `apart`, its scans find no other.
fn beside_writes(
    settings: &Settings,
    cap: Cap,
    apart: Option<&Apart>,
    tell: &mut Tell<'_>,
) -> anyhow::Result<()> {
    let (made, again) = (Made::new(settings.written)?, Made::new(settings.written)?);
    let twins = Twins {
        written: Asked::open(&made.path(), ample(), &made.draws, cap)?,
        twin: Asked::open(&again.path(), ample(), &made.draws, cap)?,
        social: &made.social,
        rate: settings.rate,
        turns: settings.turns,
        apart,
    };
    let mut families = Family::ALL.to_vec();
    if !settings.only.is_empty() {
        families.retain(|family| {
            settings
                .only
                .iter()
                .any(|word| family.name().contains(word))
        });
    }
    twins.measure(&families, tell)
}

/// A graph on disk.
struct Made {
    directory: TempDir,
    social: Social,
    draws: Vec<Draw>,
    loading: Duration,
}

impl Made {
    fn new(size: usize) -> anyhow::Result<Self> {
        let least = 100 * DEGREE;
        ensure!(size >= least, "a graph has {least} relationships at least");
        let social = Social::generate(size / DEGREE, size, 42);
        let mut made = Self {
            directory: tempfile::tempdir()?,
            draws: draws(&social, &Churn::generate(&social, 1, 1, 42), 42),
            social,
            loading: Duration::ZERO,
        };
        let (loaded, times) = load::load(&made.path(), &made.social, &made.social.relationships)?;
        loaded.compacted_bytes()?;
        made.loading = times.took;
        Ok(made)
    }

    fn path(&self) -> PathBuf {
        self.directory.path().join("data")
    }
}

/// Asks graphs of all sizes, and the loops. They take turns, so that each finds the machine as busy.
fn beside_loops(open: &[(&Made, Asked<'_>)], tell: &mut Tell<'_>) -> anyhow::Result<()> {
    let limits = open.iter().map(|(Made { social, .. }, _)| {
        (
            Loops::new(social),
            Present::new(social.people.len(), &social.relationships),
        )
    });
    let mut limits: Vec<_> = limits.collect();
    for family in LOCAL.into_iter().chain(WHOLE) {
        let mut medians = vec![(Vec::new(), Vec::new()); open.len()];
        for _ in 0..TURNS {
            for (((_, asked), limit), (own, least)) in
                open.iter().zip(&mut limits).zip(&mut medians)
            {
                let (times, limit) = asked.turn(family, limit)?;
                own.push(times.median_ns);
                least.push(limit.median_ns);
            }
        }
        let middle = |mut all: Vec<u64>| micros(*all.select_nth_unstable(TURNS / 2).1);
        for ((made, _), (own, least)) in open.iter().zip(medians) {
            tell(json!({
                "relationships": made.social.relationships.len(),
                "family": family.name(),
                "median": middle(own),
                "limit": middle(least),
            }))?;
        }
    }
    Ok(())
}

/// Asks a graph whose cached pages and blocks have a part of the memory that all cached pages take. Files stay in the cache of the system.
fn with_less_memory(
    path: &Path,
    image_bytes: usize,
    (draws, cap): (&[Draw], Cap),
    tell: &mut Tell<'_>,
) -> anyhow::Result<()> {
    for part in [1, 2, 4, 8, 16, 32] {
        // In the shares that a server gives them.
        let caches = Caches {
            image_bytes_max: image_bytes / part * 4 / 5,
            block_bytes_max: image_bytes / part / 5,
            ..Caches::default()
        };
        let asked = Asked::open(path, caches, draws, cap)?;
        for family in LOCAL.into_iter().chain(WHOLE) {
            // The first rounds have the cached pages built that there is room for.
            for _ in 0..WARMING_ROUNDS_MAX {
                let built = asked.graph.image_statistics().built;
                asked.time(family)?;
                if asked.graph.image_statistics().built == built {
                    break;
                }
            }
            let times = asked.time(family)?;
            tell(json!({
                "memory_part": part,
                "family": family.name(),
                "median": micros(times.median_ns),
                "p99": micros(times.p99_ns),
            }))?;
        }
    }
    Ok(())
}

impl<'a> Asked<'a> {
    fn open(path: &Path, caches: Caches, draws: &'a [Draw], cap: Cap) -> anyhow::Result<Self> {
        let (database, graph) = load::open(path, caches)?;
        Ok(Self {
            database,
            graph,
            draws,
            cap,
        })
    }

    fn ask(&self, text: &str, parameters: &Parameters, answer: &mut Answer) -> anyhow::Result<()> {
        let (engine, options) = (self.database.engine(), RunOptions::default());
        let ran = engine.run(&self.graph, text, parameters, &options, answer);
        ran.map(drop).with_context(|| text.to_owned())
    }

    fn time(&self, family: Family) -> anyhow::Result<Times> {
        self.time_within(self.cap, family)
    }

    fn time_within(&self, cap: Cap, family: Family) -> anyhow::Result<Times> {
        let calls: Vec<_> = self
            .draws
            .iter()
            .map(|draw| family.parameters(draw))
            .collect();
        let mut answer = Answer::default();
        let call =
            |number: usize| self.ask(family.text(), &calls[number % calls.len()], &mut answer);
        cap.time(call)
    }

    /// Compares some answers with those of the loops, and times both for the length of a turn.
    fn turn(
        &self,
        family: Family,
        (loops, present): &mut (Loops, Present),
    ) -> anyhow::Result<(Times, Times)> {
        let (mut found, mut expected) = (Answer::default(), Answer::default());
        for draw in &self.draws[..COMPARED] {
            self.ask(family.text(), &family.parameters(draw), &mut found)?;
            loops.answer(family, draw, present, &mut expected);
            ensure!(
                found.sorted() == expected.sorted(),
                "{} differs",
                family.name()
            );
        }
        let cap = Cap {
            time: self.cap.time / TURNS as u32,
            ..self.cap
        };
        let times = self.time_within(cap, family)?;
        let limit = cap.time(|number| {
            let draw = &self.draws[number % self.draws.len()];
            loops.answer(family, draw, present, std::hint::black_box(&mut expected));
            Ok(())
        })?;
        Ok((times, limit))
    }
}
