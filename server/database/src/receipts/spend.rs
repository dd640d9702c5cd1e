//! How a receipt states what a private query has spent: as a parameter with a reserved name.
//!
//! The opening commits to its parameters, so the format of receipts is unchanged and every verifier shows the spend.

use std::sync::OnceLock;

use std::sync::Arc;

use retrograph_cypher::is_private;
use retrograph_engine::Origin;
use retrograph_engine::{Parameters, QueryError, RuntimeError, Spend, SpendSlot};
use retrograph_graph::ids::Version;
use retrograph_graph::value::Value;
use retrograph_receipt::{Opening, Statement};

use super::values::{read_parameters, write_parameters};

/// The name of the parameter.
const SPEND: &str = "retrograph.privacy";

/// This also bounds the work that an analyst can ask for each row.
const QUERY_BYTES_MAX: usize = 64 << 10;

/// The parameter that names an asker who is not stored, because a token states their roles.
const ASKER: &str = "retrograph.asker";

/// Refuses parameters that would put a forged spend or asker into a receipt.
pub(super) fn check(parameters: &Parameters) -> Result<(), QueryError> {
    match [SPEND, ASKER]
        .into_iter()
        .find(|name| parameters.contains_key(*name))
    {
        Some(name) => {
            Err(RuntimeError::argument(format!("the parameter name `{name}` is reserved")).into())
        }
        None => Ok(()),
    }
}

/// Takes the name and the tenant of an asker who is not stored out of the parameters of an opening.
pub(super) fn take_asker(parameters: &mut Parameters) -> Option<(Arc<str>, Option<Arc<str>>)> {
    match parameters.remove(ASKER)? {
        Value::List(parts) => match &*parts {
            [Value::String(name), Value::String(tenant)] => {
                Some((Arc::clone(name), Some(Arc::clone(tenant))))
            }
            _ => None,
        },
        _ => None,
    }
}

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

pub(super) fn parameters_with(
    parameters: &Parameters,
    spend: Option<&Spend>,
    origin: &Origin,
) -> Vec<u8> {
    let asker = origin.user.clone().zip(origin.tenant.clone());
    if spend.is_none() && asker.is_none() {
        return write_parameters(parameters);
    }
    let mut parameters = parameters.clone();
    parameters.extend(spend.map(|spend| (SPEND.to_owned(), spend.facts.clone())));
    parameters.extend(asker.map(|(name, tenant)| {
        (
            ASKER.to_owned(),
            Value::list([name, tenant].map(Value::String)),
        )
    }));
    write_parameters(&parameters)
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
