//! The command line: subcommands, options and their help.

mod adapter;
mod approval;
mod backup;
mod change;
mod console;
mod copilot;
mod custody;
mod escrow;
mod governance;
mod import;
mod job;
mod key;
mod policy;
mod psi;
mod receipt;
mod tenant;
mod tier;

use std::path::PathBuf;
use std::time::Duration;

pub use self::adapter::{AdapterAction, ContractArguments, FeedArguments, SingerArguments};
pub use self::change::{
    CheckArguments, DemoArguments, DrillArguments, PlanArguments, ReleaseAction,
    ScorecardArguments, StepTarget, UpgradeAction,
};
pub use self::console::ConsoleArguments;
pub use self::copilot::{AskArguments, McpArguments};
pub use self::custody::{
    EraseArguments, ErasureAction, HoldAction, KeyringAction, KeyringArguments, PlaceArguments,
    StepArguments,
};
pub use self::escrow::{DepositArguments, EscrowAction, OpenArguments};
pub use self::governance::{
    AccessAction, CauseArguments, DeliveryArguments, ForecastArguments, Metering, PeriodArguments,
    ProposeArguments, ReplayedArguments, ReportArguments, UsageAction, UsageArguments,
};
pub use self::tier::{RetentionAction, TierAction};
pub use approval::{ApprovalAction, DecisionArguments, FlagAction, ListingArguments};
pub use backup::{BackupAction, Location, RepositoryArguments, RestoreArguments};
use clap::builder::{PathBufValueParser, TypedValueParser};
use clap::{Args, Parser, Subcommand};
pub use import::{
    CsvArguments, EncodingArguments, ExportArguments, ExportFormat, ImportArguments, ImportSource,
    JsonArguments, Neo4jArguments, TableArguments, XlsxArguments,
};
pub use job::JobAction;
pub use key::{KeyAction, TrustedArguments};
pub use policy::{PolicyAction, WhyArguments};
pub use psi::{PeerArguments, PsiAction, PsiRunArguments};
pub use receipt::{
    AuditArguments, DiscloseArguments, ManifestArguments, ManifestForm, ReceiptsAction,
    ReplayArguments, VerifyArguments, WitnessArguments,
};
pub use tenant::TenantAction;

use crate::moment::Moment;
use crate::output::Format;
use crate::past::Point;
use crate::settings::SettingArguments;

/// Where data is when neither the command line nor the environment says so.
const DATA_DEFAULT: &str = "retrograph-data";

/// The environment variable that names the data directory.
const DATA_VARIABLE: &str = "RETROGRAPH_DATA";

/// A versioned property-graph database: query your data now and as it was.
#[derive(Debug, Parser)]
#[command(
    name = "retrograph",
    version,
    arg_required_else_help = true,
    after_help = "Exit codes: 0 success, 1 a query or another request failed, 2 wrong usage or configuration, 3 the \
        data directory or the server cannot be used, 4 an import was stopped by its rejects, 5 the check of a release is inconclusive, 130 interrupted.\n\n\
        Example: retrograph demo --data ./demo-data && retrograph shell --data ./demo-data"
)]
pub struct Arguments {
    /// Where the data is [default: $RETROGRAPH_DATA, else ./retrograph-data]
    #[arg(long, global = true, value_name = "DIR", value_parser = local_path())]
    data: Option<PathBuf>,
    /// What to do.
    #[command(subcommand)]
    pub command: Command,
}

/// Reads a path, and refuses an address such as `s3://bucket/monday`, which would make a folder `s3:`.
fn local_path() -> impl TypedValueParser<Value = PathBuf> {
    PathBufValueParser::new().try_map(|path| {
        let text = path.to_string_lossy();
        let is_scheme = |name: &str| {
            name.starts_with(|c: char| c.is_ascii_alphabetic())
                && name.chars().all(|c| c.is_ascii_alphanumeric() || "+.-".contains(c))
        };
        match text.split_once(":/").is_some_and(|(scheme, _)| is_scheme(scheme)) {
            true => Err("that is an address; name a directory of this machine, and copy it from or to there"),
            false => Ok(path),
        }
    })
}

