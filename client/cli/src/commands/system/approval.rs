//! `retrograph approval` and `retrograph flag`. Both call procedures on the graph `system` of a server.

use retrograph_graph::value::Value;

use super::{Locate, SYSTEM, change, list, served};
use crate::args::{ApprovalAction, DecisionArguments, FlagAction};
use crate::conversation::Conversation as _;
use crate::evidence::write_file;
use crate::failure::Failure;
use crate::past::{Point, literal};
use crate::remote::Remote;
use crate::terminal;

/// `retrograph approval …`
pub fn approval(locate: Locate<'_>, action: &ApprovalAction) -> Result<(), Failure> {
    match action {
        ApprovalAction::List(arguments) => list(locate, "approval.list", arguments),
        ApprovalAction::Approve(arguments) => decide(locate, ["approve", "approved"], arguments),
        ApprovalAction::Refuse(arguments) => decide(locate, ["refuse", "refused"], arguments),
    }
}

/// `retrograph flag …`
pub fn flag(locate: Locate<'_>, action: &FlagAction) -> Result<(), Failure> {
    match action {
        FlagAction::List(arguments) => list(locate, "flag.list", arguments),
        FlagAction::History(arguments) => list(locate, "flag.history", arguments),
        FlagAction::Set {
            name,
            state,
            tenant,
            reason,
            until,
            server,
        } => {
            let [tenant, name, reason] = [tenant, name, reason].map(|text| literal(text));
            let until = until.as_ref().map_or("null", Point::text);
            let text = format!("CALL flag.set({tenant}, {name}, {state}, {reason}, {until})");
            change(locate, text, server)
        }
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
