//! The arguments of `retrograph retention` and `retrograph tier`.

use clap::Subcommand;

use super::{ListingArguments, ServerArguments};
use crate::output::Format;
use crate::past::Kept;

/// `retrograph retention …`
#[derive(Debug, Subcommand)]
pub enum RetentionAction {
    /// Say for how long a graph keeps its history, and where; what is older is gone for good
    #[command(after_help = "Example: retrograph retention set harbor --keep 90d\n\
        Example: retrograph retention set harbor --hot 90d --cold 7y --store s3://bucket/history\n\
        Example: retrograph retention set harbor --texts 30d")]
    Set {
        /// The graph
        graph: String,
        /// After how long history is deleted: so many years (7y), days (90d), hours (36h) or minutes (30m), or `forever`
        #[arg(long, value_name = "TIME", value_parser = Kept::parse, conflicts_with_all = ["hot", "cold", "store"])]
        keep: Option<Kept>,
        /// Delete history although that cuts off periods that were stated with VALID FROM
        #[arg(long)]
        accept_loss: bool,
        /// After how long history moves from the members to the store; this deletes nothing
        #[arg(long, value_name = "TIME", value_parser = Kept::parse, required_unless_present_any = ["texts", "keep"])]
        hot: Option<Kept>,
        /// How long receipts keep the texts and parameters of their queries; needs a keyring
        #[arg(long, value_name = "TIME", value_parser = Kept::parse)]
        texts: Option<Kept>,
        /// Up to which age history is kept in the store [default: forever]
        #[arg(long, value_name = "TIME", value_parser = Kept::parse, requires = "store")]
        cold: Option<Kept>,
        /// The object store to which older history moves, such as s3://bucket/history or file:///mnt/history
        #[arg(long, value_name = "URL", requires = "hot")]
        store: Option<String>,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// List how long the graphs keep their history, and since when they have it
    #[command(after_help = "Example: retrograph retention list")]
    List {
        /// List how long they keep query texts instead
        #[arg(long)]
        texts: bool,
        /// How it is printed
        #[arg(long, value_enum, default_value_t = Format::Table)]
        output: Format,
        #[command(flatten)]
        server: ServerArguments,
    },
}

impl RetentionAction {
    /// The server that is asked.
    pub const fn server(&self) -> &ServerArguments {
        match self {
            Self::Set { server, .. } | Self::List { server, .. } => server,
        }
    }
}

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
