//! Relationships of a node.

mod degrees;
pub(crate) mod end_labels;
pub mod expansion;

use std::ops::ControlFlow;

use smallvec::SmallVec;

use super::scan::membership::Among;
use super::valid_time::adjacency_set;
use super::{RawRead, Result};
use crate::error::GraphError;
use crate::ids::{Direction, NodeId, RelationshipId, TypeId, Version};
use crate::store::blocks::{BLOCK_IDS, Space};
use crate::store::kv::Family;
use crate::store::rows::closed::SetRange;
use crate::store::rows::{
    AdjacencyKey, Key, adjacency_prefix, adjacency_type_prefix, prefix_end, read_from,
};
use crate::store::versioned_read::closed_types;
use crate::transaction::footprint::{IdFact, fact};
use crate::transaction::overlay::Seen;

/// Is given type, neighbour and relationship.
type Visit<'v> = &'v mut dyn FnMut(TypeId, NodeId, RelationshipId);

/// Relationships of a node that are yet to be judged.
#[derive(Default)]
struct Listed {
    ids: SmallVec<RelationshipId, 32>,
    ends: SmallVec<(TypeId, NodeId), 32>,
}

impl Listed {
    fn push(&mut self, type_id: TypeId, neighbour: NodeId, id: RelationshipId) {
        self.ids.push(id);
        self.ends.push((type_id, neighbour));
    }

    /// Visits those that are taken; all if that is not said.
    fn visit(&self, taken: Option<Vec<bool>>, f: Visit<'_>) {
        for (at, (id, (type_id, neighbour))) in self.ids.iter().zip(&self.ends).enumerate() {
            if taken.as_ref().is_none_or(|taken| taken[at]) {
                f(*type_id, *neighbour, *id);
            }
        }
    }
}

impl RawRead {
    /// Calls `f` with neighbour, relationship and type for each relationship of a node, in order
    /// of type, neighbour and relationship. Without a direction both count, and a relationship of
    /// the node with itself once. Without types all count.
    pub fn expand(
        &self,
        node: NodeId,
        direction: Option<Direction>,
        types: &[TypeId],
        f: impl FnMut(NodeId, RelationshipId, TypeId),
    ) -> Result<()> {
        self.expand_with(node, direction, types, None, f)
    }

    /// As [`expand`](RawRead::expand), for relationships with one other node only.
    pub fn expand_into(
        &self,
        node: NodeId,
        direction: Option<Direction>,
        types: &[TypeId],
        other: NodeId,
        f: impl FnMut(NodeId, RelationshipId, TypeId),
    ) -> Result<()> {
        self.expand_with(node, direction, types, Some(other), f)
    }

    /// For each of some nodes, whether [`expand_into`](RawRead::expand_into) would find a relationship. None unless pages tell that
    /// alone, and no read has to be noted.
    #[must_use]
    pub fn are_neighbours(
        &self,
        node: NodeId,
        direction: Option<Direction>,
        types: &[TypeId],
        others: &[NodeId],
    ) -> Option<Vec<bool>> {
        if self.notes_reads()
            || self.written_in(Space::Relationships).is_some()
            || !self.hides_none_of(types)
        {
            return None;
        }
        let mut found = vec![false; others.len()];
        for direction in direction
            .as_ref()
            .map_or(&Direction::ALL[..], std::slice::from_ref)
        {
            let dated = self.page_cache().adjacency(node, *direction, self.rows)?;
            dated
                .page
                .mark_neighbours(node.0 % BLOCK_IDS, types, others, &mut found)?;
        }
        Some(found)
    }

