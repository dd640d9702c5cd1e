//! Why a server cannot be started or stopped.

use std::io;
use std::path::PathBuf;

use retrograph_engine::rules::UnknownRule;
use retrograph_server::{DataDirError, DatabaseError};

/// An error of another crate, whose type is of no use to the caller.
type Cause = Box<dyn std::error::Error + Send + Sync>;

/// Why a server cannot be started or stopped.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum DaemonError {
    /// The settings of backups cannot be used.
    #[cfg(feature = "backup")]
    #[error(transparent)]
    Backup(#[from] retrograph_backup::BackupError),
    /// The data directory has to belong to a cluster, and does not.
    #[error("{} belongs to no cluster, which `cluster.required` demands; run `retrograph cluster join` or `cluster init` first", .0.display())]
    NoMember(PathBuf),
    /// The data directory or the settings need a feature that this program was built without.
    #[error(
        "this database uses the feature `{0}`, which this program was built without; use a program that has it"
    )]
    NotBuilt(&'static str),
    /// The records of features cannot be read.
    #[error("the graph `system` cannot be read")]
    Records(#[source] retrograph_graph::GraphError),
    /// The setting `format_level` names a format that cannot be held back.
    #[error("format_level: formats up to 5 cannot be held back; say 5 or more")]
    FormatLevel,
    /// The setting `engine.disabled_rules` names no rule.
    #[error("engine.disabled_rules")]
    Rules(#[from] UnknownRule),
    /// The address of a member has no port.
    #[error("`{0}` is no address of a member")]
    MemberAddress(String),
    /// The data directory cannot be used.
    #[error(transparent)]
    Database(#[from] DatabaseError),
    /// The hosts of downloads, or their authorities.
    #[error("`import_hosts` cannot be used: {0}")]
    ImportHosts(String),
    /// The folder for `LOAD CSV` cannot be used.
    #[error("cannot use {} as import folder", .path.display())]
    ImportFolder {
        /// The folder.
        path: PathBuf,
        /// Why.
        source: io::Error,
    },
    /// A file that the server needs cannot be read.
    #[error("cannot read {}", .path.display())]
    Unreadable {
        /// The file.
        path: PathBuf,
        /// Why.
        source: io::Error,
    },
    /// The file of a passphrase begins with an empty line.
    #[error("{} has no passphrase in its first line", .0.display())]
    NoPassphrase(PathBuf),
    /// The file with the credentials of a member holds something else.
    #[error("{}", .path.display())]
    Credentials {
        /// The file.
        path: PathBuf,
        /// What is wrong with it.
        source: Cause,
    },
    /// The users or the issuers of tokens cannot be set up.
    #[error(transparent)]
    Users(Cause),
    /// Clients cannot be listened for as the settings say.
    #[error(transparent)]
    Listen(Cause),
    /// The other members cannot be listened for.
    #[error(transparent)]
    MemberNetwork(Cause),
    /// A thread cannot be started.
    #[error("cannot start a thread")]
    Thread(#[source] io::Error),
    /// The thread of the server has panicked.
    #[error("the server has ended unexpectedly")]
    Panicked,
}

impl From<DataDirError> for DaemonError {
    fn from(error: DataDirError) -> Self {
        Self::Database(error.into())
    }
}
