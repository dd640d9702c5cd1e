//! The values of a subquery expression by what it reads of its row, kept for as long as the view stays the same.

use std::sync::Arc;

use hashbrown::HashMap;
use retrograph_graph::ids::ElementId;
use retrograph_graph::value::{Value, ViewNumber};
use smallvec::SmallVec;

use super::hops;
use crate::base::error::QueryError;
use crate::base::repeats::Repeats;
use crate::exec::batch::Batch;
use crate::exec::context::Context;
use crate::exec::memo::{View, address, view_of};
use crate::exec::vector::{Vector, value_bytes};
use crate::plan::expression::SubqueryResult;
use crate::plan::purity::is_steady;
use crate::plan::{Pipeline, Slot, repeats};

/// Keeping the value of a row takes about as long as so many ticks.
const ROW_TICKS: u64 = 32;

/// So many rows are tried before it is asked whether that pays.
const ROWS_TRIED: u64 = 32;

/// Keeping values may cost this part of computing them, beyond what it saves.
const WASTED_PART: u64 = 16;

/// A value that nothing tells from an equal one, as something does 1.0 from 1.
#[derive(PartialEq, Eq, Hash)]
enum Argument {
    Null,
    Bool(bool),
    Int(i64),
    String(Arc<str>),
    Element(ElementId, ViewNumber),
}

impl Argument {
    fn of(value: Value) -> Option<Self> {
        Some(match value {
            Value::Null => Self::Null,
            Value::Bool(truth) => Self::Bool(truth),
            Value::Int(number) => Self::Int(number),
            Value::String(text) => Self::String(text),
            Value::Node(node) => Self::Element(node.id.into(), node.view),
            Value::Relationship(link) => Self::Element(link.id.into(), link.view),
            _ => return None,
        })
    }
}

type Key = SmallVec<[(Slot, Argument); 1]>;
type ByKey<T> = HashMap<Key, T, foldhash::fast::RandomState>;

/// Runs the subquery for the rows of a batch.
type Compute<'c> = dyn FnMut(&Batch, &mut Context<'_>) -> Result<Vector, QueryError> + 'c;

/// See the module.
#[derive(Default)]
pub(in crate::exec) struct Memoized {
    /// Whether it draws no random number and calls no procedure, once that is asked.
    is_repeatable: Option<bool>,
    view: Option<View>,
    values: ByKey<Value>,
    /// How many rows were looked up, and how many of them were spared a run.
    asked: u64,
    spared: u64,
    /// How many rows were computed, and the ticks of that.
    computed: u64,
    ticks: u64,
    charged: usize,
}

/// The values of a subquery that reads some slots.
pub(super) fn values(
    (pipeline, result): (&Pipeline, &SubqueryResult),
    slots: &[Slot],
    batch: &Batch,
    context: &mut Context<'_>,
    compute: &mut Compute<'_>,
) -> Result<Vector, QueryError> {
    let are_alike = batch
        .columns(slots)
        .all(|(_, column)| matches!(column, Vector::Constant(_)));
    let has_arguments = batch.columns(slots).next().is_some();
    if batch.rows == 0
        || has_arguments && batch.rows as u64 + context.ticks() / ROW_TICKS <= ROWS_TRIED
    {
        return compute(batch, context);
    }
    let known = context.memo().subqueries.remove(&address(pipeline));
    let mut known = known.unwrap_or_default();
    let is_repeatable = || {
        repeats::of(&mut pipeline.clone()) != Repeats::Never
            && !matches!(result, SubqueryResult::Collect(item) if !is_steady(item))
    };
    // A few first rows may be all, as behind a LIMIT. Whether their nodes are connected is told sooner than kept.
    let are_few = known.computed == 0 && batch.rows as u64 <= ROWS_TRIED;
    let values = if are_few && !are_alike && hops(pipeline) == Some(0) {
        known.compute(batch, context, compute)
    } else if !*known.is_repeatable.get_or_insert_with(is_repeatable) {
        compute(batch, context)
    } else if are_alike {
        let one = known.values(slots, &batch.row(0, slots), context, compute);
        one.map(|one| Vector::Constant(one.get(0)))
    } else {
        known.values(slots, batch, context, compute)
    };
    context.memo().subqueries.insert(address(pipeline), known);
    values
}

impl Memoized {
    fn pays(&self) -> bool {
        let saved = self
            .spared
            .saturating_mul(ROW_TICKS + self.ticks / self.computed.max(1));
        self.asked.saturating_sub(ROWS_TRIED) * ROW_TICKS
            <= saved.saturating_add(self.ticks / WASTED_PART)
    }

    fn compute(
        &mut self,
        batch: &Batch,
        context: &mut Context<'_>,
        compute: &mut Compute<'_>,
    ) -> Result<Vector, QueryError> {
        let before = context.ticks();
        let values = compute(batch, context);
        self.computed += batch.rows as u64;
        self.ticks += context.ticks().saturating_sub(before);
        values
    }

    fn values(
        &mut self,
        slots: &[Slot],
        batch: &Batch,
        context: &mut Context<'_>,
        compute: &mut Compute<'_>,
    ) -> Result<Vector, QueryError> {
        if !self.pays() {
            return self.compute(batch, context, compute);
        }
        let view = view_of(context);
        if self.view.replace(view) != Some(view) {
            self.values = ByKey::default();
            context.resize_memo(&mut self.charged, 0);
        }
        let columns = Vec::from_iter(batch.columns(slots));
        // The first row with each new key, and for each row its value or its place among those.
        let (mut new, mut rows, mut found) = (ByKey::default(), Vec::new(), Vec::new());
        for row in 0..batch.rows {
            let key = columns
                .iter()
                .map(|(slot, column)| Some((*slot, Argument::of(column.get(row))?)));
            let Some(key) = key.collect::<Option<Key>>() else {
                return self.compute(batch, context, compute);
            };
            found.push(self.values.get(&key).cloned().ok_or_else(|| {
                *new.entry(key).or_insert_with(|| {
                    rows.push(row as u32);
                    rows.len() - 1
                })
            }));
        }
        self.asked += batch.rows as u64;
        self.spared += (batch.rows - rows.len()) as u64;
        let mut computed = Vector::Absent;
        if !rows.is_empty() {
            let firsts = batch.gather(&rows, slots);
            computed = self.compute(&firsts, context, compute)?;
            let each = (0..rows.len()).map(|at| {
                (2 + columns.len()) * size_of::<Key>() + value_bytes(&computed.value(at))
            });
            let bytes = self.charged + firsts.bytes() + each.sum::<usize>();
            if context.resize_memo(&mut self.charged, bytes) {
                self.values
                    .extend(new.into_iter().map(|(key, at)| (key, computed.get(at))));
            }
        }
        let values = found
            .into_iter()
            .map(|value| value.unwrap_or_else(|at| computed.get(at)));
        Ok(Vector::from_values(values.collect()))
    }
}
