//! How a receipt states what a private query has spent: as a parameter with a [reserved name](super::attribution).

use std::sync::OnceLock;

use retrograph_cypher::is_private;
use retrograph_engine::{Parameters, QueryError, RuntimeError, Spend, SpendSlot};
use retrograph_graph::ids::Version;
use retrograph_receipt::{Opening, Statement};

use super::values::{read_parameters, write_parameters};

/// The name of the parameter.
pub(super) const SPEND: &str = "retrograph.privacy";

/// This also bounds the work that an analyst can ask for each row.
const QUERY_BYTES_MAX: usize = 64 << 10;

/// Refuses a private query whose opening could be too large to be kept, because an audit would then miss its spend.
pub(super) fn check_size(
    text: &str,
    parameters: &Parameters,
    purpose: Option<&str>,
) -> Result<(), QueryError> {
    let bytes = text.len() + write_parameters(parameters).len() + purpose.map_or(0, str::len);
    match bytes > QUERY_BYTES_MAX {
        true => Err(RuntimeError::argument(format!(
            "a private query with its parameters and purpose can have at most {QUERY_BYTES_MAX} bytes, but this one has {bytes}"
        ))
        .into()),
        false => Ok(()),
    }
}

/// What the query of a receipt has spent, if it is a private one that was charged or repeated.
#[must_use]
pub fn spend_of(statement: &Statement, opening: &Opening) -> Option<Spend> {
    if !is_private(&opening.text) {
        return None;
    }
    Some(Spend {
        version: Version(statement.version),
        policy_epoch: statement.policy_epoch,
        facts: read_parameters(&opening.parameters)?.remove(SPEND)?,
    })
}

/// The slot with which a private query gives the stored answer of a receipt.
pub(super) fn replaying(statement: &Statement, opening: &Opening) -> Option<SpendSlot> {
    spend_of(statement, opening).map(|spend| OnceLock::from(spend).into())
}
