//! `retrograph report`: the week of one tenant, or of each tenant of a file.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use retrograph_config::parse_duration;
use retrograph_identity::check_name;
use retrograph_report::Week;

use super::delivery::{DeliveryArguments, Recipients, Sender};
use crate::evidence::read_text;
use crate::failure::{Failure, Kind};
use crate::options::parse_percent;
use crate::remote::Locate;
use crate::terminal;

const QUERIES: [(&str, &str); 6] = [
    ("total", "CALL usage.totals($from, $to, 'total', $tenant)"),
    ("days", "CALL usage.totals($from, $to, 'day', $tenant)"),
    ("jobs", "CALL usage.jobs($from, $to, $tenant)"),
    ("forecast", "CALL usage.forecast(14, $tenant)"),
    ("hints", "CALL usage.hints($from, $to, $tenant)"),
    ("gaps", "CALL usage.gaps($from, $to)"),
];

/// `retrograph report`
#[derive(Debug, Args)]
#[command(after_help = "Example: retrograph report acme --week 2027-W01 --to acme.html")]
pub struct ReportArguments {
    /// The tenant
    #[arg(required_unless_present = "recipients")]
    pub tenant: Option<String>,
    /// Report on each tenant of this file, to the recipients that it lists
    #[arg(long, value_name = "FILE", conflicts_with_all = ["tenant", "to", "mail", "webhook", "slack"])]
    pub recipients: Option<PathBuf>,
    /// How many queries must be free of server faults; the rest is the error budget
    #[arg(long, value_name = "PERCENT", default_value = "99.9%", value_parser = parse_percent)]
    pub objective: f64,
    /// Show the hours saved, on your assumption that a successful query saves so much work
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    pub saved_per_query: Option<Duration>,
    #[command(flatten)]
    pub delivery: DeliveryArguments,
}

/// Makes and sends the reports. One that fails does not hold the others back.
pub fn run(locate: Locate<'_>, arguments: &ReportArguments) -> Result<(), Failure> {
    let Some(path) = &arguments.recipients else {
        let (tenant, recipients) = (
            arguments.tenant.as_deref().unwrap_or_default(),
            Recipients::of(&arguments.delivery),
        );
        return report(
            &mut Sender::open(locate, &arguments.delivery)?,
            arguments,
            tenant,
            &recipients,
        );
    };
    let (all, mut failed) = (recipients(path)?, 0);
    let mut sender = Sender::open(locate, &arguments.delivery)?;
    for (tenant, recipients) in &all {
        match report(&mut sender, arguments, tenant, recipients) {
            Err(failure) if failure.code() == Kind::Interrupted as u8 => return Err(failure),
            Err(failure) => {
                terminal::complain(&format!("error: {tenant}: {}", failure.reason()));
                failed += 1;
            }
            Ok(()) => {}
        }
    }
    match failed {
        0 => Ok(()),
        _ => Err(Failure::new(format!(
            "{failed} of {} failed",
            terminal::count(all.len() as u64, "report")
        ))),
    }
}

/// The recipients of each tenant. Paths in the file are relative to its folder.
fn recipients(path: &Path) -> Result<BTreeMap<String, Recipients>, Failure> {
    let wrong = |error: toml::de::Error| {
        Failure::of(
            Kind::Usage,
            format!("{}: {}", path.display(), error.to_string().trim_end()),
        )
    };
    let mut all: BTreeMap<String, Recipients> = toml::from_str(&read_text(path)?).map_err(wrong)?;
    for secret in all
        .values_mut()
        .filter_map(|recipients| recipients.webhook_secret.as_mut())
    {
        *secret = path.parent().unwrap_or(path).join(&secret);
    }
    Ok(all)
}

fn report(
    sender: &mut Sender<'_>,
    arguments: &ReportArguments,
    tenant: &str,
    recipients: &Recipients,
) -> Result<(), Failure> {
    check_name(tenant)?;
    // A typing mistake must not become a report of a quiet week.
    if sender
        .system
        .with([("tenant", tenant.into())])
        .rows("CALL usage.totals('1970-01-01', '9999-01-01', 'total', $tenant)")?
        .is_empty()
    {
        let known = sender.system.rows("CALL tenant.list()").unwrap_or_default();
        if !known.iter().any(|row| row["name"] == tenant) {
            return Err(Failure::new(format!(
                "there is no tenant `{tenant}`, or it has no usage yet"
            )));
        }
    }
    let (objective, seconds_saved) = (
        arguments.objective / 100.0,
        arguments.saved_per_query.map(|time| time.as_secs_f64()),
    );
    sender.publish(
        tenant,
        recipients,
        QUERIES,
        |name, [total, days, jobs, forecast, hints, gaps]| {
            Week {
                tenant,
                name,
                total,
                days,
                jobs,
                forecast,
                hints,
                gaps,
                objective,
                seconds_saved,
            }
            .page()
        },
    )
}