    fn expand_with(
        &self,
        node: NodeId,
        direction: Option<Direction>,
        types: &[TypeId],
        other: Option<NodeId>,
        mut f: impl FnMut(NodeId, RelationshipId, TypeId),
    ) -> Result<()> {
        let is_plain = |direction| {
            self.hides_none_of(types) && !self.has_created_at(node, direction, types, other)
        };
        // A page gives one direction in order, so nothing need be collected and sorted.
        if let Some(direction) = direction
            && is_plain(direction)
            && let Some(page) = self
                .replica
                .page_cache
                .adjacency(node, direction, self.rows)
        {
            self.note_adjacency(node, direction, types, other);
            let (local, version) = (node.0 % BLOCK_IDS, self.rows.0);
            page.page
                .visit(local, types, other, version, |type_id, neighbour, id| {
                    f(neighbour, id, type_id);
                });
            return Ok(());
        }
        let mut found = SmallVec::<(TypeId, NodeId, RelationshipId), 32>::new();
        if direction.is_none()
            && Direction::ALL.into_iter().all(is_plain)
            && let [Some(first), Some(second)] = Direction::ALL.map(|direction| {
                self.replica
                    .page_cache
                    .adjacency(node, direction, self.rows)
            })
        {
            for direction in Direction::ALL {
                self.note_adjacency(node, direction, types, other);
            }
            let (local, version) = (node.0 % BLOCK_IDS, self.rows.0);
            first
                .page
                .visit(local, types, other, version, |type_id, neighbour, id| {
                    found.push((type_id, neighbour, id))
                });
            let mut found = found.iter().peekable();
            second
                .page
                .visit(local, types, other, version, |type_id, neighbour, id| {
                    while let Some(&(type_id, neighbour, id)) =
                        found.next_if(|row| **row < (type_id, neighbour, id))
                    {
                        f(neighbour, id, type_id);
                    }
                    // A loop is in both.
                    if neighbour != node {
                        f(neighbour, id, type_id);
                    }
                });
            found.for_each(|&(type_id, neighbour, id)| f(neighbour, id, type_id));
            return Ok(());
        }
        let directions: &[Direction] = match &direction {
            Some(direction) => std::slice::from_ref(direction),
            None => &Direction::ALL,
        };
        for direction in directions {
            self.adjacency(
                node,
                *direction,
                types,
                other,
                &mut |type_id, neighbour, id| {
                    found.push((type_id, neighbour, id));
                },
            )?;
        }
        // Each direction comes in order as a rule, and this sort merges such runs.
        found.sort();
        found.dedup();
        for (type_id, neighbour, id) in found {
            f(neighbour, id, type_id);
        }
        Ok(())
    }

    /// Whether every stored relationship of some types counts, of all if none is given, and no other does but those that the transaction has created.
    #[inline]
    pub(crate) fn hides_none_of(&self, types: &[TypeId]) -> bool {
        // Earlier rows may have one that the transaction takes for new.
        let own = self.written_in(Space::Relationships);
        self.are_without_times(Among::Relationships(types))
            && own.is_none_or(|own| {
                self.rows == self.version && own.with(|overlay, _| !overlay.hides_relationships)
            })
    }

    /// Whether the view may see such a relationship that its transaction has created.
    #[inline]
    pub(crate) fn has_created_at(
        &self,
        node: NodeId,
        direction: Direction,
        types: &[TypeId],
        other: Option<NodeId>,
    ) -> bool {
        let own = self.written_in(Space::Relationships);
        own.is_some_and(|own| {
            own.with(|overlay, _| {
                overlay
                    .adjacency(node, direction, types, other)
                    .next()
                    .is_some()
            })
        })
    }

    /// Notes that the adjacency of a node was read.
    pub(crate) fn note_adjacency(
        &self,
        node: NodeId,
        direction: Direction,
        types: &[TypeId],
        other: Option<NodeId>,
    ) {
        if !self.notes_reads() {
            return;
        }
        let Some(other) = other.filter(|_| !types.is_empty()) else {
            return self.note_lists(&[node], direction, types);
        };
        for type_id in types {
            self.note_range(|| {
                let mut start = fact::adjacency(&adjacency_type_prefix(node, direction, *type_id));
                start.extend_from_slice_copy(&other.0.to_be_bytes());
                fact::starting_with(start)
            });
        }
    }

