//! The scan that finds the shape of a view. It counts by the numbers of labels, types and keys, which get their names at the end.
//!
//! A block whose elements are all of one kind is counted as a whole; the others are read one by one.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use retrograph_graph::ids::{Direction, KeyId, LabelId, NodeId, RelationshipId, TypeId};
use retrograph_graph::value::Value;
use retrograph_graph::{BLOCK_IDS, GraphRead, ReadCatalog, ScanCursor, Selection};

use super::{Group, Shape, type_of};
use crate::base::error::QueryError;
use crate::functions::CallContext;
use crate::functions::procedures::in_use;

/// How many elements are read at a time.
const BATCH: usize = BLOCK_IDS as usize;

/// How many elements of a kind are looked at before sampling begins.
const LOOKED_AT_MIN: u64 = 1_000;

/// About what a type between two sets of labels takes, with their names.
const BETWEEN_BYTES: usize = 200;

/// The set of labels of the start of a relationship, its type, and the set of its end.
type Kind = (Option<usize>, TypeId, Option<usize>);

/// A [`Group`] by the numbers of its keys.
#[derive(Default)]
struct Counted {
    elements: u64,
    properties: BTreeMap<KeyId, (u64, BTreeSet<&'static str>)>,
}

impl Counted {
    /// Counts more elements. Gives the places among them of those whose properties are to be looked at.
    fn count(&mut self, more: usize, step: Option<u64>) -> Vec<usize> {
        let numbers = self.elements + 1..self.elements + 1 + more as u64;
        self.elements += more as u64;
        let Some(step) = step else {
            return Vec::new();
        };
        let sampled = numbers.start.max(LOOKED_AT_MIN + 1);
        let first = numbers.start..sampled.min(numbers.end);
        let later = (sampled.next_multiple_of(step)..numbers.end).step_by(step as usize);
        let place = |number| (number - numbers.start) as usize;
        first.chain(later).map(place).collect()
    }

    fn add(&mut self, properties: Vec<(KeyId, Value)>) {
        for (key, value) in properties {
            let (count, types) = self.properties.entry(key).or_default();
            *count += 1;
            types.insert(type_of(&value));
        }
    }

    fn named(self, catalog: &ReadCatalog) -> Group {
        let named = |(key, found)| (catalog.key_name(key).unwrap_or_default(), found);
        Group {
            elements: self.elements,
            properties: self.properties.into_iter().map(named).collect(),
        }
    }
}

/// How many nodes of each block have which label.
struct LabelCounts(BTreeMap<u64, BTreeMap<LabelId, usize>>);

impl LabelCounts {
    fn of(context: &CallContext<'_>) -> Result<Self, QueryError> {
        let (read, mut found) = (context.read, Vec::new());
        let mut blocks: BTreeMap<u64, BTreeMap<LabelId, usize>> = BTreeMap::new();
        for (label, _) in in_use::labels(read)? {
            let mut add = |block, count| {
                *blocks.entry(block).or_default().entry(label).or_default() += count;
            };
            let mut cursor = ScanCursor::default();
            while !cursor.is_done() {
                (context.check)(0)?;
                if let Some(nodes) = read.select_label(label, &[], &mut cursor) {
                    add(nodes.block(), nodes.count());
                    continue;
                }
                found.clear();
                read.scan_label(label, &mut cursor, BATCH, &mut found)?;
                for nodes in found.chunk_by(|one, next| one.0 / BLOCK_IDS == next.0 / BLOCK_IDS) {
                    add(nodes[0].0 / BLOCK_IDS, nodes.len());
                }
            }
        }
        Ok(Self(blocks))
    }

