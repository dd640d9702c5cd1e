//! The versions of single elements, built on the filtered primitives.

use std::ops::RangeInclusive;
use std::sync::Arc;

use super::Result;
use super::door::{GraphRead, History, Keys, VisibleHistory};
use crate::error::GraphError;
use crate::ids::{ElementId, IndexId, LabelId, SystemTime, Version};
use crate::read::{Among, Demand, Holding, Life, place};
use crate::store::encoding::record::ElementState;
use crate::valid_time::timeline::{Period, SaidOf};
use crate::value::Value;

/// The first version in which an element is as it is seen, and the first in which it is replaced or gone, if there is one.
type Interval = (Version, Option<Version>);

impl GraphRead {
    /// The last version up to `last`, and up to the view, at which an element was created, changed or deleted. What happened
    /// up to the horizon is not told.
    pub fn last_change(&self, element: ElementId, last: Version) -> Result<Option<Version>> {
        match self.history_of(element)? {
            History::Stored(raw) => raw.last_change(element, last),
            History::Visible(history) => history.last_change(last.min(self.version())),
        }
    }

    /// The first version after `after`, and up to the view, at which an element was created, changed or deleted. What
    /// happened up to the horizon is not told.
    pub fn next_change(&self, element: ElementId, after: Version) -> Result<Option<Version>> {
        match self.history_of(element)? {
            History::Stored(raw) => raw.next_change(element, after),
            History::Visible(history) => history.next_change(after, self.version()),
        }
    }

    /// The versions of an element that were in force within a range, in their order, and whether it is there in each with
    /// all of some labels.
    pub fn lives(
        &self,
        element: ElementId,
        versions: RangeInclusive<Version>,
        labels: &[LabelId],
    ) -> Result<Vec<Life<bool>>> {
        let history = match self.history_of(element)? {
            History::Stored(raw) => return raw.lives(element, versions, labels),
            History::Visible(history) => history,
        };
        let last = (*versions.end()).min(self.latest());
        let mut next = Some((*versions.start()).max(self.horizon()).min(last));
        let mut lives = Vec::new();
        while let Some(version) = next.filter(|version| *version <= last) {
            let (from, to) = self.interval_around(&history, version)?;
            lives.extend(
                history
                    .is_there(version, labels)?
                    .map(|state| Life { from, to, state }),
            );
            next = to;
        }
        Ok(lives)
    }

    /// A state that is older than the horizon is said to begin there, because hidden changes before it cannot be told from
    /// visible ones.
    fn interval_around(&self, history: &VisibleHistory<'_>, version: Version) -> Result<Interval> {
        let from = history
            .last_change(version)?
            .unwrap_or_else(|| self.horizon());
        Ok((from, history.next_change(version, self.latest())?))
    }

    /// Since and until which version an element is as the view shows it; `None` if it does not exist or was created by the
    /// view's own transaction.
    pub fn interval(&self, element: ElementId) -> Result<Option<Interval>> {
        let history = match self.history_of(element)? {
            History::Stored(raw) => return raw.interval(element),
            History::Visible(history) => history,
        };
        let is_deleted_here = self.has_own_writes()
            && match element {
                ElementId::Node(id) => self.labels_of(id)?.is_none(),
                ElementId::Relationship(id) => self.ends(id)?.is_none(),
            };
        match !is_deleted_here && history.is_there(history.rows(), &[])?.is_some() {
            true => Ok(Some(self.interval_around(&history, history.rows())?)),
            false => Ok(None),
        }
    }

    /// Visits the [intervals](Self::interval) of some elements of one kind, in their order. An element that the view's own
    /// transaction has changed has none.
    pub fn visit_intervals<T: Copy + Into<ElementId>>(
        &self,
        elements: &[T],
        mut visit: impl FnMut(Option<Interval>),
    ) -> Result<()> {
        let among = elements
            .first()
            .map(|first| Among::all(place((*first).into()).0));
        if let Some(raw) = among.and_then(|among| self.unfiltered(among, Keys::All)) {
            return raw.visit_intervals(elements, visit);
        }
        for element in elements.iter().map(|element| (*element).into()) {
            visit(if self.is_changed_here(element) {
                None
            } else {
                self.interval(element)?
            });
        }
        Ok(())
    }

