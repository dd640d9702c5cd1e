//! `retrograph demo`: generates the case "harbor", loads it, and takes a guided tour.

mod all;
mod load;
mod policy;
mod privacy;
mod proof;
#[cfg(feature = "psi")]
mod psi;
mod tour;

use std::path::Path;

use clap::Args;
use retrograph_demo::Size;

use crate::failure::Failure;
use crate::session::open_or_create;

pub use load::load;

/// `retrograph demo`
#[derive(Debug, Args)]
#[command(after_help = "Example: retrograph demo --data ./demo-data --size medium")]
pub struct DemoArguments {
    /// How large a case
    #[arg(long, value_enum, default_value_t = Size::Small)]
    pub size: Size,
    /// After the tour, show every other capability on a temporary copy of the case
    #[arg(long)]
    pub all: bool,
}

/// Loads the case unless it is there, then takes the tour. The data stays.
pub fn run(data: &Path, arguments: &DemoArguments) -> Result<(), Failure> {
    let database = open_or_create(data)?;
    let loaded = load(&database, arguments.size)?;
    tour::take(database, data, &loaded)?;
    drop(loaded);
    if arguments.all {
        all::show(data)
    } else {
        Ok(())
    }
}
