//! Ending a query from another thread.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::Thread;

use parking_lot::Mutex;

/// Stops a running query from another thread.
#[derive(Clone, Debug, Default)]
pub struct CancelToken(Arc<Signal>);

#[derive(Debug, Default)]
struct Signal {
    is_set: AtomicBool,
    /// Sleeps until it is set, or something else happens.
    sleeper: Mutex<Option<Thread>>,
    /// Those of a query within which this one runs.
    outer: Vec<CancelToken>,
}

/// While it is there, cancelling wakes the thread that asked for it.
pub struct Watch<'t>(&'t Signal);

impl Drop for Watch<'_> {
    fn drop(&mut self) {
        *self.0.sleeper.lock() = None;
    }
}

impl CancelToken {
    /// A token that has not been used.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// A token that also counts as cancelled once one of some others is. They wake nobody who watches it.
    #[must_use]
    pub fn within(outer: impl IntoIterator<Item = Self>) -> Self {
        Self(Arc::new(Signal {
            outer: outer.into_iter().collect(),
            ..Signal::default()
        }))
    }

    /// Asks the query to end; it fails soon.
    pub fn cancel(&self) {
        self.0.is_set.store(true, Ordering::Relaxed);
        if let Some(sleeper) = &*self.0.sleeper.lock() {
            sleeper.unpark();
        }
    }

    /// Has this thread woken ([`Thread::unpark`]) when the query is asked to end. The last thread that asked is.
    #[must_use]
    pub fn watch(&self) -> Watch<'_> {
        *self.0.sleeper.lock() = Some(std::thread::current());
        Watch(&self.0)
    }

    /// Whether the query was asked to end.
    #[must_use]
    pub fn is_cancelled(&self) -> bool {
        self.0.is_set.load(Ordering::Relaxed) || self.0.outer.iter().any(Self::is_cancelled)
    }
}
