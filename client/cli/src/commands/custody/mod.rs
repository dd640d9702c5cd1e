//! The commands of legal holds, erasure and escrow, which call procedures on the graph `system`.

pub mod erasure;
pub mod escrow;
mod files;
pub mod hold;
pub mod keyring;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use clap::Args;
use retrograph_daemon::actor;
use retrograph_engine::{Collected, Output, Parameters};
use retrograph_graph::value::Value;

use crate::conversation::{Conversation as _, Origin};
use crate::evidence::write_file;
use crate::failure::Failure;
use crate::options::{ListingArguments, ServerArguments};
use crate::output::{Format, Printer};
use crate::query::QueryArguments;
use crate::remote::{Place, Remote};
use crate::session::Session;
use crate::{query, session, terminal};

const SYSTEM: &str = "system";

/// Tells where a server is.
type Locate<'l> = &'l dyn Fn(&ServerArguments) -> Place;

/// A step whose receipt can be kept.
#[derive(Debug, Args)]
pub struct StepArguments {
    /// Write the receipt of this step to a file
    #[arg(long, value_name = "FILE")]
    pub receipt: Option<PathBuf>,
    #[command(flatten)]
    pub listing: ListingArguments,
}

/// Prints the rows of a statement.
fn print_rows<const N: usize>(
    locate: Locate<'_>,
    text: &str,
    parameters: [(&str, Value); N],
    listing: &ListingArguments,
) -> Result<(), Failure> {
    let query = QueryArguments {
        graph: Some(SYSTEM.to_owned()),
        text: Some(text.to_owned()),
        parameters: parameters
            .map(|(name, value)| (name.to_owned(), value))
            .into(),
        output: listing.output,
        ..QueryArguments::default()
    };
    query::run(&locate(&listing.server), query)
}

/// Prints the rows of a statement that changes nothing, also in a backup.
fn list(place: &Place, text: &str, output: Format) -> Result<(), Failure> {
    let (graph, text) = (Some(SYSTEM.to_owned()), Some(text.to_owned()));
    query::run(
        place,
        QueryArguments {
            graph,
            text,
            only_looks: true,
            output,
            ..QueryArguments::default()
        },
    )
}

/// The graph `system` of a data directory or of a server.
enum System {
    Here {
        session: Box<Session>,
        /// Lets holds and erasures reach the repositories of the directory.
        _backups: Arc<retrograph_backup::Backups>,
    },
    There(Box<Remote>),
}

impl System {
    fn open(place: &Place) -> Result<Self, Failure> {
        let mut system = match place {
            Place::Here(data) => {
                let database = session::open(data)?;
                Self::Here {
                    _backups: super::backup::attach(&database)?,
                    session: Box::new(Session::new(database, actor(None))),
                }
            }
            Place::There(server) => Self::There(Box::new(Remote::open(server)?)),
        };
        match &mut system {
            Self::Here { session, .. } => session.use_graph(SYSTEM)?,
            Self::There(remote) => remote.use_graph(SYSTEM)?,
        }
        Ok(system)
    }

    /// Prints the rows of a statement.
    fn print(&self, text: &str, format: Format) -> Result<(), Failure> {
        let origin = Origin {
            script: text,
            name: "statement",
        };
        let mut out = terminal::results();
        let mut printer = Printer::new(format, &mut out, terminal::width());
        match self {
            Self::Here { session, .. } => session.run(text, origin, &mut printer)?,
            Self::There(remote) => remote.run(text, origin, &mut printer)?,
        };
        Ok(printer.finish()?)
    }

    /// Runs a statement, and returns its first row with the names of its columns.
    fn call<const N: usize>(
        &mut self,
        text: &str,
        parameters: [(&str, Value); N],
        columns: &'static [&'static str],
    ) -> Result<Row, Failure> {
        let parameters = Parameters::from(parameters.map(|(name, value)| (name.to_owned(), value)));
        let text = format!(
            "{text} YIELD {}",
            Vec::from_iter(columns.iter().map(|name| format!("`{name}`"))).join(", ")
        );
        let values = match self {
            Self::Here { session, .. } => {
                *session.parameters_mut() = parameters;
                let mut rows = Collected::default();
                session.run_to(
                    &text,
                    Origin {
                        script: &text,
                        name: "statement",
                    },
                    &mut rows,
                )?;
                rows.rows
                    .into_iter()
                    .next()
                    .unwrap_or_default()
                    .iter()
                    .map(plain)
                    .collect()
            }
            Self::There(remote) => {
                *remote.parameters_mut() = parameters;
                remote.first_row(&text, "statement")?
            }
        };
        Ok(Row { columns, values })
    }
}

/// These procedures return no elements.
fn plain(output: &Output) -> Value {
    match output {
        Output::Value(value) => value.clone(),
        Output::List(items) => Value::List(items.iter().map(plain).collect()),
        _ => Value::Null,
    }
}

/// One row of a procedure.
struct Row {
    columns: &'static [&'static str],
    values: Vec<Value>,
}

impl Row {
    fn value(&self, column: &str) -> Value {
        let found = self
            .columns
            .iter()
            .zip(&self.values)
            .find(|(name, _)| **name == column);
        found.map(|(_, value)| value.clone()).unwrap_or_default()
    }

    /// A string, or the strings of a list with semicolons between them.
    fn text(&self, column: &str) -> String {
        fn of(value: &Value) -> String {
            match value {
                Value::String(text) => text.to_string(),
                Value::List(items) => Vec::from_iter(items.iter().map(of)).join("; "),
                _ => String::new(),
            }
        }
        of(&self.value(column))
    }

    fn bytes(&self, column: &str) -> Result<Arc<[u8]>, Failure> {
        match self.value(column) {
            Value::Bytes(bytes) => Ok(bytes),
            _ => Err(Failure::new(format!(
                "the step is done, but the server has returned no {column}"
            ))),
        }
    }

    /// The row with only its first columns.
    fn first(&self, count: usize) -> Self {
        Self {
            columns: &self.columns[..count],
            values: self.values.iter().take(count).cloned().collect(),
        }
    }

    /// Prints it without its receipt and its warning.
    fn print(&self, format: Format) -> Result<(), Failure> {
        let all = self.columns.iter().copied().zip(&self.values);
        let (columns, values): (Vec<_>, Vec<_>) = all
            .filter(|(name, _)| !matches!(*name, "receipt" | "warning"))
            .unzip();
        let mut out = terminal::results();
        let mut printer = Printer::new(format, &mut out, terminal::width());
        printer.head(&columns);
        let output = |value: &Value| match value {
            Value::List(items) => Output::List(items.iter().cloned().map(Output::Value).collect()),
            plain => Output::Value(plain.clone()),
        };
        printer.print(&Vec::from_iter(values.into_iter().map(output)));
        Ok(printer.finish()?)
    }

    /// Prints it, and writes its receipt to a file if one is named.
    fn finish(&self, format: Format, receipt: Option<&Path>) -> Result<(), Failure> {
        self.print(format)?;
        receipt.map_or(Ok(()), |path| write_file(path, &self.bytes("receipt")?))
    }
}

fn optional(text: Option<&String>) -> Value {
    text.map_or(Value::Null, |text| text.as_str().into())
}
