//! `retrograph forecast` and `retrograph why`.

use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::value::Value;

use super::asking::{System, optional};
use super::period;
use crate::args::{CauseArguments, ForecastArguments};
use crate::commands::system::Locate;
use crate::failure::Failure;

/// Prints what will break.
pub fn forecast(locate: Locate<'_>, arguments: &ForecastArguments) -> Result<(), Failure> {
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

/// Prints what changed around a moment.
pub fn why(locate: Locate<'_>, arguments: &CauseArguments) -> Result<(), Failure> {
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
