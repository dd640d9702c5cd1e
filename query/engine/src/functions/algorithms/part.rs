//! The part of a view that the settings of an algorithm name, and its weights.

use retrograph_algorithms::Watch;
use retrograph_graph::column::Column;
use retrograph_graph::ids::{KeyId, LabelId, NodeId, RelationshipId, TypeId};
use retrograph_graph::value::Value;
use retrograph_graph::{GraphRead, ScanCursor};

use super::guard::Guard;
use super::settings::Settings;
use crate::base::error::{QueryError, RuntimeError};

/// Elements read at once.
pub(super) const BATCH: usize = 4096;

/// Nodes, and relationships between them. Names that the view does not know match nothing.
pub(super) struct Part<'p> {
    pub(super) read: &'p GraphRead,
    pub(super) settings: &'p Settings<'p>,
    /// Its nodes have one of these, if they are given.
    pub(super) labels: Option<Vec<LabelId>>,
    /// The types as the store takes them, where none stands for all; `None` if it has no relationship.
    pub(super) types: Option<Vec<TypeId>>,
    /// The property with the weights, and its name.
    pub(super) weight: Option<(KeyId, &'p str)>,
    pub(super) default_weight: f64,
}

impl<'p> Part<'p> {
    pub(super) fn new(read: &'p GraphRead, settings: &'p Settings<'p>) -> Result<Self, QueryError> {
        let catalog = read.catalog();
        let labels = settings.names("labels")?;
        let types = settings.names("types")?.map_or(Some(Vec::new()), |names| {
            let types: Vec<_> = names
                .iter()
                .filter_map(|name| catalog.relationship_type(name))
                .collect();
            (!types.is_empty()).then_some(types)
        });
        Ok(Self {
            read,
            settings,
            labels: labels.map(|names| {
                names
                    .iter()
                    .filter_map(|name| catalog.label(name))
                    .collect()
            }),
            types,
            weight: settings
                .name("weight")?
                .and_then(|name| Some((catalog.key(name)?, name))),
            default_weight: settings.number("defaultWeight", 1.0, (0.0, f64::MAX))?,
        })
    }

    /// Its nodes, ascending.
    pub(super) fn nodes(&self, guard: &mut Guard<'_>) -> Result<Vec<NodeId>, QueryError> {
        let (read, mut nodes) = (self.read, Vec::new());
        let scans = match &self.labels {
            None => vec![None],
            Some(labels) => labels.iter().copied().map(Some).collect(),
        };
        let mut held = 0;
        for label in &scans {
            let mut cursor = ScanCursor::default();
            loop {
                let before = nodes.len();
                match label {
                    None => read.scan_nodes(&mut cursor, BATCH, &mut nodes)?,
                    Some(label) => read.scan_label(*label, &mut cursor, BATCH, &mut nodes)?,
                }
                guard.work(1 + nodes.len() - before)?;
                let bytes = nodes.capacity() * size_of::<NodeId>();
                guard.keep(bytes - held)?;
                held = bytes;
                if cursor.is_done() {
                    break;
                }
            }
        }
        if scans.len() > 1 {
            nodes.sort_unstable();
            nodes.dedup();
        }
        Ok(nodes)
    }

    /// For each of some nodes that exist, whether it belongs to the part.
    pub(super) fn has(&self, nodes: &[NodeId]) -> Result<Vec<bool>, QueryError> {
        let mut belongs = vec![self.labels.is_none(); nodes.len()];
        for label in self.labels.iter().flatten() {
            let mut has = vec![true; nodes.len()];
            self.read.have_label(nodes, *label, &mut has)?;
            belongs
                .iter_mut()
                .zip(has)
                .for_each(|(belongs, has)| *belongs |= has);
        }
        Ok(belongs)
    }

    /// Reads the weights of some relationships; one without the property keeps the weight it has.
    pub(super) fn weigh<'w>(
        &self,
        ids: &[RelationshipId],
        weights: impl Iterator<Item = &'w mut f64>,
    ) -> Result<(), QueryError> {
        let Some((key, name)) = self.weight else {
            return Ok(());
        };
        let (procedure, mut column) = (self.settings.procedure(), Column::default());
        self.read.relationship_properties(ids, key, &mut column)?;
        for (row, (id, weight)) in ids.iter().zip(weights).enumerate() {
            *weight = match column.get(row) {
                Value::Null => continue,
                Value::Int(weight) => weight as f64,
                Value::Float(weight) => weight,
                other => {
                    return Err(RuntimeError::type_error(format!(
                        "{procedure}() takes numbers as weights, but `{name}` of relationship {id} is {}",
                        other.type_name()
                    ))
                    .into());
                }
            };
            if !weight.is_finite() || *weight < 0.0 {
                return Err(RuntimeError::argument(format!(
                    "{procedure}() takes weights from 0, but `{name}` of relationship {id} is {weight}"
                ))
                .into());
            }
        }
        Ok(())
    }
}
