//! What the database and its features share in order to run: background tasks, pauses between retries, and the format of metrics.

mod backoff;
pub mod metrics;
mod task;

pub use backoff::Backoff;
pub use task::{Round, Schedule, Task, Tasks, Waker};
