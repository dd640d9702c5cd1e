//! The ids that a bulk loader has reserved for its relationships.
//!
//! The leader gives ids out under a lock, at which the processor waits for all memory that it has begun to write. So a loader takes
//! many at once, and gives back what its batch has not used.

use std::ops::Range;

use crate::error::GraphError;
use crate::ids::{RelationshipId, TypeId};
use crate::log::leadership::Leader;
use crate::store::blocks::Space;

/// So many are reserved at once. If another writer takes some behind them, those that are not used stay free for good.
const RESERVED_MAX: u64 = 128;

/// See the module.
#[derive(Default)]
pub(super) struct ReservedIds(foldhash::HashMap<TypeId, Range<u64>>);

impl ReservedIds {
    /// The id of the next relationship of a type.
    #[inline]
    pub fn next(&mut self, leader: &Leader, type_id: TypeId) -> Result<RelationshipId, GraphError> {
        match self.0.get_mut(&type_id).and_then(Iterator::next) {
            Some(id) => Ok(RelationshipId(id)),
            None => self.reserve(leader, type_id),
        }
    }

    #[cold]
    fn reserve(&mut self, leader: &Leader, type_id: TypeId) -> Result<RelationshipId, GraphError> {
        let ids = leader.allocate_run(Space::Relationships, &[type_id.0], RESERVED_MAX)?;
        self.0.insert(type_id, ids.start + 1..ids.end);
        Ok(RelationshipId(ids.start))
    }

    /// Ends all reservations.
    pub fn give_back(&mut self, leader: &Leader) {
        for (type_id, ids) in self.0.drain() {
            leader.take_back_ids(Space::Relationships, &[type_id.0], ids);
        }
    }
}
