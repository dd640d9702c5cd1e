//! The arguments of `access`, `usage`, `forecast`, `why` and `report`.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand, ValueEnum};
use retrograph_config::parse_duration;
use retrograph_forge::Kind;
use url::Url;

use super::approval::parse_percent;
use super::{ListingArguments, ServerArguments};

/// `retrograph access …`
#[derive(Debug, Subcommand)]
pub enum AccessAction {
    /// Print the tenants, roles, users' roles, policies, budgets and flags as an access file
    #[command(after_help = "Example: retrograph access export > access/prod.toml")]
    Export {
        /// Only these sections; applying the file leaves the others alone
        #[arg(long, value_name = "SECTION,…", value_delimiter = ',')]
        only: Vec<String>,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// Show what applying a file would change, who last changed it, and who would gain or lose rows
    #[command(
        after_help = "The id of the plan is written to FILE.plan, for `access apply`.\n\nExample: retrograph access plan access/prod.toml --since 30d"
    )]
    Plan {
        /// The access file, or - for standard input, such as the export of another environment
        file: PathBuf,
        #[command(flatten)]
        replay: ReplayedArguments,
        /// Fail if anything differs
        #[arg(long)]
        check: bool,
        #[command(flatten)]
        listing: ListingArguments,
    },
    /// Make the live state that of a file, in one commit, unless either has changed since the plan
    #[command(after_help = "Example: retrograph access apply access/prod.toml")]
    Apply {
        /// The access file, or - for standard input
        file: PathBuf,
        /// The id that `access plan` printed [default: the one in FILE.plan]
        #[arg(long, value_name = "ID")]
        plan: Option<String>,
        /// Apply the file without a plan
        #[arg(long, conflicts_with = "plan")]
        yes: bool,
        #[command(flatten)]
        listing: ListingArguments,
    },
    /// Open or update the pull request in which a file adopts the live state's drift
    #[command(
        after_help = "Example: retrograph access propose access/prod.toml --repo https://git.example.org/ops/access --token-file token --signing-key id_ed25519"
    )]
    Propose(Box<ProposeArguments>),
}

/// The requests by which the impact of a change is judged.
#[derive(Debug, Args)]
pub struct ReplayedArguments {
    /// How far back requests are replayed
    #[arg(long, value_name = "TIME", default_value = "7d", value_parser = parse_duration)]
    pub since: Duration,
    /// How many receipts of each graph are replayed at most
    #[arg(long, value_name = "COUNT", default_value_t = 2_000)]
    pub sample: u32,
}

/// `retrograph access propose`
#[derive(Debug, Args)]
pub struct ProposeArguments {
    /// The path of the access file in the repository. Each file is an environment, with one pull request
    #[arg(default_value = "access/prod.toml")]
    pub file: PathBuf,
    /// The repository, as https://HOST/OWNER/NAME
    #[arg(long, value_name = "URL")]
    pub repo: Url,
    /// gitea, github or gitlab [default: by the host, else gitea]
    #[arg(long, value_name = "KIND")]
    pub forge: Option<Kind>,
    /// The file with the token of the forge [default: the token in $RETROGRAPH_FORGE_TOKEN]
    #[arg(long, value_name = "FILE")]
    pub token_file: Option<PathBuf>,
    /// Trust the forge that these authorities vouch for, in PEM [default: those the system trusts]
    #[arg(long, value_name = "FILE")]
    pub forge_ca: Option<PathBuf>,
    /// The branch that has the file [default: the repository's default branch]
    #[arg(long, value_name = "BRANCH")]
    pub base: Option<String>,
    /// The private SSH key that signs the commit [default: the key that git is configured with]
    #[arg(long, value_name = "FILE")]
    pub signing_key: Option<PathBuf>,
    /// The mail address of the committer [default: that of git's configuration]
    #[arg(long, value_name = "ADDRESS")]
    pub email: Option<String>,
    /// Wait until the oldest drift is so old, so that changes that belong together come together
    #[arg(long, value_name = "TIME", default_value = "0s", value_parser = parse_duration)]
    pub batch: Duration,
    /// Also propose the fixes of `retrograph forecast`
    #[arg(long)]
    pub forecast: bool,
    #[command(flatten)]
    pub replay: ReplayedArguments,
    #[command(flatten)]
    pub listing: ListingArguments,
}

/// A period in UTC.
#[derive(Debug, Args)]
pub struct PeriodArguments {
    /// A month, such as 2027-01 [default: this one]
    #[arg(long, conflicts_with_all = ["week", "from", "to"])]
    pub month: Option<String>,
    /// An ISO week, such as 2027-W01
    #[arg(long, conflicts_with_all = ["from", "to"])]
    pub week: Option<String>,
    /// From this month, day or instant on
    #[arg(long, value_name = "TIME")]
    pub from: Option<String>,
    /// Up to this one, which is left out [default: now]
    #[arg(long, value_name = "TIME", requires = "from")]
    pub to: Option<String>,
}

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

/// Which week a page is about, and where it goes. Without a destination it is printed.
#[derive(Debug, Args)]
pub struct DeliveryArguments {
    /// An ISO week, such as 2027-W01 [default: the last whole week]
    #[arg(long)]
    pub week: Option<String>,
    /// Write the page to this file
    #[arg(long, value_name = "FILE")]
    pub to: Option<PathBuf>,
    /// Keep the page with the rows and receipts of its queries in this folder, and send it to nobody twice
    #[arg(long, value_name = "DIR")]
    pub archive: Option<PathBuf>,
    /// Send it to this address; may be repeated
    #[arg(long, value_name = "ADDRESS")]
    pub mail: Vec<String>,
    /// The sender of the mail
    #[arg(long, value_name = "ADDRESS")]
    pub mail_from: Option<String>,
    /// The mail server, such as smtps://host or smtp://host:587?tls=required [default: $RETROGRAPH_SMTP, which may hold a password]
    #[arg(long, value_name = "URL")]
    pub smtp: Option<String>,
    /// Post it to this address, signed as Standard Webhooks says
    #[arg(long, value_name = "URL", requires = "webhook_secret")]
    pub webhook: Option<Url>,
    /// The file with the secret of the webhook: whsec_ and Base64
    #[arg(long, value_name = "FILE")]
    pub webhook_secret: Option<PathBuf>,
    /// Post its summary to this incoming webhook of Slack
    #[arg(long, value_name = "URL")]
    pub slack: Option<Url>,
    #[command(flatten)]
    pub server: ServerArguments,
}
