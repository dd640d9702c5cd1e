//! `retrograph ask`

use std::sync::Arc;

use clap::Args;
use retrograph_engine::Output;
use retrograph_graph::value::{Map, Value};

use crate::failure::Failure;
use crate::options::{MomentArguments, ServerArguments};
use crate::output::{Format, Printer};
use crate::query::QueryArguments;
use crate::remote::Place;
use crate::{query, terminal};

const COLUMNS: [&str; 12] = [
    "answerable",
    "cause",
    "reason",
    "definition",
    "query",
    "parameters",
    "columns",
    "rows",
    "citations",
    "version",
    "receipt",
    "known",
];

/// `retrograph ask`
#[derive(Debug, Args)]
#[command(after_help = "Example: retrograph ask films 'who directed the enemy below'")]
pub struct AskArguments {
    /// The graph
    pub graph: String,
    /// The question, of a kind that `copilot.define` has declared
    pub question: String,
    #[command(flatten)]
    pub moment: MomentArguments,
    /// How it is printed; json prints the whole reply as one object
    #[arg(long, value_enum, default_value_t = Format::Table)]
    pub output: Format,
    #[command(flatten)]
    pub server: ServerArguments,
}

/// Prints the answer, or what is known of the things named. The query and the reason go to standard error.
pub fn run(place: &Place, arguments: &AskArguments) -> Result<(), Failure> {
    let mut session = query::begin(place, &QueryArguments::default())?;
    session.use_graph(&arguments.graph)?;
    session.travel(arguments.moment.moment())?;
    session
        .parameters_mut()
        .insert("question".to_owned(), arguments.question.as_str().into());
    let fields = COLUMNS.map(|name| format!("{name}: {name}")).join(", ");
    let call = format!(
        "CALL copilot.ask($question) YIELD {} RETURN {{{fields}}}",
        COLUMNS.join(", ")
    );
    let reply = session.evaluate(&format!("COLLECT {{ {call} }}[0]"))?;
    let (mut out, is_answered) = (
        terminal::results(),
        field(&reply, "answerable") == Value::Bool(true),
    );
    let mut printer = Printer::new(arguments.output, &mut out, terminal::width());
    match arguments.output {
        Format::Json => {
            printer.head(&COLUMNS);
            printer.print(&COLUMNS.map(|name| output(&field(&reply, name))));
        }
        _ if is_answered => print_rows(&reply, &mut printer),
        _ => print_known(&reply, &mut printer),
    }
    printer.finish()?;
    drop(out);
    if let (Value::String(query), false) =
        (field(&reply, "query"), arguments.output == Format::Json)
    {
        terminal::complain(&format!(
            "question: {}\nquery: {}\nparameters: {}",
            text(&field(&reply, "definition")),
            query.replace('\n', " "),
            field(&reply, "parameters")
        ));
    }
    match (is_answered, field(&reply, "reason")) {
        (true, Value::Null) => Ok(()),
        (true, remark) => {
            terminal::complain(&format!("warning: {}", text(&remark)));
            Ok(())
        }
        (false, reason) => Err(Failure::new(format!("cannot answer: {}", text(&reason)))),
    }
}

fn print_rows(reply: &Value, printer: &mut Printer<'_>) {
    let columns = Vec::from_iter(items(reply, "columns").iter().map(text));
    printer.head(&Vec::from_iter(
        columns.iter().map(String::as_str).chain(["citations"]),
    ));
    let rows = items(reply, "rows");
    let mut cited = vec![Vec::new(); rows.len()];
    for citation in &*items(reply, "citations") {
        for number in &*items(citation, "rows") {
            if let Value::Int(number) = number
                && let Some(ids) = usize::try_from(*number)
                    .ok()
                    .and_then(|number| cited.get_mut(number))
            {
                ids.push(Output::Value(field(citation, "id")));
            }
        }
    }
    for (row, ids) in rows.iter().zip(cited) {
        if let Value::List(values) = row {
            printer.print(&Vec::from_iter(
                values.iter().map(output).chain([Output::List(ids)]),
            ));
        }
    }
}

fn print_known(reply: &Value, printer: &mut Printer<'_>) {
    let (known, about) = (
        items(reply, "known"),
        ["type", "direction", "count", "names"],
    );
    if !known.is_empty() {
        printer.head(&[&["id", "name"], &about[..]].concat());
    }
    for node in &*known {
        let mut groups = items(node, "relationships").to_vec();
        groups.resize(groups.len().max(1), Value::Map(Arc::new(Map::new())));
        for group in groups {
            let values = [field(node, "id"), field(node, "name")]
                .into_iter()
                .chain(about.map(|name| field(&group, name)));
            printer.print(&Vec::from_iter(values.map(|value| output(&value))));
        }
    }
}

fn field(map: &Value, name: &str) -> Value {
    match map {
        Value::Map(fields) => fields.get(name).cloned().unwrap_or_default(),
        _ => Value::Null,
    }
}

fn items(map: &Value, name: &str) -> Arc<[Value]> {
    match field(map, name) {
        Value::List(items) => items,
        _ => Arc::default(),
    }
}

fn text(value: &Value) -> String {
    match value {
        Value::String(text) => text.to_string(),
        other => other.to_string(),
    }
}

fn output(value: &Value) -> Output {
    match value {
        Value::List(items) => Output::List(items.iter().map(output).collect()),
        Value::Map(fields) => Output::Map(
            fields
                .iter()
                .map(|(name, value)| (Arc::clone(name), output(value)))
                .collect(),
        ),
        plain => Output::Value(plain.clone()),
    }
}