    /// The labels of all nodes of a block, ascending, if each has the same.
    fn shared_by(&self, nodes: &Selection) -> Option<Vec<LabelId>> {
        let (labels, all) = (self.0.get(&nodes.block()), nodes.count());
        let labels = labels
            .into_iter()
            .flatten()
            .filter(|(_, count)| **count > 0);
        labels
            .map(|(label, count)| (*count == all).then_some(*label))
            .collect()
    }
}

/// The nodes of a view by their sets of labels, which are numbered.
#[derive(Default)]
struct Nodes {
    sets: Vec<(Vec<LabelId>, Counted)>,
    numbers: BTreeMap<Vec<LabelId>, usize>,
    /// The first of each run of nodes that have the same set. Runs are long, as a block of ids is given to one set.
    runs: Vec<(NodeId, usize)>,
}

impl Nodes {
    /// Looks at them all, and at the properties of each `step`-th.
    fn of(context: &CallContext<'_>, step: Option<u64>) -> Result<Self, QueryError> {
        let (mut nodes, counts) = (Self::default(), LabelCounts::of(context)?);
        let (read, mut cursor, mut found) = (context.read, ScanCursor::default(), Vec::new());
        while !cursor.is_done() {
            (context.check)(size_of_val(&nodes.runs[..]))?;
            found.clear();
            let (first, mut shared) = (cursor.next_id(), None);
            match read.select_label(None, &[], &mut cursor) {
                Some(block) => {
                    block.nodes(&mut found);
                    // The counts say nothing of the rest of a block.
                    let is_whole = first <= block.block() * BLOCK_IDS;
                    shared = counts.shared_by(&block).filter(|_| is_whole);
                }
                None => read.scan_nodes(&mut cursor, BATCH, &mut found)?,
            }
            if let Some(labels) = shared {
                nodes.add(read, labels, &found, step)?;
                continue;
            }
            for id in &found {
                nodes.add(read, read.labels_of(*id)?.unwrap_or_default(), &[*id], step)?;
            }
        }
        Ok(nodes)
    }

    /// Counts the next nodes, which have the same labels.
    fn add(
        &mut self,
        read: &GraphRead,
        labels: Vec<LabelId>,
        ids: &[NodeId],
        step: Option<u64>,
    ) -> Result<(), QueryError> {
        let set = match (self.runs.last(), ids.first()) {
            (_, None) => return Ok(()),
            (Some((_, set)), _) if self.sets[*set].0 == labels => *set,
            (_, Some(first)) => {
                let set = *self.numbers.entry(labels).or_insert_with_key(|labels| {
                    self.sets.push((labels.clone(), Counted::default()));
                    self.sets.len() - 1
                });
                self.runs.push((*first, set));
                set
            }
        };
        let group = &mut self.sets[set].1;
        for place in group.count(ids.len(), step) {
            if let Some(node) = read.node(ids[place])? {
                group.add(node.properties()?);
            }
        }
        Ok(())
    }

    fn runs_up_to(&self, node: NodeId) -> &[(NodeId, usize)] {
        &self.runs[..self.runs.partition_point(|(first, _)| *first <= node)]
    }

    fn set_of(&self, node: NodeId) -> Option<usize> {
        Some(self.runs_up_to(node).last()?.1)
    }

    /// What all relationships of a block are, if that is known at a glance.
    fn kind_of(&self, relationships: &Selection) -> Option<Kind> {
        let [start, end] = Direction::ALL.map(|direction| {
            let (least, most) = relationships.bounds(direction)?;
            let (first, set) = self.runs_up_to(most).last()?;
            (*first <= least).then_some(*set)
        });
        Some((Some(start?), relationships.only_type()?, Some(end?)))
    }

