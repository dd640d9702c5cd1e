//! The thread of a server that finishes what has to wait.

use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use retrograph_errors::chain;
use retrograph_graph::background;
use tracing::warn;

use crate::Custody;

/// How often it is looked at whether `system` has changed.
const TICK: Duration = Duration::from_millis(250);

/// How long it takes at most until the next round: after a failure, and otherwise.
const RETRY: Duration = Duration::from_secs(2);
const PERIOD: Duration = Duration::from_secs(30);

/// Calls [`Custody::maintain`] whenever that may have something to do. Dropping it stops the thread.
pub struct Service {
    stop: Option<Sender<()>>,
    thread: Option<JoinHandle<()>>,
}

impl Service {
    /// Starts the thread.
    ///
    /// # Errors
    /// It cannot be started.
    pub fn start(custody: Arc<Custody>) -> std::io::Result<Self> {
        let (stop, stopped) = mpsc::channel();
        let thread = background::start("retrograph-custody", move || {
            let (mut seen, mut next, mut failure) = (None, Instant::now(), None);
            while stopped.recv_timeout(TICK) == Err(RecvTimeoutError::Timeout) {
                let state = custody
                    .database()
                    .ok()
                    .map(|database| (counts(&database), database.leads()));
                if state == seen && Instant::now() < next {
                    continue;
                }
                let cause = custody.maintain().err().map(|error| chain(&error));
                if let Some(cause) = cause.as_ref().filter(|_| cause != failure) {
                    warn!(cause, "holds, erasures or the keyring need attention");
                }
                (seen, next) = (
                    state,
                    Instant::now() + if cause.is_some() { RETRY } else { PERIOD },
                );
                failure = cause;
            }
        })?;
        Ok(Self {
            stop: Some(stop),
            thread: Some(thread),
        })
    }
}

/// Changes with what calls for a round at once. Other commits of `system`, such as those of privacy budgets, do not.
fn counts(database: &retrograph_server::Database) -> [u64; 5] {
    let read = database.system_graph().read_latest();
    let count = |name| {
        read.catalog()
            .label(name)
            .and_then(|label| read.count_nodes(Some(label)).ok())
    };
    ["Keyring", "KeyDestruction", "Member", "Graph", "Hold"].map(|label| count(label).unwrap_or(0))
}

impl Drop for Service {
    fn drop(&mut self) {
        drop(self.stop.take());
        background::join_or_leave(self.thread.take());
    }
}
