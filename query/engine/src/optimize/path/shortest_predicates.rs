//! Conditions on the whole of a shortest path.
//!
//! The WHERE of a MATCH counts while its shortest paths are sought: the result is the shortest path that
//! meets it. What is demanded of each node or relationship is asked step by step
//! ([`QueryGraph::absorb_quantifiers`]); what only the whole path can tell stands here. Comparisons of the
//! length say besides where a search may end.

use crate::optimize::query_graph::{PatternRelationship, QueryGraph};
use crate::plan::expression::{Comparison, Expression, Quantifier, Slot};
use crate::plan::operator::{Each, LengthBound, Passed, WholePath};
use crate::plan::slots::{SlotSet, expression_reads};

/// The variables that a walk fills: its list of relationships and the paths that it is.
pub fn variables(graph: &QueryGraph, part: &PatternRelationship) -> SlotSet {
    let paths = graph.paths_of(part.slot).map(|path| path.slot);
    paths.chain([part.slot]).collect()
}

/// What a shortest path must meet, if there are such tests.
pub fn demanded(
    graph: &QueryGraph,
    part: &PatternRelationship,
    tests: Vec<Expression>,
) -> Option<Box<WholePath>> {
    if tests.is_empty() {
        return None;
    }
    let reads: SlotSet = tests.iter().flat_map(expression_reads).collect();
    let paths = graph
        .paths_of(part.slot)
        .filter(|path| reads.contains(&path.slot));
    let own = variables(graph, part);
    let lengths = tests
        .iter()
        .filter_map(|test| length_bound(test, part.slot, &own));
    Some(Box::new(WholePath {
        paths: paths
            .map(|path| (path.slot, Expression::Path(path.parts.clone())))
            .collect(),
        lengths: lengths.collect(),
        passes: tests
            .iter()
            .filter_map(|test| passed(graph, test, part.slot, &own))
            .collect(),
        tests,
    }))
}

/// Reads `any(n IN nodes(p) WHERE …)`, `m IN nodes(p)` and their like.
fn passed(
    graph: &QueryGraph,
    test: &Expression,
    relationships: Slot,
    own: &SlotSet,
) -> Option<Passed> {
    let is_node_of = |list: &Expression| match graph.elements_of_walk(list)? {
        (walk, is_node) if walk == relationships => Some(is_node),
        _ => None,
    };
    let (test, is_negated) = match test {
        Expression::Not(test) => (&**test, true),
        test => (test, false),
    };
    match test {
        Expression::In(element, list) if !is_negated => {
            is_node_of(list)?;
            let is_known = expression_reads(element).is_disjoint(own);
            is_known.then(|| Passed::This((**element).clone()))
        }
        Expression::Quantified {
            quantifier,
            item,
            list,
            predicate,
            ..
        } => {
            let test = match (quantifier, is_negated) {
                (Quantifier::Any | Quantifier::Single, false) | (Quantifier::None, true) => {
                    (**predicate).clone()
                }
                (Quantifier::All, true) => Expression::Not(predicate.clone()),
                _ => return None,
            };
            let each = Each {
                is_node: is_node_of(list)?,
                item: *item,
                test,
            };
            each.needs().is_disjoint(own).then_some(Passed::Some(each))
        }
        _ => None,
    }
}

/// Reads `length(p) < 4` and its like.
fn length_bound(test: &Expression, relationships: Slot, own: &SlotSet) -> Option<LengthBound> {
    let counted = |counted: &Expression| excess(counted, relationships, own);
    let (comparison, excess, value) = match test {
        Expression::Compare(comparison, left, right) => match counted(left) {
            Some(excess) => (Some(*comparison), excess, right),
            None => (Some(comparison.mirrored()), counted(right)?, left),
        },
        Expression::In(item, list) => (None, counted(item)?, list),
        _ => return None,
    };
    let bounds = matches!(
        comparison,
        None | Some(Comparison::Equal | Comparison::Less | Comparison::LessOrEqual)
    );
    let is_known = expression_reads(value).is_disjoint(own);
    (bounds && is_known).then(|| LengthBound {
        comparison,
        excess,
        value: (**value).clone(),
    })
}

/// By how much an expression exceeds the number of relationships, if it counts elements of the path.
fn excess(counted: &Expression, relationships: Slot, own: &SlotSet) -> Option<i64> {
    let call = |of: &Expression| match of {
        Expression::Call(function, arguments) => match &arguments[..] {
            [of] => Some((function.name, of.clone())),
            _ => None,
        },
        _ => None,
    };
    let is_path = |of: &Expression| matches!(of, Expression::Slot(slot) if *slot != relationships && own.contains(slot));
    match call(counted)? {
        ("length", of) if is_path(&of) => Some(0),
        ("size", Expression::Slot(slot)) if slot == relationships => Some(0),
        ("size", of) => match call(&of)? {
            ("relationships", of) if is_path(&of) => Some(0),
            ("nodes", of) if is_path(&of) => Some(1),
            _ => None,
        },
        _ => None,
    }
}
