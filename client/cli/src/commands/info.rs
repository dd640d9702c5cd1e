//! `retrograph info`: what a data directory, or a server, holds.

mod at_server;
mod schema;

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use clap::Args;
use retrograph_engine::{Collected, Output, Parameters, RunOptions};
use retrograph_graph::Graph;
use retrograph_graph::ids::Version;
use retrograph_graph::value::Value;
use retrograph_server::{Database, GraphInfo};

use crate::failure::Failure;
use crate::moment::format_instant;
use crate::options::ServerArguments;
use crate::output::{Format, Printer};
use crate::remote::{Connection, Place};
use crate::session::open_to_look;
use crate::terminal;

/// `retrograph info`
#[derive(Debug, Args)]
#[command(after_help = "Example: retrograph info harbor --output json")]
pub struct InfoArguments {
    /// Only this graph
    pub graph: Option<String>,
    /// How it is printed
    #[arg(long, value_enum, default_value_t = Format::Table)]
    pub output: Format,
    #[command(flatten)]
    pub server: ServerArguments,
}

/// Prints one row for each graph, or everything about one of them.
pub fn run(place: &Place, arguments: &InfoArguments) -> Result<(), Failure> {
    let mut out = terminal::results();
    let mut printer = Printer::new(arguments.output, &mut out, terminal::width());
    match (place, &arguments.graph) {
        (Place::Here(data), None) => {
            let database = open_to_look(data)?;
            let mut rows = Vec::new();
            for info in database.graphs()? {
                let facts = Facts::of(&database, &info.name, Some(&info))?;
                rows.push(facts.summary(&info.name));
            }
            print_summaries(&mut printer, rows);
        }
        (Place::Here(data), Some(name)) => {
            let database = open_to_look(data)?;
            let graphs = database.graphs()?;
            let info = graphs.iter().find(|info| *info.name == **name);
            print_all(
                &mut printer,
                Facts::of(&database, name, info)?.all(&database)?,
            );
        }
        (Place::There(server), None) => {
            let connection = Connection::open(server)?;
            print_summaries(&mut printer, at_server::summaries(&connection)?);
        }
        (Place::There(server), Some(name)) => {
            let connection = Connection::open(server)?;
            print_all(&mut printer, at_server::all(&connection, name)?);
        }
    }
    Ok(printer.finish()?)
}

/// Name, version, times of the first and the last commit, nodes, relationships, bytes on disk.
type GraphSummary = [Value; 7];

fn print_summaries(printer: &mut Printer<'_>, rows: Vec<GraphSummary>) {
    printer.head(&[
        "graph",
        "version",
        "first commit",
        "last commit",
        "nodes",
        "relationships",
        "disk bytes",
    ]);
    for row in rows {
        printer.print(&row.map(Output::Value));
    }
}

fn print_all(printer: &mut Printer<'_>, facts: Vec<(String, Value)>) {
    printer.head(&["about", "value"]);
    for (about, value) in facts {
        printer.print(&[Value::from(about), value].map(Output::Value));
    }
}

/// What is known about a graph.
struct Facts {
    graph: Arc<Graph>,
    version: Version,
    first: Value,
    last: Value,
    nodes: u64,
    relationships: u64,
    disk_bytes: Value,
}

impl Facts {
    fn of(database: &Database, name: &str, info: Option<&GraphInfo>) -> Result<Self, Failure> {
        let graph = database.graph(name)?;
        let read = graph.read_latest();
        let version = read.version();
        let time_of = |version: Version| -> Result<Value, Failure> {
            if version == Version(0) {
                return Ok(Value::Null);
            }
            Ok(Value::from(format_instant(graph.version_time(version)?)))
        };
        Ok(Self {
            first: time_of(Version(version.0.min(1)))?,
            last: time_of(version)?,
            nodes: read.count_nodes(None)?,
            relationships: read.count_relationships(None)?,
            disk_bytes: info.map_or(Value::Null, |info| {
                let store = database.path().join("groups").join(info.group.to_string());
                int(bytes_under(&store))
            }),
            version,
            graph,
        })
    }

    fn summary(self, name: &Arc<str>) -> GraphSummary {
        [
            Value::String(name.clone()),
            int(self.version.0),
            self.first,
            self.last,
            int(self.nodes),
            int(self.relationships),
            self.disk_bytes,
        ]
    }

    fn all(&self, database: &Database) -> Result<Vec<(String, Value)>, Failure> {
        let read = self.graph.read_latest();
        let oldest = match self.version {
            Version(0) => Value::Null,
            _ => Value::from(format_instant(self.graph.oldest_time()?)),
        };
        let mut facts = vec![
            ("version".to_owned(), int(self.version.0)),
            ("first commit".to_owned(), self.first.clone()),
            ("last commit".to_owned(), self.last.clone()),
            ("oldest readable moment".to_owned(), oldest),
            ("disk bytes".to_owned(), self.disk_bytes.clone()),
            ("nodes".to_owned(), int(self.nodes)),
        ];
        for (label, name) in read.label_names()? {
            facts.push((
                format!("nodes :{name}"),
                int(read.count_nodes(Some(label))?),
            ));
        }
        facts.push(("relationships".to_owned(), int(self.relationships)));
        for (type_id, name) in read.type_names()? {
            let count = read.count_relationships(Some(type_id))?;
            facts.push((format!("relationships :{name}"), int(count)));
        }
        let listed = |text: &str| {
            let mut listed = Collected::default();
            let (parameters, options) = (Parameters::new(), RunOptions::default());
            let engine = database.engine();
            let ran = engine.run(&self.graph, text, &parameters, &options, &mut listed);
            ran.map(|_| listed.rows)
                .map_err(|error| Failure::query(&error, text, "info"))
        };
        facts.extend(schema::constraints(listed(schema::CONSTRAINTS)?));
        facts.extend(schema::indexes(listed(schema::INDEXES)?));
        Ok(facts)
    }
}

fn int(number: u64) -> Value {
    i64::try_from(number).map_or(Value::Null, Value::Int)
}

/// The sizes of all files under a directory. Files may come and go meanwhile.
fn bytes_under(directory: &Path) -> u64 {
    let mut bytes = 0;
    let mut directories: Vec<PathBuf> = vec![directory.to_owned()];
    while let Some(directory) = directories.pop() {
        for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
            match entry.metadata() {
                Ok(metadata) if metadata.is_dir() => directories.push(entry.path()),
                Ok(metadata) => bytes += metadata.len(),
                Err(_) => {}
            }
        }
    }
    bytes
}
