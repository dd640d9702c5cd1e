//! A server of the Model Context Protocol whose tools read a graph.
//!
//! The user's own language model is the client. The tools run statements through a [`Backend`], which has the user's rights and
//! policy. [`Tools::serve_stdio`] and [`Tools::serve_http`] are the two transports.

mod backend;
mod calls;
mod handler;
mod http;
mod input;

use std::sync::Arc;
use std::time::Duration;

use retrograph_admission::CancelToken;
use rmcp::ServiceExt as _;

pub use backend::{Backend, Moment, Statement, Table};

/// What the tools may do.
#[derive(Clone, Debug)]
pub struct Limits {
    /// Whether there is a tool that writes.
    pub may_write: bool,
    /// The most rows of a result.
    pub rows: usize,
    /// The most bytes of these rows, as JSON.
    pub bytes: usize,
    /// How long a statement may run.
    pub time: Duration,
    /// Ends a statement early. Each call has a token of its own within this one.
    pub cancel: CancelToken,
}

/// Why the server has stopped.
#[derive(Debug, thiserror::Error)]
pub enum ServeError {
    /// A thread or a socket cannot be used.
    #[error(transparent)]
    Io(#[from] std::io::Error),
    /// The client has not followed the protocol.
    #[error("the conversation with the client has failed: {0}")]
    Protocol(String),
}

/// The tools for one graph.
#[derive(Clone)]
pub struct Tools {
    graph: Arc<str>,
    backend: Arc<dyn Backend>,
    limits: Limits,
}

/// How many calls run at the same time. Others wait.
const CALLS_MAX: usize = 8;

fn runtime() -> std::io::Result<tokio::runtime::Runtime> {
    // One more thread waits for standard input, and one writes to standard output.
    tokio::runtime::Builder::new_current_thread()
        .max_blocking_threads(CALLS_MAX + 2)
        .enable_all()
        .build()
}

impl Tools {
    /// Tools for the graph with this name, which the backend reads.
    pub fn new(graph: &str, backend: Arc<dyn Backend>, limits: Limits) -> Self {
        Self {
            graph: graph.into(),
            backend,
            limits,
        }
    }

    /// Serves one client on standard input and output, until the input ends.
    ///
    /// # Errors
    /// The client does not follow the protocol.
    pub fn serve_stdio(self) -> Result<(), ServeError> {
        let failed = |error: &dyn std::error::Error| ServeError::Protocol(error.to_string());
        let runtime = runtime()?;
        let served = runtime.block_on(async {
            let running = self
                .serve((input::checked(tokio::io::stdin()), tokio::io::stdout()))
                .await
                .map_err(|error| failed(&error))?;
            running
                .waiting()
                .await
                .map(drop)
                .map_err(|error| failed(&error))
        });
        // A read of standard input cannot be cancelled.
        runtime.shutdown_background();
        served
    }
}
