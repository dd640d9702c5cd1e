//! What was there at any time between two versions: where only one is given, the later one is that of the view.
//!
//! The answers are candidates, each once: who asks goes through their versions ([`RawRead::lives`]) to see when what
//! he looks for was so. They are those of the graph: a transaction's own writes belong to no version.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use crate::ids::{Direction, ElementId, LabelId, NodeId, RelationshipId, TypeId, Version};
use crate::log::replica::Replica;
use crate::page_cache::arrays::mask::Mask;
use crate::read::elements::Source;
use crate::read::{RawRead, Result};
use crate::store::blocks::BLOCK_IDS;
use crate::store::encoding::record::{ElementState, RecordRef};
use crate::store::kv::Family;
use crate::store::rows::closed::SetRange;
use crate::store::rows::{
    AdjacencyKey, adjacency_prefix, adjacency_type_prefix, label_prefix, prefix_end,
    read_trailing_node,
};
use crate::store::versioned_read::closed_types;
use crate::valid_time::timeline::TIMELINE_KEY;

/// One version of an element.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Life<T> {
    /// The version of the graph that made it so.
    pub from: Version,
    /// The first version of the graph in which it is no longer so.
    pub to: Option<Version>,
    /// What was asked of it.
    pub state: T,
}

impl Replica {
    /// The versions of an element that were in force within a range, in their order, with what `read` makes of each record.
    pub(crate) fn lives<T>(
        &self,
        element: ElementId,
        versions: RangeInclusive<Version>,
        read: impl Fn(&RecordRef<'_>) -> Result<T>,
    ) -> Result<Vec<Life<T>>> {
        let versions = self.kept(versions);
        if let Some(lives) = self.page_cache.lives(element, &versions, &read)? {
            return Ok(lives);
        }
        let mut lives = Vec::new();
        self.stored(*versions.end())
            .lives(element, *versions.start(), &mut |record, to| {
                lives.push(Life {
                    from: record.from(),
                    to,
                    state: read(record)?,
                });
                Ok(())
            })?;
        Ok(lives)
    }

    /// A range without what lies before the horizon, but for its last version.
    fn kept(&self, versions: RangeInclusive<Version>) -> RangeInclusive<Version> {
        let (first, last) = versions.into_inner();
        first.max(self.horizon()).min(last)..=last
    }
}

impl RawRead {
    /// The versions of an element that were in force within a range, in their order, and whether it is there in each, with all of some labels.
    /// One that holds at no time is a deletion, and has a record only to say so of the past.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn lives(
        &self,
        element: ElementId,
        versions: RangeInclusive<Version>,
        labels: &[LabelId],
    ) -> Result<Vec<Life<bool>>> {
        self.note_history();
        self.replica.lives(element, versions, |record| {
            Ok(labels.iter().all(|label| record.has_label(*label))
                && (record.property_bytes(TIMELINE_KEY)?.is_none()
                    || !record.state()?.at_any_time().is_empty()))
        })
    }

    /// The last record up to the view in which an element holds at any time.
    pub(crate) fn last_source(&self, element: ElementId) -> Result<Option<Source>> {
        let source = |record: &RecordRef<'_>| Ok(Source::Record(record.to_owned()));
        let mut last = self.version;
        while last > Version(0) {
            // This is the version of the deletion if there is no record, and else that of the record.
            let record = self.replica.record(element, last, source)?;
            if record.as_ref().is_some_and(Source::ever_holds) {
                return Ok(record);
            }
            match self.last_change(element, last)? {
                Some(change) => last = Version(change.0 - 1),
                None => break,
            }
        }
        Ok(None)
    }

