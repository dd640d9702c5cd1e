//! `retrograph replay`: the query of a receipt, asked again; and finding the graph that has a receipt.

use std::path::PathBuf;

use clap::Args;
use retrograph_engine::Output;
use retrograph_graph::value::Value;
use retrograph_graph::value::text::to_text;

use crate::conversation::Conversation;
use crate::evidence::ask_about;
use crate::failure::{Failure, Kind};
use crate::options::ServerArguments;
use crate::output::{Format, Printer};
use crate::past::Point;
use crate::query::{QueryArguments, rows};
use crate::remote::Place;
use crate::{query, terminal};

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

/// `retrograph replay`
pub fn run(place: &Place, arguments: &ReplayArguments) -> Result<(), Failure> {
    let mut session = query::begin(place, &QueryArguments::default())?;
    replay_in(&mut *session, arguments)
}

/// The same in a conversation that has begun.
pub fn replay_in(
    session: &mut dyn Conversation,
    arguments: &ReplayArguments,
) -> Result<(), Failure> {
    if let Some(graph) = &arguments.all {
        session.use_graph(graph)?;
        return replay_all(session, arguments.output);
    }
    let Some(path) = &arguments.receipt else {
        return Err(Failure::of(Kind::Usage, "name a receipt"));
    };
    ask_about(session, path, arguments.open.as_deref())?;
    let against = arguments.against.as_ref().map_or("null", Point::text);
    let found = rows(
        session,
        &format!(
            "CALL graph.replay($id, {{opening: $opening, against: {against}}}) \
             YIELD verdict, reason, columns, changes RETURN [verdict, reason, columns, changes]"
        ),
    )?;
    let [row] = &found[..] else {
        return Err(Failure::new("the replay has no result"));
    };
    let [verdict, reason, Value::List(columns), Value::List(changes)] = &row[..] else {
        return Err(Failure::new("the replay has a result of another form"));
    };
    if arguments.against.is_some() {
        print_changes(columns, changes, arguments.output)?;
    }
    let verdict = to_text(verdict);
    match verdict.trim_matches('\'') {
        "identical" if arguments.against.is_some() => terminal::remark(&format!(
            "{} removed or added by then; over its own version the receipt replays as identical",
            terminal::count(changes.len() as u64, "row")
        )),
        "other semantics" => terminal::remark(&format!("other semantics: {}", to_text(reason))),
        "erased" => {
            terminal::remark("erased: the query concerned personal data that has been erased since")
        }
        "identical" => terminal::remark("identical: the same rows over the same version"),
        "not replayable" => {
            terminal::remark(
                "not replayable: the answer drew on more than the version and the query",
            );
        }
        "differs" => {
            let message = "differs: the version of the receipt gives other rows";
            return Err(Failure::new(message));
        }
        other => return Err(Failure::new(format!("{other}: {}", to_text(reason)))),
    }
    Ok(())
}

fn print_changes(columns: &[Value], changes: &[Value], output: Format) -> Result<(), Failure> {
    let names = columns.iter().filter_map(|column| match column {
        Value::String(name) => Some(&**name),
        _ => None,
    });
    let names: Vec<&str> = names.collect();
    let mut out = terminal::results();
    let mut printer = Printer::new(output, &mut out, terminal::width());
    let head: Vec<&str> = std::iter::once("change").chain(names.clone()).collect();
    printer.head(&head);
    let field = |map: &Value, name: &str| match map {
        Value::Map(map) => map.get(name).cloned().unwrap_or(Value::Null),
        _ => Value::Null,
    };
    for change in changes {
        let row = field(change, "row");
        let values = names.iter().map(|name| field(&row, name));
        let row = std::iter::once(field(change, "change")).chain(values);
        printer.print(&row.map(Output::Value).collect::<Vec<_>>());
    }
    Ok(printer.finish()?)
}

/// Runs the queries of all receipts again and tells how many came to what.
fn replay_all(session: &dyn Conversation, output: Format) -> Result<(), Failure> {
    let found = rows(
        session,
        "CALL graph.receipts() YIELD id CALL graph.replay(id) YIELD verdict, reason \
         WITH verdict, reason, count(*) AS receipts, min(id) AS first ORDER BY verdict, reason \
         RETURN [verdict, receipts, first, reason]",
    )?;
    let mut out = terminal::results();
    let mut printer = Printer::new(output, &mut out, terminal::width());
    printer.head(&["verdict", "receipts", "first", "reason"]);
    let has = |wanted: &str| {
        found
            .iter()
            .any(|row| matches!(row.first(), Some(Value::String(verdict)) if &**verdict == wanted))
    };
    let (differs, has_failed) = (has("differs"), has("failed"));
    for row in found {
        printer.print(&row.into_iter().map(Output::Value).collect::<Vec<_>>());
    }
    printer.finish()?;
    match (differs, has_failed) {
        (true, _) => Err(Failure::new(
            "there are answers that their versions do not give",
        )),
        (false, true) => Err(Failure::new(
            "some receipts were not checked, because their replay has failed",
        )),
        (false, false) => Ok(()),
    }
}
