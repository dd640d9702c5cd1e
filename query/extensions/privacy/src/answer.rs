//! From exact totals to the rows that an analyst gets.

use std::collections::BTreeMap;

use rand::CryptoRng;
use retrograph_graph::value::Value;

use crate::noise::Noise;
use crate::plan::{Measure, Mechanism, Plan};
use crate::totals::{Group, GroupTotals, Tally};
use crate::{Cost, Refused, Totals};

/// How often an interval may miss the bounded true value.
const MISS: f64 = 0.05;

impl Plan {
    /// The protected rows, in the order of their keys. With noise, each aggregate is followed by its 95 % interval.
    ///
    /// # Errors
    /// The bounds of the model are too large.
    pub fn answer(
        &self,
        totals: Totals<'_>,
        random: &mut impl CryptoRng,
    ) -> Result<Vec<Vec<Value>>, Refused> {
        let groups = totals.by_group();
        match self.mechanism {
            Mechanism::Noise(cost) => self.noisy(groups, cost, random),
            Mechanism::Threshold(k) => {
                let large = groups
                    .into_iter()
                    .filter(|(_, totals)| totals.units >= k.into());
                Ok(large
                    .map(|(group, totals)| self.exact_row(&group, &totals, k))
                    .collect())
            }
        }
    }

    fn row(&self, group: &Group, aggregates: Vec<Vec<Value>>) -> Vec<Value> {
        let (mut keys, mut aggregates) = (
            group.iter().map(|key| vec![key.value()]),
            aggregates.into_iter(),
        );
        let items = self.layout.iter().map(|is_key| {
            if *is_key {
                keys.next()
            } else {
                aggregates.next()
            }
        });
        items.flatten().flatten().collect()
    }

    /// An aggregate that rests on fewer than `k` units is null.
    fn exact_row(&self, group: &Group, totals: &GroupTotals, k: u64) -> Vec<Value> {
        let values = self
            .measures
            .iter()
            .zip(&totals.tallies)
            .zip(&totals.contributors)
            .map(|((measure, tally), contributors)| match *measure {
                Measure::Units => int(totals.units),
                _ if *contributors < k.into() => Value::Null,
                Measure::Count(_) => int(tally.rows),
                Measure::Sum(..) => int(tally.sum),
                Measure::Average(_, bounds) => Value::Float(average(tally.sum, tally.rows, bounds)),
            });
        self.row(group, values.map(|value| vec![value]).collect())
    }

    fn noisy(
        &self,
        mut groups: BTreeMap<Group, GroupTotals>,
        cost: Cost,
        random: &mut impl CryptoRng,
    ) -> Result<Vec<Vec<Value>>, Refused> {
        let averages = self
            .measures
            .iter()
            .filter(|measure| matches!(measure, Measure::Average(..)));
        let shares = (self.measures.len()
            + averages.count()
            + usize::from(!self.has_declared_keys())) as u128;
        let (groups_max, rows_max) = (
            u128::from(self.groups_per_unit),
            u128::from(self.rows_per_unit),
        );
        let noise = |per_group: u128| Noise::new(groups_max * per_group, cost, shares);
        let (of_units, of_rows) = (noise(1)?, noise(rows_max)?);
        if self.has_declared_keys() {
            for group in self.declared_groups() {
                groups
                    .entry(group)
                    .or_insert_with(|| GroupTotals::empty(self));
            }
        } else {
            // Each group that exists only because of one unit appears with a probability of at most δ / groups_max.
            let threshold = 1 + of_units.upper_tail(cost.delta() / groups_max as f64);
            groups.retain(|_, totals| of_units.add(totals.units, random) >= threshold);
        }
        let of_sums = self.measures.iter().map(|measure| match *measure {
            Measure::Sum(_, [low, high]) => {
                noise(rows_max * u128::from(low.unsigned_abs().max(high.unsigned_abs())))
            }
            Measure::Average(_, [low, high]) => noise(rows_max * u128::from(high.abs_diff(low))),
            Measure::Count(_) => noise(rows_max),
            Measure::Units => noise(1),
        });
        let own: Vec<Noise> = of_sums.collect::<Result<_, _>>()?;
        let rows = groups.iter().map(|(group, totals)| {
            let measured = self.measures.iter().zip(&own).zip(&totals.tallies);
            let values = measured.map(|((measure, noise), tally)| match *measure {
                Measure::Count(_) => total(tally.rows, 0, noise, random),
                Measure::Units => total(totals.units, 0, noise, random),
                Measure::Sum(..) => total(tally.sum, i128::MIN, noise, random),
                Measure::Average(_, bounds) => {
                    noisy_average(*tally, bounds, [&of_rows, noise], random)
                }
            });
            self.row(group, values.collect())
        });
        Ok(rows.collect())
    }

    /// Every combination of the declared keys.
    fn declared_groups(&self) -> Vec<Group> {
        self.keys.iter().fold(vec![Group::new()], |groups, key| {
            let longer = groups.iter().flat_map(|group| {
                key.domain
                    .iter()
                    .flatten()
                    .map(|value| [&group[..], std::slice::from_ref(value)].concat())
            });
            longer.collect()
        })
    }
}

fn int(value: i128) -> Value {
    Value::Int(i64::try_from(value).unwrap_or(if value < 0 { i64::MIN } else { i64::MAX }))
}

/// A noisy count or sum that is not less than `min`, and its interval.
fn total(exact: i128, min: i128, noise: &Noise, random: &mut impl CryptoRng) -> Vec<Value> {
    let (noisy, margin) = (noise.add(exact, random), noise.margin(MISS));
    let [value, low, high] = [
        noisy,
        noisy.saturating_sub(margin),
        noisy.saturating_add(margin),
    ]
    .map(|it| int(it.max(min)));
    vec![value, Value::list([low, high])]
}

/// The mean of values whose doubled distances from the middle of the bounds have this sum.
fn average(sum: i128, rows: i128, [low, high]: [i64; 2]) -> f64 {
    let (low, high) = (low as f64, high as f64);
    ((low + high + sum as f64 / rows as f64) / 2.0).clamp(low, high)
}

fn noisy_average(
    tally: Tally,
    bounds: [i64; 2],
    [of_rows, of_sum]: [&Noise; 2],
    random: &mut impl CryptoRng,
) -> Vec<Value> {
    let (rows, sum) = (
        of_rows.add(tally.rows, random),
        of_sum.add(tally.sum, random),
    );
    let around = |value: i128, noise: &Noise| {
        let margin = noise.margin(MISS / 2.0);
        [value.saturating_sub(margin), value.saturating_add(margin)]
    };
    let (counts, sums) = (around(rows, of_rows), around(sum, of_sum));
    let corners = sums
        .into_iter()
        .flat_map(|sum| counts.map(|rows| average(sum, rows.max(1), bounds)));
    let interval = match counts[0] > 0 {
        true => corners.fold([f64::MAX, f64::MIN], |[low, high], corner| {
            [low.min(corner), high.max(corner)]
        }),
        false => bounds.map(|bound| bound as f64),
    };
    let value = if rows > 0 {
        Value::Float(average(sum, rows, bounds))
    } else {
        Value::Null
    };
    vec![value, Value::list(interval.map(Value::Float))]
}
