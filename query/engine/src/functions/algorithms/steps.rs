//! The steps that searches for paths take, read from the view node by node.

use std::cmp::Ordering;

use retrograph_algorithms::shortest::{Side, Source, Step};
use retrograph_algorithms::{Orientation, Watch};
use retrograph_graph::column::Column;
use retrograph_graph::ids::{Direction, KeyId, NodeId, RelationshipId, TypeId};
use retrograph_graph::value::Value;
use retrograph_graph::{Condition, Filter, ScanCursor};

use super::guard::Guard;
use super::part::{BATCH, Part};
use crate::base::error::QueryError;

/// The steps of a node are read in about the time in which the weights of so many relationships are compared.
const COMPARED_PER_NODE: u64 = 256;

/// See the module.
pub(super) struct Steps<'s> {
    pub(super) part: Part<'s>,
    pub(super) orientation: Orientation,
    pub(super) guard: Guard<'s>,
}

impl Watch for Steps<'_> {
    type Error = QueryError;

    fn work(&mut self, steps: usize) -> Result<(), QueryError> {
        self.guard.work(steps)
    }

    fn hold(&mut self, bytes: usize) -> Result<(), QueryError> {
        self.guard.hold(bytes)
    }
}

impl Source for Steps<'_> {
    fn steps(&mut self, node: u64, side: Side, out: &mut Vec<Step>) -> Result<(), QueryError> {
        let directions: &[Direction] = match (self.orientation, side) {
            (Orientation::Both, _) => &[Direction::Outgoing, Direction::Incoming],
            (Orientation::Along, Side::Start) | (Orientation::Against, Side::End) => {
                &[Direction::Outgoing]
            }
            _ => &[Direction::Incoming],
        };
        self.read_steps(NodeId(node), directions, out)?;
        // Relationships are in the order of their starts. That decides between paths of one weight, alike in every release.
        out.sort_by_key(|step| if step.is_along { node } else { step.to });
        Ok(())
    }

    fn too_many(&self) -> QueryError {
        self.part.settings.too_many()
    }
}

impl Steps<'_> {
    /// The node that is given as an argument.
    pub(super) fn node(&self, what: &str, value: &Value) -> Result<u64, QueryError> {
        let Value::Node(node) = value else {
            return Err(self.part.settings.wrong(what, "a node", value));
        };
        match self.part.read.node_exists(node.id)? && self.part.has(&[node.id])? == [true] {
            true => Ok(node.id.0),
            false => Err(self.part.settings.outside(what)),
        }
    }

    fn read_steps(
        &self,
        node: NodeId,
        directions: &[Direction],
        out: &mut Vec<Step>,
    ) -> Result<(), QueryError> {
        out.clear();
        let (part, Some(types)) = (&self.part, &self.part.types) else {
            return Ok(());
        };
        for direction in directions {
            let (is_along, weight) = (*direction == Direction::Outgoing, part.default_weight);
            part.read
                .expand(node, Some(*direction), types, |to, id, _| {
                    out.push(Step {
                        to: to.0,
                        relationship: id.0,
                        is_along,
                        weight,
                    });
                })?;
        }
        if part.labels.is_some() {
            let nodes: Vec<_> = out.iter().map(|step| NodeId(step.to)).collect();
            let mut belongs = part.has(&nodes)?.into_iter();
            out.retain(|_| belongs.next() == Some(true));
        }
        let ids: Vec<_> = out
            .iter()
            .map(|step| RelationshipId(step.relationship))
            .collect();
        part.weigh(&ids, out.iter_mut().map(|step| &mut step.weight))
    }

    /// Fails if the part has a weight below 0. A search that ends before it comes to one might give a path that is not the lightest.
    pub(super) fn check_weights(&mut self) -> Result<(), QueryError> {
        let (Some((key, _)), Some(types)) = (self.part.weight, self.part.types.clone()) else {
            return Ok(());
        };
        if !self.has_few_nodes(&types)? && !self.is_any_negative(&types, key)? {
            return Ok(());
        }
        let mut steps = Vec::new();
        for node in self.part.nodes(&mut self.guard)? {
            self.read_steps(node, &[Direction::Outgoing], &mut steps)?;
            self.guard.work(1 + steps.len())?;
        }
        Ok(())
    }

    /// Whether the steps of all its nodes are read sooner than the weights of some types.
    fn has_few_nodes(&self, types: &[TypeId]) -> Result<bool, QueryError> {
        let (read, Some(labels)) = (self.part.read, &self.part.labels) else {
            return Ok(false);
        };
        let nodes: u64 = labels
            .iter()
            .map(|label| read.count_nodes(Some(*label)))
            .sum::<Result<_, _>>()?;
        let relationships: u64 = match types {
            [] => read.count_relationships(None)?,
            _ => types
                .iter()
                .map(|of| read.count_relationships(Some(*of)))
                .sum::<Result<_, _>>()?,
        };
        Ok(nodes * COMPARED_PER_NODE < relationships)
    }

    /// Whether a relationship of some types has a property below 0, whatever its ends.
    fn is_any_negative(&mut self, types: &[TypeId], key: KeyId) -> Result<bool, QueryError> {
        let negative = Condition {
            key,
            side: Ordering::Less,
            or_equal: false,
            value: Value::Int(0),
        };
        let (read, filter) = (self.part.read, [Filter::One(negative.clone())]);
        let (mut cursor, mut is_found) = (ScanCursor::default(), false);
        while !cursor.is_done() && !is_found {
            is_found = match read.select_relationships(types, &filter, &mut cursor) {
                Some(selection) => selection.count() > 0,
                None => {
                    let (mut ids, mut column) = (Vec::new(), Column::default());
                    read.visit_relationships(types, &mut cursor, BATCH, |(id, ..)| ids.push(id))?;
                    read.relationship_properties(&ids, key, &mut column)?;
                    (0..ids.len()).any(|row| negative.holds(&column.get(row)))
                }
            };
            self.guard.work(BATCH)?;
        }
        Ok(is_found)
    }
}
