//! `retrograph flag`: the flags of tenants.

use clap::Subcommand;

use super::{change, list};
use crate::failure::Failure;
use crate::options::{ListingArguments, ServerArguments, parse_percent};
use crate::past::{Point, literal};
use crate::remote::Locate;

/// `retrograph flag …`
#[derive(Debug, Subcommand)]
pub enum FlagAction {
    /// Switch a flag of a tenant on or off, or on for a percentage
    #[command(
        after_help = "Example: retrograph flag set reports --tenant acme on --reason 'trial' --until 2027-03-01"
    )]
    Set {
        /// The name of the flag
        name: String,
        /// Its new state: on, off, or on for a percentage of keys, such as 10%
        #[arg(value_parser = parse_state)]
        state: String,
        /// The tenant
        #[arg(long, value_name = "NAME")]
        tenant: String,
        /// Why, for the record
        #[arg(long, value_name = "TEXT")]
        reason: String,
        /// When the flag goes off by itself
        #[arg(long, value_name = "INSTANT", value_parser = Point::parse_instant)]
        until: Option<Point>,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// List the flags as they are now
    #[command(after_help = "Example: retrograph flag list")]
    List(ListingArguments),
    /// List every setting of the flags, the latest first
    #[command(after_help = "Example: retrograph flag history --output csv")]
    History(ListingArguments),
}

/// Reads the state of a flag as an argument of `flag.set`.
fn parse_state(text: &str) -> Result<String, String> {
    match text {
        "on" | "off" => Ok((text == "on").to_string()),
        _ => parse_percent(text)
            .map(|percent| percent.to_string())
            .map_err(|_| "write on, off, or a percentage such as 10%".to_owned()),
    }
}

/// `retrograph flag …`
pub fn run(locate: Locate<'_>, action: &FlagAction) -> Result<(), Failure> {
    match action {
        FlagAction::List(arguments) => list(locate, "flag.list", arguments),
        FlagAction::History(arguments) => list(locate, "flag.history", arguments),
        FlagAction::Set {
            name,
            state,
            tenant,
            reason,
            until,
            server,
        } => {
            let [tenant, name, reason] = [tenant, name, reason].map(|text| literal(text));
            let until = until.as_ref().map_or("null", Point::text);
            let text = format!("CALL flag.set({tenant}, {name}, {state}, {reason}, {until})");
            change(locate, text, server)
        }
    }
}
