//! What held in the world at the instant that a view is about.
//!
//! Without stated times nothing of this is asked: an element holds from its commit on, so the rows of a version are
//! what held at its time, and a view of an earlier instant is one of the rows of then. Where times were stated, two
//! kinds of elements are looked at one by one: those that do not always hold as their record has them, and *backdated*
//! ones, of which a commit after the view's rows says something earlier. Rows only tell where to look; what counts is
//! the [timeline](crate::valid_time::timeline) of the element.

mod backdated;
pub(crate) mod backdated_elements;
pub(crate) mod backdated_rows;
mod periods;
mod resolved;
mod state_at;
pub(crate) mod summaries;
pub(crate) mod timeline_columns;
pub(crate) mod validity;

use std::collections::BTreeSet;
use std::ops::ControlFlow;
use std::sync::Arc;

use self::backdated::Backdated;
use self::backdated_elements::local_of;
use self::resolved::Resolved;
use self::timeline_columns::{Judged, Verdict};
use super::scan::membership::Among;
use super::{RawRead, Result, place};
use crate::clock::Clock;
use crate::error::GraphError;
use crate::ids::{Direction, ElementId, NodeId, SystemTime, TypeId, Version};
use crate::log::replica::Replica;
use crate::page_cache::arrays::mask::Mask;
use crate::store::blocks::{BLOCK_IDS, Space};
use crate::store::encoding::record::ElementState;
use crate::store::kv::Family;
use crate::store::rows::adjacency_type_prefix;
use crate::store::rows::closed::SetRange;
use crate::transaction::OwnWrites;
use crate::transaction::overlay::Seen;
use crate::valid_time::asserted_times::Stated;
use crate::valid_time::timeline::{TIMELINE_KEY, state_at};

/// The instant that a view is about, and where times were stated.
#[derive(Clone)]
pub(crate) struct Moment {
    pub(super) instant: SystemTime,
    pub(super) stated: Arc<Stated>,
    pub(super) backdated: Option<Backdated>,
    /// By space. The clones of a view share it.
    pub(super) judged: Arc<[Judged; 2]>,
    resolved: Arc<Resolved>,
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

/// Where an element that was written by the view's own transaction, or backdated, stands in a view.
pub(super) struct Apart {
    pub element: ElementId,
    /// Its state as the rows of the view have it.
    pub stored: Option<Arc<ElementState>>,
    /// As the view shows it.
    pub seen: Option<Arc<ElementState>>,
}

impl Moment {
    /// The present of a view; `None` if no times were ever stated.
    pub fn now(replica: &Replica, own: Option<&OwnWrites>, clock: &dyn Clock) -> Option<Self> {
        let stated = replica.stated.get()?;
        Some(Self {
            instant: own.map_or_else(|| replica.now(clock), OwnWrites::began),
            stated,
            backdated: None,
            judged: Arc::default(),
            resolved: Arc::default(),
        })
    }
}

impl RawRead {
    /// The view of what held in the world at an instant, as far as this view knows. In a transaction it sees own
    /// writes.
    ///
    /// # Errors
    /// What held then was recorded in versions that are not kept any more.
    pub fn valid_at(&self, instant: SystemTime) -> Result<Self> {
        self.note_history();
        let known = self.version;
        let replica = &self.replica;
        let (mut rows, mut backdated) = (known, None);
        let stated = replica.stated.get().unwrap_or_default();
        if instant < replica.version_time(known)? {
            rows = replica.version_or_zero(instant)?.min(known);
            replica.check_at_hand(rows)?;
            backdated = Backdated::new(self, &stated, rows)?;
        }
        Ok(Self {
            rows,
            moment: Some(Moment {
                instant,
                stated,
                backdated,
                judged: Arc::default(),
                resolved: Arc::default(),
            }),
            ..self.clone()
        })
    }

    /// The instant that the view is about; `None` where that makes no difference, because no times were stated.
    #[must_use]
    pub fn valid_instant(&self) -> Option<SystemTime> {
        self.moment.as_ref().map(|moment| moment.instant)
    }

    /// The view of the same rows and own writes, as if no times were stated.
    pub(crate) fn without_times(&self) -> Self {
        Self {
            moment: None,
            graph: Arc::clone(&self.graph),
            replica: Arc::clone(&self.replica),
            own: self.own.clone(),
            ..*self
        }
    }

    /// Whether every stored row of elements of a space counts, and there are no others.
    pub(crate) fn is_plain(&self, space: Space) -> bool {
        self.written_in(space).is_none() && self.is_without_times(space)
    }

    /// The same, but for own writes.
    pub(crate) fn is_without_times(&self, space: Space) -> bool {
        self.are_without_times(Among::all(space))
    }

