//! Relationships that are bound already: checking them against a pattern, and binding their ends.

use retrograph_graph::ids::{Direction, NodeId, RelationshipId, TypeId};
use retrograph_graph::value::{RelationshipRef, Value};

use super::{Exclusions, node_of};
use crate::base::error::{QueryError, RuntimeError};
use crate::exec::batch::Batch;
use crate::exec::context::Context;
use crate::exec::live_slots::Live;
use crate::exec::operators::path::variable_length::Range;
use crate::exec::pipeline::{Flow, Rest};
use crate::exec::row_expander::{Added, RowExpander};
use crate::exec::vector::Vector;
use crate::plan::Slot;
use crate::plan::operator::Walk;

fn type_allowed(types: &[TypeId], of: TypeId) -> bool {
    types.is_empty() || types.contains(&of)
}

fn not_a_relationship(value: &Value) -> QueryError {
    RuntimeError::type_error(format!(
        "the pattern needs a relationship, but the variable holds {}",
        value.type_name()
    ))
    .into()
}

/// A relationship that is bound already: checks type and direction and binds its ends.
pub(crate) fn bind_ends(
    relationship: Slot,
    walk: &Walk,
    from_bound: bool,
    batch: &Batch,
    live: &Live,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    let Some(types) = context.types(&walk.types) else {
        return Ok(Flow::More);
    };
    let exclusions = Exclusions::new(walk, batch);
    let column = batch.column(relationship);
    let bound_from = from_bound.then(|| batch.column(walk.from));
    let bound_to = walk.into.then(|| batch.column(walk.to));
    // A pattern such as (a)-[r]-(a) names one node twice.
    let is_loop = walk.from == walk.to && !from_bound && !walk.into;
    let mut expander = RowExpander::new(batch, live, context.view, Vec::new());
    if !from_bound {
        expander.added.push(Added::Nodes(walk.from, Vec::new()));
    }
    if !walk.into && !is_loop {
        expander.added.push(Added::Nodes(walk.to, Vec::new()));
    }
    for (row, number) in (0..batch.rows).zip(0u32..) {
        let of: RelationshipRef = match column.get(row) {
            Value::Relationship(of) => of,
            Value::Null => continue,
            other => return Err(not_a_relationship(&other)),
        };
        if exclusions.of(row).contains(&of.id) {
            continue;
        }
        let Some((type_id, start, end)) = context.read().ends(of.id)? else {
            continue;
        };
        if !type_allowed(&types, type_id) {
            continue;
        }
        let both = [(start, end), (end, start)];
        let ways = match walk.direction {
            Some(Direction::Outgoing) => &both[..1],
            Some(Direction::Incoming) => &both[1..],
            None if start == end => &both[..1],
            None => &both[..],
        };
        for &(from, to) in ways {
            let fits = |column: Option<&Vector>, id: NodeId| {
                column.map_or(Ok(true), |column| {
                    Ok::<_, QueryError>(node_of(column, row)? == Some(id))
                })
            };
            if !fits(bound_from, from)? || !fits(bound_to, to)? || (is_loop && from != to) {
                continue;
            }
            for added in &mut expander.added {
                if let Added::Nodes(slot, ids) = added {
                    ids.push(if *slot == walk.from && !from_bound {
                        from
                    } else {
                        to
                    });
                }
            }
            expander.origins.push(number);
        }
        if expander.flush_full(context, rest)? == Flow::Stop {
            return Ok(Flow::Stop);
        }
    }
    expander.flush(context, rest)
}

/// A list of relationships that is bound already: checks that it is a trail from a node.
pub(crate) fn bind_walk(
    relationships: Slot,
    walk: &Walk,
    range: Range,
    batch: &Batch,
    live: &Live,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    let Some(types) = context.types(&walk.types) else {
        return Ok(Flow::More);
    };
    let exclusions = Exclusions::new(walk, batch);
    let column = batch.column(relationships);
    let from = batch.column(walk.from);
    let bound_to = walk.into.then(|| batch.column(walk.to));
    let mut expander = RowExpander::new(batch, live, context.view, Vec::new());
    if !walk.into {
        expander.added.push(Added::Nodes(walk.to, Vec::new()));
    }
    for (row, number) in (0..batch.rows).zip(0u32..) {
        let Some(node) = node_of(from, row)? else {
            continue;
        };
        let items = match column.get(row) {
            Value::List(items) => items,
            Value::Null => continue,
            other => return Err(not_a_relationship(&other)),
        };
        if !range.contains(items.len()) {
            continue;
        }
        let excluded = exclusions.of(row);
        let end = walk_along(node, &items, walk.direction, &types, context, |id| {
            excluded.contains(&id)
        })?;
        let Some(end) = end else { continue };
        if let Some(to) = bound_to
            && node_of(to, row)? != Some(end)
        {
            continue;
        }
        if let Some(Added::Nodes(_, ids)) = expander.added.first_mut() {
            ids.push(end);
        }
        expander.origins.push(number);
        if expander.flush_full(context, rest)? == Flow::Stop {
            return Ok(Flow::Stop);
        }
    }
    expander.flush(context, rest)
}

/// Where a trail of these relationships ends, if it is one.
fn walk_along(
    from: NodeId,
    items: &[Value],
    direction: Option<Direction>,
    types: &[TypeId],
    context: &Context<'_>,
    is_excluded: impl Fn(RelationshipId) -> bool,
) -> Result<Option<NodeId>, QueryError> {
    let mut node = from;
    let mut used: Vec<RelationshipId> = Vec::with_capacity(items.len());
    for item in items {
        let id = match item {
            Value::Relationship(of) => of.id,
            Value::Null => return Ok(None),
            other => return Err(not_a_relationship(other)),
        };
        if used.contains(&id) || is_excluded(id) {
            return Ok(None);
        }
        used.push(id);
        let Some((type_id, start, end)) = context.read().ends(id)? else {
            return Ok(None);
        };
        if !type_allowed(types, type_id) {
            return Ok(None);
        }
        node = match direction {
            Some(Direction::Outgoing) | None if start == node => end,
            Some(Direction::Incoming) | None if end == node => start,
            _ => return Ok(None),
        };
    }
    Ok(Some(node))
}
