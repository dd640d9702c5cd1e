//! Where times were stated: which elements reads have to look at by themselves, and which commits told of the past.
//!
//! Both are kept as rows and at hand. They only grow, and say where to look, not what is there: that the
//! [timelines](super::timeline) of the elements tell.

use std::collections::{HashSet, VecDeque};
use std::ops::Range;
use std::sync::Arc;

use arc_swap::ArcSwapOption;
use foldhash::fast::RandomState;
use parking_lot::{Mutex, RwLock};

use super::timeline::Told;
use crate::error::GraphError;
use crate::ids::{SystemTime, TypeId, Version};
use crate::read::{Among, LateElements, Touches};
use crate::store::blocks::{BLOCK_IDS, Blocks, Space};
use crate::store::kv::{Family, OrderedStore, WriteBatch};
use crate::store::rows::closed::version_in;
use crate::store::rows::meta::{
    late_key, late_prefix, read_block_key, timed_block_key, timed_block_prefix,
};
use crate::store::rows::prefix_end;

type Set<T> = Arc<HashSet<T, RandomState>>;

/// Where times were stated in a graph.
#[derive(Clone, Debug, Default)]
pub(crate) struct Stated {
    /// The blocks of ids in which an element does not always hold, or not always alike, from its commit on.
    blocks: [Set<u64>; 2],
    /// The types to which those of relationships were granted; `None` for one that is shared.
    types: Set<Option<TypeId>>,
    /// Whether elements of a space have other properties at other times.
    varies: [bool; 2],
    /// The versions whose commits say something of instants before them, ascending. Copies share them, as a view asks for none behind its own.
    late: Arc<RwLock<Vec<Version>>>,
}

impl Stated {
    /// Whether an element may not be as its record has it.
    pub fn has(&self, space: Space, id: u64) -> bool {
        self.blocks[space as usize].contains(&(id / BLOCK_IDS))
    }

    /// Whether none of some elements has to be looked at.
    pub fn is_without(&self, among: Among<'_>) -> bool {
        match among {
            Among::Nodes(_) => self.blocks[Space::Nodes as usize].is_empty(),
            Among::Relationships(types) => {
                let has = |type_id: &TypeId| self.types.contains(&Some(*type_id));
                self.types.is_empty()
                    || !(types.is_empty() || self.types.contains(&None) || types.iter().any(has))
            }
        }
    }

    /// Adds a block to look at.
    fn add(&mut self, space: Space, block: u64, owners: &Blocks) {
        Arc::make_mut(&mut self.blocks[space as usize]).insert(block);
        if space == Space::Relationships {
            Arc::make_mut(&mut self.types).insert(owners.type_of(block));
        }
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
        self.late.read().binary_search(&version).is_ok()
    }

    /// The first and the last of those after one version and up to another, if there is any.
    pub fn late_bounds(&self, after: Version, last: Version) -> Option<[Version; 2]> {
        let late = self.late.read();
        let late = &late[places(&late, after.next()..last.next())];
        Some([*late.first()?, *late.last()?])
    }
}

/// Where those of a range are among some ascending versions.
fn places(versions: &[Version], range: Range<Version>) -> Range<usize> {
    let place = |version| versions.partition_point(|own| *own < version);
    place(range.start)..place(range.end.max(range.start))
}

/// How many sets of late elements are kept at hand.
const LATE_SETS_MAX: usize = 8;

/// The elements that the commits between two late ones touched, these two among them.
struct LateSet {
    between: [Version; 2],
    /// The first commit that its touches tell of, which may be an earlier one.
    known_from: Version,
    elements: Arc<LateElements>,
}

/// [`Stated`] of a replica, if there is any.
#[derive(Default)]
pub(crate) struct StatedTimes {
    stated: ArcSwapOption<Stated>,
    /// The sets asked for last, the latest behind the others.
    late: Mutex<VecDeque<LateSet>>,
}

impl StatedTimes {
    /// Reads the rows.
    pub fn load(store: &dyn OrderedStore, owners: &Blocks) -> Result<Self, GraphError> {
        let mut stated = Stated::default();
        let prefix = timed_block_prefix();
        let mut rows = store.scan(Family::Meta, &prefix, &prefix_end(&prefix), false)?;
        while rows.valid() {
            let (space, block) = read_block_key(rows.key())?;
            let space = Space::ALL[usize::from(space != 0)];
            stated.add(space, block, owners);
            stated.varies[space as usize] |= rows.value() == [1];
            rows.next();
        }
        rows.status()?;
        let prefix = late_prefix();
        let mut rows = store.scan(Family::Meta, &prefix, &prefix_end(&prefix), false)?;
        while rows.valid() {
            stated.late.write().extend(version_in(rows.key(), 1));
            rows.next();
        }
        rows.status()?;
        let is_any =
            !stated.late.read().is_empty() || stated.blocks.iter().any(|of| !of.is_empty());
        Ok(Self {
            stated: ArcSwapOption::new(is_any.then(|| Arc::new(stated))),
            late: Mutex::default(),
        })
    }

