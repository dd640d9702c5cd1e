//! When an element holds, and with which properties, from all that its versions say.

use std::sync::Arc;

use super::{GraphRead, Life, Result};
use crate::encoding::record::{ElementState, RecordRef};
use crate::ids::{ElementId, KeyId, LabelId, SystemTime, Version};
use crate::replica::Replica;
use crate::timeline::{Held, Period, Steps, TIMELINE_KEY, Timeline};
use crate::value::Value;

/// A state of an element, and when it holds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Holding {
    /// When.
    pub period: Period,
    /// The labels of a node, ascending.
    pub labels: Vec<LabelId>,
    /// The properties, ascending by key.
    pub properties: Vec<(KeyId, Value)>,
}

/// Of an element at an instant: nothing, that it does not hold, or its state.
type Said = Option<Option<Arc<ElementState>>>;

impl Replica {
    /// What a version knows of an element at the instants of a period, without timelines; elsewhere nothing. The last
    /// word counts. What ended up to the horizon is not known.
    pub fn held(
        &self,
        known: Version,
        element: ElementId,
        period: Period,
    ) -> Result<Steps<Option<Arc<ElementState>>>> {
        // The last version often says all.
        let last = self.record(element, known, |record| {
            Ok(Life {
                from: record.from(),
                to: None,
                state: record.state()?,
            })
        })?;
        let mut steps = self.said_by(last.as_slice(), known, period)?;
        if steps
            .pieces()
            .any(|(piece, said)| said.is_none() && piece.meet(&period).is_some())
        {
            // Only stated times say anything of instants before their commit.
            let end = period.to.filter(|_| self.stated.get().is_none());
            let last = end
                .map_or(Ok(known), |end| self.version_or_zero(end))?
                .min(known);
            let lives = self.lives(
                element,
                self.version_or_zero(period.from)?..=last,
                |record| Ok(record.state()?),
            )?;
            steps = self.said_by(&lives, known, period)?;
        }
        let mut held = Steps::always(None);
        held.join(period, &steps, |_, said: &Said| said.clone().flatten());
        Ok(held)
    }

    /// What some versions of an element say of the instants of a period.
    fn said_by(
        &self,
        lives: &[Life<ElementState>],
        known: Version,
        period: Period,
    ) -> Result<Steps<Said>> {
        let mut steps: Steps<Said> = Steps::always(None);
        for Life { from, to, state } in lives {
            let timeline = Timeline::of(state)?;
            let of = |held: &Held| {
                held.as_ref()
                    .map(|held| Arc::new(state.with(held.to_vec())))
            };
            let since = self.version_time(*from)?;
            let until = to.filter(|to| *to <= known);
            let until = until.map(|to| self.version_time(to)).transpose()?;
            let in_force = Period {
                from: since,
                to: until,
            };
            if let Some(period) = in_force.meet(&period) {
                steps.join(period, &timeline.ahead, |_, held| Some(of(held)));
            }
            if let Some(period) = until.and_then(|until| Period::since(until).meet(&period)) {
                steps.change(period, |_| Some(None));
            }
            let earlier = Period {
                to: Some(since),
                ..Period::ALWAYS
            };
            for (piece, known) in timeline.known.pieces() {
                if let Some((period, held)) = earlier
                    .meet(&period)
                    .and_then(|period| period.meet(&piece))
                    .zip(known.as_ref())
                {
                    steps.change(period, |_| Some(of(held)));
                }
            }
        }
        Ok(steps)
    }
}

impl GraphRead {
    /// The states that an element has within a period, as far as the view knows, and when: not cut off at the ends of the
    /// period if they last longer within it. A transaction's own writes are no part of it.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn holdings(&self, element: ElementId, period: Period) -> Result<Vec<Holding>> {
        self.note_history();
        let held = self.replica.held(self.version, element, period)?;
        let pieces = held.pieces().filter_map(|(piece, state)| {
            let state = state.as_ref()?;
            Some(Holding {
                period: piece.meet(&period)?,
                labels: state.labels().to_vec(),
                properties: state.properties().to_vec(),
            })
        });
        Ok(pieces.collect())
    }

    /// Whether times were stated for an element as the view's version has it.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn has_stated_times(&self, element: ElementId) -> Result<bool> {
        let has = |record: &RecordRef<'_>| Ok(record.property_bytes(TIMELINE_KEY)?.is_some());
        Ok(self.replica.record(element, self.version, has)? == Some(true))
    }

    /// Since when and until when an element is as the view shows it; `None` if it does not hold.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn valid_period(&self, element: ElementId) -> Result<Option<Period>> {
        self.note_history();
        let instant = match self.valid_instant() {
            Some(instant) => instant,
            None => self.time()?,
        };
        let is_timed = self
            .record(element, |record| {
                Ok(record.property_bytes(TIMELINE_KEY)?.is_some())
            })?
            .unwrap_or(true);
        if !is_timed && !self.is_late(element) {
            let Some((from, to)) = self.stored_interval(element)? else {
                return Ok(None);
            };
            let to = to.filter(|to| *to <= self.version);
            return Ok(Some(Period {
                from: self.replica.version_time(from)?,
                to: to.map(|to| self.replica.version_time(to)).transpose()?,
            }));
        }
        let holdings = self.holdings(element, Period::ALWAYS)?;
        let mut periods = holdings.into_iter().map(|holding| holding.period);
        Ok(periods.find(|period| period.meet(&at(instant)).is_some()))
    }
}

/// One instant as a period.
fn at(instant: SystemTime) -> Period {
    Period {
        from: instant,
        to: Some(SystemTime(instant.0.saturating_add(1))),
    }
}
