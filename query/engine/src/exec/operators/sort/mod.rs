//! ORDER BY, with or without a limit.
//!
//! Rows are kept in columns next to the columns of their keys; sorting permutes row numbers. With a
//! limit, whatever cannot be among the first rows any more is dropped now and then; from then on, rows whose first key
//! is a number, a string or a time behind that of the last row kept are not taken in, nor their other properties read.
//! Numbers and times tell that within one batch. Without a limit, properties that only break ties are read for the rows that tie.
//! If only the [best row of each group](top_1_per_group) is taken behind the sort, most others are left out. Rows that exceed the memory
//! go [to disk](external).

mod external;
pub(crate) mod ordering;
mod top_1_per_group;
pub(crate) mod top_n_filter;

use std::iter::repeat_n;

use retrograph_graph::value::Value;
use smallvec::SmallVec;

use self::ordering::{first_rows, last_of_first, ties};
use self::top_1_per_group::candidates;
use crate::base::error::QueryError;
use crate::exec::batch::{BATCH_ROWS_MAX, Batch, all_rows};
use crate::exec::context::Context;
use crate::exec::expressions::kernels::Selected;
use crate::exec::expressions::{cannot_fail, eval, eval_on, kernels, used};
use crate::exec::live_slots::Live;
use crate::exec::pipeline::{Flow, Rest, row_count};
use crate::exec::row_buffer::bytes_behind;
use crate::exec::vector::Vector;
use crate::plan::expression::Comparison;
use crate::plan::operator::SortKey;
use crate::plan::{Expression, Step};

/// The rows to be sorted.
#[derive(Default)]
pub(crate) struct SortState {
    rows: Batch,
    keys: Vec<Vector>,
    limit: Option<usize>,
    /// The first key of the last row that was within the limit when rows were dropped, or left out of a batch.
    last_kept: Option<Value>,
    /// Whether the rows are those of one batch, which was searched for [the best of each group](top_1_per_group) as it came.
    are_candidates: bool,
    charged: usize,
    spilled: Option<Box<external::Spilled>>,
}

/// With a limit, rows are dropped once there are twice as many, and so many more.
const SPARE_ROWS: usize = 256;

/// Fewer rows of a batch are not worth leaving out.
const DROPPED_ROWS_MIN: usize = 16;

/// A batch of which more than this part is not behind the last row kept is searched for a closer bound.
const TAKEN_PART: usize = 4;

/// How many keys, from the first on, are computed for all rows. The others are properties of what is kept anyway.
fn eager_keys(keys: &[SortKey], has_limit: bool, live: &Live, context: &Context<'_>) -> usize {
    let can_wait = |key: &SortKey| matches!(&key.expression, Expression::Property(of, _) if matches!(**of, Expression::Slot(slot) if live.contains(&slot)));
    match !has_limit && context.deleted.is_none() && keys.iter().skip(1).all(can_wait) {
        true => keys.len().min(1),
        false => keys.len(),
    }
}

impl SortState {
    /// Forgets everything.
    pub(crate) fn begin(&mut self) {
        *self = Self::default();
    }

    /// The same where it has had rows, and gives their memory back.
    pub(crate) fn forget(&mut self, context: &mut Context<'_>) {
        context.release(self.charged);
        self.begin();
    }

    /// Whether no row has come yet.
    pub(super) const fn is_unused(&self) -> bool {
        self.keys.is_empty()
    }

    pub(super) fn rows_held(&self) -> usize {
        self.rows.rows + self.spilled.as_ref().map_or(0, |spilled| spilled.rows)
    }

