//! Expressions that bind a variable to each item of a list.
//!
//! The items of the lists of all rows form one inner batch, beside which the columns that the body
//! needs are repeated; so the body runs over flat vectors, too.

use std::sync::Arc;

use retrograph_graph::value::Value;

use super::batch::{Batch, all_rows};
use super::context::Context;
use super::depth;
use super::expression::{check_joined_bytes, eval, per_row, used};
use super::kernels::{self, Selected};
use super::row_expander::relationship_vector;
use super::scan::known;
use super::vector::Vector;
use crate::base::error::{QueryError, RuntimeError};
use crate::plan::expression::{Arithmetic, Quantifier};
use crate::plan::purity::is_steady;
use crate::plan::{Expression, Slot, nesting};

/// The items of the lists of a batch.
struct Items {
    /// The batch with one row for each item.
    batch: Batch,
    /// For each row of the outer batch the number of its items; `None` for a null list.
    counts: Vec<Option<usize>>,
}

fn not_a_list(value: &Value) -> QueryError {
    RuntimeError::type_error(format!("a list is needed here, not {}", value.type_name())).into()
}

/// The lists of several rows are unfolded together if they have no more items than this.
const ITEMS_MAX: usize = 1 << 14;

/// Has `work` compute a value for each row from its list, for so few rows at a time that their items take little memory.
pub(super) fn in_parts(
    lists: &Vector,
    batch: &Batch,
    work: &mut dyn FnMut(&Vector, &Batch) -> Result<Vector, QueryError>,
) -> Result<Vector, QueryError> {
    let length = |row| match lists {
        Vector::Trails { trails, .. } => trails.get(row).len(),
        _ => match &*lists.value(row) {
            Value::List(items) => items.len(),
            _ => 0,
        },
    };
    if batch.rows == 1 || (0..batch.rows).map(length).sum::<usize>() <= ITEMS_MAX {
        return work(lists, batch);
    }
    let mut values = Vector::Absent;
    for half in all_rows(batch.rows).chunks(batch.rows.div_ceil(2)) {
        let more = in_parts(&lists.gather(half), &batch.gather_all(half), work)?;
        values.append(half[0] as usize, &more, half.len());
    }
    Ok(values)
}

fn unfold(
    lists: &Vector,
    item: Slot,
    bodies: &[&Expression],
    batch: &Batch,
    context: &mut Context<'_>,
) -> Result<Items, QueryError> {
    let mut counts = Vec::with_capacity(batch.rows);
    let mut origins: Vec<u32> = Vec::new();
    let mut items: Vec<Value> = Vec::new();
    for (row, number) in (0..batch.rows).zip(0u32..) {
        match lists.get(row) {
            Value::Null => counts.push(None),
            Value::List(list) => {
                counts.push(Some(list.len()));
                origins.resize(origins.len() + list.len(), number);
                items.extend(list.iter().cloned());
            }
            other => return Err(not_a_list(&other)),
        }
    }
    context.tick(items.len())?;
    let mut slots: Vec<Slot> = bodies.iter().flat_map(|body| used(body)).collect();
    slots.retain(|slot| *slot != item);
    let mut inner = if batch.rows == 1 {
        // One row: its values are constants for all items.
        let mut inner = batch.row(0, &slots);
        inner.rows = items.len();
        inner
    } else {
        batch.gather(&origins, &slots)
    };
    inner.tags = None;
    inner.set(item, Vector::from_values(items));
    Ok(Items {
        batch: inner,
        counts,
    })
}

/// `[item IN list WHERE filter | map]`.
pub(crate) fn comprehension(
    item: Slot,
    lists: &Vector,
    filter: Option<&Expression>,
    map: Option<&Expression>,
    batch: &Batch,
    context: &mut Context<'_>,
) -> Result<Vector, QueryError> {
    let bodies: Vec<&Expression> = filter.iter().chain(&map).copied().collect();
    let mut items = unfold(lists, item, &bodies, batch, context)?;
    if let Some(filter) = filter
        && items.batch.rows > 0
    {
        let keep = eval(filter, &items.batch, context)?.into_owned();
        if let Selected::Some(kept) = kernels::selected(&keep, items.batch.rows)? {
            let mut kept_before = 0;
            let mut end = 0;
            for count in items.counts.iter_mut().flatten() {
                end += *count;
                let kept_so_far = kept.partition_point(|&row| (row as usize) < end);
                *count = kept_so_far - kept_before;
                kept_before = kept_so_far;
            }
            items.batch = items.batch.gather_all(&kept);
        }
    }
    let values = match map {
        Some(map) if items.batch.rows > 0 => eval(map, &items.batch, context)?.into_owned(),
        _ => items.batch.column(item).clone(),
    };
    let mut at = 0;
    per_row(batch.rows, |row| {
        let Some(count) = items.counts[row] else {
            return Ok(Value::Null);
        };
        let list: Arc<[Value]> = (at..at + count).map(|at| values.get(at)).collect();
        at += count;
        Ok(Value::List(list))
    })
}

