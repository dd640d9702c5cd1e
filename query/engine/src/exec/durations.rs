//! `duration.inDays(a, b).days` and `duration.inSeconds(a, b).seconds` of stored dates and datetimes, without a duration for each row.

use std::borrow::Cow;

use retrograph_graph::value::temporal::{NANOSECONDS_PER_DAY, Scale};

use super::vector::Vector;

const NANOSECONDS_PER_SECOND: i128 = 1_000_000_000;

/// What is counted.
#[derive(Clone, Copy)]
pub(super) enum Unit {
    Days,
    Seconds,
}

impl Unit {
    /// That of a component of what a function gives, if it is one of the two.
    pub(super) fn of(function: &str, component: &str) -> Option<Self> {
        match (function, component) {
            ("duration.inDays", "days") => Some(Self::Days),
            ("duration.inSeconds", "seconds") => Some(Self::Seconds),
            _ => None,
        }
    }

    /// How many there are between the times of each row; none unless these are numbers of one type.
    pub(super) fn between(self, from: &Vector, to: &Vector, rows: usize) -> Option<Vector> {
        let ((scale, starts), (other, ends)) = (numbers(from, rows)?, numbers(to, rows)?);
        if std::mem::discriminant(&scale) != std::mem::discriminant(&other) {
            return None;
        }
        // Days are counted in the zone of the first.
        let shown = |number| {
            let time = scale.local(number);
            i128::from(time.epoch_second) * NANOSECONDS_PER_SECOND + i128::from(time.nanosecond)
        };
        let count = |(&start, &end): (&i64, &i64)| match (self, &scale) {
            (Self::Days, _) => (shown(end) - shown(start)) / i128::from(NANOSECONDS_PER_DAY),
            (Self::Seconds, Scale::Days) => (shown(end) - shown(start)) / NANOSECONDS_PER_SECOND,
            (Self::Seconds, _) => {
                (i128::from(end) - i128::from(start)).div_euclid(NANOSECONDS_PER_SECOND)
            }
        };
        let counts = starts.iter().zip(ends.iter()).map(count);
        let has_nulls = from.count_known(rows).min(to.count_known(rows)) < rows;
        let nulls = (0..rows).map(|row| from.is_null(row) || to.is_null(row));
        Some(Vector::Int {
            values: counts.map(|count| count as i64).collect(),
            nulls: has_nulls.then(|| nulls.collect()),
        })
    }
}

fn numbers(times: &Vector, rows: usize) -> Option<(Scale, Cow<'_, [i64]>)> {
    match times {
        Vector::Temporal { values, scale, .. } => Some((scale.clone(), values.into())),
        Vector::Constant(time) => {
            let scale = Scale::of(time)?;
            let number = scale.number(time)?;
            Some((scale, vec![number; rows].into()))
        }
        _ => None,
    }
}
