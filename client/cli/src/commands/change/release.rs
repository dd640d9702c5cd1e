//! `retrograph release`: calls the procedures `release.*`, and prints what they say.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};
use retrograph_config::parse_duration;
use retrograph_graph::value::Value;
use serde_json::json;

use crate::evidence::{read_text, write_file};
use crate::failure::{Failure, Kind};
use crate::options::{ListingArguments, ServerArguments, parse_percent};
use crate::output::print_table;
use crate::query::QueryArguments;
use crate::remote::Place;
use crate::{query, terminal};

/// The columns that a step prints.
const STEP: [&str; 5] = ["release", "state", "way", "version", "remark"];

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

/// Runs the action; `locate` tells where the graphs are.
pub fn run(
    locate: &dyn Fn(&ServerArguments) -> Place,
    action: &ReleaseAction,
) -> Result<(), Failure> {
    let text = |text: Option<&str>| text.map_or(Value::Null, Value::from);
    let (target, call, change, options) = match action {
        ReleaseAction::List(listing) => {
            let query = QueryArguments {
                graph: Some("system".to_owned()),
                text: Some("CALL release.list() YIELD release, graph, state, verdict, way, candidate, flag, user, started".to_owned()),
                only_looks: true,
                output: listing.output,
                ..QueryArguments::default()
            };
            return query::run(&locate(&listing.server), query);
        }
        ReleaseAction::Check(arguments) => {
            return check(&locate(&arguments.target.listing.server), arguments);
        }
        ReleaseAction::Start {
            target,
            apply,
            flag,
        } => (
            target,
            "start($graph, $change, $options)",
            read_text(apply)?,
            vec![("flag", text(flag.as_deref()))],
        ),
        ReleaseAction::Promote {
            target,
            way,
            force,
            reason,
        } => (
            target,
            "promote($graph, $options)",
            String::new(),
            vec![
                ("way", text(way.as_deref())),
                ("force", text(force.then_some(reason))),
            ],
        ),
        ReleaseAction::Rollback { target, way } => (
            target,
            "rollback($graph, $options)",
            String::new(),
            vec![("way", text(way.as_deref()))],
        ),
        ReleaseAction::Remove(target) => (target, "remove($graph)", String::new(), Vec::new()),
    };
    let taken = take(
        &locate(&target.listing.server),
        target,
        (call, &STEP),
        change,
        options,
    )?;
    print_table(target.listing.output, &STEP, [taken])
}

/// Takes a step, writes its receipt, and returns some of its columns.
fn take(
    place: &Place,
    target: &StepTarget,
    (call, columns): (&str, &[&str]),
    change: String,
    options: Vec<(&str, Value)>,
) -> Result<Vec<Value>, Failure> {
    let mut session = query::begin(place, &QueryArguments::default())?;
    session.use_graph("system")?;
    let parameters = [
        ("graph", target.graph.as_str().into()),
        ("change", Value::string(change)),
        ("options", Value::map(options)),
    ];
    session
        .parameters_mut()
        .extend(parameters.map(|(name, value)| (name.to_owned(), value)));
    let mut row = session.first_row(
        &format!("CALL release.{call} YIELD {}, receipt", columns.join(", ")),
        "statement",
    )?;
    match (&target.receipt, row.pop()) {
        (None, _) => {}
        (Some(path), Some(Value::Bytes(receipt))) => write_file(path, &receipt)?,
        (Some(_), _) => terminal::complain(
            "warning: the step is taken, but no receipt was signed; `graph.commitReceipt` on `system` gives it later",
        ),
    }
    Ok(row)
}

fn check(place: &Place, arguments: &ScorecardArguments) -> Result<(), Failure> {
    const MEASURE: [&str; 5] = ["measure", "verdict", "value", "limit", "details"];
    let share = |percent: Option<f64>| percent.map(|percent| percent / 100.0);
    let options = [
        ("seconds", arguments.since.map(|time| time.as_secs_f64())),
        ("sample", arguments.sample.map(f64::from)),
        ("timeout", arguments.timeout.map(|time| time.as_secs_f64())),
        ("minimum", arguments.minimum.map(f64::from)),
        ("differences", share(arguments.differences)),
        ("denials", share(arguments.denials)),
        ("objective", share(arguments.objective)),
        ("scans", arguments.scans),
        ("slowdown", arguments.slowdown),
    ];
    let options = options.map(|(name, number)| (name, number.map_or(Value::Null, Value::Float)));
    let call = (
        "check($graph, $options)",
        &["verdict", "measures", "p", "times"][..],
    );
    let row = take(
        place,
        &arguments.target,
        call,
        String::new(),
        options.into(),
    )?;
    let [
        Value::String(verdict),
        Value::List(measures),
        Value::Float(p),
        Value::List(times),
    ] = &row[..]
    else {
        return Err(Failure::new("the check has a result of another form"));
    };
    if let Some(path) = &arguments.times {
        let side = |side: usize| {
            let time = |pair: &Value| match pair {
                Value::List(pair) => match pair.get(side) {
                    Some(Value::Int(time)) => Some(*time),
                    _ => None,
                },
                _ => None,
            };
            Vec::from_iter(times.iter().filter_map(time))
        };
        write_file(
            path,
            json!({"p": p, "baseline": side(0), "candidate": side(1)})
                .to_string()
                .as_bytes(),
        )?;
    }
    let cell = |measure: &Value, column: &str| match measure {
        Value::Map(fields) => match fields.get(column) {
            Some(Value::Float(number)) => Value::Float((number * 1e6).round() / 1e6),
            other => other.cloned().unwrap_or_default(),
        },
        _ => Value::Null,
    };
    print_table(
        arguments.target.listing.output,
        &MEASURE,
        measures
            .iter()
            .map(|measure| MEASURE.map(|column| cell(measure, column))),
    )?;
    match &**verdict {
        "pass" => {
            terminal::remark("pass");
            Ok(())
        }
        "fail" => Err(Failure::new(
            "fail: the change is worse than the limits allow",
        )),
        _ => Err(Failure::of(
            Kind::Inconclusive,
            "inconclusive: the requests do not show that the change is safe",
        )),
    }
}