    fn named(self, catalog: &ReadCatalog) -> Shape {
        let sets = self.sets.into_iter();
        Shape {
            nodes: sets
                .map(|(labels, group)| (names_of(&labels, catalog), group.named(catalog)))
                .collect(),
            ..Shape::default()
        }
    }
}

/// The relationships of a view by their types, and by what they lie between.
#[derive(Default)]
struct Relationships {
    groups: BTreeMap<TypeId, Counted>,
    between: BTreeMap<Kind, u64>,
}

impl Relationships {
    /// Looks at them all, and at the properties of each `step`-th.
    fn of(context: &CallContext<'_>, nodes: &Nodes, step: Option<u64>) -> Result<Self, QueryError> {
        let (mut all, read) = (Self::default(), context.read);
        let (mut cursor, mut found, mut ids) = (ScanCursor::default(), Vec::new(), Vec::new());
        while !cursor.is_done() {
            (context.check)(all.between.len() * BETWEEN_BYTES)?;
            let mut behind = cursor.clone();
            if let Some(block) = read.select_relationships(&[], &[], &mut behind)
                && let Some(kind) = nodes.kind_of(&block)
            {
                let places = all.count(kind, block.count(), step);
                ids.clear();
                block.relationships(places.last().map_or(0, |last| last + 1), &mut ids, None);
                all.look_at(read, kind.1, places.into_iter().map(|place| ids[place]))?;
                cursor = behind;
                continue;
            }
            found.clear();
            read.scan_relationships(&[], &mut cursor, BATCH, &mut found)?;
            let kinds = found.iter().map(|(id, type_id, start, end)| {
                ((nodes.set_of(*start), *type_id, nodes.set_of(*end)), *id)
            });
            for alike in Vec::from_iter(kinds).chunk_by(|one, next| one.0 == next.0) {
                let kind = alike[0].0;
                let places = all.count(kind, alike.len(), step);
                all.look_at(read, kind.1, places.into_iter().map(|place| alike[place].1))?;
            }
        }
        Ok(all)
    }

    /// As [`Counted::count`].
    fn count(&mut self, kind: Kind, more: usize, step: Option<u64>) -> Vec<usize> {
        if more == 0 {
            return Vec::new();
        }
        *self.between.entry(kind).or_default() += more as u64;
        self.groups.entry(kind.1).or_default().count(more, step)
    }

    fn look_at(
        &mut self,
        read: &GraphRead,
        type_id: TypeId,
        ids: impl Iterator<Item = RelationshipId>,
    ) -> Result<(), QueryError> {
        for id in ids {
            if let Some(relationship) = read.relationship(id)? {
                let group = self.groups.entry(type_id).or_default();
                group.add(relationship.properties()?);
            }
        }
        Ok(())
    }
}

fn names_of(labels: &[LabelId], catalog: &ReadCatalog) -> Vec<Arc<str>> {
    let mut names = Vec::from_iter(labels.iter().filter_map(|label| catalog.label_name(*label)));
    names.sort();
    names
}

impl Shape {
    /// Looks at the nodes of a view, and at the properties of each `step`-th.
    pub(super) fn of_nodes(context: &CallContext<'_>, step: u64) -> Result<Self, QueryError> {
        Ok(Nodes::of(context, Some(step))?.named(&context.read.catalog()))
    }

    /// The same with its relationships. Without a step it looks at no properties.
    pub(super) fn of(context: &CallContext<'_>, step: Option<u64>) -> Result<Self, QueryError> {
        let catalog = context.read.catalog();
        let nodes = Nodes::of(context, step)?;
        let Relationships { groups, between } = Relationships::of(context, &nodes, step)?;
        let name = |type_id| catalog.type_name(type_id).unwrap_or_default();
        let sets = Vec::from_iter(
            nodes
                .sets
                .iter()
                .map(|(labels, _)| names_of(labels, &catalog)),
        );
        let labels = |set: Option<usize>| set.map(|set| sets[set].clone()).unwrap_or_default();
        let mut shape = nodes.named(&catalog);
        for (type_id, group) in groups {
            shape
                .relationships
                .insert(name(type_id), group.named(&catalog));
        }
        for ((start, type_id, end), count) in between {
            let key = (labels(start), name(type_id), labels(end));
            shape.between.insert(key, count);
        }
        Ok(shape)
    }
}
