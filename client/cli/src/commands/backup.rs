//! `retrograph backup` and `restore`: copies of all graphs, made while they are used, and what comes back from them.

use std::path::Path;

use retrograph_engine::Output;
use retrograph_graph::value::Value;

use crate::args::{BackupAction, QueryArguments, RestoreArguments};
use crate::commands::query;
use crate::failure::Failure;
use crate::output::{Format, Printer};
use crate::past;
use crate::remote::{Connection, Place};
use crate::session::open_to_look;
use crate::terminal;

/// Runs the action.
pub fn run(place: &Place, action: &BackupAction) -> Result<(), Failure> {
    match action {
        BackupAction::Create {
            directory,
            output,
            partial,
            ..
        } => {
            let directory = std::path::absolute(directory)?;
            let graphs = match place {
                Place::Here(data) => {
                    let graphs = open_to_look(data)?.back_up(&directory)?.into_iter();
                    let listed = graphs.map(|(name, version)| (name.to_string(), version.0));
                    listed.collect()
                }
                Place::There(server) => ask(&Connection::open(server)?, &directory, *partial)?,
            };
            print(&graphs, *output)
        }
    }
}

/// Runs `retrograph restore`.
pub fn restore(place: &Place, arguments: &RestoreArguments) -> Result<(), Failure> {
    let RestoreArguments {
        directory,
        graph,
        into,
        as_of,
        ..
    } = arguments;
    let directory = std::path::absolute(directory)?;
    let text = past::restore(name_of(&directory)?, graph, into.as_deref(), as_of.as_ref());
    let query = QueryArguments {
        graph: Some("system".to_owned()),
        text: Some(text),
        ..QueryArguments::default()
    };
    query::run(place, query)?;
    if terminal::is_watched() {
        let name = into.as_ref().unwrap_or(graph);
        terminal::remark(&format!("graph {name} is there"));
    }
    Ok(())
}

/// A directory as a server is told of it.
fn name_of(directory: &Path) -> Result<&str, Failure> {
    directory.to_str().ok_or_else(|| {
        Failure::new(format!(
            "{} is no UTF-8, so the server cannot be told of it",
            directory.display()
        ))
    })
}

/// Has the server make it. Read-only, or the leader of a cluster would make it in place of the member that is asked.
fn ask(
    connection: &Connection,
    directory: &Path,
    is_partial: bool,
) -> Result<Vec<(String, u64)>, Failure> {
    let directory = name_of(directory)?;
    let system = connection.client().graph("system");
    // Older servers know no second argument.
    let query = system.query(match is_partial {
        true => "CALL backup.create($directory, true)",
        false => "CALL backup.create($directory)",
    });
    let query = query.param("directory", directory).read_only();
    let (rows, _) = connection.wait(query.fetch_all())?;
    let rows = rows
        .iter()
        .map(|row| Ok((row.get("graph")?, row.get("version")?)));
    let rows: Result<_, retrograph_client::Error> = rows.collect();
    rows.map_err(|error| crate::remote::failure(&error))
}

fn print(graphs: &[(String, u64)], format: Format) -> Result<(), Failure> {
    let mut out = terminal::results();
    let mut printer = Printer::new(format, &mut out, terminal::width());
    printer.head(&["graph", "version"]);
    for (name, version) in graphs {
        let version = i64::try_from(*version).unwrap_or(i64::MAX);
        let cells = [Value::from(name.as_str()), Value::Int(version)];
        printer.print(&cells.map(Output::Value));
    }
    Ok(printer.finish()?)
}
