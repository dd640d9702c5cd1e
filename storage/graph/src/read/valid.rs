//! What held in the world at the instant that a view is about.
//!
//! Without stated times nothing of this is asked: an element holds from its commit on, so the rows of a version are
//! what held at its time, and a view of an earlier instant is one of the rows of then. Where times were stated, two
//! kinds of elements are looked at one by one: those that do not always hold as their record has them, and *late*
//! ones, of which a commit after the view's rows says something earlier. Rows only tell where to look; what counts is
//! the [timeline](crate::timeline) of the element.

use std::ops::ControlFlow;
use std::sync::Arc;

use super::late::Late;
use super::{GraphRead, Result, place};
use crate::blocks::{BLOCK_IDS, Space};
use crate::encoding::record::ElementState;
use crate::error::GraphError;
use crate::ids::{Direction, ElementId, NodeId, SystemTime, TypeId, Version};
use crate::kv::Family;
use crate::overlay::Seen;
use crate::replica::Replica;
use crate::rows::adjacency_type_prefix;
use crate::rows::closed::SetRange;
use crate::stated::Stated;
use crate::timeline::{TIMELINE_KEY, record_state_at, state_at};
use crate::transaction::OwnWrites;

/// The instant that a view is about, and where times were stated.
#[derive(Clone)]
pub(crate) struct Moment {
    pub(super) instant: SystemTime,
    pub(super) stated: Arc<Stated>,
    pub(super) late: Option<Late>,
}

/// Keeps the first error of tests in a visit that has no way to fail.
#[derive(Default)]
pub(super) struct Caught(Option<GraphError>);

impl Caught {
    /// What a test says; false if it failed.
    pub fn ok(&mut self, test: Result<bool>) -> bool {
        test.unwrap_or_else(|error| {
            self.0.get_or_insert(error);
            false
        })
    }

    /// The error, if there was one.
    pub fn end(self) -> Result<()> {
        self.0.map_or(Ok(()), Err)
    }
}

/// Where an element that was written by the view's own transaction, or late, stands in a view.
pub(super) struct Apart {
    pub element: ElementId,
    /// Its state as the rows of the view have it.
    pub stored: Option<Arc<ElementState>>,
    /// As the view shows it.
    pub seen: Option<Arc<ElementState>>,
}

impl Moment {
    /// The present of a view; `None` if no times were ever stated.
    pub fn now(
        replica: &Replica,
        own: Option<&OwnWrites>,
        clock: impl FnOnce() -> SystemTime,
    ) -> Option<Self> {
        let stated = replica.stated.get()?;
        Some(Self {
            instant: own.map_or_else(|| clock().max(replica.applied().time), OwnWrites::began),
            stated,
            late: None,
        })
    }
}

impl GraphRead {
    /// The view of what held in the world at an instant, as far as this view knows. In a transaction it sees own
    /// writes.
    ///
    /// # Errors
    /// What held then was recorded in versions that are not kept any more.
    pub fn valid_at(&self, instant: SystemTime) -> Result<Self> {
        self.note_history();
        let known = self.version;
        let replica = &self.replica;
        let (mut rows, mut late) = (known, None);
        let stated = replica.stated.get().unwrap_or_default();
        if instant < replica.version_time(known)? {
            rows = replica.version_or_zero(instant)?.min(known);
            replica.check_at_hand(rows)?;
            let versions = stated.late_between(rows, known);
            if !versions.is_empty() {
                late = Some(Late::new(self, versions)?);
            }
        }
        Ok(Self {
            rows,
            moment: Some(Moment {
                instant,
                stated,
                late,
            }),
            ..self.clone()
        })
    }

    /// The instant that the view is about; `None` where that makes no difference, because no times were stated.
    #[must_use]
    pub fn valid_instant(&self) -> Option<SystemTime> {
        self.moment.as_ref().map(|moment| moment.instant)
    }

