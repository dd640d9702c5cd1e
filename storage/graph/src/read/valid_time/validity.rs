//! When an element holds, and with which properties, from all that its versions say.

use std::sync::Arc;

use crate::error::GraphError;
use crate::ids::{ElementId, KeyId, LabelId, SystemTime};
use crate::read::{RawRead, Result};
use crate::store::encoding::record::{ElementState, RecordRef};
use crate::valid_time::timeline::{Period, Steps, TIMELINE_KEY};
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

/// The states of some steps, with their periods within one.
pub(super) fn holdings_of(
    steps: &Steps<Option<Arc<ElementState>>>,
    period: Period,
) -> Vec<Holding> {
    let pieces = steps.pieces().filter_map(|(piece, state)| {
        let state = state.as_ref()?;
        Some(Holding {
            period: piece.meet(&period)?,
            labels: state.labels().to_vec(),
            properties: state.properties().to_vec(),
        })
    });
    pieces.collect()
}

impl RawRead {
    /// The states that an element has within a period, as far as the view knows, and when they hold within it.
    /// A transaction's own writes are no part of it.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn holdings(&self, element: ElementId, period: Period) -> Result<Vec<Holding>> {
        self.note_history();
        let held = self.replica.held(self.version, element, period)?;
        Ok(holdings_of(&held, period))
    }

    /// Those of them that reach into a window. Of a long history the others are not read.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn holdings_into(
        &self,
        element: ElementId,
        period: Period,
        window: Period,
    ) -> Result<Vec<Holding>> {
        let near = period
            .meet(&window)
            .filter(|_| self.replica.summaries.is_long(element));
        let mut holdings = self.holdings(element, near.unwrap_or(period))?;
        holdings.retain(|holding| holding.period.meet(&window).is_some());
        let is_cut = |own: Period| {
            near.is_some_and(|near| {
                (own.from == near.from && own.from != period.from)
                    || (own.to == near.to && own.to != period.to)
            })
        };
        for holding in holdings.iter_mut().filter(|holding| is_cut(holding.period)) {
            let whole = self.period_around(element, holding.period.from)?;
            holding.period = whole
                .and_then(|whole| whole.meet(&period))
                .unwrap_or(holding.period);
        }
        Ok(holdings)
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
        if !is_timed && !self.is_backdated(element) {
            let Some((from, to)) = self.stored_interval(element)? else {
                return Ok(None);
            };
            let to = to.filter(|to| *to <= self.version);
            return Ok(Some(Period {
                from: self.replica.version_time(from)?,
                to: to.map(|to| self.replica.version_time(to)).transpose()?,
            }));
        }
        self.period_around(element, instant)
    }

    /// The longest period around an instant in which an element is known to be as it is then; `None` if it does not hold.
    fn period_around(&self, element: ElementId, instant: SystemTime) -> Result<Option<Period>> {
        let within = |around| {
            let held = self.replica.held(self.version, element, around)?;
            let mut periods = held
                .pieces()
                .filter_map(|(period, state)| state.as_ref().and(Some(period)));
            Ok::<_, GraphError>(periods.find(|period| period.contains(instant)))
        };
        if !self.replica.summaries.is_long(element) {
            return within(Period::ALWAYS);
        }
        let word = |instant| self.replica.last_word(self.version, element, instant);
        let (mut period, state @ Some(_)) = word(instant)? else {
            return Ok(None);
        };
        let alike = |instant: Option<SystemTime>| {
            let word = instant.map(word).transpose()?;
            Ok::<_, GraphError>(
                word.filter(|(_, other)| *other == state)
                    .map(|(period, _)| period),
            )
        };
        let mut shortest = i64::MAX;
        for round in 0.. {
            let before = alike(period.from.0.checked_sub(1).map(SystemTime))?;
            let behind = alike(period.to)?;
            if before.or(behind).is_none() {
                break;
            }
            period.from = before.unwrap_or(period).from;
            period.to = behind.unwrap_or(period).to;
            let length = |piece: Period| Some(piece.to?.0.saturating_sub(piece.from.0));
            shortest = [before, behind]
                .into_iter()
                .flatten()
                .filter_map(length)
                .fold(shortest, i64::min);
            // Where many versions in a row say the same, ever more of them are read together.
            if round >= 2 {
                let reach = shortest.saturating_mul(4_i64.saturating_pow(round));
                let around = Period {
                    from: SystemTime(period.from.0.saturating_sub(reach)),
                    to: period
                        .to
                        .and_then(|to| to.0.checked_add(reach))
                        .map(SystemTime),
                };
                period = within(around)?.unwrap_or(period);
            }
        }
        Ok(Some(period))
    }
}
