//! The test by which two sets of times are compared.

/// The one-sided p-value of the Mann-Whitney U test that `candidate` tends to be greater than `baseline`. It uses the normal
/// approximation with corrections for ties and continuity, as SciPy's `mannwhitneyu(method="asymptotic")` does.
pub(crate) fn mann_whitney(candidate: &[u64], baseline: &[u64]) -> f64 {
    let tagged = |times: &[u64], is_candidate| {
        Vec::from_iter(times.iter().map(|time| (*time, is_candidate)))
    };
    let mut all = [tagged(candidate, true), tagged(baseline, false)].concat();
    all.sort_unstable();
    let (mut before, mut rank_sum, mut ties) = (0.0, 0.0, 0.0);
    for equal in all.chunk_by(|one, other| one.0 == other.0) {
        let (count, own) = (
            equal.len() as f64,
            equal
                .iter()
                .filter(|(_, is_candidate)| *is_candidate)
                .count() as f64,
        );
        rank_sum += own * (before + (count + 1.0) / 2.0);
        ties += count.powi(3) - count;
        before += count;
    }
    let (m, n) = (candidate.len() as f64, baseline.len() as f64);
    let u = rank_sum - m * (m + 1.0) / 2.0;
    let variance = m * n / 12.0 * (m + n + 1.0 - ties / ((m + n) * (m + n - 1.0)));
    match variance > 0.0 {
        true => 0.5 * libm::erfc((u - m * n / 2.0 - 0.5) / (2.0 * variance).sqrt()),
        false => 1.0,
    }
}

/// The median, or 0 of nothing.
pub(crate) fn median(times: &[u64]) -> f64 {
    let mut sorted = times.to_vec();
    sorted.sort_unstable();
    match sorted.len() {
        0 => 0.0,
        count => (sorted[(count - 1) / 2] as f64 + sorted[count / 2] as f64) / 2.0,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The expected values are those of SciPy. `make releases` compares measured times with it as well.
    #[test]
    fn p_values_are_those_of_scipy() {
        let cases: [(&[u64], &[u64], f64); 3] = [
            (
                &[19, 22, 16, 29, 24],
                &[20, 11, 17, 12],
                0.055673443266570206,
            ),
            (&[1, 2, 2, 3, 3, 3], &[2, 3, 3, 4, 5], 0.9499274539792197),
            (&[7, 7], &[7, 7, 7], 1.0),
        ];
        for (candidate, baseline, expected) in cases {
            assert!(
                (mann_whitney(candidate, baseline) - expected).abs() < 1e-12,
                "{candidate:?}"
            );
        }
        assert!((mann_whitney(&[], &[]) - 1.0).abs() < f64::EPSILON);
    }
}
