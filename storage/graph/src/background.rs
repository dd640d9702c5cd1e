//! Threads that work behind those who read and write.
//!
//! All of them start here. Whoever simulates members in one thread starts none: images are off
//! ([`ImageOptions::background`](crate::ImageOptions)), indexes are built by the commit that makes them
//! ([`GraphOptions::index_builder`](crate::GraphOptions)), the log is flushed by hand, and rows are in memory.

use std::io;
use std::thread::{Builder, JoinHandle};

/// Starts a thread under a name that tools show.
///
/// # Errors
/// The system starts no more threads.
pub fn start(name: &str, work: impl FnOnce() + Send + 'static) -> io::Result<JoinHandle<()>> {
    Builder::new().name(name.to_owned()).spawn(work)
}
