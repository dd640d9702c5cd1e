//! Nodes that are found by a pattern in a condition: `MATCH (m:Movie) WHERE (m)<-[:ACTED_IN]-(:Actor {id: $id})` begins at the actor.
//!
//! Such a condition has been planned for a node that is known. Its pattern is read back from these steps, and solved again without.

use retrograph_graph::value::Value;

use super::{Move, RUN_COST, Setting, Solver, enumeration, may_share};
use crate::optimize::cost;
use crate::optimize::index_selection::Access;
use crate::optimize::query_graph::{Length, PatternNode, PatternRelationship, QueryGraph};
use crate::plan::expression::{Comparison, Expression, Slot, SubqueryResult};
use crate::plan::operator::{Each, Operator, Pipeline, Seek, Step, Walk};
use crate::plan::purity::{is_movable, is_movable_test};

/// Through more relationships there may be far more matches than nodes, where the condition stops at the first of each.
const RELATIONSHIPS_MAX: usize = 2;

impl Solver<'_> {
    /// Finds a node, of which there are so many at most, by the pattern that the predicate at a place demands.
    pub(super) fn by_pattern(&self, node: &PatternNode, most: f64, place: usize) -> Option<Access> {
        let mut graph = pattern_of(&self.graph.predicates[place].expression)?;
        let own = graph.nodes.iter_mut().find(|own| own.slot == node.slot)?;
        own.labels.retain(|label| !node.labels.contains(label));
        own.labels.extend(node.labels.iter().cloned());
        let setting = Setting {
            rows: 1.0,
            ..self.setting
        };
        let inner = Solver::new(&graph, &self.bound, setting);
        let (mut inner, cost) = match &graph.relationships[..] {
            [walk] if walk.length != Length::One => inner.searching_for(node.slot, walk)?,
            _ => {
                let inner = enumeration::cheapest(inner);
                let cost = inner.total();
                (inner, cost)
            }
        };
        inner.rows = inner.rows.min(most);
        inner.push(Operator::Distinct {
            slots: vec![node.slot],
            ordered_by: None,
        });
        Some(Access {
            rows: inner.rows,
            cost: RUN_COST + cost,
            operator: Operator::Apply {
                inner: inner.into_pipeline(),
                view: None,
            },
            label: node.labels.first().cloned(),
            solved: vec![place],
            narrowed: Vec::new(),
            is_seek: true,
            is_unique: false,
        })
    }

    /// Solves a walk of variable length from its other end. Breadth first it passes each relationship once at most for each
    /// start. Several starts are taken to do so, as along a chain, where the condition would stop at the nearest. The cost is told
    /// in runs, as the condition would take one for each node of a scan.
    fn searching_for(mut self, node: Slot, walk: &PatternRelationship) -> Option<(Self, f64)> {
        let mut nodes = self.graph.nodes.iter().enumerate();
        let (place, other) = nodes.find(|(_, other)| other.slot != node)?;
        if !self.is_bound(other.slot) {
            self.make(Move::Find(place, Box::new(self.access(other))));
        }
        self.place_predicates();
        let most = self.cost + self.rows * cost::relationships(self.setting.schema, &walk.types);
        let (backwards, has_one_start) = (walk.left == node, self.rows <= 1.0);
        self.make(Move::Walk {
            place: 0,
            backwards,
        });
        self.run();
        let cost = match has_one_start {
            true => self.total().min(most),
            false => most,
        };
        Some((self, cost / RUN_COST))
    }
}

/// Whether a condition is made of patterns and of what is movable, so that it may be asked at any time.
pub fn is_plain(condition: &Expression) -> bool {
    all_conditions(condition, &is_movable_test)
}

/// Whether all conditions that AND, OR and NOT join are patterns, or pass a test.
pub(super) fn all_conditions(condition: &Expression, test: &dyn Fn(&Expression) -> bool) -> bool {
    match condition {
        Expression::And(parts) | Expression::Or(parts) => {
            parts.iter().all(|part| all_conditions(part, test))
        }
        Expression::Not(part) => all_conditions(part, test),
        _ => test(condition) || pattern_of(condition).is_some(),
    }
}

