//! `retrograph release`: calls the procedures `release.*`, and prints what they say.

use retrograph_graph::value::Value;
use serde_json::json;

use crate::args::{QueryArguments, ReleaseAction, ScorecardArguments, ServerArguments, StepTarget};
use crate::commands::query;
use crate::evidence::{read_text, write_file};
use crate::failure::{Failure, Kind};
use crate::output::print_table;
use crate::remote::Place;
use crate::terminal;

/// The columns that a step prints.
const STEP: [&str; 5] = ["release", "state", "way", "version", "remark"];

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
