//! The demand of the tenants, and how fairly it was served.

use std::path::Path;

use anyhow::{Context as _, Result, ensure};
use rand::RngExt;

/// The requests of each tenant in each interval of a trace.
pub(super) struct Demand {
    pub(super) tenants: Vec<String>,
    rows: Vec<Vec<u32>>,
}

impl Demand {
    /// Reads a CSV file with a time and a column for each tenant. Intervals without requests are left out.
    pub(super) fn read(path: &Path) -> Result<Self> {
        let mut reader = csv::Reader::from_path(path)
            .with_context(|| format!("cannot read {}", path.display()))?;
        let tenants = reader
            .headers()?
            .iter()
            .skip(1)
            .map(str::to_lowercase)
            .collect();
        let mut rows = Vec::new();
        for record in reader.records() {
            rows.push(
                record?
                    .iter()
                    .skip(1)
                    .map(str::parse)
                    .collect::<Result<Vec<u32>, _>>()?,
            );
        }
        rows.retain(|row| row.iter().any(|requests| *requests > 0));
        ensure!(!rows.is_empty(), "{} has no requests", path.display());
        Ok(Self { tenants, rows })
    }

    /// Draws a tenant by the shares of the interval that lies at a fraction of the trace.
    pub(super) fn draw(&self, fraction: f64, rng: &mut impl RngExt) -> usize {
        let row =
            &self.rows[((fraction * self.rows.len() as f64) as usize).min(self.rows.len() - 1)];
        let mut left = rng.random_range(0..row.iter().sum::<u32>());
        let is_drawn = |requests: &u32| {
            left.checked_sub(*requests)
                .map(|rest| left = rest)
                .is_none()
        };
        row.iter().position(is_drawn).unwrap_or_default()
    }
}

/// The Gini coefficient of served ÷ min(demand, entitled), from the demand and the service of each tenant. The entitlement
/// is the max-min fair share of all that was served.
pub(super) fn gini(mut tenants: Vec<(f64, f64)>) -> f64 {
    tenants.retain(|(demand, _)| *demand > 0.0);
    tenants.sort_by(|one, other| one.0.total_cmp(&other.0));
    let mut left: f64 = tenants.iter().map(|(_, served)| served).sum();
    let ratio = |(place, (demand, served)): (usize, &(f64, f64))| {
        let due = demand.min(left / (tenants.len() - place) as f64);
        left -= due;
        served / due
    };
    let ratios = Vec::from_iter(tenants.iter().enumerate().map(ratio));
    let differences: f64 = ratios
        .iter()
        .flat_map(|one| ratios.iter().map(move |other| (one - other).abs()))
        .sum();
    differences / (2.0 * ratios.len() as f64 * ratios.iter().sum::<f64>())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn max_min_shares_are_fair_and_proportional_ones_are_not() {
        assert_eq!(
            gini(vec![(10.0, 10.0), (100.0, 45.0), (0.0, 0.0), (890.0, 45.0)]),
            0.0
        );
        assert_eq!(gini(vec![(100.0, 0.0), (100.0, 100.0)]), 0.5);
        assert!(gini(vec![(10.0, 1.0), (100.0, 10.0), (890.0, 89.0)]) > 0.5);
    }
}
