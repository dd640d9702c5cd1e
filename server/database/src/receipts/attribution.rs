//! Who asked a query, for whom and why, and what came of it. An audit needs no more of an opening than that.
//!
//! An opening states most of it as parameters with reserved names. It commits to its parameters, so the format of receipts is
//! unchanged and every verifier shows them.

use std::sync::Arc;

use retrograph_engine::{Parameters, QueryError, RunOptions, RuntimeError, Spend};
use retrograph_graph::value::Value;
use retrograph_receipt::Opening;
use serde::{Deserialize, Serialize};

use super::spend::SPEND;
use super::values::{read_parameters, write_parameters};

/// The name and the tenant of an asker who is not stored, because a token states their roles.
const ASKER: &str = "retrograph.asker";

/// The id of the user whom an administrator has impersonated.
const BEHALF: &str = "retrograph.onBehalfOf";

/// True if the statement was not allowed.
const REFUSED: &str = "retrograph.refused";

/// The beginning of a text, which is all of it unless it is far longer than a name or a purpose.
fn shortened(text: &str) -> Arc<str> {
    text[..text.floor_char_boundary(4_096)].into()
}

/// Refuses parameters that would put something forged into a receipt.
pub(super) fn check(parameters: &Parameters) -> Result<(), QueryError> {
    match [SPEND, ASKER, BEHALF, REFUSED]
        .into_iter()
        .find(|name| parameters.contains_key(*name))
    {
        Some(name) => {
            Err(RuntimeError::argument(format!("the parameter name `{name}` is reserved")).into())
        }
        None => Ok(()),
    }
}

/// The parameters of an opening: those of the query, and the reserved ones that apply.
pub(super) fn parameters_with(
    parameters: &Parameters,
    options: &RunOptions,
    spend: Option<&Spend>,
    is_refused: bool,
) -> Vec<u8> {
    let asker = options
        .origin
        .user
        .clone()
        .zip(options.origin.tenant.clone());
    let reserved = [
        (SPEND, spend.map(|spend| spend.facts.clone())),
        (
            ASKER,
            asker.map(|(name, tenant)| Value::list([name, tenant].map(Value::String))),
        ),
        (
            BEHALF,
            options.commit.on_behalf_of.clone().map(Value::String),
        ),
        (REFUSED, is_refused.then_some(Value::Bool(true))),
    ];
    if reserved.iter().all(|(_, value)| value.is_none()) {
        return write_parameters(parameters);
    }
    let mut parameters = parameters.clone();
    parameters.extend(
        reserved
            .into_iter()
            .filter_map(|(name, value)| Some((name.to_owned(), value?))),
    );
    write_parameters(&parameters)
}

/// The parameters of an opening without those that say who asked and whether that was allowed.
pub(super) fn given_parameters(opening: &Opening) -> Option<Parameters> {
    let mut parameters = read_parameters(&opening.parameters)?;
    parameters.retain(|name, _| ![ASKER, BEHALF, REFUSED].contains(&name.as_str()));
    Some(parameters)
}

/// What a private query has spent.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Spending {
    /// The name that the analyst had.
    pub analyst: Arc<str>,
    /// The tenant that the analyst had.
    pub tenant: Arc<str>,
    /// The ε that was charged.
    pub epsilon: f64,
    /// The δ that was charged.
    pub delta: f64,
    /// Whether an earlier answer was repeated.
    pub is_repeat: bool,
    /// Whether the answer is k-anonymous, and has no noise.
    pub is_exact: bool,
}

impl Spending {
    fn of(facts: &Value) -> Option<Self> {
        let Value::Map(facts) = facts else {
            return None;
        };
        let facts = ["analyst", "tenant", "epsilon", "delta", "repeat", "k"]
            .map(|name| facts.get(name).unwrap_or(&Value::Null));
        let [
            Value::String(analyst),
            Value::String(tenant),
            Value::Float(epsilon),
            Value::Float(delta),
            repeat,
            k,
        ] = facts
        else {
            return None;
        };
        Some(Self {
            analyst: Arc::clone(analyst),
            tenant: Arc::clone(tenant),
            epsilon: *epsilon,
            delta: *delta,
            is_repeat: *repeat == Value::Bool(true),
            is_exact: !k.is_null(),
        })
    }
}

/// See the module. It holds neither the text nor a parameter of the query, so it outlives their erasure.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Attribution {
    /// The id of who asked.
    #[serde(skip)]
    pub(super) principal: Arc<str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) asker: Option<[Arc<str>; 2]>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) on_behalf_of: Option<Arc<str>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) purpose: Option<Arc<str>>,
    /// It is unknown if a release that kept only the principal has sealed the opening.
    pub(super) rows: Option<u64>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_refused: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) spending: Option<Spending>,
}

impl Attribution {
    pub(crate) fn of(opening: &Opening) -> Self {
        let parameters = read_parameters(&opening.parameters).unwrap_or_default();
        let text = |value: &Value| match value {
            Value::String(text) => Some(Arc::clone(text)),
            _ => None,
        };
        let asker = match parameters.get(ASKER) {
            Some(Value::List(parts)) => Vec::from_iter(parts.iter().filter_map(text))
                .try_into()
                .ok(),
            _ => None,
        };
        let spend = parameters
            .get(SPEND)
            .filter(|_| retrograph_cypher::is_private(&opening.text));
        Self {
            principal: Arc::clone(&opening.principal),
            asker,
            on_behalf_of: parameters.get(BEHALF).and_then(text),
            purpose: opening.purpose.as_deref().map(shortened),
            rows: Some(opening.rows),
            is_refused: parameters.contains_key(REFUSED),
            spending: spend.and_then(Spending::of),
        }
    }

    /// The principal, a NUL and the rest as JSON, within the 65,535 bytes that a sealed opening has for it.
    pub(super) fn encode(&self) -> String {
        let mut text = format!(
            "{}\0{}",
            shortened(&self.principal),
            serde_json::to_string(self).unwrap_or_default()
        );
        text.truncate(text.floor_char_boundary(u16::MAX.into()));
        text
    }

    /// Reads [`Self::encode`], or a principal alone.
    pub(super) fn decode(text: &str) -> Self {
        let (principal, rest) = text.rsplit_once('\0').unwrap_or((text, ""));
        Self {
            principal: principal.into(),
            ..serde_json::from_str(rest).unwrap_or_default()
        }
    }
}
