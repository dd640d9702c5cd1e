//! The versions of elements that have ended, from whichever tier has them.

use std::ops::Range;

use super::{Cursor, History, Result};
use crate::ids::{ElementId, Version};
use crate::read::place;
use crate::store::blocks::Space;
use crate::store::cold::{ColdTable, Span, merged};
use crate::store::rows::closed::{closed_element_key, trailing_version};
use crate::store::rows::read_element_key;

const fn table_of(space: Space) -> ColdTable {
    match space {
        Space::Nodes => ColdTable::Nodes,
        Space::Relationships => ColdTable::Relationships,
    }
}

impl<'s> History<'s> {
    /// The versions of an element that ended after one version and before another.
    fn versions_of(
        self,
        element: ElementId,
        [after, before]: [Version; 2],
        is_reverse: bool,
    ) -> Result<Cursor<'s>> {
        let [lower, upper] = [after.next(), before].map(|to| closed_element_key(element, to));
        let hot = self.scan_towards(&lower, &upper, is_reverse)?;
        let Some((cold, tiers)) = self.cold_after(after) else {
            return Ok(hot);
        };
        let (space, id) = place(element);
        // Each file is narrowed to its own versions, so that it is not read before the earlier ones are exhausted.
        let spans = tiers.of(table_of(space)).iter().filter_map(|file| {
            let ends = [after.max(file.after).next(), before.min(file.until.next())];
            let [lower, upper] = ends.map(|to| closed_element_key(element, to));
            Span::new(file, &lower, &upper, Some(id))
        });
        Ok(merged(cold, Some(hot), spans.collect(), is_reverse)?)
    }

    /// The versions of an element that ended after a version, oldest first.
    pub fn versions_after(self, element: ElementId, version: Version) -> Result<Cursor<'s>> {
        self.versions_of(element, [version, Version::MAX], false)
    }

    /// The versions of the elements with some ids. Versions that ended before `ended_from` may be left out.
    pub fn versions_within(
        self,
        space: Space,
        ids: Range<u64>,
        ended_from: Version,
    ) -> Result<Cursor<'s>> {
        let lower = closed_element_key(space.element(ids.start), ended_from);
        let upper = closed_element_key(space.element(ids.end), Version(0));
        let hot = self.scan(&lower, &upper)?;
        let Some((cold, tiers)) = self.cold_after(Version(ended_from.0.saturating_sub(1))) else {
            return Ok(hot);
        };
        let files = tiers
            .of(table_of(space))
            .iter()
            .filter(|file| file.until >= ended_from);
        let spans = files.filter_map(|file| Span::new(file, &lower, &upper, None));
        Ok(merged(cold, Some(hot), spans.collect(), false)?)
    }

    /// Passes the record of the version that a commit ended to `read`, if there is such a version.
    pub fn version_ended_at(
        self,
        element: ElementId,
        to: Version,
        read: &mut dyn FnMut(&[u8]),
    ) -> Result<()> {
        if self.get(&closed_element_key(element, to), read)? || to > self.boundary() {
            return Ok(());
        }
        let rows =
            self.versions_of(element, [Version(to.0.saturating_sub(1)), to.next()], false)?;
        if rows.valid() {
            read(rows.value());
        }
        Ok(rows.status()?)
    }

    /// The last commit before `version` that ended a version of an element.
    pub fn last_end_before(self, element: ElementId, version: Version) -> Result<Option<Version>> {
        let rows = self.versions_of(element, [Version(0), version.max(Version(1))], true)?;
        rows.status()?;
        Ok(trailing_version(rows.key()))
    }

    /// The element with the highest of some ids that has an ended version in the hot tier.
    pub fn last_element_within(self, space: Space, ids: Range<u64>) -> Result<Option<ElementId>> {
        let [lower, upper] =
            [ids.start, ids.end].map(|id| closed_element_key(space.element(id), Version(0)));
        self.last(&lower, &upper, |key| Ok(read_element_key(&key[1..])?))
    }
}
