//! The arguments of the commands that try something out: `release`, `check`, `drill`, `upgrade` and `demo`.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand, value_parser};
use retrograph_config::parse_duration;
use retrograph_drill::Fault;

use super::approval::parse_percent;
use super::backup::location;
use super::{ListingArguments, Location, ServerArguments};
use crate::demo::Size;
use crate::output::Format;

const WAYS: [&str; 2] = ["alias", "in-place"];

/// `retrograph release …`
#[derive(Debug, Subcommand)]
pub enum ReleaseAction {
    /// Fork a graph, and rehearse a change on the fork
    #[command(after_help = "Example: retrograph release start harbor --apply v2.cypher --flag v2")]
    Start {
        #[command(flatten)]
        target: StepTarget,
        /// The change: statements about the graph's data, schema, grants, policies and views
        #[arg(long, value_name = "FILE")]
        apply: PathBuf,
        /// A flag of the graph's tenant that is switched on with the promotion, and off with the rollback
        #[arg(long, value_name = "NAME")]
        flag: Option<String>,
    },
    /// Send recorded requests to the graph with and without the change, and print the scorecard
    #[command(
        after_help = "The exit code is 0 for pass, 1 for fail and 5 for inconclusive.\n\nExample: retrograph release check harbor --since 1h --differences 5%"
    )]
    Check(ScorecardArguments),
    /// Give clients the change, by switching the graph's alias or in place
    #[command(after_help = "Example: retrograph release promote harbor --receipt promoted.cose")]
    Promote {
        #[command(flatten)]
        target: StepTarget,
        /// Use only this way [default: alias if that loses nothing, else in-place]
        #[arg(long, value_parser = WAYS)]
        way: Option<String>,
        /// Promote although the release has not passed its check
        #[arg(long)]
        force: bool,
        /// Why force is used, for the record
        #[arg(
            long,
            value_name = "TEXT",
            requires = "force",
            default_value = "no reason was given",
            hide_default_value = true
        )]
        reason: String,
    },
    /// Take a promoted change back, unless that would lose a commit
    #[command(after_help = "Example: retrograph release rollback harbor")]
    Rollback {
        #[command(flatten)]
        target: StepTarget,
        /// How [default: the way in which it was promoted]
        #[arg(long, value_parser = WAYS)]
        way: Option<String>,
    },
    /// End a release that is not promoted, and drop its forks
    #[command(after_help = "Example: retrograph release remove harbor")]
    Remove(StepTarget),
    /// List the releases, the latest first
    #[command(after_help = "Example: retrograph release list --output json")]
    List(ListingArguments),
}

/// What every step of a release takes.
#[derive(Debug, Args)]
pub struct StepTarget {
    /// The graph, or the alias by which clients reach it
    pub graph: String,
    /// Write the receipt of the step to this file
    #[arg(long, value_name = "FILE")]
    pub receipt: Option<PathBuf>,
    #[command(flatten)]
    pub listing: ListingArguments,
}

/// `retrograph release check`
#[derive(Debug, Args)]
pub struct ScorecardArguments {
    #[command(flatten)]
    pub target: StepTarget,
    /// How far back requests are taken [default: 24h]
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    pub since: Option<Duration>,
    /// How many of them are sent at most [default: 2000]
    #[arg(long, value_name = "COUNT")]
    pub sample: Option<u32>,
    /// How long one of them may run [default: 30s]
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    pub timeout: Option<Duration>,
    /// The fewest requests on which the release can pass [default: 100]
    #[arg(long, value_name = "COUNT")]
    pub minimum: Option<u32>,
    /// How many answers may differ [default: 0%]
    #[arg(long, value_name = "PERCENT", value_parser = parse_percent)]
    pub differences: Option<f64>,
    /// How many requests may be denied [default: 0%]
    #[arg(long, value_name = "PERCENT", value_parser = parse_percent)]
    pub denials: Option<f64>,
    /// How many requests must succeed; the rest is the error budget [default: 99.9%]
    #[arg(long, value_name = "PERCENT", value_parser = parse_percent)]
    pub objective: Option<f64>,
    /// By what factor the scanned rows may grow [default: 2]
    #[arg(long, value_name = "FACTOR")]
    pub scans: Option<f64>,
    /// By what factor the median time may grow [default: 1.2]
    #[arg(long, value_name = "FACTOR")]
    pub slowdown: Option<f64>,
    /// Write the microseconds of each request on both forks, and the p-value, to this JSON file
    #[arg(long, value_name = "FILE")]
    pub times: Option<PathBuf>,
}

/// `retrograph upgrade …`
#[derive(Debug, Subcommand)]
pub enum UpgradeAction {
    /// Report changed settings, formats, interfaces and receipts, and the order of members. Nothing is changed
    #[command(
        after_help = "Run it with the new program. The exit code is 1 if something blocks the upgrade.\n\n\
        Example: new/retrograph upgrade plan --config retrograph.toml --backup backup/"
    )]
    Plan(PlanArguments),
}

