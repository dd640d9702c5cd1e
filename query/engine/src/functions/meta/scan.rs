//! The scan that finds the shape of a view. It counts by the numbers of labels, types and keys, which get their names at the end.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use retrograph_graph::ids::{KeyId, LabelId, NodeId, TypeId};
use retrograph_graph::value::Value;
use retrograph_graph::{GraphRead, ReadCatalog, ScanCursor};

use super::{Group, Shape, type_of};
use crate::base::error::QueryError;
use crate::functions::CallContext;

/// How many elements are read at a time.
const BATCH: usize = 1024;

/// How many elements of a kind are looked at before sampling begins.
const LOOKED_AT_MIN: u64 = 1_000;

/// Of so many nodes at most the labels are remembered.
const REMEMBERED_MAX: u64 = 1 << 17;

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
        self.elements <= LOOKED_AT_MIN || self.elements.is_multiple_of(step)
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

/// Numbers for the sets of labels that the ends of relationships have.
struct LabelSets {
    numbers: BTreeMap<Vec<LabelId>, u32>,
    /// By the last digits of an id, the node that was asked about last, and its number.
    remembered: Vec<Option<(NodeId, u32)>>,
}

impl LabelSets {
    fn of(&mut self, node: NodeId, read: &GraphRead) -> Result<u32, QueryError> {
        let place = node.0 as usize % self.remembered.len();
        if let Some((_, number)) = self.remembered[place].filter(|(known, _)| *known == node) {
            return Ok(number);
        }
        let (labels, next) = (
            read.labels_of(node)?.unwrap_or_default(),
            self.numbers.len() as u32,
        );
        let number = *self.numbers.entry(labels).or_insert(next);
        self.remembered[place] = Some((node, number));
        Ok(number)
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
        let (read, catalog) = (context.read, context.read.catalog());
        let mut groups: BTreeMap<Vec<LabelId>, Counted> = BTreeMap::new();
        let (mut cursor, mut found) = (ScanCursor::default(), Vec::new());
        while !cursor.is_done() {
            (context.check)(0)?;
            read.scan_nodes(&mut cursor, BATCH, &mut found)?;
            for id in found.drain(..) {
                if let Some(node) = read.node(id)? {
                    let group = groups.entry(node.labels()).or_default();
                    if group.count(step) {
                        group.add(node.properties()?);
                    }
                }
            }
        }
        let nodes = groups
            .into_iter()
            .map(|(labels, group)| (names_of(&labels, &catalog), group.named(&catalog)));
        Ok(Self {
            nodes: nodes.collect(),
            ..Self::default()
        })
    }

    /// The same with its relationships.
    pub(super) fn of(context: &CallContext<'_>, step: u64) -> Result<Self, QueryError> {
        let (read, catalog) = (context.read, context.read.catalog());
        let mut shape = Self::of_nodes(context, step)?;
        let mut sets = LabelSets {
            numbers: BTreeMap::new(),
            remembered: vec![None; read.node_ids_end().clamp(1, REMEMBERED_MAX) as usize],
        };
        let mut groups: BTreeMap<TypeId, Counted> = BTreeMap::new();
        let mut between: BTreeMap<(u32, TypeId, u32), u64> = BTreeMap::new();
        let (mut cursor, mut found) = (ScanCursor::default(), Vec::new());
        while !cursor.is_done() {
            (context.check)(0)?;
            read.scan_relationships(&[], &mut cursor, BATCH, &mut found)?;
            for (id, type_id, start, end) in found.drain(..) {
                let group = groups.entry(type_id).or_default();
                if group.count(step)
                    && let Some(relationship) = read.relationship(id)?
                {
                    group.add(relationship.properties()?);
                }
                let key = (sets.of(start, read)?, type_id, sets.of(end, read)?);
                *between.entry(key).or_default() += 1;
            }
        }
        let name = |type_id| catalog.type_name(type_id).unwrap_or_default();
        let sets = sets
            .numbers
            .iter()
            .map(|(labels, number)| (*number, names_of(labels, &catalog)));
        let sets = BTreeMap::from_iter(sets);
        for (type_id, group) in groups {
            shape
                .relationships
                .insert(name(type_id), group.named(&catalog));
        }
        for ((start, type_id, end), count) in between {
            let key = (sets[&start].clone(), name(type_id), sets[&end].clone());
            shape.between.insert(key, count);
        }
        Ok(shape)
    }
}
