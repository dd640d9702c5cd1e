//! What it costs to walk a part of a pattern, and how many rows that makes.

use retrograph_graph::ids::Direction;

use super::Solver;
use crate::optimize::cost;
use crate::optimize::path::shortest_predicates;
use crate::optimize::query_graph::{Length, PatternRelationship};
use crate::plan::expression::{LabelToken, Slot};
use crate::rules::{Edition, Rule};

/// A walk between known nodes begins at the right one if the left one has so many times as many trails.
const TURNING_GAIN_MIN: f64 = 2.0;

/// Lists are taken to come from main memory if so many rows ask for those of so many nodes, in no order.
const SCATTERED_ROWS_MIN: f64 = 10_000.0;
const SCATTERED_NODES_MIN: f64 = 100_000.0;

impl Solver<'_> {
    fn labels_of(&self, slot: Slot) -> &[LabelToken] {
        let mut nodes = self.graph.nodes.iter().chain(&self.graph.earlier_nodes);
        let node = nodes.find(|node| node.slot == slot && !node.labels.is_empty());
        node.map_or(&[], |node| &node.labels)
    }

    /// Whether a label with this share of the ends of a part is estimated apart from the usual ends of the type.
    fn is_rare_end(&self, part: &PatternRelationship, share: f64) -> bool {
        share < cost::LABEL_KEEPS_MIN
            && part.length == Length::One
            && self.setting.schema.edition() >= Edition::Clauses
    }

    /// Among how many nodes a bound node is that a part of the pattern leads to.
    fn candidates_for(&self, part: &PatternRelationship, to: Slot) -> f64 {
        let schema = self.setting.schema;
        let mut labels = self
            .labels_of(to)
            .iter()
            .filter(|_| schema.edition() >= Edition::Clauses);
        match labels.find(|label| self.is_rare_end(part, self.end_keeps(part, to, label))) {
            Some(label) => {
                cost::nodes_with(schema, label).max(1.0) / self.label_keeps(part, to, label)
            }
            None => cost::end_nodes(schema, &part.types, starts_at(part, to)),
        }
    }

    /// What it costs to wait for the lists of the nodes in a slot.
    fn fetch_cost(&self, part: &PatternRelationship, from: Slot) -> f64 {
        let schema = self.setting.schema;
        let is_scattered = schema.edition() >= Edition::Clauses
            && self.rows >= SCATTERED_ROWS_MIN
            && !self.ordered.contains(&from)
            && self
                .labels_of(from)
                .iter()
                .all(|label| cost::nodes_with(schema, label) >= SCATTERED_NODES_MIN)
            && cost::end_nodes(schema, &part.types, starts_at(part, from)) >= SCATTERED_NODES_MIN;
        if is_scattered {
            self.rows * cost::SCATTERED_COST
        } else {
            0.0
        }
    }

    /// How many rows one row becomes when it walks a part of the pattern from a node to one not yet bound. The nodes
    /// with a label may have more relationships of a type than others.
    fn fan_out(&self, part: &PatternRelationship, from: Slot) -> f64 {
        let schema = self.setting.schema;
        let labels = self.labels_of(from);
        if part.length != Length::One || labels.is_empty() {
            return match &part.program {
                Some(program) => cost::program_fan_out(program, schema, from != part.left),
                None => cost::fan_out(schema, &part.types, starts_at(part, from), part.length),
            };
        }
        let ways = if part.direction.is_some() { 1.0 } else { 2.0 };
        let of_all = ways * cost::relationships(schema, &part.types) / cost::nodes(schema);
        let more = labels.iter().map(|label| {
            let of_nodes = cost::label_keeps(schema, label);
            match of_nodes > 0.0 {
                true => self.end_keeps(part, from, label) / of_nodes,
                false => 1.0,
            }
        });
        of_all * more.fold(1.0, f64::max)
    }

    /// The part of the nodes that are reached in this place which have a label.
    pub(super) fn label_keeps(
        &self,
        part: &PatternRelationship,
        slot: Slot,
        label: &LabelToken,
    ) -> f64 {
        let mut keeps = self.end_keeps(part, slot, label);
        if self.is_rare_end(part, keeps) {
            // The relationships with a rare label at one end are taken to be those with a rare label at the other.
            let others = self.labels_of(other_end(part, slot)).iter();
            let shares = others.map(|label| self.end_keeps(part, other_end(part, slot), label));
            keeps = (keeps / shares.fold(1.0, f64::min).max(f64::MIN_POSITIVE)).min(1.0);
        }
        keeps.max(cost::LABEL_KEEPS_MIN)
    }

    /// The part of the relationships of a part of the pattern that have a node with a label in this place.
    fn end_keeps(&self, part: &PatternRelationship, slot: Slot, label: &LabelToken) -> f64 {
        let schema = self.setting.schema;
        match part.length {
            Length::One | Length::Variable { .. } => {
                cost::end_keeps(schema, &part.types, starts_at(part, slot), label)
            }
            _ => cost::label_keeps(schema, label),
        }
    }

    /// What the labels and predicates that walking a part of the pattern makes ready would keep.
    fn keeps_after(&self, part: &PatternRelationship, to: Slot) -> f64 {
        let mut keeps = 1.0;
        for node in self.graph.nodes.iter().filter(|node| node.slot == to) {
            for label in &node.labels {
                keeps *= self.label_keeps(part, to, label);
            }
        }
        let mut bound = self.bound.clone();
        bound.extend([to, part.slot]);
        for (place, predicate) in self.graph.predicates.iter().enumerate() {
            if !self.placed[place] && predicate.reads.is_subset(&bound) {
                keeps *= cost::keeps(&predicate.expression);
            }
        }
        keeps
    }

    /// The rows a walk touches plus those it leaves.
    pub(super) fn walk_cost(&self, part: &PatternRelationship, to: Slot) -> f64 {
        let touched = self.rows * self.fan_out(part, other_end(part, to));
        touched + touched * self.keeps_after(part, to)
    }

    /// What it costs to find the relationships between a node and those that are bound, once it is bound, too.
    pub(super) fn connecting(&self, node: Slot) -> f64 {
        let parts = self.graph.relationships.iter().zip(&self.found);
        let between = parts.filter(|(part, found)| {
            let ends = [part.left, part.right];
            !**found && ends.contains(&node) && ends.iter().any(|end| self.is_bound(*end))
        });
        let cost = between.map(|(part, _)| self.search_cost(part, node));
        cost.fold(1.0, f64::max)
    }

    /// What it costs to look from one node for another: one relationship is looked up, a trail has to be searched for. The
    /// distances to its end guide that search, so it costs by the side that has fewer.
    fn search_cost(&self, part: &PatternRelationship, from: Slot) -> f64 {
        let fan_out = |end| self.fan_out(part, end);
        match part.length {
            Length::One => 1.0,
            Length::Variable { .. } => 1.0 + fan_out(part.left).min(fan_out(part.right)) / 2.0,
            _ => 1.0 + fan_out(from) / 2.0,
        }
    }

    /// Whether a walk between two known nodes begins at the right one, as up a tree. Conditions on its trails may end these
    /// early only in the direction in which it is written.
    pub(super) fn is_searched_backwards(&self, part: &PatternRelationship) -> bool {
        let has_conditions = || {
            let own = shortest_predicates::variables(self.graph, part);
            self.open_on(&own).next().is_some()
        };
        matches!(part.length, Length::Variable { .. })
            && self.setting.weighs(Rule::JoinOrder)
            && self.fan_out(part, part.left) > TURNING_GAIN_MIN * self.fan_out(part, part.right)
            && !has_conditions()
    }

    pub(super) fn estimate_walk(&mut self, part: &PatternRelationship, from: Slot, into: bool) {
        if part.is_bound || matches!(part.length, Length::Shortest { .. }) {
            self.cost += self.rows;
            return;
        }
        let fan_out = self.fan_out(part, from);
        self.cost += self.fetch_cost(part, from);
        if into {
            self.cost += self.rows * self.search_cost(part, from);
            let others = self.candidates_for(part, other_end(part, from));
            self.rows *= (fan_out / others).min(fan_out);
        } else {
            self.rows *= fan_out;
            self.cost += self.rows;
        }
    }
}

/// Whether the relationships of a part of a pattern start at one of its nodes; none if they may go either way.
fn starts_at(part: &PatternRelationship, node: Slot) -> Option<bool> {
    let direction = part.direction?;
    Some((direction == Direction::Outgoing) == (node == part.left))
}

fn other_end(part: &PatternRelationship, node: Slot) -> Slot {
    if node == part.left {
        part.right
    } else {
        part.left
    }
}
