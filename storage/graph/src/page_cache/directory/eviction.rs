//! Letting go of the pages of a directory, and having them back.
//!
//! A page of the present that has to go is *spilled* if it can be: its long arrays go to [a file](crate::page_cache::spill), and
//! the rest stays in its slot, where its delta goes on growing. Readers take what they need from the file.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use arc_swap::Guard;

use super::{Dated, Directory, Found, Page, Slot, is_replaced, numbered};
use crate::ids::Version;
use crate::page_cache::spill::{Span, SpillFile};

/// A page is followed while replaced pages are looked at so often.
const FOLLOWED_LOOKS: u32 = 8;

/// A page of the present whose arrays are in a file.
pub(crate) struct Spilled<P> {
    pub(super) from: Version,
    /// Entries of the base.
    pub(super) rows: usize,
    /// The page without the arrays.
    pub(super) rest: P,
    span: Span,
}

impl<P: Page> Spilled<P> {
    fn new(of: &Dated<P>, room: &Room<'_>) -> Option<Self> {
        let mut arrays = Vec::new();
        let rest = of.page.split(&mut arrays)?;
        (rest.bytes() <= room.bytes).then_some(())?;
        Some(Self {
            from: of.from,
            rows: of.page.rows(),
            span: (room.file)()?.write(&arrays)?,
            rest,
        })
    }

    /// Bytes of memory, without the delta.
    pub(super) fn bytes(&self) -> usize {
        self.rest.bytes() + self.span.memory()
    }

    /// The page, for as long as it is held.
    pub fn whole(&self) -> Option<Found<P>> {
        self.part(|rest, span| span.read(0..span.len(), |arrays| rest.joined(arrays)))
    }

    /// The page that `read` makes of the rest and some of the arrays.
    pub(crate) fn part(&self, read: impl FnOnce(&P, &Span) -> Option<P>) -> Option<Found<P>> {
        let page = Dated::new(
            self.from,
            Version::MAX,
            false,
            read(&self.rest, &self.span)?,
        );
        Some(Guard::from_inner(Arc::new(page)))
    }
}

/// What there is for a page that is spilled.
pub(crate) struct Room<'f> {
    /// Of memory.
    pub bytes: usize,
    /// Gives the file, if there can be one.
    pub file: &'f dyn Fn() -> Option<Arc<SpillFile>>,
}

/// What the pages of a slot take.
#[derive(Clone, Copy)]
pub(crate) struct Usage {
    /// When one was used last.
    pub tick: u64,
    pub bytes: usize,
    /// Those among them of the rest of a page that is only in the file.
    pub rest: usize,
    /// Whether pages were built of the past. These are not spilled.
    pub has_past: bool,
}

/// A directory, whatever its pages are.
pub(crate) trait AnyDirectory {
    /// Bytes of all pages. What a delta has gained is counted by the next [visit](Self::usage).
    fn bytes(&self) -> usize;

    /// Visits the slots that have pages. Counts them anew.
    fn usage(&self, visit: &mut dyn FnMut(u64, Usage));

    /// Whether there is a page of the present without changes.
    fn is_settled(&self, at: u64) -> bool;

    /// Whether the page of the present has so many changes that it is better built anew.
    fn has_changed_much(&self, at: u64, least: u32) -> bool;

    /// Forgets every page, also those being built.
    fn clear(&self);

    /// Lets go of the pages of a slot. That of the present is spilled if there is room; returns the bytes that stay then.
    fn evict(&self, at: u64, room: &Room<'_>) -> usize;

    /// Brings a spilled page back into memory. Returns whether it did; one that cannot be read is forgotten.
    fn restore(&self, at: u64) -> bool;

    /// Forgets the replaced pages that nobody has read since the last call, but those that are followed; that ends after some calls,
    /// with the latest version that is recorded. Returns whether some are left.
    fn forget_replaced(&self, recorded: Version) -> bool;
}

impl<P: Page> Directory<P> {
    /// Drops the pages of a slot, and one that is being built.
    pub fn forget(&self, at: u64) {
        self.abandon(at);
        self.evict(
            at,
            &Room {
                bytes: 0,
                file: &|| None,
            },
        );
    }

