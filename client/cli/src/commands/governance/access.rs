//! `retrograph access export | plan | apply`.

use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::{Args, Subcommand};
use retrograph_config::parse_duration;
use retrograph_graph::value::Value;
use retrograph_report::text;
use serde_json::Value as Json;

use super::asking::{System, items, optional};
use super::propose::ProposeArguments;
use super::{description, propose};
use crate::evidence::{read_text, write_file};
use crate::failure::{Failure, Kind};
use crate::options::{ListingArguments, ServerArguments};
use crate::output::{Format, print_table};
use crate::remote::Locate;
use crate::terminal;

const CHANGE: [&str; 7] = [
    "rule", "before", "after", "isDrift", "user", "time", "reverts",
];
const IMPACT: [&str; 10] = [
    "by",
    "graph",
    "name",
    "requests",
    "gained",
    "lost",
    "allowed",
    "refused",
    "unitsBefore",
    "unitsAfter",
];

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

/// Runs the action.
pub fn run(locate: Locate<'_>, action: &AccessAction) -> Result<(), Failure> {
    match action {
        AccessAction::Export { only, server } => {
            let only = Value::List(only.iter().map(|name| name.as_str().into()).collect());
            let exported = System::open(locate, server)?
                .with([("options", Value::map([("only", only)]))])
                .row("CALL access.export($options)")?;
            let mut out = terminal::results();
            Ok(out
                .write_all(text(&exported["file"]).as_bytes())
                .and_then(|()| out.flush())?)
        }
        AccessAction::Plan {
            file,
            replay,
            check,
            listing,
        } => {
            let wanted = read(file)?;
            let plan = plan(
                &mut System::open(locate, &listing.server)?,
                None,
                &wanted,
                replay,
            )
            .map_err(in_file(file))?;
            print_plan(&plan, listing.output)?;
            if let Some(obstacle) = plan["obstacle"].as_str() {
                return Err(Failure::new(format!(
                    "{} cannot be applied: {obstacle}",
                    file.display()
                )));
            }
            let (id, count) = (text(&plan["plan"]), items(&plan["changes"]).len() as u64);
            if !*check
                && let Some(Err(failure)) =
                    plan_file(file).map(|path| write_file(&path, id.as_bytes()))
            {
                terminal::complain(&format!(
                    "warning: {}; give `access apply` the id with --plan",
                    failure.reason()
                ));
            }
            let summary = format!("plan {id} has {}", terminal::count(count, "change"));
            if *check && count > 0 {
                return Err(Failure::new(summary));
            }
            terminal::remark(&summary);
            Ok(())
        }
        AccessAction::Apply {
            file,
            plan,
            yes,
            listing,
        } => {
            let plan = match (plan, plan_file(file).filter(|path| path.exists())) {
                _ if *yes => None,
                (Some(id), _) => Some(id.clone()),
                (None, Some(path)) => Some(read_text(&path)?.trim().to_owned()),
                (None, None) => {
                    return Err(Failure::of(
                        Kind::Usage,
                        "there is no plan; run `retrograph access plan` first, or say --yes",
                    ));
                }
            };
            let parameters = [
                ("file", Value::string(read(file)?)),
                ("plan", optional(plan.as_deref())),
            ];
            System::open(locate, &listing.server)?
                .with(parameters)
                .print("CALL access.apply($file, $plan)", listing.output)
                .map_err(in_file(file))
        }
        AccessAction::Propose(arguments) => propose::run(locate, arguments),
    }
}

fn read(file: &Path) -> Result<String, Failure> {
    if file != "-" {
        return read_text(file);
    }
    let text = std::io::read_to_string(std::io::stdin())
        .map_err(|error| Failure::new(format!("cannot read standard input: {error}")))?;
    // An export that has failed would otherwise ask for the removal of everything.
    if text.trim().is_empty() {
        Err(Failure::new("standard input is empty"))
    } else {
        Ok(text)
    }
}

fn plan_file(file: &Path) -> Option<PathBuf> {
    (file != "-").then(|| file.with_added_extension("plan"))
}

/// Names the file in an error about one of its lines.
pub(super) fn in_file(file: &Path) -> impl Fn(Failure) -> Failure {
    move |failure| match failure.reason().starts_with("line ") {
        true => failure.reworded(format!("{}, {}", file.display(), failure.reason())),
        false => failure,
    }
}

/// The row of `access.plan` for the way to a file, from another one or else from the live state.
pub(super) fn plan(
    system: &mut System,
    from: Option<&str>,
    file: &str,
    replay: &ReplayedArguments,
) -> Result<Json, Failure> {
    let options = [
        ("from", optional(from)),
        ("seconds", Value::Int(replay.since.as_secs().cast_signed())),
        ("sample", Value::Int(replay.sample.into())),
    ];
    system
        .with([("file", file.into()), ("options", Value::map(options))])
        .row("CALL access.plan($file, $options)")
}

fn print_plan(plan: &Json, format: Format) -> Result<(), Failure> {
    if format == Format::Json {
        let mut out = terminal::results();
        return Ok(writeln!(out, "{plan}").and_then(|()| out.flush())?);
    }
    let cell = |value: &Json| {
        value
            .as_i64()
            .map_or_else(|| Value::string(text(value)), Value::Int)
    };
    let table = |key: &str, columns: &[&str]| {
        print_table(
            format,
            columns,
            items(&plan[key])
                .iter()
                .map(|row| Vec::from_iter(columns.iter().map(|column| cell(&row[*column])))),
        )
    };
    table("changes", &CHANGE)?;
    if format == Format::Table && !items(&plan["impact"]).is_empty() {
        terminal::results().write_all(b"\n")?;
        table("impact", &IMPACT)?;
    }
    if !items(&plan["changes"]).is_empty() && plan["obstacle"].is_null() {
        terminal::remark(&description::coverage(&plan["coverage"]));
    }
    for user in items(&plan["newUsers"]) {
        terminal::remark(&format!(
            "the user `{}` does not exist, and would be created without a password",
            text(user)
        ));
    }
    Ok(())
}
