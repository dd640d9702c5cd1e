//! Seeks for the first rows of an order: they begin at its first value, and are told where they may end.
//!
//! Rows are only ever read upwards, which merges own writes and the past in. To come from the greatest value, parts are cut
//! off the top of the range, each larger than the last. A cut lies between two values, so elements with the same one come in
//! the order of their ids either way.

use std::ops::Range;
use std::sync::Arc;

use super::row_batch::RowScan;
use crate::ids::{ElementId, IndexId, KeyId};
use crate::read::{RawRead, Result, RowsSought, ScanCursor};
use crate::schema::index::{IndexSort, RuleDefinition, RuleKind};
use crate::store::blocks::Space;
use crate::store::rows::meta::Statistic;
use crate::store::rows::{Key, prefix_end};
use crate::value::Value;
use crate::value::key::key_of;

/// About so many rows has the first part, and each one so many times those of the last.
const FIRST_ROWS: usize = 32;
const GROWTH: usize = 4;

/// No more rows are passed for a cut, so that the caller can stop in between.
const PART_ROWS_MAX: usize = 1 << 15;

/// See the module.
pub struct OrderedSeek {
    rule: Arc<RuleDefinition>,
    /// What all its rows begin with: the values of the properties before the last.
    prefix: Key,
    is_descending: bool,
    /// What is left of the part that is being read, and the rows below it.
    part: Range<Key>,
    below: Range<Key>,
    part_rows: usize,
}

impl RawRead {
    /// Begins to seek rows by the order of a property. `None` unless they answer for the view, and differ in that one alone.
    #[must_use]
    pub fn seek_ordered(
        &self,
        rule: IndexId,
        sought: &RowsSought<'_>,
        key: KeyId,
        is_descending: bool,
    ) -> Option<OrderedSeek> {
        let (RowsSought::Values(equal, _), Ok(rule)) = (sought, self.usable_index(rule)) else {
            return None;
        };
        if rule.kind == RuleKind::Index(IndexSort::Point) || *rule.keys.get(equal.len()..)? != [key]
        {
            return None;
        }
        let (lower, upper) = sought.ranges(&rule).pop()?;
        let cut = if is_descending { &upper } else { &lower }.clone();
        Some(OrderedSeek {
            rule,
            prefix: equal.iter().flat_map(key_of).collect(),
            is_descending,
            part: cut.clone()..upper,
            below: lower..cut,
            part_rows: FIRST_ROWS,
        })
    }

    /// Whether an index on one property is known to have each node of its label. It is not behind own writes of nodes, or once times
    /// were stated.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn are_all_indexed(&self, index: IndexId) -> Result<bool> {
        let rule = self.usable_index(index).ok();
        let Some(((label, _), rule)) = rule.and_then(|rule| Some((rule.one_property()?, rule)))
        else {
            return Ok(false);
        };
        // The counts of earlier versions still include the rows that a redaction has removed.
        let is_redacted = self
            .redactions()
            .marks(Space::Nodes, |key| rule.keys.contains(key));
        if is_redacted || self.valid_instant().is_some() || self.written_in(Space::Nodes).is_some()
        {
            return Ok(false);
        }
        let all = ScanCursor {
            done: true,
            ..ScanCursor::default()
        };
        self.note_scan(&rule.set(), &[], None, &all);
        Ok(self.stored_count(Statistic::Index(index))? == self.count_nodes(Some(label))?)
    }
}

impl OrderedSeek {
    pub(crate) fn index(&self) -> IndexId {
        self.rule.id
    }

    /// Whether it has come to its end.
    #[must_use]
    pub fn is_done(&self) -> bool {
        self.part.is_empty() && self.below.is_empty()
    }

    /// Leaves out what comes behind a value in its order.
    pub fn end_at(&mut self, value: &Value) {
        let mut first = self.prefix.clone();
        first.extend(key_of(value));
        for range in [&mut self.part, &mut self.below] {
            match self.is_descending {
                true => range.start = range.start.clone().max(first.clone()),
                false => range.end = range.end.clone().min(prefix_end(&first)),
            }
        }
    }

    /// At most `limit` more elements of the view that it began with. They may be none though it is not done.
    ///
    /// # Errors
    /// The store cannot be read, or the rule was dropped meanwhile.
    pub(crate) fn next_raw_page(&mut self, read: &RawRead, limit: usize) -> Result<Vec<ElementId>> {
        if self.is_done() {
            return Ok(Vec::new());
        }
        if self.part.is_empty() {
            let cut = self.next_cut(read)?;
            self.part = cut.clone()..std::mem::replace(&mut self.below.end, cut);
        }
        let (mut cursor, mut found, space) = (ScanCursor::default(), Vec::new(), self.rule.space());
        let scan = RowScan {
            rule: &self.rule,
            sought: &RowsSought::ALL,
            between: (&self.part.start, &self.part.end),
            limit,
        };
        read.seek_between(&scan, &mut cursor, |id| space.element(id), &mut found)?;
        read.usable_index(self.rule.id)?;
        self.part.start = if cursor.done {
            self.part.end.clone()
        } else {
            cursor.next_key()
        };
        Ok(found)
    }

    /// Where the next part begins. Rows of other versions may tell: a bad cut costs time only.
    fn next_cut(&mut self, read: &RawRead) -> Result<Key> {
        let mut cut = match read.page_cache().sorted(&self.rule, read.rows) {
            Some(found) => found
                .page
                .near_end((&self.below.start, &self.below.end), self.part_rows),
            None => self.current_row_near_end(read)?,
        }
        .unwrap_or_default();
        self.part_rows = (self.part_rows * GROWTH).min(PART_ROWS_MAX);
        cut.truncate(cut.len().saturating_sub(size_of::<u64>()));
        Ok(cut.max(self.below.start.clone()))
    }

    fn current_row_near_end(&self, read: &RawRead) -> Result<Option<Key>> {
        let set = self.rule.set();
        let [lower, upper] = [&self.below.start, &self.below.end].map(|end| set.current_key(end));
        let mut rows = read.replica.store.scan(set.family, &lower, &upper, true)?;
        let mut passed = 1;
        while passed < self.part_rows && rows.valid() {
            rows.next();
            passed += 1;
        }
        rows.status()?;
        Ok(rows
            .valid()
            .then(|| Key::from(&rows.key()[set.prefix.len()..])))
    }
}
