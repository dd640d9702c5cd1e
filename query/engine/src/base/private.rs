//! What the engine knows about private queries.
//!
//! A [rewriter](crate::Rewriter) turns `PRIVATE …` into a call of [`PRIVATE_QUERY`], which an extension implements. The
//! engine ensures that the one never comes without the other, and carries the record of the spend to the receipt.

use std::sync::{Arc, OnceLock};

use retrograph_cypher::ast::Statement;
use retrograph_cypher::{Detail, Diagnostic};
use retrograph_graph::ids::Version;
use retrograph_graph::value::Value;

/// The procedure that answers private queries.
pub const PRIVATE_QUERY: &str = "privacy.query";

/// What a private query has spent, for its receipt.
#[derive(Clone, Debug)]
pub struct Spend {
    /// The version of the release that it reads.
    pub version: Version,
    /// The version of `system` whose policies applied; 0 if none concerned the caller.
    pub policy_epoch: u64,
    /// A map that describes the spend. The engine does not read it.
    pub facts: Value,
}

/// Where a private query records its spend. A replay fills it beforehand, and gets the stored answer.
pub type SpendSlot = Arc<OnceLock<Spend>>;

/// Refuses a private statement that was not rewritten, and any other in which the procedure `is_called`. `is_nested` is true for
/// a query that another one runs, which no rewriter has seen.
pub(crate) fn check(
    statement: &Statement,
    is_called: bool,
    is_nested: bool,
) -> Result<(), Diagnostic> {
    let message = match (&statement.private, is_called) {
        (None, false) => return Ok(()),
        (None, true) => {
            "`privacy.query` cannot be called directly; write `PRIVATE EPSILON e MATCH … RETURN …`"
        }
        (Some(_), _) if is_nested => "a private query cannot be run by another query",
        (Some(_), true) => return Ok(()),
        (Some(_), false) => {
            "private queries need a server whose users log in; the owner of the data has no budget"
        }
    };
    let span = statement
        .private
        .as_ref()
        .map_or(statement.span, |clause| clause.span);
    Err(Diagnostic::error(
        Detail::InvalidClauseComposition,
        span,
        message,
    ))
}
