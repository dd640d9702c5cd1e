//! `retrograph tenant`: lists tenants, and caps one.

use std::time::Duration;

use clap::Subcommand;

use super::{change, list};
use crate::failure::Failure;
use crate::options::{ListingArguments, ServerArguments};
use crate::past::literal;
use crate::remote::Locate;

/// `retrograph tenant …`
#[derive(Debug, Subcommand)]
pub enum TenantAction {
    /// List the tenants with their limits and caps
    #[command(after_help = "Example: retrograph tenant list --output json")]
    List(ListingArguments),
    /// Limit the request units of a tenant for a while, in an emergency
    #[command(after_help = "Example: retrograph tenant cap acme --units 100 --for 30m")]
    Cap {
        /// The tenant
        name: String,
        /// The most request units in a second, on each member
        #[arg(long, value_name = "NUMBER", value_parser = clap::value_parser!(u32).range(1..))]
        units: u32,
        /// For how long, such as 30m or 2h; at most a week
        #[arg(long = "for", value_name = "TIME", value_parser = retrograph_config::parse_duration)]
        time: Duration,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// End the cap of a tenant early
    #[command(after_help = "Example: retrograph tenant uncap acme")]
    Uncap {
        /// The tenant
        name: String,
        #[command(flatten)]
        server: ServerArguments,
    },
}

/// `retrograph tenant …`
pub fn run(locate: Locate<'_>, action: &TenantAction) -> Result<(), Failure> {
    match action {
        TenantAction::List(arguments) => list(locate, "tenant.list", arguments),
        TenantAction::Cap {
            name,
            units,
            time,
            server,
        } => {
            let seconds = time.as_millis().div_ceil(1_000);
            change(
                locate,
                format!("CALL tenant.cap({}, {units}, {seconds})", literal(name)),
                server,
            )
        }
        TenantAction::Uncap { name, server } => change(
            locate,
            format!("CALL tenant.uncap({})", literal(name)),
            server,
        ),
    }
}
