//! `retrograph approval` and `retrograph flag`. Both call procedures on the graph `system` of a server.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use retrograph_graph::value::Value;

use super::{SYSTEM, list};
use crate::conversation::Conversation as _;
use crate::evidence::write_file;
use crate::failure::Failure;
use crate::options::{ListingArguments, ServerArguments};
use crate::past::literal;
use crate::remote::{Locate, Remote, served};
use crate::terminal;

/// `retrograph approval …`
#[derive(Debug, Subcommand)]
pub enum ApprovalAction {
    /// List the requests that you have made or may decide
    #[command(after_help = "Example: retrograph approval list --output json")]
    List(ListingArguments),
    /// Approve the request of another user
    #[command(
        after_help = "Example: retrograph approval approve 3f9a1c07b2e4 --comment 'for case 12' --receipt approved.cose"
    )]
    Approve(DecisionArguments),
    /// Refuse the request of another user
    #[command(
        after_help = "Example: retrograph approval refuse 3f9a1c07b2e4 --comment 'use last month'"
    )]
    Refuse(DecisionArguments),
}

/// `retrograph approval approve` and `refuse`
#[derive(Debug, Args)]
pub struct DecisionArguments {
    /// The id of the request, as `approval list` shows it
    pub id: String,
    /// Why, for the record
    #[arg(long, value_name = "TEXT")]
    pub comment: Option<String>,
    /// Write the receipt of the decision to this file
    #[arg(long, value_name = "FILE")]
    pub receipt: Option<PathBuf>,
    #[command(flatten)]
    pub server: ServerArguments,
}

/// `retrograph approval …`
pub fn run(locate: Locate<'_>, action: &ApprovalAction) -> Result<(), Failure> {
    match action {
        ApprovalAction::List(arguments) => list(locate, "approval.list", arguments),
        ApprovalAction::Approve(arguments) => decide(locate, ["approve", "approved"], arguments),
        ApprovalAction::Refuse(arguments) => decide(locate, ["refuse", "refused"], arguments),
    }
}

fn decide(
    locate: Locate<'_>,
    [verb, state]: [&str; 2],
    arguments: &DecisionArguments,
) -> Result<(), Failure> {
    let mut session = Remote::open(&served(locate, &arguments.server)?)?;
    session.use_graph(SYSTEM)?;
    let comment = arguments
        .comment
        .as_deref()
        .map_or("null".to_owned(), literal);
    let text = format!(
        "CALL approval.{verb}({}, {comment})",
        literal(&arguments.id)
    );
    let decided = session.first_row(&text, "statement")?;
    terminal::remark(&format!("request {} is {state}", arguments.id));
    match (&arguments.receipt, &decided[..]) {
        (None, _) => Ok(()),
        (Some(path), [_, Value::Bytes(receipt)]) => write_file(path, &receipt[..]),
        (Some(_), _) => Err(Failure::new("the server has returned no receipt")),
    }
}
