//! One batch of a seek in an index. Where the view shows its elements as they are stored, their ids are copied from a page. Else each
//! row is judged, and those of own writes and of late elements are merged in.

use std::ops::ControlFlow;

use super::scans::{Batch, ScanCursor};
use super::{GraphRead, Result, RowsSought, proceed};
use crate::encoding::record::ElementState;
use crate::ids::ElementId;
use crate::image::sorted::Between;
use crate::overlay::Seen;
use crate::rows::{Key, prefix_end, read_trailing_node};
use crate::rule::RuleDefinition;
use crate::stored::Skipping;

/// How many rows one page of a seek that tests rows looks at, so that its caller can stop it.
const TESTED_MAX: usize = 1 << 14;

/// One batch of a seek within one range of rows.
pub(super) struct RowScan<'a> {
    pub rule: &'a RuleDefinition,
    pub sought: &'a RowsSought<'a>,
    pub between: Between<'a>,
    pub limit: usize,
}

impl GraphRead {
    /// Visits the stored rows of a range of a rule, on its page if there is one.
    pub(super) fn scan_rule(
        &self,
        rule: &RuleDefinition,
        (lower, upper): Between<'_>,
        visit: impl FnMut(&[u8]) -> Result<Skipping>,
    ) -> Result<()> {
        match self.images().sorted(rule, self.rows) {
            Some(found) => found.page.scan((lower, upper), self.rows.0, visit),
            None => self
                .stored()
                .skip_scan_set(&rule.set(), lower, Some(upper), visit),
        }
    }

    /// Appends what `make` makes of the ids of a batch, and moves the cursor behind it.
    pub(super) fn seek_between<T: Copy + Into<ElementId>>(
        &self,
        scan: &RowScan<'_>,
        cursor: &mut ScanCursor,
        make: impl Fn(u64) -> T + Copy,
        out: &mut Vec<T>,
    ) -> Result<()> {
        let Some(found) = self.images().sorted(scan.rule, self.rows) else {
            return self.seek_stored(scan, cursor, make, out);
        };
        let (page, version) = (&found.page, self.rows.0);
        if !scan.sought.tests_rows()
            && self.seek_by_ids(scan, cursor, out, |out| {
                page.elements(scan.between, version, scan.limit, make, out)
            })?
        {
            return Ok(());
        }
        self.seek_by_rows(scan, cursor, make, out, |visit| {
            page.scan_for(scan.sought.part(), scan.between, version, |row| {
                Ok(visit(row)?.map_continue(|()| None))
            })
        })
    }

    /// The same without a page.
    pub(super) fn seek_stored<T>(
        &self,
        scan: &RowScan<'_>,
        cursor: &mut ScanCursor,
        make: impl Fn(u64) -> T,
        out: &mut Vec<T>,
    ) -> Result<()> {
        let (lower, upper) = scan.between;
        self.seek_by_rows(scan, cursor, make, out, |visit| {
            self.stored()
                .scan_set(&scan.rule.set(), lower, Some(upper), visit)
        })
    }

    /// The same, where `stored` appends the stored elements and gives their last row if there may be more. Does nothing and returns
    /// false if rows have to be judged.
    pub(super) fn seek_by_ids<T: Copy + Into<ElementId>>(
        &self,
        scan: &RowScan<'_>,
        cursor: &mut ScanCursor,
        out: &mut Vec<T>,
        stored: impl FnOnce(&mut Vec<T>) -> Option<Key>,
    ) -> Result<bool> {
        let (set, space, (lower, upper)) = (scan.rule.set(), scan.rule.space(), scan.between);
        // An element has rows for its values of all times.
        if !self.has_all_values(space) || self.has_late() {
            return Ok(false);
        }
        let before = out.len();
        let last = stored(out);
        if !self.is_plain(space) {
            let ids = out.split_off(before);
            let has_own = self.written().is_some_and(|own| {
                let rows =
                    set.current_key(lower)..set.current_key(last.as_deref().unwrap_or(upper));
                own.with(|overlay, _| overlay.values.range(rows).next().is_some())
            });
            if has_own {
                return Ok(false);
            }
            let mut exceptions = self.exceptions(space, &ids)?;
            if !exceptions.unsure.is_empty() {
                return Ok(false);
            }
            exceptions.absent.sort_unstable();
            let mut absent = exceptions.absent.into_iter().peekable();
            out.extend(
                (0..ids.len())
                    .filter(|at| absent.next_if_eq(at).is_none())
                    .map(|at| ids[at]),
            );
        }
        cursor.advance(last.as_deref(), last.is_none());
        self.note_scan(&set, lower, Some(upper), cursor);
        Ok(true)
    }

