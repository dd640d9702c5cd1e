//! Small subqueries that sort, group or unite, run for many rows together: `CALL (p) { MATCH (p)-->(m) RETURN m ORDER BY m.at LIMIT 3 }`.
//!
//! Each row is tagged. All that the rows find is held, and a step that spans rows does its work for each tag. Nothing goes on
//! before all is done. So if there is an error, or too much is found, these rows are given a run each instead.
//! A small pattern in an EXISTS is run in the same way, as long as that takes little work.

use std::ops::Range;

use crate::base::error::QueryError;
use crate::exec::batch::{All, BATCH_ROWS_MAX, Batch, all_rows};
use crate::exec::context::Context;
use crate::exec::expressions::eval;
use crate::exec::expressions::size_limit::if_possible;
use crate::exec::hash::key_table::KeyTable;
use crate::exec::operators::aggregate::per_row;
use crate::exec::operators::sort::ordering::first_rows_of_each;
use crate::exec::pipeline::{Flow, State, push, row_count, spans_rows};
use crate::exec::row_buffer::bytes_behind;
use crate::exec::vector::Vector;
use crate::plan::operator::Seek;
use crate::plan::purity::is_steady;
use crate::plan::{Expression, Operator, Pipeline, Step};
use crate::rules::Rule;

/// So many rows go together at first, so that a LIMIT wastes little. Fewer have a run each.
const ROWS_FIRST: usize = 8;

/// What they may find: so many rows, and bytes.
const HELD_ROWS_MAX: usize = 4 * BATCH_ROWS_MAX;
const HELD_BYTES_MAX: usize = 4 << 20;

/// Where only the first that a row finds is wanted, it may be expected to find so many on the way, and take so many ticks: about as
/// long as a run of its own takes to begin.
const EXISTS_ROWS_MAX: f64 = 12.0;
const EXISTS_TICKS_MAX: u64 = 256;

/// The next work on a batch.
pub(crate) enum Run {
    /// What some rows have found, tagged with their places in the batch. There may be nothing.
    Found(Batch),
    /// A row that needs a run of its own.
    Single(u32),
}

/// Goes through the rows of a batch for a pipeline, or for the branches of a union.
pub(crate) struct Runs<'b> {
    pipelines: &'b [Pipeline],
    batch: &'b Batch,
    /// The next row, and that before which each needs a run of its own.
    next: usize,
    singles: usize,
    /// How many go together next, and at most.
    count: usize,
    count_max: usize,
    /// How many more rows go singly if these cannot go together. It doubles until some can.
    spared: usize,
    /// Whether a run of its own would end at the first that a row finds.
    ends_early: bool,
}

impl<'b> Runs<'b> {
    /// For the rows from one on.
    pub(crate) fn new(
        pipelines: &'b [Pipeline],
        batch: &'b Batch,
        next: usize,
        context: &Context<'_>,
    ) -> Self {
        let is_due = batch.rows >= context.rules.threshold(ROWS_FIRST, 2)
            && context.rules.allows(Rule::SubqueryBatching);
        let count_max = (is_due && pipelines.iter().all(suits)).then(|| {
            let found: f64 = pipelines.iter().map(rows_for_each).sum();
            (BATCH_ROWS_MAX as f64 / found) as usize
        });
        Self {
            pipelines,
            batch,
            next,
            singles: count_max.map_or(batch.rows, |_| 0),
            count: ROWS_FIRST,
            count_max: count_max.unwrap_or(0).max(ROWS_FIRST),
            spared: 0,
            ends_early: false,
        }
    }

    /// Tells that only the first that a row finds is wanted.
    pub(super) fn end_early(&mut self) {
        self.ends_early = true;
        let is_small = |it: &Pipeline| {
            rows_for_each(it) <= EXISTS_ROWS_MAX && it.steps.iter().all(is_of_pattern)
        };
        if !self.pipelines.iter().all(is_small) {
            self.singles = self.batch.rows;
        }
    }

    /// None behind the last row. Each pipeline has its states.
    pub(crate) fn next(
        &mut self,
        states: &mut [impl AsMut<[State]>],
        context: &mut Context<'_>,
    ) -> Result<Option<Run>, QueryError> {
        if self.next == self.batch.rows {
            return Ok(None);
        }
        if self.next >= self.singles {
            let rows = self.next..self.batch.rows.min(self.next + self.count);
            let standing = context.standing();
            if let Some(found) = self.try_to_find(rows.clone(), states, context)? {
                context.rules.note(Rule::SubqueryBatching);
                self.spared = 0;
                (self.next, self.count) = (rows.end, self.count_max.min(4 * self.count));
                return Ok(Some(Run::Found(found)));
            }
            context.return_to(&standing);
            self.count_max = ROWS_FIRST.max(self.count / 2);
            (self.singles, self.count) = (rows.end + self.spared, ROWS_FIRST);
            self.spared = ROWS_FIRST.max(2 * self.spared);
        }
        self.next += 1;
        Ok(Some(Run::Single(self.next as u32 - 1)))
    }

