//! The nodes at which a pattern may begin.

use retrograph_graph::ids::{ElementId, NodeId};
use retrograph_graph::value::Value;

use super::{Period, Search};
use crate::base::error::QueryError;
use crate::exec::context::Context;
use crate::exec::expressions::eval;
use crate::exec::operators::scan::relationships::relationship_id;
use crate::exec::operators::scan::{known, node_id};
use crate::plan::time_range::{Sought, SoughtBy, VersionsNode};

impl Search<'_, '_, '_, '_> {
    /// All that may match a node of the pattern within a period, ascending.
    pub(super) fn candidates(
        &mut self,
        node: &VersionsNode,
        sought: Option<&Sought>,
        period: Period,
        context: &mut Context<'_>,
    ) -> Result<Vec<NodeId>, QueryError> {
        let mut nodes = self.stored_candidates(node, sought, period, context)?;
        if self.sees_own_writes() {
            nodes.extend(self.read.own_nodes());
            nodes.sort_unstable();
            nodes.dedup();
        }
        Ok(nodes)
    }

    fn stored_candidates(
        &mut self,
        node: &VersionsNode,
        sought: Option<&Sought>,
        period: Period,
        context: &mut Context<'_>,
    ) -> Result<Vec<NodeId>, QueryError> {
        if let Some(sought) = sought
            && let Some(nodes) = self.seek(sought, period, context)?
        {
            return Ok(nodes);
        }
        if let Some(nodes) = self.narrowing.nodes(node.slot) {
            return Ok(nodes);
        }
        match node.labels.first().map(|label| context.label(label)) {
            Some(None) => Ok(Vec::new()),
            Some(label) => {
                let nodes = self.read.nodes_since(self.first, label)?;
                self.look(nodes.len(), context)?;
                Ok(self.narrowing.nodes(node.slot).unwrap_or(nodes))
            }
            // To list all nodes takes a pass over their rows, which may be spared.
            None => {
                self.look(self.read.node_ids_granted(), context)?;
                self.narrowing
                    .nodes(node.slot)
                    .map_or_else(|| Ok(self.read.nodes_since(self.first, None)?), Ok)
            }
        }
    }

    /// None if the index is gone, or the value is wrong: that fails where a node is tested.
    fn seek(
        &self,
        sought: &Sought,
        period: Period,
        context: &mut Context<'_>,
    ) -> Result<Option<Vec<NodeId>>, QueryError> {
        context.move_probe(self.moment(period))?;
        let value = known(eval(&sought.value, &self.known, context))?.map(|value| value.get(0));
        let values = match (&value, sought.is_list) {
            (Some(Value::Null), _) => return Ok(Some(Vec::new())),
            (Some(Value::List(values)), true) => &values[..],
            (Some(value), false) => std::slice::from_ref(value),
            _ => return Ok(None),
        };
        let elements = match sought.by {
            SoughtBy::Index(index) => {
                self.read
                    .equal_since(self.first, index, values, &mut || context.tick(1))?
            }
            SoughtBy::Id => Some(values.iter().filter_map(node_id).map(Into::into).collect()),
            SoughtBy::Relationship => Some(
                values
                    .iter()
                    .filter_map(relationship_id)
                    .map(Into::into)
                    .collect(),
            ),
        };
        let Some(elements) = elements else {
            return Ok(None);
        };
        let mut nodes = Vec::new();
        for element in elements {
            match element {
                ElementId::Node(node) => nodes.push(node),
                ElementId::Relationship(id) => {
                    context.tick(1)?;
                    if let Some((_, start, end)) = self.read.ends_ever(id)? {
                        nodes.extend([start, end]);
                    }
                }
            }
        }
        nodes.sort_unstable();
        nodes.dedup();
        Ok(Some(nodes))
    }
}
