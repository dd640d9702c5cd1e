//! Reading the values of one stage of a column page: one by one, or many into a column of their type.

use std::convert::identity;
use std::sync::Arc;

use super::locals::Locals;
use crate::page_cache::arrays::mask::{each_set, is_set};
use crate::page_cache::arrays::stages::StageAt;
use crate::page_cache::arrays::values::{Entries, Values};
use crate::value::Value;
use crate::value::column::{Bitmap, Column, NULL_CODE};

impl StageAt<'_, Entries> {
    /// The entry of an element, unless it is null.
    #[inline]
    pub(super) fn known(&self, local: u64) -> Option<usize> {
        let entry = self.entry(local as usize);
        entry.filter(|entry| !self.entries.is_null(*entry))
    }

    pub(super) fn value(&self, local: u64) -> Value {
        let entry = self.known(local);
        entry.map_or(Value::Null, |entry| self.entries.values.get(entry))
    }

    /// Appends the values of some elements to a column, if it is of the type of the entries. Returns whether it did.
    pub(super) fn gather(&self, locals: impl Locals, rows: usize, out: &mut Column) -> bool {
        self.shape(rows, out);
        match (&self.entries.values, &mut *out) {
            (Values::Int8(from), Column::Int { values, nulls }) => {
                self.copy(from, locals, i64::from, values, nulls);
            }
            (Values::Int16(from), Column::Int { values, nulls }) => {
                self.copy(from, locals, i64::from, values, nulls);
            }
            (Values::Int32(from), Column::Int { values, nulls }) => {
                self.copy(from, locals, i64::from, values, nulls);
            }
            (Values::Int64(from), Column::Int { values, nulls }) => {
                self.copy(from, locals, identity, values, nulls);
            }
            (Values::Float(from), Column::Float { values, nulls }) => {
                self.copy(from, locals, identity, values, nulls);
            }
            (Values::Bool(from), Column::Bool { values, nulls }) => {
                self.copy(from, locals, identity, values, nulls);
            }
            (
                Values::Temporal(from, own),
                Column::Temporal {
                    values,
                    nulls,
                    scale,
                },
            ) if own == scale => self.copy(from, locals, identity, values, nulls),
            (
                Values::Dictionary {
                    codes: from,
                    values: distinct,
                    ..
                },
                Column::Dictionary { codes, values },
            ) if Arc::ptr_eq(distinct, values) || {
                // Joining dictionaries must not cost more than the few rows of a page are worth.
                let joined = values.len() + distinct.len();
                joined <= rows && joined <= 2 * locals.count()
            } =>
            {
                let mut offset = 0;
                if !Arc::ptr_eq(distinct, values) {
                    offset = values.len() as u32;
                    *values = values.iter().chain(distinct.iter()).cloned().collect();
                }
                let (first, mut nulls) = (codes.len(), None);
                self.copy(
                    from,
                    locals,
                    move |code| offset + u32::from(code),
                    codes,
                    &mut nulls,
                );
                if let Some(nulls) = nulls {
                    for row in (first..codes.len()).filter(|row| nulls.contains(*row)) {
                        codes[row] = NULL_CODE;
                    }
                }
            }
            (
                Values::Dictionary { .. } | Values::Each { .. },
                Column::Any(_) | Column::Dictionary { .. },
            ) => {
                let values = out.any();
                locals.for_each(|local| values.push(self.value(local)));
            }
            _ => return false,
        }
        true
    }

    /// Gives a column that is still empty the type of the page.
    fn shape(&self, rows: usize, out: &mut Column) {
        if !out.is_empty() {
            return;
        }
        match &self.entries.values {
            Values::Int8(_) | Values::Int16(_) | Values::Int32(_) | Values::Int64(_) => {
                *out = Column::Int {
                    values: Vec::with_capacity(rows),
                    nulls: None,
                };
            }
            Values::Float(_) => {
                *out = Column::Float {
                    values: Vec::with_capacity(rows),
                    nulls: None,
                };
            }
            Values::Bool(_) => {
                *out = Column::Bool {
                    values: Vec::with_capacity(rows),
                    nulls: None,
                };
            }
            Values::Temporal(_, scale) => {
                *out = Column::Temporal {
                    values: Vec::with_capacity(rows),
                    nulls: None,
                    scale: scale.clone(),
                };
            }
            // Few values for many rows; a column of a single row is a value.
            Values::Dictionary { values, .. } if values.len() <= rows / 2 => {
                *out = Column::Dictionary {
                    codes: Vec::with_capacity(rows),
                    values: Arc::clone(values),
                };
            }
            Values::None | Values::Dictionary { .. } | Values::Each { .. } => {}
        }
    }

    /// Appends what some elements have in the base, and puts what has changed since over it.
    #[inline]
    fn copy<A: Copy, B: Copy + Default>(
        &self,
        from: &[A],
        locals: impl Locals,
        widen: impl Fn(A) -> B + Copy,
        values: &mut Vec<B>,
        nulls: &mut Option<Bitmap>,
    ) {
        let first = values.len();
        self.copy_base(&from[..self.width], locals.clone(), widen, values, nulls);
        if self.is_constant() {
            return;
        }
        let mut change = |row: usize, entry: usize| {
            if self.entries.is_null(entry) {
                values[row] = B::default();
                return nulls.get_or_insert_default().set(row);
            }
            values[row] = widen(from[entry]);
            if let Some(nulls) = nulls {
                nulls.unset(row);
            }
        };
        match locals.ranges() {
            Some([range]) => self.each_change(range.clone(), |local, entry| {
                change(first + (local - range.start), entry);
            }),
            _ => {
                let mut row = first;
                locals.for_each(|local| {
                    if let Some(entry) = self.changed(local as usize) {
                        change(row, entry);
                    }
                    row += 1;
                });
            }
        }
        nulls.take_if(|nulls| nulls.is_empty());
    }

    /// `widen` has what it needs by value: what lies behind a reference may be read again for each entry, one at a time.
    #[inline]
    fn copy_base<A: Copy, B: Copy + Default>(
        &self,
        base: &[A],
        locals: impl Locals,
        widen: impl Fn(A) -> B + Copy,
        values: &mut Vec<B>,
        nulls: &mut Option<Bitmap>,
    ) {
        if let Some(ranges) = locals.ranges() {
            for range in ranges {
                let known = range.start.min(base.len())..range.end.min(base.len());
                let first = values.len();
                values.extend(base[known.clone()].iter().copied().map(widen));
                if let Some(of_page) = &self.entries.nulls {
                    each_set(of_page, known.clone(), |entry| {
                        let row = first + (entry - known.start);
                        nulls.get_or_insert_default().set(row);
                        values[row] = B::default();
                    });
                }
                for row in values.len()..first + range.len() {
                    nulls.get_or_insert_default().set(row);
                }
                values.resize(first + range.len(), B::default());
            }
            return;
        }
        if locals.are_below(base.len()) && !self.has_null(&locals) {
            return locals.append(values, |local| widen(base[local]));
        }
        locals.for_each(|local| match base.get(local as usize) {
            Some(value) if !self.entries.is_null(local as usize) => values.push(widen(*value)),
            _ => {
                nulls.get_or_insert_default().set(values.len());
                values.push(B::default());
            }
        });
    }

    /// Whether the base has null for one of some elements. What is not there is too, so a page has nulls where no value is
    /// missing.
    fn has_null(&self, locals: &impl Locals) -> bool {
        let mut any = false;
        if let Some(nulls) = &self.entries.nulls {
            // Looking at all is quicker than stopping early.
            let locals = locals.clone();
            locals.for_each(|local| any |= is_set(nulls, local as usize));
        }
        any
    }
}