    /// Whether a version of an element that was in force at some time since `first` says when it holds.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn has_times_since(&self, element: ElementId, first: Version) -> Result<bool> {
        let mut has_times = false;
        if self.replica.stated.get().is_some() {
            self.stored().lives(element, first, &mut |record, _| {
                has_times |= record.property_bytes(TIMELINE_KEY)?.is_some();
                Ok(())
            })?;
        }
        Ok(has_times)
    }

    /// The nodes that were there at some time since `first`, ascending. With a label, those that had it, and maybe some others.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn nodes_since(&self, first: Version, label: Option<LabelId>) -> Result<Vec<NodeId>> {
        let mut nodes = Vec::new();
        if let Some(label) = label {
            for (block, mask) in self.label_since(first, label)? {
                let id = |local: usize| NodeId(block * BLOCK_IDS + local as u64);
                mask.extend(usize::MAX, id, &mut nodes);
            }
            return Ok(nodes);
        }
        let like = NodeId(0).into();
        self.stored().elements_since(like, first, &mut |element| {
            if let ElementId::Node(node) = element {
                nodes.push(node);
            }
            Ok(())
        })?;
        nodes.sort_unstable();
        nodes.dedup();
        Ok(nodes)
    }

    /// The same of a label, by blocks.
    pub(super) fn label_since(
        &self,
        first: Version,
        label: LabelId,
    ) -> Result<BTreeMap<u64, Mask>> {
        if let Some(blocks) = self
            .page_cache()
            .label_within(label, &self.paged_since(first))
        {
            return Ok(blocks);
        }
        let set = SetRange::new(Family::Index, label_prefix(label));
        let mut blocks = BTreeMap::<u64, Mask>::new();
        self.stored()
            .set_since(first, &set, &[], None, &mut |rest| {
                let NodeId(id) = read_trailing_node(rest)?;
                let mask = blocks.entry(id / BLOCK_IDS).or_default();
                mask.set((id % BLOCK_IDS) as usize, true);
                Ok(())
            })?;
        Ok(blocks)
    }

    /// The versions from `first` to that of the rows which pages are asked for. Version 0 has neither elements nor pages.
    pub(super) fn paged_since(&self, first: Version) -> RangeInclusive<Version> {
        let first = *self.replica.kept(first..=self.rows).start();
        first.max(Version(1))..=self.rows
    }

    /// The relationships that were there at some time since `first`, ascending.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn relationships_since(&self, first: Version) -> Result<Vec<RelationshipId>> {
        let mut relationships = Vec::new();
        let like = RelationshipId(0).into();
        self.stored().elements_since(like, first, &mut |element| {
            if let ElementId::Relationship(relationship) = element {
                relationships.push(relationship);
            }
            Ok(())
        })?;
        relationships.sort_unstable();
        relationships.dedup();
        Ok(relationships)
    }

    /// The type and the ends of a relationship that was there once.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn ends_ever(&self, id: RelationshipId) -> Result<Option<(TypeId, NodeId, NodeId)>> {
        let ends =
            |record: &RecordRef<'_>| Ok(record.ends().filter(|_| record.from() <= self.rows));
        let latest = self
            .replica
            .record(id.into(), self.replica.latest(), ends)?;
        let mut found = latest.flatten();
        if found.is_some() {
            return Ok(found);
        }
        self.stored()
            .lives(id.into(), Version(0), &mut |record, _| {
                if let ElementState::Relationship {
                    type_id,
                    start,
                    end,
                    ..
                } = record.state()?
                {
                    found = Some((type_id, start, end));
                }
                Ok(())
            })?;
        Ok(found)
    }

    /// The relationships of a node that were there at some time of a range, with the node at their other end;
    /// directions and types as in [`expand`](RawRead::expand).
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn expand_within(
        &self,
        versions: RangeInclusive<Version>,
        node: NodeId,
        direction: Option<Direction>,
        types: &[TypeId],
    ) -> Result<Vec<(RelationshipId, NodeId)>> {
        let (versions, mut found) = (self.replica.kept(versions), Vec::new());
        for &direction in direction
            .as_ref()
            .map_or(&Direction::ALL[..], std::slice::from_ref)
        {
            if self.page_cache().expand_within(
                node,
                direction,
                types,
                &versions,
                |neighbour, id| found.push((id, neighbour)),
            ) {
                continue;
            }
            let all;
            let types = match types {
                [] => {
                    all = self.types_since(*versions.start(), node, direction)?;
                    &all
                }
                types => types,
            };
            for type_id in types {
                let prefix = adjacency_type_prefix(node, direction, *type_id);
                let set = SetRange::new(Family::Adjacency, prefix);
                self.replica.stored(*versions.end()).set_since(
                    *versions.start(),
                    &set,
                    &[],
                    None,
                    &mut |rest| {
                        let row = AdjacencyKey::read(&set.current_key(rest))?;
                        found.push((row.relationship, row.neighbour));
                        Ok(())
                    },
                )?;
            }
        }
        found.sort_unstable();
        found.dedup();
        Ok(found)
    }

    /// The types of all relationships that a node has had in a direction since a version, and maybe some others.
    fn types_since(
        &self,
        first: Version,
        node: NodeId,
        direction: Direction,
    ) -> Result<Vec<TypeId>> {
        let prefix = adjacency_prefix(node, direction);
        let stored = self.stored();
        let mut types = Vec::new();
        let end = prefix_end(&prefix);
        let mut current = stored.store.scan(Family::Adjacency, &prefix, &end, false)?;
        while current.valid() {
            let type_id = AdjacencyKey::read(current.key())?.type_id;
            types.push(type_id);
            current.seek(&prefix_end(&adjacency_type_prefix(
                node, direction, type_id,
            )));
        }
        current.status()?;
        closed_types(&stored, &prefix, first, |type_id| {
            types.push(TypeId(type_id));
            Ok(())
        })?;
        types.sort_unstable();
        types.dedup();
        Ok(types)
    }
}
