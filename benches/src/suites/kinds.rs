//! `retrograph-bench kinds`: the same questions to a plain graph, and to others of the same size that have many names or stated times.

use std::io::Write as _;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::ensure;
use clap::Parser;
use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;
use retrograph_engine::{Collected, Engine, EngineSettings, Output, Parameters, RunOptions};
use retrograph_graph::kv::{RocksOptions, RocksStore};
use retrograph_graph::value::Value;
use retrograph_graph::{Graph, GraphOptions};

/// Measures what many types, labels and keys, stated times and own writes cost.
#[derive(Parser)]
pub struct Settings {
    /// The nodes of each graph. It has ten times as many relationships.
    #[arg(long, default_value_t = 50_000)]
    nodes: u32,
}

/// How a graph is made and asked.
struct Kind {
    name: &'static str,
    /// What makes the node of a number. Names are written out, as only such labels decide the block of a node.
    node: fn(u32) -> String,
    /// What makes relationship number `i`.
    relationship: &'static str,
    /// What stands for `:T` in questions.
    types: &'static str,
    /// What is written then. `$then` is a millisecond before that.
    later: &'static [&'static str],
    /// What stands before each question.
    moment: &'static str,
    /// What the transaction that asks has done before.
    before: Option<&'static str>,
}

const PLAIN: Kind = Kind {
    name: "plain",
    node: |k| format!("CREATE (:X {{k: {k}}})"),
    relationship: "CREATE (a)-[:T {w: i % 100}]->(b)",
    types: ":T",
    later: &[],
    moment: "",
    before: None,
};

const PERIODS: Kind = Kind {
    name: "periods",
    node: |k| (PLAIN.node)(k) + " VALID FROM date('2000-01-01')",
    relationship: "CREATE (a)-[:T {w: i % 100}]->(b) VALID FROM date({year: 2000 + i % 10}) TO date({year: 2200 + i % 7})
        CREATE (b)-[:T {w: 5}]->(a) VALID FROM date({year: 2000 + i % 10}) TO date({year: 2010 + i % 5})",
    ..PLAIN
};

const VALID_THEN: Kind = Kind {
    name: "valid then",
    moment: "FOR VALID_TIME AS OF date('2015-01-01')",
    ..PERIODS
};

const KINDS: [Kind; 10] = [
    Kind {
        name: "3,000 types",
        relationship: "CREATE (a)-[:$('T' + i * i % 5987) {w: i % 100}]->(b)",
        types: "",
        ..PLAIN
    },
    Kind {
        name: "tags",
        node: |k| format!("CREATE (:X{} {{k: {k}}})", tags(k)),
        ..PLAIN
    },
    Kind {
        name: "5,000 keys",
        node: |k| format!("CREATE (:X {{k: {k}, p{}: 'text'}})", k % 5_000),
        ..PLAIN
    },
    Kind {
        name: "transaction",
        before: Some("RETURN 1"),
        ..PLAIN
    },
    Kind {
        name: "own writes",
        before: Some(
            "MATCH (a:X {k: 7})-[r]->(b) WITH * LIMIT 1 SET a.x = 1 CREATE (a)-[:T {w: r.w}]->(b) DELETE r",
        ),
        ..PLAIN
    },
    Kind {
        name: "one period",
        later: &["CREATE (a:Y)-[:U]->(a) VALID FROM date('2000-01-01') TO date('2001-01-01')"],
        ..PLAIN
    },
    PERIODS,
    VALID_THEN,
    Kind {
        name: "corrected",
        later: &[
            "MATCH ()-[r {w: 7}]->() DELETE r VALID FROM date('2020-01-01')",
            "MATCH ()-[r {w: 8}]->() SET r.w = 5",
        ],
        ..VALID_THEN
    },
    Kind {
        name: "told late",
        later: &[
            "MATCH (a)-->(b) CALL (a, b) { CREATE (b)-[:T {w: 5}]->(a) VALID FROM datetime({epochMillis: $then + 1}) } IN TRANSACTIONS",
        ],
        moment: "FOR VALID_TIME AS OF datetime({epochMillis: $then})",
        node: PERIODS.node,
        ..PLAIN
    },
];

/// About three of twenty labels.
fn tags(node: u32) -> String {
    let mut random = ChaCha8Rng::seed_from_u64(node.into());
    let drawn = (0..20).filter(|_| random.random_bool(0.15));
    Vec::from_iter(drawn.map(|tag| format!(":L{tag}"))).concat()
}

const QUESTIONS: [(&str, &str); 8] = [
    ("count", "MATCH ()-[r]->() RETURN count(r)"),
    ("sum", "MATCH (a:X) RETURN sum(a.k)"),
    (
        "edge scan",
        "MATCH ()-[r]->() WHERE r.w IN [5, 50] RETURN count(*)",
    ),
    (
        "1,000 1-hops",
        "UNWIND range(1, 1000) AS k MATCH (:X {k: k})-->(b) RETURN sum(b.k)",
    ),
    (
        "3-hop",
        "MATCH (:X {k: 5})-[*1..3]->(b) RETURN count(DISTINCT b)",
    ),
    ("labelled ends", "MATCH (:X)-[r:T]->(:X) RETURN count(r)"),
    ("top degree", "MATCH (a:X) RETURN max(COUNT { (a)--() })"),
    (
        "shortest path",
        "MATCH p = shortestPath((:X {k: 5})-[*]-(:X {k: 77})) RETURN length(p)",
    ),
];

