//! `reduce` and `allReduce`.

use retrograph_graph::value::Value;

use super::calls::check_joined_bytes;
use super::lists::{in_parts, length, not_a_list, unfold};
use super::{depth_limit, eval, eval_part, per_row, used};
use crate::base::error::{QueryError, RuntimeError};
use crate::exec::batch::{Batch, all_rows};
use crate::exec::context::Context;
use crate::exec::operators::scan::known;
use crate::exec::row_expander::relationship_vector;
use crate::exec::vector::Vector;
use crate::functions::operators;
use crate::plan::expression::Arithmetic;
use crate::plan::purity::is_steady;
use crate::plan::{Expression, Slot, nesting};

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

/// So many trails, or addends of items, are computed side by side.
const SIDE_BY_SIDE_MIN: usize = 16;

/// The addends of more items than this would take too much memory.
const SUMMED_ITEMS_MAX: usize = 1 << 18;

const fn are_numbers(values: &Vector) -> bool {
    matches!(
        values,
        Vector::Int { .. }
            | Vector::Float { .. }
            | Vector::Constant(Value::Int(_) | Value::Float(_))
    )
}

impl Reduction<'_> {
    /// The results for a batch that has the accumulator. The addends are computed for all items together, and then added in the
    /// order of the body; none unless they are numbers.
    fn sums(
        &self,
        addends: &[&Expression],
        lists: &Vector,
        batch: &Batch,
        context: &mut Context<'_>,
    ) -> Result<Option<Vector>, QueryError> {
        let count = (0..batch.rows).map(|row| length(lists, row)).sum();
        if !(SIDE_BY_SIDE_MIN..=SUMMED_ITEMS_MAX).contains(&count) {
            return Ok(None);
        }
        let items = unfold(lists, self.item, addends, batch, context)?;
        let columns = addends
            .iter()
            .rev()
            .map(|addend| eval(addend, &items.batch, context));
        let columns = columns.collect::<Result<Vec<_>, _>>()?;
        if !columns.iter().all(|column| are_numbers(column)) {
            return Ok(None);
        }
        let mut places = 0..count;
        let sums = per_row(batch.rows, |row| {
            let Some(count) = items.counts[row] else {
                return Ok(Value::Null);
            };
            let mut sum = batch.get(self.accumulator, row);
            for place in places.by_ref().take(count) {
                for column in &columns {
                    match (&mut sum, &**column) {
                        (
                            Value::Float(sum),
                            Vector::Float {
                                values,
                                nulls: None,
                            },
                        ) => *sum += values[place],
                        _ => {
                            sum = operators::arithmetic(Arithmetic::Add, &sum, &column.get(place))?
                        }
                    }
                }
            }
            Ok(sum)
        });
        sums.map(Some)
    }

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
        let trails = Vec::from_iter((0..batch.rows).map(|row| trails.get(row)));
        // The longest first, so that those which have ended can be cut off.
        let mut open = all_rows(batch.rows);
        open.sort_by_key(|row| std::cmp::Reverse(trails[*row as usize].len()));
        let (mut values, mut results) = (initial.gather(&open), vec![Value::Null; batch.rows]);
        let slots = used(self.body);
        for place in 0.. {
            if !are_numbers(&values) {
                return Ok(None);
            }
            while let Some(row) = open.pop_if(|row| trails[*row as usize].len() == place) {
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
                        .map(|row| trails[*row as usize][place])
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
    depth_limit::check(&value, "reduce()", context)?;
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
    let lists = eval_part(of.list, batch, context)?.into_owned();
    if let Some(Some(numbers)) = known(of.of_all_rows(&initial, &lists, batch, context))? {
        return Ok(numbers);
    }
    let addends = of.addends();
    let is_short = batch.rows == 1 && length(&lists, 0) < SIDE_BY_SIDE_MIN;
    if is_short || addends.is_empty() || !are_numbers(&initial) || !is_steady(of.body) {
        return one_by_one(of, &initial, &lists, batch, context);
    }
    let mut batch = batch.gather(&all_rows(batch.rows), &used(of.body));
    batch.set(of.accumulator, initial);
    in_parts(
        &lists,
        &batch,
        context,
        &mut |lists, part, context| match known(of.sums(&addends, lists, part, context))?.flatten()
        {
            Some(sums) => Ok(sums),
            None => one_by_one(of, part.column(of.accumulator), lists, part, context),
        },
    )
}

/// The same item after item.
fn one_by_one(
    of: &Reduction<'_>,
    initial: &Vector,
    lists: &Vector,
    batch: &Batch,
    context: &mut Context<'_>,
) -> Result<Vector, QueryError> {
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
                depth_limit::check(&value, "reduce()", context)?;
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
