//! The discrete Laplace mechanism (Canonne, Kamath and Steinke, 2020), with the exact sampler of the crate `prio`.

use prio::dp::Rational;
use prio::dp::distributions::DiscreteLaplace;
use rand::CryptoRng;
use rand::distr::Distribution as _;

use crate::{Cost, Refused};

/// Noise that hides a change of a given size at a given cost.
pub(crate) struct Noise {
    sampler: DiscreteLaplace,
    scale: f64,
}

impl Noise {
    /// The noise for one of `shares` measurements that divide ε equally. One unit changes all the measurement's values
    /// together by at most `sensitivity`.
    pub(crate) fn new(sensitivity: u128, cost: Cost, shares: u128) -> Result<Self, Refused> {
        let too_large =
            || Refused("the declared bounds are too large for this many aggregates".to_owned());
        let numerator = sensitivity
            .checked_mul(shares * 1_000_000)
            .ok_or_else(too_large)?;
        let scale =
            Rational::from_unsigned(numerator, cost.epsilon.into()).and_then(DiscreteLaplace::new);
        Ok(Self {
            sampler: scale.map_err(|error| Refused(error.to_string()))?,
            scale: numerator as f64 / cost.epsilon as f64,
        })
    }

    pub(crate) fn add(&self, value: i128, random: &mut impl CryptoRng) -> i128 {
        let noisy = self.sampler.sample(random) + value;
        let extreme = if noisy < 0.into() {
            i128::MIN
        } else {
            i128::MAX
        };
        i128::try_from(noisy).unwrap_or(extreme)
    }

    /// A number that the noise reaches or exceeds with at most a probability. P(noise ≥ t) is pᵗ / (1 + p), where p is
    /// exp(−1 / scale).
    pub(crate) fn upper_tail(&self, probability: f64) -> i128 {
        let p = (-1.0 / self.scale).exp();
        let exact = -self.scale * (probability * (1.0 + p)).ln();
        // The factor covers the rounding of floats.
        ((exact * (1.0 + 1e-9)).ceil() as i128).max(1)
    }

    /// The half width of the interval outside of which the noise falls with at most a probability.
    pub(crate) fn margin(&self, probability: f64) -> i128 {
        self.upper_tail(probability / 2.0) - 1
    }
}