/// `all(item IN list WHERE predicate)` and its kin.
pub(crate) fn quantified(
    quantifier: Quantifier,
    item: Slot,
    lists: &Vector,
    predicate: &Expression,
    batch: &Batch,
    context: &mut Context<'_>,
) -> Result<Vector, QueryError> {
    let items = unfold(lists, item, &[predicate], batch, context)?;
    let truths = if items.batch.rows > 0 {
        match eval(predicate, &items.batch, context) {
            Ok(truths) => truths.into_owned(),
            Err(QueryError::Runtime(_)) => {
                return one_by_one(quantifier, predicate, &items, context);
            }
            Err(error) => return Err(error),
        }
    } else {
        Vector::Absent
    };
    let mut at = 0;
    per_row(batch.rows, |row| {
        let Some(count) = items.counts[row] else {
            return Ok(Value::Null);
        };
        let (mut holds, mut fails, mut unknown) = (0, 0, 0);
        for at in at..at + count {
            match kernels::ternary(&truths, at)? {
                Some(true) => holds += 1,
                Some(false) => fails += 1,
                None => unknown += 1,
            }
        }
        at += count;
        Ok(judged(quantifier, holds, fails, unknown))
    })
}

/// The answer that no further item can change.
fn decided(quantifier: Quantifier, holds: u32, fails: u32) -> Option<bool> {
    match quantifier {
        Quantifier::All if fails > 0 => Some(false),
        Quantifier::Any if holds > 0 => Some(true),
        Quantifier::None if holds > 0 => Some(false),
        Quantifier::Single if holds > 1 => Some(false),
        _ => None,
    }
}

/// The answer when all items have been asked.
fn judged(quantifier: Quantifier, holds: u32, fails: u32, unknown: u32) -> Value {
    let truth = match (decided(quantifier, holds, fails), quantifier) {
        (Some(truth), _) => truth,
        _ if unknown > 0 => return Value::Null,
        (None, Quantifier::All | Quantifier::None) => true,
        (None, Quantifier::Any) => false,
        (None, Quantifier::Single) => holds == 1,
    };
    Value::Bool(truth)
}

/// The same item after item, for a predicate that fails for some: an item behind the one that decides is not asked.
fn one_by_one(
    quantifier: Quantifier,
    predicate: &Expression,
    items: &Items,
    context: &mut Context<'_>,
) -> Result<Vector, QueryError> {
    let mut end = 0;
    per_row(items.counts.len(), |row| {
        let Some(count) = items.counts[row] else {
            return Ok(Value::Null);
        };
        let start = end;
        end += count;
        let (mut holds, mut fails, mut unknown) = (0, 0, 0);
        for at in start..end {
            context.tick(1)?;
            let one = items
                .batch
                .gather_all(&[u32::try_from(at).unwrap_or(u32::MAX)]);
            let truth = eval(predicate, &one, context)?.into_owned();
            match kernels::ternary(&truth, 0)? {
                Some(true) => holds += 1,
                Some(false) => fails += 1,
                None => unknown += 1,
            }
            if let Some(truth) = decided(quantifier, holds, fails) {
                return Ok(Value::Bool(truth));
            }
        }
        Ok(judged(quantifier, holds, fails, unknown))
    })
}

/// What `reduce` and `allReduce` compute.
pub(crate) struct Reduction<'p> {
    pub(crate) accumulator: Slot,
    pub(crate) initial: &'p Expression,
    pub(crate) item: Slot,
    pub(crate) list: &'p Expression,
    pub(crate) body: &'p Expression,
    /// What `allReduce` demands of each value of the accumulator.
    pub(crate) predicate: Option<&'p Expression>,
}

/// So many trails are reduced side by side.
const SIDE_BY_SIDE_MIN: usize = 16;

