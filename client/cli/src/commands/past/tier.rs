//! `retrograph tier`: the cold history.

use clap::Subcommand;
use retrograph_engine::Output;
use retrograph_graph::value::Value;

use crate::conversation::Conversation;
use crate::failure::Failure;
use crate::options::ListingArguments;
use crate::output::{Format, Printer};
use crate::query::QueryArguments;
use crate::remote::Place;
use crate::{past, query, terminal};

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

const STATUS_COLUMNS: [&str; 14] = [
    "graph",
    "hot",
    "cold",
    "store",
    "hotVersion",
    "hotSince",
    "files",
    "rows",
    "bytes",
    "movedRows",
    "failure",
    "region",
    "isEncrypted",
    "filesToMove",
];

fn status_rows(session: &dyn Conversation) -> Result<Vec<Vec<Value>>, Failure> {
    let (text, mut rows) = (
        format!("CALL tier.status() YIELD {}", STATUS_COLUMNS.join(", ")),
        Vec::new(),
    );
    session.each_row(&text, "tier status", &mut |row| {
        rows.push(row);
        true
    })?;
    Ok(rows)
}

/// Prints the row of each graph as the graph's leader has it, because only that member knows how a move goes.
fn status(place: &Place, output: Format) -> Result<(), Failure> {
    let arguments = QueryArguments {
        only_looks: true,
        ..QueryArguments::default()
    };
    let mut session = query::begin(place, &arguments)?;
    session.use_graph("system")?;
    let mut all = status_rows(&*session)?;
    for row in &mut all {
        let Some(Value::String(graph)) = row.first().cloned() else {
            continue;
        };
        let known = session
            .use_graph(&graph)
            .and_then(|()| status_rows(&*session));
        match known.map(|all| all.into_iter().find(|it| it.first() == row.first())) {
            Ok(Some(own)) => *row = own,
            // The graph has lost its store meanwhile.
            Ok(None) => {}
            Err(failure) => terminal::remark(&format!(
                "warning: the row of `{graph}` shows what the cluster leader knows, because the graph's leader cannot be asked: {failure}"
            )),
        }
    }
    let mut out = terminal::results();
    let mut printer = Printer::new(output, &mut out, terminal::width());
    printer.head(&STATUS_COLUMNS);
    for row in all {
        printer.print(&Vec::from_iter(row.into_iter().map(Output::Value)));
    }
    printer.finish()?;
    Ok(())
}

/// Shows or moves cold history.
pub fn run(place: &Place, action: &TierAction) -> Result<(), Failure> {
    let (graph, text) = match action {
        TierAction::Status(listing) => return status(place, listing.output),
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
