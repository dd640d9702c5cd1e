//! The exact totals of each group, with the contribution of each unit bounded.
//!
//! What a unit contributes must depend on its own rows only. The order of rows depends on the planner's statistics, and so
//! on other units. Therefore no bound takes "the first" rows: a unit counts in those of its groups that have the smallest
//! random hashes, and its sums in a group are scaled down to the permitted number of rows.

use std::collections::hash_map::RandomState;
use std::collections::{BTreeMap, HashMap};
use std::hash::BuildHasher;

use retrograph_graph::value::Value;

use crate::plan::{Measure, Mechanism, Plan};
use crate::term::{Key, number};

/// The values of the keys.
pub(crate) type Group = Vec<Key>;

/// The rows that an aggregate has seen, and the sum of their values.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Tally {
    pub(crate) rows: i128,
    pub(crate) sum: i128,
}

impl Tally {
    /// The same mean over at most so many rows.
    fn bounded(self, rows_max: i128) -> Self {
        match self.rows > rows_max {
            true => Self {
                rows: rows_max,
                sum: self.sum * rows_max / self.rows,
            },
            false => self,
        }
    }
}

/// The totals of one group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct GroupTotals {
    pub(crate) units: i128,
    /// One for each measure.
    pub(crate) tallies: Vec<Tally>,
    /// For each measure, how many units have a row that counts for it.
    pub(crate) contributors: Vec<i128>,
}

impl GroupTotals {
    pub(crate) fn empty(plan: &Plan) -> Self {
        Self {
            units: 0,
            tallies: vec![Tally::default(); plan.measures.len()],
            contributors: vec![0; plan.measures.len()],
        }
    }
}

/// See the module.
pub struct Totals<'p> {
    plan: &'p Plan,
    hasher: RandomState,
    /// For each unit, its groups in the order of their hashes.
    units: HashMap<i64, Vec<(u64, Group, Vec<Tally>)>>,
    /// The most rows and groups of one unit. Exact answers have no bounds.
    limits: (i128, usize),
    bytes: usize,
}

impl<'p> Totals<'p> {
    /// Before the first row.
    #[must_use]
    pub fn new(plan: &'p Plan) -> Self {
        Self {
            plan,
            hasher: RandomState::new(),
            units: HashMap::new(),
            limits: match plan.mechanism {
                Mechanism::Noise(_) => (plan.rows_per_unit.into(), plan.groups_per_unit as usize),
                Mechanism::Threshold(_) => (i128::MAX, usize::MAX),
            },
            bytes: 0,
        }
    }

    /// The most memory that the rows so far can take. It does not depend on which of them meet the conditions, so neither
    /// does reaching a memory limit.
    #[must_use]
    pub const fn bytes(&self) -> usize {
        self.bytes
    }

    /// Adds a row of the [scan](Plan::scan).
    pub fn add(&mut self, row: &[Value]) {
        let (plan, [Value::Int(unit), row @ ..]) = (self.plan, row) else {
            return;
        };
        let (_, groups_max) = self.limits;
        let groups = self.units.entry(*unit).or_default();
        self.bytes +=
            80 + plan.keys.len() * size_of::<Key>() + plan.measures.len() * size_of::<Tally>();
        let is_wanted = plan
            .conditions
            .iter()
            .fold(true, |all, condition| all & condition.holds(row));
        let group: Group = plan
            .keys
            .iter()
            .map(|key| Key::of(&key.term.evaluate(row)))
            .collect();
        let mut keys = plan.keys.iter().zip(&group);
        if !is_wanted
            || !keys.all(|(key, value)| {
                key.domain
                    .as_ref()
                    .is_none_or(|domain| domain.contains(value))
            })
        {
            return;
        }
        let hash = self.hasher.hash_one((unit, &group));
        let place = match groups
            .binary_search_by(|(known, values, _)| (known, values).cmp(&(&hash, &group)))
        {
            Ok(place) => place,
            Err(place) if place >= groups_max => return,
            Err(place) => {
                groups.truncate(groups_max - 1);
                groups.reserve_exact(usize::from(groups.is_empty()));
                groups.insert(
                    place,
                    (hash, group, vec![Tally::default(); plan.measures.len()]),
                );
                place
            }
        };
        for (tally, measure) in groups[place].2.iter_mut().zip(&plan.measures) {
            if let Some(value) =
                contribution(measure, row, matches!(plan.mechanism, Mechanism::Noise(_)))
            {
                tally.rows += 1;
                tally.sum += value;
            }
        }
    }

    pub(crate) fn by_group(self) -> BTreeMap<Group, GroupTotals> {
        let (rows_max, _) = self.limits;
        let mut groups = BTreeMap::new();
        for (_, group, tallies) in self.units.into_values().flatten() {
            let totals = groups
                .entry(group)
                .or_insert_with(|| GroupTotals::empty(self.plan));
            totals.units += 1;
            for (contributors, tally) in totals.contributors.iter_mut().zip(&tallies) {
                *contributors += i128::from(tally.rows > 0);
            }
            for (total, tally) in totals.tallies.iter_mut().zip(tallies) {
                let tally = tally.bounded(rows_max);
                total.rows += tally.rows;
                total.sum += tally.sum;
            }
        }
        groups
    }
}

/// What a row adds to the sum of a measure, if the row counts for it.
fn contribution(measure: &Measure, row: &[Value], is_noisy: bool) -> Option<i128> {
    let clamped = |column: usize, [low, high]: [i64; 2]| {
        let value = match row.get(column)? {
            Value::Int(int) => *int,
            // Only a release from before fractions were refused has one. Rounding at random keeps its sums unbiased.
            other => match number(other).filter(|float| !float.is_nan())? {
                float if float.fract() == 0.0 => float as i64,
                float if is_noisy => (float + rand::random::<f64>()).floor() as i64,
                float => float.round() as i64,
            },
        };
        Some(i128::from(value.clamp(low, high)))
    };
    match *measure {
        Measure::Count(ref condition) => condition.holds(row).then_some(0),
        Measure::Units => None,
        Measure::Sum(column, bounds) => clamped(column, bounds),
        // Twice the distance from the middle of the bounds, which needs less noise than the value itself.
        Measure::Average(column, [low, high]) => {
            Some(2 * clamped(column, [low, high])? - i128::from(low) - i128::from(high))
        }
    }
}