impl Arguments {
    /// What `--data` says.
    pub fn data_flag(&self) -> Option<&std::path::Path> {
        self.data.as_deref()
    }

    /// The data directory of commands that have no configuration file.
    pub fn data(&self) -> PathBuf {
        self.data
            .clone()
            .or_else(|| std::env::var_os(DATA_VARIABLE).map(PathBuf::from))
            .unwrap_or_else(|| PathBuf::from(DATA_DEFAULT))
    }
}

/// The subcommands.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Run queries and print their results
    Query(QueryArguments),
    /// Talk to a graph: many queries, completion, time travel
    Shell(ShellArguments),
    /// List the commits of a graph, the last first: who changed it, when and from which source
    Log(LogArguments),
    /// List what differs between two moments
    Diff(DiffArguments),
    /// Tell who gave an element each of its properties
    Blame(BlameArguments),
    /// Take back a commit, or give an element the state that it had
    Undo(UndoArguments),
    /// Say how long graphs keep their history
    Retention {
        #[command(subcommand)]
        action: RetentionAction,
    },
    /// Show and move the cold history in object stores
    Tier {
        #[command(subcommand)]
        action: TierAction,
    },
    /// Answer a question in plain words, with citations
    Ask(AskArguments),
    /// Give a language model tools to read a graph, by the Model Context Protocol
    Mcp(McpArguments),
    /// Check a receipt, or all that a data directory holds
    Verify(VerifyArguments),
    /// Tell what an import or an export did, with the proof of each step
    Manifest(ManifestArguments),
    /// Run the query of a receipt again, and tell how the answer differs today
    Replay(ReplayArguments),
    /// Prove a row of an answer, who asked, or a property that a commit wrote, and show nothing else
    Disclose(DiscloseArguments),
    /// Follow the ledger of a server, and sign that it only grows
    Witness(WitnessArguments),
    /// Say which answers have receipts, list them and fetch them
    Receipts {
        #[command(subcommand)]
        action: ReceiptsAction,
    },
    /// Have the keys that sign receipts certified by a root, and find out which are
    Key {
        #[command(subcommand)]
        action: KeyAction,
    },
    /// Check access policies in files, and explain what they hide
    Policy {
        #[command(subcommand)]
        action: PolicyAction,
    },
    /// List, watch and cancel the long work of a server
    Job {
        #[command(subcommand)]
        action: JobAction,
    },
    /// Tell from receipts who asked how much, and what is missing
    Audit(AuditArguments),
    /// Load data into a graph
    Import {
        #[command(subcommand)]
        source: Box<ImportSource>,
    },
    /// Make, run and test adapters, which map the records of a partner to a graph
    Adapter {
        #[command(subcommand)]
        action: AdapterAction,
    },
    /// Write a graph, now or as it was, in a form that `import` reads
    Export(ExportArguments),
    /// Say what a data directory holds
    Info(InfoArguments),
    /// Generate the case "harbor", load it, and take a guided tour
    Demo(DemoArguments),
    /// Make, list, rename and drop graphs
    Graph {
        #[command(subcommand)]
        action: GraphAction,
    },
    /// Back up graphs with their history and the users; list, verify and prune backups
    Backup {
        #[command(subcommand)]
        action: BackupAction,
    },
    /// Bring back one graph, or everything, as of any moment
    Restore(RestoreArguments),
    /// Make a cluster of several servers, join one, see how it is
    Cluster {
        #[command(subcommand)]
        action: ClusterAction,
    },
    /// Keep roles, grants, policies, limits, budgets and flags in files, and mend drift
    Access {
        #[command(subcommand)]
        action: AccessAction,
    },
    /// Print what tenants have used, for people or for billing
    Usage(Box<UsageArguments>),
    /// Write or send a tenant's week on one page
    Report(Box<ReportArguments>),
    /// List what will break, when and why
    Forecast(ForecastArguments),
    /// List what changed around a moment
    Why(CauseArguments),
    /// List, approve and refuse requests that need a second person
    Approval {
        #[command(subcommand)]
        action: ApprovalAction,
    },
    /// Place, list and release legal holds
    Hold {
        #[command(subcommand)]
        action: HoldAction,
    },
    /// Make the personal properties of a subject unreadable in every version, fork and backup
    Erase(EraseArguments),
    /// List erasures, and get and check their signed records
    Erasure {
        #[command(subcommand)]
        action: ErasureAction,
    },
    /// Make, check and restore the keyring of personal properties
    Keyring {
        #[command(subcommand)]
        action: KeyringAction,
    },
    /// Deposit files that only two custodians together can release
    Escrow {
        #[command(subcommand)]
        action: EscrowAction,
    },
    /// Switch the flags of tenants on and off, and list them
    Flag {
        #[command(subcommand)]
        action: FlagAction,
    },
    /// Learn whom you and a partner both know, without showing your lists
    Psi {
        #[command(subcommand)]
        action: PsiAction,
    },
    /// List tenants, and cap one in an emergency
    Tenant {
        #[command(subcommand)]
        action: TenantAction,
    },
    /// Let users in again who have lost their password
    User {
        #[command(subcommand)]
        action: UserAction,
    },
    /// Rehearse a change of a graph on recorded traffic, promote it, and roll it back
    Release {
        #[command(subcommand)]
        action: ReleaseAction,
    },
    /// Tell what this program would change for the data and the clients of an older one
    Upgrade {
        #[command(subcommand)]
        action: UpgradeAction,
    },
    /// Rehearse faults on a temporary cluster that is started from a backup
    Drill(DrillArguments),
    /// Run case folders: expected answers, proofs about policies, budgets and receipts
    Check(CheckArguments),
    /// Check and show the configuration of a server
    Config {
        #[command(subcommand)]
        action: ConfigAction,
    },
    /// Open the console in a browser, to see a graph and its history
    Console(ConsoleArguments),
    /// Serve graphs over Bolt, gRPC and HTTP
    #[command(visible_alias = "start")]
    Serve(ServeArguments),
}

