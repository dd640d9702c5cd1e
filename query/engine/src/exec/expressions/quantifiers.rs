//! `all(item IN list WHERE predicate)` and its kin. An item behind the one that decides raises no error.

use retrograph_graph::value::Value;

use super::dictionary_lists::SharedLists;
use super::kernels::ternary;
use super::lists::{in_parts, unfold};
use super::{eval, per_row, used};
use crate::base::error::QueryError;
use crate::exec::batch::Batch;
use crate::exec::context::Context;
use crate::exec::operators::scan::known;
use crate::exec::vector::Vector;
use crate::plan::expression::Quantifier;
use crate::plan::purity::{all_parts, draws};
use crate::plan::{Expression, Slot};
use crate::rules::Rule;

/// What is asked of the items of a list.
pub(crate) struct Quantified<'p> {
    pub(crate) quantifier: Quantifier,
    pub(crate) item: Slot,
    pub(crate) predicate: &'p Expression,
}

/// What the items of a list have said so far.
#[derive(Clone, Copy, Default)]
struct Tally {
    holds: u8,
    has_failed: bool,
    has_unknown: bool,
}

impl Tally {
    const fn add(&mut self, truth: Option<bool>) {
        match truth {
            Some(true) => self.holds = self.holds.saturating_add(1),
            Some(false) => self.has_failed = true,
            None => self.has_unknown = true,
        }
    }

    /// The answer that no further item can change.
    const fn decided(self, quantifier: Quantifier) -> Option<bool> {
        match quantifier {
            Quantifier::All if self.has_failed => Some(false),
            Quantifier::Any if self.holds > 0 => Some(true),
            Quantifier::None if self.holds > 0 => Some(false),
            Quantifier::Single if self.holds > 1 => Some(false),
            _ => None,
        }
    }

    /// The answer when no more items are to be asked.
    const fn answer(self, quantifier: Quantifier) -> Option<bool> {
        match (self.decided(quantifier), quantifier) {
            (Some(truth), _) => Some(truth),
            _ if self.has_unknown => None,
            (None, Quantifier::All | Quantifier::None) => Some(true),
            (None, Quantifier::Any) => Some(false),
            (None, Quantifier::Single) => Some(self.holds == 1),
        }
    }
}

impl Quantified<'_> {
    /// The answer for the list of each row.
    pub(crate) fn values(
        &self,
        lists: &Vector,
        batch: &Batch,
        context: &mut Context<'_>,
    ) -> Result<Vector, QueryError> {
        // An error is raised by the first row that has one.
        if let Some(shared) = SharedLists::of(lists, batch.rows, context.rules)
            && self.may_go_by_items()
            && let Some(values) = known(self.by_items(&shared, batch, context))?
        {
            context.rules.note(Rule::DictionaryLists);
            return Ok(values);
        }
        in_parts(lists, batch, context, &mut |lists, part, context| {
            self.by_rows(lists, part, context)
        })
    }

    /// Whether nothing is lost if the items of a row are not asked in succession: then they would [share](crate::exec::memoize) what is computed
    /// of the row alone, and draw random numbers in their order.
    fn may_go_by_items(&self) -> bool {
        let is_not_shared = |part: &Expression| match part {
            Expression::Slot(_) | Expression::Property(..) => true,
            _ => {
                let slots = used(part);
                slots.is_empty() || slots.contains(&self.item)
            }
        };
        all_parts(self.predicate, &is_not_shared) && !draws(self.predicate)
    }

    /// Asks one item after the other, each for all rows that have its list and no answer yet.
    fn by_items(
        &self,
        lists: &SharedLists<'_>,
        batch: &Batch,
        context: &mut Context<'_>,
    ) -> Result<Vector, QueryError> {
        let (slots, mut tallies) = (used(self.predicate), vec![Tally::default(); batch.rows]);
        for (items, mut open) in lists.with_rows(batch.rows) {
            let mut rows = batch.gather(&open, &slots);
            rows.tags = None;
            for item in items {
                if open.is_empty() {
                    break;
                }
                context.tick(open.len())?;
                rows.set(self.item, Vector::Constant(item.clone()));
                let (truths, mut kept) = (eval(self.predicate, &rows, context)?, Vec::new());
                for (at, row) in (0u32..).zip(&open) {
                    let tally = &mut tallies[*row as usize];
                    tally.add(ternary(&truths, at as usize)?);
                    kept.extend(tally.decided(self.quantifier).is_none().then_some(at));
                }
                if kept.len() < open.len() {
                    open = kept.iter().map(|at| open[*at as usize]).collect();
                    rows = rows.gather_all(&kept);
                }
            }
        }
        let answers = tallies.iter().map(|tally| tally.answer(self.quantifier));
        Ok(Vector::ternary(answers))
    }

    /// Asks all items of all rows together, or one by one if that fails.
    fn by_rows(
        &self,
        lists: &Vector,
        batch: &Batch,
        context: &mut Context<'_>,
    ) -> Result<Vector, QueryError> {
        let items = unfold(lists, self.item, &[self.predicate], batch, context)?;
        let truths = match items.batch.rows {
            0 => None,
            _ => known(eval(self.predicate, &items.batch, context))?,
        };
        let mut truth = |at: usize| match &truths {
            Some(truths) => ternary(truths, at),
            None => {
                context.tick(1)?;
                let one = items.batch.gather_all(&[at as u32]);
                ternary(&*eval(self.predicate, &one, context)?, 0)
            }
        };
        let mut end = 0;
        per_row(batch.rows, |row| {
            let Some(count) = items.counts[row] else {
                return Ok(Value::Null);
            };
            let (mut tally, start) = (Tally::default(), end);
            end += count;
            for at in start..end {
                tally.add(truth(at)?);
                if tally.decided(self.quantifier).is_some() {
                    break;
                }
            }
            let answer = tally.answer(self.quantifier);
            Ok(answer.map_or(Value::Null, Value::Bool))
        })
    }
}
