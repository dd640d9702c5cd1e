//! `retrograph graph`: make, fork, rename, drop and list graphs.

use retrograph_engine::Output;
use retrograph_graph::value::Value;

use super::query;
use crate::args::{GraphAction, QueryArguments};
use crate::conversation::ListedGraph;
use crate::failure::Failure;
use crate::moment::format_instant;
use crate::output::{Format, Printer};
use crate::remote::{Connection, Place};
use crate::session::{list, open, open_or_create, open_to_look};
use crate::{past, terminal};

/// Runs the action.
pub fn run(place: &Place, action: &GraphAction) -> Result<(), Failure> {
    match action {
        GraphAction::Create { name, .. } => {
            match place {
                Place::Here(data) => drop(open_or_create(data)?.create_graph(name)?),
                Place::There(server) => {
                    let connection = Connection::open(server)?;
                    connection.wait(connection.client().create_graph(name))?;
                }
            }
            say(&format!("made graph {name}"));
            Ok(())
        }
        GraphAction::Drop { name, .. } => {
            match place {
                Place::Here(data) => open(data)?.drop_graph(name)?,
                Place::There(server) => {
                    let connection = Connection::open(server)?;
                    connection.wait(connection.client().drop_graph(name))?;
                }
            }
            say(&format!("dropped graph {name}"));
            Ok(())
        }
        GraphAction::Rename { name, to, .. } => {
            match place {
                Place::Here(data) => open(data)?.rename_graph(name, to)?,
                Place::There(server) => {
                    let connection = Connection::open(server)?;
                    connection.wait(connection.client().rename_graph(name, to))?;
                }
            }
            say(&format!("graph {name} is called {to} now"));
            Ok(())
        }
        GraphAction::Fork {
            name, to, as_of, ..
        } => {
            let query = QueryArguments {
                graph: Some(name.clone()),
                text: Some(past::fork(name, to, as_of.as_ref())),
                ..QueryArguments::default()
            };
            query::run(place, query)?;
            say(&format!("made graph {to}, which begins as {name}"));
            Ok(())
        }
        GraphAction::List { output, .. } => {
            let graphs = match place {
                Place::Here(data) => list(&*open_to_look(data)?)?,
                Place::There(server) => Connection::open(server)?.graphs()?,
            };
            let mut out = terminal::results();
            print(&graphs, *output, &mut out)
        }
    }
}

/// Tells whoever watches what was done.
fn say(text: &str) {
    if terminal::is_watched() {
        terminal::remark(text);
    }
}

/// Prints graphs.
pub fn print(
    graphs: &[ListedGraph],
    format: Format,
    out: &mut dyn std::io::Write,
) -> Result<(), Failure> {
    let mut printer = Printer::new(format, out, terminal::width());
    printer.head(&["graph", "created"]);
    for graph in graphs {
        let created = graph.created.map(format_instant);
        let cells = [
            Value::from(graph.name.as_str()),
            created.map_or(Value::Null, Value::from),
        ];
        printer.print(&cells.map(Output::Value));
    }
    Ok(printer.finish()?)
}
