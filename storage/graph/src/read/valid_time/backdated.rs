//! Backdated elements: those of which a commit after the rows of a view says something earlier. They are read from the *newer* view, that
//! of the last such commit. What was changed after that says nothing of the instant.

use std::borrow::Cow;
use std::sync::Arc;

use super::Moment;
use super::backdated_elements::{BackdatedElements, Touches};
use super::summaries::Summary;
use super::timeline_columns::Verdict;
use crate::ids::{ElementId, KeyId, RelationshipId, TypeId, Version};
use crate::page_cache::arrays::mask::Mask;
use crate::read::scan::exceptions::{places_of, taken};
use crate::read::scan::membership::Among;
use crate::read::{RawRead, RelationshipRow, Result, ends_of};
use crate::store::blocks::{BLOCK_IDS, Space};
use crate::store::encoding::record::{ElementState, RecordRef};
use crate::store::rows::Key;
use crate::store::rows::closed::SetRange;
use crate::valid_time::asserted_times::Stated;
use crate::value::column::Column;

/// Elements of which something was said after the rows of a view.
#[derive(Clone)]
pub(crate) struct Backdated {
    pub elements: Arc<BackdatedElements>,
    /// The rows that say it.
    pub newer: Arc<RawRead>,
}

impl Backdated {
    /// Those of the commits that a view knows behind some rows, if there is one.
    pub fn new(known: &RawRead, stated: &Stated, rows: Version) -> Result<Option<Self>> {
        let (Some([first, last]), replica) =
            (stated.backdated_bounds(rows, known.version), &known.replica)
        else {
            return Ok(None);
        };
        let with = |touches: &Touches, more: &[Version]| touches.with(replica, more);
        let time = replica.version_time(first)?;
        Ok(Some(Self {
            elements: replica
                .stated
                .backdated_elements(stated, [first, last], time, with)?,
            newer: Arc::new(RawRead {
                rows: last,
                own: None,
                ..known.without_times()
            }),
        }))
    }
}

impl RawRead {
    pub(crate) fn is_backdated(&self, element: ElementId) -> bool {
        self.backdated()
            .is_some_and(|(_, backdated)| backdated.elements.contains(element))
    }