    /// Whether every stored row of elements of a space counts, and there are no others.
    pub(crate) fn is_plain(&self, space: Space) -> bool {
        self.written_in(space).is_none() && self.is_without_times(space)
    }

    /// The same, but for own writes.
    pub(super) fn is_without_times(&self, space: Space) -> bool {
        let moment = self.moment.as_ref();
        moment.is_none_or(|moment| moment.late.is_none() && moment.stated.is_without(space))
    }

    /// Where times were stated, and the instant of the view, if any were for elements of a space.
    pub(super) fn stated_in(&self, space: Space) -> Option<(&Stated, SystemTime)> {
        let moment = self
            .moment
            .as_ref()
            .filter(|moment| !moment.stated.is_without(space))?;
        Some((&moment.stated, moment.instant))
    }

    /// Whether times were stated in the block of an id.
    pub(super) fn is_timed_at(&self, space: Space, id: u64) -> bool {
        self.stated_in(space)
            .is_some_and(|(stated, _)| stated.has(space, id))
    }

    /// Whether the values of elements in index pages are all there are.
    pub(super) fn has_all_values(&self, space: Space) -> bool {
        self.moment
            .as_ref()
            .is_none_or(|moment| !moment.stated.varies(space))
    }

    /// What a state that the view's own transaction gave an element comes to at the view's instant; `None` if it says
    /// nothing of that.
    pub(super) fn own_state(
        &self,
        own: &OwnWrites,
        state: Option<Arc<ElementState>>,
    ) -> Option<Option<Arc<ElementState>>> {
        let has_timeline = state.as_ref().is_some_and(|state| state.has_timeline());
        if self.moment.is_none() && !has_timeline {
            return Some(state);
        }
        let began = own.began();
        let instant = self.valid_instant().unwrap_or(began);
        match state {
            None => (instant >= began).then_some(None),
            // A timeline that was made here can be read.
            Some(state) => state_at(&state, instant >= began, instant).unwrap_or(Some(None)),
        }
    }

    /// How an element looks, if not as its record has it.
    pub(super) fn see(&self, element: ElementId) -> Result<Seen> {
        if let Some(own) = self.written()
            && let Seen::Own(state) = own.see(element)
            && let Some(state) = self.own_state(own, state)
        {
            return Ok(Seen::Own(state));
        }
        if self.is_late(element) {
            return Ok(Seen::Own(self.late_state(element)?));
        }
        Ok(self.timed_state(element)?.map_or(Seen::AsStored, Seen::Own))
    }

    /// Whether a stored row of an element counts. If the element was written here or is late, it does not: such
    /// elements are added by themselves. `has_row` tells for a state of the element whether it has the row.
    pub(super) fn is_given(
        &self,
        element: ElementId,
        has_row: impl FnOnce(&ElementState) -> bool,
    ) -> Result<bool> {
        if self.is_written(element) || self.is_late(element) {
            return Ok(false);
        }
        let state = self.timed_state(element)?;
        Ok(state.is_none_or(|state| state.is_some_and(|state| has_row(&state))))
    }

    /// Whether the view's own transaction says how an element is at the view's instant.
    pub(super) fn is_written(&self, element: ElementId) -> bool {
        self.written().is_some_and(|own| match own.see(element) {
            Seen::Own(state) => self.own_state(own, state).is_some(),
            Seen::AsStored => false,
        })
    }

    /// The state at the view's instant of an element whose record has a timeline; `None` if it has none.
    fn timed_state(&self, element: ElementId) -> Result<Option<Option<Arc<ElementState>>>> {
        let Some(moment) = &self.moment else {
            return Ok(None);
        };
        let (space, id) = place(element);
        if !moment.stated.has(space, id) {
            return Ok(None);
        }
        self.note_record(element);
        let state = self.record(element, |record| {
            if record.property_bytes(TIMELINE_KEY)?.is_none() {
                return Ok(None);
            }
            Ok(record_state_at(record, true, moment.instant)?)
        })?;
        Ok(state.flatten())
    }

