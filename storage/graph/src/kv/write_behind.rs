//! Writing a large batch on another thread, while the writer goes on to its next commit.
//!
//! Putting rows into the write buffers is a third of a large commit, which the log has made durable before. So a write
//! returns once its batch is *pending*, and reads take its rows from there. The next write waits for it. If it cannot be written it
//! stays pending: reads go on, and each write or flush tries it first, and fails with it. RocksDB takes writes again once it has room.

use std::sync::Arc;
use std::sync::mpsc::{Sender, channel};
use std::thread::JoinHandle;

use arc_swap::ArcSwapOption;
use parking_lot::Mutex;

use super::WriteBatch;
use super::sorted_batch::SortedBatch;
use crate::background;

/// Fewer steps are not worth waking a thread.
const STEPS_MIN: usize = 256;

/// Writes a batch atomically.
type Write<E> = Box<dyn Fn(&WriteBatch) -> Result<(), E> + Send + Sync>;

/// See the module.
pub(super) struct WriteBehind<E> {
    shared: Arc<Shared<E>>,
    /// Started for the first large batch. Locked by whoever writes.
    thread: Mutex<Option<Thread>>,
}

/// The thread that writes pending batches, until its sender is dropped.
///
/// It stays: RocksDB draws the heights in its skip lists from numbers that begin anew with each thread. With a thread for each
/// batch all would get the same heights, and writes slow down as the buffers fill.
struct Thread {
    wake: Sender<()>,
    handle: JoinHandle<()>,
}

struct Shared<E> {
    write: Write<E>,
    pending: ArcSwapOption<SortedBatch>,
    /// Held by whoever writes the pending batch.
    writing: Mutex<()>,
}

impl<E: 'static> WriteBehind<E> {
    /// In front of what writes a batch atomically.
    pub fn new(write: impl Fn(&WriteBatch) -> Result<(), E> + Send + Sync + 'static) -> Self {
        Self {
            shared: Arc::new(Shared {
                write: Box::new(write),
                pending: ArcSwapOption::empty(),
                writing: Mutex::new(()),
            }),
            thread: Mutex::new(None),
        }
    }

    /// Writes a batch, or makes it the pending one.
    pub fn write(&self, batch: WriteBatch) -> Result<(), E> {
        let sorted = SortedBatch::new(batch);
        let mut thread = self.thread.lock();
        self.finish()?;
        let sorted = match sorted {
            Ok(sorted) if sorted.batch().len() >= STEPS_MIN => sorted,
            Ok(sorted) => return (self.shared.write)(sorted.batch()),
            Err(batch) => return (self.shared.write)(&batch),
        };
        self.shared.pending.store(Some(Arc::new(sorted)));
        if thread.is_none() {
            *thread = self.start();
        }
        match thread.as_ref().map(|thread| thread.wake.send(())) {
            Some(Ok(())) => Ok(()),
            _ => self.finish(),
        }
    }

    /// None if the system starts no more threads.
    fn start(&self) -> Option<Thread> {
        let ((wake, woken), shared) = (channel(), Arc::clone(&self.shared));
        // Whoever writes next tries again, and hears of a failure.
        let work = move || woken.iter().for_each(|()| drop(shared.finish()));
        let handle = background::start("store-writer", work).ok()?;
        Some(Thread { wake, handle })
    }

    /// Waits until all is written.
    pub fn finish(&self) -> Result<(), E> {
        self.shared.finish()
    }

    /// The batch that the store may not have yet.
    pub fn pending(&self) -> Option<Arc<SortedBatch>> {
        self.shared.pending.load_full()
    }

    /// A view of the store, and the batch that it may lack. The view has nothing that is later than this batch.
    pub fn beside<T>(&self, view: impl Fn() -> T) -> (T, Option<Arc<SortedBatch>>) {
        loop {
            let Some(batch) = self.pending() else {
                return (view(), None);
            };
            let viewed = view();
            if self
                .pending()
                .is_some_and(|still| Arc::ptr_eq(&still, &batch))
            {
                return (viewed, Some(batch));
            }
        }
    }
}

