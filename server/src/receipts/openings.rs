//! The openings that a graph keeps. They are in no leaf, so they are checked against the commitments of their statements.

use retrograph_graph::{Graph, GraphError};
use retrograph_receipt::{Opening, ReceiptId, Statement};

use super::records::LAST_RECEIPT;

/// The opening that is kept beside a statement; a very large one is not kept.
pub(super) fn kept_opening(
    statement: &Statement,
    kept: &[u8],
) -> Result<Option<Opening>, GraphError> {
    if kept.is_empty() {
        return Ok(None);
    }
    let opening = Opening::decode(kept).ok();
    let opening = opening.filter(|opening| opening.commitments() == statement.commitments);
    let detail = "the opening that is kept is not that of its statement";
    let changed = || GraphError::corrupt(format!("receipt {}", statement.id), detail);
    opening.map(Some).ok_or_else(changed)
}

/// Checks that each receipt of a graph is kept under its id, and with its own opening. Returns how many have no opening.
/// `go_on` is asked before each.
///
/// # Errors
/// One was changed, the store cannot be read, or `go_on` fails.
pub fn check_openings<E: From<GraphError>>(
    graph: &Graph,
    go_on: &dyn Fn() -> Result<(), E>,
) -> Result<u64, E> {
    let mut without = 0;
    graph.statements([[0; 16], LAST_RECEIPT], |stated| {
        go_on()?;
        let statement = Statement::decode(stated.public).ok();
        let misplaced = || {
            let what = format!("receipt {}", ReceiptId(stated.id));
            GraphError::corrupt(what, "its row holds another statement")
        };
        let statement = statement
            .filter(|it| it.id.0 == stated.id)
            .ok_or_else(misplaced)?;
        without += u64::from(kept_opening(&statement, stated.private)?.is_none());
        Ok::<_, E>(true)
    })?;
    Ok(without)
}
