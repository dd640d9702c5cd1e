//! Counts of nodes and relationships.

use std::sync::Arc;

use super::{GraphRead, Result, ends_of, id_of};
use crate::blocks::Space;
use crate::encoding::record::ElementState;
use crate::footprint::fact;
use crate::ids::{LabelId, NodeId, RelationshipId, TypeId};
use crate::kv::Family;
use crate::rows::Key;
use crate::rows::meta::{Statistic, read_integer};

impl GraphRead {
    /// The number of nodes, or of those of a label. Exact, and as cheap as one seek unless times were stated.
    pub fn count_nodes(&self, label: Option<LabelId>) -> Result<u64> {
        self.note_range(|| match label {
            Some(label) => fact::label(label),
            None => fact::starting_with(Key::from_slice(&fact::node(NodeId(0))[..1])),
        });
        if self.are_all_late() {
            let mut count = 0;
            self.late_nodes(NodeId(0), label, |_| {
                count += 1;
                true
            })?;
            return Ok(count);
        }
        let statistic = label.map_or(Statistic::Nodes, Statistic::Label);
        let counts = |state: &ElementState| match (label, state) {
            (None, ElementState::Node { .. }) => true,
            (Some(label), ElementState::Node { labels, .. }) => labels.contains(&label),
            _ => false,
        };
        let mut count = self.count(Space::Nodes, statistic, counts)?;
        for block in self.timed_blocks(Space::Nodes) {
            let absent = Vec::from_iter(
                self.absent_in(Space::Nodes, block)?
                    .into_iter()
                    .map(|node| NodeId(id_of(node))),
            );
            let mut counted = vec![true; absent.len()];
            if let Some(label) = label {
                self.as_stored().have_label(&absent, label, &mut counted)?;
            }
            count = count.saturating_sub(counted.into_iter().map(u64::from).sum());
        }
        Ok(count)
    }

    /// The number of relationships, or of those of a type. Exact, and as cheap as one seek unless times were stated.
    pub fn count_relationships(&self, type_id: Option<TypeId>) -> Result<u64> {
        self.note_range(|| fact::relationships(type_id));
        if self.are_all_late() {
            let mut count = 0;
            self.late_relationships(RelationshipId(0), type_id.as_slice(), |_| {
                count += 1;
                true
            })?;
            return Ok(count);
        }
        let statistic = type_id.map_or(Statistic::Relationships, Statistic::Type);
        let counts = |state: &ElementState| {
            ends_of(state).is_some_and(|(found, ..)| type_id.is_none_or(|wanted| wanted == found))
        };
        let mut count = self.count(Space::Relationships, statistic, counts)?;
        for block in self.timed_blocks(Space::Relationships) {
            if self
                .replica
                .blocks
                .read()
                .relationships_from(block, type_id.as_slice())
                != Some(block)
            {
                continue;
            }
            let absent = self
                .absent_in(Space::Relationships, block)?
                .into_iter()
                .map(|absent| RelationshipId(id_of(absent)));
            let mut types = self
                .as_stored()
                .types_of(&Vec::from_iter(absent))?
                .unwrap_or_default();
            types.retain(|found| type_id.is_none_or(|wanted| wanted == *found));
            count = count.saturating_sub(types.len() as u64);
        }
        Ok(count)
    }

    /// The view of its rows alone.
    fn as_stored(&self) -> Self {
        Self {
            own: None,
            moment: None,
            ..self.clone()
        }
    }

    /// A statistic with own writes and late elements, as if all other stored ones held.
    fn count(
        &self,
        space: Space,
        statistic: Statistic,
        counts: impl Fn(&ElementState) -> bool,
    ) -> Result<u64> {
        let stored = self
            .replica
            .images
            .count(statistic, self.rows, || self.stored_count(statistic))?;
        let counted = |state: Option<Arc<_>>| i64::from(state.is_some_and(|state| counts(&state)));
        let mut change = 0;
        self.each_own_or_late(space, &mut |apart| {
            change += counted(apart.seen) - counted(apart.stored)
        })?;
        Ok(stored.saturating_add_signed(change))
    }

    /// A statistic at the version as stored, without own writes.
    pub(super) fn stored_count(&self, statistic: Statistic) -> Result<u64> {
        let first = statistic.prefix();
        let end = statistic.key(self.rows.next());
        let cursor = self.replica.store.scan(Family::Meta, &first, &end, true)?;
        if cursor.valid() {
            return Ok(read_integer(cursor.value())?);
        }
        cursor.status()?;
        Ok(0)
    }
}