    /// The page of the present that is in the file, if it answers a version.
    pub fn spilled(&self, at: u64, version: Version) -> Option<Arc<Spilled<P>>> {
        let spilled = self.known_slot(at)?.spilled.load_full();
        spilled.filter(|spilled| spilled.from <= version)
    }

    /// The bytes of the rest of a page that is only in the file.
    fn rest_bytes(&self, slot: &Slot<P>) -> usize {
        let spilled = slot.spilled.load();
        let spilled = spilled.as_ref();
        let spilled = spilled.filter(|_| Arc::ptr_eq(&slot.present.load(), &self.absent));
        spilled.map_or(0, |it| it.bytes() + it.rest.delta().bytes())
    }
}

impl<P: Page> AnyDirectory for Directory<P> {
    fn bytes(&self) -> usize {
        self.writing.lock().bytes
    }

    fn usage(&self, visit: &mut dyn FnMut(u64, Usage)) {
        let mut writing = self.writing.lock();
        for (at, slot) in numbered(&self.slots.load()) {
            let bytes = writing.count(slot);
            if bytes > 0 {
                let (tick, rest) = (slot.last_use(), self.rest_bytes(slot));
                let has_past = slot.past.load().iter().any(|dated| !is_replaced(dated));
                visit(
                    at,
                    Usage {
                        tick,
                        bytes,
                        rest,
                        has_past,
                    },
                );
            }
        }
    }

    fn is_settled(&self, at: u64) -> bool {
        let present = self.present(at);
        present.is_some_and(|found| found.page.delta().is_empty())
    }

    fn has_changed_much(&self, at: u64, least: u32) -> bool {
        self.present(at)
            .is_some_and(|found| found.page.delta().is_long(found.page.rows(), least))
    }

    fn clear(&self) {
        let mut writing = self.writing.lock();
        writing.pending.clear();
        writing.followed.clear();
        self.listing.store(Arc::default());
        for (_, slot) in numbered(&self.slots.load()) {
            slot.spilled.store(None);
            slot.present.store(Arc::clone(&self.absent));
            slot.past.store(Arc::default());
            writing.count(slot);
        }
    }

    fn evict(&self, at: u64, room: &Room<'_>) -> usize {
        let Some(slot) = self.known_slot(at) else {
            return 0;
        };
        // Written without the lock, for which commits wait.
        let present = slot.present.load_full();
        let new = (slot.spilled.load().is_none() && !Arc::ptr_eq(&present, &self.absent))
            .then(|| Spilled::new(&present, room))
            .flatten();
        let mut writing = self.writing.lock();
        writing.followed.remove(&at);
        writing.change(&slot, || {
            if let Some(new) = new.filter(|_| Arc::ptr_eq(&slot.present.load(), &present)) {
                slot.spilled.store(Some(Arc::new(new)));
            }
            self.set_present(at, &slot, None);
            slot.past.store(Arc::default());
            if slot.bytes() > room.bytes {
                slot.spilled.store(None);
            }
        });
        slot.bytes()
    }

    fn restore(&self, at: u64) -> bool {
        let Some(slot) = self.known_slot(at).filter(|_| self.present(at).is_none()) else {
            return false;
        };
        let Some(spilled) = slot.spilled.load_full() else {
            return false;
        };
        let page = spilled.whole().map(Guard::into_inner);
        let mut writing = self.writing.lock();
        // One that was forgotten or replaced meanwhile has heard of nothing since.
        let now = slot.spilled.load_full();
        if now.is_none_or(|now| !Arc::ptr_eq(&now, &spilled)) {
            return false;
        }
        let is_read = page.is_some();
        writing.change(&slot, || match page {
            Some(page) => self.set_present(at, &slot, Some(page)),
            None => slot.spilled.store(None),
        });
        is_read
    }

