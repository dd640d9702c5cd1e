//! The clock of a member of a cluster. Commits have the times of their leader, and its successors go on behind them, so a
//! clock that is set wrong must not show in them.
//!
//! It follows the machine's clock while that goes evenly. When that jumps, it goes on by how long things take, until
//! the clocks of the other members say which is right.

use std::time::Instant;

use parking_lot::Mutex;
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::ids::SystemTime;

/// See the module. Clocks are compared by what each says of when this one was made.
pub struct MemberClock {
    machine: Box<dyn Clock>,
    elapsed: Box<dyn Fn() -> i64 + Send + Sync>,
    course: Mutex<Course>,
}

/// How the clock goes since the last comparison.
#[derive(Clone, Copy)]
struct Course {
    /// When it was made, by itself.
    start: i64,
    /// By how much the machine's clock is ahead of it.
    machine_ahead: i64,
}

impl std::fmt::Debug for MemberClock {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("MemberClock").finish_non_exhaustive()
    }
}

impl Default for MemberClock {
    fn default() -> Self {
        let begun = Instant::now();
        let elapsed = move || i64::try_from(begun.elapsed().as_micros()).unwrap_or(i64::MAX);
        Self::new(Box::new(MachineClock), Box::new(elapsed))
    }
}

impl Clock for MemberClock {
    fn now(&self) -> SystemTime {
        let course = *self.course.lock();
        let by_machine = self.machine.now().0 - course.machine_ahead;
        let even = course.start + (self.elapsed)();
        SystemTime(match (by_machine - even).abs() <= Self::OFFSET_MAX {
            true => by_machine,
            false => even,
        })
    }
}

impl MemberClock {
    /// By how much clocks may differ that agree, in microseconds.
    pub const OFFSET_MAX: i64 = 500_000;

    fn new(machine: Box<dyn Clock>, elapsed: Box<dyn Fn() -> i64 + Send + Sync>) -> Self {
        let course = Course {
            start: machine.now().0 - elapsed(),
            machine_ahead: 0,
        };
        Self {
            machine,
            elapsed,
            course: Mutex::new(course),
        }
    }

    /// When it was made, by a clock that shows a time now.
    #[must_use]
    pub fn start_by(&self, now: i64) -> i64 {
        now - (self.elapsed)()
    }

    /// When it was made, by the clock of the machine.
    #[must_use]
    pub fn start_by_machine(&self) -> i64 {
        self.start_by(self.machine.now().0)
    }

    /// Goes on as most clocks do, given when it was made by those of the other members. Without a majority it goes on as
    /// before. False if most of the others agree with each other, and not with the machine's clock.
    pub fn compare(&self, others: &[i64]) -> bool {
        let machine = self.start_by_machine();
        let is_most = |start: i64| {
            let clocks = others.iter().chain([&machine]);
            let near = clocks.filter(|clock| (*clock - start).abs() <= Self::OFFSET_MAX);
            2 * near.count() > others.len() + 1
        };
        let own = self.start_by(self.now().0);
        let most = others.iter().copied().find(|other| is_most(*other));
        let is_right = is_most(machine);
        let start = match most {
            _ if is_right => machine,
            Some(most) if (most - own).abs() > Self::OFFSET_MAX => most,
            _ => own,
        };
        *self.course.lock() = Course {
            start,
            machine_ahead: machine - start,
        };
        is_right || most.is_none()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use retrograph_graph::clock::ManualClock;

    use super::*;

    const SECOND: i64 = 1_000_000;
    const START: i64 = 1_000 * SECOND;

    /// The machine's clock, how long it has run, and the clock of the member.
    fn clock() -> (Arc<ManualClock>, Arc<ManualClock>, MemberClock) {
        struct Shared(Arc<ManualClock>);
        impl Clock for Shared {
            fn now(&self) -> SystemTime {
                self.0.now()
            }
        }
        let machine = Arc::new(ManualClock::new(SystemTime(START)));
        let elapsed = Arc::new(ManualClock::default());
        let read = Arc::clone(&elapsed);
        let clock = MemberClock::new(
            Box::new(Shared(Arc::clone(&machine))),
            Box::new(move || read.now().0),
        );
        (machine, elapsed, clock)
    }

    #[test]
    fn a_jump_does_not_show_until_others_confirm_it() {
        for jump in [20 * SECOND, -20 * SECOND] {
            let (machine, elapsed, clock) = clock();
            let pass = |seconds: i64| {
                machine.advance(seconds * SECOND);
                elapsed.advance(seconds * SECOND);
            };
            pass(3);
            assert_eq!(clock.now().0, 1_003 * SECOND);
            machine.advance(jump);
            assert_eq!(clock.now().0, 1_003 * SECOND);
            pass(1);
            assert!(!clock.compare(&[START + 1_000, START - 1_000]));
            pass(1);
            assert_eq!(clock.now().0, 1_005 * SECOND);
            machine.advance(-jump);
            assert_eq!(clock.now().0, 1_005 * SECOND);
            assert!(clock.compare(&[START + 1_000, START - 1_000]));
            pass(1);
            assert_eq!(clock.now().0, 1_006 * SECOND);

            // As after a machine was asleep: the others show what the machine does.
            machine.advance(jump);
            assert!(clock.compare(&[START + jump + 1_000, START + jump]));
            assert_eq!(clock.now().0, 1_006 * SECOND + jump);
        }
    }

    #[test]
    fn without_a_majority_it_goes_on_as_before() {
        let (machine, elapsed, clock) = clock();
        machine.advance(20 * SECOND);
        for others in [&[START][..], &[START, START + 90 * SECOND]] {
            assert!(clock.compare(others));
            assert_eq!(clock.now().0, 1_000 * SECOND);
        }
        machine.advance(SECOND);
        elapsed.advance(SECOND);
        assert_eq!(clock.now().0, 1_001 * SECOND);
        // With nobody beside it the machine's clock is right.
        assert!(clock.compare(&[]));
        assert_eq!(clock.now().0, 1_021 * SECOND);
    }

    #[test]
    fn one_that_was_wrong_from_the_beginning_follows_the_others() {
        let (machine, elapsed, clock) = clock();
        assert!(!clock.compare(&[970 * SECOND, 970 * SECOND + 5]));
        assert_eq!(clock.now().0, 970 * SECOND);
        machine.advance(SECOND);
        elapsed.advance(SECOND);
        assert_eq!(clock.now().0, 971 * SECOND);
        // What was heard before still holds.
        assert!(!clock.compare(&[970 * SECOND, 970 * SECOND + 5]));
        assert_eq!(clock.now().0, 971 * SECOND);
    }
}
