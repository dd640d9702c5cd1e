//! The help of the command, which lists the subcommands in groups.

use std::fmt::Write as _;

use clap::{Command, CommandFactory as _, FromArgMatches as _};

use crate::args::Arguments;

/// The subcommands by group, the everyday ones first.
const GROUPS: [(&str, &[&str]); 10] = [
    (
        "Everyday commands",
        &[
            "demo", "console", "query", "shell", "serve", "import", "adapter", "export", "graph",
            "info",
        ],
    ),
    (
        "History",
        &["log", "diff", "blame", "undo", "retention", "tier"],
    ),
    (
        "Receipts and proofs",
        &[
            "verify", "replay", "receipts", "audit", "disclose", "manifest", "key", "witness",
        ],
    ),
    ("Copilots", &["ask", "mcp"]),
    ("Access", &["policy", "approval", "flag", "psi"]),
    (
        "Holds and personal data",
        &["hold", "erase", "erasure", "keyring", "escrow"],
    ),
    (
        "Governance",
        &["access", "usage", "report", "forecast", "why"],
    ),
    ("Safe change", &["release", "check", "drill", "upgrade"]),
    ("Backups", &["backup", "restore"]),
    (
        "Operating a server",
        &["config", "cluster", "job", "tenant", "user"],
    ),
];

/// Reads the arguments of the process. If they are wrong or ask for help, it prints that and ends the process.
pub fn parse() -> Arguments {
    let mut command = command();
    let mut matches = command.get_matches_mut();
    Arguments::from_arg_matches_mut(&mut matches)
        .unwrap_or_else(|error| error.format(&mut command).exit())
}

/// The parser cannot group subcommands, so their list is a part of its template.
fn command() -> Command {
    let command = Arguments::command();
    let (heading, literal) = (
        command.get_styles().get_header(),
        command.get_styles().get_literal(),
    );
    let mut template = "{about}\n\n{usage-heading} {usage}\n".to_owned();
    for (group, names) in GROUPS {
        let _ = writeln!(template, "\n{heading}{group}:{heading:#}");
        for subcommand in names
            .iter()
            .filter_map(|name| command.find_subcommand(name))
        {
            let about = subcommand
                .get_about()
                .map(ToString::to_string)
                .unwrap_or_default();
            let _ = write!(
                template,
                "  {literal}{:<11}{literal:#}{about}",
                subcommand.get_name()
            );
            for alias in subcommand.get_visible_aliases() {
                let _ = write!(template, " [alias: {alias}]");
            }
            template.push('\n');
        }
    }
    let _ = write!(
        template,
        "\n`retrograph help COMMAND` describes a command.\n\n{heading}Options:{heading:#}\n{{options}}{{after-help}}"
    );
    command.help_template(template)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_subcommand_is_listed_in_one_group() {
        let mut command = command();
        let mut all: Vec<String> = command
            .get_subcommands()
            .map(|it| it.get_name().to_owned())
            .collect();
        let help = command.render_help().to_string();
        let listed = help
            .lines()
            .take_while(|line| *line != "Options:")
            .filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
        let mut listed: Vec<&str> = listed.collect();
        assert_eq!(listed[..2], ["demo", "console"]);
        all.sort();
        listed.sort_unstable();
        assert_eq!(listed, all);
    }
}
