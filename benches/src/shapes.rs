//! Histories of difficult shapes, each beside the same question to a shallow one in the same graph.
//!
//! | shape | beside |
//! | --- | --- |
//! | an element with many versions | one with a single version |
//! | a node whose relationships were all replaced | one that has as many and kept them |
//! | a label that is emptied and filled again every day | one that was filled once |
//! | elements that hold from stated times on | elements without such times |
//! | a label whose elements were all deleted | one that never had more than one |
//! | a sum over accounts with millions of versions, asked by 64 clients | over as many that never changed |

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use clap::Parser;
use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;
use retrograph_engine::{AsOf, Collected, Engine, EngineSettings, Output, Parameters, RunOptions};
use retrograph_graph::ids::{KeyId, LabelId, NodeId, SystemTime, TypeId, Version};
use retrograph_graph::kv::{RocksOptions, RocksStore};
use retrograph_graph::transaction::Writing;
use retrograph_graph::value::Value;
use retrograph_graph::{CommitInfo, Graph, GraphOptions, Isolation, Period, Sequence, Transaction};

use crate::measure::Cap;

/// How many changes make a commit, unless the shape is about commits.
const COMMIT: u64 = 1_000;

/// Measures histories of difficult shapes.
#[derive(Clone, Debug, Parser)]
pub struct Settings {
    /// Divides all sizes, for a quick run.
    #[arg(long, default_value_t = 1)]
    pub divide: u64,
    /// Seconds for each question.
    #[arg(long, default_value_t = 2.0)]
    pub seconds: f64,
    /// Decides the versions that are asked for.
    #[arg(long, default_value_t = 1)]
    pub seed: u64,
}

/// How a question to a deep history compares with one to a shallow history.
pub struct Compared {
    name: &'static str,
    moment: &'static str,
    /// Microseconds: deep, shallow.
    took: [f64; 2],
}

impl fmt::Display for Compared {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [deep, shallow] = self.took;
        let Self { name, moment, .. } = self;
        let ratio = deep / shallow;
        write!(
            f,
            "{name:<44} {moment:<8} {deep:>12.1} us {shallow:>12.1} us {ratio:>7.2}"
        )
    }
}

struct World {
    graph: Arc<Graph>,
    engine: Engine,
    settings: Settings,
    random: ChaCha8Rng,
}

/// Makes a shape and measures it.
type Shape = fn(&mut World) -> anyhow::Result<Vec<Compared>>;

/// Measures all shapes and hands over each when it is known.
///
/// # Errors
/// The store failed, or a question has an answer that it cannot have.
pub fn run(settings: &Settings, tell: &mut dyn FnMut(&Compared)) -> anyhow::Result<()> {
    let shapes: [Shape; 6] = [versions, replaced, refilled, stated, emptied, accounts];
    for shape in shapes {
        let directory = tempfile::tempdir()?;
        let store = RocksStore::open(&directory.path().join("store"), &RocksOptions::default())?;
        let mut world = World {
            graph: Graph::loopback(Arc::new(store), GraphOptions::default())?,
            engine: Engine::new(EngineSettings::default()),
            settings: settings.clone(),
            random: ChaCha8Rng::seed_from_u64(settings.seed),
        };
        shape(&mut world)?.iter().for_each(&mut *tell);
    }
    Ok(())
}

impl World {
    const fn size(&self, full: u64) -> u64 {
        full / self.settings.divide
    }

    /// Makes changes, so many in each commit.
    fn write(
        &self,
        count: u64,
        commit: u64,
        mut change: impl FnMut(&Transaction, u64) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        let mut at = 0;
        while at < count {
            let transaction = self.graph.begin(Isolation::Snapshot);
            for number in at..count.min(at + commit) {
                change(&transaction, number)?;
            }
            at += commit;
            transaction.commit(CommitInfo::default())?;
        }
        Ok(())
    }

    /// Makes nodes with a label and `x`, the number of the node.
    fn nodes(&self, label: &str, count: u64) -> anyhow::Result<Vec<NodeId>> {
        let mut nodes = Vec::new();
        self.write(count, COMMIT, |transaction, number| {
            let label: LabelId = transaction.label_id(label)?;
            let x: KeyId = transaction.key_id("x")?;
            let properties = vec![(x, Value::Int(number.cast_signed()))];
            nodes.push(transaction.create_node(Sequence::default(), &[label], properties)?);
            Ok(())
        })?;
        Ok(nodes)
    }

