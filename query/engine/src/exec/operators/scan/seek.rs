//! Nodes by an index on one property.
//!
//! A runtime error belongs to the row whose predicate raises it. What a seek looks for is computed ahead of
//! the predicates that guard it; if that fails, the seek finds all that it might be about, and the
//! predicate, which judges what is found in its turn, raises the error or is never asked.
//!
//! Rows that come back to a value of many nodes for those that have another value of theirs are [joined](crate::exec::operators::join::hubs).

use std::cell::Cell;
use std::ops::{Bound, Range};
use std::sync::Arc;

use retrograph_graph::ids::{IndexId, NodeId};
use retrograph_graph::value::Value;
use retrograph_graph::{Column, GraphError, GraphRead, NextProperty, RowsSought, ScanCursor};
use smallvec::SmallVec;

use super::composite_seek::draw_found;
use super::{Computed, draw_label, draw_nodes, known, node_expander, seek_early_stop};
use crate::base::error::{QueryError, RuntimeError};
use crate::exec::batch::{BATCH_ROWS_FIRST, BATCH_ROWS_MAX, Batch};
use crate::exec::caches::dropped_rows;
use crate::exec::context::Context;
use crate::exec::expressions::{eval, used};
use crate::exec::live_slots::Live;
use crate::exec::operators::join::hubs::source::{Origin, Source};
use crate::exec::operators::join::hubs::{Hubs, RUN_ROWS_MAX, hub_hits};
use crate::exec::pipeline::{Flow, Rest};
use crate::exec::row_expander::RowExpander;
use crate::exec::vector::Vector;
use crate::plan::expression::{Comparison, KeyToken, LabelToken};
use crate::plan::operator::{Found, Operator, Seek, Step};
use crate::plan::purity::is_steady;
use crate::plan::{Expression, Slot};

/// So many nodes, and one for each value, are sought once for rows that all look for the same.
const SHARED_NODES_MAX: usize = 64;

/// What a seek looks for: the node, the index, and the label and property it is on.
pub(crate) struct Sought<'p> {
    pub(crate) node: Slot,
    pub(crate) index: IndexId,
    pub(crate) label: &'p LabelToken,
    pub(crate) key: &'p KeyToken,
}

impl Sought<'_> {
    /// Whether a step is the filter `node.key = row.field` behind a seek for `row.field`. It is there for rows whose value is
    /// an error, and all others pass it.
    fn is_repeated_by(&self, seek: &Seek, step: &Step) -> bool {
        let (
            Seek::Equal(value),
            Operator::Filter(Expression::Compare(Comparison::Equal, left, right)),
        ) = (seek, &step.operator)
        else {
            return false;
        };
        let (own, value) = (Some((self.node, &*self.key.name)), field(value));
        let sides = [field(left), field(right)];
        value.is_some() && (sides == [own, value] || sides == [value, own])
    }

    /// Where that filter is among some steps, if only filters and seeks are before it.
    fn repeated_at(&self, seek: &Seek, steps: &[Step]) -> Option<usize> {
        let mut near = steps.iter().take_while(|step| {
            matches!(
                step.operator,
                Operator::Filter(_) | Operator::SeekNodes { .. }
            )
        });
        near.position(|step| self.is_repeated_by(seek, step))
    }

    /// The nodes with some values, if the index answers and they are so few that rows may share them.
    fn few(
        &self,
        values: &[Value],
        context: &mut Context<'_>,
    ) -> Result<Option<Vec<NodeId>>, QueryError> {
        let (mut found, most) = (Vec::new(), SHARED_NODES_MAX + values.len());
        for value in values.iter().filter(|value| is_findable(value)) {
            context.tick(1)?;
            let (mut cursor, limit) = (ScanCursor::default(), most.saturating_sub(found.len()));
            match context.read().seek_equal(
                self.index,
                value,
                &mut cursor,
                limit.max(1),
                &mut found,
            ) {
                Ok(()) if cursor.is_done() && found.len() <= most => {}
                Ok(()) | Err(GraphError::IndexNotCovering { .. }) => return Ok(None),
                Err(error) => return Err(error.into()),
            }
        }
        Ok(Some(found))
    }

    /// Draws the nodes of the values of some rows at once, as far as the index allows. Returns how many rows were done.
    fn draw_each(
        &self,
        expander: &mut RowExpander<'_>,
        values: &Vector,
        rows: Range<usize>,
        hubs: &mut Hubs<'_>,
        context: &mut Context<'_>,
    ) -> Result<usize, QueryError> {
        let (first, wanted, mut found) = (rows.start as u32, expander.wanted(), Vec::new());
        let sought = rows.take(wanted).map(|row| values.get(row));
        // No index has null.
        let sought = sought.map(|value| Some(value).filter(is_findable).unwrap_or_default());
        let done = match context
            .read()
            .seek_each(self.index, sought, wanted, &mut found)
        {
            Err(GraphError::IndexNotCovering { .. }) => 0,
            done => done?,
        };
        context.tick(found.len())?;
        for row in hubs.visited(found.iter().map(|(row, _)| *row), context) {
            let hub = Origin::of_value(values.get((first + row) as usize));
            hubs.visit(hub, usize::MAX, context)?;
        }
        for (row, id) in found {
            expander.add_node(first + row, id);
        }
        Ok(done)
    }

    /// Draws the nodes that the index finds. Where the index does not reach back to the version of
    /// the view, the nodes with the label whose property passes `test`.
    fn draw(
        &self,
        expander: &mut RowExpander<'_>,
        row: u32,
        context: &mut Context<'_>,
        rest: &mut Rest<'_>,
        seek: impl Fn(&GraphRead, &mut ScanCursor, usize, &mut Vec<NodeId>) -> Result<(), GraphError>,
        test: impl Fn(&Value) -> bool,
    ) -> Result<Flow, QueryError> {
        let (label, key) = (context.label(self.label), context.key(self.key));
        // A place among values means nothing to a scan, so an index that is dropped while it is
        // read ends the query.
        let (mut is_scan, mut scanned) = (false, BATCH_ROWS_FIRST);
        draw_nodes(expander, row, context, rest, |read, cursor, limit, ids| {
            if !is_scan {
                let is_begun = *cursor != ScanCursor::default();
                match seek(read, cursor, limit, ids) {
                    Err(GraphError::IndexNotCovering { .. }) if !is_begun => is_scan = true,
                    Err(error) => return Err(error.into()),
                    Ok(()) => return Ok(true),
                }
            }
            let (Some(label), Some(key)) = (label, key) else {
                return Ok(false);
            };
            let mut page = Vec::new();
            read.scan_label(label, cursor, limit.max(scanned), &mut page)?;
            // Few of them may pass, so that few are wanted for long.
            scanned = BATCH_ROWS_MAX.min(2 * scanned);
            let mut values = Column::default();
            read.node_properties(&page, key, &mut values)?;
            ids.extend(
                (0..page.len())
                    .filter(|row| test(&values.get(*row)))
                    .map(|row| page[row]),
            );
            Ok(true)
        })
    }
}

