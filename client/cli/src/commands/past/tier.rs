//! `retrograph tier`: the cold history.

use clap::Subcommand;

use crate::failure::Failure;
use crate::options::ListingArguments;
use crate::query::QueryArguments;
use crate::remote::Place;
use crate::{past, query};

/// `retrograph tier …`
#[derive(Debug, Subcommand)]
pub enum TierAction {
    /// List the graphs that have cold history, with its extent and size
    #[command(after_help = "Example: retrograph tier status")]
    Status(ListingArguments),
    /// Move the history that is older than the hot period now
    #[command(after_help = "Example: retrograph tier run harbor")]
    Run {
        /// The graph
        graph: String,
        #[command(flatten)]
        listing: ListingArguments,
    },
    /// List the cold files of a graph
    #[command(after_help = "Example: retrograph tier files harbor --output csv")]
    Files {
        /// The graph
        graph: String,
        #[command(flatten)]
        listing: ListingArguments,
    },
}

impl TierAction {
    /// The server that is asked, and how its answer is printed.
    pub const fn listing(&self) -> &ListingArguments {
        match self {
            Self::Status(listing) | Self::Run { listing, .. } | Self::Files { listing, .. } => {
                listing
            }
        }
    }
}

/// Shows or moves cold history.
pub fn run(place: &Place, action: &TierAction) -> Result<(), Failure> {
    let (graph, text) = match action {
        TierAction::Status(_) => ("system", "CALL tier.status()".to_owned()),
        TierAction::Run { graph, .. } => {
            (&**graph, format!("CALL tier.run({})", past::literal(graph)))
        }
        TierAction::Files { graph, .. } => (
            &**graph,
            format!("CALL tier.files({})", past::literal(graph)),
        ),
    };
    let query = QueryArguments {
        graph: Some(graph.to_owned()),
        text: Some(text),
        only_looks: !matches!(action, TierAction::Run { .. }),
        output: action.listing().output,
        ..QueryArguments::default()
    };
    query::run(place, query)
}