/// `retrograph serve`
#[derive(Debug, Args)]
#[command(
    after_help = "Every setting has a flag, a variable of the environment and a key in the file: see \
    docs/reference/configuration.md. Users log in. At the first start there is one, admin, whose password \
    is in the file admin.credential of the data directory, readable by its owner only.\n\n\
    Example: retrograph serve --data ./demo-data --graph harbor"
)]
pub struct ServeArguments {
    #[command(flatten)]
    pub settings: SettingArguments,
}

/// `retrograph cluster …`
#[derive(Debug, Subcommand)]
pub enum ClusterAction {
    /// Make the first member of a new cluster of a data directory, which keeps what it has
    #[command(
        after_help = "No server may have the data directory open. Serve it then as ever.\n\n\
        Example: retrograph cluster init --data ./data --address 10.0.0.5:7690"
    )]
    Init {
        /// Where the other members will reach this one
        #[arg(long, value_name = "HOST:PORT")]
        address: String,
    },
    /// Make a new data directory a member of a cluster that runs
    #[command(
        after_help = "Bring the file cluster/authority.pem of another member's data directory to this machine \
        first.\n\n\
        Example: retrograph cluster join --data ./data --address 10.0.0.6:7690 --authority authority.pem 10.0.0.5:7690"
    )]
    Join {
        /// Where the other members will reach this one
        #[arg(long, value_name = "HOST:PORT")]
        address: String,
        /// The authority of the cluster, from the folder `cluster` of a member's data directory
        #[arg(long, value_name = "FILE")]
        authority: PathBuf,
        /// A member that runs
        #[arg(value_name = "HOST:PORT")]
        member: String,
    },
    /// Make a new cluster of this member when a majority is gone for good
    #[command(
        after_help = "Take the member that has most, as `cluster status` of the survivors tells, and no server may have its \
        data directory open. What the others acknowledged without it is lost: they must not run any more, and join as \
        new members with empty directories.\n\n\
        Example: retrograph cluster recover --data ./data"
    )]
    Recover,
    /// List the members: who leads, who is up, what each lacks
    #[command(after_help = "Example: retrograph cluster status --data ./data")]
    Status {
        /// How they are printed
        #[arg(long, value_enum)]
        output: Option<Format>,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// Take a member out of the cluster, whether it runs or not
    #[command(after_help = "Example: retrograph cluster remove 3 --data ./data")]
    Remove {
        /// Its number, as `cluster status` lists it
        member: u64,
        /// Remove it although that leaves the cluster or a graph without a majority
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// Have the only remaining holder of a graph go on with its copy
    #[command(
        after_help = "Remove the lost holders first. What they acknowledged without the survivor is lost.\n\n\
        Example: retrograph cluster recover-graph harbor --data ./data"
    )]
    RecoverGraph {
        /// The graph
        graph: String,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// Have the member leave whose data directory this is
    #[command(after_help = "Example: retrograph cluster leave --data ./data")]
    Leave {
        /// Leave although that leaves the cluster or a graph without a majority
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// Have a member do without clients, as before work on its machine: another one leads, and drivers use the others
    #[command(after_help = "Example: retrograph cluster drain 3 --data ./data")]
    Drain {
        /// Its number, as `cluster status` lists it
        member: u64,
        /// Have it serve clients again
        #[arg(long)]
        undo: bool,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// Compare the copies of a graph that the members have; one that differs from most is taken out of use
    #[command(after_help = "The members do so by themselves once a day.\n\n\
        Example: retrograph cluster compare harbor --data ./data")]
    Compare {
        /// The graph
        graph: String,
        /// How the result is printed
        #[arg(long, value_enum)]
        output: Option<Format>,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// Have some members hold a graph, and no others
    #[command(
        after_help = "The graph is used meanwhile. It is done once `members` and `copies` of \
        `CALL cluster.graphs()` agree.\n\n\
        Example: retrograph cluster move-graph harbor 2 3 4 --data ./data"
    )]
    MoveGraph {
        /// Its name
        graph: String,
        /// Their numbers, as `cluster status` lists them
        #[arg(required_unless_present_any = ["all", "cancel"])]
        members: Vec<u64>,
        /// Have all members hold it, as those that were never moved
        #[arg(long, conflicts_with = "members")]
        all: bool,
        /// End a move that is under way; the graph stays on the members that vote on it
        #[arg(long, conflicts_with_all = ["members", "all"])]
        cancel: bool,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// Have another member lead, as before the one that does is stopped
    #[command(after_help = "Example: retrograph cluster transfer-leader 2 --data ./data")]
    TransferLeader {
        /// Its number, as `cluster status` lists it
        member: u64,
        #[command(flatten)]
        server: ServerArguments,
    },
}

impl ClusterAction {
    /// The server that is asked, if one is.
    pub const fn server(&self) -> Option<&ServerArguments> {
        match self {
            Self::Init { .. } | Self::Join { .. } | Self::Recover => None,
            Self::Status { server, .. }
            | Self::Remove { server, .. }
            | Self::Leave { server, .. }
            | Self::RecoverGraph { server, .. }
            | Self::Drain { server, .. }
            | Self::Compare { server, .. }
            | Self::MoveGraph { server, .. }
            | Self::TransferLeader { server, .. } => Some(server),
        }
    }
}

/// `retrograph user …`
#[derive(Debug, Subcommand)]
pub enum UserAction {
    /// Set a user's password anew, without the old one: for the owner of the data directory
    #[command(
        after_help = "The new password is made up and left in NAME.credential of the data directory, readable by its \
        owner only, unless a file has one. Where nobody is left who can administer, the user can from then on. \
        A single server has to be stopped. A member of a cluster has to run, and so does a majority.\n\n\
        Example: retrograph user reset-password admin --data ./demo-data"
    )]
    ResetPassword {
        /// The user
        #[arg(default_value = "admin")]
        name: String,
        /// Take the password from the first line of a file; `-` is standard input
        #[arg(long, value_name = "FILE")]
        password_file: Option<PathBuf>,
    },
}

