//! Threads that work behind those who read and write.
//!
//! All of them start here. Whoever simulates members in one thread starts none: cached pages are off
//! ([`PageCacheOptions::background`](crate::PageCacheOptions)), indexes are built by the commit that makes them
//! ([`GraphOptions::index_builder`](crate::GraphOptions)), the log is flushed by hand, and rows are in memory.

use std::io;
use std::thread::{self, Builder, JoinHandle};
use std::time::{Duration, Instant};

/// How long a stop waits for threads that talk to another service.
const STOP_PATIENCE: Duration = Duration::from_secs(5);

/// Starts a thread under a name that tools show.
///
/// # Errors
/// The system starts no more threads.
pub fn start<T: Send + 'static>(
    name: &str,
    work: impl FnOnce() -> T + Send + 'static,
) -> io::Result<JoinHandle<T>> {
    Builder::new().name(name.to_owned()).spawn(work)
}

/// Waits a few seconds for threads that were told to end. Those that wait for a silent service are left to end with the
/// process. Returns whether all have ended.
pub fn join_or_leave<T>(threads: impl IntoIterator<Item = JoinHandle<T>>) -> bool {
    let (begun, mut threads) = (Instant::now(), Vec::from_iter(threads));
    loop {
        for thread in threads.extract_if(.., |thread| thread.is_finished()) {
            // A thread that has panicked has said so.
            let _ = thread.join();
        }
        if threads.is_empty() || begun.elapsed() > STOP_PATIENCE {
            return threads.is_empty();
        }
        thread::sleep(Duration::from_millis(2));
    }
}

/// What comes of two jobs, of which a thread of its own does the first. If the system starts none, they are done in turn.
pub(crate) fn side_by_side<A: Send, B>(
    thread: Builder,
    first: impl Fn() -> A + Sync,
    second: impl FnOnce() -> B,
) -> (thread::Result<A>, B) {
    thread::scope(|scope| match thread.spawn_scoped(scope, &first) {
        Ok(running) => {
            let second = second();
            (running.join(), second)
        }
        Err(_) => (Ok(first()), second()),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_jobs_are_done_whether_or_not_a_thread_starts() {
        let who = || thread::current().id();
        for (stack_bytes, starts) in [(1 << 20, true), (usize::MAX / 4 + 1, false)] {
            let (first, second) = side_by_side(Builder::new().stack_size(stack_bytes), who, who);
            assert_eq!(first.unwrap() != second, starts);
        }
    }
}
