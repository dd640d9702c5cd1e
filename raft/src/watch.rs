//! A value that tasks wait for changes of.
//!
//! tokio's wakes those who wait in an order drawn by chance, which no seed can set. Here they wake in the order in which
//! they came, so that a [simulation](crate::simulate) can be run again.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use openraft::async_runtime::watch::{RecvError, SendError, Watch, WatchReceiver, WatchSender};
use parking_lot::{MappedRecursiveRwLockReadGuard, RecursiveRwLock, RecursiveRwLockReadGuard};
use tokio::sync::Notify;

/// The kind of channel, for openraft.
pub(crate) struct Watched;

struct Shared<T> {
    /// How often the value was changed, and the value.
    current: RecursiveRwLock<(u64, T)>,
    changed: Notify,
    senders: AtomicUsize,
    receivers: AtomicUsize,
}

impl<T> Shared<T> {
    fn borrow(&self) -> MappedRecursiveRwLockReadGuard<'_, T> {
        // Whoever holds one may ask for another.
        RecursiveRwLockReadGuard::map(self.current.read(), |(_, value)| value)
    }
}

/// The end that changes the value.
pub(crate) struct Sender<T>(Arc<Shared<T>>);

impl<T> Clone for Sender<T> {
    fn clone(&self) -> Self {
        self.0.senders.fetch_add(1, Ordering::Relaxed);
        Self(Arc::clone(&self.0))
    }
}

impl<T> Drop for Sender<T> {
    fn drop(&mut self) {
        if self.0.senders.fetch_sub(1, Ordering::AcqRel) == 1 {
            self.0.changed.notify_waiters();
        }
    }
}

/// The end that sees it.
pub(crate) struct Receiver<T> {
    shared: Arc<Shared<T>>,
    /// The last change that it has seen.
    seen: u64,
}

impl<T> Receiver<T> {
    fn new(shared: &Arc<Shared<T>>, seen: u64) -> Self {
        shared.receivers.fetch_add(1, Ordering::Relaxed);
        Self {
            shared: Arc::clone(shared),
            seen,
        }
    }
}

impl<T> Clone for Receiver<T> {
    fn clone(&self) -> Self {
        Self::new(&self.shared, self.seen)
    }
}

impl<T> Drop for Receiver<T> {
    fn drop(&mut self) {
        self.shared.receivers.fetch_sub(1, Ordering::Relaxed);
    }
}

impl Watch for Watched {
    type Sender<T: Send + Sync> = Sender<T>;
    type Receiver<T: Send + Sync> = Receiver<T>;
    type Ref<'a, T: Send + 'a> = MappedRecursiveRwLockReadGuard<'a, T>;

    fn channel<T: Send + Sync>(first: T) -> (Sender<T>, Receiver<T>) {
        let shared = Arc::new(Shared {
            current: RecursiveRwLock::new((0, first)),
            changed: Notify::new(),
            senders: AtomicUsize::new(1),
            receivers: AtomicUsize::new(0),
        });
        let receiver = Receiver::new(&shared, 0);
        (Sender(shared), receiver)
    }
}

impl<T: Send + Sync> WatchSender<Watched, T> for Sender<T> {
    fn send(&self, value: T) -> Result<(), SendError<T>> {
        if self.0.receivers.load(Ordering::Relaxed) == 0 {
            return Err(SendError(value));
        }
        self.send_if_modified(|current| {
            *current = value;
            true
        });
        Ok(())
    }

    fn send_if_modified<F: FnOnce(&mut T) -> bool>(&self, modify: F) -> bool {
        let mut current = self.0.current.write();
        let (version, value) = &mut *current;
        let is_modified = modify(value);
        *version += u64::from(is_modified);
        drop(current);
        if is_modified {
            self.0.changed.notify_waiters();
        }
        is_modified
    }

    fn borrow_watched(&self) -> MappedRecursiveRwLockReadGuard<'_, T> {
        self.0.borrow()
    }

    fn subscribe(&self) -> Receiver<T> {
        let (seen, _) = *self.0.current.read();
        Receiver::new(&self.0, seen)
    }
}

impl<T: Send + Sync> WatchReceiver<Watched, T> for Receiver<T> {
    async fn changed(&mut self) -> Result<(), RecvError> {
        loop {
            let changed = self.shared.changed.notified();
            let mut changed = std::pin::pin!(changed);
            // Before looking, so that no change is missed in between.
            changed.as_mut().enable();
            let (version, _) = *self.shared.current.read();
            if version != self.seen {
                self.seen = version;
                return Ok(());
            }
            if self.shared.senders.load(Ordering::Acquire) == 0 {
                return Err(RecvError(()));
            }
            changed.await;
        }
    }

    fn borrow_watched(&self) -> MappedRecursiveRwLockReadGuard<'_, T> {
        self.shared.borrow()
    }

    fn borrow_and_update(&mut self) -> MappedRecursiveRwLockReadGuard<'_, T> {
        let current = self.shared.current.read();
        self.seen = current.0;
        RecursiveRwLockReadGuard::map(current, |(_, value)| value)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn changes_are_seen_once_and_the_end_too() {
        let (sender, mut receiver) = Watched::channel(1);
        let waits = tokio::spawn(async move {
            let mut seen = Vec::new();
            while receiver.changed().await.is_ok() {
                seen.push(*receiver.borrow_and_update());
            }
            seen
        });
        for number in 2..5 {
            sender.send(number).expect("somebody listens");
            tokio::task::yield_now().await;
        }
        assert!(!sender.send_if_modified(|_| false));
        let late = sender.subscribe();
        assert_eq!(*late.borrow_watched(), 4);
        drop((sender, late));
        assert_eq!(waits.await.expect("it ends"), [2, 3, 4]);
    }

    #[tokio::test]
    async fn without_receivers_nothing_is_sent() {
        let (sender, receiver) = Watched::channel(1);
        drop(receiver);
        assert!(sender.send(2).is_err());
        assert_eq!(*sender.borrow_watched(), 1);
    }
}