/// `retrograph config …`
#[derive(Debug, Subcommand)]
pub enum ConfigAction {
    /// Find what is wrong with the configuration of a server, before it starts
    #[command(after_help = "Example: retrograph config check --config retrograph.toml")]
    Check {
        /// The server runs: leave its data directory and its addresses alone
        #[arg(long)]
        running: bool,
        #[command(flatten)]
        settings: SettingArguments,
    },
    /// Print the settings in effect, as TOML, and where each comes from
    #[command(after_help = "Example: retrograph config show --config retrograph.toml")]
    Show {
        #[command(flatten)]
        settings: SettingArguments,
    },
}

/// The server a command is about, if it is not about a data directory.
#[derive(Debug, Default, Args)]
pub struct ServerArguments {
    /// Ask a server in place of opening the data directory: http://host:port or https://host:port
    /// [default: $RETROGRAPH_SERVER, unless --data is given]
    #[arg(long, value_name = "URL")]
    pub server: Option<String>,
    /// Log in with what this file holds: user:password or an API key [default: $RETROGRAPH_API_KEY, else
    /// $RETROGRAPH_USER and $RETROGRAPH_PASSWORD, else admin.credential of the data directory of a server on
    /// this machine]
    #[arg(long, value_name = "FILE")]
    pub credential: Option<PathBuf>,
    /// Trust the servers that these authorities vouch for, in PEM [default: $RETROGRAPH_CA, else those the
    /// system trusts]
    #[arg(long, value_name = "FILE")]
    pub ca: Option<PathBuf>,
    /// Show this certificate to the server, in PEM with its chain; it is the login where no other credentials
    /// are given [default: $RETROGRAPH_CLIENT_CERTIFICATE, else none]
    #[arg(long, value_name = "FILE")]
    pub client_certificate: Option<PathBuf>,
    /// The private key of that certificate, in PEM [default: $RETROGRAPH_CLIENT_KEY, else the file of the
    /// certificate]
    #[arg(long, value_name = "FILE")]
    pub client_key: Option<PathBuf>,
    /// Send credentials to another machine unencrypted
    #[arg(long)]
    pub allow_plaintext: bool,
}

