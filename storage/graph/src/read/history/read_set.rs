//! What a read of one version has looked at, by which it is told whether another version would answer the same.
//!
//! It is the test that certifies transactions: no key that differs between the two versions lies in the footprint.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::ids::{ElementId, Version};
use crate::log::commit::CommitHeader;
use crate::read::{RawRead, Result};
use crate::store::encoding::varint::Reader;
use crate::store::key_list::KeyList;
use crate::store::kv::Family;
use crate::store::rows::entry::{CommitRow, Touched, commit_key};
use crate::transaction::footprint::{Footprint, WriteKeys, fact};
use crate::transaction::{OwnWrites, write_keys};

/// How many ranges are kept of a footprint. Fewer take less memory, and find more differences that are none.
const RANGES_MAX: usize = 2_048;

/// What was read of a version.
#[derive(Debug)]
pub struct Noted {
    version: Version,
    /// That of the catalog: the rows of an index that is gone cannot be compared.
    epoch: u64,
    footprint: Footprint,
}

impl Noted {
    /// Bytes of memory.
    #[must_use]
    pub fn bytes(&self) -> usize {
        size_of::<Self>() + self.footprint.size()
    }
}

impl RawRead {
    /// Whether it is of a version as such, at no other instant and without own writes.
    const fn is_bare_version(&self) -> bool {
        self.is_dated && self.moment.is_none() && self.own.is_none()
    }

    /// The same view, which notes what is read through it; that makes it slower. `None` unless it was asked for by its
    /// version, of a graph in which no times were stated.
    #[must_use]
    pub fn noting(&self) -> Option<Self> {
        let (graph, replica) = (Arc::clone(&self.graph), Arc::clone(&self.replica));
        self.is_bare_version().then(|| Self {
            own: Some(OwnWrites::none(graph, replica, self.version)),
            ..self.clone()
        })
    }

    /// What was read through a view that is [noting](Self::noting).
    #[must_use]
    pub fn noted(&self) -> Option<Noted> {
        let own = self.own.as_ref().filter(|_| self.is_dated)?;
        let mut footprint = own.take_footprint();
        footprint.coalesce_to(RANGES_MAX);
        Some(Noted {
            version: self.version,
            epoch: self.replica.catalog.load().epoch,
            footprint,
        })
    }

    /// Notes that more was read than the state of the version, such as how it came about.
    pub(crate) fn note_history(&self) {
        if self.is_dated {
            self.note_range(fact::everything);
        }
    }

    /// Whether all that was read of another version is the same in this view. False, too, if more than `changes_max`
    /// changes lie between the two.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn agrees_with(&self, noted: &Noted, changes_max: u64) -> Result<bool> {
        let catalog = self.replica.catalog.load_full();
        let versions = [self.version, noted.version];
        let (first, last) = (versions[0].min(versions[1]), versions[0].max(versions[1]));
        let is_comparable = self.is_bare_version()
            && catalog.epoch == noted.epoch
            && last.0 - first.0 <= changes_max
            && first >= self.horizon();
        if !is_comparable {
            return Ok(false);
        }
        let Some(touched) = self.touched_between(first, last, changes_max)? else {
            return Ok(false);
        };
        let mut keys = KeyList::default();
        for element in touched {
            let [before, after] = [first, last].map(|version| {
                let stored = self.replica.stored(version);
                stored.element(element, |record| Ok(record.state()?))
            });
            write_keys(
                &catalog,
                element,
                before?.as_ref(),
                after?.as_ref(),
                &mut keys,
            );
        }
        // Rows that were swept meanwhile would have hidden differences.
        Ok(first >= self.horizon() && !WriteKeys::new(keys).touches(&noted.footprint))
    }

    /// The elements that commits behind one version and up to another changed; `None` if they changed too many, or
    /// names or rules.
    fn touched_between(
        &self,
        first: Version,
        last: Version,
        mut changes_max: u64,
    ) -> Result<Option<BTreeSet<ElementId>>> {
        let mut elements = BTreeSet::new();
        for version in (first.0 + 1..=last.0).map(Version) {
            // A cold commit is not worth the wait: the caller can do without an answer.
            let store = &self.replica.store;
            let Some(row) = store.get(Family::Entry, &commit_key(version))? else {
                return Ok(None);
            };
            let row = CommitRow::decode(&row)?;
            let changes = CommitHeader::decode(row.header)?.effect_count;
            let Some(left) = changes_max.checked_sub(changes) else {
                return Ok(None);
            };
            changes_max = left;
            let touched = Touched::decode(&mut Reader::new(row.touched))?;
            if !(touched.tokens.is_empty() && touched.schema.is_empty()) {
                return Ok(None);
            }
            elements.extend(touched.elements);
        }
        Ok(Some(elements))
    }
}
