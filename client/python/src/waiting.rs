//! Runs work without the interpreter's lock, so that other threads run and Ctrl-C cancels it.

use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::Duration;

use pyo3::prelude::*;
use retrograph_engine::CancelToken;

use crate::errors::Class;

/// How often Python's signal handlers are given a turn.
const PERIOD: Duration = Duration::from_millis(50);

/// As much as the main thread of a process has.
const STACK_BYTES: usize = 8 << 20;

/// Does the work on another thread, because only the main thread can run signal handlers, and only between waits.
///
/// If a handler raises an exception, the work is cancelled and waited for, and the exception is passed on.
pub(crate) fn cancellable<T: Send>(
    py: Python<'_>,
    work: impl FnOnce(CancelToken) -> T + Send,
) -> PyResult<T> {
    let (cancel, (sender, receiver)) = (CancelToken::new(), mpsc::channel());
    let token = cancel.clone();
    let ended = py.detach(move || {
        thread::scope(|scope| {
            let worker = thread::Builder::new()
                .name("retrograph-query".to_owned())
                .stack_size(STACK_BYTES);
            let worker = worker.spawn_scoped(scope, move || drop(sender.send(work(token))))?;
            let ended = loop {
                match receiver.recv_timeout(PERIOD) {
                    Err(RecvTimeoutError::Timeout) => {}
                    received => break Ok(received.ok()),
                }
                if let Err(raised) = Python::attach(|py| py.check_signals()) {
                    cancel.cancel();
                    break Err(raised);
                }
            };
            // A panic has left no result, which is reported below.
            let _ = worker.join();
            ended
        })
    })?;
    ended.ok_or_else(|| {
        Class::Other.saying(
            py,
            "the statement has failed because of a bug; standard error has the details",
        )
    })
}