    fn ask(&self, query: &str, version: Option<Version>) -> anyhow::Result<i64> {
        let options = RunOptions {
            as_of: version.map(AsOf::Version),
            is_anew: true,
            ..RunOptions::default()
        };
        let mut found = Collected::default();
        let parameters = Parameters::new();
        self.engine
            .run(&self.graph, query, &parameters, &options, &mut found)?;
        match found.rows.first().and_then(|row| row.first()) {
            Some(Output::Value(Value::Int(answer))) => Ok(*answer),
            other => anyhow::bail!("{query}: {other:?}"),
        }
    }

    /// Asks two questions of the present, and of random versions from one on.
    fn compare(
        &mut self,
        name: &'static str,
        [deep, shallow]: [&str; 2],
        first: Version,
    ) -> anyhow::Result<Vec<Compared>> {
        self.graph.warm()?;
        let cap = Cap {
            calls: 100_000,
            time: Duration::from_secs_f64(self.settings.seconds),
        };
        let last = self.graph.latest();
        let mut compared = Vec::new();
        for moment in ["now", "past"] {
            let mut took = [0.0; 2];
            for (took, query) in took.iter_mut().zip([deep, shallow]) {
                let mut random = self.random.clone();
                let mut ask = |_| {
                    let version = Version(random.random_range(first.0..=last.0));
                    let version = (moment == "past").then_some(version);
                    self.ask(query, version).map(drop)
                };
                // Cached pages of the past are made when it is asked about.
                cap.settle(&self.graph, &mut ask)?;
                let times = cap.time(&mut ask)?;
                #[allow(clippy::cast_precision_loss)]
                let median = times.median_ns as f64;
                *took = median / 1_000.0;
            }
            compared.push(Compared { name, moment, took });
        }
        Ok(compared)
    }
}

fn versions(world: &mut World) -> anyhow::Result<Vec<Compared>> {
    let nodes = world.nodes("Deep", 1)?;
    world.nodes("Shallow", 1)?;
    let first = world.graph.latest();
    world.write(world.size(100_000), 1, |transaction, number| {
        let x = transaction.key_id("x")?;
        let value = Value::Int(number.cast_signed());
        Ok(transaction.set_property(Sequence::default(), nodes[0].into(), x, value)?)
    })?;
    let questions = ["Deep", "Shallow"].map(|label| format!("MATCH (n:{label}) RETURN n.x"));
    let questions = [&*questions[0], &*questions[1]];
    world.compare("an element with 100,000 versions", questions, first)
}

fn replaced(world: &mut World) -> anyhow::Result<Vec<Compared>> {
    let count = world.size(1_000_000);
    let others = world.nodes("Other", world.size(100_000).max(1))?;
    let ends = [world.nodes("Deep", 1)?[0], world.nodes("Shallow", 1)?[0]];
    let link = |transaction: &Transaction, start: NodeId, number: u64| {
        let type_id: TypeId = transaction.type_id("R")?;
        let end = others[usize::try_from(number)? % others.len()];
        let made =
            transaction.create_relationship(Sequence::default(), type_id, start, end, vec![]);
        anyhow::Ok(made?)
    };
    let mut made = Vec::new();
    for (end, is_deep) in ends.into_iter().zip([true, false]) {
        world.write(count, 10 * COMMIT, |transaction, number| {
            let id = link(transaction, end, number)?;
            if is_deep {
                made.push(id);
            }
            Ok(())
        })?;
    }
    let first = world.graph.latest();
    world.write(count, 10 * COMMIT, |transaction, number| {
        transaction.delete_relationship(Sequence::default(), made[usize::try_from(number)?])?;
        link(transaction, ends[0], number).map(drop)
    })?;
    let questions =
        ["Deep", "Shallow"].map(|label| format!("MATCH (n:{label})-[r:R]->(o) RETURN sum(o.x)"));
    let questions = [&*questions[0], &*questions[1]];
    world.compare("1,000,000 relationships, all replaced", questions, first)
}

fn refilled(world: &mut World) -> anyhow::Result<Vec<Compared>> {
    let count = world.size(10_000);
    world.nodes("Shallow", count)?;
    let mut nodes = world.nodes("Deep", count)?;
    let first = world.graph.latest();
    for _ in 0..90 {
        world.write(count, count, |transaction, number| {
            Ok(transaction.delete_node(Sequence::default(), nodes[usize::try_from(number)?])?)
        })?;
        nodes = world.nodes("Deep", count)?;
    }
    let questions = ["Deep", "Shallow"].map(|label| format!("MATCH (n:{label}) RETURN sum(n.x)"));
    let questions = [&*questions[0], &*questions[1]];
    world.compare("a label refilled daily for 90 days", questions, first)
}

