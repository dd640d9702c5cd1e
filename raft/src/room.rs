//! Room for entries on their way: how much may wait to be durable and applied.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::{Condvar, Mutex};
use retrograph_graph::IsOver;
use retrograph_graph::replicate::Room;

/// How often whoever waits for room looks whether it still wants to.
const LOOK_EVERY: Duration = Duration::from_millis(50);

/// The bytes of entries on their way, and how many there may be.
pub(crate) struct Queue {
    bytes_max: usize,
    bytes: Mutex<usize>,
    has_room: Condvar,
}

/// There was no room for as long as it was waited for.
#[derive(Debug)]
pub(crate) struct Full {
    pub(crate) queued_bytes: usize,
    pub(crate) queued_bytes_max: usize,
}

/// Room that was kept, until this is dropped.
struct Reservation {
    queue: Arc<Queue>,
    bytes: usize,
}

impl Drop for Reservation {
    fn drop(&mut self) {
        *self.queue.bytes.lock() -= self.bytes;
        self.queue.has_room.notify_all();
    }
}

impl Queue {
    pub(crate) fn new(bytes_max: usize) -> Arc<Self> {
        Arc::new(Queue {
            bytes_max,
            bytes: Mutex::default(),
            has_room: Condvar::new(),
        })
    }

    /// Keeps room for so many bytes. Waits for it until it is over, or `check` says why nothing is taken;
    /// `hurry` is called before each wait.
    pub(crate) fn reserve<E: From<Full>>(
        self: &Arc<Self>,
        bytes: usize,
        is_over: IsOver<'_>,
        check: impl Fn() -> Result<(), E>,
        hurry: impl Fn(),
    ) -> Result<Room, E> {
        let mut queued_bytes = self.bytes.lock();
        loop {
            check()?;
            // One is always taken, so that nothing is too large for the queue alone.
            if *queued_bytes == 0 || *queued_bytes + bytes <= self.bytes_max {
                break;
            }
            if is_over() {
                return Err(E::from(Full {
                    queued_bytes: *queued_bytes,
                    queued_bytes_max: self.bytes_max,
                }));
            }
            hurry();
            self.has_room.wait_for(&mut queued_bytes, LOOK_EVERY);
        }
        *queued_bytes += bytes;
        drop(queued_bytes);
        let queue = Arc::clone(self);
        Ok(Box::new(Reservation { queue, bytes }))
    }

    /// Takes all room, so that whoever wants some waits until the answer is dropped. Returns when those who had room are done,
    /// or after `patience`.
    pub(crate) fn take_all(self: &Arc<Self>, patience: Duration) -> Room {
        let (queue, bytes) = (Arc::clone(self), self.bytes_max + 1);
        let mut queued_bytes = self.bytes.lock();
        *queued_bytes += bytes;
        self.has_room
            .wait_while_for(&mut queued_bytes, |queued| *queued > bytes, patience);
        Box::new(Reservation { queue, bytes })
    }

    /// Has those who wait look again whether anything is taken.
    pub(crate) fn wake_all(&self) {
        self.has_room.notify_all();
    }
}
