//! `retrograph-bench-ask`: asks a database for the comparison with peers, and prints what came out.

use clap::Parser as _;
use retrograph_bench::peers::{Settings, run};

fn main() -> anyhow::Result<()> {
    let found = run(&Settings::parse())?;
    Ok(serde_json::to_writer(std::io::stdout().lock(), &found)?)
}
