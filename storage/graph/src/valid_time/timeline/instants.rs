//! Sets of instants from which periods are taken.

use std::collections::BTreeMap;

use super::Period;
use crate::ids::SystemTime;

/// Periods that do not overlap: their ends by their beginnings.
pub(crate) struct Instants(BTreeMap<SystemTime, Option<SystemTime>>);

const fn period((from, to): (&SystemTime, &Option<SystemTime>)) -> Period {
    Period {
        from: *from,
        to: *to,
    }
}

impl Instants {
    pub fn new(period: Period) -> Self {
        let whole = period.meet(&Period::ALWAYS);
        Self(whole.into_iter().map(|it| (it.from, it.to)).collect())
    }

    /// From the first up to the last, if there are any.
    pub fn bounds(&self) -> Option<Period> {
        Some(period((
            self.0.first_key_value()?.0,
            self.0.last_key_value()?.1,
        )))
    }

    /// The last of its periods that reaches into another.
    fn last_in(&self, other: Period) -> Option<Period> {
        let last = match other.to {
            Some(to) => self.0.range(..to).next_back(),
            None => self.0.last_key_value(),
        };
        last.map(period).filter(|last| last.meet(&other).is_some())
    }

    /// Those of some periods, which ascend and do not overlap, that have any of the instants.
    pub fn meeting<'p>(&self, periods: &'p [Period]) -> impl Iterator<Item = &'p Period> {
        let near = self
            .bounds()
            .map_or(&[][..], |bounds| &periods[ended_by(periods, bounds.from)..]);
        let end = self.bounds().and_then(|bounds| bounds.to);
        let near = near
            .iter()
            .take_while(move |it| end.is_none_or(|end| it.from < end));
        near.filter(|near| self.last_in(**near).is_some())
    }

    /// Takes out the instants of a period, and visits the stretches that these were.
    pub fn take(&mut self, taken: Period, mut visit: impl FnMut(Period)) {
        while let Some(own) = self.last_in(taken) {
            self.0.remove(&own.from);
            let around = [
                Some(Period::before(taken.from)),
                taken.to.map(Period::since),
            ];
            let left = around.iter().flatten().filter_map(|part| own.meet(part));
            self.0.extend(left.map(|part| (part.from, part.to)));
            own.meet(&taken).into_iter().for_each(&mut visit);
        }
    }
}

/// How many of some periods, which ascend and do not overlap, have ended by an instant.
pub(crate) fn ended_by(periods: &[Period], instant: SystemTime) -> usize {
    periods.partition_point(|period| period.to.is_some_and(|to| to <= instant))
}
