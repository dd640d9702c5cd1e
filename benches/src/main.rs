//! `retrograph-bench`: the macro benchmark, and the other benchmarks as subcommands.

use std::fs::File;
use std::io::{self, BufWriter, Write as _};

use anyhow::{Context as _, ensure};
use clap::{Parser, Subcommand};
use retrograph_bench::{Settings, bolt, cluster, peers, psi, scale, shapes, store, suites};

/// Runs the macro benchmark on a generated social graph, or the benchmark that a subcommand names.
#[derive(Parser)]
#[command(
    name = "retrograph-bench",
    version,
    args_conflicts_with_subcommands = true
)]
struct Arguments {
    #[command(subcommand)]
    benchmark: Option<Benchmark>,
    #[command(flatten)]
    settings: Settings,
}

#[derive(Subcommand)]
enum Benchmark {
    Ask(peers::Settings),
    Bolt(bolt::Settings),
    Cluster(cluster::Settings),
    Psi(psi::Settings),
    Scale(scale::Settings),
    Shapes(shapes::Settings),
    Store(store::Settings),
    Changing(suites::changing::Settings),
    Clauses(suites::clauses::Settings),
    Cold(suites::cold::Settings),
    Explorers(suites::explorers::Settings),
    Hierarchies(suites::hierarchies::Settings),
    History(suites::history::Settings),
    Kinds(suites::kinds::Settings),
    Lengths(suites::lengths::Settings),
    Personal(suites::personal::Settings),
    Policies(suites::policies::Settings),
    Backups(suites::backups::Settings),
    Repeats(suites::repeats::Settings),
    Transfers(suites::transfers::Settings),
}

fn main() -> anyhow::Result<()> {
    let arguments = Arguments::parse();
    let Some(benchmark) = arguments.benchmark else {
        return run_macro_benchmark(&arguments.settings.completed());
    };
    let mut out = io::stdout();
    match benchmark {
        Benchmark::Ask(settings) => Ok(serde_json::to_writer(out, &peers::run(&settings)?)?),
        Benchmark::Bolt(settings) => Ok(write!(out, "{}", bolt::run(&settings)?)?),
        Benchmark::Cluster(settings) => run_cluster(&settings),
        Benchmark::Psi(settings) => psi::run(&settings, &mut out),
        Benchmark::Scale(settings) => {
            scale::run(&settings, &mut |line| Ok(writeln!(out, "{line}")?))
        }
        Benchmark::Shapes(settings) => run_shapes(&settings),
        Benchmark::Store(settings) => run_store(&settings),
        Benchmark::Changing(settings) => suites::changing::run(&settings),
        Benchmark::Clauses(settings) => suites::clauses::run(&settings),
        Benchmark::Cold(settings) => suites::cold::run(&settings, &mut out),
        Benchmark::Explorers(settings) => suites::explorers::run(&settings),
        Benchmark::Hierarchies(settings) => suites::hierarchies::run(&settings),
        Benchmark::History(settings) => suites::history::run(&settings),
        Benchmark::Kinds(settings) => suites::kinds::run(&settings),
        Benchmark::Lengths(settings) => suites::lengths::run(&settings),
        Benchmark::Backups(settings) => suites::backups::run(&settings),
        Benchmark::Personal(settings) => suites::personal::run(&settings, &mut out),
        Benchmark::Policies(settings) => suites::policies::run(&settings),
        Benchmark::Repeats(settings) => suites::repeats::run(&settings),
        Benchmark::Transfers(settings) => suites::transfers::run(&settings),
    }
}

fn run_macro_benchmark(settings: &Settings) -> anyhow::Result<()> {
    let report = retrograph_bench::run(settings, &mut io::stderr())?;
    write!(io::stdout(), "{report}")?;
    if let Some(path) = &settings.json {
        let file = File::create(path).with_context(|| format!("cannot write {path:?}"))?;
        let mut file = BufWriter::new(file);
        serde_json::to_writer_pretty(&mut file, &report.json())?;
        writeln!(file)?;
        file.flush()?;
    }
    ensure!(
        report.differences.is_empty(),
        "the database and the baseline gave different answers"
    );
    Ok(())
}

fn run_cluster(settings: &cluster::Settings) -> anyhow::Result<()> {
    let report = match (settings.graphs, settings.beside) {
        (Some(graphs), _) => cluster::with_graphs(settings, graphs)?,
        (_, Some(nodes)) => cluster::beside_work(settings, nodes)?,
        _ if settings.leaders => cluster::spread_leaders(settings)?,
        _ => cluster::run(settings)?.to_string(),
    };
    Ok(write!(io::stdout(), "{report}")?)
}

fn run_shapes(settings: &shapes::Settings) -> anyhow::Result<()> {
    let mut out = io::stdout();
    writeln!(
        out,
        "{:<44} {:<7} {:>15} {:>15} {:>7}",
        "", "", "deep", "shallow", "ratio"
    )?;
    let mut written = Ok(());
    shapes::run(settings, &mut |compared| {
        written = writeln!(out, "{compared}")
    })?;
    Ok(written?)
}

/// Prints a table in Markdown.
fn run_store(settings: &store::Settings) -> anyhow::Result<()> {
    let mut out = io::stdout();
    writeln!(out, "| store | {} |", store::FIGURES.join(" | "))?;
    writeln!(out, "|{}", " --- |".repeat(store::FIGURES.len() + 1))?;
    let figures = store::measure(settings)?;
    for (at, ((name, _), found)) in store::STORES.iter().zip(&figures).enumerate() {
        let cell = |(found, own): (&f64, &f64)| match at {
            0 => format!("{own:.1}"),
            _ => format!("× {:.2}", found / own),
        };
        let cells: Vec<_> = found.iter().zip(&figures[0]).map(cell).collect();
        writeln!(out, "| {name} | {} |", cells.join(" | "))?;
    }
    Ok(())
}