impl<E> Shared<E> {
    /// Writes the pending batch, or waits for whoever has begun to.
    fn finish(&self) -> Result<(), E> {
        let _writing = self.writing.lock();
        if let Some(sorted) = self.pending.load_full() {
            (self.write)(sorted.batch())?;
            self.pending.store(None);
        }
        Ok(())
    }
}

impl<E> Drop for WriteBehind<E> {
    /// The thread holds the store, which the caller may open again at once.
    fn drop(&mut self) {
        if let Some(Thread { wake, handle }) = self.thread.get_mut().take() {
            drop(wake);
            drop(handle.join());
        }
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::sync::mpsc::Receiver;

    use super::*;
    use crate::kv::Family;

    type Outcome = Result<(), &'static str>;

    /// In front of a store whose writes end when and as they are told to, and then tell how many steps they had.
    fn held_up() -> (WriteBehind<&'static str>, Sender<Outcome>, Receiver<usize>) {
        let ((end, outcomes), (tell, written)) = (channel(), channel());
        let outcomes: Mutex<Receiver<Outcome>> = Mutex::new(outcomes);
        let behind = WriteBehind::new(move |batch| {
            let outcome = outcomes.lock().recv().unwrap();
            tell.send(batch.len()).unwrap();
            outcome
        });
        (behind, end, written)
    }

    fn batch(steps: u16) -> WriteBatch {
        let mut batch = WriteBatch::new();
        (0..steps).for_each(|step| batch.put(Family::Element, &step.to_be_bytes(), b"row"));
        batch
    }

    fn steps(pending: Option<Arc<SortedBatch>>) -> Option<usize> {
        pending.map(|sorted| sorted.batch().len())
    }

    #[test]
    fn a_batch_that_fails_stays_for_readers_and_stops_writers_until_it_is_written() {
        let (behind, end, written) = held_up();
        (0..4).for_each(|_| end.send(Err("full")).unwrap());
        assert_eq!(behind.write(batch(300)), Ok(()));
        assert_eq!(written.recv(), Ok(300));
        assert_eq!(behind.finish(), Err("full"));
        assert_eq!(behind.write(batch(1)), Err("full"));
        assert_eq!(behind.write(batch(301)), Err("full"));
        assert_eq!(steps(behind.pending()), Some(300));
        (0..2).for_each(|_| end.send(Ok(())).unwrap());
        assert_eq!(behind.write(batch(2)), Ok(()));
        assert_eq!(steps(behind.pending()), None);
        let tried = Vec::from_iter(written.try_iter());
        assert_eq!(tried, [300, 300, 300, 300, 2]);
    }

    #[test]
    fn batches_are_written_once_in_order_and_before_the_end() {
        let (behind, end, written) = held_up();
        for steps in [300, 301, 2, 302] {
            end.send(Ok(())).unwrap();
            assert_eq!(behind.write(batch(steps)), Ok(()));
        }
        drop(behind);
        assert_eq!(written.try_iter().collect::<Vec<_>>(), [300, 301, 2, 302]);
    }

    #[test]
    fn small_batches_and_those_with_ranges_are_written_at_once() {
        let mut with_range = batch(300);
        with_range.delete_range(Family::Index, b"a", b"b");
        for batch in [batch(255), with_range] {
            let (behind, end, _written) = held_up();
            end.send(Err("full")).unwrap();
            assert_eq!(behind.write(batch), Err("full"));
            assert_eq!(steps(behind.pending()), None);
        }
    }

    #[test]
    fn a_view_that_may_have_later_rows_is_made_again() {
        let (behind, end, _written) = held_up();
        behind.write(batch(300)).unwrap();
        let views = Cell::new(0);
        let (view, pending) = behind.beside(|| {
            if views.replace(views.get() + 1) == 0 {
                end.send(Ok(())).unwrap();
                behind.write(batch(301)).unwrap();
            }
            views.get()
        });
        end.send(Ok(())).unwrap();
        assert_eq!((view, steps(pending)), (2, Some(301)));
    }
}