/// What is written at the end.
const UPDATE: &str = "MATCH (a:X) CALL (a) { SET a.y = 1 WITH a MATCH (a)-[r]->() WHERE r.w < 20 SET r.y = 1 } IN TRANSACTIONS";

/// The answers of a graph. Its figures are the milliseconds of each, the seconds of writing and of updating it, and the megabytes of its cached pages.
#[derive(Default)]
struct Measured {
    answers: Vec<Vec<Vec<Output>>>,
    figures: Vec<f64>,
}

fn measure(kind: &Kind, nodes: u32) -> anyhow::Result<Measured> {
    let directory = tempfile::tempdir()?;
    let store = RocksStore::open(directory.path(), &RocksOptions::default())?;
    let graph = Graph::loopback(Arc::new(store), GraphOptions::default())?;
    let (engine, none) = (Engine::new(EngineSettings::default()), Parameters::new());
    let options = RunOptions {
        is_anew: true,
        ..RunOptions::default()
    };
    let begun = Instant::now();
    for text in statements(kind, nodes) {
        engine.run(&graph, &text, &none, &options, &mut Collected::default())?;
    }
    let then = Value::Int(graph.read_latest().time()?.0 / 1_000 + 1);
    std::thread::sleep(Duration::from_millis(3));
    let given = Parameters::from([("then".to_owned(), then)]);
    for text in kind.later {
        engine.run(&graph, text, &given, &options, &mut Collected::default())?;
    }
    let writing = begun.elapsed();
    graph.warm()?;
    let transaction = kind
        .before
        .map(|_| engine.begin(&graph, options.clone()))
        .transpose()?;
    let ask = |text: &str| {
        let (mut found, begun) = (Collected::default(), Instant::now());
        match &transaction {
            Some(transaction) => engine.run_in(transaction, text, &given, &options, &mut found)?,
            None => engine.run(&graph, text, &given, &options, &mut found)?,
        };
        anyhow::Ok((found.rows, begun.elapsed()))
    };
    kind.before.map(ask).transpose()?;
    let mut measured = Measured::default();
    for (_, text) in QUESTIONS {
        let text = format!("{} {}", kind.moment, text.replace(":T", kind.types));
        let mut least = Duration::MAX;
        measured.answers.push(ask(&text)?.0);
        for _ in 0..9 {
            graph.build_images()?;
            least = least.min(ask(&text)?.1);
        }
        measured.figures.push(least.as_secs_f64() * 1e3);
    }
    let (megabytes, begun) = (graph.image_statistics().bytes as f64 / 1e6, Instant::now());
    engine.run(&graph, UPDATE, &none, &options, &mut Collected::default())?;
    let updating = begun.elapsed();
    measured
        .figures
        .extend([writing.as_secs_f64(), updating.as_secs_f64(), megabytes]);
    Ok(measured)
}

fn statements(kind: &Kind, nodes: u32) -> Vec<String> {
    let mut all = vec!["CREATE CONSTRAINT FOR (a:X) REQUIRE a.k IS UNIQUE".to_owned()];
    all.extend(
        Vec::from_iter((0..nodes).map(kind.node))
            .chunks(100)
            .map(|some| some.join(" ")),
    );
    let ends = format!("(a:X {{k: i / 10}}), (b:X {{k: i * i % 1000003 % {nodes}}})");
    let each = format!("CALL (i) {{ MATCH {ends} {} }}", kind.relationship);
    all.push(format!(
        "UNWIND range(0, 10 * {nodes} - 1) AS i {each} IN TRANSACTIONS"
    ));
    all
}

/// Runs the suite and prints its table.
///
/// # Errors
/// If a query fails, or two queries that should agree do not.
pub fn run(settings: &Settings) -> anyhow::Result<()> {
    let (nodes, mut out) = (settings.nodes, std::io::stdout().lock());
    let plain = measure(&PLAIN, nodes)?;
    let names = QUESTIONS
        .iter()
        .map(|(name, _)| format!("{name}, ms"))
        .chain(["writing, s", "updating, s", "read images, MB"].map(str::to_owned));
    let mut head = format!("{:<18}{:>7}", "", PLAIN.name);
    let mut lines = Vec::from_iter(
        names
            .zip(&plain.figures)
            .map(|(name, figure)| format!("{name:<18}{figure:>7.3}")),
    );
    for kind in &KINDS {
        let own = measure(kind, nodes)?;
        ensure!(
            own.answers == plain.answers,
            "{} has other answers: {:?}",
            kind.name,
            own.answers
        );
        head += &format!("{:>12}", kind.name);
        for ((line, own), plain) in lines.iter_mut().zip(own.figures).zip(&plain.figures) {
            *line += &format!("{:>10.1} ×", own / plain);
        }
    }
    Ok(writeln!(out, "{head}\n{}", lines.join("\n"))?)
}
