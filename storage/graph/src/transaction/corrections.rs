//! Correcting when an element holds: reaching one that has ended, filling its gaps, and going through its pieces.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::guard::VALID_TIME_WRITE;
use super::valid::Latest;
use super::{Changed, Result, Sequence, Transaction, Writing, check_storable};
use crate::error::GraphError;
use crate::ids::{ElementId, LabelId, NodeId, RelationshipId, SystemTime, TypeId, Version};
use crate::read::{ends_of, place};
use crate::store::encoding::record::{
    ElementState, Properties, normalize_properties, set_property,
};
use crate::transaction::rules::named;
use crate::valid_time::timeline::encoded::Encoded;
use crate::valid_time::timeline::{Period, TIMELINE_KEY};
use crate::value::Value;

impl Transaction {
    /// Sets the present of a transaction whose commit is to assert a time, before anything else is done in it. Returns that
    /// present, which is never before the view nor in the future.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn begin_at(&self, time: SystemTime) -> Result<SystemTime> {
        let (state, mut time) = (&self.state, time.min(self.state.graph.now()));
        if state.view > Version(0) {
            time = time.max(SystemTime(
                state.replica.version_time(state.view)?.0.saturating_add(1),
            ));
        }
        Ok(*state.began.get_or_init(|| time))
    }

    /// Has the constraints that it creates check the present and the future only. A copy of a graph says its whole past
    /// anew, with duplicates that were cleaned up before the constraint was made.
    pub fn spare_past(&self) {
        self.state.spares_past.store(true, Ordering::Relaxed);
    }

    /// Whether a deletion in a period, or from the commit on, has nothing to do, and that is no mistake.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn is_deleted(&self, element: ElementId, valid: Option<Period>) -> Result<bool> {
        let period = valid.unwrap_or(Period::since(self.state.began()));
        let holds = self
            .holds(element, period)?
            .within(period)
            .any(|(_, holds)| *holds);
        Ok(!holds && (valid.is_none() || self.state.overlay.read().has_state(element)))
    }

    /// Whether the last state of an element says when it holds.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn has_timeline(&self, element: ElementId) -> Result<bool> {
        Ok(self.has_stated_times()
            && self
                .latest(element)?
                .is_some_and(|it| it.state().has_timeline()))
    }

    /// The type and the ends of a relationship, whenever it holds.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn ends_at_any_time(&self, id: RelationshipId) -> Result<Option<(TypeId, NodeId, NodeId)>> {
        match self.is_restricted() {
            true => self.read().ends(id),
            false => Ok(self
                .latest(id.into())?
                .and_then(|latest| ends_of(latest.state()))),
        }
    }

    /// The parts of a period in each of which an element holds with the same properties.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn pieces(&self, element: ElementId, period: Period) -> Result<Vec<Period>> {
        self.refuse_if_restricted(VALID_TIME_WRITE)?;
        let steps = self.held(element, &self.draft(element)?, period)?;
        Ok(steps
            .within(period)
            .filter_map(|(piece, held)| held.as_ref().and(Some(piece)))
            .collect())
    }

    /// Has an element that was deleted be shown as it was at an instant. It gets a state that says nothing and is not committed.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn recall(
        &self,
        sequence: Sequence,
        element: ElementId,
        instant: SystemTime,
    ) -> Result<()> {
        self.refuse_if_restricted(VALID_TIME_WRITE)?;
        let (replica, view) = (&self.state.replica, self.state.view);
        if self.state.overlay.read().written(element).is_some()
            || replica.has_record(element, view)?
        {
            return Ok(());
        }
        let Some(then) = replica
            .held(view, element, Period::at(instant))?
            .at(instant)
            .clone()
        else {
            return Ok(());
        };
        let mut state = ElementState::clone(&then);
        set_property(
            state.properties_mut(),
            TIMELINE_KEY,
            Value::Bytes(Encoded::NOTHING.bytes.into()),
        );
        // Otherwise a relationship could be created at it unchecked.
        self.note_times(&state);
        self.state
            .overlay
            .write()
            .put(element, &sequence.into(), Changed::default(), Some(state));
        self.state.note_write(place(element).0, sequence);
        let mut ends = ends_of(&then)
            .into_iter()
            .flat_map(|(_, start, end)| [start, end]);
        ends.try_for_each(|node| self.recall(sequence, node.into(), instant))
    }

    /// Has an element hold with some properties in a period, or from the commit on, whether it did or not. Its labels stay unless
    /// others are given.
    ///
    /// # Errors
    /// There never was such an element, a value cannot be stored, or the store cannot be read.
    pub fn hold_with(
        &self,
        writing: &Writing,
        element: ElementId,
        labels: Option<&[LabelId]>,
        mut properties: Properties,
    ) -> Result<()> {
        self.refuse_if_restricted(VALID_TIME_WRITE)?;
        self.make_room()?;
        normalize_properties(&mut properties);
        check_storable(&properties)?;
        let latest = self
            .latest(element)?
            .ok_or(GraphError::NoSuchElement(element))?;
        let mut like = latest.state().clone();
        match (&mut like, labels) {
            (ElementState::Node { labels, .. }, Some(given)) => {
                *labels = given.to_vec();
                labels.sort_unstable();
                labels.dedup();
            }
            (ElementState::Relationship { start, end, .. }, _) => {
                self.check_ends(
                    [*start, *end].into_iter(),
                    writing.valid.is_some() || self.has_stated_times(),
                )?;
            }
            (ElementState::Node { .. }, None) => {}
        }
        let mut state = like.with(properties);
        self.seal_anew(element, [&mut state])?;
        let properties = std::mem::take(state.properties_mut());
        let (mut draft, began, held) = (
            latest.draft()?,
            self.state.began(),
            Some(Arc::new(properties)),
        );
        if matches!(latest, Latest::Own(_)) {
            draft.make_room()?;
        }
        if let Some(period) = writing.valid {
            draft.say(false, period, &held);
        }
        if let Some(ahead) = writing
            .valid
            .unwrap_or(Period::ALWAYS)
            .meet(&Period::since(began))
        {
            draft.say(true, ahead, &held);
        }
        draft.say(true, Period::before(began), &draft.ahead_at(began)?);
        self.put_at_times(
            writing,
            element,
            Changed::ALL,
            Some(self.state_of(draft, &like)?),
        )
    }

    /// Has an element hold throughout a period, which begins at its last end if `from` is absent. Each gap gets the properties
    /// that it had last before, or else its first ones. Returns the gaps.
    ///
    /// # Errors
    /// It never held, or the store cannot be read.
    pub fn extend(
        &self,
        writing: &Writing,
        element: ElementId,
        from: Option<SystemTime>,
        to: Option<SystemTime>,
    ) -> Result<Vec<Period>> {
        self.refuse_if_restricted(VALID_TIME_WRITE)?;
        let steps = self.held(element, &self.draft(element)?, Period::ALWAYS)?;
        let all = Vec::from_iter(
            steps
                .pieces()
                .filter_map(|(piece, held)| Some((piece, held.clone()?))),
        );
        let (Some(first), Some(last)) = (all.first(), all.last()) else {
            let (element, period) = (named(element), Period::ALWAYS);
            return Err(GraphError::NeverHeld { element, period });
        };
        let Some(from) = from
            .or(last.0.to)
            .filter(|from| to.is_none_or(|to| *from < to))
        else {
            return Ok(Vec::new());
        };
        let gaps = steps
            .within(Period { from, to })
            .filter(|(_, held)| held.is_none());
        let gaps = Vec::from_iter(gaps.map(|(gap, _)| gap));
        for &gap in &gaps {
            let (_, held) = all
                .iter()
                .rfind(|(piece, _)| piece.from < gap.from)
                .unwrap_or(first);
            // What this transaction has created begins only with the commit.
            let is_new = gap.to == Some(first.0.from) && first.0.from == self.state.began();
            let valid = Some(if is_new { gap.span(first.0) } else { gap });
            self.hold_with(
                &Writing {
                    valid,
                    ..writing.clone()
                },
                element,
                None,
                held.to_vec(),
            )?;
        }
        Ok(gaps)
    }
}