    /// The same for all of it, of some nodes.
    #[inline]
    pub(crate) fn note_lists(&self, nodes: &[NodeId], direction: Direction, types: &[TypeId]) {
        self.note(|footprint| {
            let each = types.iter().copied().map(Some);
            for type_id in each.chain(types.is_empty().then_some(None)) {
                footprint.ids(
                    IdFact::Adjacency(direction, type_id),
                    nodes.iter().map(|node| node.0),
                );
            }
        });
    }

    /// Visits the adjacency of a node in one direction, in no particular order.
    pub(super) fn adjacency(
        &self,
        node: NodeId,
        direction: Direction,
        types: &[TypeId],
        other: Option<NodeId>,
        f: Visit<'_>,
    ) -> Result<()> {
        self.note_adjacency(node, direction, types, other);
        if self.hides_none_of(types) {
            self.stored_adjacency(node, direction, types, other, f)?;
        } else {
            // A stored relationship whose times the transaction has changed comes with its own.
            let mut own = Vec::new();
            self.own_adjacency(node, direction, types, other, &mut |_, _, id| own.push(id));
            own.sort_unstable();
            let mut listed = Listed::default();
            let mut push = |type_id, neighbour, id| {
                if own.binary_search(&id).is_err() {
                    listed.push(type_id, neighbour, id);
                }
            };
            self.stored_adjacency(node, direction, types, other, &mut push)?;
            listed.visit(
                self.are_scanned(Space::Relationships, &listed.ids, |_| true)?,
                f,
            );
        }
        self.own_adjacency(node, direction, types, other, f);
        self.backdated_adjacency(node, direction, types, other, f)
    }

    /// Visits those that are stored, from their page or from rows.
    fn stored_adjacency(
        &self,
        node: NodeId,
        direction: Direction,
        types: &[TypeId],
        other: Option<NodeId>,
        f: Visit<'_>,
    ) -> Result<()> {
        if self.rows == Version(0) {
            return Ok(());
        }
        let mut visit = |type_id, neighbour, id| {
            if other.is_none_or(|other| other == neighbour) {
                f(type_id, neighbour, id);
            }
        };
        if let Some(found) = self
            .replica
            .page_cache
            .adjacency(node, direction, self.rows)
        {
            let local = node.0 % BLOCK_IDS;
            found.page.visit(local, types, other, self.rows.0, visit);
        } else if types.is_empty() {
            let all = adjacency_prefix(node, direction);
            self.adjacency_of_all_types(&all, other, &mut visit)?;
        } else {
            for (at, type_id) in types.iter().enumerate() {
                if !types[..at].contains(type_id) {
                    let prefix = adjacency_type_prefix(node, direction, *type_id);
                    self.adjacency_of_type(*type_id, prefix, other, &mut visit)?;
                }
            }
        }
        Ok(())
    }

    /// Visits those that the transaction has created.
    pub(super) fn own_adjacency(
        &self,
        node: NodeId,
        direction: Direction,
        types: &[TypeId],
        other: Option<NodeId>,
        f: Visit<'_>,
    ) {
        if let Some(own) = self.written_in(Space::Relationships) {
            own.with(|overlay, below| {
                for row in overlay.adjacency(node, direction, types, other) {
                    if let Seen::Own(state) = overlay.see(row.relationship.into(), below)
                        && let Some(Some(_)) = self.own_state(own, state)
                    {
                        f(row.type_id, row.neighbour, row.relationship);
                    }
                }
            });
        }
    }

