//! `retrograph undo`: takes back a commit, or restores an element.

use clap::Args;

use crate::failure::{Failure, Kind};
use crate::options::ServerArguments;
use crate::output::Format;
use crate::past::Point;
use crate::query::QueryArguments;
use crate::remote::Place;
use crate::{past, query};

/// `retrograph undo`
#[derive(Debug, Args)]
#[command(
    after_help = "A commit is taken back by its version, unless later ones changed the same. An element is named by \
    its id, and gets the state that it had at a moment.\n\n\
    Example: retrograph undo harbor 4711\n         retrograph undo harbor n:7 --to 2026-01-10T12:00:00Z"
)]
pub struct UndoArguments {
    /// The graph
    pub graph: String,
    /// The version of a commit, or the element id of a node or a relationship, which may be deleted
    #[arg(value_name = "COMMIT|ELEMENT")]
    pub what: String,
    /// The moment whose state an element gets
    #[arg(long, value_name = "MOMENT", value_parser = Point::parse)]
    pub to: Option<Point>,
    /// Bring back the other ends of its relationships, too
    #[arg(long, requires = "to")]
    pub neighbours: bool,
    /// How it is printed
    #[arg(long, value_enum, default_value_t = Format::Table)]
    pub output: Format,
    #[command(flatten)]
    pub server: ServerArguments,
}

/// Takes back a commit, or gives an element the state that it had.
pub fn run(place: &Place, arguments: UndoArguments) -> Result<(), Failure> {
    let UndoArguments {
        graph,
        what,
        to,
        neighbours,
        output,
        server: _,
    } = arguments;
    let text = past::undo(&what, to.as_ref(), neighbours)
        .map_err(|reason| Failure::of(Kind::Usage, reason))?;
    let query = QueryArguments {
        graph: Some(graph),
        text: Some(text),
        output,
        ..QueryArguments::default()
    };
    query::run(place, query)
}