    /// The state at the view's instant of an element of which something was said later: the last word counts.
    pub(super) fn backdated_state(&self, element: ElementId) -> Result<Option<Arc<ElementState>>> {
        let Some((moment, backdated)) = self.backdated() else {
            return Ok(None);
        };
        let said_by = |record: &RecordRef<'_>| {
            let is_ahead = record.from() <= self.rows;
            self.replica
                .said_at(element, record, is_ahead, moment.instant)
        };
        // Its last version is in a page. If that is silent and the only backdated one, the rows of the view decide.
        let is_only = |version| {
            moment.stated.is_backdated(version)
                && backdated.elements.only_touch(element).flatten().is_some()
        };
        let end = match backdated
            .newer
            .record(element, |record| Ok((record.from(), said_by(record)?)))?
        {
            Some((_, Some(state))) => return Ok(state),
            Some((from, None)) if is_only(from) => {
                return Ok(self.record(element, said_by)?.flatten().flatten());
            }
            Some((from, None)) => from,
            None => backdated.newer.rows.next(),
        };
        let is_silent = |summary: &Summary, _| summary.silence_around(moment.instant).is_some();
        let mut earlier = self.replica.backwards(element, self.rows..end);
        while let Some(lives) = earlier.next(is_silent, said_by)? {
            if let Some(state) = lives.into_iter().rev().find_map(|life| life.state) {
                return Ok(state);
            }
        }
        Ok(None)
    }

    /// Whether any element of a space is backdated.
    pub(crate) fn has_backdated(&self, space: Space) -> bool {
        self.backdated_in(space).is_some()
    }

    pub(super) fn backdated_in(&self, space: Space) -> Option<&Backdated> {
        Some(self.backdated()?.1).filter(|backdated| backdated.elements.are_in(space))
    }

    /// Whether the view is of an instant before the first commit, and all that it knows of then was said from a version on.
    pub(crate) fn is_all_said_since(&self, version: Version) -> bool {
        let stated = self.moment.as_ref().map(|moment| &moment.stated);
        let backdated = stated.and_then(|stated| stated.backdated_bounds(self.rows, self.version));
        self.rows == Version(0) && version <= backdated.map_or(self.version, |[first, _]| first)
    }

    fn backdated(&self) -> Option<(&Moment, &Backdated)> {
        let moment = self.moment.as_ref()?;
        Some((moment, moment.backdated.as_ref()?))
    }

    /// Whether each of some relationships that the newer view has is backdated and holds. One that the transaction speaks of does not count.
    pub(crate) fn are_backdated_and_hold(&self, ids: &[RelationshipId]) -> Result<Vec<bool>> {
        let Some(verdicts) = self.verdicts(Space::Relationships, ids)? else {
            return Ok(vec![false; ids.len()]);
        };
        taken(&verdicts, Verdict::Newer, |at| {
            Ok(self.is_backdated(ids[at].into()) && self.unwritten(ids[at].into())?.is_some())
        })
    }

    /// Replaces a column by a property of some elements, of which some may be backdated.
    pub(crate) fn backdated_properties<T: Copy + Into<ElementId>>(
        &self,
        newer: &Self,
        (space, ids): (Space, &[T]),
        key: KeyId,
        out: &mut Column,
    ) -> Result<()> {
        let Some(verdicts) = self.verdicts(space, ids)? else {
            return self.stored_properties(space, ids, key, out);
        };
        if self.rows > Version(0) && verdicts.contains(&Verdict::Stored) {
            self.stored_properties(space, ids, key, out)?;
            let places = places_of(&verdicts, |verdict| verdict == Verdict::Newer);
            let backdated = Vec::from_iter(places.iter().map(|at| ids[*at]));
            let mut values = Column::default();
            newer.stored_properties(space, &backdated, key, &mut values)?;
            let places = places.into_iter().enumerate();
            out.set_all(places.map(|(row, at)| (at, Cow::Owned(values.get(row)))));
        } else {
            newer.stored_properties(space, ids, key, out)?;
        }
        let is_read = |verdict| {
            verdict == Verdict::Newer || (verdict == Verdict::Stored && self.rows > Version(0))
        };
        let others = places_of(&verdicts, |verdict| !is_read(verdict));
        self.mend_properties(ids, others, key, out)
    }

    /// Visits the ids of the backdated elements of a kind that hold, ascending from one on and up to another, until `visit` returns false. It
    /// is given the state of those that may not be as the newer view has them.
    pub(crate) fn each_backdated(
        &self,
        among: Among<'_>,
        (first, last): (u64, Option<u64>),
        mut visit: impl FnMut(u64, Option<&ElementState>) -> Result<bool>,
    ) -> Result<()> {
        let (space, last) = (among.space(), last.unwrap_or(u64::MAX));
        let Some(Backdated { elements, newer }) = self.backdated_in(space) else {
            return Ok(());
        };
        let blocks = elements.blocks_from(space, first / BLOCK_IDS);
        let blocks = blocks.take_while(|block| *block <= last / BLOCK_IDS);
        for block in blocks.filter(|block| self.may_have_members(among, *block)) {
            let (mut sure, mut all) = (
                Mask::default(),
                self.backdated_of_block(space, block).unwrap_or_default(),
            );
            let members = self.members(among, block, newer.rows);
            if let Some((verdicts, members)) = self.block_verdicts(space, block).zip(members) {
                sure = verdicts.with(Verdict::Newer);
                sure &= &members;
                all &= &verdicts.with(Verdict::Unsure);
                all |= &sure;
            }
            let start = block * BLOCK_IDS;
            for local in all.without_first(first.saturating_sub(start)).into_locals() {
                let id = start + local as u64;
                let goes_on = match sure.contains(local) {
                    _ if id > last => false,
                    true => visit(id, None)?,
                    false => match self.unwritten(space.element(id))? {
                        Some(state) if among.has(&state) => visit(id, Some(&state))?,
                        _ => true,
                    },
                };
                if !goes_on {
                    return Ok(());
                }
            }
        }
        Ok(())
    }

    /// The same for relationships of some types, with their ends.
    pub(crate) fn backdated_relationships(
        &self,
        types: &[TypeId],
        ids: (u64, Option<u64>),
        mut visit: impl FnMut(RelationshipRow) -> bool,
    ) -> Result<()> {
        let Some(newer) = self.newer(Space::Relationships) else {
            return Ok(());
        };
        let (mut page, mut page_block) = (None, None);
        self.each_backdated(Among::Relationships(types), ids, |id, state| {
            let block = id / BLOCK_IDS;
            if page_block.replace(block) != Some(block) {
                page = self.page_cache().ends(block, newer.rows);
            }
            let ends = match (state, &page) {
                (Some(state), _) => ends_of(state),
                (None, Some(found)) => found.page.get(id % BLOCK_IDS, newer.rows.0),
                (None, None) => newer.ends(RelationshipId(id))?,
            };
            Ok(ends.is_none_or(|(type_id, start, end)| {
                visit((RelationshipId(id), type_id, start, end))
            }))
        })
    }

    /// The state of a backdated element that the view's own transaction says nothing of.
    fn unwritten(&self, element: ElementId) -> Result<Option<Arc<ElementState>>> {
        match self.is_written(element) {
            true => Ok(None),
            false => self.backdated_state(element),
        }
    }

    /// What `read` makes of the rows of a set between bounds whose elements are backdated and hold, ascending, each once. It also reads whose a row is.
    pub(crate) fn backdated_rows<T: Ord>(
        &self,
        set: &SetRange,
        bounds: (&[u8], Option<&[u8]>),
        read: impl FnMut(&[u8]) -> Result<(ElementId, T)>,
    ) -> Result<Vec<T>> {
        Ok(self
            .some_backdated_rows(set, bounds, usize::MAX, read, |_, _| true)?
            .0)
    }

    /// The same of [about so many](crate::store::versioned_read::Stored::some_since) rows, and up to which one none is left out, if any is. `has_row` tells
    /// whether a state of the element has a row.
    pub(crate) fn some_backdated_rows<T: Ord>(
        &self,
        set: &SetRange,
        bounds: (&[u8], Option<&[u8]>),
        most: usize,
        mut read: impl FnMut(&[u8]) -> Result<(ElementId, T)>,
        has_row: impl Fn(&T, &ElementState) -> bool,
    ) -> Result<(Vec<T>, Option<Key>)> {
        let Some((_, backdated)) = self.backdated() else {
            return Ok((Vec::new(), None));
        };
        let mut found = Vec::new();
        let stored = backdated.newer.replica.stored(backdated.newer.rows);
        let last = stored.some_since(self.rows, set, bounds, most, &mut |rest| {
            let (element, row) = read(rest)?;
            if backdated.elements.contains(element) {
                found.push((row, element));
            }
            Ok(())
        })?;
        found.sort_unstable();
        found.dedup();
        let mut rows = Vec::with_capacity(found.len());
        for (row, element) in found {
            if self
                .unwritten(element)?
                .is_some_and(|state| has_row(&row, &state))
            {
                rows.push(row);
            }
        }
        Ok((rows, last))
    }

    /// The view of the rows that tell of backdated elements, if there are any of a space.
    pub(crate) fn newer(&self, space: Space) -> Option<&Self> {
        Some(&self.backdated_in(space)?.newer)
    }

    /// The blocks of a space that have backdated elements, from one on, ascending.
    pub(crate) fn backdated_blocks(&self, space: Space, first: u64) -> impl Iterator<Item = u64> {
        let backdated = self.backdated_in(space).into_iter();
        backdated.flat_map(move |backdated| backdated.elements.blocks_from(space, first))
    }

    /// Whether a block has backdated elements.
    pub(crate) fn has_backdated_in(&self, space: Space, block: u64) -> bool {
        let backdated = self.backdated_in(space);
        backdated.is_some_and(|backdated| backdated.elements.are_in_block(space, block))
    }

    /// Those, if it has any.
    pub(super) fn backdated_of_block(&self, space: Space, block: u64) -> Option<Mask> {
        Some(self.backdated_in(space)?.elements.block(space, block)?.all)
    }
}
