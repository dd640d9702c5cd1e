//! The arguments of `retrograph verify`, `replay`, `receipts` and `audit`.

use std::path::PathBuf;
use std::time::Duration;

use clap::{ArgGroup, Args, Subcommand, ValueEnum};
use retrograph_keys::KeyName;
use retrograph_receipt::Claim;

use super::{MomentArguments, ServerArguments};
use crate::output::Format;
use crate::past::Point;

/// `retrograph verify`
#[derive(Debug, Default, Args)]
#[command(
    after_help = "Example: retrograph verify r.cose --log-key signing.pub\n\n\
    The key is signing.pub of the data directory that made the receipt; have it from somebody you trust. With --store \
    the rows of the data directory are derived anew from its commits, while no server has it open."
)]
pub struct VerifyArguments {
    /// The receipt, or its promise
    #[arg(conflicts_with = "store")]
    pub receipt: Option<PathBuf>,
    /// The file with the public keys that are trusted, one a line
    #[arg(long, value_name = "FILE")]
    pub log_key: Option<PathBuf>,
    /// The opening, which tells who asked what [default: beside the receipt, if it is there]
    #[arg(long, value_name = "FILE")]
    pub open: Option<PathBuf>,
    /// A row of the answer, as `retrograph disclose` wrote it
    #[arg(long, value_name = "FILE", conflicts_with = "store")]
    pub row: Option<PathBuf>,
    /// A table as `--output json` printed it, which has to be the whole answer; needs the opening
    #[arg(long, value_name = "FILE", requires = "receipt")]
    pub rows: Option<PathBuf>,
    /// The promise that the receipt is to keep
    #[arg(long, value_name = "FILE", requires = "receipt")]
    pub promise: Option<PathBuf>,
    /// Where the ledger is published, such as http://db1:7689/ledger/ID: it must still go on from the receipt or manifest
    #[arg(long, value_name = "URL", conflicts_with = "store")]
    pub ledger: Option<String>,
    /// The certificate authorities of that address [default: those of the system]
    #[arg(long, value_name = "FILE", requires = "ledger")]
    pub ca: Option<PathBuf>,
    /// Check the manifest of a job
    #[arg(long, value_name = "FILE", conflicts_with_all = ["receipt", "store", "head"])]
    pub manifest: Option<PathBuf>,
    /// With --manifest: the file that the export or query is to have written
    #[arg(long, value_name = "FILE", requires = "manifest")]
    pub file: Option<PathBuf>,
    /// With --manifest: accept a job that has not ended, and check its steps so far
    #[arg(long, requires = "manifest")]
    pub unfinished: bool,
    /// Check the proof of a property, as `retrograph disclose` wrote it
    #[arg(long, value_name = "FILE", conflicts_with_all = ["receipt", "store", "manifest", "head"])]
    pub property: Option<PathBuf>,
    /// Check what the data directory holds
    #[arg(long)]
    pub store: bool,
    /// A tree head from elsewhere: the ledger of the receipt must lead to it. With --store a tree head or a receipt, which
    /// the ledger must still go on from
    #[arg(long, value_name = "FILE")]
    pub head: Option<PathBuf>,
    /// The public keys of witnesses that must all have signed that tree head, one a line
    #[arg(long, value_name = "FILE", requires = "head")]
    pub witness_key: Option<PathBuf>,
    /// With --store and --head: build the graph anew from its commits, in a temporary folder, and run the queries of its
    /// receipts there
    #[arg(long, requires_all = ["store", "head"])]
    pub replay: bool,
    /// How it is printed
    #[arg(long, value_enum, default_value_t = Format::Table)]
    pub output: Format,
}

/// `retrograph manifest`
#[derive(Debug, Args)]
#[command(
    after_help = "Example: retrograph manifest harbor people > people.manifest\n\n\
    `retrograph verify --manifest people.manifest --log-key signing.pub` checks it, without a server."
)]
pub struct ManifestArguments {
    /// The graph
    pub graph: String,
    /// The name of the job or index; of an import that of its file, unless --job gave another
    pub job: String,
    /// How it is written
    #[arg(long = "as", value_enum, default_value_t = ManifestForm::Lines)]
    pub form: ManifestForm,
    /// The server.
    #[command(flatten)]
    pub server: ServerArguments,
}

/// How a manifest is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum ManifestForm {
    /// A line of JSON for each step, with its proof
    Lines,
    /// The first and the last of these lines, which says what all steps did
    Rollup,
    /// W3C PROV-JSON
    Prov,
    /// Events of OpenLineage, one a line
    Openlineage,
}

