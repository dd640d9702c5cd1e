//! `retrograph why`: what changed around a moment.

use std::time::Duration;

use clap::Args;
use retrograph_config::parse_duration;
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::value::Value;

use super::asking::{System, optional};
use super::period;
use crate::failure::Failure;
use crate::options::ListingArguments;
use crate::remote::Locate;

/// `retrograph why`
#[derive(Debug, Args)]
#[command(after_help = "Example: retrograph why --tenant acme --at 14:05")]
pub struct CauseArguments {
    /// An instant, or the last time that it was this time of day in UTC [default: now]
    #[arg(long, value_name = "TIME")]
    pub at: Option<String>,
    /// How far to look before and after it
    #[arg(long, value_name = "TIME", default_value = "30m", value_parser = parse_duration)]
    pub within: Duration,
    /// Only the graphs and the load of this tenant
    #[arg(long)]
    pub tenant: Option<String>,
    #[command(flatten)]
    pub listing: ListingArguments,
}

/// Prints what changed around a moment.
pub fn run(locate: Locate<'_>, arguments: &CauseArguments) -> Result<(), Failure> {
    let at = arguments
        .at
        .as_deref()
        .map_or_else(|| Ok(MachineClock.now()), period::moment)?;
    let parameters = [
        ("at", period::value(at)),
        (
            "seconds",
            Value::Int(arguments.within.as_secs().cast_signed()),
        ),
        ("tenant", optional(arguments.tenant.as_deref())),
    ];
    System::open(locate, &arguments.listing.server)?
        .with(parameters)
        .print(
            "CALL usage.why($at, $seconds, $tenant)",
            arguments.listing.output,
        )
}
