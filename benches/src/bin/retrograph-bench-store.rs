//! `retrograph-bench-store`: measures stores with other settings of RocksDB, and prints a table in Markdown.

use std::io::Write as _;

use clap::Parser as _;
use retrograph_bench::store::{FIGURES, STORES, Settings, measure};

fn main() -> anyhow::Result<()> {
    let (settings, mut out) = (Settings::parse(), std::io::stdout().lock());
    writeln!(out, "| store | {} |", FIGURES.join(" | "))?;
    writeln!(out, "|{}", " --- |".repeat(FIGURES.len() + 1))?;
    let figures = measure(&settings)?;
    for (at, ((name, _), found)) in STORES.iter().zip(&figures).enumerate() {
        let cell = |(found, own): (&f64, &f64)| match at {
            0 => format!("{own:.1}"),
            _ => format!("× {:.2}", found / own),
        };
        let cells: Vec<_> = found.iter().zip(&figures[0]).map(cell).collect();
        writeln!(out, "| {name} | {} |", cells.join(" | "))?;
    }
    Ok(())
}