    /// What was stated; `None` if nothing ever was, so that every row counts as it is.
    pub fn get(&self) -> Option<Arc<Stated>> {
        self.stated.load_full()
    }

    /// The elements that the late commits between two touched, of which the first has a time. `with` adds to the touches at hand that
    /// lack the fewest those of the commits that they lack.
    pub fn late_elements(
        &self,
        stated: &Stated,
        between: [Version; 2],
        time: SystemTime,
        with: impl FnOnce(&Touches, &[Version]) -> Result<Touches, GraphError>,
    ) -> Result<Arc<LateElements>, GraphError> {
        let mut sets = self.late.lock();
        if let Some(at) = sets.iter().position(|set| set.between == between)
            && let Some(found) = sets.remove(at)
        {
            let elements = Arc::clone(&found.elements);
            sets.push_back(found);
            return Ok(elements);
        }
        let ([first, last], late) = (between, stated.late.read());
        let around = |known: Range<Version>| {
            [first..known.start, known.end..last.next()].map(|range| &late[places(&late, range)])
        };
        let lacking = |set: &LateSet| around(set.known_from..set.between[1].next());
        let usable = sets
            .iter()
            .filter(|set| (first..=last).contains(&set.between[1]));
        let (touches, known_from, more) = match usable.min_by_key(|set| {
            (
                lacking(set).map(<[_]>::len).iter().sum::<usize>(),
                set.known_from,
            )
        }) {
            Some(set) => (
                Arc::clone(&set.elements.touches),
                set.known_from.min(first),
                lacking(set).concat(),
            ),
            None => (Arc::default(), first, around(first..first).concat()),
        };
        // Commits go on meanwhile.
        drop(late);
        let touches = match more.is_empty() {
            true => touches,
            false => Arc::new(with(&touches, &more)?),
        };
        let elements = Arc::new(LateElements::new(touches, time));
        sets.push_back(LateSet {
            between,
            known_from,
            elements: Arc::clone(&elements),
        });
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
    pub fn note(
        &self,
        version: Version,
        told: &[(Space, u64, Told)],
        owners: &Blocks,
        batch: &mut WriteBatch,
    ) {
        let mut stated = self
            .get()
            .map_or_else(Stated::default, Arc::unwrap_or_clone);
        for (space, id, told) in told {
            if told.is_late && stated.late.read().last() != Some(&version) {
                stated.late.write().push(version);
                batch.put(Family::Meta, &late_key(version), &[]);
            }
            if !told.is_apart {
                continue;
            }
            let (at, block) = (*space as usize, id / BLOCK_IDS);
            if !stated.has(*space, *id) || (told.varies && !stated.varies[at]) {
                stated.add(*space, block, owners);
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
    fn of_late_commits_only_those_are_read_that_no_set_has() {
        let (times, stated) = (StatedTimes::default(), Stated::default());
        stated
            .late
            .write()
            .extend([2, 3, 5, 8, 9, 11, 12].map(Version));
        for (between, lacking) in [
            ([5, 8], &[5, 8][..]),
            ([3, 9], &[3, 9]),
            ([8, 9], &[]),
            ([2, 9], &[2]),
            ([2, 5], &[2, 3, 5]),
            ([12, 12], &[12]),
            ([3, 12], &[11, 12]),
        ] {
            let mut read = Vec::new();
            let found =
                times.late_elements(&stated, between.map(Version), SystemTime(0), |_, more| {
                    read.extend(more.iter().map(|version| version.0));
                    Ok(Touches::default())
                });
            assert!(found.is_ok());
            assert_eq!(read, lacking, "{between:?}");
        }
    }

    #[test]
    fn a_commit_copies_nothing_of_what_those_before_it_stated() {
        let told = Told {
            is_apart: true,
            varies: false,
            is_late: true,
        };
        let times = StatedTimes::default();
        let [before, after] = [1, 2].map(|version| {
            times.note(
                Version(version),
                &[(Space::Nodes, version, told)],
                &Blocks::default(),
                &mut WriteBatch::default(),
            );
            times.get().unwrap()
        });
        assert!(
            Arc::ptr_eq(&before.late, &after.late)
                && Arc::ptr_eq(&before.blocks[0], &after.blocks[0])
        );
        assert_eq!(
            before.late_bounds(Version(0), Version(1)),
            Some([Version(1); 2])
        );
    }
}