/// `retrograph replay`
#[derive(Debug, Args)]
#[command(after_help = "Example: retrograph replay r.cose --against now")]
pub struct ReplayArguments {
    /// The receipt
    #[arg(required_unless_present = "all")]
    pub receipt: Option<PathBuf>,
    /// Run the queries of all receipts that a graph keeps again, and count what came of them
    #[arg(long, value_name = "GRAPH", conflicts_with_all = ["receipt", "against", "open"])]
    pub all: Option<String>,
    /// The opening, which tells what was asked [default: beside the receipt, or what the graph keeps]
    #[arg(long, value_name = "FILE")]
    pub open: Option<PathBuf>,
    /// Print how the answer differs from that over another state: `now`, a version or an instant
    #[arg(long, value_name = "MOMENT", value_parser = parse_against)]
    pub against: Option<Point>,
    /// How it is printed
    #[arg(long, value_enum, default_value_t = Format::Table)]
    pub output: Format,
    #[command(flatten)]
    pub server: ServerArguments,
}

fn parse_against(text: &str) -> Result<Point, String> {
    match text.eq_ignore_ascii_case("now") {
        true => Ok(Point::now()),
        false => Point::parse(text),
    }
}

/// `retrograph disclose`
#[derive(Debug, Args)]
#[command(
    after_help = "Example: retrograph disclose r.cose --row 3 --to row.proof\n\n\
    Whoever has the receipt checks it with `retrograph verify r.cose --log-key signing.pub --row row.proof`."
)]
#[command(group = ArgGroup::new("what").required(true).args(["row", "fields", "property"]))]
pub struct DiscloseArguments {
    /// The receipt
    #[arg(required_unless_present = "property", conflicts_with = "property")]
    pub receipt: Option<PathBuf>,
    /// Which row, counted from 1 in the order in which the query gives them
    #[arg(long, value_name = "NUMBER")]
    pub row: Option<u32>,
    /// Write an SD-JWT that shows these of query, parameters, principal, purpose and rows
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    pub fields: Vec<Claim>,
    /// Prove that a commit left an element with this property
    #[arg(long, value_name = "NAME", requires_all = ["graph", "element"])]
    pub property: Option<String>,
    /// With --property: the graph
    #[arg(long, requires = "property")]
    pub graph: Option<String>,
    /// With --property: the id of the element, such as n:7
    #[arg(long, value_name = "ID", requires = "property")]
    pub element: Option<String>,
    #[command(flatten)]
    pub moment: MomentArguments,
    /// Where the proof is written
    #[arg(long, value_name = "FILE")]
    pub to: PathBuf,
    /// The opening [default: beside the receipt, or what the graph keeps]
    #[arg(long, value_name = "FILE")]
    pub open: Option<PathBuf>,
    #[command(flatten)]
    pub server: ServerArguments,
}

/// `retrograph witness`
#[derive(Debug, Args)]
#[command(
    after_help = "Example: retrograph witness http://db1:7689/ledger/ID --log-key signing.pub --keep witness --every 10s\n\n\
    The witness belongs on a machine that the operator of the server cannot change. It keeps the newest tree head with its \
    signature in latest.head of a folder, and ends with an error once the ledger does not go on from there."
)]
pub struct WitnessArguments {
    /// Where the ledger is published; the server lists its ledgers at /ledger/, and /ledger/system records them all
    pub ledger: String,
    /// The file with the public keys that sign it, one a line; keys for which these vouch are trusted, too
    #[arg(long, value_name = "FILE", required_unless_present = "root")]
    pub log_key: Option<PathBuf>,
    /// The file with the public key of a root; the keys that it has certified are trusted
    #[arg(long, value_name = "FILE")]
    pub root: Option<PathBuf>,
    /// The folder of the witness: its keys, and what it signed
    #[arg(long, value_name = "DIR")]
    pub keep: PathBuf,
    /// The name of the witness, best a URL without its scheme
    #[arg(long, default_value = "witness")]
    pub name: KeyName,
    /// Go on, and look again after such a time, such as 10s
    #[arg(long, value_name = "TIME", value_parser = retrograph_config::parse_duration)]
    pub every: Option<Duration>,
    /// The certificate authorities of the address [default: those of the system]
    #[arg(long, value_name = "FILE")]
    pub ca: Option<PathBuf>,
}

