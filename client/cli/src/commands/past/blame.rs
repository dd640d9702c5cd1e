//! `retrograph blame`: who gave an element its properties.

use clap::Args;

use crate::failure::Failure;
use crate::options::{MomentArguments, ServerArguments};
use crate::output::Format;
use crate::query::QueryArguments;
use crate::remote::Place;
use crate::{past, query};

/// `retrograph blame`
#[derive(Debug, Args)]
#[command(
    after_help = "`elementId(n)` gives the id of an element, and `retrograph diff` lists those that changed.\n\n\
    Example: retrograph blame harbor n:7"
)]
pub struct BlameArguments {
    /// The graph
    pub graph: String,
    /// The element id of a node or a relationship, which may be deleted
    pub element: String,
    #[command(flatten)]
    pub moment: MomentArguments,
    /// How it is printed
    #[arg(long, value_enum, default_value_t = Format::Table)]
    pub output: Format,
    #[command(flatten)]
    pub server: ServerArguments,
}

/// Tells which commit gave an element each of its properties.
pub fn run(place: &Place, arguments: BlameArguments) -> Result<(), Failure> {
    let text = past::blame(&arguments.element);
    let query = QueryArguments {
        graph: Some(arguments.graph),
        text: Some(text),
        only_looks: true,
        moment: arguments.moment,
        output: arguments.output,
        ..QueryArguments::default()
    };
    query::run(place, query)
}
