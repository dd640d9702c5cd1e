//! `retrograph-bench-cluster`: measures what replication costs and prints what came out.

use std::io::Write as _;

use clap::Parser as _;
use retrograph_bench::cluster::{Settings, run, with_graphs};

fn main() -> anyhow::Result<()> {
    let settings = Settings::parse();
    let report = match settings.graphs {
        Some(graphs) => with_graphs(&settings, graphs)?,
        None => run(&settings)?.to_string(),
    };
    write!(std::io::stdout().lock(), "{report}")?;
    Ok(())
}
