//! `retrograph usage`: metering, and what follows from it.

use std::io::{ErrorKind, Write as _};
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand, ValueEnum};
use retrograph_graph::value::Value;
use retrograph_report::{Digest, text};
use serde_json::{Value as Json, json};

use super::asking::{System, optional};
use super::delivery::{DeliveryArguments, Recipients, Sender};
use super::period;
use super::period::PeriodArguments;
use crate::evidence::read_text;
use crate::failure::Failure;
use crate::moment::parse_instant;
use crate::options::{ListingArguments, ServerArguments};
use crate::output::Format;
use crate::remote::Locate;
use crate::terminal;

const TOTALS: &str = "CALL usage.totals($from, $to, $by, $tenant)";
const MOVEMENTS: &str = "CALL usage.movements($from, $to, $by, $prices)";

/// The figures that a billing system gets.
const METERED: [&str; 7] = [
    "member", "units", "queries", "rejected", "epsilon", "psiRuns", "bytes",
];

/// How metering is printed.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub enum Metering {
    /// The main columns, for people
    Table,
    /// One JSON object a row and line
    Json,
    /// RFC 4180 with a header
    Csv,
    /// One CloudEvent on a line for each hour, member and tenant that is final
    Cloudevents,
}

/// `retrograph usage`
#[derive(Debug, Args)]
#[command(
    args_conflicts_with_subcommands = true,
    after_help = "Example: retrograph usage --month 2027-01 --by tenant --output csv"
)]
pub struct UsageArguments {
    #[command(subcommand)]
    pub action: Option<UsageAction>,
    #[command(flatten)]
    pub period: PeriodArguments,
    /// One row for each tenant, or for each tenant and part of the period
    #[arg(long, default_value = "tenant", value_parser = ["tenant", "hour", "day", "week", "month"])]
    pub by: String,
    /// Only this tenant
    #[arg(long)]
    pub tenant: Option<String>,
    /// How it is printed
    #[arg(long, value_enum, default_value_t = Metering::Table)]
    pub output: Metering,
    /// The `source` of the CloudEvents, which tells your databases apart
    #[arg(long, value_name = "URI", default_value = "urn:retrograph:usage")]
    pub source: String,
    #[command(flatten)]
    pub server: ServerArguments,
}

/// `retrograph usage …`
#[derive(Debug, Subcommand)]
pub enum UsageAction {
    /// New, expansion, contraction, churn and net revenue retention
    #[command(
        after_help = "Example: retrograph usage movements --from 2026-01 --prices prices.toml"
    )]
    Movements {
        #[command(flatten)]
        period: PeriodArguments,
        /// The periods that are compared
        #[arg(long, default_value = "month", value_parser = ["month", "week"])]
        by: String,
        /// The prices of one such period [default: amounts are request units]
        #[arg(long, value_name = "FILE")]
        prices: Option<PathBuf>,
        /// One row for each tenant and period
        #[arg(long)]
        tenants: bool,
        #[command(flatten)]
        listing: ListingArguments,
    },
    /// The times of which the usage record says nothing
    #[command(after_help = "Example: retrograph usage gaps --month 2027-01")]
    Gaps {
        #[command(flatten)]
        period: PeriodArguments,
        #[command(flatten)]
        listing: ListingArguments,
    },
    /// The effect of the hints to upgrade, compared with the holdout group
    #[command(after_help = "Example: retrograph usage hints")]
    Hints(ListingArguments),
    /// The operator's page about a week: movements, forecasts and the effect of hints
    #[command(
        after_help = "Example: retrograph usage digest --prices weekly-prices.toml --to digest.html"
    )]
    Digest {
        /// The prices of one week [default: amounts are request units]
        #[arg(long, value_name = "FILE")]
        prices: Option<PathBuf>,
        #[command(flatten)]
        delivery: Box<DeliveryArguments>,
    },
}