/// The pattern of which a condition demands a match, if that is all, and it is short and has only movable conditions.
fn pattern_of(condition: &Expression) -> Option<QueryGraph> {
    let mut graph = QueryGraph::default();
    let mut steps = &demanded(condition)?.steps[..];
    // What it returns does not matter.
    if let [before @ .., last] = steps
        && let Operator::Project(items) = &last.operator
        && items.iter().all(|(_, item)| is_movable(item))
    {
        steps = before;
    }
    for Step { operator, .. } in steps {
        match operator {
            Operator::Argument => {}
            Operator::Filter(test) if is_movable_test(test) => graph.demand(test.clone(), true),
            Operator::ScanNodes { node, label } => graph.node(*node).labels.extend(label.clone()),
            // A filter behind it has the ids.
            Operator::SeekNodeIds { node, .. } => drop(graph.node(*node)),
            Operator::SeekNodes {
                node,
                label,
                key,
                seek,
                ..
            } => {
                let own = Expression::Property(Expression::Slot(*node).into(), key.clone()).into();
                let test = match seek.clone() {
                    Seek::Equal(value) => Expression::Compare(Comparison::Equal, own, value.into()),
                    Seek::In(list) => Expression::In(own, list.into()),
                    Seek::Prefix(_) | Seek::Range(..) => return None,
                };
                graph.node(*node).labels.push(label.clone());
                graph.demand(is_movable(&test).then_some(test)?, true);
            }
            Operator::Expand { walk, relationship } => {
                add(&mut graph, walk, (*relationship)?, Length::One, &[])?;
            }
            Operator::ExpandVariable {
                walk,
                relationships,
                min: min @ ..=1,
                max,
                each,
                ..
            } => {
                let (min, max) = (*min, *max);
                add(
                    &mut graph,
                    walk,
                    (*relationships)?,
                    Length::Variable { min, max },
                    each,
                )?;
            }
            _ => return None,
        }
    }
    let parts = &graph.relationships;
    let is_short = match &parts[..] {
        // Only a walk by itself whose relationships nothing reads goes breadth first.
        [walk] if walk.length != Length::One => {
            let mut predicates = graph.predicates.iter();
            graph.nodes.len() == 2
                && walk.left != walk.right
                && predicates.all(|predicate| !predicate.reads.contains(&walk.slot))
        }
        _ => {
            (1..=RELATIONSHIPS_MAX).contains(&parts.len())
                && parts.iter().all(|part| part.length == Length::One)
        }
    };
    is_short.then_some(graph)
}

/// Adds the relationship of a walk, unless it is of another clause than those before, or its conditions are not movable.
fn add(
    graph: &mut QueryGraph,
    walk: &Walk,
    slot: Slot,
    length: Length,
    each: &[Each],
) -> Option<()> {
    let part = PatternRelationship {
        slot,
        left: graph.node(walk.from).slot,
        right: graph.node(walk.to).slot,
        direction: walk.direction,
        types: walk.types.clone(),
        length,
        each: each.to_vec(),
        program: None,
        is_bound: false,
    };
    let others = graph.relationships.iter();
    let differs =
        others.filter(|other| may_share(other, &part)).count() == walk.distinct_from.len();
    let is_alone = |each: &Each| is_movable_test(&each.test) && each.needs().is_empty();
    (differs && each.iter().all(is_alone)).then(|| graph.relationships.push(part))
}

/// The subquery of `EXISTS { … }`, or of a count that is `> 0` or `>= 1`.
fn demanded(condition: &Expression) -> Option<&Pipeline> {
    match condition {
        Expression::Subquery(pipeline, SubqueryResult::Exists) => Some(pipeline),
        Expression::Compare(comparison, count, least) => match (comparison, &**least) {
            (Comparison::Greater, Expression::Literal(Value::Int(0)))
            | (Comparison::GreaterOrEqual, Expression::Literal(Value::Int(1))) => counted(count),
            _ => None,
        },
        _ => None,
    }
}

/// That of `COUNT { … }` or `size([… | item])`.
fn counted(count: &Expression) -> Option<&Pipeline> {
    match count {
        Expression::Subquery(pipeline, SubqueryResult::Count) => Some(pipeline),
        Expression::Call(function, arguments) => match (function.name, &arguments[..]) {
            ("size", [Expression::Subquery(pipeline, SubqueryResult::Collect(item))]) => {
                is_movable(item).then_some(pipeline)
            }
            _ => None,
        },
        _ => None,
    }
}
