//! The `retrograph` command: one program with subcommands, over an embedded data directory or a server.
//!
//! Standard output carries results only; progress, remarks and errors go to standard error. Exit
//! codes are in `failure::Kind`.
//!
//! A library, so that it compiles beside the crates that it uses; the program calls [`run`].

#![cfg_attr(
    not(feature = "all"),
    allow(unused, reason = "the commands of features share code with the others")
)]

/// Evaluates an expression that needs a feature, or says that this program was built without the feature.
macro_rules! with_feature {
    ($feature:literal, $work:expr) => {
        cfg_select! {
            feature = $feature => $work,
            _ => Err::<_, $crate::failure::Failure>($crate::failure::Failure::not_built($feature)),
        }
    };
}

mod answer;
mod args;
mod builds;
#[cfg(feature = "adapters")]
mod check;
mod commands;
mod conversation;
mod demo;
mod evidence;
mod failure;
mod help;
mod interrupt;
mod json;
mod log;
mod manifest;
mod moment;
mod options;
mod output;
mod owner;
mod parameters;
mod past;
mod policy;
mod progress;
#[cfg(feature = "psi")]
mod psi;
mod published;
mod query;
mod rejects;
mod remote;
mod scratch;
mod session;
mod settings;
mod shell;
mod terminal;
mod upgrade;

use std::process::ExitCode;

use args::Command;
use options::ServerArguments;
use remote::Place;
use upgrade::UpgradeAction;

/// Does what the arguments of the process ask for, and gives its exit code.
pub fn run() -> ExitCode {
    interrupt::outlive_terminal();
    retrograph_net::allow_most_open_files();
    let arguments = help::parse();
    let data = arguments.data();
    let data_flag = arguments.data_flag().map(ToOwned::to_owned);
    let place = |server: &ServerArguments| Place::of(server, data.clone(), data_flag.is_some());
    // Where a server has the data directory, it is asked.
    let reachable = |server: &ServerArguments| place(server).or_its_server(server);
    let result = match arguments.command {
        Command::Query(arguments) => query::run(&reachable(&arguments.server), arguments),
        Command::Shell(arguments) => shell::run(&reachable(&arguments.server), arguments),
        Command::Log(arguments) => {
            commands::past::log::run(&reachable(&arguments.server), arguments)
        }
        Command::Diff(arguments) => {
            commands::past::diff::run(&reachable(&arguments.server), arguments)
        }
        Command::Blame(arguments) => {
            commands::past::blame::run(&reachable(&arguments.server), arguments)
        }
        Command::Undo(arguments) => {
            commands::past::undo::run(&reachable(&arguments.server), arguments)
        }
        Command::Retention { action } => {
            commands::past::retention::run(&reachable(action.server()), action)
        }
        Command::Tier { action } => {
            commands::past::tier::run(&reachable(&action.listing().server), &action)
        }
        Command::Ask(arguments) => {
            commands::copilot::ask::run(&reachable(&arguments.server), &arguments)
        }
        Command::Mcp(arguments) => {
            commands::copilot::mcp::run(&reachable(&arguments.server), &arguments)
        }
        Command::Verify(arguments) => commands::verify::verify(&data, &arguments),
        Command::Manifest(arguments) => {
            commands::manifest::manifest(&reachable(&arguments.server), &arguments)
        }
        Command::Replay(arguments) => {
            commands::replay::run(&reachable(&arguments.server), &arguments)
        }
        Command::Receipts { action } => {
            commands::receipts::run(&reachable(action.server()), action)
        }
        Command::Audit(arguments) => {
            commands::audit::audit(&reachable(&arguments.server), arguments)
        }
        Command::Disclose(arguments) => {
            commands::disclose::disclose(&reachable(&arguments.server), &arguments)
        }
        Command::Key { action } => commands::key::run(&reachable, action),
        Command::Policy { action } => commands::policy::run(&reachable, action),
        Command::Approval { action } => commands::system::approval::run(&reachable, &action),
        Command::Flag { action } => commands::system::flag::run(&reachable, &action),
        Command::Hold { action } => {
            with_feature!("custody", commands::custody::hold::run(&reachable, &action))
        }
        Command::Erase(arguments) => with_feature!(
            "custody",
            commands::custody::erasure::erase(&reachable, &arguments)
        ),
        Command::Erasure { action } => with_feature!(
            "custody",
            commands::custody::erasure::run(&reachable, &action)
        ),
        Command::Keyring { action } => with_feature!(
            "custody",
            commands::custody::keyring::run(&data, &reachable, &action)
        ),
        Command::Escrow { action } => with_feature!(
            "custody",
            commands::custody::escrow::run(&reachable, &action)
        ),
        Command::Psi { action } => {
            with_feature!("psi", commands::system::psi::run(&reachable, &action))
        }
        Command::Tenant { action } => commands::system::tenant::run(&reachable, &action),
        Command::Job { action } => commands::job::run(&reachable(action.server()), &action),
        Command::Witness(arguments) => commands::witness::witness(&arguments),
        Command::Import { source } => commands::import::run(&reachable(source.server()), *source),
        Command::Adapter { action } => {
            with_feature!("adapters", commands::adapter::run(&reachable, &action))
        }
        Command::Export(arguments) => {
            commands::export::run(&reachable(&arguments.server), &arguments)
        }
        Command::Info(arguments) => commands::info::run(&reachable(&arguments.server), &arguments),
        Command::Demo(arguments) => demo::run(&data, &arguments),
        Command::Graph { action } => commands::graph::run(&reachable(action.server()), &action),
        Command::Backup { action } => {
            with_feature!("backup", commands::backup::run(&data, &reachable, &action))
        }
        Command::Restore(arguments) => with_feature!(
            "backup",
            commands::backup::restore(&data, &reachable, &arguments)
        ),
        Command::Cluster { action } => {
            let place = match action.server() {
                Some(server) => reachable(server),
                None => Place::Here(data.clone()),
            };
            commands::cluster::run(&data, &place, action)
        }
        Command::Access { action } => with_feature!(
            "access",
            commands::governance::access::run(&reachable, &action)
        ),
        Command::Usage(arguments) => commands::governance::usage::run(&reachable, &arguments),
        Command::Report(arguments) => commands::governance::report::run(&reachable, &arguments),
        Command::Forecast(arguments) => commands::governance::forecast::run(&reachable, &arguments),
        Command::Why(arguments) => commands::governance::why::run(&reachable, &arguments),
        Command::Release { action } => commands::change::release::run(&reachable, &action),
        Command::Upgrade {
            action: UpgradeAction::Plan(arguments),
        } => upgrade::plan(data_flag.as_deref(), &place(&arguments.server), &arguments),
        Command::Drill(arguments) => commands::change::drill::run(&arguments),
        Command::Check(arguments) => with_feature!("adapters", check::run(&arguments)),
        Command::User { action } => commands::user::run(&data, &action),
        Command::Config { action } => commands::config::run(data_flag.as_deref(), &action),
        Command::Console(arguments) => commands::console::run(data_flag.as_deref(), &arguments),
        Command::Serve(arguments) => commands::serve::run(data_flag.as_deref(), &arguments),
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            terminal::complain(&failure.to_string());
            ExitCode::from(failure.code())
        }
    }
}
