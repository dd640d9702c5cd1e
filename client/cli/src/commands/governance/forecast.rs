//! `retrograph forecast`: what will break, when and why.

use clap::Args;
use retrograph_graph::value::Value;

use super::asking::{System, optional};
use crate::failure::Failure;
use crate::options::ListingArguments;
use crate::remote::Locate;

/// `retrograph forecast`
#[derive(Debug, Args)]
#[command(after_help = "Example: retrograph forecast --days 14")]
pub struct ForecastArguments {
    /// How far to look ahead
    #[arg(long, default_value_t = 14)]
    pub days: u32,
    /// Only this tenant
    #[arg(long)]
    pub tenant: Option<String>,
    /// After how many days without use a role counts as unused
    #[arg(long, value_name = "DAYS", default_value_t = 90)]
    pub unused: u32,
    #[command(flatten)]
    pub listing: ListingArguments,
}

/// Prints what will break.
pub fn run(locate: Locate<'_>, arguments: &ForecastArguments) -> Result<(), Failure> {
    let parameters = [
        ("days", Value::Int(arguments.days.into())),
        ("tenant", optional(arguments.tenant.as_deref())),
        ("unused", Value::Int(arguments.unused.into())),
    ];
    System::open(locate, &arguments.listing.server)?
        .with(parameters)
        .print(
            "CALL usage.forecast($days, $tenant, $unused)",
            arguments.listing.output,
        )
}