/// `retrograph upgrade plan`
#[derive(Debug, Args)]
pub struct PlanArguments {
    /// The configuration of the server [default: $RETROGRAPH_CONFIG, else none]
    #[arg(long, value_name = "FILE")]
    pub config: Option<PathBuf>,
    /// A backup directory to read in place of the data directory, which a running server holds
    #[arg(long, value_name = "DIR")]
    pub backup: Option<PathBuf>,
    /// How many receipts of each graph are replayed at most
    #[arg(long, value_name = "COUNT", default_value_t = 10_000)]
    pub sample: u64,
    /// How the findings are printed
    #[arg(long, value_enum, default_value_t = Format::Table)]
    pub output: Format,
    #[command(flatten)]
    pub server: ServerArguments,
}

/// `retrograph drill`
#[derive(Debug, Args)]
#[command(
    after_help = "The faults are leader, follower, majority, pause, jitter, spike, skew and quota. They reach only the drill's own \
    processes, which work on a copy in a temporary folder.\n\nExample: retrograph drill --from backup/ --faults leader,spike --report drill.html"
)]
pub struct DrillArguments {
    /// A backup directory, or the URL of a repository
    #[arg(long, value_name = "BACKUP", value_parser = location())]
    pub from: Location,
    /// The key of an encrypted repository
    #[arg(long, value_name = "FILE")]
    pub key: Option<PathBuf>,
    /// The faults in their order, or `none` [default: all, in an order that the seed decides]
    #[arg(long, value_name = "NAME,…", value_parser = parse_faults)]
    pub faults: Option<Faults>,
    /// How many recorded reads are sent in a second
    #[arg(long, value_name = "COUNT", default_value_t = 20, value_parser = value_parser!(u32).range(1..=100_000))]
    pub rate: u32,
    /// Further rates to hold before the faults, such as 50,100,200
    #[arg(long, value_name = "COUNT,…", value_delimiter = ',', value_parser = value_parser!(u32).range(1..=100_000))]
    pub steps: Vec<u32>,
    /// How long each fault and each step lasts
    #[arg(long, value_name = "TIME", default_value = "15s", value_parser = parse_duration)]
    pub hold: Duration,
    /// Decides all random choices [default: a new one, which is printed]
    #[arg(long)]
    pub seed: Option<u64>,
    /// How many receipts of each graph are taken at most
    #[arg(long, value_name = "COUNT", default_value_t = 500)]
    pub sample: u64,
    /// The region of the members, for graphs with a residency rule
    #[arg(long, value_name = "NAME")]
    pub region: Option<String>,
    /// The program that judges the alerts [default: prometheus, if it is installed]
    #[arg(long, value_name = "PROGRAM")]
    pub prometheus: Option<PathBuf>,
    /// Your alert rules [default: those that come with Retrograph]
    #[arg(long, value_name = "FILE")]
    pub rules: Option<PathBuf>,
    /// By what factor the durations in the rules are shortened
    #[arg(long, value_name = "FACTOR", default_value_t = 30, value_parser = value_parser!(u32).range(1..=3_600))]
    pub speedup: u32,
    /// Write the report with its plots to this HTML file
    #[arg(long, value_name = "FILE")]
    pub report: Option<PathBuf>,
    /// The address of the runbook, to which the report links
    #[arg(long, value_name = "URL", default_value = "docs/operations/runbook.md")]
    pub runbook: String,
    /// How the results are printed
    #[arg(long, value_enum, default_value_t = Format::Table)]
    pub output: Format,
}

/// The faults that `--faults` lists.
#[derive(Clone, Debug)]
pub struct Faults(pub Vec<Fault>);

fn parse_faults(text: &str) -> Result<Faults, String> {
    let names = text.split(',').map(str::trim).filter(|_| text != "none");
    names.map(str::parse).collect::<Result<_, _>>().map(Faults)
}

/// `retrograph check`
#[derive(Debug, Args)]
#[command(
    after_help = "A case is a folder with a case.toml, or an adapter. It runs in a temporary database and needs no network.\n\n\
    Example: retrograph check cases/harbor --junit results.xml"
)]
pub struct CheckArguments {
    /// Cases, or folders whose subfolders are cases
    #[arg(required = true, value_name = "FOLDER")]
    pub folders: Vec<PathBuf>,
    /// Write the results as JUnit XML to this file
    #[arg(long, value_name = "FILE")]
    pub junit: Option<PathBuf>,
    /// First write the receipts that have a `query` in the case, in place of those that are there
    #[arg(long)]
    pub record: bool,
    /// How the results are printed
    #[arg(long, value_enum, default_value_t = Format::Table)]
    pub output: Format,
}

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