    /// The period of valid time in which an element is as the view shows it; `None` if it does not hold.
    pub fn valid_period(&self, element: ElementId) -> Result<Option<Period>> {
        if let History::Stored(raw) = self.history_of(element)? {
            return raw.valid_period(element);
        }
        if let Some(instant) = self.valid_instant() {
            let periods = self.holdings(element, Period::ALWAYS)?.into_iter();
            return Ok(periods
                .map(|holding| holding.period)
                .find(|period| period.contains(instant)));
        }
        let Some((from, to)) = self.interval(element)? else {
            return Ok(None);
        };
        let to = to.filter(|to| *to <= self.version());
        Ok(Some(Period {
            from: self.version_time(from)?,
            to: to.map(|to| self.version_time(to)).transpose()?,
        }))
    }

    /// Those of the [holdings](Self::holdings) within a period that reach into a window.
    pub fn holdings_into(
        &self,
        element: ElementId,
        period: Period,
        window: Period,
    ) -> Result<Vec<Holding>> {
        if let Some(raw) = self.unfiltered(Among::all(place(element).0), Keys::All) {
            return raw.holdings_into(element, period, window);
        }
        let mut holdings = self.holdings(element, period)?;
        holdings.retain(|holding| holding.period.meet(&window).is_some());
        Ok(holdings)
    }

    /// Visits all versions of the elements of the kind of `first` from it on, by id and then by age, in one pass over the store.
    ///
    /// These are the versions that were in force at some time from the horizon to the view. An end after the view is not told.
    /// If an element [has valid times](Self::has_times_since), a version shows only one of its states.
    ///
    /// # Errors
    /// The view is restricted, the store cannot be read, or `visit` fails.
    pub fn pass_lives<E: From<GraphError>>(
        &self,
        first: ElementId,
        mut visit: impl FnMut(ElementId, Life<ElementState>) -> Result<(), E>,
    ) -> Result<(), E> {
        let raw = self
            .unrestricted()
            .ok_or(GraphError::Restricted("an export with history"))?;
        raw.pass_stored_lives(first, |element, mut life| {
            self.open_state(&mut life.state)?;
            visit(element, life)
        })
    }

    /// What the view's commit says of an element that it touched.
    ///
    /// # Errors
    /// The view is restricted, or the store cannot be read.
    pub fn said_by_commit(&self, element: ElementId) -> Result<Vec<SaidOf>> {
        let raw = self
            .unrestricted()
            .ok_or(GraphError::Restricted("an export with history"))?;
        let mut said = raw.said_by_commit(element)?;
        for state in said
            .iter_mut()
            .filter_map(|(_, state)| state.as_mut())
            .filter(|_| self.has_concealed())
        {
            self.open_state(Arc::make_mut(state))?;
        }
        Ok(said)
    }

    /// How many elements with stated valid times hold before an instant.
    ///
    /// # Errors
    /// The view is restricted, or the store cannot be read.
    pub fn stated_before(&self, instant: SystemTime) -> Result<u64> {
        let raw = self
            .unrestricted()
            .ok_or(GraphError::Restricted("a change of retention"))?;
        raw.stated_before(instant)
    }

    /// The elements that may have had one of some values in an index at some version since `first`, ascending; `None` if the
    /// index does not answer. For an index on several properties each value is a list. `tick` may end the search.
    pub fn equal_since<E: From<GraphError>>(
        &self,
        first: Version,
        index: IndexId,
        values: &[Value],
        tick: &mut dyn FnMut() -> Result<(), E>,
    ) -> Result<Option<Vec<ElementId>>, E> {
        self.unfiltered_index(index)
            .map_or(Ok(None), |raw| raw.equal_since(first, index, values, tick))
    }

    /// About how many reads of single elements take as long as [`Self::meeting_since`].
    #[must_use]
    pub fn looks_for_meeting(&self, among: Among<'_>, demand: Demand<'_>) -> usize {
        let raw = self.unfiltered(among, Keys::All);
        raw.map_or(usize::MAX, |raw| raw.looks_for_meeting(among, demand))
    }

    /// The ids of those among some elements that may have met a demand at a version since `first`; `None` if they are more
    /// than `ids_max`, or cannot be found in this way. `tick` may end the search.
    pub fn meeting_since<E: From<GraphError>>(
        &self,
        first: Version,
        among: Among<'_>,
        demand: Demand<'_>,
        ids_max: usize,
        tick: &mut dyn FnMut(usize) -> Result<(), E>,
    ) -> Result<Option<Vec<u64>>, E> {
        let raw = self.unfiltered(among, Keys::All);
        raw.map_or(Ok(None), |raw| {
            raw.meeting_since(first, among, demand, ids_max, tick)
        })
    }
}