    /// Visits the relationships of a node that were told of later.
    fn backdated_adjacency(
        &self,
        node: NodeId,
        direction: Direction,
        types: &[TypeId],
        other: Option<NodeId>,
        f: Visit<'_>,
    ) -> Result<()> {
        let Some(newer) = self.newer(Space::Relationships) else {
            return Ok(());
        };
        // Of a type of which nothing has ended at the node, the newer view has all that there were.
        let (mut ended, mut listed) = (Vec::new(), Listed::default());
        if (self.ended_lists()?).is_none_or(|ended| ended.has_list(node, Some(direction))) {
            let list = adjacency_prefix(node, direction);
            closed_types(&newer.stored(), &list, Version(0), |type_id| {
                let type_id = TypeId(type_id);
                ended.extend((types.is_empty() || types.contains(&type_id)).then_some(type_id));
                Ok(())
            })?;
        }
        newer.stored_adjacency(
            node,
            direction,
            types,
            other,
            &mut |type_id, neighbour, id| {
                if !ended.contains(&type_id) {
                    listed.push(type_id, neighbour, id);
                }
            },
        )?;
        listed.visit(Some(self.are_backdated_and_hold(&listed.ids)?), f);
        let lower = other.map(|other| other.0.to_be_bytes());
        let upper = lower.map(|lower| prefix_end(&lower));
        for type_id in &ended {
            let bounds = (
                lower.as_ref().map_or(&[][..], <[u8; 8]>::as_slice),
                upper.as_deref(),
            );
            let read = |rest: &[u8]| {
                let (neighbour, id) = read_neighbour(rest)?;
                Ok((id.into(), (neighbour, id)))
            };
            let set = adjacency_set(node, direction, *type_id);
            for (neighbour, id) in self.backdated_rows(&set, bounds, read)? {
                f(*type_id, neighbour, id);
            }
        }
        Ok(())
    }

    fn adjacency_of_type(
        &self,
        type_id: TypeId,
        prefix: Key,
        other: Option<NodeId>,
        visit: &mut impl FnMut(TypeId, NodeId, RelationshipId),
    ) -> Result<()> {
        let set = SetRange::new(Family::Adjacency, prefix);
        let lower = other.map(|other| other.0.to_be_bytes());
        let upper = lower.map(|lower| prefix_end(&lower));
        self.stored().scan_set(
            &set,
            lower.as_ref().map_or(&[], <[u8; 8]>::as_slice),
            upper.as_deref(),
            &mut |rest| {
                let (neighbour, id) = read_neighbour(rest)?;
                visit(type_id, neighbour, id);
                Ok(ControlFlow::Continue(()))
            },
        )
    }

    fn adjacency_of_all_types(
        &self,
        prefix: &Key,
        other: Option<NodeId>,
        visit: &mut impl FnMut(TypeId, NodeId, RelationshipId),
    ) -> Result<()> {
        let stored = self.stored();
        let end = prefix_end(prefix);
        let mut current = stored.store.scan(Family::Adjacency, prefix, &end, false)?;
        // Types of which something has ended are read with their closed rows.
        let mut ended = Vec::new();
        if stored.is_past() {
            closed_types(&stored, prefix, stored.version, |type_id| {
                ended.push(TypeId(type_id));
                Ok(())
            })?;
        }
        while current.valid() {
            let row = AdjacencyKey::read(current.key())?;
            if !ended.contains(&row.type_id) && read_from(current.value())? <= self.rows {
                visit(row.type_id, row.neighbour, row.relationship);
            }
            current.next();
        }
        current.status()?;
        drop(current);
        for type_id in ended {
            let mut prefix = prefix.clone();
            prefix.extend_from_slice_copy(&type_id.0.to_be_bytes());
            self.adjacency_of_type(type_id, prefix, other, visit)?;
        }
        Ok(())
    }
}

fn read_neighbour(rest: &[u8]) -> Result<(NodeId, RelationshipId)> {
    match (rest.first_chunk::<8>(), rest.last_chunk::<8>()) {
        (Some(neighbour), Some(id)) if rest.len() == 16 => Ok((
            NodeId(u64::from_be_bytes(*neighbour)),
            RelationshipId(u64::from_be_bytes(*id)),
        )),
        _ => Err(GraphError::corrupt(
            "adjacency row",
            "its key has a wrong length",
        )),
    }
}
