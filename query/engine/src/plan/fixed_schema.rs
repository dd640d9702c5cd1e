//! The schema of a *fixed plan*, which follows from the text of a query alone.
//!
//! The answer of a receipt must not depend on indexes or statistics. Where element ids cannot break the ties of a query, as after a
//! `LIMIT` without `ORDER BY`, the query is planned with constant counts, without indexes, and by one edition. The executor still
//! uses indexes on one property, because it passes on what they find in the order of a scan.

use std::sync::Arc;

use retrograph_graph::ids::{KeyId, LabelId, TypeId};
use retrograph_graph::{ASSUMED_NODES, ASSUMED_NODES_OF_LABEL, Target};

use super::schema::{
    ASSUMED_RELATIONSHIPS, ASSUMED_RELATIONSHIPS_OF_TYPE, IndexInfo, NameKind, RowsInfo, Schema,
};
use crate::rules::Edition;

/// The names of another schema, and nothing else of it.
pub(crate) struct FixedSchema<'s>(pub &'s dyn Schema);

impl Schema for FixedSchema<'_> {
    /// Receipts do not record this edition, so it never changes.
    fn edition(&self) -> Edition {
        Edition::Clauses
    }

    /// The plan must not depend on whether a name exists yet.
    fn is_restricted(&self) -> bool {
        true
    }

    fn is_stated(&self) -> bool {
        true
    }

    fn is_fixed(&self) -> bool {
        true
    }

    fn label(&self, name: &str) -> Option<LabelId> {
        self.0.label(name)
    }

    fn relationship_type(&self, name: &str) -> Option<TypeId> {
        self.0.relationship_type(name)
    }

    fn key(&self, name: &str) -> Option<KeyId> {
        self.0.key(name)
    }

    fn names(&self, kind: NameKind) -> Vec<Arc<str>> {
        self.0.names(kind)
    }

    fn index(&self, _: LabelId, _: KeyId) -> Option<IndexInfo> {
        None
    }

    fn rows(&self, _: Target) -> Vec<RowsInfo> {
        Vec::new()
    }

    fn nodes(&self, label: Option<LabelId>) -> u64 {
        label.map_or(ASSUMED_NODES, |_| ASSUMED_NODES_OF_LABEL)
    }

    fn node_versions(&self, _: Option<LabelId>) -> u64 {
        u64::MAX
    }

    fn relationships(&self, type_id: Option<TypeId>) -> u64 {
        type_id.map_or(ASSUMED_RELATIONSHIPS, |_| ASSUMED_RELATIONSHIPS_OF_TYPE)
    }
}
