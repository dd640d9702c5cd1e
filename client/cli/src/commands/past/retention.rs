//! `retrograph retention`: how long graphs keep their history.

use clap::Subcommand;
use retrograph_graph::value::Value;

use crate::failure::Failure;
use crate::options::ServerArguments;
use crate::output::Format;
use crate::past::{Kept, Store};
use crate::query::QueryArguments;
use crate::remote::Place;
use crate::{past, query};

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
        #[command(flatten)]
        store: Store,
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

/// Says how long graphs keep their history.
pub fn run(place: &Place, action: RetentionAction) -> Result<(), Failure> {
    let query = match action {
        RetentionAction::Set {
            graph,
            keep,
            accept_loss,
            hot,
            cold,
            store,
            texts,
            ..
        } => {
            if let Some(texts) = texts {
                let (graph, text) = (
                    Some("system".to_owned()),
                    Some(past::text_retention(&graph, &texts)),
                );
                query::run(
                    place,
                    QueryArguments {
                        graph,
                        text,
                        ..QueryArguments::default()
                    },
                )?;
            }
            let deletes = keep.is_some();
            let Some(period) = keep.or(hot) else {
                return Ok(());
            };
            let arguments = past::retention(
                &graph,
                &period,
                (cold.as_ref(), &store),
                deletes,
                accept_loss,
            );
            let mut session = query::begin(place, &QueryArguments::default())?;
            session.use_graph("system")?;
            // Any failure comes again when the retention is set.
            let cuts = format!(
                "CALL graph.retentionCuts({arguments}) YIELD elements, warning WHERE elements = 0 OR {accept_loss} RETURN warning"
            );
            for warning in query::rows(&*session, &cuts)
                .unwrap_or_default()
                .into_iter()
                .flatten()
            {
                if let Value::String(warning) = warning {
                    crate::terminal::complain(&format!("warning: {warning}"));
                }
            }
            drop(session);
            QueryArguments {
                text: Some(format!("CALL graph.retain({arguments})")),
                graph: Some("system".to_owned()),
                ..QueryArguments::default()
            }
        }
        RetentionAction::List { output, texts, .. } => QueryArguments {
            graph: Some("system".to_owned()),
            text: Some(
                if texts {
                    "CALL graph.textRetention()"
                } else {
                    past::RETENTION
                }
                .to_owned(),
            ),
            only_looks: true,
            output,
            ..QueryArguments::default()
        },
    };
    query::run(place, query)
}