    /// Takes the rows of a batch. `next` are the steps that get them in the end, as far as they are known.
    pub(crate) fn push(
        &mut self,
        (keys, limit): (&[SortKey], Option<&Expression>),
        next: &[Step],
        mut batch: Batch,
        live: &Live,
        context: &mut Context<'_>,
    ) -> Result<(), QueryError> {
        if self.keys.is_empty() {
            self.keys = vec![Vector::Absent; eager_keys(keys, limit.is_some(), live, context)];
            if let Some(limit) = limit {
                let limit = row_count("LIMIT", limit, context)?;
                self.limit = Some(usize::try_from(limit).unwrap_or(usize::MAX));
            }
        }
        let Some((first, others)) = keys.split_first() else {
            return Ok(());
        };
        let rows_max = self.limit.map_or(usize::MAX, |limit| {
            limit.saturating_mul(2).saturating_add(SPARE_ROWS)
        });
        if self.last_kept.is_none() && batch.rows / 2 > rows_max {
            // Its first rows tell which of the others need not be taken in.
            let rows = all_rows(batch.rows);
            let parts = <[_; 2]>::from(rows.split_at(rows_max + 1));
            let mut parts = parts.into_iter().map(|rows| batch.gather_all(rows));
            return parts.try_for_each(|part| self.push((keys, limit), next, part, live, context));
        }
        let first_values = eval(&first.expression, &batch, context)?;
        let mut values = SmallVec::<Vector, 4>::new();
        let selected = match self.limit {
            Some(limit) => self.leading(first, &first_values, batch.rows, limit)?,
            None => candidates(&batch, (first, &first_values), next, context)
                .map_or(Selected::All, Selected::Some),
        };
        self.are_candidates = self.rows.rows == 0 && !next.is_empty();
        match selected {
            Selected::All => {
                values.push(first_values.into_owned());
                for (place, key) in (1..).zip(others) {
                    if place < self.keys.len() || !cannot_fail(&key.expression, &batch, context) {
                        values.push(eval(&key.expression, &batch, context)?.into_owned());
                    }
                }
            }
            Selected::Some(rows) => {
                values.push(first_values.gather(&rows));
                for (place, SortKey { expression, .. }) in (1..).zip(others) {
                    values.push(match cannot_fail(expression, &batch, context) {
                        true if rows.is_empty() || place >= self.keys.len() => continue,
                        true => eval_on(expression, &batch, &rows, context)?,
                        false => eval(expression, &batch, context)?.gather(&rows),
                    });
                }
                if rows.is_empty() {
                    return Ok(());
                }
                batch = batch.gather(&rows, live);
            }
        }
        let mut bytes = batch.rows * 4;
        for (column, values) in self.keys.iter_mut().zip(values) {
            bytes += values.bytes_behind(column, batch.rows);
            match self.rows.rows {
                0 => *column = values,
                held => column.append(held, &values, batch.rows),
            }
        }
        bytes += bytes_behind(&self.rows, &batch, live, context);
        context.charge("Sort", bytes)?;
        self.charged += bytes;
        match self.rows.rows {
            0 => {
                batch.retain(live);
                self.rows = batch;
            }
            _ => self.rows.append(&batch, live),
        }
        if let Some(limit) = self.limit
            && self.rows.rows > rows_max
        {
            self.prune(keys, limit, live, context);
        }
        self.spill_if_large(keys, live, context)
    }

    /// Takes what another state of the same step has, as if its rows came now.
    pub(crate) fn merge(
        &mut self,
        other: Self,
        live: &Live,
        context: &mut Context<'_>,
    ) -> Result<(), QueryError> {
        context.charge("Sort", other.charged)?;
        if self.keys.is_empty() {
            *self = other;
        } else if other.rows.rows > 0 {
            self.charged += other.charged;
            self.are_candidates = false;
            for (column, values) in self.keys.iter_mut().zip(&other.keys) {
                column.append(self.rows.rows, values, other.rows.rows);
            }
            self.rows.append(&other.rows, live);
        }
        Ok(())
    }

    /// A value of the first key behind which no row will be within the limit, once there are so many rows.
    pub(super) fn last_within_limit(
        &mut self,
        keys: &[SortKey],
        live: &Live,
        context: &mut Context<'_>,
    ) -> Option<&Value> {
        let limit = self.limit?;
        if self.last_kept.is_none() && self.rows.rows >= limit {
            self.prune(keys, limit, live, context);
        }
        self.last_kept.as_ref()
    }

    /// The rows of a batch that may come to be within the limit, by the values of their first key. Where values keep getting better,
    /// as for the latest events, each batch has to set the bound anew.
    fn leading(
        &mut self,
        key: &SortKey,
        first: &Vector,
        rows: usize,
        limit: usize,
    ) -> Result<Selected, QueryError> {
        let selected = self.within_limit(key, first, rows)?;
        let count = match &selected {
            Selected::All => rows,
            Selected::Some(rows) => rows.len(),
        };
        if count > limit.saturating_add(DROPPED_ROWS_MIN)
            && count > rows / TAKEN_PART
            && let Some(last) = last_of_first(first, rows, limit, key.descending)
        {
            self.last_kept = Some(last);
            return self.within_limit(key, first, rows);
        }
        Ok(selected)
    }

    /// Those that are not behind the last row kept.
    fn within_limit(
        &self,
        key: &SortKey,
        first: &Vector,
        rows: usize,
    ) -> Result<Selected, QueryError> {
        let Some(last) = &self.last_kept else {
            return Ok(Selected::All);
        };
        // What is less or greater than one of these is ordered so; of all else nothing is known.
        if !matches!(
            last,
            Value::Int(_)
                | Value::Float(_)
                | Value::String(_)
                | Value::Date(_)
                | Value::LocalDateTime(_)
                | Value::DateTime(_)
        ) {
            return Ok(Selected::All);
        }
        let comparison = match key.descending {
            true => Comparison::Less,
            false => Comparison::Greater,
        };
        let behind = kernels::compare(comparison, first, &Vector::Constant(last.clone()), rows);
        let others = kernels::truths(&behind, rows)?
            .iter()
            .map(|is_behind| !is_behind)
            .collect();
        kernels::selected(&Vector::bools(others), rows)
    }

