//! Writing batches on another thread, several as one, while the writer goes on to its next commit.
//!
//! Putting rows into the write buffers is a third of a commit, which the log has made durable before. So a write
//! returns once its batch is *pending*, and reads take its rows from there. What cannot be written
//! stays pending: reads go on, and each write or flush tries it first, and fails with it. RocksDB takes writes again once it has room.

use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use parking_lot::{Mutex, RwLock};

use super::WriteBatch;
use super::sorted_batch::{SortedBatch, merge};
use crate::background;

/// Fewer steps wait for more, but no longer than this. A store gets no thread before it has written as many.
const STEPS_MIN: usize = 256;
const DELAY_MAX: Duration = Duration::from_millis(5);

/// Large batches that nobody reads wait so long for more. The more rows are sorted together, the nearer each is to the one before it
/// in its write buffer, and the sooner its place is found. That one was read is noticed with the next write.
const UNREAD_DELAY_MAX: Duration = Duration::from_millis(100);

/// A write waits while so many batches or bytes are pending: a read looks into each batch.
const BATCHES_MAX: usize = 64;
const BYTES_MAX: usize = 4 << 20;

/// Writes a batch atomically.
type Write<E> = Box<dyn Fn(&WriteBatch) -> Result<(), E> + Send + Sync>;

/// See the module.
pub(super) struct WriteBehind<E> {
    shared: Arc<Shared<E>>,
    /// Locked by whoever writes.
    writer: Mutex<Writer>,
}

#[derive(Default)]
struct Writer {
    thread: Option<Thread>,
    /// Those of all batches so far.
    steps: usize,
}

/// The thread that writes pending batches, until its sender is dropped.
///
/// It stays: RocksDB draws the heights in its skip lists from numbers that begin anew with each thread. With a thread for each
/// batch all would get the same heights, and writes slow down as the buffers fill.
struct Thread {
    wake: SyncSender<()>,
    handle: JoinHandle<()>,
}

struct Shared<E> {
    write: Write<E>,
    pending: RwLock<Pending>,
    /// Held by whoever writes pending batches.
    writing: Mutex<()>,
}

#[derive(Default)]
struct Pending {
    /// The oldest first.
    batches: Vec<Arc<SortedBatch>>,
    /// Whether the last attempt to write them failed.
    has_failed: bool,
}

impl Pending {
    fn sum(&self, of: impl Fn(&WriteBatch) -> usize) -> usize {
        self.batches.iter().map(|sorted| of(sorted.batch())).sum()
    }

    /// How long they wait for more.
    fn delay(&self) -> Duration {
        let (count, steps) = (self.batches.len(), self.sum(WriteBatch::len));
        // As many again have room while these are written.
        let may_grow = || count < BATCHES_MAX / 2 && self.sum(WriteBatch::size) < BYTES_MAX / 2;
        let are_read = || self.batches.iter().any(|batch| batch.was_read());
        if steps < STEPS_MIN {
            DELAY_MAX
        } else if steps >= count * STEPS_MIN && may_grow() && !are_read() {
            UNREAD_DELAY_MAX
        } else {
            Duration::ZERO
        }
    }

    fn takes_no_more(&self) -> bool {
        self.has_failed
            || self.batches.len() >= BATCHES_MAX
            || self.sum(WriteBatch::size) >= BYTES_MAX
    }
}

