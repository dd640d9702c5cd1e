//! The list of commands, and the option that all of them have. Each command declares its own arguments.

use std::path::PathBuf;

use clap::{Parser, Subcommand};

use crate::commands::audit::AuditArguments;
use crate::commands::change::drill::DrillArguments;
use crate::commands::change::release::ReleaseAction;
use crate::commands::cluster::ClusterAction;
use crate::commands::config::ConfigAction;
use crate::commands::console::ConsoleArguments;
use crate::commands::copilot::ask::AskArguments;
use crate::commands::copilot::mcp::McpArguments;
use crate::commands::disclose::DiscloseArguments;
use crate::commands::export::ExportArguments;
use crate::commands::governance::forecast::ForecastArguments;
use crate::commands::governance::report::ReportArguments;
use crate::commands::governance::usage::UsageArguments;
use crate::commands::governance::why::CauseArguments;
use crate::commands::graph::GraphAction;
use crate::commands::import::arguments::ImportSource;
use crate::commands::info::InfoArguments;
use crate::commands::job::JobAction;
use crate::commands::key::KeyAction;
use crate::commands::manifest::ManifestArguments;
use crate::commands::past::blame::BlameArguments;
use crate::commands::past::diff::DiffArguments;
use crate::commands::past::log::LogArguments;
use crate::commands::past::retention::RetentionAction;
use crate::commands::past::tier::TierAction;
use crate::commands::past::undo::UndoArguments;
use crate::commands::policy::PolicyAction;
use crate::commands::receipts::ReceiptsAction;
use crate::commands::replay::ReplayArguments;
use crate::commands::serve::ServeArguments;
use crate::commands::system::approval::ApprovalAction;
use crate::commands::system::flag::FlagAction;
use crate::commands::system::tenant::TenantAction;
use crate::commands::user::UserAction;
use crate::commands::verify::VerifyArguments;
use crate::commands::witness::WitnessArguments;
use crate::demo::DemoArguments;
use crate::options::local_path;
use crate::query::QueryArguments;
use crate::shell::ShellArguments;
use crate::upgrade::UpgradeAction;

// A program that lacks a feature accepts any arguments for its commands, and then says that the feature is missing.
cfg_select! {
    feature = "access" => { use crate::commands::governance::access::AccessAction; }
    _ => { use AnyAction as AccessAction; }
}
cfg_select! {
    feature = "adapters" => { use crate::{check::CheckArguments, commands::adapter::AdapterAction}; }
    _ => { use {AnyAction as AdapterAction, AnyArguments as CheckArguments}; }
}
cfg_select! {
    feature = "backup" => { use crate::commands::backup::arguments::{BackupAction, RestoreArguments}; }
    _ => { use {AnyAction as BackupAction, AnyArguments as RestoreArguments}; }
}
cfg_select! {
    feature = "custody" => {
        use crate::commands::custody::erasure::{EraseArguments, ErasureAction};
        use crate::commands::custody::{escrow::EscrowAction, hold::HoldAction, keyring::KeyringAction};
    }
    _ => {
        use {AnyAction as ErasureAction, AnyAction as EscrowAction, AnyAction as HoldAction, AnyAction as KeyringAction};
        use AnyArguments as EraseArguments;
    }
}
cfg_select! {
    feature = "psi" => { use crate::commands::system::psi::PsiAction; }
    _ => { use AnyAction as PsiAction; }
}

/// The action of a command that this program was built without.
#[cfg(not(feature = "all"))]
#[derive(Debug, Subcommand)]
pub enum AnyAction {
    #[command(external_subcommand)]
    Any(Vec<String>),
}

/// The arguments of a command that this program was built without.
#[cfg(not(feature = "all"))]
#[derive(Debug, clap::Args)]
pub struct AnyArguments {
    #[arg(hide = true, trailing_var_arg = true, allow_hyphen_values = true)]
    arguments: Vec<String>,
}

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
