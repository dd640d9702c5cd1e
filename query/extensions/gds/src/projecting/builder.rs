//! A projection from rows, which name nodes in any order and more than once.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use retrograph_engine::QueryError;
use retrograph_engine::functions::Guard;
use retrograph_graph::ids::NodeId;
use retrograph_graph::value::Value;

use crate::config::{as_number, names};
use crate::projection::{ALL, Name, Projection, Relationships};
use crate::refused;

/// About what a node takes while the projection is built.
const NODE_BYTES: usize = 48;

/// Until it is finished, nodes are numbered in the order in which they come.
pub(super) struct Builder<'c> {
    watcher: Guard<'c>,
    numbers: HashMap<NodeId, u32>,
    labels: BTreeMap<Name, Vec<u32>>,
    properties: BTreeMap<Name, Vec<(u32, Value)>>,
    relationships: BTreeMap<Name, Relationships>,
}

/// A node property as a projection holds it.
pub(super) fn node_value(name: &str, value: Value) -> Result<Value, QueryError> {
    match &value {
        Value::Null | Value::Int(_) | Value::Float(_) | Value::Vector(_) => Ok(value),
        Value::List(items) if items.iter().all(|item| as_number(item).is_some()) => Ok(value),
        _ => Err(refused(format!(
            "a projection holds only numbers and lists of numbers, but `{name}` has another value"
        ))),
    }
}

/// A relationship property as a projection holds it.
pub(super) fn relationship_value(
    name: &str,
    value: &Value,
    default: f64,
) -> Result<f64, QueryError> {
    match value {
        Value::Null => Ok(default),
        value => as_number(value).ok_or_else(|| refused(format!("the relationships of a projection hold only numbers, but `{name}` has another value"))),
    }
}

impl<'c> Builder<'c> {
    pub fn new(watcher: Guard<'c>) -> Self {
        Self {
            watcher,
            numbers: HashMap::new(),
            labels: BTreeMap::new(),
            properties: BTreeMap::new(),
            relationships: BTreeMap::new(),
        }
    }

    pub fn number(&self, id: NodeId) -> Option<u32> {
        self.numbers.get(&id).copied()
    }

    /// Adds a node. The labels and properties of its first row count.
    pub fn node(
        &mut self,
        id: NodeId,
        labels: &Value,
        properties: impl Iterator<Item = (Name, Value)>,
    ) -> Result<u32, QueryError> {
        if let Some(number) = self.number(id) {
            return Ok(number);
        }
        let number = u32::try_from(self.numbers.len() + 1)
            .map_err(|_| refused("a projection has fewer than 2³² nodes"))?
            - 1;
        self.numbers.insert(id, number);
        let labels = names(labels)
            .ok_or_else(|| refused("the labels of a node are a string or a list of strings"))?;
        let mut bytes = NODE_BYTES + 4 * labels.len();
        for label in labels
            .iter()
            .cloned()
            .chain(labels.is_empty().then(|| ALL.into()))
        {
            self.labels.entry(label).or_default().push(number);
        }
        for (name, value) in properties {
            bytes += 2 * size_of::<Value>() + value.heap_bytes();
            let value = node_value(&name, value)?;
            self.properties
                .entry(name)
                .or_default()
                .push((number, value));
        }
        self.watcher.keep(bytes)?;
        Ok(number)
    }

    pub fn relationship(
        &mut self,
        ends: [u32; 2],
        type_name: &Value,
        properties: impl Iterator<Item = (Name, Value)>,
    ) -> Result<(), QueryError> {
        let type_name = match type_name {
            Value::Null => ALL.into(),
            Value::String(name) => name.clone(),
            _ => return Err(refused("the type of a relationship is a string")),
        };
        let set = self.relationships.entry(type_name).or_default();
        for (name, value) in properties {
            let value = relationship_value(&name, &value, f64::NAN)?;
            let values = set.properties.entry(name).or_default();
            values.resize(set.ends.len(), f64::NAN);
            values.push(value);
        }
        set.ends.push(ends);
        self.watcher.keep(16 * (1 + set.properties.len()))
    }

    pub fn finish(
        mut self,
        is_undirected: impl Fn(&str) -> bool,
    ) -> Result<Projection, QueryError> {
        let mut nodes = Vec::from_iter(self.numbers);
        self.watcher
            .keep(nodes.len() * (self.labels.len() + size_of::<Value>() * self.properties.len()))?;
        nodes.sort_unstable();
        let mut places = vec![0; nodes.len()];
        nodes
            .iter()
            .zip(0..)
            .for_each(|((_, number), place)| places[*number as usize] = place);
        fn spread<T: Clone + Default>(
            places: &[u32],
            values: impl IntoIterator<Item = (u32, T)>,
        ) -> Arc<[T]> {
            let mut all = vec![T::default(); places.len()];
            values
                .into_iter()
                .for_each(|(number, value)| all[places[number as usize] as usize] = value);
            all.into()
        }
        let relationships = self.relationships.into_iter().map(|(name, mut set)| {
            set.ends
                .iter_mut()
                .flatten()
                .for_each(|node| *node = places[*node as usize]);
            set.properties
                .values_mut()
                .for_each(|values| values.resize(set.ends.len(), f64::NAN));
            set.is_undirected = is_undirected(&name);
            (name, Arc::new(set))
        });
        Ok(Projection {
            nodes: nodes.iter().map(|(id, _)| *id).collect(),
            labels: self
                .labels
                .into_iter()
                .map(|(name, nodes)| {
                    (
                        name,
                        spread(&places, nodes.into_iter().map(|node| (node, true))),
                    )
                })
                .collect(),
            properties: self
                .properties
                .into_iter()
                .map(|(name, values)| (name, spread(&places, values)))
                .collect(),
            relationships: relationships.collect(),
            ..Projection::default()
        })
    }
}
