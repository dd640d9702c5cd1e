//! New relationships that are put into the overlay only when something looks at it.
//!
//! Most of a batch are committed without having been read, and need no place among the elements for that. They are the last writes of
//! their transaction: all others go through [`OverlayLock::write`], which puts them in first.

use parking_lot::{RwLock, RwLockReadGuard, RwLockUpgradableReadGuard, RwLockWriteGuard};

use super::written::{ELEMENT_MEMORY, STATE_MEMORY, memory_of_state};
use super::{ADJACENCY_MEMORY, Overlay};
use crate::ids::ElementId;
use crate::store::encoding::record::ElementState;
use crate::transaction::{Changed, Sequence};

/// See the module.
#[derive(Default)]
pub(super) struct Deferred {
    relationships: Vec<(ElementId, Sequence, ElementState)>,
    /// So many of the first were there at the last check.
    checked: usize,
    /// Their share of the overlay's memory: what they take once they are put in.
    memory: usize,
}

impl Deferred {
    pub const fn all_checked(&mut self) {
        self.checked = self.relationships.len();
    }
}

impl Overlay {
    /// Gives a new relationship its state. No rule may be about it.
    #[inline]
    pub fn defer(&mut self, element: ElementId, sequence: Sequence, state: ElementState) {
        let memory = ELEMENT_MEMORY + STATE_MEMORY + ADJACENCY_MEMORY + memory_of_state(&state);
        self.memory += memory;
        self.deferred.memory += memory;
        self.deferred.relationships.push((element, sequence, state));
        if !self.watches.is_empty() {
            self.put_deferred();
        }
    }

    /// The relationships that are not among the [elements](Self::elements) yet.
    pub fn deferred(&self) -> impl Iterator<Item = (ElementId, &ElementState)> {
        let all = self.deferred.relationships.iter();
        all.map(|(element, _, state)| (*element, state))
    }

    const fn has_deferred(&self) -> bool {
        !self.deferred.relationships.is_empty()
    }

    fn put_deferred(&mut self) {
        let deferred = std::mem::take(&mut self.deferred);
        self.memory -= deferred.memory;
        self.reserve(deferred.relationships.len());
        for (element, sequence, state) in deferred.relationships {
            self.put(element, &sequence.into(), Changed::ALL, Some(state));
        }
        self.checked += deferred.checked;
        self.marked += deferred.checked;
    }
}

/// The overlay of a transaction, as its reads and writes share it.
#[derive(Default)]
pub(crate) struct OverlayLock(RwLock<Overlay>);

impl OverlayLock {
    /// With all writes.
    #[inline]
    pub fn read(&self) -> RwLockReadGuard<'_, Overlay> {
        let whole = Some(self.0.read()).filter(|overlay| !overlay.has_deferred());
        whole.unwrap_or_else(|| self.put_and_read())
    }

    /// Of several threads the first does it. The others ask for no write, which would wait until that one has read.
    #[cold]
    fn put_and_read(&self) -> RwLockReadGuard<'_, Overlay> {
        let mut overlay = self.0.upgradable_read();
        if overlay.has_deferred() {
            overlay.with_upgraded(Overlay::put_deferred);
        }
        RwLockUpgradableReadGuard::downgrade(overlay)
    }

    /// With all writes.
    pub fn write(&self) -> RwLockWriteGuard<'_, Overlay> {
        let mut overlay = self.0.write();
        if overlay.has_deferred() {
            overlay.put_deferred();
        }
        overlay
    }

    /// For who asks for no relationship, or for the [deferred](Overlay::deferred) ones too. [`read`](Self::read) must not be called
    /// meanwhile.
    pub fn read_as_is(&self) -> RwLockReadGuard<'_, Overlay> {
        self.0.read()
    }

    /// For who puts no state in and takes none back.
    pub fn write_as_is(&self) -> RwLockWriteGuard<'_, Overlay> {
        self.0.write()
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;
    use crate::ids::{Direction, KeyId, NodeId, RelationshipId, TypeId};
    use crate::value::Value;

    fn state(length: u64) -> ElementState {
        ElementState::Relationship {
            type_id: TypeId(1),
            start: NodeId(1),
            end: NodeId(length),
            properties: vec![(KeyId(1), Value::string("x".repeat(length as usize)))],
        }
    }

    fn shown(overlay: &Overlay) -> impl PartialEq + std::fmt::Debug + use<> {
        let states = overlay
            .elements()
            .map(|(id, it)| (id, it.latest().cloned()));
        let rows = overlay.adjacency(NodeId(1), Direction::Outgoing, &[], None);
        let rows = Vec::from_iter(rows.map(|row| row.relationship));
        (
            Vec::from_iter(states),
            rows,
            Vec::from_iter(overlay.unchecked(true, false)),
            overlay.marked,
        )
    }

    proptest! {
        #[test]
        fn deferring_changes_nothing(steps in vec(0..10, 0..40), watched_from in 0..80_u64) {
            let (lock, mut plain) = (OverlayLock::default(), Overlay::default());
            let (mut mark, mut watches) = (0, None);
            for (at, step) in (0..).zip(steps) {
                if at == watched_from {
                    watches = Some([lock.write().watch(0), plain.watch(0)]);
                }
                match step {
                    0 => prop_assert_eq!(shown(&lock.read()), shown(&plain)),
                    1 => {
                        mark = plain.mark();
                        prop_assert_eq!(lock.write().mark(), mark);
                    }
                    2 => {
                        lock.write().rollback_to(mark);
                        plain.rollback_to(mark);
                    }
                    3 => {
                        lock.write_as_is().all_checked();
                        plain.all_checked();
                    }
                    _ => {
                        let (id, sequence) = (RelationshipId(at).into(), Sequence(at));
                        lock.write_as_is().defer(id, sequence, state(at));
                        plain.put(id, &sequence.into(), Changed::ALL, Some(state(at)));
                    }
                }
                let overlay = lock.read_as_is();
                prop_assert_eq!(overlay.memory, plain.memory);
                if let Some([told, expected]) = &watches {
                    prop_assert_eq!(&*told.lock(), &*expected.lock());
                }
            }
            prop_assert_eq!(shown(&lock.read()), shown(&plain));
        }
    }
}
