//! Times of calls.

use std::time::{Duration, Instant};

use anyhow::Context as _;
use hdrhistogram::Histogram;
use retrograph_graph::Graph;

/// However slow a family is, it is called this often.
const CALLS_MIN: usize = 3;

/// Warming up takes at most this part of the time of a family.
const WARM_UP_PART: u32 = 5;

/// Cached pages get so many rounds to be built, each with so many calls for each one that is timed.
const ROUNDS_MAX: usize = 20;
const ROUND_CALLS: usize = 50;
/// A round takes longer for so many calls: with fewer, an instant does not count as repeated.
const ROUND_CALLS_MIN: usize = 150;

/// Longer calls count as this long: an hour.
const TIME_NS_MAX: u64 = 3_600_000_000_000;

/// What bounds the calls of a family in a mode.
#[derive(Clone, Copy, Debug)]
pub struct Cap {
    /// How many calls at most.
    pub calls: usize,
    /// How much time at most.
    pub time: Duration,
}

/// The times of the calls of a family in a mode, in nanoseconds.
#[derive(Clone, Copy, Debug)]
pub struct Times {
    /// How many calls.
    pub calls: usize,
    /// Whether time ran out before all calls were made.
    pub is_capped: bool,
    /// Half of the calls took no longer.
    pub median_ns: u64,
    /// 99 % of the calls took no longer.
    pub p99_ns: u64,
    /// The shortest.
    pub min_ns: u64,
}

impl Cap {
    /// Times calls, after some that are not counted. `call` gets the number of the call.
    ///
    /// # Errors
    /// That of the first call that fails.
    pub fn time(self, mut call: impl FnMut(usize) -> anyhow::Result<()>) -> anyhow::Result<Times> {
        self.time_prepared(|number, _| call(number))
    }

    /// The same for calls that may say when they begin, behind what they prepare.
    ///
    /// # Errors
    /// That of the first call that fails.
    pub fn time_prepared(
        self,
        mut call: impl FnMut(usize, &mut Instant) -> anyhow::Result<()>,
    ) -> anyhow::Result<Times> {
        let begun = Instant::now();
        for number in 0..self.calls.div_ceil(10).max(1) {
            call(number, &mut Instant::now())?;
            if begun.elapsed() > self.time / WARM_UP_PART {
                break;
            }
        }
        let mut histogram =
            Histogram::<u64>::new_with_bounds(1, TIME_NS_MAX, 3).context("a histogram")?;
        let mut min_ns = u64::MAX;
        let mut calls = 0;
        let begun = Instant::now();
        let mut before = begun;
        while calls < self.calls && (calls < CALLS_MIN || before - begun < self.time) {
            call(calls, &mut before)?;
            let after = Instant::now();
            let took_ns = u64::try_from((after - before).as_nanos()).unwrap_or(u64::MAX);
            histogram.saturating_record(took_ns);
            min_ns = min_ns.min(took_ns);
            before = after;
            calls += 1;
        }
        Ok(Times {
            calls,
            is_capped: calls < self.calls,
            median_ns: histogram.value_at_quantile(0.5),
            p99_ns: histogram.value_at_quantile(0.99),
            min_ns,
        })
    }

    /// Makes calls until a whole round of them has had no page built.
    ///
    /// # Errors
    /// That of the first call that fails, or of the store.
    pub fn settle(
        self,
        graph: &Graph,
        mut call: impl FnMut(usize) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        let mut number = 0;
        for _ in 0..ROUNDS_MAX {
            let built = graph.image_statistics().built;
            let (begun, last) = (Instant::now(), number + self.calls * ROUND_CALLS);
            let least = number + ROUND_CALLS_MIN;
            let time = |number| {
                if number < least {
                    4 * self.time
                } else {
                    self.time
                }
            };
            while number < last && begun.elapsed() <= time(number) {
                call(number)?;
                number += 1;
            }
            graph.build_images()?;
            if graph.image_statistics().built == built {
                break;
            }
        }
        Ok(())
    }

    /// How many times as long the second of two kinds of calls takes as the first: the median of many comparisons.
    ///
    /// `call` gets the kind, 0 or 1, and the number of the call. The kinds take turns call by call, each first as often as
    /// second, so that they find the same caches and a machine as busy.
    ///
    /// # Errors
    /// That of the first call that fails.
    pub fn ratio(
        self,
        mut call: impl FnMut(usize, usize) -> anyhow::Result<()>,
    ) -> anyhow::Result<f64> {
        let mut ratios = Vec::new();
        let begun = Instant::now();
        while ratios.len() < self.calls && (ratios.len() < CALLS_MIN || begun.elapsed() < self.time)
        {
            let mut product = 1.0;
            for (turn, kinds) in [[0, 1], [1, 0]].into_iter().enumerate() {
                let mut took = [0.0; 2];
                for kind in kinds {
                    let before = Instant::now();
                    call(kind, 2 * ratios.len() + turn)?;
                    took[kind] = before.elapsed().as_secs_f64();
                }
                product *= took[1] / took[0];
            }
            ratios.push(product.sqrt());
        }
        ratios.sort_by(f64::total_cmp);
        Ok(ratios[ratios.len() / 2])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_median_lies_between_the_shortest_and_the_longest_call() {
        let cap = Cap {
            calls: 30,
            time: Duration::from_secs(60),
        };
        let times = cap
            .time(|number| {
                std::hint::black_box((0..number * 1_000).map(std::hint::black_box).sum::<usize>());
                Ok(())
            })
            .expect("calls that do not fail");
        assert_eq!((times.calls, times.is_capped), (30, false));
        assert!(times.min_ns > 0 && times.min_ns <= times.median_ns + times.median_ns / 500);
        assert!(times.median_ns <= times.p99_ns);
    }
}
