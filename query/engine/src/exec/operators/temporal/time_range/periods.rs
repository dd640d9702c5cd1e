//! When the elements of a pattern were as they were.

use std::ops::RangeInclusive;

use hashbrown::HashMap;
use retrograph_graph::ids::{ElementId, LabelId, SystemTime, Version};

use super::Search;
use crate::base::error::QueryError;
use crate::exec::context::Context;
use crate::plan::time_range::Axis;

/// The periods of an element with so many states are kept, where these do not count by themselves.
const KEPT_FROM_STATES: usize = 16;

/// The points of time from one up to, not including, another: numbers of versions, or instants in microseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Period {
    pub from: i64,
    pub to: i64,
}

impl Period {
    pub const ALL: Self = Self {
        from: i64::MIN,
        to: i64::MAX,
    };

    pub fn meet(self, other: Self) -> Option<Self> {
        let from = self.from.max(other.from);
        let to = self.to.min(other.to);
        (from < to).then_some(Self { from, to })
    }

    /// As one of valid time.
    pub fn instants(self) -> retrograph_graph::Period {
        retrograph_graph::Period {
            from: SystemTime(self.from),
            to: (self.to < i64::MAX).then_some(SystemTime(self.to)),
        }
    }
}

/// When elements with a long history were there with some labels. All of it is read to tell that, so a hub is asked once.
#[derive(Default)]
pub(super) struct Lasting {
    periods: HashMap<(ElementId, Vec<LabelId>), Vec<Period>, foldhash::fast::RandomState>,
    /// What they are charged.
    pub bytes: usize,
}

impl Search<'_, '_, '_, '_> {
    /// The versions that tell of a period within the range.
    pub(super) fn versions(&self, period: Period) -> RangeInclusive<Version> {
        match (self.pattern.axis, period.meet(self.window)) {
            (Axis::System, Some(Period { from, to })) => {
                Version(from.cast_unsigned())..=Version(to.cast_unsigned() - 1)
            }
            _ => self.first..=self.read.version(),
        }
    }

    /// The parts of a period that reach into the range, in which an element was there with all of some labels: one for each of its states
    /// if it `is_seen`.
    pub(super) fn periods(
        &mut self,
        element: ElementId,
        labels: &[LabelId],
        is_seen: bool,
        period: Period,
        context: &mut Context<'_>,
    ) -> Result<Vec<Period>, QueryError> {
        let all = match is_seen {
            true => self.states(element, labels, Some(period))?,
            false => self.lasting(element, labels, context)?,
        };
        context.tick(all.len())?;
        self.look(all.len().max(1), context)?;
        let parts = all.into_iter().filter_map(|own| own.meet(period));
        Ok(parts
            .filter(|part| part.meet(self.window).is_some())
            .collect())
    }

    /// Since when and until when an element was there with all of some labels, be that outside the range.
    fn lasting(
        &mut self,
        element: ElementId,
        labels: &[LabelId],
        context: &mut Context<'_>,
    ) -> Result<Vec<Period>, QueryError> {
        let key = (element, labels.to_vec());
        if let Some(periods) = self.lasting.periods.get(&key) {
            return Ok(periods.clone());
        }
        let states = self.states(element, labels, None)?;
        context.tick(states.len())?;
        let runs = states.chunk_by(|one, next| one.to == next.from);
        let periods = Vec::from_iter(runs.map(|run| Period {
            from: run[0].from,
            to: run[run.len() - 1].to,
        }));
        let bytes = self.lasting.bytes + 4 * size_of_val(&key) + size_of_val(&periods[..]);
        if states.len() >= KEPT_FROM_STATES && context.resize_memo(&mut self.lasting.bytes, bytes) {
            self.lasting.periods.insert(key, periods.clone());
        }
        Ok(periods)
    }

    /// The periods of the states of an element that have all of some labels; all of them, or as far as they tell of a period.
    fn states(
        &self,
        element: ElementId,
        labels: &[LabelId],
        within: Option<Period>,
    ) -> Result<Vec<Period>, QueryError> {
        let versions = within.map_or_else(
            || Version(0)..=self.read.latest(),
            |period| self.versions(period),
        );
        let [instants, window] = within
            .map_or([Period::ALL; 2], |period| [period, self.window])
            .map(Period::instants);
        let holdings = || match self
            .sees_own_writes()
            .then(|| self.read.own_holdings(element, instants))
            .transpose()?
        {
            Some(Some(own)) => Ok(own),
            _ => self.read.holdings_into(element, instants, window),
        };
        Ok(match self.pattern.axis {
            Axis::Valid => holdings()?
                .into_iter()
                .filter(|holding| labels.iter().all(|label| holding.labels.contains(label)))
                .map(|holding| Period {
                    from: holding.period.from.0,
                    to: holding.period.to.map_or(i64::MAX, |to| to.0),
                })
                .collect(),
            Axis::System => self
                .read
                .lives(element, versions, labels)?
                .into_iter()
                .filter(|life| life.state)
                .map(|life| Period {
                    from: life.from.0.cast_signed(),
                    to: life.to.unwrap_or(Version::MAX).0.cast_signed(),
                })
                .collect(),
        })
    }
}