    /// The same of some of its elements.
    #[inline]
    pub(super) fn are_without_times(&self, among: Among<'_>) -> bool {
        let moment = self.moment.as_ref();
        moment.is_none_or(|moment| {
            moment.stated.is_without(among) && !self.has_backdated(among.space())
        })
    }

    /// Where times were stated, unless the view has no rows.
    fn stated(&self) -> Option<&Stated> {
        let moment = self.moment.as_ref().filter(|_| self.rows > Version(0))?;
        Some(&moment.stated)
    }

    /// Whether times may be stated for the stored elements in the block of an id.
    pub(super) fn is_timed_at(&self, space: Space, id: u64) -> bool {
        self.stated().is_some_and(|stated| stated.has(space, id))
    }

    /// Whether that is so for a block, or it has backdated elements.
    pub(super) fn has_times_in(&self, space: Space, block: u64) -> bool {
        self.is_timed_at(space, block * BLOCK_IDS) || self.has_backdated_in(space, block)
    }

    /// Those blocks of a space.
    pub(super) fn blocks_with_times(&self, space: Space) -> BTreeSet<u64> {
        (self
            .timed_blocks(space)
            .chain(self.backdated_blocks(space, 0)))
        .collect()
    }

    /// The same without those that only have backdated elements, in no order.
    pub(super) fn timed_blocks(&self, space: Space) -> impl Iterator<Item = u64> {
        self.stated()
            .into_iter()
            .flat_map(move |it| it.blocks(space))
    }

    /// Whether each element of a space has the values of its record whenever it holds.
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
        if self.is_backdated(element) {
            return Ok(Seen::Own(self.backdated_state(element)?));
        }
        Ok(self.timed_state(element)?.map_or(Seen::AsStored, Seen::Own))
    }

    /// Whether a stored row of an element counts. If the element was written here or is backdated, it does not: such
    /// elements are added by themselves. `has_row` tells for a state of the element whether it has the row.
    pub(super) fn is_given(
        &self,
        element: ElementId,
        has_row: impl FnOnce(&ElementState) -> bool,
    ) -> Result<bool> {
        if self.is_written(element) || self.is_backdated(element) {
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
            self.replica.said_at(element, record, true, moment.instant)
        })?;
        Ok(state.flatten())
    }

    /// All elements of a space that the view does not show as its rows have them: written by its transaction, backdated, or with
    /// another state at its instant.
    pub(super) fn apart(&self, space: Space) -> Result<Vec<Apart>> {
        let mut apart = Vec::new();
        self.each_written(space, &mut |found| apart.push(found));
        for block in self.blocks_with_times(space) {
            let verdicts = self
                .has_all_values(space)
                .then(|| self.block_verdicts(space, block));
            let elements = match verdicts.flatten() {
                Some(verdicts) => !verdicts.with(Verdict::Stored),
                None => self.with_times_in(space, block)?,
            };
            self.each_unwritten(space, block, elements, &mut |found| apart.push(found))?;
        }
        Ok(apart)
    }

    /// Visits those that are written.
    pub(super) fn each_written(&self, space: Space, visit: &mut dyn FnMut(Apart)) {
        if let Some(own) = self.written_in(space) {
            own.with(|overlay, below| {
                for (element, of) in overlay.elements_in(space) {
                    if let Seen::Own(state) = of.seen(below)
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
    }

    /// Visits the others among some elements of a block.
    pub(super) fn each_unwritten(
        &self,
        space: Space,
        block: u64,
        elements: Mask,
        visit: &mut dyn FnMut(Apart),
    ) -> Result<()> {
        for local in elements.into_locals() {
            let element = space.element(block * BLOCK_IDS + local as u64);
            if let (false, Seen::Own(seen)) = (self.is_written(element), self.see(element)?) {
                let stored = self.record(element, |record| Ok(Arc::new(record.state()?)))?;
                visit(Apart {
                    element,
                    stored,
                    seen,
                });
            }
        }
        Ok(())
    }

    /// The elements of a block that are backdated, or whose records have a timeline.
    pub(super) fn with_times_in(&self, space: Space, block: u64) -> Result<Mask> {
        let mut found = self.backdated_of_block(space, block).unwrap_or_default();
        if self.is_timed_at(space, block * BLOCK_IDS) {
            let first = space.element(block * BLOCK_IDS);
            self.stored().scan_block(first, &mut |element, record| {
                if record.property_bytes(TIMELINE_KEY)?.is_some() {
                    found.set(local_of(place(element).1), true);
                }
                Ok(ControlFlow::Continue(()))
            })?;
        }
        Ok(found)
    }
}

/// The set of the relationships of a node in one direction and of one type.
pub(super) fn adjacency_set(node: NodeId, direction: Direction, type_id: TypeId) -> SetRange {
    let prefix = adjacency_type_prefix(node, direction, type_id);
    SetRange::new(Family::Adjacency, prefix)
}
