//! Writes that say when what they write holds in the world, and what must hold of that.
//!
//! Labels, types and ends of elements hold always; existence and properties may differ from time to time. What a
//! transaction says of an element it says of two stretches: of instants from its commit on, and of earlier ones
//! ([`Timeline`]). Since the commit has no time yet, the present of the transaction stands for it.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::guard::VALID_TIME_WRITE;
use super::{Changed, Result, Sequence, Transaction};
use crate::error::GraphError;
use crate::ids::{ElementId, Version};
use crate::log::provenance::Provenance;
use crate::read::Holding;
use crate::store::encoding::record::{ElementState, Properties, RecordRef, set_property};
use crate::transaction::rules::named;
use crate::valid_time::timeline::encoded::Encoded;
use crate::valid_time::timeline::{
    Draft, Held, Period, Steps, TIMELINE_KEY, Timeline, timeline_of,
};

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
        self.state.states_times.load(Ordering::Relaxed) || self.state.replica.stated.get().is_some()
    }

    /// The state to be kept of an element that is created.
    pub(super) fn created(&self, mut state: ElementState, valid: Option<Period>) -> ElementState {
        if let Some(period) = valid {
            set_property(state.properties_mut(), TIMELINE_KEY, timeline_of(period));
            self.note_times(&state);
        }
        state
    }

    pub(super) fn state_of(
        &self,
        draft: Draft,
        like: &ElementState,
    ) -> Result<Option<ElementState>> {
        let state = draft.state(like, self.state.began())?;
        Ok(state.inspect(|state| self.note_times(state)))
    }

    /// Notes if a state has times.
    pub(super) fn note_times(&self, state: &ElementState) {
        if state.has_timeline() {
            self.state.states_times.store(true, Ordering::Relaxed);
        }
    }

    /// What there is to go on from; `None` if there never was such an element.
    pub(super) fn latest(&self, element: ElementId) -> Result<Option<Latest>> {
        let overlay = self.state.overlay.read();
        let (is_own, latest, base) = overlay
            .written(element)
            .map_or_else(Default::default, |it| {
                (it.has_state(), it.latest().cloned(), it.base.clone())
            });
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
        changed: Changed,
        state: Option<Option<ElementState>>,
    ) -> Result<()> {
        let Some(state) = state else {
            return Ok(());
        };
        // Of two transactions that speak of one that is gone, one has to see the other.
        self.state.footprint.lock().record(element);
        let mut overlay = self.state.overlay.write();
        self.put(&mut overlay, element, writing, changed, state)
    }

    /// Changes labels. A node of which a time was ever stated has its labels for all of its time, so its past is said
    /// anew; any other is at each instant as it was recorded then.
    pub(super) fn change_always(
        &self,
        writing: &Writing,
        element: ElementId,
        change: impl Fn(&mut ElementState) -> bool,
    ) -> Result<()> {
        let latest = self
            .latest(element)?
            .ok_or(GraphError::NoSuchElement(element))?;
        let is_timed = latest.state().has_timeline()
            || self.raw_read().has_times_since(element, Version(0))?;
        if !is_timed && matches!(latest, Latest::Gone(_)) {
            return Err(GraphError::NoSuchElement(element));
        }
        let mut like = latest.state().clone();
        if !change(&mut like) {
            return Ok(());
        }
        let state = match is_timed {
            true => {
                let mut draft = latest.draft()?;
                let known = self.known(element, &draft, Period::ALWAYS)?;
                for (piece, held) in known.pieces().filter(|(_, held)| held.is_some()) {
                    draft.say(false, piece, held);
                }
                self.state_of(draft, &like)?
            }
            false => Some(like),
        };
        self.put_at_times(writing, element, Changed::CONTENT, Some(state))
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
        self.refuse_if_restricted(VALID_TIME_WRITE)?;
        let latest = self.latest(element)?;
        let latest = latest.ok_or(GraphError::NoSuchElement(element))?;
        let mut timeline = Timeline {
            ahead: Steps::always(None),
            known: Steps::always(Some(None)),
        };
        let mut states = Vec::from_iter(
            holdings
                .iter()
                .map(|it| latest.state().with(it.properties.clone())),
        );
        self.seal_anew(element, &mut states)?;
        for (Holding { period, .. }, mut state) in holdings.iter().zip(states) {
            let held: Held = Some(Arc::new(std::mem::take(state.properties_mut())));
            timeline.ahead.change(*period, |_| held.clone());
            timeline.known.change(*period, |_| Some(held.clone()));
        }
        let state = self.state_of(timeline.into(), latest.state())?;
        self.put_at_times(&writing.into(), element, Changed::ALL, Some(state))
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
        let mut apply = |is_ahead: bool, steps: &Steps<Held>, period: Period| {
            let mut pieces = Vec::new();
            for (piece, held) in steps.pieces() {
                let (Some(piece), Some(held)) = (piece.meet(&period), held) else {
                    continue;
                };
                is_held |= is_ahead || piece.from < began;
                if let Some(after) = change(held) {
                    is_changed = true;
                    pieces.push((piece, after));
                }
            }
            pieces
        };
        // Nothing is said of the past unless a period is.
        let then = match valid {
            Some(period) => apply(false, &self.known(element, &draft, period)?, period),
            None => Vec::new(),
        };
        let since = Period::since(began);
        let ahead = match valid.map_or(Some(since), |period| period.meet(&since)) {
            Some(period) => apply(true, &draft.ahead(period)?, period),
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
    pub(super) fn draft(&self, element: ElementId) -> Result<Draft> {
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
            self.stored_held(element, past)
        })
    }

    /// What an element holds at the instants of a period if they come before the commit. That is later than the present of the
    /// transaction, and what is written without a period holds only from the commit on.
    fn known(&self, element: ElementId, draft: &Draft, period: Period) -> Result<Steps<Held>> {
        let said = draft.said(false, period)?;
        let silent = said.within(period).filter(|(_, said)| said.is_none());
        let silent = silent.map(|(piece, _)| piece).reduce(Period::span);
        let mut steps =
            silent.map_or(Ok(Steps::always(None)), |it| self.stored_held(element, it))?;
        steps.join(period, &said, |stored, said| {
            said.clone().unwrap_or_else(|| stored.clone())
        });
        Ok(steps)
    }

    fn stored_held(&self, element: ElementId, period: Period) -> Result<Steps<Held>> {
        let states = self.state.replica.held(self.state.view, element, period)?;
        Ok(states.map(|state| {
            state
                .as_ref()
                .map(|state| Arc::new(state.properties().to_vec()))
        }))
    }

    /// Whether it holds then, as the transaction leaves it.
    pub(super) fn holds(&self, element: ElementId, period: Period) -> Result<Steps<bool>> {
        if let Some(holds) = self.holds_throughout(element, period)? {
            return Ok(Steps::of([(period, holds)]));
        }
        let stored = |past| self.state.replica.holds(self.state.view, element, past);
        self.over(&self.draft(element)?, period, Held::is_some, stored)
    }

    /// Whether it holds throughout a period or at no instant of it, if its last state says either.
    pub(super) fn holds_throughout(
        &self,
        element: ElementId,
        period: Period,
    ) -> Result<Option<bool>> {
        let overlay = self.state.overlay.read();
        if let Some(written) = overlay.written(element).filter(|it| it.has_state()) {
            let state = written.latest();
            let tell =
                |state: &Arc<_>| Encoded::of(state).holds_throughout(self.state.began(), period);
            return Ok(state.map_or(Ok(None), tell)?);
        }
        drop(overlay);
        (self.state.replica).holds_throughout(
            (self.state.view, self.state.began()),
            element,
            period,
        )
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
            let silent = silent.map(|(piece, _)| piece).reduce(Period::span);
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
        let overlay = self.state.overlay.read();
        let unchecked =
            (overlay.written(element)).and_then(|it| overlay.unchecked_state(element, &it));
        drop(overlay);
        let draft = match unchecked {
            Some(state) => Draft::of(&state)?,
            None => self.draft(element)?,
        };
        let (began, mut all) = (self.state.began(), Vec::new());
        for (is_ahead, side) in Period::sides_of(began) {
            let steps = draft.said(is_ahead, side)?;
            all.extend(
                steps
                    .pieces()
                    .filter_map(|(piece, said)| Some((piece, said.clone()?))),
            );
        }
        Ok(all)
    }
}