impl<E: 'static> WriteBehind<E> {
    /// In front of what writes a batch atomically.
    pub fn new(write: impl Fn(&WriteBatch) -> Result<(), E> + Send + Sync + 'static) -> Self {
        Self {
            shared: Arc::new(Shared {
                write: Box::new(write),
                pending: RwLock::default(),
                writing: Mutex::new(()),
            }),
            writer: Mutex::default(),
        }
    }

    /// Makes a batch pending, or writes it.
    pub fn write(&self, batch: WriteBatch) -> Result<(), E> {
        let (shared, mut writer) = (&self.shared, self.writer.lock());
        writer.steps = writer.steps.saturating_add(batch.len());
        if writer.thread.is_none() && writer.steps >= STEPS_MIN {
            writer.thread = self.start();
        }
        let (sorted, thread) = match (SortedBatch::new(batch), &writer.thread) {
            (Ok(sorted), Some(thread)) => (sorted, thread),
            (Ok(sorted), None) => return (shared.write)(sorted.batch()),
            (Err(batch), _) => return self.finish().and_then(|()| (shared.write)(&batch)),
        };
        if shared.pending.read().takes_no_more() {
            shared.write_if(Pending::takes_no_more)?;
        }
        let mut pending = shared.pending.write();
        pending.batches.push(Arc::new(sorted));
        if pending.batches.len() == 1 || pending.delay().is_zero() {
            drop(pending);
            // If it has been told already, once is enough.
            let _ = thread.wake.try_send(());
        }
        Ok(())
    }

    /// None if the system starts no more threads.
    fn start(&self) -> Option<Thread> {
        let ((wake, woken), shared) = (sync_channel(1), Arc::clone(&self.shared));
        let handle = background::start("store-writer", move || shared.work(&woken)).ok()?;
        Some(Thread { wake, handle })
    }

    /// Waits until all is written.
    pub fn finish(&self) -> Result<(), E> {
        self.shared.write_if(|_| true)
    }

    /// Looks at the batches that the store may not have yet, the oldest first. Meanwhile it has all earlier ones, and if there
    /// are any, no later one. Writers wait, so it has to be quick.
    pub fn with_pending<T>(&self, look: impl FnOnce(&[Arc<SortedBatch>]) -> T) -> T {
        look(&self.shared.pending.read().batches)
    }
}

impl<E> Shared<E> {
    fn work(&self, woken: &Receiver<()>) {
        // After a failure whoever writes next tries again, and hears of it.
        let has_work = |pending: &Pending| !pending.has_failed && !pending.batches.is_empty();
        for () in woken {
            while has_work(&self.pending.read()) {
                self.wait_for_more(woken);
                let _ = self.write_if(has_work);
            }
        }
    }

    /// Waits until the delay of the pending batches is over, or no more can come.
    fn wait_for_more(&self, woken: &Receiver<()>) {
        let begun = Instant::now();
        loop {
            let left = self.pending.read().delay().saturating_sub(begun.elapsed());
            if left.is_zero() || woken.recv_timeout(left) == Err(RecvTimeoutError::Disconnected) {
                return;
            }
        }
    }

    /// Waits for whoever is writing, and writes the pending batches if that is still needed.
    fn write_if(&self, is_needed: impl FnOnce(&Pending) -> bool) -> Result<(), E> {
        let _writing = self.writing.lock();
        let batches = match &*self.pending.read() {
            pending if !pending.batches.is_empty() && is_needed(pending) => pending.batches.clone(),
            _ => return Ok(()),
        };
        let written = (self.write)(&merge(&batches));
        let mut pending = self.pending.write();
        pending.has_failed = written.is_err();
        written.map(|()| drop(pending.batches.drain(..batches.len())))
    }
}

impl<E> Drop for WriteBehind<E> {
    /// The thread holds the store, which the caller may open again at once.
    fn drop(&mut self) {
        if let Some(Thread { wake, handle }) = self.writer.get_mut().thread.take() {
            drop(wake);
            drop(handle.join());
        }
    }
}

#[cfg(test)]
mod tests {
    use std::ops::Range;
    use std::sync::mpsc::{Sender, channel};

    use super::*;
    use crate::store::kv::Family;
    use crate::store::kv::sorted_batch::get;

    type Outcome = Result<(), &'static str>;

    /// In front of a store whose writes tell how many steps they have, and end when and as they are told to.
    fn held_up() -> (WriteBehind<&'static str>, Sender<Outcome>, Receiver<usize>) {
        let ((end, outcomes), (tell, begun)) = (channel(), channel());
        let outcomes: Mutex<Receiver<Outcome>> = Mutex::new(outcomes);
        let behind = WriteBehind::new(move |batch| {
            tell.send(batch.len()).unwrap();
            outcomes.lock().recv().unwrap()
        });
        (behind, end, begun)
    }

    fn batch(rows: Range<usize>) -> WriteBatch {
        let mut batch = WriteBatch::new();
        rows.for_each(|row| batch.put(Family::Element, &row.to_be_bytes(), b"row"));
        batch
    }

