//! `MATCH (n:L) RETURN min(n.a), max(n.b)` from the ends of indexes.
//!
//! The aggregation stays. It is given the nodes near these ends, with all that tie, in the order of a scan.

use std::cmp::Ordering;

use retrograph_graph::ids::{ElementId, LabelId, NodeId};
use retrograph_graph::value::Value;
use retrograph_graph::{Column, GraphError, NextProperty, RowsSought};

use crate::base::error::QueryError;
use crate::exec::context::Context;
use crate::functions::Aggregator;
use crate::optimize::limit::ordered_index::NODES_MIN;
use crate::plan::expression::KeyToken;
use crate::plan::operator::AggregateCall;
use crate::plan::{Expression, Operator, Slot, Step};
use crate::rules::Rule;

/// Where an end has more nodes, the label is scanned.
const TIES_MAX: usize = 256;

/// So many nodes are read at a time.
const PAGE_NODES: usize = 8;

/// The nodes of a label that give the steps behind its scan their result, ascending; none if all are needed.
pub(crate) fn nodes(
    node: Slot,
    label: LabelId,
    steps: &[Step],
    context: &mut Context<'_>,
) -> Result<Option<Vec<NodeId>>, QueryError> {
    let Some(ends) = ends_wanted(node, steps) else {
        return Ok(None);
    };
    if !context.rules.allows(Rule::MinMaxIndex) || !has_quick_ends(label, context) {
        return Ok(None);
    }
    let mut all = Vec::new();
    for (key, wanted) in ends {
        match near_end(label, key, wanted, context) {
            Ok(Some(nodes)) => all.extend(nodes),
            Ok(None) | Err(GraphError::IndexNotCovering { .. }) => return Ok(None),
            Err(error) => return Err(error.into()),
        }
    }
    context.rules.note(Rule::MinMaxIndex);
    context.tick(all.len())?;
    all.sort_unstable();
    all.dedup();
    Ok(Some(all))
}

/// Whether an end of an index is read sooner than the nodes of its label. In another time, much of it may have to be passed.
pub(super) fn has_quick_ends(label: LabelId, context: &Context<'_>) -> bool {
    let read = context.read();
    !read.is_dated()
        && read.valid_instant().is_none()
        && read.estimate_nodes(Some(label)) >= context.rules.threshold(NODES_MIN, 0)
}

/// The properties of which some steps take the least or greatest value, if they do nothing else.
fn ends_wanted(node: Slot, steps: &[Step]) -> Option<Vec<(&KeyToken, Ordering)>> {
    let (tested, step) = match &steps.first()?.operator {
        Operator::Filter(Expression::IsNotNull(of)) => (Some(of.key_of(node)?), steps.get(1)?),
        _ => (None, &steps[0]),
    };
    match &step.operator {
        Operator::Aggregate {
            keys, aggregates, ..
        } if keys.is_empty() => {
            let is_untested = |key: &KeyToken| tested.is_none_or(|tested| tested.name == key.name);
            let ends = aggregates.iter().map(|call| end_of(call, node));
            ends.map(|end| end.filter(|(key, _)| is_untested(key)))
                .collect()
        }
        _ => None,
    }
}

fn end_of(call: &AggregateCall, node: Slot) -> Option<(&KeyToken, Ordering)> {
    let wanted = match call.aggregator {
        Aggregator::Min => Ordering::Less,
        Aggregator::Max => Ordering::Greater,
        _ => return None,
    };
    Some((call.arguments.first()?.key_of(node)?, wanted))
}

/// Some nodes, among which are all with the value that compares so with the others.
fn near_end(
    label: LabelId,
    key: &KeyToken,
    wanted: Ordering,
    context: &Context<'_>,
) -> Result<Option<Vec<NodeId>>, GraphError> {
    let (read, all) = (context.read(), RowsSought::Values(&[], NextProperty::Any));
    let begin = |key| {
        let index = read.catalog().index_on(label, key)?;
        Some((key, read.seek_ordered(index.id, &all, key, wanted.is_gt())?))
    };
    let Some((key, mut seek)) = context.key(key).and_then(begin) else {
        return Ok(None);
    };
    let mut nodes = Vec::new();
    while !seek.is_done() {
        if nodes.len() > TIES_MAX {
            return Ok(None);
        }
        let (first, mut values) = (nodes.len(), Column::default());
        let page = seek.next_page(read, PAGE_NODES)?.into_iter();
        nodes.extend(page.filter_map(|element| match element {
            ElementId::Node(id) => Some(id),
            ElementId::Relationship(_) => None,
        }));
        read.node_properties(&nodes[first..], key, &mut values)?;
        let values = (0..nodes.len() - first).map(|row| values.get(row));
        let best = match wanted {
            Ordering::Less => values.min_by(Value::cmp_order),
            _ => values.max_by(Value::cmp_order),
        };
        best.inspect(|best| seek.end_at(best));
    }
    Ok(Some(nodes))
}
