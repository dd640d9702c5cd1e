//! The pauses between the attempts of something that fails.

use std::time::Duration;

/// Pauses that begin at `first`, and double with each further failure until they reach `max`.
#[derive(Clone, Copy, Debug)]
pub struct Backoff {
    /// The pause after the first failure.
    pub first: Duration,
    /// The longest pause.
    pub max: Duration,
}

impl Backoff {
    /// The same pause after every failure.
    #[must_use]
    pub const fn constant(pause: Duration) -> Self {
        Self {
            first: pause,
            max: pause,
        }
    }

    /// The pause after so many failures in a row.
    #[must_use]
    pub fn pause(self, failures: u32) -> Duration {
        let factor = 2_u32.saturating_pow(failures.saturating_sub(1));
        self.first.saturating_mul(factor).min(self.max)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_double_up_to_the_longest() {
        let backoff = Backoff {
            first: Duration::from_secs(1),
            max: Duration::from_secs(5),
        };
        let pauses = [1, 2, 3, 4, u32::MAX].map(|failures| backoff.pause(failures).as_secs());
        assert_eq!(pauses, [1, 2, 4, 5, 5]);
    }
}