/// `retrograph receipts …`
#[derive(Debug, Subcommand)]
pub enum ReceiptsAction {
    /// Say for which answers of a graph receipts are kept; queries can ask for one in any case
    #[command(after_help = "Example: retrograph receipts keep harbor --for all")]
    Keep {
        /// The graph
        graph: String,
        /// `all`, `none`, or a share that is drawn by lot, such as 5%
        #[arg(long, value_name = "SHARE", value_parser = parse_share)]
        r#for: f64,
        /// And all answers to the users of this role; may be said several times
        #[arg(long = "role", value_name = "NAME")]
        roles: Vec<String>,
        /// Have queries fail whose answers cannot be stated at once
        #[arg(long)]
        required: bool,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// List the receipts of a graph: those of your own queries, or all if you may audit
    #[command(
        after_help = "Example: retrograph receipts list harbor --from 2026-01-01 --to 2026-02-01"
    )]
    List {
        /// The graph
        graph: String,
        #[command(flatten)]
        period: PeriodArguments,
        /// How it is printed
        #[arg(long, value_enum, default_value_t = Format::Table)]
        output: Format,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// Make another key that signs receipts; those of the old one stay good
    #[command(after_help = "Example: retrograph receipts rotate-key")]
    RotateKey {
        /// The old key is lost or locked, so that it cannot vouch for the new one
        #[arg(long)]
        lost: bool,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// Fetch the receipt that was promised, with the opening beside it
    #[command(after_help = "Example: retrograph receipts redeem p.cose --to r.cose")]
    Redeem {
        /// The promise
        promise: PathBuf,
        /// Where the receipt is written
        #[arg(long, value_name = "FILE")]
        to: PathBuf,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// Fetch a receipt, with the opening beside it
    #[command(after_help = "Example: retrograph receipts get harbor 01a8f2c4-… --to r.cose")]
    Get {
        /// The graph
        graph: String,
        /// Its id
        #[arg(required_unless_present = "commit")]
        id: Option<String>,
        /// That of the commit which made this version; acts of administration are commits of the graph `system`
        #[arg(long, value_name = "VERSION", conflicts_with = "id")]
        commit: Option<u64>,
        /// Where it is written
        #[arg(long, value_name = "FILE")]
        to: PathBuf,
        #[command(flatten)]
        server: ServerArguments,
    },
}

impl ReceiptsAction {
    /// The server that is asked.
    pub const fn server(&self) -> &ServerArguments {
        match self {
            Self::Keep { server, .. }
            | Self::List { server, .. }
            | Self::RotateKey { server, .. }
            | Self::Redeem { server, .. }
            | Self::Get { server, .. } => server,
        }
    }
}

fn parse_share(text: &str) -> Result<f64, String> {
    let share = match text {
        "all" => Some(1.0),
        "none" => Some(0.0),
        text => text
            .strip_suffix('%')
            .and_then(|percent| percent.trim().parse().ok())
            .map(|percent: f64| percent / 100.0),
    };
    share
        .filter(|share| (0.0..=1.0).contains(share))
        .ok_or_else(|| "say `all`, `none`, or a share such as 5%".to_owned())
}

/// From when to when answers were given.
#[derive(Debug, Args)]
pub struct PeriodArguments {
    /// Answers given from this instant on, such as 2026-01-01
    #[arg(long, value_name = "INSTANT", value_parser = Point::parse_instant)]
    pub from: Option<Point>,
    /// Answers given before this instant
    #[arg(long, value_name = "INSTANT", value_parser = Point::parse_instant)]
    pub to: Option<Point>,
}

/// `retrograph audit`
#[derive(Debug, Args)]
#[command(
    after_help = "Example: retrograph audit harbor --month 2026-01 --export january\n\n\
    The report has a line for each user and purpose. An export is a folder of receipts with the key that signed them, \
    which others check without Retrograph; it says how."
)]
pub struct AuditArguments {
    /// The graph
    #[arg(required_unless_present = "pack")]
    pub graph: Option<String>,
    /// Rebuild the spending of privacy budgets from a folder that --export has written, without a server
    #[arg(long, value_name = "DIR", conflicts_with_all = ["graph", "from", "to", "month", "user", "tenant", "purpose", "export"])]
    pub pack: Option<PathBuf>,
    /// The public key that the receipts of the pack must be signed with [default: signing.pub of the pack]
    #[arg(long, value_name = "FILE", requires = "pack")]
    pub log_key: Option<PathBuf>,
    #[command(flatten)]
    pub period: PeriodArguments,
    /// Answers given in a month, such as 2026-01, by UTC
    #[arg(long, value_name = "MONTH", conflicts_with_all = ["from", "to"], value_parser = Point::parse_month)]
    pub month: Option<[Point; 2]>,
    /// Those of one user
    #[arg(long, value_name = "NAME")]
    pub user: Option<String>,
    /// Those of the users of one tenant
    #[arg(long, value_name = "NAME")]
    pub tenant: Option<String>,
    /// Those for one purpose, such as a case
    #[arg(long, value_name = "TEXT")]
    pub purpose: Option<String>,
    /// Write the receipts into a new folder, too
    #[arg(long, value_name = "DIR")]
    pub export: Option<PathBuf>,
    /// How the report is printed
    #[arg(long, value_enum, default_value_t = Format::Table)]
    pub output: Format,
    #[command(flatten)]
    pub server: ServerArguments,
}
