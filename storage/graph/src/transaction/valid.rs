//! Writes that say when what they write holds in the world, and what must hold of that.
//!
//! Labels, types and ends of elements hold always; existence and properties may differ from time to time. What a
//! transaction says of an element it says of two stretches: of instants from its commit on, and of earlier ones
//! ([`Timeline`]). Since the commit has no time yet, the present of the transaction stands for it.
//!
//! A relationship holds only while both its nodes do. That is asked only where times were ever stated.

use std::sync::Arc;

use super::{Result, Sequence, Transaction};
use crate::encoding::record::{ElementState, Properties, RecordRef};
use crate::error::GraphError;
use crate::footprint::fact;
use crate::ids::{Direction, ElementId, NodeId, RelationshipId, SystemTime};
use crate::provenance::Provenance;
use crate::read::Holding;
use crate::timeline::{Draft, Held, Period, Steps, Timeline};
use crate::transaction::rules::named;

/// The place of a write within its transaction, and what is said of it.
#[derive(Clone, Debug)]
pub struct Writing {
    /// The place.
    pub sequence: Sequence,
    /// When what it writes holds in the world; from the commit on, if nothing is said.
    pub valid: Option<Period>,
    /// Where it comes from, if that is not what the commit says.
    pub provenance: Option<Arc<Provenance>>,
}

impl From<Sequence> for Writing {
    fn from(sequence: Sequence) -> Self {
        Self {
            sequence,
            valid: None,
            provenance: None,
        }
    }
}

/// What a transaction goes on from, for an element whose times count.
pub(super) enum Latest {
    /// As the view has it.
    Stored(Arc<ElementState>),
    /// As the transaction left it.
    Own(Arc<ElementState>),
    /// It holds no more; this is what it was last.
    Gone(Arc<ElementState>),
}

impl Latest {
    pub fn state(&self) -> &ElementState {
        let (Self::Stored(state) | Self::Own(state) | Self::Gone(state)) = self;
        state
    }

    /// What was said of earlier instants stays with the version that said it.
    pub fn draft(&self) -> Result<Draft> {
        Ok(match self {
            Self::Stored(state) => Timeline::after(state)?.into(),
            Self::Own(state) => Draft::of(state)?,
            Self::Gone(_) => Timeline::plain(None).into(),
        })
    }
}

/// Changes a state; returns whether it changed anything.
pub(super) type Change<'c> = &'c mut dyn FnMut(&mut ElementState) -> bool;

impl Transaction {
    /// Whether times were stated in the graph or by the transaction, so that what holds differs from time to time.
    #[must_use]
    pub fn has_stated_times(&self) -> bool {
        use std::sync::atomic::Ordering;

        self.state.states_times.load(Ordering::Relaxed) || self.state.replica.stated.get().is_some()
    }

    /// The state to be kept of an element that is created.
    pub(super) fn created(&self, state: ElementState, valid: Option<Period>) -> ElementState {
        let Some(period) = valid else {
            return state;
        };
        let held: Held = Some(Arc::new(state.properties().to_vec()));
        let mut timeline = Timeline::plain(None);
        timeline.ahead.change(period, |_| held.clone());
        timeline.known.change(period, |_| Some(held.clone()));
        self.noted(timeline.state(&state, self.state.began()))
            .unwrap_or(state)
    }

    fn state_of(&self, draft: Draft, like: &ElementState) -> Result<Option<ElementState>> {
        Ok(self.noted(draft.state(like, self.state.began())?))
    }

    /// Notes if a state has times.
    fn noted(&self, state: Option<ElementState>) -> Option<ElementState> {
        if state.as_ref().is_some_and(ElementState::has_timeline) {
            use std::sync::atomic::Ordering;

            self.state.states_times.store(true, Ordering::Relaxed);
        }
        state
    }