/// The variable and the key of `variable.key`.
fn field(expression: &Expression) -> Option<(Slot, &str)> {
    let Expression::Property(of, key) = expression else {
        return None;
    };
    match **of {
        Expression::Slot(slot) => Some((slot, &key.name)),
        _ => None,
    }
}

/// Null and NaN compare with nothing.
pub(super) fn is_findable(value: &Value) -> bool {
    match value {
        Value::Null => false,
        Value::Float(number) => !number.is_nan(),
        Value::List(items) => items.iter().all(is_findable),
        _ => true,
    }
}

/// Whether anything may be beyond a bound: nothing is beyond null and NaN, but lists that hold them are told
/// apart by the items before.
pub(crate) fn is_bound(value: &Value) -> bool {
    match value {
        Value::Null => false,
        Value::Float(number) => !number.is_nan(),
        _ => true,
    }
}

/// The nodes that an index finds.
pub(crate) fn seek(
    sought: &Sought<'_>,
    seek: &Seek,
    batch: &Batch,
    live: &Live,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    let values = match seek {
        Seek::Equal(value) if batch.rows > 1 => Some(Computed::of(value, batch, context)?),
        _ => None,
    };
    let repeated = match values {
        Some(Computed::All(_)) => sought.repeated_at(seek, rest.steps()),
        _ => None,
    };
    let mut hubs = Hubs::begin(Source::Seek(sought), rest.steps(), batch, context)?;
    let draw = |rest: &mut Rest<'_>| {
        seek_batch(
            (sought, &mut hubs),
            seek,
            values,
            batch,
            live,
            context,
            rest,
        )
    };
    let flow = match repeated {
        Some(at) => rest.through_filter(at, draw),
        None => draw(rest),
    };
    hubs.end(context);
    flow
}