    fn forget_replaced(&self, recorded: Version) -> bool {
        let mut writing = self.writing.lock();
        let mut slots = std::mem::take(&mut writing.replaced);
        slots.retain(|at| {
            let Some(slot) = self.known_slot(*at) else {
                return false;
            };
            if let Some(followed) = writing.followed.get_mut(at) {
                followed.looks += 1;
                if followed.looks == FOLLOWED_LOOKS {
                    writing.unfollow(*at, Version(recorded.0 + 1));
                }
            }
            let mut past = Vec::clone(&slot.past.load());
            past.retain(|it| {
                !is_replaced(it)
                    || it.was_read.swap(false, Ordering::Relaxed)
                    || it.to() == Version::MAX
            });
            let are_left = past.iter().any(|dated| is_replaced(dated));
            writing.change(&slot, || slot.past.store(Arc::new(past)));
            are_left
        });
        writing.replaced = slots;
        !writing.replaced.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::page_cache::pages::column::ColumnPage;
    use crate::value::Value;

    #[test]
    fn the_bytes_of_pages_stay_counted_however_often_another_is_changed_and_goes() {
        let directory = Directory::default();
        let install = |at| {
            let page = ColumnPage::new(vec![Value::Int(1); 100], directory.begin(at));
            assert!(directory.install(at, Version(1), Version(1), page));
        };
        let replace = || {
            install(0);
            while directory.forget_replaced(Version(1)) {}
        };
        let evict = || {
            directory.evict(
                0,
                &Room {
                    bytes: 0,
                    file: &|| None,
                },
            );
            install(0);
        };
        (0..3).for_each(install);
        for end in [&replace as &dyn Fn(), &evict].repeat(3) {
            directory.record(0, Version(2), 0, |delta| {
                _ = delta.append(0, 2, Value::Int(2))
            });
            end();
            assert_eq!(directory.bytes(), 300);
        }
        directory.clear();
        assert_eq!(directory.bytes(), 0);
    }

    /// A directory whose page of version 1 has cost much, and was replaced at versions 2 and 3.
    fn with_followed() -> Directory<ColumnPage> {
        let directory = Directory::default();
        for version in (1..=3).map(Version) {
            change(&directory, version, u32::MAX);
            let page = ColumnPage::new(
                vec![Value::Int(version.0.cast_signed())],
                directory.begin(0),
            );
            directory
                .present(0)
                .inspect(|old| old.page.delta().note_passed(usize::MAX));
            assert!(directory.install(0, version, version, page));
        }
        directory
    }

    fn change(directory: &Directory<ColumnPage>, version: Version, least: u32) {
        directory.record(0, version, least, |delta| {
            delta.append(0, version.0, Value::Int(version.0.cast_signed()));
        });
    }

    /// From and up to when the replaced pages answer.
    fn replaced(directory: &Directory<ColumnPage>) -> Vec<[u64; 2]> {
        let past = directory.known_slot(0).unwrap().past.load_full();
        past.iter().map(|it| [it.from.0, it.to().0]).collect()
    }

    #[test]
    fn one_page_is_followed_for_some_looks_and_then_forgotten_like_any() {
        let directory = with_followed();
        let found = |version| {
            directory
                .find(0, Version(version), false, 0)
                .unwrap()
                .from
                .0
        };
        change(&directory, Version(4), u32::MAX);
        assert_eq!([1, 2, 3, 4].map(found), [1, 1, 3, 3]);
        for _ in 0..FOLLOWED_LOOKS {
            assert_eq!(replaced(&directory), [[1, Version::MAX.0]]);
            assert!(directory.forget_replaced(Version(4)));
        }
        assert_eq!(replaced(&directory), [[1, 5]]);
        assert!(!directory.forget_replaced(Version(4)));
    }

    #[test]
    fn a_page_is_not_followed_with_a_long_delta_nor_when_it_has_gone() {
        let directory = with_followed();
        change(&directory, Version(4), 1);
        assert_eq!(replaced(&directory), [[1, 4]]);
        for end in [Directory::clear, |of: &Directory<_>| of.forget(0)] {
            let directory = with_followed();
            end(&directory);
            assert!(directory.writing.lock().followed.is_empty());
        }
    }
}
