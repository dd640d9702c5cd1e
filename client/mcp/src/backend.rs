//! What the tools need of a graph.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::Limits;

/// A state of the graph.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(
    untagged,
    expecting = "a moment is a version number or an instant such as 2026-01-10T12:00:00Z"
)]
pub enum Moment {
    /// The state after a commit.
    Version(u64),
    /// The state at an instant in ISO 8601.
    Instant(String),
}

impl Moment {
    /// Models often send a number as a string.
    pub(crate) fn understood(self) -> Self {
        match self {
            Self::Instant(text) => text.parse().map_or(Self::Instant(text), Self::Version),
            version => version,
        }
    }
}

/// One statement, in a transaction of its own.
#[derive(Clone, Debug, Default)]
pub struct Statement {
    /// Its text.
    pub text: String,
    /// Its parameters.
    pub parameters: Map<String, Value>,
    /// The state that it reads; the latest if absent.
    pub as_of: Option<Moment>,
    /// Whether it may change anything.
    pub may_write: bool,
    /// Whether its answer is to have a receipt.
    pub wants_receipt: bool,
}

/// The result of a statement.
#[derive(Clone, Debug, Default)]
pub struct Table {
    /// An object for each row.
    pub rows: Vec<Value>,
    /// Whether rows are left out because of a limit.
    pub is_truncated: bool,
    /// The version that was read or made.
    pub version: Option<u64>,
    /// The id of the receipt.
    pub receipt: Option<String>,
    /// What was changed: counts by name.
    pub changes: Vec<(String, u64)>,
    /// The plan, for `EXPLAIN` and `PROFILE`.
    pub plan: Option<String>,
}

/// Runs statements on one graph, as one user.
pub trait Backend: Send + Sync {
    /// Runs a statement within the limits. It may block.
    ///
    /// # Errors
    /// A message for the model.
    fn run(&self, statement: &Statement, limits: &Limits) -> Result<Table, String>;
}