/// The same, given the values of an equality for several rows.
fn seek_batch(
    (sought, hubs): (&Sought<'_>, &mut Hubs<'_>),
    seek: &Seek,
    values: Option<Computed>,
    batch: &Batch,
    live: &Live,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    let node = sought.node;
    let mut expander = node_expander(node, batch, live, context);
    if batch.rows > BATCH_ROWS_FIRST {
        expander = expander.before(rest.steps());
    }
    let is_same = |(_, column): &(Slot, Vector)| matches!(column, Vector::Constant(_));
    let shared = match (seek, &values) {
        (_, Some(Computed::All(Vector::Constant(value)))) => {
            sought.few(std::slice::from_ref(value), context)?
        }
        (Seek::In(list), _)
            if batch.rows > 1 && is_steady(list) && batch.columns(&used(list)).all(is_same) =>
        {
            match entry_of_row(seek, batch, 0, context)? {
                Some(Some(Entry::Values(values))) => sought.few(&values, context)?,
                _ => None,
            }
        }
        _ => None,
    };
    if let Some(found) = shared {
        for row in (0u32..).take(batch.rows) {
            context.tick(found.len())?;
            found.iter().for_each(|id| expander.add_node(row, *id));
            if expander.flush_full(context, rest)? == Flow::Stop {
                return Ok(Flow::Stop);
            }
        }
        return expander.flush(context, rest);
    }
    // The rows up to `end` had no table when they were looked at.
    let (mut next, mut end) = (0, 0);
    while next < batch.rows {
        if let Some(Computed::All(values)) = &values {
            if end <= next {
                let run = next..batch.rows.min(next + RUN_ROWS_MAX);
                end = next + hubs.without_table(run.map(|row| Origin::of_value(values.get(row))));
            }
            if next < end
                && let done @ 1.. =
                    sought.draw_each(&mut expander, values, next..end, hubs, context)?
            {
                next += done;
                match expander.flush_full(context, rest)? {
                    Flow::Stop => return Ok(Flow::Stop),
                    Flow::More => continue,
                }
            }
        }
        let number = next as u32;
        let entry = match &values {
            Some(values) => values.get(next).map(Entry::equal_to),
            None => entry_of_row(seek, batch, number, context)?,
        };
        next += 1;
        let flow = match entry {
            Some(Some(entry)) => {
                seek_row(&mut expander, number, (sought, hubs), &entry, context, rest)?
            }
            Some(None) => Flow::More,
            None => match context.label(sought.label) {
                Some(label) => draw_label(&mut expander, number, node, label, context, rest)?,
                None => Flow::More,
            },
        };
        if flow == Flow::Stop {
            return Ok(Flow::Stop);
        }
    }
    expander.flush(context, rest)
}

/// What the values of one row make of a seek.
enum Entry {
    /// Equal to one of these, which differ.
    Values(SmallVec<Value, 1>),
    Range(Bound<Value>, Bound<Value>),
    Prefix(Arc<str>),
}

impl Entry {
    /// Its rows, if they are a range of values.
    fn range(&self) -> Option<RowsSought<'_>> {
        let next = match self {
            Self::Values(_) => return None,
            Self::Range(Bound::Unbounded, Bound::Unbounded) => NextProperty::Any,
            Self::Range(lower, upper) => NextProperty::Range(lower.as_ref(), upper.as_ref()),
            Self::Prefix(prefix) => NextProperty::Prefix(prefix),
        };
        Some(RowsSought::Values(&[], next))
    }

    fn equal_to(value: Value) -> Option<Self> {
        is_findable(&value).then(|| Self::Values([value].into()))
    }
}

/// The [`entry`] of a row of a batch; none if a value was wrong.
fn entry_of_row(
    seek: &Seek,
    batch: &Batch,
    row: u32,
    context: &mut Context<'_>,
) -> Result<Option<Option<Entry>>, QueryError> {
    let entry = match batch.rows {
        1 => entry(seek, batch, context),
        _ => entry(seek, &batch.gather_all(&[row]), context),
    };
    match seek {
        // Its predicate counts as one that raises nothing, so nothing judges what is found.
        Seek::In(Expression::Parameter(_)) => entry.map(Some),
        _ => known(entry),
    }
}

/// How to enter the index; none if nothing can be found.
fn entry(seek: &Seek, one: &Batch, context: &mut Context<'_>) -> Result<Option<Entry>, QueryError> {
    Ok(match seek {
        Seek::Equal(value) => Entry::equal_to(eval(value, one, context)?.get(0)),
        Seek::In(list) => match eval(list, one, context)?.get(0) {
            Value::List(items) => {
                // Equal items find the same nodes, which must come once.
                let mut values: Vec<Value> = items
                    .iter()
                    .filter(|item| is_findable(item))
                    .cloned()
                    .collect();
                values.sort_by(Value::cmp_order);
                values.dedup_by(|next, before| next.equivalent(before));
                Some(Entry::Values(values.into()))
            }
            Value::Null => None,
            other => {
                return Err(RuntimeError::type_error(format!(
                    "IN takes a list, not {}",
                    other.type_name()
                ))
                .into());
            }
        },
        Seek::Range(lower, upper) => {
            let lower = bound(lower, one, context)?;
            let upper = bound(upper, one, context)?;
            let is_open = [&lower, &upper].into_iter().all(|bound| match bound {
                Bound::Included(value) | Bound::Excluded(value) => is_bound(value),
                Bound::Unbounded => true,
            });
            is_open.then_some(Entry::Range(lower, upper))
        }
        Seek::Prefix(prefix) => match eval(prefix, one, context)?.get(0) {
            Value::String(prefix) => Some(Entry::Prefix(prefix)),
            _ => None,
        },
    })
}

