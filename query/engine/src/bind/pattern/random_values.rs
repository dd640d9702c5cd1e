//! Random values by which the elements of a pattern are sought, as in `(n:Person {id: toInteger(rand() * 1000)})`.
//!
//! A seek and the condition that judges what it finds would each draw their own. So the value is drawn before the pattern, once for each row.

use retrograph_graph::Target;

use crate::bind::Binder;
use crate::optimize::index_selection::is_id_of;
use crate::optimize::query_graph::QueryGraph;
use crate::plan::expression::{Comparison, Expression, KeyToken, Slot};
use crate::plan::slots::{Earlier, expression_reads};

impl Binder<'_> {
    /// Gives each such value a slot.
    pub(super) fn draw_sought_values(&mut self, graph: &mut QueryGraph, earlier: Earlier) {
        for place in 0..graph.predicates.len() {
            let predicate = &graph.predicates[place];
            if !predicate.draws {
                continue;
            }
            let (mut expression, in_where) = (predicate.expression.clone(), predicate.in_where);
            let is_sought = |of: &Expression, value: &Expression| {
                expression_reads(value)
                    .iter()
                    .all(|slot| earlier.contains(slot))
                    && self.can_be_sought(of, graph)
            };
            let value = match &mut expression {
                Expression::Compare(Comparison::Equal, value, of)
                | Expression::Compare(Comparison::Equal, of, value)
                | Expression::In(of, value)
                    if is_sought(of, value) =>
                {
                    value
                }
                _ => continue,
            };
            let slot = self.nameless_slot();
            let value = std::mem::replace(&mut **value, Expression::Slot(slot));
            graph.drawn.push((slot, value));
            graph.predicates[place] = graph.predicate(expression, in_where);
        }
    }

    /// Whether an expression is the id of an element of a pattern, or a property of it that is in an index.
    fn can_be_sought(&self, of: &Expression, graph: &QueryGraph) -> bool {
        let nodes = graph.nodes.iter().map(|node| {
            let labels = node.labels.iter().filter_map(|label| label.id);
            (node.slot, Vec::from_iter(labels.map(Target::Label)))
        });
        let relationships = graph.relationships.iter().map(|part| {
            let types = part.types.iter().filter_map(|name| name.id);
            (part.slot, Vec::from_iter(types.map(Target::Type)))
        });
        nodes
            .chain(relationships)
            .any(|(slot, targets): (Slot, _)| {
                let is_indexed = |key| targets.iter().any(|target| self.is_indexed(*target, key));
                is_id_of(of, slot) || of.key_of(slot).is_some_and(is_indexed)
            })
    }

    fn is_indexed(&self, target: Target, key: &KeyToken) -> bool {
        key.id.is_some_and(|key| {
            matches!(target, Target::Label(label) if self.schema.index(label, key).is_some())
                || self
                    .schema
                    .rows(target)
                    .iter()
                    .any(|rows| rows.keys.contains(&key))
        })
    }
}