    /// All elements of a space that the view does not show as its rows have them: written by its transaction, late, or with
    /// another state at its instant.
    pub(super) fn apart(&self, space: Space) -> Result<Vec<Apart>> {
        let mut apart = Vec::new();
        self.each_own_or_late(space, &mut |found| apart.push(found))?;
        for block in self.timed_blocks(space) {
            let elements = match self.has_all_values(space) {
                true => self.absent_in(space, block)?,
                false => self.timed_in(space, block)?,
            };
            for element in elements {
                if !self.is_late(element) {
                    apart.extend(self.unwritten_apart(element)?);
                }
            }
        }
        Ok(apart)
    }

    /// Visits those that are written or late.
    pub(super) fn each_own_or_late(
        &self,
        space: Space,
        visit: &mut dyn FnMut(Apart),
    ) -> Result<()> {
        if let Some(own) = self.written_in(space) {
            own.with(|overlay, below| {
                for (element, of) in overlay.elements() {
                    if place(element).0 == space
                        && let Seen::Own(state) = overlay.see(element, below)
                        && let Some(seen) = self.own_state(own, state)
                    {
                        let stored = of.base.as_ref().map(|(_, state)| Arc::clone(state));
                        visit(Apart {
                            element,
                            stored,
                            seen,
                        });
                    }
                }
            });
        }
        for id in self.late_ids(space, 0) {
            self.unwritten_apart(space.element(id))?
                .into_iter()
                .for_each(&mut *visit);
        }
        Ok(())
    }

    fn unwritten_apart(&self, element: ElementId) -> Result<Option<Apart>> {
        let (false, Seen::Own(seen)) = (self.is_written(element), self.see(element)?) else {
            return Ok(None);
        };
        let stored = self.record(element, |record| Ok(Arc::new(record.state()?)))?;
        Ok(Some(Apart {
            element,
            stored,
            seen,
        }))
    }

    /// The blocks of a space in whose stored elements times may be stated, ascending.
    pub(super) fn timed_blocks(&self, space: Space) -> Vec<u64> {
        let stated = self.stated_in(space).filter(|_| self.rows > Version(0));
        stated.map_or_else(Vec::new, |(stated, _)| stated.blocks(space))
    }

    /// The stored elements of a block that do not hold, but for those that are written or late.
    pub(super) fn absent_in(&self, space: Space, block: u64) -> Result<Vec<ElementId>> {
        let mut absent = Vec::new();
        match self.absent_by_pages(space, block) {
            Some(mask) => mask.extend(
                usize::MAX,
                |local| space.element(block * BLOCK_IDS + local as u64),
                &mut absent,
            ),
            None => {
                for element in self.timed_in(space, block)? {
                    absent.extend((self.timed_state(element)? == Some(None)).then_some(element));
                }
            }
        }
        if self.has_late() || self.written_in(space).is_some() {
            absent.retain(|element| !self.is_written(*element) && !self.is_late(*element));
        }
        Ok(absent)
    }

    /// The elements of a block whose records have a timeline.
    fn timed_in(&self, space: Space, block: u64) -> Result<Vec<ElementId>> {
        let (first, mut out) = (space.element(block * BLOCK_IDS), Vec::new());
        self.stored().scan_block(first, &mut |element, record| {
            if record.property_bytes(TIMELINE_KEY)?.is_some() {
                out.push(element);
            }
            Ok(ControlFlow::Continue(()))
        })?;
        Ok(out)
    }
}

/// The set of the relationships of a node in one direction and of one type.
pub(super) fn adjacency_set(node: NodeId, direction: Direction, type_id: TypeId) -> SetRange {
    let prefix = adjacency_type_prefix(node, direction, type_id);
    SetRange::new(Family::Adjacency, prefix)
}
