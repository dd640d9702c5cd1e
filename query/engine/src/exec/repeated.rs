//! Loops over lists, and functions of large values, are computed once for rows in succession that give them the same arguments.
//!
//! So `[x IN list | x / apoc.coll.sum(list)]` adds the list up once. Lists and maps are the same if they share their memory; no item
//! is looked at. The last value is kept from batch to batch, for as long as the view stays the same.

use std::borrow::Cow;
use std::sync::{Arc, Weak};

use retrograph_graph::value::{Map, Value};
use smallvec::SmallVec;

use super::batch::Batch;
use super::context::Context;
use super::expression::used;
use super::memo::{View, view_of};
use super::moment::Moment;
use super::vector::{LONG_TEXT_BYTES, Vector, are_shared};
use crate::base::error::QueryError;
use crate::plan::Expression;
use crate::plan::expression::LoopId;
use crate::plan::purity::is_steady;

/// With fewer items, computing a value again takes no longer than keeping it.
const ITEMS_MIN: usize = 32;

/// What is computed. The address of a call only keeps calls of one function from taking each other's place: copies of
/// expressions come and go, so another may get it.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Subject {
    Loop(u64),
    /// What a loop compares of each item.
    Keys(u64),
    Call {
        function: usize,
        address: usize,
    },
    Slice {
        address: usize,
    },
    Join {
        address: usize,
    },
    Test {
        test: u8,
        address: usize,
    },
}

/// The last arguments of a subject, and its value once they have come twice.
#[derive(Default)]
pub(super) struct Last {
    views: Option<(View, Option<Moment>)>,
    arguments: Vec<Argument>,
    value: Option<Value>,
    charged: usize,
}

/// An argument that is kept. A weak reference lets the items go, and gives the address to no other list or map.
enum Argument {
    List(Weak<[Value]>),
    Map(Weak<Map>),
    Other(Value),
}

impl Argument {
    /// One for a value, and the bytes that it keeps.
    fn of(value: &Value) -> (Self, usize) {
        match value {
            Value::List(items) => (Self::List(Arc::downgrade(items)), size_of_val(&items[..])),
            Value::Map(map) => (Self::Map(Arc::downgrade(map)), 0),
            other => (Self::Other(other.clone()), other.heap_bytes()),
        }
    }

    fn is(&self, value: &Value) -> bool {
        match (self, value) {
            (Self::List(own), Value::List(items)) => std::ptr::eq(own.as_ptr(), &**items),
            (Self::Map(own), Value::Map(map)) => std::ptr::eq(own.as_ptr(), &**map),
            (Self::Other(own), value) => are_identical(own, value),
            _ => false,
        }
    }
}

/// Whether nothing tells two values apart, as far as that is seen at once.
fn are_identical(left: &Value, right: &Value) -> bool {
    are_shared(left, right) || !matches!(left, Value::List(_) | Value::Map(_)) && left.same(right)
}

/// Whether the first or the last row has a large value.
#[inline]
pub(super) fn is_large(column: &Vector, rows: usize) -> bool {
    let is_large = |row| match &*column.value(row) {
        Value::List(items) => items.len() >= ITEMS_MIN,
        Value::Map(map) => map.len() >= ITEMS_MIN,
        Value::String(text) => text.len() >= LONG_TEXT_BYTES,
        Value::Path(path) => path.nodes.len() >= ITEMS_MIN,
        _ => false,
    };
    rows > 0
        && matches!(
            column,
            Vector::Constant(_) | Vector::Any(_) | Vector::Dictionary { .. }
        )
        && (is_large(0) || is_large(rows - 1))
}

