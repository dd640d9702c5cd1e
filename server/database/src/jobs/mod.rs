//! The registry of jobs: all long work, with its progress, its cancellation and its manifest.
//!
//! A job records its steps in a ledger, so every member can list it and an outsider can check it. There are three sorts:
//!
//! - An import records its steps in its commits.
//! - An export, a long query, a run of an adapter, a verification and an index build state their steps in the ledger of their
//!   graph, and resume from the last one.
//! - A job of the server, such as a backup, states its steps in the ledger of `system`. It is either a [`RunningJob`] of one
//!   member, or a [`DurableJob`], whose state is stored and outlasts a restart.

mod builds;
mod cancellation;
mod durable;
mod imports;
pub mod kinds;
mod listing;
mod manifest;
mod procedures;
mod progress;
mod recorder;
mod running;
mod staged;
mod step;
mod verification;

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use parking_lot::{Mutex, RwLock};

pub(crate) use builds::record_builds;
pub use durable::{CancelJob, DurableJob};
pub use imports::RunningImport;
pub use progress::JobProgress;
pub use running::{JobCounter, JobKind, JobStart, RunningJob};
pub use staged::StagedJob;
pub use step::{JobState, JobStep};

use crate::database::Database;

/// What a member knows of jobs, apart from the ledgers.
#[derive(Default)]
pub(crate) struct Jobs {
    /// The kinds of the server's jobs. A durable kind has the function that cancels its jobs.
    kinds: RwLock<BTreeMap<&'static str, Option<Arc<CancelJob>>>>,
    running: Arc<running::Running>,
    imports: imports::Imports,
    staged_elsewhere: OnceLock<Box<staged::Heard>>,
    /// Held while a step is compared with the last one and stated.
    stepping: Mutex<()>,
}

/// Makes the procedures callable.
pub(crate) fn register(database: &Arc<Database>) {
    let others = [
        listing::procedure(database),
        cancellation::procedure(database),
    ];
    for procedure in procedures::procedures(database).into_iter().chain(others) {
        database.engine().register_procedure(procedure);
    }
}

impl Database {
    /// The names of the kinds of the server's jobs.
    #[must_use]
    pub fn job_kinds(&self) -> Vec<&'static str> {
        self.jobs.kinds.read().keys().copied().collect()
    }
}
