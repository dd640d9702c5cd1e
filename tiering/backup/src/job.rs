//! The progress, the pace and the threads of long work.

use std::num::NonZeroU64;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use retrograph_engine::CancelToken;
use retrograph_server::JobCounter;

use crate::error::{BackupError, Result};

/// How many objects are transferred at once. Each takes a few times the size of a chunk in memory.
const WORKERS: usize = 4;
/// How soon a job that waits notices that it was cancelled.
pub(crate) const POLL: Duration = Duration::from_millis(50);

/// One backup, restore or verification. Another thread can watch its progress and cancel it.
#[derive(Debug, Default)]
pub struct Job {
    cancel: CancelToken,
    bytes_per_second: Option<NonZeroU64>,
    /// When the transfers so far would have ended at that rate.
    busy_until: Mutex<Option<Instant>>,
    counter: JobCounter,
}

impl Job {
    /// A job that ends when it is cancelled, and transfers no faster than a rate.
    #[must_use]
    pub fn new(cancel: CancelToken, bytes_per_second: Option<NonZeroU64>) -> Self {
        Self {
            cancel,
            bytes_per_second,
            ..Self::default()
        }
    }

    /// Has the job count its progress where the registry of jobs reads it.
    pub(crate) fn counted_by(self, counter: JobCounter) -> Self {
        Self { counter, ..self }
    }

    /// The bytes of files that it has handled, and those that it knows of so far.
    #[must_use]
    pub fn progress(&self) -> (u64, u64) {
        self.counter.get()
    }

    pub(crate) fn cancel(&self) {
        self.cancel.cancel();
    }

    pub(crate) fn expect(&self, bytes: u64) {
        self.counter.expect(bytes);
    }

    pub(crate) fn advance(&self, bytes: u64) {
        self.counter.advance(bytes);
    }

    pub(crate) fn check(&self) -> Result<()> {
        match self.cancel.is_cancelled() {
            true => Err(BackupError::Cancelled),
            false => Ok(()),
        }
    }

    /// Waits until so many bytes may be transferred.
    pub(crate) fn pace(&self, bytes: u64) -> Result<()> {
        let Some(rate) = self.bytes_per_second else {
            return self.check();
        };
        let end = {
            let mut busy_until = self.busy_until.lock();
            let start = busy_until.unwrap_or_else(Instant::now).max(Instant::now());
            *busy_until.insert(start + Duration::from_secs_f64(bytes as f64 / rate.get() as f64))
        };
        while let Some(left) = end.checked_duration_since(Instant::now()) {
            self.check()?;
            thread::sleep(left.min(POLL));
        }
        self.check()
    }
}

/// Maps items on a few threads that give way to queries. The results keep their order, and the first error ends the work.
pub(crate) fn in_parallel<I: Sync, T: Send>(
    items: &[I],
    work: impl Fn(&I) -> Result<T> + Sync,
) -> Result<Vec<T>> {
    let (next, results) = (
        AtomicUsize::new(0),
        Mutex::new(Vec::with_capacity(items.len())),
    );
    let take_items = || {
        loop {
            let at = next.fetch_add(1, Ordering::Relaxed);
            let Some(result) = items.get(at).map(&work) else {
                return;
            };
            if result.is_err() {
                next.store(items.len(), Ordering::Relaxed);
            }
            results.lock().push((at, result));
        }
    };
    thread::scope(|scope| {
        for _ in 0..WORKERS.min(items.len()) {
            // If the system starts no thread, this one does the work below.
            let _ = thread::Builder::new()
                .name("retrograph-backup".to_owned())
                .spawn_scoped(scope, || {
                    lower_priority();
                    take_items();
                });
        }
    });
    take_items();
    let mut results = results.into_inner();
    results.sort_unstable_by_key(|(at, _)| *at);
    results.into_iter().map(|(_, result)| result).collect()
}

/// On Linux the priority belongs to the calling thread alone. The work is the same if it cannot be set.
fn lower_priority() {
    #[cfg(target_os = "linux")]
    let _ = rustix::process::setpriority_process(None, 10);
}
