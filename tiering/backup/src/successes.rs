//! When this member last knew a repository to be up to date. That is kept in a file, so that a restart does not hide for how
//! long backups have been failing, and so that an erasure knows which repositories to wait for. A missing or damaged file is empty.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use parking_lot::Mutex;
use retrograph_server::{Database, REPOSITORIES_FILE};
use serde::{Deserialize, Serialize};

use crate::error::{BackupError, Result};
use crate::name::Time;
use crate::repository::to_json;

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
        let path = database.path().join(REPOSITORIES_FILE);
        let known = fs::read(&path)
            .ok()
            .and_then(|bytes| serde_json::from_slice(&bytes).ok());
        Self {
            path: (!database.is_read_only()).then_some(path),
            known: Mutex::new(known.unwrap_or_default()),
        }
    }

    /// Remembers a repository before the first upload to it, so that an erasure waits for it.
    pub(crate) fn note(&self, url: &str) -> Result<()> {
        let (mut known, url) = (self.known.lock(), url.trim_end_matches('/'));
        if known.contains_key(url) {
            return Ok(());
        }
        known.insert(url.to_owned(), Success::default());
        self.path.as_ref().map_or(Ok(()), |path| {
            let written = retrograph_keys::durable::publish(path, &to_json(&*known));
            written.map_err(BackupError::file("write", path))
        })
    }

    /// The repositories of which something is known.
    pub(crate) fn urls(&self) -> Vec<String> {
        self.known.lock().keys().cloned().collect()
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
