//! `MATCH (n:L) … ORDER BY n.key LIMIT 10` from an end of an index, or of the range that a cursor leaves of it.
//!
//! The sort stays, and gets the nodes that tie in the order of a scan. If the index does not give enough rows soon, the sort forgets
//! them and the label is scanned. So the rows are the same either way.

use retrograph_graph::ids::{ElementId, KeyId, LabelId};
use retrograph_graph::{GraphError, NextProperty, OrderedSeek, RowsSought};

use super::min_max::has_quick_ends;
use super::{NodeScan, node_expander, runtime_lookup};
use crate::base::error::QueryError;
use crate::exec::batch::Batch;
use crate::exec::context::Context;
use crate::exec::live_slots::Live;
use crate::exec::pipeline::{Kind, Rest, State, row_count};
use crate::optimize::limit::ordered_index;
use crate::plan::{Operator, Slot};
use crate::rules::Rule;

/// One in so many of the nodes is read to see how many rows they give.
const TRIED_PART: u64 = 256;

/// It goes on while the limit is likely to be reached with one in so many. A node of an index takes about so many times as long.
const READ_PART: u64 = 32;

/// Gives the steps behind a scan for one row what their sort needs. False if they are as before, and need all nodes.
pub(crate) fn draw(
    (node, label): (Slot, LabelId),
    batch: &Batch,
    live: &Live,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<bool, QueryError> {
    let Some(top) = ordered_index::behind(node, rest.steps()) else {
        return Ok(false);
    };
    let (
        Operator::Sort {
            keys,
            limit: Some(limit),
        },
        Kind::Sort(sort),
    ) = (
        &rest.steps()[top.place].operator,
        &rest.states()[top.place].kind,
    )
    else {
        return Ok(false);
    };
    if !context.rules.allows(Rule::OrderedIndexScan)
        || !sort.is_unused()
        || !has_quick_ends(label, context)
    {
        return Ok(false);
    }
    let nodes = context.read().estimate_nodes(Some(label));
    // The sort tells of a limit that is none.
    let limit = row_count("LIMIT", limit, context).unwrap_or(u64::MAX);
    let read_max = nodes / context.rules.threshold(READ_PART, 1);
    if limit > read_max {
        return Ok(false);
    }
    let Some(key) = context.key(top.key) else {
        return Ok(false);
    };
    let scan = NodeScan {
        node,
        label: Some(label),
        live,
    };
    let range = runtime_lookup::range_of(key, &scan, (batch, rest.steps()), context)?;
    let values = range.as_ref().map_or(NextProperty::Any, |it| it.sought());
    let Some(mut seek) = begin((label, key), values, top.is_descending, context)? else {
        return Ok(false);
    };
    let (mut expander, mut read) = (node_expander(node, batch, live, context), 0);
    loop {
        let page = match seek.next_page(context.read(), expander.wanted()) {
            Err(GraphError::IndexNotCovering { .. }) => None,
            page => Some(page?),
        };
        let count = page.as_ref().map_or(0, Vec::len).max(1);
        context.tick(count)?;
        read += count as u64;
        for element in page.iter().flatten() {
            if let ElementId::Node(id) = element {
                expander.add_node(0, *id);
            }
        }
        expander.flush(context, rest)?;
        let State {
            kind: Kind::Sort(sort),
            live,
            ..
        } = &mut rest.states()[top.place]
        else {
            return Ok(false);
        };
        let last = sort.last_within_limit(keys, live, context);
        let is_full = last.inspect(|last| seek.end_at(last)).is_some();
        if (is_full || range.is_some()) && seek.is_done() {
            context.rules.note(Rule::OrderedIndexScan);
            return Ok(true);
        }
        let held = limit.min(sort.rows_held() as u64);
        let is_likely = read.saturating_mul(limit) <= held.saturating_mul(read_max);
        if page.is_none() || seek.is_done() || read > nodes / TRIED_PART && !is_likely {
            sort.forget(context);
            return Ok(false);
        }
    }
}

/// None unless an index has all nodes that can be first. Those without the property come last, and so first in a descending order;
/// they are in no range.
fn begin(
    (label, key): (LabelId, KeyId),
    values: NextProperty<'_>,
    is_descending: bool,
    context: &Context<'_>,
) -> Result<Option<OrderedSeek>, GraphError> {
    let read = context.read();
    let Some(index) = read.catalog().index_on(label, key) else {
        return Ok(None);
    };
    if is_descending && matches!(values, NextProperty::Any) && !read.are_all_indexed(index.id)? {
        return Ok(None);
    }
    let sought = RowsSought::Values(&[], values);
    Ok(read.seek_ordered(index.id, &sought, key, is_descending))
}
