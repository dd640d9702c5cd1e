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
    /// Move the history that is older than the hot period now, and bring all cold files to the graph's store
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
    /// List the stores that graphs have left, and from which files are still to be deleted
    #[command(after_help = "Example: retrograph tier stores")]
    Stores(ListingArguments),
    /// Declare that such a store is destroyed, so that nothing waits for it any more
    #[command(after_help = "Example: retrograph tier forget s3://old-bucket/history")]
    Forget {
        /// The URL of the store
        url: String,
        #[command(flatten)]
        listing: ListingArguments,
    },
}

impl TierAction {
    /// The server that is asked, and how its answer is printed.
    pub const fn listing(&self) -> &ListingArguments {
        match self {
            Self::Status(listing)
            | Self::Stores(listing)
            | Self::Run { listing, .. }
            | Self::Files { listing, .. }
            | Self::Forget { listing, .. } => listing,
        }
    }
}

/// Shows or moves cold history.
pub fn run(place: &Place, action: &TierAction) -> Result<(), Failure> {
    let (graph, text) = match action {
        TierAction::Status(_) => ("system", "CALL tier.status()".to_owned()),
        TierAction::Stores(_) => ("system", "CALL tier.formerStores()".to_owned()),
        TierAction::Forget { url, .. } => (
            "system",
            format!("CALL tier.forget({})", past::literal(url)),
        ),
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
        only_looks: !matches!(action, TierAction::Run { .. } | TierAction::Forget { .. }),
        output: action.listing().output,
        ..QueryArguments::default()
    };
    query::run(place, query)
}
