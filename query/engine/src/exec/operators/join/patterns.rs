//! The join of a pattern or a subquery, for as long as the view stays the same.
//!
//! Nothing tells what its table costs: the row may have spared the steps most of their work. So building is tried with a part of
//! the work that they have done, and tried again when that has doubled. A table that has no room in memory is
//! [spilled](crate::exec::spill::table).

use std::sync::Arc;

use retrograph_graph::value::Value;

use super::conditions::Hashes;
use super::part::{Part, anchor};
use super::{ROW_TICKS, in_halves, matches};
use crate::base::error::QueryError;
use crate::exec::batch::{All, BATCH_ROWS_FIRST, BATCH_ROWS_MAX, Batch};
use crate::exec::caches::{View, address, view_of};
use crate::exec::context::Context;
use crate::exec::dispatch::operate;
use crate::exec::expressions::kernels::Selected;
use crate::exec::expressions::{eval, kernels, used};
use crate::exec::live_slots::Live;
use crate::exec::operators::expand::Exclusions;
use crate::exec::pipeline::{Flow, Rest, State, run_nested, states_of};
use crate::exec::spill::table::{SpilledTable, TableWriter};
use crate::exec::vector::Vector;
use crate::plan::{Operator, Slot, Step};
use crate::rules::Rule;

/// No table is tried before so much work.
const TICKS_MIN: u64 = 1024;

/// Running steps for a single row takes about so many ticks beside what they count.
const RUN_TICKS: u64 = 64;

/// A try is given this part of the work so far.
const TRIED_PART: u64 = 4;

/// See the module.
pub(crate) struct PatternJoin {
    part: Part,
    /// The slots that are needed of the table, and of the row.
    own: Vec<Slot>,
    of_row: Live,
    /// Where the rows have their anchor, and which the last ones had.
    anchor: Option<(Slot, Value)>,
    table: Option<Table>,
    /// The ticks of the steps since there was a table, and at how many one is tried.
    spent: u64,
    due: u64,
    charged: usize,
}

struct Table {
    view: View,
    rows: Batch,
    /// The hashes of their keys with their numbers, ascending.
    hashes: Vec<(u64, u32)>,
    /// It has all rows instead, if memory was short.
    spilled: Option<SpilledTable>,
}

impl Table {
    /// How many hashes it has.
    fn len(&self) -> usize {
        self.spilled
            .as_ref()
            .map_or(self.hashes.len(), SpilledTable::len)
    }

    /// Moves the rows in memory to disk. So many rows have gone there before.
    fn move_to(
        &mut self,
        writer: &mut TableWriter,
        before: usize,
        context: &mut Context<'_>,
    ) -> Result<(), QueryError> {
        let (rows, hashes) = (
            std::mem::take(&mut self.rows),
            std::mem::take(&mut self.hashes),
        );
        hashes.chunks(BATCH_ROWS_MAX).try_for_each(|entries| {
            let own = rows.gather_all(&Vec::from_iter(entries.iter().map(|(_, row)| *row)));
            writer.push(
                own,
                entries
                    .iter()
                    .map(|(hash, row)| (*hash, before as u64 + u64::from(*row))),
                context,
            )
        })
    }
}

/// Whether it is worth a look if a step begins a join.
#[inline]
pub(crate) fn may_begin(step: &Step, batch: &Batch, context: &Context<'_>) -> bool {
    let (coming, ticks_min) = (
        batch.rows as u64 * RUN_TICKS,
        context.rules.threshold(TICKS_MIN, RUN_TICKS),
    );
    context.rules.allows(Rule::PatternHashJoin)
        && match step.operator {
            Operator::ScanNodes { .. }
            | Operator::ScanLabels { .. }
            | Operator::SeekNodes { .. }
            | Operator::SeekRows(_)
            | Operator::SeekNodeIds { .. }
            | Operator::ScanRelationships { .. }
            | Operator::Union(_)
            | Operator::Apply { .. } => coming + context.ticks() > ticks_min,
            _ => {
                coming > ticks_min
                    && anchor(step)
                        .is_some_and(|slot| matches!(batch.column(slot), Vector::Constant(_)))
            }
        }
}

/// Runs a step for the rows of a batch: as a join, if it begins one and that pays.
pub(crate) fn run(
    step: &Step,
    state: &mut State,
    context: &mut Context<'_>,
    batch: Batch,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    let width = context.width;
    let kept = context
        .memo()
        .pattern_joins
        .entry(address(step))
        .or_insert_with(|| {
            let part = Part::of(step, rest.steps(), &batch, width)?;
            let live = rest.live_behind(part.behind).unwrap_or(&state.live);
            Some(Box::new(PatternJoin::new(part, anchor(step), live)))
        });
    let Some(mut join) = kept.take() else {
        return operate(step, state, context, batch, rest);
    };
    let flow = join.run(step, state, context, batch, rest);
    context
        .memo()
        .pattern_joins
        .insert(address(step), Some(join));
    flow
}