    /// The same, where `stored` visits the stored rows.
    pub(super) fn seek_by_rows<T>(
        &self,
        scan: &RowScan<'_>,
        cursor: &mut ScanCursor,
        make: impl Fn(u64) -> T,
        out: &mut Vec<T>,
        stored: impl FnOnce(&mut dyn FnMut(&[u8]) -> Result<ControlFlow<()>>) -> Result<()>,
    ) -> Result<()> {
        let RowScan {
            rule,
            sought,
            between: (lower, upper),
            limit,
        } = *scan;
        let set = rule.set();
        let has_row = |element: ElementId, row: &[u8], state: &ElementState| {
            let rows = rule.rows_of_state(element, state);
            rows.iter().any(|found| found[set.prefix.len()..] == *row)
        };
        let is_sought = |rest: &[u8]| sought.accepts(&rest[..rest.len().saturating_sub(8)]);
        let tested_max = match sought.tests_rows() {
            true => TESTED_MAX,
            false => usize::MAX,
        };
        let (mut tested, mut stopped) = (0, None);
        let mut base = Batch::new(limit);
        let visit = &mut |rest: &[u8]| {
            if tested == tested_max {
                return Ok(proceed(false));
            }
            tested += 1;
            if tested == tested_max {
                stopped = Some(Key::from_slice(rest));
            }
            if !is_sought(rest) {
                return Ok(proceed(true));
            }
            let element = rule.element_of(rest)?;
            let is_given = self.is_scanned(element, |state| has_row(element, rest, state))?;
            Ok(proceed(!is_given || base.push(Key::from_slice(rest))))
        };
        stored(visit)?;
        let end = stopped.as_ref().map(|row| prefix_end(row));
        let end = end.as_deref().unwrap_or(upper);
        let mut extra = Batch::new(limit);
        if let Some(own) = self.written() {
            own.with(|overlay, below| {
                for row in overlay
                    .values
                    .range(set.current_key(lower)..set.current_key(end))
                {
                    let rest = &row[set.prefix.len()..];
                    let Ok(element) = rule.element_of(rest) else {
                        continue;
                    };
                    let Seen::Own(state) = overlay.see(element, below) else {
                        continue;
                    };
                    let state = self.own_state(own, state).flatten();
                    let has_row = state.is_some_and(|state| has_row(element, rest, &state));
                    if has_row && is_sought(rest) && !extra.push(Key::from_slice(rest)) {
                        break;
                    }
                }
            });
        }
        let mut late = Batch::new(limit);
        let read = |rest: &[u8]| Ok((rule.element_of(rest)?, Key::from_slice(rest)));
        let rows = self.late_rows(&set, (lower, Some(end)), read, |row, state| {
            is_sought(row)
                && rule
                    .element_of(row)
                    .is_ok_and(|element| has_row(element, row, state))
        })?;
        let _ = rows.into_iter().all(|row| late.push(row));
        let (rows, is_all) = base.merged(extra).merged(late).end();
        match stopped {
            Some(row) if is_all => cursor.advance(Some(&row), false),
            _ => cursor.advance(rows.last().map(Key::as_slice), is_all),
        }
        self.note_scan(&set, lower, Some(upper), cursor);
        for row in &rows {
            out.push(make(read_trailing_node(row)?.0));
        }
        Ok(())
    }
}
