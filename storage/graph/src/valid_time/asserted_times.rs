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
use crate::read::{Among, BackdatedElements, Touches};
use crate::store::blocks::{BLOCK_IDS, Blocks, Space};
use crate::store::kv::{Family, OrderedStore, WriteBatch};
use crate::store::rows::closed::version_in;
use crate::store::rows::meta::{
    backdated_key, backdated_prefix, read_block_key, timed_block_key, timed_block_prefix,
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
    backdated: Arc<RwLock<Vec<Version>>>,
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
    pub fn is_backdated(&self, version: Version) -> bool {
        self.backdated.read().binary_search(&version).is_ok()
    }

    /// The first and the last of those after one version and up to another, if there is any.
    pub fn backdated_bounds(&self, after: Version, last: Version) -> Option<[Version; 2]> {
        let backdated = self.backdated.read();
        let backdated = &backdated[places(&backdated, after.next()..last.next())];
        Some([*backdated.first()?, *backdated.last()?])
    }
}

/// Where those of a range are among some ascending versions.
fn places(versions: &[Version], range: Range<Version>) -> Range<usize> {
    let place = |version| versions.partition_point(|own| *own < version);
    place(range.start)..place(range.end.max(range.start))
}

/// How many sets of backdated elements are kept at hand.
const BACKDATED_SETS_MAX: usize = 8;

/// The elements that the commits between two backdated ones touched, these two among them.
struct BackdatedSet {
    between: [Version; 2],
    /// The first commit that its touches tell of, which may be an earlier one.
    known_from: Version,
    elements: Arc<BackdatedElements>,
}

/// [`Stated`] of a replica, if there is any.
#[derive(Default)]
pub(crate) struct StatedTimes {
    stated: ArcSwapOption<Stated>,
    /// The sets asked for last, the latest behind the others.
    backdated: Mutex<VecDeque<BackdatedSet>>,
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
        let prefix = backdated_prefix();
        let mut rows = store.scan(Family::Meta, &prefix, &prefix_end(&prefix), false)?;
        while rows.valid() {
            stated.backdated.write().extend(version_in(rows.key(), 1));
            rows.next();
        }
        rows.status()?;
        let is_any =
            !stated.backdated.read().is_empty() || stated.blocks.iter().any(|of| !of.is_empty());
        Ok(Self {
            stated: ArcSwapOption::new(is_any.then(|| Arc::new(stated))),
            backdated: Mutex::default(),
        })
    }

    /// What was stated; `None` if nothing ever was, so that every row counts as it is.
    pub fn get(&self) -> Option<Arc<Stated>> {
        self.stated.load_full()
    }

    /// The elements that the backdated commits between two touched, of which the first has a time. `with` adds to the touches at hand that
    /// lack the fewest those of the commits that they lack.
    pub fn backdated_elements(
        &self,
        stated: &Stated,
        between: [Version; 2],
        time: SystemTime,
        with: impl FnOnce(&Touches, &[Version]) -> Result<Touches, GraphError>,
    ) -> Result<Arc<BackdatedElements>, GraphError> {
        let mut sets = self.backdated.lock();
        if let Some(at) = sets.iter().position(|set| set.between == between)
            && let Some(found) = sets.remove(at)
        {
            let elements = Arc::clone(&found.elements);
            sets.push_back(found);
            return Ok(elements);
        }
        let ([first, last], backdated) = (between, stated.backdated.read());
        let around = |known: Range<Version>| {
            [first..known.start, known.end..last.next()]
                .map(|range| &backdated[places(&backdated, range)])
        };
        let lacking = |set: &BackdatedSet| around(set.known_from..set.between[1].next());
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
        drop(backdated);
        let touches = match more.is_empty() {
            true => touches,
            false => Arc::new(with(&touches, &more)?),
        };
        let elements = Arc::new(BackdatedElements::new(touches, time));
        sets.push_back(BackdatedSet {
            between,
            known_from,
            elements: Arc::clone(&elements),
        });
        if sets.len() > BACKDATED_SETS_MAX {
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
            if told.is_backdated && stated.backdated.read().last() != Some(&version) {
                stated.backdated.write().push(version);
                batch.put(Family::Meta, &backdated_key(version), &[]);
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
    fn of_backdated_commits_only_those_are_read_that_no_set_has() {
        let (times, stated) = (StatedTimes::default(), Stated::default());
        stated
            .backdated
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
            let found = times.backdated_elements(
                &stated,
                between.map(Version),
                SystemTime(0),
                |_, more| {
                    read.extend(more.iter().map(|version| version.0));
                    Ok(Touches::default())
                },
            );
            assert!(found.is_ok());
            assert_eq!(read, lacking, "{between:?}");
        }
    }

    #[test]
    fn a_commit_copies_nothing_of_what_those_before_it_stated() {
        let told = Told {
            is_apart: true,
            varies: false,
            is_backdated: true,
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
            Arc::ptr_eq(&before.backdated, &after.backdated)
                && Arc::ptr_eq(&before.blocks[0], &after.blocks[0])
        );
        assert_eq!(
            before.backdated_bounds(Version(0), Version(1)),
            Some([Version(1); 2])
        );
    }
}
