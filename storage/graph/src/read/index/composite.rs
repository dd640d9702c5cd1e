//! Elements by the rows of a rule: an index of any sort, or what stands behind a constraint.
//!
//! What is sought becomes ranges of rows, ascending and disjoint, and sometimes a test of what the
//! rows themselves say, so that no record is read.

use std::ops::Bound;

use super::row_batch::RowScan;
use super::seek::value_range;
use crate::ids::{ElementId, IndexId};
use crate::read::scan::ScanCursor;
use crate::read::{RawRead, Result};
use crate::schema::index::{IndexSort, RuleDefinition, RuleKind};
use crate::store::rows::{Key, prefix_end};
use crate::value::Value;
use crate::value::curve::{PointBox, encode_point};
use crate::value::key::{encode_key, string_prefix_range, text_in_key};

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
    pub(crate) const ALL: Self = Self::Values(&[], NextProperty::Any);

    /// The ranges of rows to look at, ascending and disjoint.
    pub(crate) fn ranges(&self, rule: &RuleDefinition) -> Ranges {
        let of_prefix = |prefix: &[u8]| (Key::from(prefix), prefix_end(prefix));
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
                    let mut key = Key::from(prefix.as_slice());
                    key.extend_from_slice_copy(rest);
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
    pub(super) const fn tests_rows(&self) -> bool {
        !matches!(self, Self::Values(..))
    }

    /// Bytes that all rows have which are accepted: of a text those up to the first that keys escape.
    pub(crate) fn part(&self) -> &[u8] {
        match self {
            Self::Containing(text) | Self::EndingWith(text) => {
                text.split('\0').next().unwrap_or_default().as_bytes()
            }
            _ => &[],
        }
    }

    /// Whether what a row keeps is what is sought.
    pub(crate) fn accepts(&self, kept: &[u8]) -> bool {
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
    vec![(Key::new(), Key::from(&[0xff]))]
}

impl RawRead {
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
}