/// The moment a command reads.
#[derive(Debug, Default, Args)]
#[group(multiple = false)]
pub struct MomentArguments {
    /// Read the graph as it was at an instant, such as 2026-01-10T12:00:00Z
    #[arg(long, value_name = "INSTANT", value_parser = crate::moment::parse_instant)]
    as_of: Option<retrograph_graph::ids::SystemTime>,
    /// Read the graph as it was after a commit
    #[arg(long, value_name = "VERSION")]
    as_of_version: Option<u64>,
}

impl MomentArguments {
    /// The moment that was asked for.
    pub fn moment(&self) -> Moment {
        match (self.as_of, self.as_of_version) {
            (Some(instant), _) => Moment::Instant(instant),
            (None, Some(version)) => Moment::Version(retrograph_graph::ids::Version(version)),
            (None, None) => Moment::Now,
        }
    }
}

/// `retrograph query`
#[derive(Debug, Default, Args)]
#[command(
    after_help = "Example: retrograph query harbor --as-of 2026-01-10T12:00:00Z --param \
    id=A-1177 'MATCH (:Account {id: $id})-[:PAID]->(b) RETURN DISTINCT b.id'"
)]
pub struct QueryArguments {
    /// Set by the commands whose statements change nothing, so that they leave a backup as it is.
    #[arg(skip)]
    pub only_looks: bool,
    /// The graph; not needed if there is just one
    #[arg(required_unless_present = "file")]
    pub graph: Option<String>,
    /// One or more statements, separated by semicolons; `-` reads them from standard input
    #[arg(conflicts_with = "file")]
    pub text: Option<String>,
    /// Read the statements from a file
    #[arg(long, value_name = "FILE")]
    pub file: Option<PathBuf>,
    #[command(flatten)]
    pub script: EncodingArguments,
    /// A parameter: JSON where the value is JSON, else a string. Can be given many times
    #[arg(long = "param", value_name = "NAME=VALUE", value_parser = crate::parameters::parse_pair)]
    pub parameters: Vec<crate::parameters::Pair>,
    /// Parameters from a file that holds a JSON object
    #[arg(long, value_name = "FILE")]
    pub params: Option<PathBuf>,
    #[command(flatten)]
    pub moment: MomentArguments,
    /// The folder whose files LOAD CSV may read, as file:///name.csv
    #[arg(long, value_name = "DIR")]
    pub import_dir: Option<PathBuf>,
    /// Have the answer stated in the ledger, and write the receipt to a file; who asked what goes to one beside it that
    /// ends in .open
    #[arg(long, value_name = "FILE")]
    pub receipt: Option<PathBuf>,
    /// With --receipt: write the promise of the receipt, which waits for no disk
    #[arg(long, requires = "receipt")]
    pub promise: bool,
    /// Run one long query as a job of this name, which reads one version: if it is stopped, the same command goes on with it
    #[arg(long, value_name = "NAME", requires = "to", conflicts_with = "receipt")]
    pub job: Option<String>,
    /// With --job: the file for the rows, as --output json or csv says
    #[arg(long, value_name = "FILE", requires = "job")]
    pub to: Option<PathBuf>,
    /// How results are printed
    #[arg(long, value_enum, default_value_t = Format::Table)]
    pub output: Format,
    /// Print CSV for a spreadsheet, with an apostrophe before texts that it would change, such as =1+1 or 007
    #[arg(long)]
    pub spreadsheet: bool,
    /// Why the query is run, such as a case number; receipts record it, and policies can read it
    #[arg(long, value_name = "TEXT")]
    pub purpose: Option<String>,
    /// Give up after a time such as 500ms, 10s or 2m
    #[arg(long, value_name = "TIME", value_parser = retrograph_config::parse_duration)]
    pub timeout: Option<Duration>,
    /// Who runs the query, as recorded with commits [default: the user of the system; at a server, who
    /// logged in]
    #[arg(long, value_name = "NAME")]
    pub actor: Option<String>,
    #[command(flatten)]
    pub server: ServerArguments,
}

