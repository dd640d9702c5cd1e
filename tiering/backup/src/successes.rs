//! When this member last knew a repository to be up to date. That is kept in a file, so that a restart does not hide for how
//! long backups have been failing. The file is advisory: a missing or damaged one is empty, and a failure to write it is ignored.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use parking_lot::Mutex;
use retrograph_server::Database;
use serde::{Deserialize, Serialize};

use crate::name::Time;
use crate::repository::to_json;

/// The file in a data directory.
const FILE: &str = "backup.status";

/// What is known of one repository.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Success {
    /// When the last complete backup began.
    pub backed_up: Option<Time>,
    /// The archive has all that this member committed before this time.
    pub archived: Option<Time>,
}

/// The same of all repositories, by their URLs.
pub(crate) struct Successes {
    /// None for a directory that is only read.
    path: Option<PathBuf>,
    known: Mutex<BTreeMap<String, Success>>,
}

impl Successes {
    pub(crate) fn of(database: &Database) -> Self {
        let path = database.path().join(FILE);
        let known = fs::read(&path)
            .ok()
            .and_then(|bytes| serde_json::from_slice(&bytes).ok());
        Self {
            path: (!database.is_read_only()).then_some(path),
            known: Mutex::new(known.unwrap_or_default()),
        }
    }

    /// Changes what is known of a repository, and returns it.
    pub(crate) fn update(&self, url: &str, change: impl FnOnce(&mut Success)) -> Success {
        let mut known = self.known.lock();
        let success = known
            .entry(url.trim_end_matches('/').to_owned())
            .or_default();
        let before = *success;
        change(success);
        let after = *success;
        if let Some(path) = self.path.as_ref().filter(|_| after != before) {
            let _ = retrograph_keys::durable::publish(path, &to_json(&*known));
        }
        after
    }
}
