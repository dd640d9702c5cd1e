//! `retrograph log`: the commits of a graph.

use clap::Args;

use crate::failure::Failure;
use crate::options::{MomentArguments, ServerArguments};
use crate::output::Format;
use crate::query::QueryArguments;
use crate::remote::Place;
use crate::{past, query};

/// `retrograph log`
#[derive(Debug, Args)]
#[command(after_help = "Example: retrograph log harbor --limit 5")]
pub struct LogArguments {
    /// The graph
    pub graph: String,
    /// How many commits
    #[arg(long, value_name = "COUNT", default_value_t = 20)]
    pub limit: u64,
    #[command(flatten)]
    pub moment: MomentArguments,
    /// How they are printed
    #[arg(long, value_enum, default_value_t = Format::Table)]
    pub output: Format,
    #[command(flatten)]
    pub server: ServerArguments,
}

/// Lists the last commits.
pub fn run(place: &Place, arguments: LogArguments) -> Result<(), Failure> {
    let LogArguments {
        graph,
        limit,
        moment,
        output,
        server: _,
    } = arguments;
    let text = Some(past::log(limit));
    let query = QueryArguments {
        graph: Some(graph),
        text,
        only_looks: true,
        moment,
        output,
        ..QueryArguments::default()
    };
    query::run(place, query)
}
