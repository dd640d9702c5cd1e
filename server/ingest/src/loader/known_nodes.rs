//! Which node an id of the source names: one that the job made, or one that the graph had before.

use retrograph_graph::ids::NodeId;

use crate::change::{ID_PARTS, IdRef};
use crate::existing::ExistingSpace;
use crate::ids::IdMap;
use crate::writer::BatchError;

/// The nodes of a job by their ids.
#[derive(Default)]
pub(crate) struct KnownNodes {
    /// By the [exact form](IdRef::exact) of their ids.
    exact: IdMap,
    /// By the [written form](IdRef::written), for ids that have two forms.
    written: IdMap,
    /// The ids and written forms that several nodes have.
    ambiguous: IdMap,
}

impl KnownNodes {
    pub(super) fn is_empty(&self) -> bool {
        self.exact.is_empty()
    }

    /// The node that has just this id.
    #[inline]
    pub(super) fn get(&self, key: IdRef<'_>) -> Option<NodeId> {
        self.exact.get(key)
    }

    /// Whether a new node may not have this id.
    #[inline]
    pub(super) fn is_taken(&self, key: IdRef<'_>) -> bool {
        self.get(key).is_some()
            || (self.ambiguous.get(key).is_some() && self.written.get(key).is_none())
    }

    /// Adds a node that the job made.
    #[inline]
    pub(super) fn insert(&mut self, key: IdRef<'_>, node: NodeId) {
        self.exact.insert(key, node);
        if let Some((_, id)) = key.forms() {
            let written = IdRef { id, ..key };
            if !self.written.insert(written, node) {
                self.ambiguous.insert(written, node);
            }
        }
    }

    /// Adds a node that the graph had before. An id that several of those have names none of them.
    pub(crate) fn insert_existing(&mut self, key: IdRef<'_>, node: NodeId) {
        if self.ambiguous.get(key).is_some() {
            return;
        }
        if !self.exact.insert(key, node) && self.exact.get(key) != Some(node) {
            self.exact.remove(key);
            self.ambiguous.insert(key, node);
        }
    }

    /// Forgets a deleted node, in whichever space the id found it.
    pub(super) fn remove(&mut self, key: IdRef<'_>, node: NodeId, existing: &[ExistingSpace]) {
        self.exact.remove(key);
        for ExistingSpace { space, .. } in existing {
            let key = IdRef { space, ..key };
            if self.exact.get(key) == Some(node) {
                self.exact.remove(key);
            }
        }
    }

    /// The node of an id. An id without a space may be of any space of the graph's own nodes.
    pub(super) fn find(
        &self,
        key: IdRef<'_>,
        existing: &[ExistingSpace],
    ) -> Result<Option<NodeId>, BatchError> {
        let mut found = self.find_in_space(key)?;
        if found.is_some() || !key.space.is_empty() {
            return Ok(found);
        }
        for ExistingSpace { space, .. } in existing {
            if let Some(node) = self.find_in_space(IdRef { space, ..key })?
                && *found.get_or_insert(node) != node
            {
                return Err(BatchError::Rejected(format!(
                    "{key} is the id of several nodes; say which by a space, as in \
                     :START_ID(Person), or by \"space\" in JSON"
                )));
            }
        }
        Ok(found)
    }

    fn find_in_space(&self, key: IdRef<'_>) -> Result<Option<NodeId>, BatchError> {
        let id = key.written();
        let written = IdRef { id, ..key };
        if let Some(node) = self.get(key).or_else(|| self.get(written)) {
            return Ok(Some(node));
        }
        // One column may name a node whose id has two, but (12, 3) does not name (1, 23).
        let is_composite = key.exact().contains(ID_PARTS);
        let joined = self.written.get(written);
        if self.ambiguous.get(written).is_some() && !(is_composite && joined.is_some()) {
            return Err(BatchError::Rejected(format!(
                "{key} is the id of several nodes; refer to them by a property that is unique, or \
                 by all columns of their id"
            )));
        }
        Ok(joined.filter(|_| !is_composite))
    }
}
