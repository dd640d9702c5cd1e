//! Where times were stated: which elements reads have to look at by themselves, and which commits told of the past.
//!
//! Both are kept as rows and at hand. They only grow, and say where to look, not what is there: that the
//! [timelines](crate::timeline) of the elements tell.

use std::collections::{HashSet, VecDeque};
use std::sync::Arc;

use arc_swap::ArcSwapOption;
use foldhash::fast::RandomState;
use parking_lot::Mutex;

use crate::blocks::{BLOCK_IDS, Space};
use crate::error::GraphError;
use crate::ids::Version;
use crate::kv::{Family, OrderedStore, WriteBatch};
use crate::read::LateElements;
use crate::rows::closed::version_in;
use crate::rows::meta::{
    late_key, late_prefix, read_block_key, timed_block_key, timed_block_prefix,
};
use crate::rows::prefix_end;
use crate::timeline::Told;

type Blocks = HashSet<u64, RandomState>;

/// Where times were stated in a graph.
#[derive(Clone, Debug, Default)]
pub(crate) struct Stated {
    /// The blocks of ids in which an element does not always hold, or not always alike, from its commit on.
    blocks: [Blocks; 2],
    /// Whether elements of a space have other properties at other times.
    varies: [bool; 2],
    /// The versions whose commits say something of instants before them, ascending.
    late: Vec<Version>,
}

impl Stated {
    /// Whether an element may not be as its record has it.
    pub fn has(&self, space: Space, id: u64) -> bool {
        self.blocks[space as usize].contains(&(id / BLOCK_IDS))
    }

    /// Whether no element of a space has to be looked at.
    pub fn is_without(&self, space: Space) -> bool {
        self.blocks[space as usize].is_empty()
    }

    /// The blocks of a space to look at.
    pub fn blocks(&self, space: Space) -> impl Iterator<Item = u64> {
        self.blocks[space as usize].iter().copied()
    }

    /// Whether elements of a space have other properties at other times.
    pub const fn varies(&self, space: Space) -> bool {
        self.varies[space as usize]
    }

    /// Whether the commit of a version says something of instants before it.
    pub fn is_late(&self, version: Version) -> bool {
        self.late.binary_search(&version).is_ok()
    }

    /// The versions after `first` and up to `last` whose commits say something of instants before them.
    pub fn late_between(&self, first: Version, last: Version) -> &[Version] {
        let place = |version| self.late.partition_point(|late| *late <= version);
        &self.late[place(first)..place(last).max(place(first))]
    }
}

/// How many sets of late elements are kept at hand.
const LATE_SETS_MAX: usize = 8;

/// The elements that the commits between two late ones touched, these two among them.
type LateSet = ([Version; 2], Arc<LateElements>);

/// [`Stated`] of a replica, if there is any.
#[derive(Default)]
pub(crate) struct StatedTimes {
    stated: ArcSwapOption<Stated>,
    /// The sets asked for last, the latest behind the others.
    late: Mutex<VecDeque<LateSet>>,
}

impl StatedTimes {
    /// Reads the rows.
    pub fn load(store: &dyn OrderedStore) -> Result<Self, GraphError> {
        let mut stated = Stated::default();
        let prefix = timed_block_prefix();
        let mut rows = store.scan(Family::Meta, &prefix, &prefix_end(&prefix), false)?;
        while rows.valid() {
            let (space, block) = read_block_key(rows.key())?;
            let space = usize::from(space != 0);
            stated.blocks[space].insert(block);
            stated.varies[space] |= rows.value() == [1];
            rows.next();
        }
        rows.status()?;
        let prefix = late_prefix();
        let mut rows = store.scan(Family::Meta, &prefix, &prefix_end(&prefix), false)?;
        while rows.valid() {
            stated.late.extend(version_in(rows.key(), 1));
            rows.next();
        }
        rows.status()?;
        let is_any = !stated.late.is_empty() || stated.blocks.iter().any(|of| !of.is_empty());
        Ok(Self {
            stated: ArcSwapOption::new(is_any.then(|| Arc::new(stated))),
            late: Mutex::default(),
        })
    }

    /// What was stated; `None` if nothing ever was, so that every row counts as it is.
    pub fn get(&self) -> Option<Arc<Stated>> {
        self.stated.load_full()
    }

    /// The elements that late commits touched. `with` adds to the longest set at hand those of the commits that it lacks.
    pub fn late_elements(
        &self,
        versions: &[Version],
        with: impl FnOnce(&LateElements, &[Version]) -> Result<LateElements, GraphError>,
    ) -> Result<Arc<LateElements>, GraphError> {
        let (Some(first), Some(last)) = (versions.first(), versions.last()) else {
            return Ok(Arc::default());
        };
        let between = [*first, *last];
        let mut sets = self.late.lock();
        if let Some(at) = sets.iter().position(|(known, _)| *known == between)
            && let Some(found) = sets.remove(at)
        {
            let elements = Arc::clone(&found.1);
            sets.push_back(found);
            return Ok(elements);
        }
        let shorter = sets
            .iter()
            .filter(|([from, to], _)| from == first && to < last);
        let elements = Arc::new(match shorter.max_by_key(|(between, _)| *between) {
            Some(([_, to], elements)) => {
                let known = versions.partition_point(|version| version <= to);
                with(elements, &versions[known..])?
            }
            None => with(&LateElements::default(), versions)?,
        });
        sets.push_back((between, Arc::clone(&elements)));
        if sets.len() > LATE_SETS_MAX {
            sets.pop_front();
        }
        Ok(elements)
    }

    /// Takes over what another replica's rows say.
    pub fn replace(&self, other: &Self) {
        self.stated.store(other.get());
    }

    /// Notes what a commit stated, at hand and in its batch. Views see it before the commit is published, which at
    /// worst has them look at more elements.
    pub fn note(&self, version: Version, told: &[(Space, u64, Told)], batch: &mut WriteBatch) {
        if told.is_empty() {
            return;
        }
        let mut stated = self
            .get()
            .map_or_else(Stated::default, Arc::unwrap_or_clone);
        for (space, id, told) in told {
            if told.is_late && stated.late.last() != Some(&version) {
                stated.late.push(version);
                batch.put(Family::Meta, &late_key(version), &[]);
            }
            if !told.is_apart {
                continue;
            }
            let (at, block) = (*space as usize, id / BLOCK_IDS);
            let is_new = stated.blocks[at].insert(block);
            if is_new || (told.varies && !stated.varies[at]) {
                stated.varies[at] |= told.varies;
                let key = timed_block_key(*space as u8, block);
                batch.put(Family::Meta, &key, &[u8::from(told.varies)]);
            }
        }
        self.stated.store(Some(Arc::new(stated)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn of_late_commits_only_those_are_read_that_no_set_begins_with() {
        let (stated, all) = (StatedTimes::default(), [2, 3, 5, 8, 9].map(Version));
        for (asked, lacking) in [
            (0..2, 2),
            (0..4, 2),
            (0..3, 1),
            (0..4, 0),
            (1..5, 4),
            (0..5, 1),
        ] {
            let (versions, mut read) = (&all[asked], Vec::new());
            let found = stated.late_elements(versions, |_, more| {
                read.extend_from_slice(more);
                Ok(LateElements::default())
            });
            assert!(found.is_ok());
            assert_eq!(read, versions[versions.len() - lacking..]);
        }
    }
}
