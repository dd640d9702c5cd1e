//! Which of many elements a view does not show as they are stored: its transaction has written them, or times were stated.
//!
//! A batch is read from pages as if there were none, and then mended. So a write or a period slows its own element only.

use std::cmp::Ordering;

use super::elements::bounds;
use super::{GraphRead, Result, id_of};
use crate::blocks::{BLOCK_IDS, Space};
use crate::column::Column;
use crate::condition::Condition;
use crate::encoding::record::ElementState;
use crate::ids::{ElementId, KeyId, SystemTime};
use crate::image::mask::Mask;
use crate::timeline::columns::{IRREGULAR, PERIOD_KEYS};
use crate::value::Value;

/// Places among some ids.
#[derive(Default)]
pub(super) struct Exceptions {
    /// Of those that do not hold at the instant of the view.
    pub absent: Vec<usize>,
    /// Of those that have to be looked at by themselves.
    pub unsure: Vec<usize>,
}

impl Exceptions {
    pub fn is_empty(&self) -> bool {
        self.absent.is_empty() && self.unsure.is_empty()
    }
}

impl GraphRead {
    /// The exceptions among some elements of a space.
    pub(super) fn exceptions<T: Copy + Into<ElementId>>(
        &self,
        space: Space,
        ids: &[T],
    ) -> Result<Exceptions> {
        let mut found = Exceptions {
            unsure: self.own_or_late(space, ids),
            absent: Vec::new(),
        };
        let Some((stated, instant)) = self.stated_in(space) else {
            return Ok(found);
        };
        let mut known = found.unsure.iter().peekable();
        let places = (0..ids.len())
            .filter(|at| known.next_if_eq(&at).is_none() && stated.has(space, id_of(ids[*at])));
        let places: Vec<usize> = places.collect();
        if !places.is_empty() {
            self.by_periods(space, ids, &places, instant, &mut found)?;
        }
        Ok(found)
    }

    /// The places of those whose properties may not be as stored. One that merely does not hold has those of its record.
    pub(super) fn with_other_values<T: Copy + Into<ElementId>>(
        &self,
        space: Space,
        ids: &[T],
    ) -> Result<Vec<usize>> {
        Ok(match self.has_all_values(space) {
            true => self.own_or_late(space, ids),
            false => self.exceptions(space, ids)?.unsure,
        })
    }

    /// Whether a scan takes each of some stored elements, as [`is_scanned`](Self::is_scanned) says; `None` if it takes all.
    pub(crate) fn are_scanned<T: Copy + Into<ElementId>>(
        &self,
        space: Space,
        ids: &[T],
        is_found: impl Fn(&ElementState) -> bool,
    ) -> Result<Option<Vec<bool>>> {
        let exceptions = self.exceptions(space, ids)?;
        if exceptions.is_empty() {
            return Ok(None);
        }
        let mut taken = vec![true; ids.len()];
        for at in exceptions.absent {
            taken[at] = false;
        }
        for at in exceptions.unsure {
            taken[at] = self.is_scanned(ids[at].into(), &is_found)?;
        }
        Ok(Some(taken))
    }

    /// The stored elements of a block that do not hold, whatever is written or late. `None` unless pages tell it of all.
    pub(super) fn absent_by_pages(&self, space: Space, block: u64) -> Option<Mask> {
        let SystemTime(instant) = self.valid_instant()?;
        let pages = [0, 1].map(|bound| {
            self.images()
                .column(space, PERIOD_KEYS[bound], block, self.rows)
        });
        let meeting = |bound: usize, side, instant| {
            let condition = Condition {
                key: PERIOD_KEYS[bound],
                side,
                or_equal: false,
                value: Value::Int(instant),
            };
            Some(pages[bound].as_ref()?.page.meeting(&condition, self.rows.0))
        };
        let mut absent = meeting(0, Ordering::Greater, instant)?;
        absent |= &meeting(1, Ordering::Less, instant)?;
        meeting(0, Ordering::Equal, IRREGULAR)?
            .is_empty()
            .then_some(absent)
    }

    /// The places of those that the transaction has written, or that are late, ascending.
    fn own_or_late<T: Copy + Into<ElementId>>(&self, space: Space, ids: &[T]) -> Vec<usize> {
        let own = self.written_in(space).filter(|_| {
            let (least, most) = bounds(ids.iter().copied().map(id_of));
            self.is_written_within(space, least / BLOCK_IDS, most / BLOCK_IDS)
        });
        let (places, is_late) = (0..ids.len(), |at: &usize| self.is_late(ids[*at].into()));
        match own {
            Some(own) => own.with(|overlay, below| {
                places
                    .filter(|at| overlay.is_seen(ids[*at].into(), below) || is_late(at))
                    .collect()
            }),
            None if self.has_late() => places.filter(is_late).collect(),
            None => Vec::new(),
        }
    }

    /// What some elements have in two columns of their timelines.
    pub(super) fn stored_bounds<T: Copy + Into<ElementId>>(
        &self,
        space: Space,
        ids: &[T],
        keys: [KeyId; 2],
    ) -> Result<impl Iterator<Item = (Option<i64>, Option<i64>)>> {
        let (mut firsts, mut lasts) = (Column::default(), Column::default());
        self.stored_properties(space, ids, keys[0], &mut firsts)?;
        self.stored_properties(space, ids, keys[1], &mut lasts)?;
        Ok((0..ids.len()).map(move |row| (integer(&firsts, row), integer(&lasts, row))))
    }

    /// Adds those at some places whose periods make them exceptions at an instant.
    fn by_periods<T: Copy + Into<ElementId>>(
        &self,
        space: Space,
        ids: &[T],
        places: &[usize],
        SystemTime(instant): SystemTime,
        found: &mut Exceptions,
    ) -> Result<()> {
        let timed = Vec::from_iter(places.iter().map(|at| ids[*at]));
        for (at, bounds) in places
            .iter()
            .zip(self.stored_bounds(space, &timed, PERIOD_KEYS)?)
        {
            match bounds {
                (Some(IRREGULAR), _) => found.unsure.push(*at),
                (Some(first), _) if first > instant => found.absent.push(*at),
                (_, Some(last)) if last < instant => found.absent.push(*at),
                _ => {}
            }
        }
        Ok(())
    }
}

#[inline]
fn integer(column: &Column, row: usize) -> Option<i64> {
    match column {
        Column::Int { values, nulls } => {
            (!nulls.as_ref().is_some_and(|nulls| nulls.contains(row))).then(|| values[row])
        }
        _ => match column.get(row) {
            Value::Int(value) => Some(value),
            _ => None,
        },
    }
}

/// Keeps those of the last items that are taken.
pub(crate) fn keep_taken<T: Copy>(items: &mut Vec<T>, taken: &[bool]) {
    let first = items.len() - taken.len();
    let mut kept = first;
    for (at, is_taken) in (first..).zip(taken) {
        items[kept] = items[at];
        kept += usize::from(*is_taken);
    }
    items.truncate(kept);
}