/// `retrograph log`
#[derive(Debug, Args)]
#[command(after_help = "Example: retrograph log harbor --limit 5")]
pub struct LogArguments {
    /// The graph
    pub graph: String,
    /// How many commits
    #[arg(long, value_name = "COUNT", default_value_t = 20)]
    pub limit: u64,
    #[command(flatten)]
    pub moment: MomentArguments,
    /// How they are printed
    #[arg(long, value_enum, default_value_t = Format::Table)]
    pub output: Format,
    #[command(flatten)]
    pub server: ServerArguments,
}

/// `retrograph diff`
#[derive(Debug, Args)]
#[command(after_help = "A moment is the number of a version or an instant.\n\n\
    Example: retrograph diff harbor 2026-01-10T12:00:00Z")]
pub struct DiffArguments {
    /// The graph
    pub graph: String,
    /// The first moment
    #[arg(value_name = "FROM", value_parser = Point::parse)]
    pub from: Point,
    /// The second one [default: now]
    #[arg(value_name = "TO", value_parser = Point::parse)]
    pub to: Option<Point>,
    /// How it is printed
    #[arg(long, value_enum, default_value_t = Format::Table)]
    pub output: Format,
    #[command(flatten)]
    pub server: ServerArguments,
}

/// `retrograph blame`
#[derive(Debug, Args)]
#[command(
    after_help = "`elementId(n)` gives the id of an element, and `retrograph diff` lists those that changed.\n\n\
    Example: retrograph blame harbor n:7"
)]
pub struct BlameArguments {
    /// The graph
    pub graph: String,
    /// The element id of a node or a relationship, which may be deleted
    pub element: String,
    #[command(flatten)]
    pub moment: MomentArguments,
    /// How it is printed
    #[arg(long, value_enum, default_value_t = Format::Table)]
    pub output: Format,
    #[command(flatten)]
    pub server: ServerArguments,
}

/// `retrograph undo`
#[derive(Debug, Args)]
#[command(
    after_help = "A commit is taken back by its version, unless later ones changed the same. An element is named by \
    its id, and gets the state that it had at a moment.\n\n\
    Example: retrograph undo harbor 4711\n         retrograph undo harbor n:7 --to 2026-01-10T12:00:00Z"
)]
pub struct UndoArguments {
    /// The graph
    pub graph: String,
    /// The version of a commit, or the element id of a node or a relationship, which may be deleted
    #[arg(value_name = "COMMIT|ELEMENT")]
    pub what: String,
    /// The moment whose state an element gets
    #[arg(long, value_name = "MOMENT", value_parser = Point::parse)]
    pub to: Option<Point>,
    /// Bring back the other ends of its relationships, too
    #[arg(long, requires = "to")]
    pub neighbours: bool,
    /// How it is printed
    #[arg(long, value_enum, default_value_t = Format::Table)]
    pub output: Format,
    #[command(flatten)]
    pub server: ServerArguments,
}

