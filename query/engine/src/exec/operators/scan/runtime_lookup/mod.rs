//! Scans that an index or a label can stand in for, once the row and the parameters are known: `WHERE $id IS NULL OR n.id = $id`,
//! `(n:$(label) {id: $id})`, `$label IN labels(n)`, `$from IS NULL OR n.at >= $from`.
//!
//! What is found goes on in the order of the ids, and the filters still judge it. So plan, rows and errors are those of the scan.

mod predicates;
mod ranges;

use std::ops::Range;

use retrograph_graph::ids::{KeyId, LabelId, NodeId};
use retrograph_graph::{GraphError, ScanCursor};

use self::predicates::{Analysis, Lookup, Served, depends_on_values};
use self::ranges::ValueRange;
use super::block_filters::leading;
use super::min_max::has_quick_ends;
use super::{NodeScan, node_expander};
use crate::base::error::QueryError;
use crate::exec::batch::{All, Batch};
use crate::exec::context::Context;
use crate::exec::expressions::used;
use crate::exec::operators::join;
use crate::exec::pipeline::{Flow, Rest};
use crate::optimize::limit::ordered_index;
use crate::plan::expression::Comparison;
use crate::plan::{Expression, Step};
use crate::rules::Rule;

/// Fewer nodes are scanned sooner than their filters are looked at.
const NODES_MIN: usize = 256;

/// One in so many of the nodes may be looked up, and as many found beyond one for each value.
const FOUND_PART: usize = 16;

/// But no more than these are found beyond that: a LIMIT may end a scan for a common value at once.
const FOUND_MAX: usize = 1024;

/// Whether the planner has left it to the executor to find an index for a test.
fn is_left_open(test: &Expression, context: &Context<'_>) -> bool {
    depends_on_values(test)
        || context.rules.is_fixed
            && matches!(
                test,
                Expression::Compare(..) | Expression::In(..) | Expression::StringTest(..)
            )
}

/// Runs a scan of what the planner has named.
pub(crate) fn scan(
    scan: &NodeScan<'_>,
    batch: &Batch,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    match leading(rest.steps()).any(|test| is_left_open(test, context)) {
        true => scan_or_look_up(scan, batch, context, rest),
        false => join::nodes::scan(scan, batch, context, rest),
    }
}

/// Runs one for which the planner could not know if an index serves. From the first row on for which none does, the batch is scanned.
pub(super) fn scan_or_look_up(
    scan: &NodeScan<'_>,
    batch: &Batch,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    let nodes = usize::try_from(context.read().estimate_nodes(scan.label)).unwrap_or(usize::MAX);
    if nodes < context.rules.threshold(NODES_MIN, 0)
        || !context.rules.allows(Rule::RuntimeIndexLookup)
    {
        return join::nodes::scan(scan, batch, context, rest);
    }
    let (steps, most) = (rest.steps(), nodes / context.rules.threshold(FOUND_PART, 1));
    let served = served(scan, batch, steps, context);
    let lookups_of = |row, context: &mut Context<'_>| {
        Analysis::new(scan, batch.row(row, &All), served, most).of_filters(leading(steps), context)
    };
    let rows_of = |rows: Range<usize>| batch.part(rows, &All);
    let mut expander = node_expander(scan.node, batch, scan.live, context);
    let mut next = 0;
    while next < batch.rows {
        let (row, lookups) = (next, lookups_of(next, context)?);
        next += 1;
        if let label @ Some(_) = only_label(lookups.as_deref()) {
            while next < batch.rows && only_label(lookups_of(next, context)?.as_deref()) == label {
                next += 1;
            }
            context.rules.note(Rule::RuntimeIndexLookup);
            let scan = NodeScan { label, ..*scan };
            if expander.flush(context, rest)? == Flow::Stop
                || scan_or_look_up(&scan, &rows_of(row..next), context, rest)? == Flow::Stop
            {
                return Ok(Flow::Stop);
            }
            continue;
        }
        let found = lookups.map(|lookups| look_up(&lookups, most.min(FOUND_MAX), context));
        let Some(found) = found.transpose()?.flatten() else {
            return match (expander.flush(context, rest)?, row) {
                (Flow::Stop, _) => Ok(Flow::Stop),
                (Flow::More, 0) => join::nodes::scan(scan, batch, context, rest),
                (Flow::More, _) => {
                    join::nodes::scan(scan, &rows_of(row..batch.rows), context, rest)
                }
            };
        };
        context.rules.note(Rule::RuntimeIndexLookup);
        for id in found {
            expander.add_node(row as u32, id);
            if expander.flush_full(context, rest)? == Flow::Stop {
                return Ok(Flow::Stop);
            }
        }
    }
    expander.flush(context, rest)
}

