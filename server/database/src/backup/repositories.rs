//! The extension point for backups in repositories. The crate `retrograph-backup` implements it.

use std::sync::{Arc, Weak};
use std::time::Duration;

use retrograph_engine::{AsOf, CancelToken};
use retrograph_graph::CommitInfo;
use retrograph_graph::ids::{SystemTime, Version};

use crate::database::Database;
use crate::erasure::Remainder;

/// Why work on a repository has failed.
pub type RepositoryError = Box<dyn std::error::Error + Send + Sync>;

/// What is to be backed up.
#[derive(Clone, Debug, Default)]
pub struct BackupRequest {
    /// The URL of the repository.
    pub url: String,
    /// The graphs; all if there are none.
    pub graphs: Vec<String>,
    /// Whether a graph may be left out if no member that holds it can upload it.
    pub is_partial: bool,
    /// Who asks, as commits record them. None stands for the server itself.
    pub actor: Option<Arc<str>>,
}

/// Which graph is to be restored.
#[derive(Clone, Debug, Default)]
pub struct RestoreRequest {
    /// The URL of the repository.
    pub url: String,
    /// The name of the graph there.
    pub graph: String,
    /// Its name here.
    pub into: String,
    /// The moment; by default the last one that the repository has, or that of `backup`.
    pub as_of: Option<AsOf>,
    /// The id of the backup to begin with; by default the last one before the moment.
    pub backup: Option<String>,
}

/// A backup or a restore that runs on this member, or has ended lately.
#[derive(Clone, Debug)]
pub struct BackupJob {
    /// `backup` or `restore`.
    pub kind: &'static str,
    /// The URL of the repository.
    pub url: String,
    /// When it began.
    pub begun: SystemTime,
    /// The bytes of files that it has handled.
    pub done: u64,
    /// The bytes of the files that it knows of so far.
    pub total: u64,
    /// Once it has ended: what it did, or why it failed.
    pub outcome: Option<Result<String, String>>,
}

/// Whether a member can write to the archive.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ArchiveReach {
    /// It has written nothing in the last seconds, and has not failed for long.
    #[default]
    Unknown,
    /// It has written in the last seconds.
    Writes,
    /// Its attempts have failed, or have had no answer, for some seconds.
    Fails,
}

/// The state of the configured repository, as this member knows it.
#[derive(Clone, Copy, Debug, Default)]
pub struct BackupStatistics {
    /// The age of the last complete backup, or the time since the start if none is known.
    pub age: Duration,
    /// The time between scheduled backups.
    pub interval: Duration,
    /// For how long commits of the graphs that this member leads may be missing in the archive; none without an archive.
    pub archive_lag: Option<Duration>,
    /// Whether this member can write to the archive.
    pub archive_reach: ArchiveReach,
    /// How often the log was gone before it was archived.
    pub archive_gaps: u64,
    /// The automatic backups, prunes and uploads of log that have failed.
    pub failures: u64,
}

/// Backs a database up to repositories, and restores graphs from them.
pub trait Repositories: Send + Sync {
    /// Makes a backup. Returns its graphs with their versions.
    ///
    /// # Errors
    /// The repository cannot be written, or a graph cannot be copied.
    fn back_up(
        &self,
        request: &BackupRequest,
        cancel: &CancelToken,
    ) -> Result<Vec<(Arc<str>, Version)>, RepositoryError>;

    /// Adds a graph of a repository to the database.
    ///
    /// # Errors
    /// The repository does not have the graph at that moment, or the name is taken.
    fn restore(
        &self,
        request: &RestoreRequest,
        by: CommitInfo,
        cancel: &CancelToken,
    ) -> Result<(), RepositoryError>;

    /// Adds the erasures of the database to the lists of all repositories that this member has used.
    ///
    /// # Errors
    /// A repository cannot be written.
    fn record_erasures(&self) -> Result<(), RepositoryError>;

    /// The erasures that the same repositories list.
    ///
    /// # Errors
    /// A repository cannot be read.
    fn listed_erasures(&self) -> Result<Vec<retrograph_graph::redaction::Order>, RepositoryError>;

    /// Those of the same repositories that still have something from before an instant, or cannot be read.
    fn remainders(&self, before: SystemTime) -> Vec<Remainder>;

    /// Whether the log is archived.
    fn has_archive(&self) -> bool;

    /// Waits until the archive has all that is committed in a graph, whichever member leads it. With `needs_backup`, the
    /// graph is also backed up unless the archive continues a backup, without which it restores nothing.
    ///
    /// # Errors
    /// The archive is not that far after some seconds.
    fn await_archive(
        &self,
        graph: &crate::GraphInfo,
        needs_backup: bool,
    ) -> Result<(), RepositoryError>;

    /// Has the archiver write soon, even without entries, so that [its reach](ArchiveReach) becomes known.
    fn probe_archive(&self);

    /// Tells all repositories that this member has used which legal holds are in force.
    ///
    /// # Errors
    /// The repository cannot be written.
    fn record_holds(&self) -> Result<(), RepositoryError> {
        Ok(())
    }

    /// The jobs of this member, the oldest first.
    fn jobs(&self) -> Vec<BackupJob>;

    /// The state of the configured repository, if there is one.
    fn statistics(&self) -> Option<BackupStatistics>;
}

impl Database {
    /// Lets procedures use repositories for as long as the implementation lives. Only the first call counts.
    pub fn use_repositories(&self, repositories: Weak<dyn Repositories>) {
        self.repositories.get_or_init(|| repositories);
    }

    /// What backs this database up to repositories.
    #[must_use]
    pub fn repositories(&self) -> Option<Arc<dyn Repositories>> {
        self.repositories.get()?.upgrade()
    }
}
