//! The arithmetic of forecasts.

/// The days of history that a trend reads, and the fewest that it needs.
pub(crate) const WINDOW: usize = 28;
const KNOWN_MIN: usize = 14;

/// A straight line with a level for each day of the week. Both are medians, so a single burst moves neither.
#[derive(Clone, Debug)]
pub struct Trend {
    /// The growth in a day.
    pub slope: f64,
    /// The level of the line today, for today's day of the week and the six after it.
    levels: [Option<f64>; 7],
}

pub(crate) fn median(values: impl IntoIterator<Item = f64>) -> Option<f64> {
    let mut sorted = Vec::from_iter(values);
    sorted.sort_by(f64::total_cmp);
    Some(
        sorted
            .get(sorted.len() / 2)?
            .midpoint(sorted[(sorted.len() - 1) / 2]),
    )
}

impl Trend {
    /// The trend of daily values that end with yesterday's; none if fewer than 14 of the last 28 are known. The slope is the
    /// seasonal Theil-Sen estimate, which compares only the same days of the week.
    #[must_use]
    pub fn of(days: &[Option<f64>]) -> Option<Self> {
        let ago = (1..).zip(days.iter().rev().take(WINDOW));
        let known =
            Vec::from_iter(ago.filter_map(|(ago, value): (i32, _)| Some((-ago, (*value)?))));
        if known.len() < KNOWN_MIN {
            return None;
        }
        let pairs = known.iter().flat_map(|later| {
            known
                .iter()
                .map(move |earlier| (later.0 - earlier.0, later.1 - earlier.1))
        });
        let slope = median(
            pairs
                .filter(|(days, _)| *days > 0 && days % 7 == 0)
                .map(|(days, rise)| rise / f64::from(days)),
        )?;
        let level = |weekday| {
            median(
                known
                    .iter()
                    .filter(|(day, _)| day.rem_euclid(7) == weekday)
                    .map(|(day, value)| value - slope * f64::from(*day)),
            )
        };
        Some(Self {
            slope,
            levels: [0, 1, 2, 3, 4, 5, 6].map(level),
        })
    }

    /// The expected value so many days after today.
    #[must_use]
    pub fn at(&self, ahead: u32) -> Option<f64> {
        Some(self.levels[ahead as usize % 7]? + self.slope * f64::from(ahead))
    }

    /// In how many days a limit is first reached, if that is within `horizon` days.
    #[must_use]
    pub fn days_until(&self, limit: f64, horizon: u32) -> Option<u32> {
        (0..=horizon).find(|ahead| self.at(*ahead).is_some_and(|value| value >= limit))
    }
}

/// In how many days what is `left` is used up, if spending goes on as in the last `days`; none without spending.
#[must_use]
pub fn days_until_spent(left: f64, spent: f64, days: f64) -> Option<f64> {
    (spent > 0.0).then(|| left / (spent / days.max(1.0)))
}
