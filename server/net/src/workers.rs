//! Who may run queries at the same time.
//!
//! Connections keep their worker for a while after a query, for the next one comes soon as a rule. Where workers are
//! scarce, whoever needs one asks the idle for theirs and waits a moment: more connections than workers can take
//! turns.

use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use tokio::sync::Notify;
use tokio::time::{Instant, Sleep, timeout_at};

use crate::timer;

/// A worker's stack: queries may be nested deeply.
pub const STACK_BYTES: usize = 8 << 20;

/// How long it is waited for a permit.
pub const WAIT: Duration = Duration::from_secs(3);

/// The workers of a server, whatever the protocol they work for.
pub struct Workers {
    busy: AtomicUsize,
    max: usize,
    /// Tells those that wait of a permit.
    freed: Notify,
    /// Tells the idle that somebody waits.
    wanted: Notify,
}

impl Workers {
    /// So many at the same time.
    pub fn new(max: usize) -> Arc<Self> {
        Arc::new(Self {
            busy: AtomicUsize::new(0),
            max,
            freed: Notify::new(),
            wanted: Notify::new(),
        })
    }

    /// A permit for one more, if there is one.
    pub fn permit(self: &Arc<Self>) -> Option<WorkerPermit> {
        let one_more = |busy| (busy < self.max).then_some(busy + 1);
        let taken = self
            .busy
            .try_update(Ordering::AcqRel, Ordering::Relaxed, one_more);
        taken.ok().map(|_| WorkerPermit(Arc::clone(self)))
    }

    /// A permit for one more; waits for it up to a moment, and asks the idle to make it.
    pub async fn permit_until(self: &Arc<Self>, until: Instant) -> Option<WorkerPermit> {
        loop {
            let mut freed = pin!(self.freed.notified());
            // From here on no permit that becomes free is missed.
            freed.as_mut().enable();
            if let Some(permit) = self.permit() {
                return Some(permit);
            }
            self.wanted.notify_one();
            if timeout_at(until, freed).await.is_err() {
                return self.permit();
            }
        }
    }

    /// Ends when somebody waits for a permit. While there are plenty, that is listened for only a moment after
    /// `idle_since`.
    pub async fn wanted(&self, timer: Pin<&mut Sleep>, idle_since: Instant) {
        if self.busy.load(Ordering::Relaxed) < self.max - self.max / 4 {
            timer::until(timer, Some(idle_since + WAIT / 10)).await;
        }
        self.wanted.notified().await;
    }

    /// How many work, and how many there may be.
    pub fn count(&self) -> (usize, usize) {
        (self.busy.load(Ordering::Relaxed), self.max)
    }

    /// Whether any works.
    pub fn are_busy(&self) -> bool {
        self.busy.load(Ordering::Acquire) > 0
    }
}

/// One of the workers that there may be.
pub struct WorkerPermit(Arc<Workers>);

impl Drop for WorkerPermit {
    fn drop(&mut self) {
        self.0.busy.fetch_sub(1, Ordering::AcqRel);
        self.0.freed.notify_one();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn wanted(workers: &Workers) {
        let now = Instant::now();
        workers
            .wanted(pin!(tokio::time::sleep_until(now)), now)
            .await;
    }

    #[tokio::test]
    async fn the_idle_make_place_for_those_who_wait() {
        let workers = Workers::new(2);
        let (first, second) = (workers.permit(), workers.permit());
        assert!(first.is_some() && second.is_some() && workers.permit().is_none());
        let idle = {
            let workers = Arc::clone(&workers);
            tokio::spawn(async move {
                wanted(&workers).await;
                drop(first);
            })
        };
        let until = Instant::now() + Duration::from_secs(600);
        let third = workers.permit_until(until).await;
        idle.await.expect("no panic");
        assert!(third.is_some());
        assert_eq!(workers.count(), (2, 2));
        assert!(workers.permit_until(Instant::now()).await.is_none());
        drop((second, third));
        assert!(!workers.are_busy());
    }

    #[tokio::test]
    async fn so_do_those_who_were_idle_before_permits_were_scarce() {
        let workers = Workers::new(4);
        let (first, of_idle) = (workers.permit(), Arc::clone(&workers));
        tokio::spawn(async move {
            wanted(&of_idle).await;
            drop(first);
        });
        tokio::task::yield_now().await;
        let _others = [(); 3].map(|()| workers.permit().expect("there are four"));
        let until = Instant::now() + Duration::from_secs(60);
        assert!(workers.permit_until(until).await.is_some());
    }
}
