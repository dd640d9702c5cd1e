//! The newest head that a witness signed of each log, in files.
//!
//! A file is named after its log, by the SHA-256 of the origin, and holds the head with the log's
//! signatures and the witness's: what monitors may fetch is what the witness itself starts from.

use std::fs::{self, OpenOptions, TryLockError};
use std::io;
use std::path::{Path, PathBuf};

use retrograph_keys::durable;
use retrograph_lock::FileLock;
use sha2::{Digest, Sha256};

use crate::head::{HeadError, SignedHead};

/// The newest heads of logs, in a folder that one process uses at a time.
#[derive(Debug)]
pub(crate) struct LatestHeads {
    folder: PathBuf,
    _lock: FileLock,
}

/// The file name of a log, which is also its name in paths.
pub(crate) fn origin_hash(origin: &str) -> String {
    let digest = Sha256::digest(origin);
    digest.iter().map(|byte| format!("{byte:02x}")).collect()
}

impl LatestHeads {
    /// Opens the folder, and makes it if it is missing.
    pub(crate) fn open(folder: &Path) -> Result<Self, LatestError> {
        let failed = |action| move |source| LatestError::io(action, folder, source);
        fs::create_dir_all(folder).map_err(failed("create"))?;
        let mut options = OpenOptions::new();
        let lock = options
            .write(true)
            .create(true)
            .truncate(false)
            .open(folder.join("LOCK"))
            .map_err(failed("lock"))?;
        match FileLock::exclusive(lock) {
            Ok(lock) => Ok(LatestHeads {
                folder: folder.to_owned(),
                _lock: lock,
            }),
            Err(TryLockError::WouldBlock) => Err(LatestError::InUse(folder.to_owned())),
            Err(TryLockError::Error(source)) => Err(LatestError::io("lock", folder, source)),
        }
    }

    /// The newest head of this log, if there is one.
    pub(crate) fn read(&self, origin: &str) -> Result<Option<SignedHead>, LatestError> {
        let path = self.folder.join(origin_hash(origin));
        let bytes = match fs::read(&path) {
            Ok(bytes) => bytes,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            Err(source) => return Err(LatestError::io("read", &path, source)),
        };
        let head = SignedHead::parse(&bytes).map_err(|source| LatestError::Damaged {
            path: path.clone(),
            source,
        })?;
        if head.head().origin() != origin {
            return Err(LatestError::OtherLog { path });
        }
        Ok(Some(head))
    }

    /// Puts this head in place of the one before; when this returns it outlives a crash.
    pub(crate) fn write(&self, head: &SignedHead) -> Result<(), LatestError> {
        let path = self.folder.join(origin_hash(head.head().origin()));
        let written = durable::replace(&path, head.to_string().as_bytes());
        written.map_err(|source| LatestError::io("write", &path, source))
    }
}

/// The newest head of a log cannot be read or kept.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum LatestError {
    /// The system did not do it.
    #[error("cannot {action} {}", path.display())]
    Io {
        /// What was tried.
        action: &'static str,
        /// The file or folder.
        path: PathBuf,
        /// What the system said.
        #[source]
        source: io::Error,
    },
    /// Another process has the folder open.
    #[error("{} is in use by another witness", .0.display())]
    InUse(PathBuf),
    /// A file holds no signed tree head.
    #[error("{} is no signed tree head", path.display())]
    Damaged {
        /// The file.
        path: PathBuf,
        /// What is wrong with it.
        #[source]
        source: HeadError,
    },
    /// A file holds a head of a log with another name.
    #[error("{} is the tree head of another log", path.display())]
    OtherLog {
        /// The file.
        path: PathBuf,
    },
}

impl LatestError {
    fn io(action: &'static str, path: &Path, source: io::Error) -> Self {
        LatestError::Io {
            action,
            path: path.to_owned(),
            source,
        }
    }
}