fn stated(world: &mut World) -> anyhow::Result<Vec<Compared>> {
    let count = world.size(100_000);
    world.nodes("Shallow", count)?;
    world.write(count, COMMIT, |transaction, number| {
        let label = transaction.label_id("Deep")?;
        let x = transaction.key_id("x")?;
        let writing = Writing {
            valid: Some(Period {
                from: SystemTime(1_000_000_000_000_000 + number.cast_signed()),
                to: None,
            }),
            ..Sequence::default().into()
        };
        let properties = vec![(x, Value::Int(number.cast_signed()))];
        transaction.create_node(writing, &[label], properties)?;
        Ok(())
    })?;
    let first = world.graph.latest();
    let questions = ["Deep", "Shallow"].map(|label| format!("MATCH (n:{label}) RETURN sum(n.x)"));
    let questions = [&*questions[0], &*questions[1]];
    world.compare("100,000 open-ended stated times", questions, first)
}

fn emptied(world: &mut World) -> anyhow::Result<Vec<Compared>> {
    for (label, count) in [("Shallow", 1), ("Deep", world.size(2_000_000))] {
        let nodes = world.nodes(label, count)?;
        world.write(count, 10 * COMMIT, |transaction, number| {
            Ok(transaction.delete_node(Sequence::default(), nodes[usize::try_from(number)?])?)
        })?;
    }
    let first = world.graph.latest();
    let questions = ["Deep", "Shallow"].map(|label| format!("MATCH (n:{label}) RETURN count(n.x)"));
    let questions = [&*questions[0], &*questions[1]];
    world.compare("a label after 2,000,000 deletions", questions, first)
}

fn accounts(world: &mut World) -> anyhow::Result<Vec<Compared>> {
    const ACCOUNTS: u64 = 1_280;
    const CLIENTS: u64 = 64;
    let nodes = world.nodes("Deep", ACCOUNTS)?;
    world.nodes("Shallow", ACCOUNTS)?;
    let first = world.graph.latest();
    world.write(world.size(3_300_000), ACCOUNTS, |transaction, number| {
        let x = transaction.key_id("x")?;
        let node = nodes[usize::try_from(number % ACCOUNTS)?];
        let value = Value::Int(number.cast_signed());
        Ok(transaction.set_property(Sequence::default(), node.into(), x, value)?)
    })?;
    world.graph.warm()?;
    let last = world.graph.latest();
    let time = Duration::from_secs_f64(world.settings.seconds);
    let mut compared = Vec::new();
    // At first the past is read from rows, while its cached pages are being built.
    for moment in ["now", "at first", "past"] {
        let mut took = [0.0; 2];
        for (took, label) in took.iter_mut().zip(["Deep", "Shallow"]) {
            let query = format!("MATCH (n:{label}) RETURN sum(n.x)");
            if moment == "past" {
                let mut random = world.random.clone();
                Cap { calls: 100, time }.settle(&world.graph, |_| {
                    let version = Version(random.random_range(first.0..=last.0));
                    world.ask(&query, Some(version)).map(drop)
                })?;
            }
            let (answered, has_failed) = (AtomicU64::new(0), AtomicBool::new(false));
            let begun = Instant::now();
            std::thread::scope(|scope| {
                for client in 0..CLIENTS {
                    let (world, query) = (&*world, &query);
                    let (answered, has_failed) = (&answered, &has_failed);
                    let mut random = ChaCha8Rng::seed_from_u64(world.settings.seed + client);
                    scope.spawn(move || {
                        while begun.elapsed() < time {
                            let version = Version(random.random_range(first.0..=last.0));
                            let version = (moment != "now").then_some(version);
                            match world.ask(query, version) {
                                Ok(_) => answered.fetch_add(1, Ordering::Relaxed),
                                Err(_) => return has_failed.store(true, Ordering::Relaxed),
                            };
                        }
                    });
                }
            });
            anyhow::ensure!(!has_failed.into_inner(), "{query} failed");
            #[allow(clippy::cast_precision_loss)]
            let answered = answered.into_inner().max(1) as f64;
            *took = begun.elapsed().as_secs_f64() * 1e6 / answered;
        }
        let name = "accounts with 3,300,000 versions, 64 clients";
        compared.push(Compared { name, moment, took });
    }
    Ok(compared)
}
