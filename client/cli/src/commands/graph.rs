//! `retrograph graph`: make, fork, rename, drop and list graphs.

use clap::Subcommand;

use crate::conversation::print_graphs;
use crate::failure::Failure;
use crate::options::ServerArguments;
use crate::output::Format;
use crate::past::Point;
use crate::query::QueryArguments;
use crate::remote::{Connection, Place};
use crate::session::{list, open, open_or_create, open_to_look};
use crate::{past, query, terminal};

/// `retrograph graph …`
#[derive(Debug, Subcommand)]
pub enum GraphAction {
    /// Make an empty graph
    #[command(after_help = "Example: retrograph graph create harbor")]
    Create {
        /// Its name: lower-case letters, digits, `-`, `_` and `.`
        name: String,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// Remove a graph with all that it ever held
    #[command(after_help = "Example: retrograph graph drop trial")]
    Drop {
        /// Its name
        name: String,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// Give a graph another name
    #[command(after_help = "Example: retrograph graph rename trial harbor")]
    Rename {
        /// Its name
        name: String,
        /// Its name from then on
        to: String,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// Make a graph that begins as another one is, or was, and goes on by itself
    #[command(
        after_help = "Example: retrograph graph fork harbor trial --as-of 2026-01-10T12:00:00Z"
    )]
    Fork {
        /// The graph there is
        name: String,
        /// The name of the new one
        to: String,
        /// The version or instant whose state the new one begins with [default: now]
        #[arg(long, value_name = "MOMENT", value_parser = Point::parse)]
        as_of: Option<Point>,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// List the graphs
    #[command(after_help = "Example: retrograph graph list --output json")]
    List {
        /// How they are printed
        #[arg(long, value_enum, default_value_t = Format::Table)]
        output: Format,
        #[command(flatten)]
        server: ServerArguments,
    },
}

impl GraphAction {
    /// The server that is asked.
    pub const fn server(&self) -> &ServerArguments {
        match self {
            Self::Create { server, .. }
            | Self::Drop { server, .. }
            | Self::Rename { server, .. }
            | Self::Fork { server, .. }
            | Self::List { server, .. } => server,
        }
    }
}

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
            print_graphs(&graphs, *output, &mut out)
        }
    }
}

/// Tells whoever watches what was done.
fn say(text: &str) {
    if terminal::is_watched() {
        terminal::remark(text);
    }
}