impl Reduction<'_> {
    /// The results of many trails, by one relationship of each at a time; none unless all values on the way are numbers.
    fn of_all_rows(
        &self,
        initial: &Vector,
        lists: &Vector,
        batch: &Batch,
        context: &mut Context<'_>,
    ) -> Result<Option<Vector>, QueryError> {
        let Vector::Trails { trails, view } = lists else {
            return Ok(None);
        };
        if batch.rows < SIDE_BY_SIDE_MIN || self.predicate.is_some() || !is_steady(self.body) {
            return Ok(None);
        }
        // The longest first, so that those which have ended can be cut off.
        let mut open = all_rows(batch.rows);
        open.sort_by_key(|row| std::cmp::Reverse(trails.get(*row as usize).len()));
        let (mut values, mut results) = (initial.gather(&open), vec![Value::Null; batch.rows]);
        let slots = used(self.body);
        for place in 0.. {
            if !matches!(
                values,
                Vector::Int { .. }
                    | Vector::Float { .. }
                    | Vector::Constant(Value::Int(_) | Value::Float(_))
            ) {
                return Ok(None);
            }
            while let Some(row) = open.pop_if(|row| trails.get(*row as usize).len() == place) {
                results[row as usize] = values.get(open.len());
            }
            if open.is_empty() {
                break;
            }
            context.tick(open.len())?;
            values.truncate(open.len());
            let mut inner = batch.gather(&open, &slots);
            inner.set(self.accumulator, values);
            inner.set(
                self.item,
                relationship_vector(
                    open.iter()
                        .map(|row| trails.get(*row as usize)[place])
                        .collect(),
                    *view,
                ),
            );
            values = eval(self.body, &inner, context)?.into_owned();
        }
        Ok(Some(Vector::from_values(results)))
    }

    /// What is added, last first, if the body is `accumulator + … + …` and nothing else reads the accumulator.
    fn addends(&self) -> Vec<&Expression> {
        let (mut first, mut addends) = (self.body, Vec::new());
        while let Expression::Arithmetic(Arithmetic::Add, left, right) = first
            && !used(right).contains(&self.accumulator)
        {
            first = left;
            addends.push(&**right);
        }
        match first {
            Expression::Slot(slot) if *slot == self.accumulator && self.predicate.is_none() => {
                addends
            }
            _ => Vec::new(),
        }
    }

    /// Has a text grow in place by what such a body makes of an empty one; gives it with the items from which on that is no text.
    fn concatenated<'i>(
        &self,
        first: &str,
        mut items: &'i [Value],
        row: &mut Batch,
        context: &mut Context<'_>,
    ) -> Result<(Value, &'i [Value]), QueryError> {
        let mut text = first.to_owned();
        row.set(self.accumulator, Vector::Constant(Value::string("")));
        while let [item, others @ ..] = items {
            context.tick(1)?;
            row.set(self.item, Vector::Constant(item.clone()));
            let Value::String(more) = eval(self.body, row, context)?.get(0) else {
                break;
            };
            check_joined_bytes(text.len() + more.len(), context)?;
            text.push_str(&more);
            items = others;
        }
        Ok((Value::String(text.into()), items))
    }
}

/// A list to which a value is added for each item. It grows in place, where `+` would copy it each time.
fn appended(
    first: &[Value],
    addend: &Expression,
    (slot, items): (Slot, &[Value]),
    mut row: Batch,
    context: &mut Context<'_>,
) -> Result<Value, QueryError> {
    let (mut list, mut is_null) = (first.to_vec(), false);
    for item in items {
        context.tick(1)?;
        row.set(slot, Vector::Constant(item.clone()));
        match eval(addend, &row, context)?.get(0) {
            Value::Null => is_null = true,
            _ if is_null => {}
            Value::List(more) => list.extend_from_slice(&more),
            one => list.push(one),
        }
        check_joined_bytes(size_of_val(&list[..]), context)?;
    }
    let value = if is_null {
        Value::Null
    } else {
        Value::list(list)
    };
    depth::check(&value, "reduce()", context)?;
    Ok(value)
}

/// `reduce(accumulator = initial, item IN list | body)`: the last value of the accumulator. With a
/// predicate, whether each value meets it: false as soon as one does not, null if it is unknown of one.
pub(crate) fn reduce(
    of: &Reduction<'_>,
    batch: &Batch,
    context: &mut Context<'_>,
) -> Result<Vector, QueryError> {
    let initial = eval(of.initial, batch, context)?.into_owned();
    let lists = eval(of.list, batch, context)?.into_owned();
    if let Some(Some(numbers)) = known(of.of_all_rows(&initial, &lists, batch, context))? {
        return Ok(numbers);
    }
    let addends = of.addends();
    let between_looks = nesting::UNCHECKED_MAX.div_ceil(nesting::of_expression(of.body).max(1));
    let mut slots = used(of.body);
    slots.extend(of.predicate.iter().flat_map(|predicate| used(predicate)));
    per_row(batch.rows, |row| {
        let items = match lists.get(row) {
            Value::Null => return Ok(Value::Null),
            Value::List(items) => items,
            other => return Err(not_a_list(&other)),
        };
        let mut inner = batch.row(row, &slots);
        let mut value = initial.get(row);
        let mut items = &items[..];
        match (&addends[..], &value) {
            ([addend], Value::List(first)) => {
                return appended(first, addend, (of.item, items), inner, context);
            }
            ([_, ..], Value::String(first)) => {
                (value, items) = of.concatenated(first, items, &mut inner, context)?
            }
            _ => {}
        }
        let mut holds = Value::Bool(true);
        for (next, number) in items.iter().zip(1_usize..) {
            context.tick(1)?;
            inner.set(of.accumulator, Vector::Constant(value));
            inner.set(of.item, Vector::Constant(next.clone()));
            value = eval(of.body, &inner, context)?.get(0);
            if number % between_looks == 0 || number == items.len() {
                depth::check(&value, "reduce()", context)?;
            }
            let Some(predicate) = of.predicate else {
                continue;
            };
            inner.set(of.accumulator, Vector::Constant(value.clone()));
            match eval(predicate, &inner, context)?.get(0) {
                Value::Bool(true) => {}
                Value::Bool(false) => return Ok(Value::Bool(false)),
                Value::Null => holds = Value::Null,
                other => {
                    return Err(RuntimeError::type_error(format!(
                        "the predicate of allReduce() is a boolean, not {}",
                        other.type_name()
                    ))
                    .into());
                }
            }
        }
        Ok(match of.predicate {
            None => value,
            Some(_) => holds,
        })
    })
}
