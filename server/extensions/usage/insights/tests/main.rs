//! The forecasts, tested backwards: on each day of a history they get only the days before it.
//!
//! `cargo test -p retrograph-insights --test insights -- --nocapture` prints the figures of the manual.

#![allow(
    clippy::unwrap_used,
    clippy::print_stdout,
    reason = "a test fails by panicking, and this one reports figures"
)]

use std::path::Path;

use retrograph_insights::{Trend, days_until_spent};
use retrograph_testing::skip;

const HORIZON: u32 = 14;

/// The first day on which a forecast is possible.
const FIRST: usize = 14;

/// For each tenant of `tenant-demand`, the busiest hour of each whole day.
fn daily_peaks() -> Option<Vec<Vec<f64>>> {
    let data = std::env::var_os("DATA_DIR").map_or_else(
        || Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../../../shared/data"),
        Into::into,
    );
    let Ok(text) = std::fs::read_to_string(data.join("tenant-demand/demand.csv")) else {
        skip::note(
            "the backtest of forecasts",
            "there is no tenant-demand/demand.csv",
            "Set DATA_DIR to the folder that has it.",
        )
        .unwrap();
        return None;
    };
    let rows = Vec::from_iter(text.lines().skip(1).map(|line| {
        Vec::from_iter(
            line.split(',')
                .skip(1)
                .map(|cell| cell.parse::<f64>().unwrap()),
        )
    }));
    let peak = |day: &[Vec<f64>], tenant: usize| {
        day.chunks(12)
            .map(|hour| hour.iter().map(|row| row[tenant]).sum())
            .fold(0.0, f64::max)
    };
    Some(
        (0..rows[0].len())
            .map(|tenant| {
                rows.as_chunks::<288>()
                    .0
                    .iter()
                    .map(|day| peak(day, tenant))
                    .collect()
            })
            .collect(),
    )
}

fn median(values: &[f64]) -> f64 {
    let mut sorted = values.to_vec();
    sorted.sort_by(f64::total_cmp);
    sorted.get(sorted.len() / 2).copied().unwrap_or(0.0)
}

fn trend(past: &[f64]) -> Option<Trend> {
    Trend::of(&Vec::from_iter(past.iter().copied().map(Some)))
}

type Method = fn(&[f64], f64) -> bool;

const METHODS: [(&str, Method); 2] = [
    ("trend", |past, limit| {
        trend(past)
            .and_then(|trend| trend.days_until(limit, HORIZON))
            .is_some()
    }),
    ("same as last week", |past, limit| {
        past.iter().rev().take(7).any(|peak| *peak >= limit)
    }),
];

/// For how many days in a row before a breach there was a warning.
fn lead(breach: usize, warns: impl Fn(usize) -> bool) -> usize {
    (FIRST..breach)
        .rev()
        .take(HORIZON as usize)
        .take_while(|day| warns(*day))
        .count()
}

#[test]
fn on_real_demand_the_trend_gives_fewer_false_warnings_than_last_week() {
    let Some(tenants) = daily_peaks() else { return };
    let false_warnings = METHODS.map(|(name, warns)| {
        let (mut leads, mut warnings, mut wrong) = (Vec::new(), 0, 0);
        for (peaks, factor) in tenants.iter().flat_map(|peaks| [2.0, 4.0, 8.0].map(|factor| (peaks, factor))) {
            let limit = factor * median(&peaks[..FIRST]);
            // A breach is new after a week without one.
            let breaches = (FIRST + 1..peaks.len()).filter(|day| peaks[*day] >= limit && peaks[day - 7..*day].iter().all(|peak| *peak < limit));
            leads.extend(breaches.map(|breach| lead(breach, |day| warns(&peaks[..day], limit)) as f64));
            for day in (FIRST..peaks.len() - HORIZON as usize).filter(|day| warns(&peaks[..*day], limit)) {
                warnings += 1;
                wrong += usize::from(peaks[day..=day + HORIZON as usize].iter().all(|peak| *peak < limit));
            }
        }
        let flagged = Vec::from_iter(leads.iter().copied().filter(|lead| *lead > 0.0));
        println!("{name}: {} of {} new breaches flagged, median lead {} days; {wrong} of {warnings} daily warnings false", flagged.len(), leads.len(), median(&flagged));
        wrong
    });
    assert!(false_warnings[0] < false_warnings[1]);
}

/// The three histories are planted: growth and spending are made up, and only their noise is that of real tenants.
#[test]
fn three_planted_breaches_are_flagged_a_week_early() {
    let Some(tenants) = daily_peaks() else { return };
    let noise = |tenant: usize| {
        Vec::from_iter(
            tenants[tenant]
                .iter()
                .map(|peak| (peak / median(&tenants[tenant])).min(2.0)),
        )
    };
    let sums = |values: &[f64]| {
        Vec::from_iter(values.iter().scan(0.0, |sum, value| {
            Some(*sum + value).inspect(|next| *sum = *next)
        }))
    };
    let first_reaching =
        |values: &[f64], limit| values.iter().position(|value| *value >= limit).unwrap();

    let quota = Vec::from_iter(
        (0..)
            .zip(noise(0))
            .map(|(day, noise)| 10.0 * noise + 2.0 * f64::from(day)),
    );
    let (disk, budget) = (sums(&noise(1)), sums(&noise(2)));
    let (disk_size, epsilon) = (disk[45], budget[45]);
    let runs_out = |days: Option<f64>| days.is_some_and(|days| days <= f64::from(HORIZON));
    let leads = [
        (
            "quota",
            lead(first_reaching(&quota, 100.0), |day| {
                METHODS[0].1(&quota[..day], 100.0)
            }),
        ),
        (
            "disk",
            lead(45, |day| {
                runs_out(trend(&disk[..day]).map(|trend| (disk_size - disk[day - 1]) / trend.slope))
            }),
        ),
        (
            "privacy budget",
            lead(45, |day| {
                runs_out(days_until_spent(
                    epsilon - budget[day - 1],
                    budget[day - 1] - budget[day - 8],
                    7.0,
                ))
            }),
        ),
    ];
    println!(
        "days of warning: {leads:?}; by last week: {}",
        lead(first_reaching(&quota, 100.0), |day| METHODS[1].1(
            &quota[..day],
            100.0
        ))
    );
    assert!(leads.iter().all(|(_, lead)| *lead >= 7), "{leads:?}");
}
