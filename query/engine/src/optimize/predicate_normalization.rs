//! Other words for what an index serves: `startNode(r).k = 1` and `last(nodes(p)).k = 1` for `a.k = 1`, and `1 IN [a.k, b.k]` for
//! `a.k = 1 OR b.k = 1`.

use retrograph_graph::ids::Direction;
use retrograph_graph::value::Value;

use super::query_graph::{Length, QueryGraph};
use crate::plan::expression::{Comparison, Expression, PathPart, Slot};
use crate::plan::slots::Earlier;
use crate::plan::visit::parts_first;
use crate::rules::{Rule, Rules};

/// Puts the conditions of a pattern in the plain words.
pub(crate) fn respell(graph: &mut QueryGraph, earlier: Earlier, rules: &Rules) {
    for mut predicate in std::mem::take(&mut graph.predicates) {
        let mut is_changed = false;
        parts_first(&mut predicate.expression, &mut |part| {
            // A node from before may be read in another view.
            if let Some(node) = node_of(part, graph).filter(|node| !earlier.contains(node)) {
                (*part, is_changed) = (Expression::Slot(node), true);
            }
        });
        let either = alternatives(&predicate.expression);
        if is_changed || either.is_some() {
            rules.note(Rule::PredicateNormalization);
        }
        match either {
            Some(either) => graph.demand(either, predicate.in_where),
            None if is_changed => graph.demand(predicate.expression, predicate.in_where),
            None => graph.predicates.push(predicate),
        }
    }
}

/// The node of a pattern that an expression gives as an end of one of its relationships or paths.
fn node_of(value: &Expression, graph: &QueryGraph) -> Option<Slot> {
    match value {
        Expression::Call(function, arguments) => match (function.name, &arguments[..]) {
            ("startNode", [Expression::Slot(of)]) => Some(ends_of_relationship(*of, graph)?[0]),
            ("endNode", [Expression::Slot(of)]) => Some(ends_of_relationship(*of, graph)?[1]),
            ("head", [nodes]) => Some(ends_of_path(nodes, graph)?[0]),
            ("last", [nodes]) => Some(ends_of_path(nodes, graph)?[1]),
            _ => None,
        },
        Expression::Index(nodes, place) => match **place {
            Expression::Literal(Value::Int(0)) => Some(ends_of_path(nodes, graph)?[0]),
            Expression::Literal(Value::Int(-1)) => Some(ends_of_path(nodes, graph)?[1]),
            _ => None,
        },
        _ => None,
    }
}

fn ends_of_relationship(slot: Slot, graph: &QueryGraph) -> Option<[Slot; 2]> {
    let mut parts = graph.relationships.iter();
    let part = parts.find(|it| it.slot == slot && it.length == Length::One && !it.is_bound)?;
    Some(match part.direction? {
        Direction::Outgoing => [part.left, part.right],
        Direction::Incoming => [part.right, part.left],
    })
}

/// The first and the last item of `nodes(p)`.
fn ends_of_path(nodes: &Expression, graph: &QueryGraph) -> Option<[Slot; 2]> {
    let [Expression::Slot(slot)] = nodes.arguments_of("nodes") else {
        return None;
    };
    match graph.paths.iter().find(|path| path.slot == *slot)?.parts[..] {
        [PathPart::Node(first), .., PathPart::Node(last)] => Some([first, last]),
        _ => None,
    }
}

/// The comparisons that a value among some properties comes to.
fn alternatives(test: &Expression) -> Option<Expression> {
    let Expression::In(value, list) = test else {
        return None;
    };
    let (Expression::Literal(_) | Expression::Parameter(_), Expression::List(items)) =
        (&**value, &**list)
    else {
        return None;
    };
    let equal = |item: &Expression| {
        matches!(item, Expression::Property(..))
            .then(|| Expression::Compare(Comparison::Equal, item.clone().into(), value.clone()))
    };
    let mut tests = items.iter().map(equal).collect::<Option<Vec<_>>>()?;
    match tests.len() {
        0 | 1 => tests.pop(),
        _ => Some(Expression::Or(tests)),
    }
}