    /// What there is to go on from; `None` if there never was such an element.
    pub(super) fn latest(&self, element: ElementId) -> Result<Option<Latest>> {
        let overlay = self.state.overlay.read();
        let is_own = overlay.has_state(element);
        let written = overlay.written(element);
        let latest = written.and_then(|written| written.latest()).cloned();
        let base = written.and_then(|written| written.base.clone());
        drop(overlay);
        if let Some(latest) = latest {
            return Ok(Some(match is_own {
                true => Latest::Own(latest),
                false => Latest::Stored(latest),
            }));
        }
        if let Some((_, base)) = base {
            return Ok(Some(Latest::Gone(base)));
        }
        let stored = self.state.replica.stored(self.state.view);
        let read = |record: &RecordRef<'_>| Ok(Arc::new(record.state()?));
        if let Some(state) = self.state.replica.record(element, self.state.view, read)? {
            return Ok(Some(Latest::Stored(state)));
        }
        let Some(end) = stored.last_end(element)? else {
            return Ok(None);
        };
        Ok(stored.ended_at(element, end, read)?.map(Latest::Gone))
    }

    /// Puts the state that a change of an element's times led to; `None` if it led to nothing new.
    pub(super) fn put_at_times(
        &self,
        writing: &Writing,
        element: ElementId,
        changed: Option<Option<ElementState>>,
    ) -> Result<()> {
        let Some(state) = changed else {
            return Ok(());
        };
        // Of two transactions that speak of one that is gone, one has to see the other.
        self.state.footprint.lock().point(&fact::element(element));
        let mut overlay = self.state.overlay.write();
        self.put(&mut overlay, element, writing, state)
    }

    /// Changes what does not differ from time to time.
    pub(super) fn change_always(
        &self,
        writing: &Writing,
        element: ElementId,
        change: impl Fn(&mut ElementState) -> bool,
    ) -> Result<()> {
        let latest = match self.latest(element)? {
            None | Some(Latest::Gone(_)) => return Err(GraphError::NoSuchElement(element)),
            Some(latest) => latest,
        };
        let mut like = latest.state().clone();
        if !change(&mut like) {
            return Ok(());
        }
        let state = self.state_of(latest.draft()?, &like)?;
        self.put_at_times(writing, element, Some(state))
    }

    /// Changes an element in a period, or from the commit on; `None` if that changes nothing, else the state to be kept,
    /// if any.
    pub(super) fn changed_at_times(
        &self,
        element: ElementId,
        valid: Option<Period>,
        change: Change<'_>,
    ) -> Result<Option<Option<ElementState>>> {
        let Some(latest) = self.latest(element)? else {
            return Err(GraphError::NoSuchElement(element));
        };
        let mut like = latest.state().clone();
        let mut changed = |held: &Arc<Properties>| {
            let mut state = latest.state().with(held.to_vec());
            let is_changed = change(&mut state);
            let properties = std::mem::take(state.properties_mut());
            like = state;
            is_changed.then(|| Some(Arc::new(properties)))
        };
        let draft = self.with_times(element, &latest, valid, &mut changed)?;
        draft.map(|draft| self.state_of(draft, &like)).transpose()
    }

    /// Says of all of time when an element holds, and with which properties. Labels, type and ends stay.
    ///
    /// # Errors
    /// There never was such an element, or the store cannot be read.
    pub fn hold(
        &self,
        writing: impl Into<Writing>,
        element: ElementId,
        holdings: &[Holding],
    ) -> Result<()> {
        let latest = self.latest(element)?;
        let latest = latest.ok_or(GraphError::NoSuchElement(element))?;
        let mut timeline = Timeline {
            ahead: Steps::always(None),
            known: Steps::always(Some(None)),
        };
        for Holding {
            period, properties, ..
        } in holdings
        {
            let held: Held = Some(Arc::new(properties.clone()));
            timeline.ahead.change(*period, |_| held.clone());
            timeline.known.change(*period, |_| Some(held.clone()));
        }
        let state = self.state_of(timeline.into(), latest.state())?;
        self.put_at_times(&writing.into(), element, Some(state))
    }

    /// Ends an element in a period, or from the commit on.
    pub(super) fn deleted_at_times(
        &self,
        element: ElementId,
        valid: Option<Period>,
    ) -> Result<Option<Option<ElementState>>> {
        let Some(latest) = self.latest(element)? else {
            return Err(GraphError::NoSuchElement(element));
        };
        let draft = self.with_times(element, &latest, valid, &mut |_| Some(None))?;
        draft
            .map(|draft| self.state_of(draft, latest.state()))
            .transpose()
    }

