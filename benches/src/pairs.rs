//! Questions that are each timed beside a plainer one, at two sizes of a graph.

use std::io::Write as _;
use std::sync::Arc;
use std::time::Instant;

use anyhow::ensure;
use retrograph_engine::{Collected, Engine, EngineSettings, Parameters, RuleSet, RunOptions};
use retrograph_graph::kv::{RocksOptions, RocksStore};
use retrograph_graph::{Graph, GraphOptions};

/// A name, a text, and what stands for `@` in the question and in the plainer one. `$accounts` is the size of the graph.
/// A text that begins with `BEGIN` runs in a transaction, which is rolled back.
pub type Question = (&'static str, &'static str, [&'static str; 2]);

/// The arguments that all suites of pairs share.
#[derive(clap::Args)]
pub struct Options {
    /// Optimiser rules to switch off, separated by commas. Two runs show what a rule is worth.
    #[arg(long, value_name = "RULES")]
    disabled_rules: Option<RuleSet>,
}

/// The least milliseconds of each question and of its plainer one.
fn measure(
    accounts: u32,
    disabled_rules: RuleSet,
    statements: &[String],
    questions: &[Question],
) -> anyhow::Result<Vec<[f64; 2]>> {
    let directory = tempfile::tempdir()?;
    let store = RocksStore::open(directory.path(), &RocksOptions::default())?;
    let graph = Graph::loopback(Arc::new(store), GraphOptions::default())?;
    let (engine, none) = (Engine::new(EngineSettings::default()), Parameters::new());
    let options = RunOptions {
        is_anew: true,
        ..RunOptions::default()
    };
    for text in statements {
        engine.run(&graph, text, &none, &options, &mut Collected::default())?;
        graph.build_indexes(|| true)?;
    }
    engine.disable_rules(disabled_rules);
    graph.warm()?;
    let mut figures = vec![[f64::MAX; 2]; questions.len()];
    for ((_, text, parts), least) in questions.iter().zip(&mut figures) {
        for side in [0, 1].repeat(9) {
            graph.build_images()?;
            let (text, mut found, begun) = (
                text.replace('@', parts[side])
                    .replace("$accounts", &accounts.to_string()),
                Collected::default(),
                Instant::now(),
            );
            match text.strip_prefix("BEGIN") {
                Some(text) => {
                    let transaction = engine.begin(&graph, options.clone())?;
                    engine.run_in(&transaction, text, &none, &options, &mut found)?
                }
                None => engine.run(&graph, &text, &none, &options, &mut found)?,
            };
            least[side] = least[side].min(begun.elapsed().as_secs_f64() * 1e3);
            ensure!(!found.rows.is_empty(), "nothing was found: {text}");
        }
    }
    Ok(figures)
}

/// Prints a table of the times of some questions, on the graph that some statements make of so many accounts and of a tenth of them.
///
/// # Errors
/// A statement fails, or a question has no rows.
pub fn report<const N: usize>(
    accounts: u32,
    options: &Options,
    statements: fn(u32) -> [String; N],
    questions: &[Question],
) -> anyhow::Result<()> {
    let disabled_rules = options.disabled_rules.unwrap_or_default();
    let of = |accounts| measure(accounts, disabled_rules, &statements(accounts), questions);
    let (small, large, mut out) = (of(accounts / 10)?, of(accounts)?, std::io::stdout().lock());
    writeln!(
        out,
        "{:<32}{:>10}{accounts:>10}{:>10}{:>8}",
        "milliseconds, by accounts",
        accounts / 10,
        "plainer",
        "ratio"
    )?;
    for (((name, ..), [small, _]), [large, plain]) in questions.iter().zip(small).zip(large) {
        writeln!(
            out,
            "{name:<32}{small:>10.3}{large:>10.3}{plain:>10.3}{:>8.2}",
            large / plain
        )?;
    }
    Ok(())
}
