//! Values that change at some instants.

use smallvec::SmallVec;

use super::Period;
use crate::ids::SystemTime;

/// Values with their first instants. One period takes three.
type List<T> = SmallVec<(SystemTime, T), 4>;

/// A value for every instant, which changes at some of them.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Steps<T>(pub(super) List<T>);

impl<T: Clone + PartialEq> Steps<T> {
    pub fn always(value: T) -> Self {
        Self(SmallVec::inline([(Period::ALWAYS.from, value)]))
    }

    /// The values of some periods, which ascend and do not overlap, and the default elsewhere.
    pub fn of(pieces: impl IntoIterator<Item = (Period, T)>) -> Self
    where
        T: Default,
    {
        let Self(mut steps) = Self::always(T::default());
        for (period, value) in pieces {
            if steps.last().is_some_and(|(from, _)| *from == period.from) {
                steps.pop();
            }
            steps.push((period.from, value));
            steps.extend(period.to.map(|to| (to, T::default())));
        }
        Self::beginning(steps)
    }

    /// Values from ascending instants on, of which some may be as the one before.
    fn beginning(mut steps: List<T>) -> Self {
        steps.dedup_by(|next, before| next.1 == before.1);
        Self(steps)
    }

    pub fn at(&self, instant: SystemTime) -> &T {
        let behind = self.0.partition_point(|(from, _)| *from <= instant);
        &self.0[behind.saturating_sub(1)].1
    }

    /// The value if it is the same always.
    pub fn constant(&self) -> Option<&T> {
        match self.0.as_slice() {
            [(_, value)] => Some(value),
            _ => None,
        }
    }

    /// The stretches with their values, in order.
    pub fn pieces(&self) -> impl Iterator<Item = (Period, &T)> {
        let ends = self.0.iter().skip(1).map(|(from, _)| Some(*from));
        let ends = ends.chain([None]);
        let starts = self.0.iter();
        starts.zip(ends).map(|((from, value), to)| {
            let from = *from;
            (Period { from, to }, value)
        })
    }

    /// The same, cut off at the ends of a period.
    pub fn within(&self, period: Period) -> impl Iterator<Item = (Period, &T)> {
        let pieces = self.pieces();
        pieces.filter_map(move |(piece, value)| Some((piece.meet(&period)?, value)))
    }

    /// What `make` makes of each value.
    pub fn map<U: Clone + PartialEq>(&self, make: impl Fn(&T) -> U) -> Steps<U> {
        Steps::beginning(
            self.0
                .iter()
                .map(|(from, value)| (*from, make(value)))
                .collect(),
        )
    }

    /// Changes the values within a period.
    pub fn change(&mut self, period: Period, mut change: impl FnMut(&T) -> T) {
        let first = self.split(period.from);
        let end = period.to.map_or(self.0.len(), |to| self.split(to));
        for (_, value) in &mut self.0[first..end.max(first)] {
            *value = change(value);
        }
        // Other steps are not looked at, so that changes cost by their number.
        let near = first.saturating_sub(1)..self.0.len().min(end.max(first) + 1);
        let distinct = Self::beginning(self.0.drain(near.clone()).collect());
        self.0.splice(near.start..near.start, distinct.0);
    }

    /// Changes the values within a period to those that another has there, where `change` tells from both.
    pub fn join<U: Clone + PartialEq>(
        &mut self,
        period: Period,
        other: &Steps<U>,
        mut change: impl FnMut(&T, &U) -> T,
    ) {
        let others = other.0.iter().map(|(from, _)| *from);
        let mut starts = SmallVec::<_, 12>::from_iter(others.filter(|from| period.contains(*from)));
        starts.extend(self.0.iter().map(|(from, _)| *from));
        starts.extend([period.from].into_iter().chain(period.to));
        starts.sort();
        starts.dedup();
        let value = |at| match period.contains(at) {
            true => (at, change(self.at(at), other.at(at))),
            false => (at, self.at(at).clone()),
        };
        *self = Self::beginning(starts.into_iter().map(value).collect());
    }

    /// Lets a step begin at an instant; gives its place.
    fn split(&mut self, at: SystemTime) -> usize {
        let place = self.0.partition_point(|(from, _)| *from < at);
        if self.0.get(place).is_none_or(|(from, _)| *from != at) {
            let value = self.0[place.saturating_sub(1)].1.clone();
            self.0.insert(place, (at, value));
        }
        place
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn periods() -> impl Strategy<Value = Period> {
        (0_i64..20, 0_i64..10).prop_map(|(from, length)| Period {
            from: SystemTime(from),
            to: (length > 0).then_some(SystemTime(from + length)),
        })
    }

    fn steps() -> impl Strategy<Value = Steps<u8>> {
        prop::collection::vec((periods(), 0_u8..3), 0..6).prop_map(|changes| {
            let mut steps = Steps::always(0);
            for (period, value) in changes {
                steps.change(period, |_| value);
            }
            steps
        })
    }

    proptest! {
        #[test]
        fn a_join_is_a_change_for_each_piece(mut own in steps(), other in steps(), period in periods()) {
            let mut expected = own.clone();
            for (piece, value) in other.within(period) {
                expected.change(piece, |own| *own.max(value));
            }
            own.join(period, &other, |own, value| *own.max(value));
            prop_assert_eq!(own, expected);
        }

        #[test]
        fn steps_are_made_of_their_pieces(steps in steps()) {
            let pieces = || steps.pieces().map(|(period, value)| (period, *value));
            prop_assert_eq!(&Steps::of(pieces()), &steps);
            prop_assert_eq!(&Steps::of(pieces().filter(|(_, value)| *value > 0)), &steps);
        }
    }

    #[test]
    fn a_change_of_a_period_leaves_the_rest() {
        let mut steps = Steps::always(0);
        let period = |from, to| Period {
            from: SystemTime(from),
            to: Some(SystemTime(to)),
        };
        steps.change(period(10, 20), |_| 1);
        steps.change(period(15, 30), |value| value + 1);
        let at = |instant| *steps.at(SystemTime(instant));
        assert_eq!([9, 10, 15, 19, 20, 29, 30].map(at), [0, 1, 2, 2, 1, 1, 0]);
        steps.change(Period::ALWAYS, |_| 7);
        assert_eq!(steps.constant(), Some(&7));
    }
}