    /// What some rows find; none if that fails, or takes too much memory or time.
    fn try_to_find(
        &self,
        rows: Range<usize>,
        states: &mut [impl AsMut<[State]>],
        context: &mut Context<'_>,
    ) -> Result<Option<Batch>, QueryError> {
        let ticks = EXISTS_TICKS_MAX * rows.len() as u64;
        let find = |context: &mut Context<'_>| self.find(rows, states, context);
        let found = match self.ends_early {
            true => context.for_ticks(ticks, find),
            false => find(context),
        };
        match found {
            Err(QueryError::Cancelled) if self.ends_early => context.check().map(|()| None),
            found => Ok(if_possible(found)?.flatten()),
        }
    }

    /// What some rows find: row after row, and for each pipeline after pipeline. None if that is too much.
    fn find(
        &self,
        rows: Range<usize>,
        states: &mut [impl AsMut<[State]>],
        context: &mut Context<'_>,
    ) -> Result<Option<Batch>, QueryError> {
        let mut entry = self.batch.part(rows.clone(), &All);
        entry.tags = Some(rows.map(|row| row as u32).collect());
        let mut held = Holding::default();
        for (pipeline, states) in self.pipelines.iter().zip(states) {
            let found = run(&pipeline.steps, states.as_mut(), &entry, context)?;
            if self.pipelines.len() == 1 {
                return Ok(found);
            }
            if !found.is_some_and(|found| held.add(found, context)) {
                return Ok(None);
            }
        }
        let mut order = all_rows(held.rows.rows);
        order.sort_by_key(|row| tags_of(&held.rows)[*row as usize]);
        Ok(Some(held.rows.gather_all(&order)))
    }
}

/// Rows that wait for the others.
#[derive(Default)]
struct Holding {
    rows: Batch,
    bytes: usize,
}

impl Holding {
    /// Takes more; false if they are too many.
    fn add(&mut self, found: Batch, context: &mut Context<'_>) -> bool {
        self.bytes += bytes_behind(&self.rows, &found, &All, context);
        let fits = self.rows.rows + found.rows <= HELD_ROWS_MAX
            && self.bytes <= HELD_BYTES_MAX.min(context.memo_room());
        match (fits, self.rows.rows, found.rows) {
            (false, ..) | (.., 0) => {}
            (_, 0, _) => self.rows = found,
            _ => self.rows.append(&found, &All),
        }
        fits
    }
}

/// Whether a pipeline only reads, is expected to find little, and gains nothing by ending early.
fn suits(pipeline: &Pipeline) -> bool {
    let steps = &pipeline.steps;
    let is_alike_for_all = |(at, step): (usize, &Step)| match &step.operator {
        Operator::Sort { limit, .. } => limit.as_ref().is_none_or(is_steady),
        Operator::Skip(count) => is_steady(count) && takes_all(&steps[..at]),
        Operator::Limit(count) => {
            is_steady(count) && (takes_all(&steps[..at]) || is_one_hop(&steps[..at]))
        }
        _ => true,
    };
    rows_for_each(pipeline) <= per_row::ROWS_ESTIMATED_MAX
        && steps.iter().all(is_short)
        && steps.iter().enumerate().all(is_alike_for_all)
}

/// Whether one of some steps takes all rows before any leaves.
fn takes_all(steps: &[Step]) -> bool {
    let mut operators = steps.iter().map(|step| &step.operator);
    operators.any(|it| matches!(it, Operator::Sort { .. } | Operator::Aggregate { .. }))
}

/// Whether they find nothing but the neighbours of a node, which come at once.
fn is_one_hop(steps: &[Step]) -> bool {
    let operators = steps.iter().map(|step| &step.operator);
    let mut finding = operators.filter(|it| {
        !matches!(
            it,
            Operator::Argument | Operator::Filter(_) | Operator::Project(_)
        )
    });
    matches!(finding.next(), Some(Operator::Expand { .. })) && finding.next().is_none()
}

/// The most rows that a step of a pipeline is expected to give for each that enters.
pub(crate) fn rows_for_each(pipeline: &Pipeline) -> f64 {
    let rows = pipeline.steps.iter().map(|step| step.rows_estimated);
    let entering = rows.clone().next().unwrap_or(0.0).max(1.0);
    rows.fold(entering, f64::max) / entering
}

/// Whether a step can be repeated, and does not search for paths, which may take for ever for a row that a LIMIT spares.
fn is_short(step: &Step) -> bool {
    match &step.operator {
        Operator::Optional { inner, .. }
        | Operator::Apply { inner, .. }
        | Operator::MatchOnce { inner, .. } => inner.steps.iter().all(is_short),
        Operator::Union(branches) => branches.iter().all(|it| it.steps.iter().all(is_short)),
        Operator::CountMatches(count) => count.all.pipeline.steps.iter().all(is_short),
        Operator::Argument
        | Operator::SeekNodes { .. }
        | Operator::SeekRows(_)
        | Operator::SeekNodeIds { .. }
        | Operator::Expand { .. }
        | Operator::Degree { .. }
        | Operator::BindEnds { .. }
        | Operator::Filter(_)
        | Operator::Project(_)
        | Operator::Unwind { .. }
        | Operator::Aggregate { .. }
        | Operator::Distinct { .. }
        | Operator::Sort { .. }
        | Operator::Skip(_)
        | Operator::Limit(_) => true,
        operator => connects(operator),
    }
}

