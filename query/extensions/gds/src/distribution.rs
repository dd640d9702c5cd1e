//! The summaries of results that `stats`, `mutate` and `write` give.

use retrograph_graph::value::Value;

const PERCENTILES: [(&str, f64); 10] = [
    ("p1", 0.01),
    ("p5", 0.05),
    ("p10", 0.1),
    ("p25", 0.25),
    ("p50", 0.5),
    ("p75", 0.75),
    ("p90", 0.9),
    ("p95", 0.95),
    ("p99", 0.99),
    ("p999", 0.999),
];

/// The least, the greatest, the mean and the percentiles. `value` gives each but the mean its type.
fn summary(mut numbers: Vec<f64>, value: fn(f64) -> Value) -> Value {
    numbers.sort_unstable_by(f64::total_cmp);
    let at = |share: f64| {
        value(
            numbers
                .get(((numbers.len() as f64 * share).ceil() as usize).saturating_sub(1))
                .copied()
                .unwrap_or(0.0),
        )
    };
    let mean = Value::Float(
        numbers.iter().fold(0.0, |sum, number| sum + number) / numbers.len().max(1) as f64,
    );
    Value::map(
        PERCENTILES
            .into_iter()
            .chain([("min", 0.0), ("max", 1.0)])
            .map(|(name, share)| (name, at(share)))
            .chain([("mean", mean)]),
    )
}

pub(crate) fn of_scores(scores: Vec<f64>) -> Value {
    summary(scores, Value::Float)
}

pub(crate) fn of_sizes(sizes: impl IntoIterator<Item = usize>) -> Value {
    summary(
        sizes.into_iter().map(|size| size as f64).collect(),
        |size| Value::Int(size as i64),
    )
}