/// Runs the command.
pub fn run(locate: Locate<'_>, arguments: &UsageArguments) -> Result<(), Failure> {
    match &arguments.action {
        None => metering(locate, arguments),
        Some(UsageAction::Gaps { period, listing }) => System::open(locate, &listing.server)?
            .with(period::parameters(&period::of(period)?))
            .print("CALL usage.gaps($from, $to)", listing.output),
        Some(UsageAction::Hints(listing)) => {
            System::open(locate, &listing.server)?.print("CALL usage.hintEffect()", listing.output)
        }
        Some(UsageAction::Movements {
            period,
            by,
            prices,
            tenants,
            listing,
        }) => {
            let columns = match tenants {
                true => {
                    "YIELD period, tenants UNWIND tenants AS it RETURN period, it.tenant AS tenant, it.movement AS movement, it.before AS before, it.after AS after"
                }
                false => {
                    "YIELD period, isComplete, currency, start, new, expansion, reactivation, contraction, churn, end, netRetention, grossRetention"
                }
            };
            let (period, prices) = (period::of(period)?, price_file(prices.as_deref())?);
            let mut system = System::open(locate, &listing.server)?;
            system
                .with(period::parameters(&period))
                .with([("by", by.as_str().into()), prices])
                .print(&format!("{MOVEMENTS} {columns}"), listing.output)
        }
        Some(UsageAction::Digest { prices, delivery }) => {
            let prices = price_file(prices.as_deref())?;
            let mut sender = Sender::open(locate, delivery)?;
            sender.system.with([("by", "week".into()), prices]);
            let queries = [
                ("movements", MOVEMENTS),
                ("forecast", "CALL usage.forecast()"),
                ("hints", "CALL usage.hintEffect()"),
            ];
            // No tenant has a name that begins with an underscore.
            sender.publish(
                "_digest",
                &Recipients::of(delivery),
                queries,
                |name, [movements, forecast, hint_effect]| {
                    Digest {
                        name,
                        movements,
                        forecast,
                        hint_effect,
                    }
                    .page()
                },
            )
        }
    }
}

fn price_file(path: Option<&Path>) -> Result<(&'static str, Value), Failure> {
    Ok((
        "prices",
        optional(path.map(read_text).transpose()?.as_deref()),
    ))
}

fn metering(locate: Locate<'_>, arguments: &UsageArguments) -> Result<(), Failure> {
    let (period, by) = (
        period::of(&arguments.period)?,
        if arguments.by == "tenant" {
            "total"
        } else {
            &arguments.by
        },
    );
    let mut system = System::open(locate, &arguments.server)?;
    system.with(period::parameters(&period)).with([
        ("by", by.into()),
        ("tenant", optional(arguments.tenant.as_deref())),
    ]);
    match arguments.output {
        Metering::Table => {
            let columns = "YIELD tenant, start, units, queries, rejected, denied, errors, p99Ms, epsilon, psiRuns, bytes";
            system.print(&format!("{TOTALS} {columns}"), Format::Table)?;
        }
        Metering::Json => system.print(TOTALS, Format::Json)?,
        Metering::Csv => system.print(TOTALS, Format::Guarded)?,
        Metering::Cloudevents => cloud_events(&system, &arguments.source)?,
    }
    match system
        .rows("CALL usage.gaps($from, $to)")?
        .iter()
        .filter(|gap| gap["wasStopped"] == false)
        .count()
    {
        0 => {}
        lost => terminal::complain(&format!(
            "warning: the record has {} in this period; see `retrograph usage gaps`",
            terminal::count(lost as u64, "gap")
        )),
    }
    Ok(())
}

/// Prints the final rows. An event's id is the key of its row, so a billing system drops one that it gets again.
fn cloud_events(system: &System, source: &str) -> Result<(), Failure> {
    let mut out = terminal::results();
    let event = |row: &Json| {
        let hour = parse_instant(&text(&row["hour"]))
            .ok()
            .and_then(|hour| jiff::Timestamp::from_microsecond(hour.0).ok());
        json!({
            "specversion": "1.0",
            "type": "retrograph.usage",
            "source": source,
            "id": row["id"],
            "subject": row["tenant"],
            "time": hour.map(|hour| hour.to_string()),
            "datacontenttype": "application/json",
            "data": Json::from_iter(METERED.map(|key| (key, row[key].clone()))),
        })
    };
    let rows = system.rows("CALL usage.records($from, $to, $tenant)")?;
    match rows
        .iter()
        .filter(|row| row["isFinal"] == true)
        .try_for_each(|row| writeln!(out, "{}", event(row)))
        .and_then(|()| out.flush())
    {
        Err(error) if error.kind() != ErrorKind::BrokenPipe => Err(error.into()),
        _ => Ok(()),
    }
}