/// `retrograph shell`
#[derive(Debug, Args)]
#[command(
    after_help = "Statements end with `;`, commands begin with `:` (try :help). When standard \
    input is no terminal, its statements are run up to the first error.\n\n\
    Example: echo 'MATCH (p:Person) RETURN count(p);' | retrograph shell harbor"
)]
pub struct ShellArguments {
    /// The graph; not needed if there is just one
    pub graph: Option<String>,
    #[command(flatten)]
    pub moment: MomentArguments,
    /// The folder whose files LOAD CSV may read, as file:///name.csv
    #[arg(long, value_name = "DIR")]
    pub import_dir: Option<PathBuf>,
    /// How results are printed
    #[arg(long, value_enum, default_value_t = Format::Table)]
    pub output: Format,
    /// Print CSV for a spreadsheet, with an apostrophe before texts that it would change, such as =1+1 or 007
    #[arg(long)]
    pub spreadsheet: bool,
    /// Who runs the queries, as recorded with commits [default: the user of the system; at a server, who
    /// logged in]
    #[arg(long, value_name = "NAME")]
    pub actor: Option<String>,
    #[command(flatten)]
    pub server: ServerArguments,
}

/// `retrograph info`
#[derive(Debug, Args)]
#[command(after_help = "Example: retrograph info harbor --output json")]
pub struct InfoArguments {
    /// Only this graph
    pub graph: Option<String>,
    /// How it is printed
    #[arg(long, value_enum, default_value_t = Format::Table)]
    pub output: Format,
    #[command(flatten)]
    pub server: ServerArguments,
}

/// `retrograph graph …`
#[derive(Debug, Subcommand)]
pub enum GraphAction {
    /// Make an empty graph
    #[command(after_help = "Example: retrograph graph create harbor")]
    Create {
        /// Its name: lower-case letters, digits, `-`, `_` and `.`
        name: String,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// Remove a graph with all that it ever held
    #[command(after_help = "Example: retrograph graph drop trial")]
    Drop {
        /// Its name
        name: String,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// Give a graph another name
    #[command(after_help = "Example: retrograph graph rename trial harbor")]
    Rename {
        /// Its name
        name: String,
        /// Its name from then on
        to: String,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// Make a graph that begins as another one is, or was, and goes on by itself
    #[command(
        after_help = "Example: retrograph graph fork harbor trial --as-of 2026-01-10T12:00:00Z"
    )]
    Fork {
        /// The graph there is
        name: String,
        /// The name of the new one
        to: String,
        /// The version or instant whose state the new one begins with [default: now]
        #[arg(long, value_name = "MOMENT", value_parser = Point::parse)]
        as_of: Option<Point>,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// List the graphs
    #[command(after_help = "Example: retrograph graph list --output json")]
    List {
        /// How they are printed
        #[arg(long, value_enum, default_value_t = Format::Table)]
        output: Format,
        #[command(flatten)]
        server: ServerArguments,
    },
}

impl GraphAction {
    /// The server that is asked.
    pub const fn server(&self) -> &ServerArguments {
        match self {
            Self::Create { server, .. }
            | Self::Drop { server, .. }
            | Self::Rename { server, .. }
            | Self::Fork { server, .. }
            | Self::List { server, .. } => server,
        }
    }
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;

    #[test]
    fn the_command_line_is_consistent() {
        Arguments::command().debug_assert();
    }

    /// Every command that does something shows how.
    #[test]
    fn every_command_has_an_example() {
        fn check(command: &clap::Command) {
            if command.get_subcommands().next().is_none() {
                let help = command
                    .get_after_help()
                    .map(ToString::to_string)
                    .unwrap_or_default();
                assert!(help.contains("Example: "), "{}", command.get_name());
            }
            command.get_subcommands().for_each(check);
        }
        check(&Arguments::command());
    }
}
