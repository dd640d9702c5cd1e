//! `retrograph replay`: the query of a receipt, asked again; and finding the graph that has a receipt.

use std::path::Path;

use retrograph_engine::Output;
use retrograph_graph::value::Value;
use retrograph_graph::value::text::to_text;
use retrograph_receipt::{ReceiptId, Statement};
use retrograph_verify::stated;

use super::query;
use crate::args::{QueryArguments, ReplayArguments};
use crate::conversation::Conversation;
use crate::evidence::{opening_of, read};
use crate::failure::{Failure, Kind};
use crate::output::{Format, Printer};
use crate::past::Point;
use crate::remote::Place;
use crate::terminal;

/// `retrograph replay`
pub fn replay(place: &Place, arguments: &ReplayArguments) -> Result<(), Failure> {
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

/// Makes the receipt in a file the one that `$id` and `$opening` are of, and uses its graph.
pub(super) fn ask_about(
    session: &mut dyn Conversation,
    path: &Path,
    open: Option<&Path>,
) -> Result<(), Failure> {
    let statement = statement_of(path)?;
    let beside = opening_of(path);
    let open = open.or_else(|| Some(&*beside).filter(|path| path.exists()));
    let opening = match open {
        Some(path) => Value::Bytes(read(path)?.into()),
        None => Value::Null,
    };
    session
        .parameters_mut()
        .insert("opening".to_owned(), opening);
    match use_graph_of(session, &statement)? {
        true => Ok(()),
        false => Err(Failure::new(
            "no graph here has this receipt for you; if a release has retired its graph, ask an administrator",
        )),
    }
}

/// What the receipt in a file states. It need not be signed by anybody known: the graph has to know it.
pub(super) fn statement_of(path: &Path) -> Result<Statement, Failure> {
    stated(&read(path)?).map_err(|refusal| {
        let path = path.display();
        Failure::new(format!("{path} is no receipt: {refusal}"))
    })
}

/// Makes a statement the one that `$id` is of, and uses the graph that made it. If that is not here, a restored copy
/// that has the receipt answers. False if there is none.
pub(super) fn use_graph_of(
    session: &mut dyn Conversation,
    statement: &Statement,
) -> Result<bool, Failure> {
    let id = Value::string(statement.id.to_string());
    session.parameters_mut().insert("id".to_owned(), id);
    let own = ReceiptId(statement.graph).to_string().replace('-', "");
    let mut copy = None;
    for graph in session.graphs()? {
        session.use_graph(&graph.name)?;
        let id = rows(
            session,
            "CALL db.info() YIELD id RETURN [toLower(replace(id, '-', ''))]",
        )?;
        let is_own = id == [[Value::string(&*own)]];
        let has_it = (is_own || copy.is_none())
            && !rows(session, "CALL graph.receipt($id) YIELD receipt RETURN [1]")?.is_empty();
        if is_own {
            return Ok(has_it);
        }
        copy = copy.or(has_it.then_some(graph.name));
    }
    let Some(name) = copy else {
        return Ok(false);
    };
    terminal::remark(&format!(
        "the graph of the receipt is not here; its restored copy `{name}` answers"
    ));
    session.use_graph(&name)?;
    Ok(true)
}

/// The rows of a query that returns one list a row.
pub(super) fn rows(session: &dyn Conversation, query: &str) -> Result<Vec<Vec<Value>>, Failure> {
    let found = session.evaluate(&format!("COLLECT {{ {query} }}"))?;
    let Value::List(rows) = found else {
        return Ok(Vec::new());
    };
    let row = |row: &Value| match row {
        Value::List(values) => values.to_vec(),
        other => vec![other.clone()],
    };
    Ok(rows.iter().map(row).collect())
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
    let mut differs = false;
    for row in found {
        differs |= matches!(row.first(), Some(Value::String(verdict)) if &**verdict == "differs");
        printer.print(&row.into_iter().map(Output::Value).collect::<Vec<_>>());
    }
    printer.finish()?;
    match differs {
        false => Ok(()),
        true => Err(Failure::new(
            "there are answers that their versions do not give",
        )),
    }
}
