//! `retrograph-bench-scale`: measures reads as the graph grows, as memory shrinks and beside writes; a line of JSON each.

use std::io::Write as _;

use clap::Parser as _;
use retrograph_bench::scale::{Settings, run};

fn main() -> anyhow::Result<()> {
    run(&Settings::parse(), &mut |line| {
        Ok(writeln!(std::io::stdout().lock(), "{line}")?)
    })
}
