//! `retrograph config`: what is wrong with the configuration of a server, and what is in effect.

use std::io::Write;
use std::path::Path;

use clap::Subcommand;
use retrograph_config::Origin;
use retrograph_daemon::check::surroundings;

use crate::failure::{Failure, Kind};
use crate::settings::SettingArguments;
use crate::terminal;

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

/// Runs the action.
pub fn run(data: Option<&Path>, action: &ConfigAction) -> Result<(), Failure> {
    match action {
        ConfigAction::Check { running, settings } => check(data, settings, *running),
        ConfigAction::Show { settings } => show(data, settings),
    }
}

/// Tells every problem; fails if there is one.
fn check(data: Option<&Path>, arguments: &SettingArguments, running: bool) -> Result<(), Failure> {
    let loaded = arguments.load(data);
    let mut problems = loaded.problems.clone();
    if let Some(settings) = &loaded.settings {
        problems.extend(surroundings(settings, &loaded, running));
    }
    for warning in &loaded.warnings {
        terminal::complain(&format!("warning: {warning}"));
    }
    for problem in &problems {
        terminal::complain(&format!("error: {problem}"));
    }
    match problems.len() {
        0 => {
            writeln!(terminal::results(), "nothing is wrong")?;
            Ok(())
        }
        count => {
            let found = terminal::count(count as u64, "problem");
            Err(Failure::of(
                Kind::Usage,
                format!("{found} with the configuration"),
            ))
        }
    }
}

/// Prints the settings in effect as a file that says the same.
fn show(data: Option<&Path>, arguments: &SettingArguments) -> Result<(), Failure> {
    let loaded = arguments.load(data);
    let mut out = terminal::results();
    let mut section = "";
    for effective in &loaded.effective {
        let declaration = effective.declaration;
        if declaration.section != section {
            section = declaration.section;
            writeln!(out, "\n[{section}]")?;
        }
        let origin = match &effective.origin {
            Origin::Default => "default".to_owned(),
            origin => format!("from {origin}"),
        };
        let line = match &effective.value {
            Some(value) => format!("{} = {value}", declaration.name),
            None => format!("# {} is not set", declaration.name),
        };
        writeln!(out, "{line:<44} # {origin}")?;
    }
    out.flush()?;
    drop(out);
    arguments.settings(data).map(drop)
}