fn seek_row(
    expander: &mut RowExpander<'_>,
    row: u32,
    (sought, hubs): (&Sought<'_>, &mut Hubs<'_>),
    entry: &Entry,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    if let Some(rows) = dropped_rows(sought.index, context)? {
        let found = match entry {
            Entry::Values(values) => Vec::from_iter(values.iter().flat_map(|value| {
                rows.seek(&RowsSought::Values(
                    std::slice::from_ref(value),
                    NextProperty::Any,
                ))
            })),
            _ => entry
                .range()
                .map(|range| rows.seek(&range))
                .unwrap_or_default(),
        };
        return draw_found(
            &found,
            Found::Node(sought.node),
            (expander, row),
            context,
            rest,
        );
    }
    if let Some(rows) = entry.range()
        && let Some(flow) = seek_early_stop::draw(
            (sought.index, &rows),
            Found::Node(sought.node),
            (expander, row),
            context,
            rest,
        )?
    {
        return Ok(flow);
    }
    match entry {
        Entry::Values(values) => {
            for value in values {
                if seek_value(expander, row, (sought, hubs), value, context, rest)? == Flow::Stop {
                    return Ok(Flow::Stop);
                }
            }
            Ok(Flow::More)
        }
        Entry::Range(lower, upper) => {
            let seek = |read: &GraphRead, cursor: &mut ScanCursor, limit, ids: &mut Vec<NodeId>| {
                read.seek_range(
                    sought.index,
                    lower.as_ref(),
                    upper.as_ref(),
                    cursor,
                    limit,
                    ids,
                )
            };
            let test = |value: &Value| {
                let above = match lower {
                    Bound::Included(lower) => value.compare(lower).is_ge() == Some(true),
                    Bound::Excluded(lower) => value.compare(lower).is_gt() == Some(true),
                    Bound::Unbounded => !value.is_null(),
                };
                let below = match upper {
                    Bound::Included(upper) => value.compare(upper).is_le() == Some(true),
                    Bound::Excluded(upper) => value.compare(upper).is_lt() == Some(true),
                    Bound::Unbounded => !value.is_null(),
                };
                above && below
            };
            sought.draw(expander, row, context, rest, seek, test)
        }
        Entry::Prefix(prefix) => {
            let seek = |read: &GraphRead, cursor: &mut ScanCursor, limit, ids: &mut Vec<NodeId>| {
                read.seek_prefix(sought.index, prefix, cursor, limit, ids)
            };
            sought.draw(
                expander,
                row,
                context,
                rest,
                seek,
                |value| matches!(value, Value::String(text) if text.starts_with(&**prefix)),
            )
        }
    }
}

pub(crate) fn bound(
    bound: &Bound<Expression>,
    one: &Batch,
    context: &mut Context<'_>,
) -> Result<Bound<Value>, QueryError> {
    Ok(match bound {
        Bound::Included(of) => Bound::Included(eval(of, one, context)?.get(0)),
        Bound::Excluded(of) => Bound::Excluded(eval(of, one, context)?.get(0)),
        Bound::Unbounded => Bound::Unbounded,
    })
}

fn seek_value(
    expander: &mut RowExpander<'_>,
    row: u32,
    (sought, hubs): (&Sought<'_>, &mut Hubs<'_>),
    value: &Value,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    let origin = || Origin::of_value(value.clone());
    if hubs.has_tables()
        && let Some(hits) = hubs.hits(&origin(), row, context)?
    {
        hits.iter().for_each(|hit| expander.add_node(row, hit.node));
        return expander.flush_full(context, rest);
    }
    let count = Cell::new(0);
    let seek = |read: &GraphRead, cursor: &mut ScanCursor, limit, ids: &mut Vec<NodeId>| {
        let before = ids.len();
        read.seek_equal(sought.index, value, cursor, limit, ids)?;
        count.set(count.get() + ids.len() - before);
        Ok(())
    };
    let test = |found: &Value| found.equals(value) == Some(true);
    let flow = sought.draw(expander, row, context, rest, seek, test)?;
    if count.get() >= hub_hits(context) {
        // The row may have had enough after a small part of them.
        hubs.visit(origin(), 4 * count.get(), context)?;
    }
    Ok(flow)
}