impl PatternJoin {
    fn new(part: Part, anchor: Option<Slot>, live: &Live) -> Self {
        let compared = part.conditions.comparisons.iter().flat_map(used);
        let of_row = live.with(compared.chain(part.distinct.iter().map(|(_, slot)| *slot)));
        let own = part
            .own
            .iter()
            .copied()
            .filter(|slot| of_row.contains(slot) && Some(*slot) != anchor)
            .collect();
        Self {
            part,
            own,
            of_row,
            anchor: anchor.map(|slot| (slot, Value::Null)),
            table: None,
            spent: 0,
            due: TICKS_MIN,
            charged: 0,
        }
    }

    fn run(
        &mut self,
        step: &Step,
        state: &mut State,
        context: &mut Context<'_>,
        batch: Batch,
        rest: &mut Rest<'_>,
    ) -> Result<Flow, QueryError> {
        self.prepare(&batch, context)?;
        if let Some(table) = &self.table
            && let Some(hashes) = self
                .part
                .conditions
                .row_hashes(table.len(), &batch, context)?
        {
            context.rules.note(Rule::PatternHashJoin);
            return self.draw(table, &hashes, &batch, context, rest);
        }
        if batch.rows > 1 && self.due < u64::MAX {
            return in_halves(&batch, |half| self.run(step, state, context, half, rest));
        }
        let before = context.ticks();
        let flow = operate(step, state, context, batch, rest);
        self.spent += RUN_TICKS + context.ticks().saturating_sub(before);
        flow
    }

    /// Drops a table of another view or anchor, and tries one if it is time.
    fn prepare(&mut self, batch: &Batch, context: &mut Context<'_>) -> Result<(), QueryError> {
        let has_moved = self.anchor.as_mut().is_some_and(|(slot, anchor)| {
            match (&std::mem::replace(anchor, batch.get(*slot, 0)), &*anchor) {
                (Value::Node(before), Value::Node(now)) => {
                    (before.id, before.view) != (now.id, now.view)
                }
                (Value::List(before), Value::List(now)) => !Arc::ptr_eq(before, now),
                _ => true,
            }
        });
        if has_moved
            || self
                .table
                .as_ref()
                .is_some_and(|table| table.view != view_of(context))
        {
            context.resize_memo(&mut self.charged, 0);
            (self.table, self.spent) = (None, 0);
        }
        let is_first_try = self.due == TICKS_MIN;
        let due = if is_first_try {
            context.rules.threshold(TICKS_MIN, RUN_TICKS)
        } else {
            self.due
        };
        if self.table.is_some() || self.spent < due {
            return Ok(());
        }
        let (ticks, room) = (
            self.spent
                .max(context.rules.threshold(0, TICKS_MIN * TRIED_PART))
                / TRIED_PART,
            context.memo_room(),
        );
        let built = context.attempt(self.part.width, ticks, |context| {
            self.build(ticks / ROW_TICKS, room, context)
        });
        match built {
            Ok(Some((table, bytes))) if context.resize_memo(&mut self.charged, bytes) => {
                self.table = Some(table)
            }
            Err(QueryError::Cancelled) => self.due = 2 * self.spent,
            // The steps raise an error themselves, if they come to it.
            _ => self.due = u64::MAX,
        }
        context.check_limits()
    }

