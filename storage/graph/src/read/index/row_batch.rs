//! One batch of a seek in an index. Where the view shows its elements as they are stored, their ids are copied from a page. Else each
//! row is judged, and those of own writes and of backdated elements are merged in.

use std::ops::ControlFlow;

use crate::ids::ElementId;
use crate::page_cache::pages::sorted::Between;
use crate::read::scan::ScanCursor;
use crate::read::valid_time::timeline_columns::Verdict;
use crate::read::{RawRead, Result, RowsSought, id_of, proceed};
use crate::schema::index::RuleDefinition;
use crate::store::encoding::record::ElementState;
use crate::store::rows::{Key, prefix_end, read_trailing_node};
use crate::store::versioned_read::Skipping;
use crate::transaction::overlay::Seen;

/// A batch passes so many rows more than it may give. So its caller can stop it, and no source of rows runs far ahead of the others, only to
/// pass the same ones again for the next batch.
const PASSED_MORE: usize = 512;

/// One batch of a seek within one range of rows.
pub(super) struct RowScan<'a> {
    pub rule: &'a RuleDefinition,
    pub sought: &'a RowsSought<'a>,
    pub between: Between<'a>,
    pub limit: usize,
}

impl RowScan<'_> {
    /// Whether a row of its range is sought.
    fn accepts(&self, row: &[u8]) -> bool {
        self.sought
            .accepts(&row[..row.len().saturating_sub(size_of::<u64>())])
    }

    /// Whether the element of a row has it in a state.
    fn is_row_of(&self, row: &[u8], state: &ElementState) -> bool {
        let common = self.rule.prefix().len();
        let rows = self
            .rule
            .element_of(row)
            .map(|element| self.rule.rows_of_state(element, state));
        rows.is_ok_and(|rows| rows.iter().any(|own| own[common..] == *row))
    }
}

impl RawRead {
    /// Visits the stored rows of a range of a rule, on its page if there is one.
    pub(super) fn scan_rule(
        &self,
        rule: &RuleDefinition,
        (lower, upper): Between<'_>,
        visit: impl FnMut(&[u8]) -> Result<Skipping>,
    ) -> Result<()> {
        match self.page_cache().sorted(rule, self.rows) {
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
        let Some(found) = self.page_cache().sorted(scan.rule, self.rows) else {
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
        self.seek_by_rows(scan, cursor, make, out, |upper, visit| {
            page.scan_for(
                scan.sought.part(),
                (scan.between.0, upper),
                version,
                |row| Ok(visit(row)?.map_continue(|()| None)),
            )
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
        self.seek_by_rows(scan, cursor, make, out, |upper, visit| {
            self.stored()
                .scan_set(&scan.rule.set(), scan.between.0, Some(upper), visit)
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
        if self.has_backdated(space) {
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
            // An element has rows for its values of all times.
            let is_timed = |id: &T| self.is_timed_at(space, id_of(*id));
            if has_own || (!self.has_all_values(space) && ids.iter().any(is_timed)) {
                return Ok(false);
            }
            let verdicts = self.verdicts(space, &ids)?.unwrap_or_default();
            if verdicts.contains(&Verdict::Unsure) {
                return Ok(false);
            }
            let holding = (0..ids.len()).filter(|at| verdicts.get(*at) != Some(&Verdict::Absent));
            out.extend(holding.map(|at| ids[at]));
        }
        cursor.advance(last.as_deref(), last.is_none());
        self.note_scan(&set, lower, Some(upper), cursor);
        Ok(true)
    }

    /// The same, where `stored` visits the stored rows of the range before one.
    pub(super) fn seek_by_rows<T>(
        &self,
        scan: &RowScan<'_>,
        cursor: &mut ScanCursor,
        make: impl Fn(u64) -> T,
        out: &mut Vec<T>,
        stored: impl FnOnce(&[u8], &mut dyn FnMut(&[u8]) -> Result<ControlFlow<()>>) -> Result<()>,
    ) -> Result<()> {
        let (rule, set, (lower, upper)) = (scan.rule, scan.rule.set(), scan.between);
        let (limit, most) = (scan.limit.max(1), scan.limit.saturating_add(PASSED_MORE));
        // The batch ends with the least row at which a source has stopped.
        let (mut rows, mut passed, mut last) = (Vec::new(), 0, None);
        let end = |last: &Option<Key>| last.as_deref().map_or_else(|| Key::from(upper), prefix_end);
        if self.has_backdated(rule.space()) {
            let read = |row: &[u8]| Ok((rule.element_of(row)?, Key::from(row)));
            (rows, last) =
                self.some_backdated_rows(&set, (lower, Some(upper)), most, read, |row, state| {
                    scan.accepts(row) && scan.is_row_of(row, state)
                })?;
        }
        let full = rows.len().saturating_add(limit);
        stored(&end(&last), &mut |row| {
            if scan.accepts(row)
                && self.is_scanned(rule.element_of(row)?, |state| scan.is_row_of(row, state))?
            {
                rows.push(Key::from(row));
            }
            passed += 1;
            let stops = passed == most || rows.len() > full;
            if stops {
                last = Some(Key::from(row));
            }
            Ok(proceed(!stops))
        })?;
        rows.extend(self.own_rows(&RowScan {
            between: (lower, &end(&last)),
            limit: limit.saturating_add(1),
            ..*scan
        }));
        rows.retain(|row| last.as_ref().is_none_or(|last| row <= last));
        rows.sort();
        rows.dedup();
        if rows.len() > limit {
            rows.truncate(limit);
            last = rows.last().cloned();
        }
        // Also at the end of the range, as another may follow.
        cursor.advance(
            last.as_ref().or(rows.last()).map(Key::as_slice),
            last.is_none(),
        );
        self.note_scan(&set, lower, Some(upper), cursor);
        for row in &rows {
            out.push(make(read_trailing_node(row)?.0));
        }
        Ok(())
    }

    /// The first rows of a batch that elements have which the transaction has written.
    fn own_rows(&self, scan: &RowScan<'_>) -> Vec<Key> {
        let Some(own) = self.written() else {
            return Vec::new();
        };
        let (set, (lower, upper)) = (scan.rule.set(), scan.between);
        own.with(|overlay, below| {
            let is_had = |row: &[u8]| match scan
                .rule
                .element_of(row)
                .map(|element| overlay.see(element, below))
            {
                Ok(Seen::Own(state)) => self
                    .own_state(own, state)
                    .flatten()
                    .is_some_and(|state| scan.is_row_of(row, &state)),
                _ => false,
            };
            let rows = overlay
                .values
                .range(set.current_key(lower)..set.current_key(upper));
            let rest = set.prefix.len();
            rows.filter(|row| scan.accepts(&row[rest..]) && is_had(&row[rest..]))
                .take(scan.limit)
                .map(|row| Key::from(&row[rest..]))
                .collect()
        })
    }
}
