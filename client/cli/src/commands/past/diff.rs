//! `retrograph diff`: what differs between two moments.

use clap::Args;

use crate::failure::Failure;
use crate::options::ServerArguments;
use crate::output::Format;
use crate::past::Point;
use crate::query::QueryArguments;
use crate::remote::Place;
use crate::{past, query};

/// `retrograph diff`
#[derive(Debug, Args)]
#[command(after_help = "A moment is the number of a version or an instant.\n\n\
    Example: retrograph diff harbor 2026-01-10T12:00:00Z")]
pub struct DiffArguments {
    /// The graph
    pub graph: String,
    /// The first moment
    #[arg(value_name = "FROM", value_parser = Point::parse)]
    pub from: Point,
    /// The second one [default: now]
    #[arg(value_name = "TO", value_parser = Point::parse)]
    pub to: Option<Point>,
    /// How it is printed
    #[arg(long, value_enum, default_value_t = Format::Table)]
    pub output: Format,
    #[command(flatten)]
    pub server: ServerArguments,
}

/// Lists what differs between two moments.
pub fn run(place: &Place, arguments: DiffArguments) -> Result<(), Failure> {
    let text = past::diff(&arguments.from, arguments.to.as_ref());
    let query = QueryArguments {
        graph: Some(arguments.graph),
        text: Some(text),
        only_looks: true,
        output: arguments.output,
        ..QueryArguments::default()
    };
    query::run(place, query)
}
