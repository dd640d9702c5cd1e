//! The lines of an inventory. Each is a JSON object, and times are microseconds since 1970.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::receipts::Spending;

/// The first line of the note that signs an inventory. The second is the SHA-256 of all its lines, in hexadecimal.
pub const INVENTORY_TITLE: &str = "retrograph audit inventory v1";

/// One line.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "camelCase")]
pub enum InventoryLine {
    /// The first line, which says what was asked for.
    Scope(InventoryScope),
    /// A receipt.
    Receipt(AuditEntry),
    /// A period for which receipts are missing, or may be.
    Gap(Gap),
}

/// What an inventory lists.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct InventoryScope {
    /// The name of the graph.
    pub graph: Arc<str>,
    /// The beginning of the period, if it has one.
    pub from: Option<i64>,
    /// The end of the period, which is at the latest when the inventory was begun.
    pub to: i64,
    /// The only user.
    pub user: Option<Arc<str>>,
    /// The only tenant.
    pub tenant: Option<Arc<str>>,
    /// The only purpose.
    pub purpose: Option<Arc<str>>,
}

/// What an audit knows of a receipt.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct AuditEntry {
    /// The id of the receipt.
    pub id: String,
    /// When the answer was given.
    pub answered_at: i64,
    /// The name that the asker had then.
    pub user: Option<Arc<str>>,
    /// The tenant on whose account the query ran.
    pub tenant: Option<Arc<str>>,
    /// The user whom the asker has impersonated.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub on_behalf_of: Option<Arc<str>>,
    /// The asker's own tenant, if that is another.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub own_tenant: Option<Arc<str>>,
    /// What the asker gave as the purpose.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub purpose: Option<Arc<str>>,
    /// How many rows the answer had.
    pub rows: Option<u64>,
    /// Whether the answer came to its end.
    pub is_complete: bool,
    /// Whether the statement was not allowed.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_refused: bool,
    /// What a private query has spent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub spending: Option<Spending>,
    /// The run of the member that answered, and the number of the answer among those of that run and graph.
    pub place: Option<(String, u64)>,
    /// The graph from which the receipt can be fetched. There is none if the receipt has gone with its graph.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub graph: Option<Arc<str>>,
    /// Whether the auditor gets the opening with it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_opening: bool,
}

impl AuditEntry {
    /// Whether a user of a tenant has asked, or somebody for such a user.
    pub(crate) fn concerns(&self, tenant: &str) -> bool {
        [&self.tenant, &self.own_tenant]
            .into_iter()
            .flatten()
            .any(|own| **own == *tenant)
    }
}

/// A period that was not fully recorded.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Gap {
    /// Its beginning.
    pub from: i64,
    /// Its end.
    pub to: i64,
    /// The last name of the graph.
    pub graph: Arc<str>,
    /// What is missing, and why.
    pub reason: String,
}
