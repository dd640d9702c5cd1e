//! Waiting for what another thread or process does.

use std::time::{Duration, Instant};

/// A correct program never takes this long, even on a busy machine.
const PATIENCE: Duration = Duration::from_secs(60);

/// Returns as soon as a condition holds.
///
/// # Panics
/// The condition does not hold within a minute. The message names `what` was expected.
#[track_caller]
pub fn until(what: &str, mut holds: impl FnMut() -> bool) {
    let begun = Instant::now();
    while !holds() {
        assert!(begun.elapsed() < PATIENCE, "waited in vain until {what}");
        std::thread::sleep(Duration::from_millis(10));
    }
}
