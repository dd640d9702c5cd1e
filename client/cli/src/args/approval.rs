//! The arguments of `retrograph approval` and `retrograph flag`.

use std::path::PathBuf;

use clap::{Args, Subcommand};

use super::ServerArguments;
use crate::output::Format;
use crate::past::Point;

/// `retrograph approval …`
#[derive(Debug, Subcommand)]
pub enum ApprovalAction {
    /// List the requests that you have made or may decide
    #[command(after_help = "Example: retrograph approval list --output json")]
    List(ListingArguments),
    /// Approve the request of another user
    #[command(
        after_help = "Example: retrograph approval approve 3f9a1c07b2e4 --comment 'for case 12' --receipt approved.cose"
    )]
    Approve(DecisionArguments),
    /// Refuse the request of another user
    #[command(
        after_help = "Example: retrograph approval refuse 3f9a1c07b2e4 --comment 'use last month'"
    )]
    Refuse(DecisionArguments),
}

/// A list that a server gives.
#[derive(Debug, Args)]
pub struct ListingArguments {
    /// How it is printed
    #[arg(long, value_enum, default_value_t = Format::Table)]
    pub output: Format,
    #[command(flatten)]
    pub server: ServerArguments,
}

/// `retrograph approval approve` and `refuse`
#[derive(Debug, Args)]
pub struct DecisionArguments {
    /// The id of the request, as `approval list` shows it
    pub id: String,
    /// Why, for the record
    #[arg(long, value_name = "TEXT")]
    pub comment: Option<String>,
    /// Write the receipt of the decision to this file
    #[arg(long, value_name = "FILE")]
    pub receipt: Option<PathBuf>,
    #[command(flatten)]
    pub server: ServerArguments,
}

/// Reads a percentage such as `12.5%`. The sign is required, so that nobody takes 0.5 for a half.
pub(super) fn parse_percent(text: &str) -> Result<f64, String> {
    let percent = text
        .strip_suffix('%')
        .and_then(|number| number.trim_end().parse().ok());
    percent
        .filter(|percent| (0.0..=100.0).contains(percent))
        .ok_or_else(|| "write a percentage from 0% to 100%".to_owned())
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