    /// The timeline of an element after a change of what it holds in a period, or from the commit on; `None` if `change`
    /// finds nothing to do.
    fn with_times(
        &self,
        element: ElementId,
        latest: &Latest,
        valid: Option<Period>,
        change: &mut dyn FnMut(&Arc<Properties>) -> Option<Held>,
    ) -> Result<Option<Draft>> {
        let mut draft = latest.draft()?;
        let began = self.state.began();
        let (mut is_held, mut is_changed) = (false, false);
        let mut apply = |steps: &Steps<Held>, period: Period| {
            let mut pieces = Vec::new();
            for (piece, held) in steps.pieces() {
                let (Some(piece), Some(held)) = (piece.meet(&period), held) else {
                    continue;
                };
                is_held = true;
                if let Some(after) = change(held) {
                    is_changed = true;
                    pieces.push((piece, after));
                }
            }
            pieces
        };
        // Nothing is said of the past unless a period is.
        let then = match valid {
            Some(period) => apply(&self.held(element, &draft, period)?, period),
            None => Vec::new(),
        };
        let since = Period::since(began);
        let ahead = match valid.map_or(Some(since), |period| period.meet(&since)) {
            Some(period) => apply(&draft.ahead(period)?, period),
            None => Vec::new(),
        };
        // The rows of indexes are noted for what is recent, so each state has to be that once.
        if matches!(latest, Latest::Own(_)) {
            draft.make_room()?;
        }
        for (is_ahead, pieces) in [(true, ahead), (false, then)] {
            pieces
                .iter()
                .for_each(|(piece, held)| draft.say(is_ahead, *piece, held));
        }
        // Before the present it makes no difference, and one piece takes less.
        draft.say(true, Period::before(began), &draft.ahead_at(began)?);
        if !is_held {
            return Err(GraphError::NeverHeld {
                element: named(element),
                period: valid.unwrap_or(Period::since(began)),
            });
        }
        Ok(is_changed.then_some(draft))
    }

    /// The timeline of an element as the transaction leaves it.
    fn draft(&self, element: ElementId) -> Result<Draft> {
        let latest = self.latest(element)?;
        latest.map_or_else(|| Ok(Timeline::plain(None).into()), |latest| latest.draft())
    }

    /// What an element holds at the instants of a period, with what its draft says; elsewhere nothing.
    pub(super) fn held(
        &self,
        element: ElementId,
        draft: &Draft,
        period: Period,
    ) -> Result<Steps<Held>> {
        self.over(draft, period, Held::clone, |past| {
            let states = self.state.replica.held(self.state.view, element, past)?;
            Ok(states.map(|state| {
                state
                    .as_ref()
                    .map(|state| Arc::new(state.properties().to_vec()))
            }))
        })
    }

    /// Whether it holds then, as the transaction leaves it.
    fn holds(&self, element: ElementId, period: Period) -> Result<Steps<bool>> {
        let stored = |past| self.state.replica.holds(self.state.view, element, past);
        self.over(&self.draft(element)?, period, Held::is_some, stored)
    }

    /// The `value` of what a draft says of the instants of a period. Where it says nothing of the past, what is `stored` counts.
    fn over<T: Clone + Default + PartialEq>(
        &self,
        draft: &Draft,
        period: Period,
        value: fn(&Held) -> T,
        stored: impl FnOnce(Period) -> Result<Steps<T>>,
    ) -> Result<Steps<T>> {
        let began = self.state.began();
        let mut steps = Steps::always(T::default());
        if let Some(past) = period.meet(&Period::before(began)) {
            let known = draft.said(false, past)?;
            let silent = known.within(past).filter(|(_, said)| said.is_none());
            let silent = silent.map(|(piece, _)| piece).reduce(|first, last| Period {
                to: last.to,
                ..first
            });
            steps = silent.map_or(Ok(steps), stored)?;
            steps.join(past, &known, |stored, said| {
                said.as_ref().map_or_else(|| stored.clone(), value)
            });
        }
        if let Some(ahead) = period.meet(&Period::since(began)) {
            steps.join(ahead, &draft.ahead(ahead)?, |_, held| value(held));
        }
        Ok(steps)
    }

