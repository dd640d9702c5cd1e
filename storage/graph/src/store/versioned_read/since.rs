//! What the store held at any time from one version to another.

use std::ops::ControlFlow;

use super::{Result, Stored, behind_versions_of, key_of, parse};
use crate::error::GraphError;
use crate::ids::{ElementId, Version};
use crate::read::place;
use crate::store::blocks::{BLOCK_IDS, Space};
use crate::store::encoding::record::RecordRef;
use crate::store::history::ALL_IDS;
use crate::store::kv::Family;
use crate::store::rows::closed::{SetRange, closed_element_key, trailing_version};
use crate::store::rows::{Key, VERSION_BYTES, element_key, prefix_end, read_from};

/// Is given a version of an element and the commit that ended it, and says whether it wants more.
pub(crate) type VisitLife<'v> =
    dyn FnMut(ElementId, &RecordRef<'_>, Option<Version>) -> Result<ControlFlow<()>> + 'v;

impl Stored<'_> {
    /// Visits the versions of the elements of the kind of `first` from it on, by id and then by age: those that were in force
    /// at some time from the horizon to this version. An end after this version is not told.
    pub fn scan_lives(&self, first: ElementId, visit: &mut VisitLife<'_>) -> Result<()> {
        let (oldest, (space, id)) = (self.at_hand(Version(0)), place(first));
        let lower = element_key(first);
        let mut current =
            self.store
                .scan(Family::Element, &lower, &prefix_end(&lower[..1]), false)?;
        let mut closed = self
            .history()
            .versions_within(space, id..ALL_IDS.end, oldest.next())?;
        // A version that ended between the opening of the two cursors is under both.
        let mut last = None;
        loop {
            let (element, to, rows) =
                match (key_of(current.as_ref(), 0)?, key_of(closed.as_ref(), 1)?) {
                    (now, Some(then)) if now.is_none_or(|now| then <= now) => {
                        (then, trailing_version(closed.key()), &mut closed)
                    }
                    (Some(now), _) => (now, None, &mut current),
                    (None, _) => break,
                };
            let record = parse(element, rows.value())?;
            let life = Some((element, record.from()));
            let is_within = record.from() <= self.version && to.is_none_or(|to| to > oldest);
            if is_within
                && life != last
                && visit(element, &record, to.filter(|to| *to <= self.version))?.is_break()
            {
                break;
            }
            last = life;
            rows.next();
        }
        current.status()?;
        closed.status()?;
        Self {
            version: oldest,
            ..*self
        }
        .check_kept()
    }

    /// Visits the versions of an element that were in force at some time from `first` to this version, in their
    /// order, each with the version in which it ended, if it did.
    pub fn lives(
        &self,
        element: ElementId,
        first: Version,
        visit: &mut dyn FnMut(&RecordRef<'_>, Option<Version>) -> Result<()>,
    ) -> Result<()> {
        // First, as a commit may end it meanwhile; it is then found among the closed ones, too.
        let current = self.store.get(Family::Element, &element_key(element))?;
        let mut cursor = self
            .history()
            .versions_after(element, self.at_hand(first))?;
        let mut last = None;
        while cursor.valid() {
            let record = parse(element, cursor.value())?;
            if record.from() > self.version {
                return Ok(());
            }
            last = Some(record.from());
            visit(&record, trailing_version(cursor.key()))?;
            cursor.next();
        }
        cursor.status()?;
        if let Some(current) = current {
            let record = parse(element, &current)?;
            if record.from() <= self.version && last != Some(record.from()) {
                visit(&record, None)?;
            }
        }
        Ok(())
    }

    /// Visits the elements of the kind of `like` that were there at some time from `first` to this version, some of
    /// them twice.
    pub fn elements_since(
        &self,
        like: ElementId,
        first: Version,
        visit: &mut dyn FnMut(ElementId) -> Result<()>,
    ) -> Result<()> {
        let kind = element_key(like)[0];
        let first = self.at_hand(first);
        let mut current = self
            .store
            .scan(Family::Element, &[kind], &[kind + 1], false)?;
        while let Some(element) = key_of(current.as_ref(), 0)? {
            if parse(element, current.value())?.from() <= self.version {
                visit(element)?;
            }
            current.next();
        }
        current.status()?;
        let mut closed = self
            .history()
            .versions_within(place(like).0, ALL_IDS, first.next())?;
        while let Some(element) = key_of(closed.as_ref(), 1)? {
            closed.skip_to(&closed_element_key(element, first.next()));
            if key_of(closed.as_ref(), 1)? == Some(element)
                && parse(element, closed.value())?.from() <= self.version
            {
                visit(element)?;
            }
            closed.skip_to(&behind_versions_of(element));
        }
        Ok(closed.status()?)
    }

    /// Visits the records that the elements of a block had at some time from `first` to this version, some of them twice. Once `visit`
    /// returns true, the closed ones of that element are left out.
    pub fn records_since<E: From<GraphError>>(
        &self,
        (space, block): (Space, u64),
        first: Version,
        visit: &mut dyn FnMut(ElementId, &RecordRef<'_>) -> std::result::Result<bool, E>,
    ) -> std::result::Result<(), E> {
        let ids = block * BLOCK_IDS..(block + 1) * BLOCK_IDS;
        let keys = [ids.start, ids.end].map(|id| element_key(space.element(id)));
        let rows = self.store.scan(Family::Element, &keys[0], &keys[1], false);
        let mut current = rows.map_err(GraphError::from)?;
        while let Some(element) = key_of(current.as_ref(), 0)? {
            let record = parse(element, current.value())?;
            if record.from() <= self.version {
                visit(element, &record)?;
            }
            current.next();
        }
        current.status().map_err(GraphError::from)?;
        let first = self.at_hand(first);
        let mut closed = self.history().versions_within(space, ids, first.next())?;
        while let Some(element) = key_of(closed.as_ref(), 1)? {
            if trailing_version(closed.key()) <= Some(first) {
                closed.skip_to(&closed_element_key(element, first.next()));
                continue;
            }
            let record = parse(element, closed.value())?;
            match record.from() > self.version || visit(element, &record)? {
                true => closed.skip_to(&behind_versions_of(element)),
                false => closed.next(),
            }
        }
        Ok(closed.status().map_err(GraphError::from)?)
    }

    /// Whether any row of a set may have ended, at whichever version.
    pub fn has_ended_rows(&self, set: &SetRange) -> Result<bool> {
        let history = self.history();
        Ok(history.segment_from(set, Version(0))?.is_some() || history.boundary() > Version(0))
    }

    /// Visits the rows of a set that held at some time from `first` to this version, some of them several times;
    /// `lower` and `upper` as in [`Self::scan_set`].
    pub fn set_since(
        &self,
        first: Version,
        set: &SetRange,
        lower: &[u8],
        upper: Option<&[u8]>,
        visit: &mut dyn FnMut(&[u8]) -> Result<()>,
    ) -> Result<()> {
        self.some_since(first, set, (lower, upper), usize::MAX, visit)
            .map(drop)
    }

    /// The same, passing about `most` of the current rows and of those of each segment. If that leaves some out, returns a row up to which
    /// none is.
    pub fn some_since(
        &self,
        first: Version,
        set: &SetRange,
        (lower, upper): (&[u8], Option<&[u8]>),
        most: usize,
        visit: &mut dyn FnMut(&[u8]) -> Result<()>,
    ) -> Result<Option<Key>> {
        let (mut last, mut passed) = (None::<Key>, 0);
        let mut is_behind = |row: &[u8], passed: &mut usize| {
            let is_behind = last.as_deref().is_some_and(|last| row > last);
            *passed += 1;
            if *passed == most && !is_behind {
                last = Some(Key::from(row));
            }
            is_behind
        };
        let skip = set.prefix.len();
        let first = self.at_hand(first);
        let begin = set.current_key(lower);
        let end = upper.map_or_else(|| prefix_end(&set.prefix), |upper| set.current_key(upper));
        let mut current = self.store.scan(set.family, &begin, &end, false)?;
        while current.valid() && !is_behind(&current.key()[skip..], &mut passed) {
            if read_from(current.value())? <= self.version {
                visit(&current.key()[skip..])?;
            }
            current.next();
        }
        current.status()?;
        let mut next = Some(first);
        while let Some(version) = next
            && let Some(segment) = self.history().segment_of(set, version, lower, upper)?
            && segment.start <= self.version
        {
            let (prefix, mut closed) = (set.segment_prefix(segment.start), segment.rows);
            passed = 0;
            while closed.valid() {
                let key = closed.key();
                // The marker has nothing behind the prefix and says nothing about any row.
                if let Some(rest) = key.get(prefix.len()..key.len().saturating_sub(VERSION_BYTES))
                    && !rest.is_empty()
                {
                    if is_behind(rest, &mut passed) {
                        break;
                    }
                    if trailing_version(key).is_some_and(|to| to > first)
                        && read_from(closed.value())? <= self.version
                    {
                        visit(rest)?;
                    }
                }
                closed.next();
            }
            closed.status()?;
            next = segment.next.filter(|next| *next <= self.version);
        }
        Ok(last)
    }
}
