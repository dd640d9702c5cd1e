//! Elements by the rows of a rule: an index of any sort, or what stands behind a constraint.
//!
//! What is sought becomes ranges of rows, ascending and disjoint, and sometimes a test of what the
//! rows themselves say, so that no record is read. Rows of own writes are merged in as in other
//! seeks.

use std::ops::{Bound, ControlFlow};

use super::scans::{Batch, ScanCursor};
use super::seeks::value_range;
use super::{GraphRead, Result, proceed};
use crate::encoding::record::ElementState;
use crate::ids::{ElementId, IndexId};
use crate::image::sorted::Between;
use crate::overlay::Seen;
use crate::rows::{Key, prefix_end, read_trailing_node};
use crate::rule::{IndexSort, RuleDefinition, RuleKind};
use crate::stored::Skipping;
use crate::value::Value;
use crate::value::curve::{PointBox, encode_point};
use crate::value::key::{encode_key, string_prefix_range, text_in_key};

/// How many rows one page of a seek that tests rows looks at, so that its caller can stop it.
const TESTED_MAX: usize = 1 << 14;

/// What is asked of the property behind those that are equal to given values.
#[derive(Clone, Copy, Debug)]
pub enum NextProperty<'a> {
    /// Nothing.
    Any,
    /// Between bounds, of which one at least is given; only values of the bounds' type count.
    Range(Bound<&'a Value>, Bound<&'a Value>),
    /// A string that begins so.
    Prefix(&'a str),
}

/// What is sought in the rows of a rule.
#[derive(Clone, Copy, Debug)]
pub enum RowsSought<'a> {
    /// The first properties have values equivalent to these, the next one is as said. A text index
    /// has strings only, a point index points only.
    Values(&'a [Value], NextProperty<'a>),
    /// Strings of a text index that contain this.
    Containing(&'a str),
    /// Strings of a text index that end so.
    EndingWith(&'a str),
    /// Points of a point index in any of these boxes.
    Boxes(&'a [PointBox]),
}

/// From the first key, what follows the common start of the rows, up to the second.
type Ranges = Vec<(Key, Key)>;

impl RowsSought<'_> {
    /// Every row.
    pub(super) const ALL: Self = Self::Values(&[], NextProperty::Any);

    /// The ranges of rows to look at, ascending and disjoint.
    pub(super) fn ranges(&self, rule: &RuleDefinition) -> Ranges {
        let of_prefix = |prefix: &[u8]| (Key::from_slice(prefix), prefix_end(prefix));
        match self {
            Self::Values(equal, next) => {
                let mut prefix = Vec::with_capacity(32);
                for value in *equal {
                    match (rule.kind, value) {
                        (RuleKind::Index(IndexSort::Point), Value::Point(point)) => {
                            encode_point(point, &mut prefix);
                        }
                        _ => encode_key(value, &mut prefix),
                    }
                }
                let behind = |rest: &[u8]| {
                    let mut key = Key::from_slice(&prefix);
                    key.extend_from_slice(rest);
                    key
                };
                match next {
                    NextProperty::Any if prefix.is_empty() => all_rows(),
                    NextProperty::Any => vec![of_prefix(&prefix)],
                    NextProperty::Range(lower, upper) => match value_range(*lower, *upper) {
                        None => Vec::new(),
                        Some((lower, Some(upper))) => vec![(behind(&lower), behind(&upper))],
                        Some((lower, None)) if prefix.is_empty() => {
                            vec![(behind(&lower), all_rows()[0].1.clone())]
                        }
                        Some((lower, None)) => vec![(behind(&lower), prefix_end(&prefix))],
                    },
                    NextProperty::Prefix(text) => {
                        let (lower, upper) = string_prefix_range(text);
                        vec![(behind(&lower), behind(&upper))]
                    }
                }
            }
            Self::Containing(_) | Self::EndingWith(_) => all_rows(),
            Self::Boxes(boxes) => {
                let mut ranges: Ranges = boxes.iter().flat_map(PointBox::ranges).collect();
                ranges.sort_unstable();
                // Boxes may overlap; an element comes once.
                ranges.dedup_by(|next, before| {
                    let joins = next.0 <= before.1;
                    if joins && next.1 > before.1 {
                        before.1 = std::mem::take(&mut next.1);
                    }
                    joins
                });
                ranges
            }
        }
    }

    /// Whether rows within the ranges have to be looked at.
    const fn tests_rows(&self) -> bool {
        !matches!(self, Self::Values(..))
    }

    /// Whether what a row keeps is what is sought.
    fn accepts(&self, kept: &[u8]) -> bool {
        match self {
            Self::Values(..) => true,
            Self::Containing(part) => text_in_key(kept).is_some_and(|text| text.contains(part)),
            Self::EndingWith(part) => text_in_key(kept).is_some_and(|text| text.ends_with(part)),
            Self::Boxes(boxes) => boxes.iter().any(|one| one.contains(kept)),
        }
    }
}

/// The ranges of all rows: no value starts with 0xff.
fn all_rows() -> Ranges {
    vec![(Key::new(), Key::from_slice(&[0xff]))]
}

/// One batch of a seek within one range of rows.
pub(super) struct RowScan<'a> {
    pub rule: &'a RuleDefinition,
    pub sought: &'a RowsSought<'a>,
    pub between: Between<'a>,
    pub limit: usize,
}

