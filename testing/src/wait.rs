//! Waiting for what another thread or process does.

use std::time::{Duration, Instant};

/// A correct program never takes this long, even on a busy machine.
const PATIENCE: Duration = Duration::from_secs(120);

/// Looks until something is found, and returns it.
///
/// # Panics
/// Nothing is found within two minutes. The message names `what` was expected.
#[track_caller]
pub fn eventually<T>(what: &str, mut look: impl FnMut() -> Option<T>) -> T {
    let begun = Instant::now();
    loop {
        if let Some(found) = look() {
            return found;
        }
        assert!(begun.elapsed() < PATIENCE, "never: {what}");
        std::thread::sleep(
            (begun.elapsed() / 4).clamp(Duration::from_millis(5), Duration::from_millis(50)),
        );
    }
}

/// Returns as soon as a condition holds.
///
/// # Panics
/// As [`eventually`].
#[track_caller]
pub fn until(what: &str, mut holds: impl FnMut() -> bool) {
    eventually(what, || holds().then_some(()));
}