/// The values of a deterministic function or operator, which `compute` gives for the arguments of so many rows.
#[inline]
pub(super) fn of_call(
    subject: Subject,
    arguments: &[Cow<'_, Vector>],
    rows: usize,
    context: &mut Context<'_>,
    compute: impl Fn(&[Cow<'_, Vector>], usize, &mut Context<'_>) -> Result<Vector, QueryError>,
) -> Result<Vector, QueryError> {
    if !arguments.iter().any(|column| is_large(column, rows)) {
        return compute(arguments, rows, context);
    }
    context.check_limits()?;
    let columns: SmallVec<[&Vector; 4]> = arguments.iter().map(|column| &**column).collect();
    by_runs(subject, &columns, rows, context, &mut |firsts, context| {
        if firsts.len() == rows {
            return compute(arguments, rows, context);
        }
        let some = columns
            .iter()
            .map(|column| Cow::Owned(column.gather(firsts)));
        compute(&Vec::from_iter(some), firsts.len(), context)
    })
}

/// The values of a loop, which `compute` gives for a batch.
pub(super) fn of_loop(
    (id, expression): (&LoopId, &Expression),
    batch: &Batch,
    context: &mut Context<'_>,
    compute: &mut Compute<'_, Batch>,
) -> Result<Vector, QueryError> {
    let subject = Subject::Loop(id.number());
    if batch.rows < 2 && !context.has_last(subject) {
        // Single rows are compared once one has had many items.
        let before = context.ticks();
        let value = compute(batch, context);
        if context.ticks() >= before + ITEMS_MIN as u64 {
            context.memo().last.entry(subject).or_default();
        }
        return value;
    }
    if !is_steady(expression) {
        return compute(batch, context);
    }
    let slots = used(expression);
    let columns: SmallVec<[&Vector; 4]> = slots.iter().map(|slot| batch.column(*slot)).collect();
    by_runs(
        subject,
        &columns,
        batch.rows,
        context,
        &mut |firsts, context| match firsts.len() == batch.rows {
            true => compute(batch, context),
            false => compute(&batch.gather(firsts, &slots), context),
        },
    )
}

/// Gives the values of some rows.
type Compute<'c, Rows> = dyn FnMut(&Rows, &mut Context<'_>) -> Result<Vector, QueryError> + 'c;

/// Whether a row may differ from the one before it.
#[inline]
pub(super) fn changes_at(columns: &[&Vector], row: usize) -> bool {
    columns.iter().any(|column| match column {
        Vector::Absent | Vector::Constant(_) => false,
        Vector::Trails { .. } | Vector::NodeRange { .. } => true,
        Vector::Nodes { ids, .. } => ids[row - 1] != ids[row],
        Vector::Int {
            values,
            nulls: None,
        } => values[row - 1] != values[row],
        _ => !are_identical(&column.value(row - 1), &column.value(row)),
    })
}

/// The values of all rows, from those of the first of each run with identical arguments.
fn by_runs(
    subject: Subject,
    columns: &[&Vector],
    rows: usize,
    context: &mut Context<'_>,
    compute: &mut Compute<'_, [u32]>,
) -> Result<Vector, QueryError> {
    let (mut firsts, mut runs) = (Vec::new(), Vec::with_capacity(rows));
    for row in 0..rows {
        if row == 0 || changes_at(columns, row) {
            firsts.push(row as u32);
        }
        runs.push(firsts.len() as u32 - 1);
    }
    match firsts.len() {
        1 => {
            let mut last = context.memo().last.remove(&subject).unwrap_or_default();
            let value = last.value(columns, rows, context, compute);
            context.memo().last.insert(subject, last);
            value.map(Vector::Constant)
        }
        all if all == rows => compute(&firsts, context),
        _ => Ok(compute(&firsts, context)?.gather(&runs)),
    }
}

impl Last {
    /// The value of rows that all have the same arguments.
    fn value(
        &mut self,
        columns: &[&Vector],
        rows: usize,
        context: &mut Context<'_>,
        compute: &mut Compute<'_, [u32]>,
    ) -> Result<Value, QueryError> {
        let views = Some((view_of(context), context.probed()));
        let given = columns.iter().map(|column| column.value(0));
        let is_same = self.views == views
            && self.arguments.len() == columns.len()
            && self
                .arguments
                .iter()
                .zip(given.clone())
                .all(|(own, given)| own.is(&given));
        if is_same && let Some(value) = &self.value {
            return Ok(value.clone());
        }
        context.resize_memo(&mut self.charged, 0);
        *self = Self::default();
        let value = compute(&[0], context)?.get(0);
        let room = context.memo_room();
        let left = (is_same || rows > 1)
            .then(|| room_behind(room, &value))
            .flatten();
        let kept = left.map(|_| value.clone());
        let (arguments, bytes): (Vec<_>, SmallVec<[usize; 4]>) =
            given.map(|given| Argument::of(&given)).unzip();
        let bytes = bytes.iter().sum::<usize>() + room - left.unwrap_or(room);
        if context.resize_memo(&mut self.charged, bytes) {
            (self.views, self.arguments, self.value) = (views, arguments, kept);
        }
        Ok(value)
    }
}

/// The bytes that a value leaves of so many; none if it does not fit. It may have one long list in many places, so the count ends there.
fn room_behind(room: usize, value: &Value) -> Option<usize> {
    match value {
        Value::List(items) => items
            .iter()
            .try_fold(room.checked_sub(size_of_val(&items[..]))?, room_behind),
        Value::Map(map) => map.values().try_fold(
            room.checked_sub(3 * size_of::<Value>() * map.len())?,
            room_behind,
        ),
        other => room.checked_sub(other.heap_bytes()),
    }
}
