//! Writes a made-up history into the usage record of a data directory that no server has open, for tests and demonstrations.
//!
//! Each line of standard input is a `Batch` in JSON: `cargo run --example plant -- DATA < batches.jsonl`.

use std::error::Error;
use std::io::stdin;
use std::path::PathBuf;

use retrograph_server::{Database, OpenOptions};
use retrograph_usage::UsageRecord;

fn main() -> Result<(), Box<dyn Error>> {
    let data = PathBuf::from(std::env::args_os().nth(1).ok_or("name a data directory")?);
    let database = Database::open(&data, OpenOptions::default())?;
    for line in stdin().lines() {
        UsageRecord(&database).store(&serde_json::from_str(&line?)?)?;
    }
    Ok(database.flush()?)
}