impl GraphRead {
    /// Appends at most `limit` elements that have rows as sought under a rule, in the order of rows.
    /// A page may be empty though the cursor is not done.
    ///
    /// # Errors
    /// The rule's rows do not reach back to the version of the view.
    pub fn seek_rows(
        &self,
        rule: IndexId,
        sought: &RowsSought<'_>,
        cursor: &mut ScanCursor,
        limit: usize,
        out: &mut Vec<ElementId>,
    ) -> Result<()> {
        if cursor.done {
            return Ok(());
        }
        let rule = self.usable_index(rule)?;
        let (space, from) = (rule.space(), cursor.next_key());
        let mut left = limit.max(1);
        let mut ranges = sought.ranges(&rule).into_iter().peekable();
        cursor.done = true;
        while let Some((lower, upper)) = ranges.next() {
            if upper <= from {
                continue;
            }
            let lower = lower.max(from.clone());
            let before = out.len();
            let scan = RowScan {
                rule: &rule,
                sought,
                between: (&lower, &upper),
                limit: left,
            };
            self.seek_between(&scan, cursor, |id| space.element(id), out)?;
            left = left.saturating_sub(out.len() - before);
            if !cursor.done {
                break;
            }
            if left == 0 && ranges.peek().is_some() {
                cursor.done = false;
                break;
            }
        }
        // Dropping a rule removes it from the catalog before its rows: if it is still there, what
        // was read was whole.
        self.usable_index(rule.id)?;
        Ok(())
    }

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
    pub(super) fn seek_between<T>(
        &self,
        scan: &RowScan<'_>,
        cursor: &mut ScanCursor,
        make: impl Fn(u64) -> T + Copy,
        out: &mut Vec<T>,
    ) -> Result<()> {
        let RowScan {
            rule,
            between: (lower, upper),
            ..
        } = *scan;
        let rows = match self.images().sorted(rule, self.rows) {
            Some(found) if self.is_plain(rule.space()) && !scan.sought.tests_rows() => {
                let last = found
                    .page
                    .elements(scan.between, self.rows.0, scan.limit, make, out);
                cursor.advance(last.as_deref(), last.is_none());
                self.note_scan(&rule.set(), lower, Some(upper), cursor);
                return Ok(());
            }
            Some(found) => self.seen_rows(scan, cursor, |visit| {
                found.page.scan(scan.between, self.rows.0, |row| {
                    Ok(visit(row)?.map_continue(|()| None))
                })
            }),
            None => self.seen_rows(scan, cursor, |visit| {
                self.stored()
                    .scan_set(&rule.set(), lower, Some(upper), visit)
            }),
        };
        for row in rows? {
            out.push(make(read_trailing_node(&row)?.0));
        }
        Ok(())
    }

    /// The rows of a batch as the view sees them, of which `stored` visits those that are stored. Moves the cursor behind them.
    pub(super) fn seen_rows(
        &self,
        scan: &RowScan<'_>,
        cursor: &mut ScanCursor,
        stored: impl FnOnce(&mut dyn FnMut(&[u8]) -> Result<ControlFlow<()>>) -> Result<()>,
    ) -> Result<Vec<Key>> {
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
        Ok(rows)
    }
}