    /// The row numbers in order; only the first `limit` if there is one.
    fn order(&self, keys: &[SortKey]) -> Vec<u32> {
        let columns = self
            .keys
            .iter()
            .zip(keys)
            .map(|(column, key)| (column, key.descending));
        first_rows(columns, self.rows.rows, self.limit.unwrap_or(usize::MAX))
    }

    /// The same by all keys, also those that have not been read yet.
    fn whole_order(
        &self,
        keys: &[SortKey],
        context: &mut Context<'_>,
    ) -> Result<Vec<u32>, QueryError> {
        let mut order = self.order(keys);
        if (1..keys.len()).contains(&self.keys.len()) {
            self.break_ties(&mut order, keys, context)?;
        }
        Ok(order)
    }

    /// Orders the rows that tie in the first key by the others, which are read for that.
    fn break_ties(
        &self,
        order: &mut [u32],
        keys: &[SortKey],
        context: &mut Context<'_>,
    ) -> Result<(), QueryError> {
        let ties = ties(&self.keys[0], order);
        let places = ties.iter().flat_map(Clone::clone);
        let rows = Vec::from_iter(places.clone().map(|place| order[place]));
        if rows.is_empty() {
            return Ok(());
        }
        let numbers = (0..)
            .zip(&ties)
            .flat_map(|(number, tie)| repeat_n(number, tie.len()));
        let mut columns = vec![(Vector::ints(numbers.collect()), false)];
        let mut charged = 0;
        for key in &keys[1..] {
            let mut column = Vector::Absent;
            for (at, part) in rows.chunks(BATCH_ROWS_MAX).enumerate() {
                let batch = self.rows.gather(part, &used(&key.expression));
                let values = eval(&key.expression, &batch, context)?;
                let bytes = values.bytes_behind(&column, part.len());
                context.charge("Sort", bytes)?;
                charged += bytes;
                column.append(at * BATCH_ROWS_MAX, &values, part.len());
            }
            columns.push((column, key.descending));
        }
        let columns = columns.iter().map(|(column, descends)| (column, *descends));
        for (place, at) in places.zip(first_rows(columns, rows.len(), usize::MAX)) {
            order[place] = rows[at as usize];
        }
        context.release(charged);
        Ok(())
    }

    fn prune(&mut self, keys: &[SortKey], limit: usize, live: &Live, context: &mut Context<'_>) {
        let mut order = self.order(keys);
        order.truncate(limit);
        let last = order.last().zip(self.keys.first());
        self.last_kept = last.map(|(row, first)| first.get(*row as usize));
        // Back to the order of arrival, so that ties still resolve by it.
        order.sort_unstable();
        self.keep(&order, live);
        let bytes = self.rows.bytes()
            + self
                .keys
                .iter()
                .map(|column| column.bytes(order.len()))
                .sum::<usize>();
        context.release(self.charged.saturating_sub(bytes));
        self.charged = self.charged.min(bytes);
    }

    /// Forgets all rows but some.
    fn keep(&mut self, rows: &[u32], live: &Live) {
        for column in &mut self.keys {
            *column = column.gather(rows);
        }
        self.rows = self.rows.gather(rows, live);
    }

    /// Pushes the rows on in order.
    pub(crate) fn finish(
        &mut self,
        keys: &[SortKey],
        live: &Live,
        context: &mut Context<'_>,
        rest: &mut Rest<'_>,
    ) -> Result<Flow, QueryError> {
        if let Some(spilled) = self.spilled.take() {
            return self.finish_spilled(*spilled, (keys, live), context, rest);
        }
        if let ([key, ..], [values, ..], None) = (keys, &self.keys[..], self.limit)
            && !self.are_candidates
            && let Some(rows) = candidates(&self.rows, (key, values), rest.steps(), context)
        {
            self.keep(&rows, live);
        }
        let order = self.whole_order(keys, context)?;
        let rows = std::mem::take(&mut self.rows);
        let charged = self.charged;
        self.begin();
        for part in order.chunks(BATCH_ROWS_MAX) {
            if rest.push(context, rows.gather(part, live))? == Flow::Stop {
                break;
            }
        }
        context.release(charged);
        Ok(Flow::More)
    }
}
