//! The scan that finds the shape of a view. It counts by the numbers of labels, types and keys, which get their names at the end.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use retrograph_graph::ids::{KeyId, LabelId, NodeId, TypeId};
use retrograph_graph::value::Value;
use retrograph_graph::{ReadCatalog, ScanCursor};

use super::{Group, Shape, type_of};
use crate::base::error::QueryError;
use crate::functions::CallContext;

/// How many elements are read at a time.
const BATCH: usize = 1024;

/// How many elements of a kind are looked at before sampling begins.
const LOOKED_AT_MIN: u64 = 1_000;

/// About what a type between two sets of labels takes, with their names.
const BETWEEN_BYTES: usize = 200;

/// A [`Group`] by the numbers of its keys.
#[derive(Default)]
struct Counted {
    elements: u64,
    properties: BTreeMap<KeyId, (u64, BTreeSet<&'static str>)>,
}

impl Counted {
    /// Counts one more element; whether its properties are to be looked at.
    fn count(&mut self, step: u64) -> bool {
        self.elements += 1;
        self.elements <= LOOKED_AT_MIN
            || step <= self.elements && self.elements.is_multiple_of(step)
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

/// The nodes of a view by their sets of labels, which are numbered.
#[derive(Default)]
struct Nodes {
    sets: Vec<(Vec<LabelId>, Counted)>,
    /// The first of each run of nodes that have the same set. Runs are long, as a block of ids is given to one set.
    runs: Vec<(NodeId, usize)>,
}

impl Nodes {
    /// Looks at them all, and at the properties of each `step`-th.
    fn of(context: &CallContext<'_>, step: u64) -> Result<Self, QueryError> {
        let (mut nodes, mut numbers, read) = (Self::default(), BTreeMap::new(), context.read);
        let (mut cursor, mut found) = (ScanCursor::default(), Vec::new());
        while !cursor.is_done() {
            (context.check)(size_of_val(&nodes.runs[..]))?;
            read.scan_nodes(&mut cursor, BATCH, &mut found)?;
            for id in found.drain(..) {
                let labels = read.labels_of(id)?.unwrap_or_default();
                let set = match nodes.runs.last() {
                    Some((_, set)) if nodes.sets[*set].0 == labels => *set,
                    _ => {
                        let set = *numbers.entry(labels).or_insert_with_key(|labels| {
                            nodes.sets.push((labels.clone(), Counted::default()));
                            nodes.sets.len() - 1
                        });
                        nodes.runs.push((id, set));
                        set
                    }
                };
                let group = &mut nodes.sets[set].1;
                if group.count(step)
                    && let Some(node) = read.node(id)?
                {
                    group.add(node.properties()?);
                }
            }
        }
        Ok(nodes)
    }

    fn set_of(&self, node: NodeId) -> Option<usize> {
        let begun = self.runs.partition_point(|(first, _)| *first <= node);
        Some(self.runs[..begun].last()?.1)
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

fn names_of(labels: &[LabelId], catalog: &ReadCatalog) -> Vec<Arc<str>> {
    let mut names = Vec::from_iter(labels.iter().filter_map(|label| catalog.label_name(*label)));
    names.sort();
    names
}

impl Shape {
    /// Looks at the nodes of a view, and at the properties of each `step`-th.
    pub(super) fn of_nodes(context: &CallContext<'_>, step: u64) -> Result<Self, QueryError> {
        Ok(Nodes::of(context, step)?.named(&context.read.catalog()))
    }

    /// The same with its relationships.
    pub(super) fn of(context: &CallContext<'_>, step: u64) -> Result<Self, QueryError> {
        let (read, catalog) = (context.read, context.read.catalog());
        let nodes = Nodes::of(context, step)?;
        let mut groups: BTreeMap<TypeId, Counted> = BTreeMap::new();
        let mut between: BTreeMap<_, u64> = BTreeMap::new();
        let (mut cursor, mut found) = (ScanCursor::default(), Vec::new());
        while !cursor.is_done() {
            (context.check)(between.len() * BETWEEN_BYTES)?;
            read.scan_relationships(&[], &mut cursor, BATCH, &mut found)?;
            for of_type in found.chunk_by(|left, right| left.1 == right.1) {
                let group = groups.entry(of_type[0].1).or_default();
                for (id, ..) in of_type {
                    if group.count(step)
                        && let Some(relationship) = read.relationship(*id)?
                    {
                        group.add(relationship.properties()?);
                    }
                }
            }
            let kinds = found
                .drain(..)
                .map(|(_, type_id, start, end)| (nodes.set_of(start), type_id, nodes.set_of(end)));
            for alike in Vec::from_iter(kinds).chunk_by(PartialEq::eq) {
                *between.entry(alike[0]).or_default() += alike.len() as u64;
            }
        }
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
