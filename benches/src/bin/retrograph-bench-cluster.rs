//! `retrograph-bench-cluster`: measures what replication costs and prints what came out.

use std::io::Write as _;

use clap::Parser as _;
use retrograph_bench::cluster::{Settings, beside_work, run, with_graphs};

fn main() -> anyhow::Result<()> {
    let settings = Settings::parse();
    let report = match (settings.graphs, settings.beside) {
        (Some(graphs), _) => with_graphs(&settings, graphs)?,
        (_, Some(nodes)) => beside_work(&settings, nodes)?,
        _ => run(&settings)?.to_string(),
    };
    write!(std::io::stdout().lock(), "{report}")?;
    Ok(())
}
