//! Drills: three members on loopback, under recorded load, with faults injected into those processes only.
//!
//! ```text
//!   load ──gRPC──▶ member 1, 2, 3 ◀──metrics── Prometheus
//!                    ▲        │
//!                    └─ relay ┘      members reach each other through relays, which can delay
//! ```
//!
//! A drill has a quiet phase, the rising steps of load, and then one phase for each fault. The seed decides every choice: the
//! requests, the victims, the delays and the order of the faults unless it is given. It cannot decide how threads are scheduled, so
//! the measured times differ between runs.

mod alerts;
mod cluster;
mod faults;
mod load;
mod phases;
mod plot;
mod processes;
mod quota;
mod relay;
mod report;

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

pub use alerts::SHIPPED_RULES;
pub use faults::Fault;
pub use load::Request;
pub use phases::run;
pub use report::{Alert, Phase, Report};

/// What a drill does.
#[derive(Clone, Debug)]
pub struct Options {
    /// The `retrograph` program.
    pub program: PathBuf,
    /// A folder for the drill alone. Its subfolder `1` is a copy of the database.
    pub folder: PathBuf,
    /// The name and the password of an administrator of that copy.
    pub admin: (String, String),
    /// The region of the members.
    pub region: Option<String>,
    /// The requests that make up the load.
    pub requests: Vec<Request>,
    /// How many of them are sent in a second.
    pub rate: u32,
    /// Further rates, each of which is held once before the faults.
    pub steps: Vec<u32>,
    /// The faults in their order; if absent, all of them in an order that the seed decides.
    pub faults: Option<Vec<Fault>>,
    /// How long a fault or a step lasts.
    pub hold: Duration,
    /// See the crate.
    pub seed: u64,
    /// The `prometheus` program, which judges the alerts.
    pub prometheus: Option<PathBuf>,
    /// The text of its rules.
    pub rules: String,
    /// By what factor the durations in the rules are shortened.
    pub speedup: u32,
    /// Ends the drill when it is set.
    pub is_stopped: Arc<AtomicBool>,
}

/// A drill cannot go on.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum DrillError {
    /// A file, a socket or a process cannot be made.
    #[error("cannot {what}")]
    Io {
        /// What was tried.
        what: String,
        /// Why it failed.
        source: std::io::Error,
    },
    /// A program has ended that should not have.
    #[error("{what} has failed: {log}")]
    Process {
        /// What it was to do.
        what: String,
        /// The end of its log.
        log: String,
    },
    /// A statement of the drill itself has failed.
    #[error("the drill's statement `{text}` has failed")]
    Statement {
        /// Its text.
        text: String,
        /// Why.
        source: Box<retrograph_client::Error>,
    },
    /// Something did not happen.
    #[error("waited in vain until {0}")]
    Timeout(String),
    /// The report cannot be rendered.
    #[error("cannot write the report")]
    Report(#[from] minijinja::Error),
    /// The user has stopped it.
    #[error("the drill was stopped")]
    Stopped,
}

fn cannot(what: impl Into<String>) -> impl FnOnce(std::io::Error) -> DrillError {
    move |source| DrillError::Io {
        what: what.into(),
        source,
    }
}
