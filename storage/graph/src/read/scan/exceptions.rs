//! Which of many elements a view does not show as they are stored: its transaction has written them, or times were stated.
//!
//! A batch is read from pages as if there were none, and then mended. So a write or a period slows its own element only.

use crate::ids::ElementId;
use crate::read::elements::bounds;
use crate::read::valid_time::timeline_columns::Verdict;
use crate::read::{RawRead, Result, id_of};
use crate::store::blocks::{BLOCK_IDS, Space};
use crate::store::encoding::record::ElementState;

impl RawRead {
    /// The places of those whose properties may not be as stored, ascending. One that merely does not hold has those of its record.
    pub(super) fn with_other_values<T: Copy + Into<ElementId>>(
        &self,
        space: Space,
        ids: &[T],
    ) -> Result<Vec<usize>> {
        if self.has_all_values(space) {
            return Ok(self.written_among(space, ids));
        }
        let verdicts = self.verdicts(space, ids)?.unwrap_or_default();
        Ok(places_of(&verdicts, |verdict| verdict == Verdict::Unsure))
    }

    /// Whether a scan takes each of some stored elements, as [`is_scanned`](Self::is_scanned) says; `None` if it takes all.
    pub(crate) fn are_scanned<T: Copy + Into<ElementId>>(
        &self,
        space: Space,
        ids: &[T],
        is_found: impl Fn(&ElementState) -> bool,
    ) -> Result<Option<Vec<bool>>> {
        let taken = self.verdicts(space, ids)?.map(|verdicts| {
            taken(&verdicts, Verdict::Stored, |at| {
                self.is_scanned(ids[at].into(), &is_found)
            })
        });
        taken.transpose()
    }

    /// The places of those that the transaction has written, ascending.
    pub(crate) fn written_among<T: Copy + Into<ElementId>>(
        &self,
        space: Space,
        ids: &[T],
    ) -> Vec<usize> {
        let own = self.written_in(space).filter(|_| {
            let (least, most) = bounds(ids.iter().copied().map(id_of));
            self.is_written_within(space, least / BLOCK_IDS, most / BLOCK_IDS)
        });
        own.map_or_else(Vec::new, |own| {
            own.with(|overlay, below| {
                let places = 0..ids.len();
                Vec::from_iter(places.filter(|at| overlay.is_seen(ids[*at].into(), below)))
            })
        })
    }
}

/// The places of the verdicts that pass a test.
pub(crate) fn places_of(verdicts: &[Verdict], test: impl Fn(Verdict) -> bool) -> Vec<usize> {
    // Mostly none does, and looking at all is quicker than stopping early.
    match verdicts.iter().fold(false, |any, it| any | test(*it)) {
        true => Vec::from_iter((0..verdicts.len()).filter(|at| test(verdicts[*at]))),
        false => Vec::new(),
    }
}

/// For each verdict whether it is the one wanted; where it is unsure, what `look` says of its place.
pub(crate) fn taken(
    verdicts: &[Verdict],
    wanted: Verdict,
    look: impl Fn(usize) -> Result<bool>,
) -> Result<Vec<bool>> {
    let mut taken = Vec::from_iter(verdicts.iter().map(|verdict| *verdict == wanted));
    for at in places_of(verdicts, |verdict| verdict == Verdict::Unsure) {
        taken[at] = look(at)?;
    }
    Ok(taken)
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