    /// A table and its bytes, unless a key cannot be computed or there is no room. It is cancelled if it has too many rows.
    fn build(
        &self,
        rows_max: u64,
        room: usize,
        context: &mut Context<'_>,
    ) -> Result<Option<(Table, usize)>, QueryError> {
        let Part {
            pipeline,
            conditions,
            ..
        } = &self.part;
        let mut table = Table {
            view: view_of(context),
            rows: Batch::default(),
            hashes: Vec::new(),
            spilled: None,
        };
        let (mut bytes, mut is_whole, mut writer, mut written) = (0, true, None, 0);
        let mut keep = |context: &mut Context<'_>, rows: Batch| {
            let first = table.rows.rows;
            if (written + first + rows.rows) as u64 > rows_max.min(u32::MAX.into()) {
                return Err(QueryError::Cancelled);
            }
            // A constant comes to stand in each row.
            let mut spread = Batch::default();
            spread.append(&rows, &self.own);
            let hashes = conditions.own_hashes(&rows, context)?;
            bytes += spread.bytes() + hashes.as_deref().map_or(0, size_of_val);
            if writer.is_none() && (bytes > room || context.rules.settings.stress.spills_early) {
                writer = TableWriter::open(bytes, context);
            }
            let Some(hashes) = hashes.filter(|_| bytes <= room || writer.is_some()) else {
                is_whole = false;
                return Ok(Flow::Stop);
            };
            let entry = |(row, hash)| (hash, first as u32 + row);
            table.hashes.extend(hashes.into_iter().map(entry));
            table.rows.append(&spread, &self.own);
            match &mut writer {
                Some(writer) => {
                    let count = table.rows.rows;
                    table.move_to(writer, written, context)?;
                    written += count;
                }
                None => context.charge_at_least("Memo", bytes)?,
            }
            Ok(Flow::More)
        };
        let (mut entry, mut live) = (Batch::unit(), self.own.clone());
        if let Some((slot, anchor)) = &self.anchor {
            entry.set(*slot, Vector::Constant(anchor.clone()));
            live.push(*slot);
        }
        run_nested(
            &pipeline.steps,
            &mut states_of(pipeline, &Live::of(&live)),
            context,
            entry,
            &mut keep,
        )?;
        if !is_whole {
            return Ok(None);
        }
        table.hashes.sort_unstable();
        table.hashes.dedup();
        table.spilled = writer.map(|writer| writer.finish(context)).transpose()?;
        let bytes = table.spilled.as_ref().map_or(bytes, SpilledTable::bytes);
        Ok(Some((table, bytes)))
    }

    /// Pushes on each row with the rows of the table that go with it.
    fn draw(
        &self,
        table: &Table,
        hashes: &Hashes,
        batch: &Batch,
        context: &mut Context<'_>,
        rest: &mut Rest<'_>,
    ) -> Result<Flow, QueryError> {
        let find = |hash| {
            let first = table.hashes.partition_point(|(found, _)| *found < hash);
            let from_first = table.hashes[first..].iter();
            from_first.map_while(move |(found, own)| (*found == hash).then_some(*own))
        };
        let Some(spilled) = &table.spilled else {
            return self.draw_pairs(&table.rows, matches(hashes, find), batch, context, rest);
        };
        let (mut found, mut rows) = (Batch::default(), Vec::new());
        let mut each = hashes.chunk_by(|one, next| one.0 == next.0).peekable();
        while let Some(of_row) = each.next() {
            let (own, _) = spilled.find(of_row.iter().map(|(_, hash)| *hash), context)?;
            if own.rows > 0 {
                found.append(&own, &All);
                rows.resize(found.rows, of_row[0].0);
            }
            if found.rows >= BATCH_ROWS_MAX || each.peek().is_none() {
                let pairs = std::mem::take(&mut rows).into_iter().zip(0..);
                if self.draw_pairs(&std::mem::take(&mut found), pairs, batch, context, rest)?
                    == Flow::Stop
                {
                    return Ok(Flow::Stop);
                }
            }
        }
        Ok(Flow::More)
    }

    /// Pushes on pairs of a row of the batch and a row that the table has found.
    fn draw_pairs(
        &self,
        found: &Batch,
        pairs: impl Iterator<Item = (u32, u32)>,
        batch: &Batch,
        context: &mut Context<'_>,
        rest: &mut Rest<'_>,
    ) -> Result<Flow, QueryError> {
        let mut pairs = pairs.peekable();
        let distinct = Vec::from_iter(
            self.part
                .distinct
                .iter()
                .map(|(walk, slot)| (Exclusions::new(walk, batch), found.column(*slot))),
        );
        let is_distinct = |(row, own): &(u32, u32)| {
            distinct.iter().all(|(used, found)| {
            !matches!(found.get(*own as usize), Value::Relationship(found) if used.of(*row as usize).contains(&found.id))
        })
        };
        let mut count = BATCH_ROWS_FIRST.max(batch.rows);
        while pairs.peek().is_some() {
            let (rows, own): (Vec<_>, Vec<_>) =
                pairs.by_ref().take(count).filter(is_distinct).unzip();
            count = (4 * count).min(BATCH_ROWS_MAX);
            context.tick(1 + rows.len())?;
            let mut joined = batch.gather(&rows, &self.of_row);
            for slot in self
                .own
                .iter()
                .filter(|slot| usize::from(slot.0) < context.width)
            {
                joined.set(*slot, found.column(*slot).gather(&own));
            }
            let joined = self.compared(joined, context)?;
            if rest.push_past(&vec![joined.rows; self.part.behind], context, joined)? == Flow::Stop
            {
                return Ok(Flow::Stop);
            }
        }
        Ok(Flow::More)
    }

    /// The rows for which all comparisons hold.
    fn compared(&self, mut batch: Batch, context: &mut Context<'_>) -> Result<Batch, QueryError> {
        for test in &self.part.conditions.comparisons {
            if batch.rows == 0 {
                break;
            }
            let selected = kernels::selected(&*eval(test, &batch, context)?, batch.rows)?;
            if let Selected::Some(kept) = selected {
                batch = batch.gather_all(&kept);
            }
        }
        Ok(batch)
    }
}
