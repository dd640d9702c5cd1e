//! What waits to be sent by the [outbox](super).
//!
//! Busy connections make statements faster than its one thread sends them. So whoever finds many waiting waits too, for as long
//! as sending gets on. While it fails or hangs nobody waits, so that reads go on until the outbox admits no more.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::{Condvar, Mutex};

/// Beyond so many bytes sending is behind. That is a few thousand statements.
const BEHIND_BYTES: usize = 4 << 20;

/// Something that waits.
pub(super) trait Queued {
    /// The memory that it takes.
    fn bytes(&self) -> usize;
}

/// Filled by many, and emptied by one in *rounds*.
pub(super) struct Queue<T> {
    state: Mutex<State<T>>,
    changed: Condvar,
    /// How often sending has got on.
    steps: AtomicU64,
    /// It hangs if it is waited for so long without a step.
    patience: Duration,
}

struct State<T> {
    items: Vec<T>,
    /// Of these, and of those of the round under way.
    bytes: usize,
    /// Of the latter alone.
    taken_bytes: usize,
    /// Whether the last round has left something.
    has_failed: bool,
    /// After how many steps sending was last found to hang.
    hung_at: Option<u64>,
    is_stopped: bool,
}

impl<T: Queued> Queue<T> {
    pub const fn new(patience: Duration) -> Self {
        Self {
            state: Mutex::new(State {
                items: Vec::new(),
                bytes: 0,
                taken_bytes: 0,
                has_failed: false,
                hung_at: None,
                is_stopped: false,
            }),
            changed: Condvar::new(),
            steps: AtomicU64::new(0),
            patience,
        }
    }

    fn steps(&self) -> u64 {
        self.steps.load(Ordering::Relaxed)
    }

    /// Whether those who bring more are to wait.
    fn is_behind(&self, state: &State<T>) -> bool {
        state.bytes > BEHIND_BYTES
            && !state.has_failed
            && !state.is_stopped
            && state.hung_at != Some(self.steps())
    }

    /// The bytes of all that is not sent yet.
    pub fn bytes(&self) -> usize {
        self.state.lock().bytes
    }

    /// Takes an item, once sending is not behind.
    pub fn push(&self, item: T) {
        let mut state = self.state.lock();
        while self.is_behind(&state) {
            let (steps, waits) = (self.steps(), |state: &mut State<T>| self.is_behind(state));
            self.changed
                .wait_while_for(&mut state, waits, self.patience);
            if self.is_behind(&state) && self.steps() == steps {
                state.hung_at = Some(steps);
                self.changed.notify_all();
            }
        }
        state.bytes += item.bytes();
        state.items.push(item);
        // One that others may still join does not wake the sender.
        if state.items.len() == 1 || self.is_behind(&state) {
            self.changed.notify_all();
        }
    }

    /// Begins a round with all that wait, after a pause in which others may join them; none once all are sent and no more come.
    pub fn begin_round(&self, pause: Duration) -> Option<Vec<T>> {
        let mut state = self.state.lock();
        self.changed.wait_while(&mut state, |state| {
            state.items.is_empty() && !state.is_stopped
        });
        let gathers = |state: &mut State<T>| !state.is_stopped && !self.is_behind(state);
        self.changed.wait_while_for(&mut state, gathers, pause);
        state.taken_bytes = state.bytes;
        Some(std::mem::take(&mut state.items)).filter(|taken| !taken.is_empty())
    }

    /// Notes that a round gets on, so that a long one is not taken to hang.
    pub fn note_step(&self) {
        self.steps.fetch_add(1, Ordering::Relaxed);
    }

    /// Ends a round, and keeps what it could not send for the next. Returns how many are lost because there is no next.
    pub fn end_round(&self, mut left: Vec<T>) -> usize {
        let state = &mut *self.state.lock();
        let lost = if state.is_stopped {
            left.drain(..).count()
        } else {
            0
        };
        self.note_step();
        state.has_failed = !left.is_empty();
        state.bytes -= state.taken_bytes;
        state.bytes += left.iter().map(T::bytes).sum::<usize>();
        state.items.splice(..0, left);
        self.changed.notify_all();
        lost
    }

    /// Waits until all are sent, for so long at most.
    pub fn drain(&self, time: Duration) {
        let mut state = self.state.lock();
        self.changed
            .wait_while_for(&mut state, |state| state.bytes > 0, time);
    }

    /// Says that no more come. What waits gets one round.
    pub fn stop(&self) {
        self.state.lock().is_stopped = true;
        self.changed.notify_all();
    }
}

#[cfg(test)]
mod tests {
    use std::thread;

    use super::*;

    const MIB: usize = 1 << 20;
    const HOUR: Duration = Duration::from_secs(3_600);

    /// Far more items of a MiB than make sending behind.
    const MANY: usize = 64;

    /// An item is its size.
    impl Queued for usize {
        fn bytes(&self) -> usize {
            *self
        }
    }

    /// Pushes so many items of a MiB.
    fn push(queue: &Queue<usize>, count: usize) {
        (0..count).for_each(|_| queue.push(MIB));
    }

    /// Has many threads push, while a sender takes its time. It gets all, a few at a time.
    fn send_beside_many(queue: &Queue<usize>) {
        let rounds = thread::scope(|scope| {
            let sender = scope.spawn(|| {
                let mut rounds = Vec::new();
                while let Some(taken) = queue.begin_round(HOUR) {
                    rounds.push(taken.len());
                    thread::sleep(Duration::from_millis(1));
                    queue.end_round(Vec::new());
                }
                rounds
            });
            let pushers = Vec::from_iter((0..2 * MANY).map(|_| scope.spawn(|| push(queue, 3))));
            for pusher in pushers {
                pusher.join().expect("it does not panic");
            }
            queue.stop();
            sender.join().expect("it does not panic")
        });
        assert_eq!(rounds.iter().sum::<usize>(), 6 * MANY);
        assert!(rounds.iter().all(|items| *items <= BEHIND_BYTES / MIB + 1));
    }

    #[test]
    fn nothing_is_lost_while_sending_gets_on() {
        send_beside_many(&Queue::new(HOUR));
    }

    #[test]
    fn nobody_waits_while_sending_fails_and_all_do_again_afterwards() {
        let queue = Queue::new(HOUR);
        queue.push(MIB);
        let left = queue.begin_round(Duration::ZERO).expect("one waits");
        assert_eq!(queue.end_round(left), 0);
        push(&queue, MANY);
        let taken = queue.begin_round(Duration::ZERO).expect("many wait");
        assert_eq!((taken.len(), queue.end_round(Vec::new())), (MANY + 1, 0));
        send_beside_many(&queue);
    }

    #[test]
    fn a_round_that_hangs_is_not_waited_for_until_it_gets_on() {
        let queue = Queue::new(Duration::from_millis(1));
        queue.push(MIB);
        assert!(queue.begin_round(Duration::ZERO).is_some());
        push(&queue, MANY);
        assert!(!queue.is_behind(&queue.state.lock()));
        queue.note_step();
        assert!(queue.is_behind(&queue.state.lock()));
        assert_eq!(
            (queue.end_round(Vec::new()), queue.bytes()),
            (0, MANY * MIB)
        );
    }

    #[test]
    fn what_the_last_round_leaves_is_lost() {
        let queue = Queue::new(HOUR);
        push(&queue, 2);
        queue.stop();
        let left = queue.begin_round(HOUR).expect("two wait");
        assert_eq!(queue.end_round(left), 2);
        assert!(queue.begin_round(HOUR).is_none());
    }
}
