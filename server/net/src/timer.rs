//! Timers that are kept from one wait to the next.
//!
//! Making a timer and dropping it each take a lock of the runtime, and may wake its thread. Putting one off does neither.

use std::future::pending;
use std::pin::Pin;

use tokio::time::{Instant, Sleep};

/// Waits with a timer until an instant; for ever if there is none.
pub async fn until(mut timer: Pin<&mut Sleep>, at: Option<Instant>) {
    let Some(at) = at else {
        return pending().await;
    };
    if timer.deadline() != at {
        timer.as_mut().reset(at);
    }
    timer.await;
}