/// Ranges are looked up for a single row, unless a join may serve it. One by which the first rows of an order are wanted is
/// [read from its end](super::ordered_index).
fn served(scan: &NodeScan<'_>, batch: &Batch, steps: &[Step], context: &Context<'_>) -> Served {
    let may_join = |test: &Expression| {
        matches!(
            test,
            Expression::Compare(Comparison::Equal, ..) | Expression::In(..)
        ) && used(test).len() > 1
    };
    if batch.rows > 1 || leading(steps).any(may_join) {
        return Served::Values;
    }
    let is_read_in_order = scan
        .label
        .is_some_and(|label| has_quick_ends(label, context));
    let top = ordered_index::behind(scan.node, steps).filter(|_| is_read_in_order);
    Served::Ranges {
        but: top.and_then(|top| context.key(top.key)),
    }
}

/// A range that has a property of each node which the filters behind a scan let pass for a row, if they name one and an index has it.
pub(super) fn range_of(
    key: KeyId,
    scan: &NodeScan<'_>,
    (row, steps): (&Batch, &[Step]),
    context: &mut Context<'_>,
) -> Result<Option<ValueRange>, QueryError> {
    if !leading(steps).any(|test| is_left_open(test, context)) {
        return Ok(None);
    }
    let analysis = Analysis::new(scan, row.clone(), Served::Only(key), FOUND_MAX);
    let lookups = analysis.of_filters(leading(steps), context)?;
    let ranges = lookups.into_iter().flatten().map(|lookup| match lookup {
        Lookup::Range(_, range) => Some(range),
        Lookup::Value { value, .. } => ValueRange::compared(Comparison::Equal, value),
        Lookup::Label(_) => None,
    });
    Ok(ranges.reduce(|all, range| all?.with(range?)).flatten())
}

fn only_label(lookups: Option<&[Lookup]>) -> Option<LabelId> {
    match lookups? {
        [Lookup::Label(label)] => Some(*label),
        _ => None,
    }
}

/// The nodes, ascending. None if there are more than `most` beyond one for each lookup, or an index does not answer for the view.
fn look_up(
    lookups: &[Lookup],
    most: usize,
    context: &mut Context<'_>,
) -> Result<Option<Vec<NodeId>>, QueryError> {
    let (mut nodes, too_many) = (Vec::new(), most + lookups.len() + 1);
    for lookup in lookups {
        let mut cursor = ScanCursor::default();
        while !cursor.is_done() {
            let (read, limit) = (context.read(), too_many - nodes.len());
            let found = match lookup {
                Lookup::Label(label) => read.scan_label(*label, &mut cursor, limit, &mut nodes),
                Lookup::Value { index, value, .. } => {
                    read.seek_equal(*index, value, &mut cursor, limit, &mut nodes)
                }
                Lookup::Range(index, ValueRange::Between(lower, upper)) => {
                    let (lower, upper) = (lower.as_ref(), upper.as_ref());
                    read.seek_range(*index, lower, upper, &mut cursor, limit, &mut nodes)
                }
                Lookup::Range(index, ValueRange::Prefix(prefix)) => {
                    read.seek_prefix(*index, prefix, &mut cursor, limit, &mut nodes)
                }
            };
            match found {
                Err(GraphError::IndexNotCovering { .. }) => return Ok(None),
                Ok(()) if nodes.len() >= too_many => return Ok(None),
                found => found?,
            }
            context.tick(1)?;
        }
    }
    context.tick(nodes.len())?;
    nodes.sort_unstable();
    nodes.dedup();
    Ok(Some(nodes))
}