/// Whether a step only asks whether any walk leads from one node to another, which passes no node twice.
fn connects(operator: &Operator) -> bool {
    matches!(
        operator,
        Operator::ExpandVariable { walk, relationships: None, min: ..=1, each, ends_only: true, .. }
            if walk.into && each.is_empty()
    )
}

/// Whether a step is one of a plain pattern. What these keep for later rows stays right if they are cancelled.
fn is_of_pattern(step: &Step) -> bool {
    match &step.operator {
        Operator::Argument | Operator::Expand { .. } => true,
        Operator::Filter(value)
        | Operator::SeekNodes {
            seek: Seek::Equal(value),
            ..
        } => is_steady(value),
        operator => connects(operator),
    }
}

pub(crate) fn tags_of(rows: &Batch) -> &[u32] {
    rows.tags.as_deref().unwrap_or_default()
}

/// What leaves some steps for tagged rows, unless one gives too much.
fn run(
    mut steps: &[Step],
    mut states: &mut [State],
    entry: &Batch,
    context: &mut Context<'_>,
) -> Result<Option<Batch>, QueryError> {
    let mut rows = entry.clone();
    while let [step, ..] = steps {
        let count = match steps.iter().position(spans_rows).unwrap_or(steps.len()) {
            0 => {
                context.tick(rows.rows)?;
                let saved = context.enter(step, false);
                rows = span(&step.operator, &states[0], rows, entry, context)?;
                context.leave(&saved);
                context.count_rows(Some(step.id), rows.rows);
                1
            }
            count => match collect(&steps[..count], &mut states[..count], rows, context)? {
                Some(found) => {
                    rows = found;
                    count
                }
                None => return Ok(None),
            },
        };
        (steps, states) = (&steps[count..], &mut states[count..]);
    }
    Ok(Some(rows))
}

/// The same of steps that treat each row by itself.
fn collect(
    steps: &[Step],
    states: &mut [State],
    rows: Batch,
    context: &mut Context<'_>,
) -> Result<Option<Batch>, QueryError> {
    let live = states
        .last()
        .map(|last| last.live.clone())
        .unwrap_or_default();
    let (mut held, mut fits) = (Holding::default(), true);
    push(steps, states, context, rows, &mut |context, mut found| {
        found.retain(&live);
        fits = fits && held.add(found, context);
        Ok(if fits { Flow::More } else { Flow::Stop })
    })?;
    Ok(fits.then_some(held.rows))
}

/// What an operator that spans rows makes of those of each tag.
fn span(
    operator: &Operator,
    State { live, .. }: &State,
    rows: Batch,
    entry: &Batch,
    context: &mut Context<'_>,
) -> Result<Batch, QueryError> {
    let tags = tags_of(&rows);
    let mut count_of = |clause, count: &Expression| {
        row_count(clause, count, context).map(|count| usize::try_from(count).unwrap_or(usize::MAX))
    };
    let kept = match operator {
        Operator::Skip(count) => places_of_each(tags, count_of("SKIP", count)?..usize::MAX),
        Operator::Limit(count) => places_of_each(tags, 0..count_of("LIMIT", count)?),
        Operator::Aggregate {
            keys, aggregates, ..
        } => return per_row::groups((keys, aggregates), &rows, entry, live, context),
        _ if rows.rows == 0 => return Ok(rows),
        Operator::Sort { keys, limit } => {
            let limit = limit.as_ref().map(|limit| count_of("LIMIT", limit));
            let limit = limit.transpose()?.unwrap_or(usize::MAX);
            let values = keys.iter().map(|key| eval(&key.expression, &rows, context));
            let values = values.collect::<Result<Vec<_>, _>>()?;
            let columns = values.iter().zip(keys);
            context.rows_kept += rows.rows as u64;
            first_rows_of_each(
                columns.map(|(it, key)| (&**it, key.descending)),
                tags,
                limit,
            )
        }
        Operator::Distinct { slots, .. } => {
            let tags = tag_column(tags);
            let columns = slots.iter().map(|slot| rows.column(*slot));
            let columns = Vec::from_iter(columns.chain([&tags]));
            context.rows_kept += rows.rows as u64;
            KeyTable::new(columns.len())
                .numbers(&columns, rows.rows)
                .new
        }
        _ => return Ok(rows),
    };
    Ok(match kept.is_sorted() && kept.len() == rows.rows {
        true => rows,
        false => rows.gather(&kept, live),
    })
}

pub(crate) fn tag_column(tags: &[u32]) -> Vector {
    Vector::ints(tags.iter().map(|tag| i64::from(*tag)).collect())
}

/// The rows that have some places among those of their tag.
fn places_of_each(tags: &[u32], places: Range<usize>) -> Vec<u32> {
    let each = tags.chunk_by(u32::eq).flat_map(|same| 0..same.len());
    let rows = (0..).zip(each).filter(|(_, place)| places.contains(place));
    rows.map(|(row, _)| row).collect()
}