    /// The stretches of which the transaction says something about an element, with what it holds there. Those that were checked
    /// before may be left out.
    pub(super) fn said(&self, element: ElementId) -> Result<Vec<(Period, Held)>> {
        let unchecked = self.state.overlay.read().unchecked_state(element);
        let draft = match unchecked {
            Some(state) => Draft::of(&state)?,
            None => self.draft(element)?,
        };
        let (began, mut all) = (self.state.began(), Vec::new());
        for (is_ahead, side) in [(true, Period::since(began)), (false, Period::before(began))] {
            let steps = draft.said(is_ahead, side)?;
            all.extend(
                steps
                    .pieces()
                    .filter_map(|(piece, said)| Some((piece, said.clone()?))),
            );
        }
        Ok(all)
    }

    /// The relationships of a node that hold at any time in a period, or from now on.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn relationships_within(
        &self,
        node: NodeId,
        period: Option<Period>,
    ) -> Result<Vec<RelationshipId>> {
        let period = period.unwrap_or(Period::since(self.state.began()));
        let mut found = self.ever_connected(node, period.from)?;
        let mut failed = Ok(());
        found.retain(|id| match self.holds((*id).into(), period) {
            Ok(steps) => steps.pieces().any(|(_, holds)| *holds),
            Err(error) => {
                failed = Err(error);
                false
            }
        });
        failed.map(|()| found)
    }

    /// The relationships that a node had at some time since an instant, as far as the view and the transaction know.
    fn ever_connected(&self, node: NodeId, since: SystemTime) -> Result<Vec<RelationshipId>> {
        self.require(fact::starting_with(fact::adjacency(&node.0.to_be_bytes())));
        let replica = &self.state.replica;
        let first = replica.version_or_zero(since)?.min(self.state.view);
        let found = self
            .read()
            .expand_within(first..=self.state.view, node, None, &[])?;
        let mut found: Vec<RelationshipId> = found.into_iter().map(|(id, _)| id).collect();
        let overlay = self.state.overlay.read();
        for direction in Direction::ALL {
            let own = overlay.adjacency(node, direction, &[], None);
            found.extend(own.map(|row| row.relationship));
        }
        found.sort_unstable();
        found.dedup();
        Ok(found)
    }

    /// Checks that a relationship holds only while its nodes do, and that the relationships of a node do so.
    pub(super) fn check_times(&self, element: ElementId) -> Result<()> {
        if !self.has_stated_times() {
            return Ok(());
        }
        let said = self.said(element)?;
        match element {
            ElementId::Relationship(id) => {
                let overlay = self.state.overlay.read();
                let latest = overlay
                    .written(element)
                    .and_then(|written| written.latest());
                let Some(ElementState::Relationship { start, end, .. }) = latest.map(|of| &**of)
                else {
                    return Ok(());
                };
                let nodes = [*start, *end];
                drop(overlay);
                for (piece, _) in said.iter().filter(|(_, held)| held.is_some()) {
                    for node in nodes {
                        self.check_within(id, node, *piece)?;
                    }
                }
            }
            ElementId::Node(node) => {
                let gone = said.into_iter().filter(|(_, held)| held.is_none());
                for (piece, _) in gone {
                    for id in self.ever_connected(node, piece.from)? {
                        if self
                            .holds(id.into(), piece)?
                            .pieces()
                            .any(|(_, holds)| *holds)
                        {
                            return Err(GraphError::NodeStillConnected {
                                node,
                                relationship: id,
                            });
                        }
                    }
                }
            }
        }
        Ok(())
    }

    fn check_within(&self, id: RelationshipId, node: NodeId, period: Period) -> Result<()> {
        match self
            .holds(node.into(), period)?
            .within(period)
            .find(|(_, holds)| !**holds)
        {
            Some((period, _)) => Err(GraphError::OutsideNode {
                relationship: id,
                node,
                period,
            }),
            None => Ok(()),
        }
    }
}
