//! A thread that does something at intervals.

use std::io;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::time::Duration;

use retrograph_errors::chain;
use retrograph_graph::background;
use tracing::warn;

use crate::UsageError;

/// The handle of such a thread.
pub struct Periodic {
    stop: Sender<()>,
    /// Is disconnected when the thread has let go of its work.
    ended: Receiver<()>,
}

impl Periodic {
    /// Calls `work` after the time `first` and then after each interval, and with `true` once more when it is stopped. The first of a series of failures is logged.
    ///
    /// # Errors
    /// There is no thread for it.
    pub fn start(
        name: &'static str,
        [first, interval]: [Duration; 2],
        mut work: impl FnMut(bool) -> Result<(), UsageError> + Send + 'static,
    ) -> io::Result<Self> {
        let ((stop, stopped), (running, ended)) = (channel(), channel());
        background::start(name, move || {
            let (mut is_last, mut has_failed, mut pause) = (false, false, first);
            while !is_last {
                is_last = stopped.recv_timeout(std::mem::replace(&mut pause, interval))
                    != Err(RecvTimeoutError::Timeout);
                let failure = work(is_last).err();
                if let Some(error) = failure.as_ref().filter(|_| !has_failed) {
                    warn!(
                        task = name,
                        cause = chain(error),
                        "a background task has failed"
                    );
                }
                has_failed = failure.is_some();
            }
            drop(work);
            drop(running);
        })?;
        Ok(Self { stop, ended })
    }

    /// Has the work done for the last time, and waits for that, though no longer than `patience`.
    pub fn stop(self, patience: Duration) {
        drop(self.stop);
        // Both a timeout and the end of the thread are errors here.
        let _ = self.ended.recv_timeout(patience);
    }
}
