//! The pages of a graph whatever their kind: what they take, and letting them go. Which go is up to the
//! [memory](super::memory).

use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::directory::{AnyDirectory, Room, Usage};
use super::spill::SpillFile;
use super::{Shared, ValuesOf, VectorsOf, What};
use crate::ids::{Direction, IndexId, LabelId};
use crate::store::blocks::Space;

/// Says what the page in a slot shows, if that is known.
type Shown<'a> = &'a dyn Fn(u64) -> Option<What>;

impl Shared {
    fn each_directory(&self, mut visit: impl FnMut(&dyn AnyDirectory, Shown<'_>)) {
        for (direction, directory) in Direction::ALL.into_iter().zip(&self.adjacency) {
            visit(directory, &|at| Some(What::Adjacency(direction, at)));
        }
        for space in Space::ALL {
            let records = &self.records[space as usize];
            visit(records, &|at| Some(What::Records(space, at)));
            for (key, column) in self.columns[space as usize].load().iter() {
                visit(&**column, &|at| Some(What::Column(space, *key, at)));
            }
        }
        visit(&self.ends, &|at| Some(What::Ends(at)));
        visit(&self.labels, &|at| Some(What::Label(LabelId(at as u32))));
        let definition = |at| ValuesOf::new(self.catalog.load().rule(IndexId(at as u32))?);
        visit(&self.indexes, &|at| definition(at).map(What::Index));
        visit(&self.sorted, &|at| Some(What::Sorted(IndexId(at as u32))));
        visit(&self.vectors, &|at| {
            Some(What::Neighbours(IndexId(at as u32)))
        });
    }

    /// Asks the directory of a page about its slot; the default if there is no directory.
    pub(super) fn at_slot<T: Default>(
        &self,
        what: What,
        ask: impl FnOnce(&dyn AnyDirectory, u64) -> T,
    ) -> T {
        match what {
            What::Adjacency(direction, at) => ask(&self.adjacency[direction as usize], at),
            What::Records(space, at) => ask(&self.records[space as usize], at),
            What::Ends(at) => ask(&self.ends, at),
            What::Column(space, key, at) => {
                let directory = self.column_directory(space, key);
                directory.map_or_else(T::default, |directory| ask(&*directory, at))
            }
            What::Label(label) => ask(&self.labels, label.0.into()),
            What::Index(of) => ask(&self.indexes, of.index.0.into()),
            What::Sorted(index) | What::Order(index) => ask(&self.sorted, index.0.into()),
            What::Vectors(VectorsOf { index, .. }) | What::Neighbours(index) => {
                ask(&self.vectors, index.0.into())
            }
        }
    }

    pub fn bytes(&self) -> usize {
        let mut bytes = 0;
        self.each_directory(|directory, _| bytes += directory.bytes());
        bytes
    }

    pub fn clear(&self) {
        self.each_directory(|directory, _| directory.clear());
        self.counts.clear();
    }

    /// Visits everything that has pages.
    pub(super) fn usage(&self, mut visit: impl FnMut(What, Usage)) {
        self.each_directory(|directory, shown| {
            directory.usage(&mut |at, usage| {
                if let Some(what) = shown(at) {
                    visit(what, usage);
                }
            });
        });
    }

    /// Lets go of pages. Returns the bytes that stay of one that is spilled, which are so many at most.
    pub(super) fn evict(&self, what: What, bytes: usize) -> usize {
        self.evicted.fetch_add(1, Ordering::Relaxed);
        let file = &|| self.spill_file();
        self.at_slot(what, |directory, at| {
            directory.evict(at, &Room { bytes, file })
        })
    }

    /// Forgets the replaced pages that nobody has read since the last call. Returns whether some are left.
    pub(super) fn forget_replaced(&self) -> bool {
        let mut are_left = false;
        self.each_directory(|directory, _| are_left |= directory.forget_replaced(self.recorded()));
        are_left
    }

    /// Made when the first page is spilled.
    fn spill_file(&self) -> Option<Arc<SpillFile>> {
        let mut file = self.spill.lock();
        if file.is_none() {
            let directory = self.options.spill_directory.as_deref();
            *file = SpillFile::create(directory.or(self.store.directory())?).ok();
        }
        file.clone()
    }
}
