//! Skips the events that would bring an erased subject back: those of the subject, and of its relationships. Deletions are made.
//!
//! A job that resumes must be given the ids that it has recorded, whatever was erased since. So a skipped creation is recorded
//! like a rejected one, and a replay asks the list only about those.

use retrograph_graph::ids::{ElementId, NodeId};

use super::Loader;
use crate::change::IdRef;
use crate::events::ItemRef;
use crate::writer::{Batch, BatchError};

impl Loader<'_> {
    /// Whether the node of an item has an identifier that is on the list.
    fn is_listed(&self, item: ItemRef<'_>) -> bool {
        if self.graph.last_redaction().0 == 0 {
            return false;
        }
        let catalog = self.graph.read_latest().catalog();
        let labels = Vec::from_iter(item.labels().filter_map(|name| catalog.label(name)));
        let properties = item.properties();
        let known =
            properties.filter_map(|(name, value)| Some((catalog.key(name)?, value.clone())));
        self.graph.suppresses(&labels, &Vec::from_iter(known))
    }

    /// Creates the node of an item, unless it was erased.
    pub(super) fn create_unless_erased(
        &mut self,
        batch: &mut Batch<'_>,
        item: ItemRef<'_>,
    ) -> Result<Option<NodeId>, BatchError> {
        if batch.is_replay() || !self.is_listed(item) {
            match batch.create_node(item.labels(), item.properties()) {
                Err(BatchError::Rejected(_)) if batch.is_replay() && self.is_listed(item) => {}
                made => return made.map(Some),
            }
        } else {
            batch.nodes.push(None);
        }
        self.report.suppressed += 1;
        self.skipped.extend(item.ids().map(IdRef::to_id));
        Ok(None)
    }

    /// Whether an item is skipped because a node that it names was not made.
    pub(super) fn skips_missing<'k>(&mut self, ids: impl IntoIterator<Item = IdRef<'k>>) -> bool {
        let is_skipped = !self.skipped.is_empty()
            && ids.into_iter().any(|id| self.skipped.contains(&id.to_id()));
        self.report.suppressed += u64::from(is_skipped);
        is_skipped
    }

    /// Whether an item is skipped because it would write one of some elements that was erased.
    pub(super) fn skips_erased(
        &mut self,
        batch: &Batch<'_>,
        elements: impl IntoIterator<Item = ElementId>,
    ) -> bool {
        let is_skipped = self.graph.last_redaction().0 > 0
            && !batch.is_replay()
            && elements.into_iter().any(|it| self.graph.is_erased(it));
        self.report.suppressed += u64::from(is_skipped);
        is_skipped
    }
}