    fn pending<E: 'static>(behind: &WriteBehind<E>) -> Vec<usize> {
        behind.with_pending(|batches| batches.iter().map(|of| of.batch().len()).collect())
    }

    #[test]
    fn batches_that_fail_stay_for_readers_and_stop_writers_until_they_are_written() {
        let (behind, end, begun) = held_up();
        assert_eq!(behind.write(batch(0..300)), Ok(()));
        assert_eq!(begun.recv(), Ok(300));
        assert_eq!(behind.write(batch(300..301)), Ok(()));
        (0..4).for_each(|_| end.send(Err("full")).unwrap());
        assert_eq!(behind.finish(), Err("full"));
        assert_eq!(behind.write(batch(0..1)), Err("full"));
        assert_eq!(behind.write(batch(0..400)), Err("full"));
        assert_eq!(pending(&behind), [300, 1]);
        (0..2).for_each(|_| end.send(Ok(())).unwrap());
        assert_eq!(behind.write(batch(0..2)), Ok(()));
        // The last one is written although nothing follows it.
        assert_eq!(
            Vec::from_iter(begun.iter().take(5)),
            [301, 301, 301, 301, 2]
        );
    }

    #[test]
    fn batches_that_come_during_a_write_are_written_as_one_and_before_the_end() {
        let (behind, end, begun) = held_up();
        behind.write(batch(0..300)).unwrap();
        assert_eq!(begun.recv(), Ok(300));
        for rows in [0..2, 1..5, 9..10] {
            behind.write(batch(rows)).unwrap();
        }
        assert_eq!(pending(&behind), [300, 2, 4, 1]);
        (0..2).for_each(|_| end.send(Ok(())).unwrap());
        drop(behind);
        assert_eq!(Vec::from_iter(begun), [6]);
    }

    #[test]
    fn the_first_small_batches_and_those_with_ranges_are_written_at_once_and_in_their_turn() {
        let (behind, end, begun) = held_up();
        let mut with_range = batch(0..300);
        with_range.delete_range(Family::Index, b"a", b"b");
        let full = Err("full");
        for (batch, outcome) in [
            (batch(0..255), full),
            (batch(0..2), Ok(())),
            (with_range, full),
        ] {
            end.send(outcome).unwrap();
            assert_eq!(behind.write(batch), outcome);
        }
        assert!(pending(&behind).is_empty());
        assert_eq!(Vec::from_iter(begun.try_iter()), [255, 2, 301]);
    }

    #[test]
    fn large_batches_wait_for_more_until_they_are_many_or_read() {
        let sorted = |rows| Arc::new(SortedBatch::new(batch(0..rows)).ok().unwrap());
        let of = |count: usize, rows: usize| Pending {
            batches: vec![sorted(rows); count],
            has_failed: false,
        };
        let half = (BYTES_MAX / 2).div_ceil(batch(0..1).size());
        for (count, rows, delay) in [
            (3, 10, DELAY_MAX),
            (26, 10, Duration::ZERO),
            (BATCHES_MAX / 2 - 1, STEPS_MIN, UNREAD_DELAY_MAX),
            (BATCHES_MAX / 2, STEPS_MIN, Duration::ZERO),
            (1, half - 1, UNREAD_DELAY_MAX),
            (1, half, Duration::ZERO),
        ] {
            assert_eq!(of(count, rows).delay(), delay, "{count} of {rows}");
        }
        let read = of(2, STEPS_MIN);
        assert_eq!(get(&read.batches, Family::Index, b"absent"), None);
        assert_eq!(read.delay(), Duration::ZERO);
    }

    #[test]
    fn a_slow_store_holds_writers_back() {
        for (rows, most) in [(1, BATCHES_MAX), (BYTES_MAX / 30, 3)] {
            let behind = WriteBehind::new(|_| {
                std::thread::sleep(DELAY_MAX);
                Outcome::Ok(())
            });
            behind.write(batch(0..rows.max(STEPS_MIN))).unwrap();
            for batch in vec![batch(0..rows); 4 * most] {
                behind.write(batch).unwrap();
                assert!(pending(&behind).len() <= most);
            }
        }
    }
}
