//! The errors of backups and restores. Each names the object or file, and the remedy.

use std::io;
use std::path::{Path, PathBuf};

use retrograph_graph::GraphError;
use retrograph_objects::ObjectError;
use retrograph_server::{DatabaseError, RegistryError};

/// A backup, a restore or other work on a repository has failed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum BackupError {
    /// The erasures cannot be read or carried out.
    #[error("cannot apply the list of erasures")]
    Erasures(#[source] retrograph_engine::QueryError),
    /// The object store has failed.
    #[error(transparent)]
    Store(#[from] ObjectError),
    /// The database has refused.
    #[error(transparent)]
    Database(#[from] DatabaseError),
    /// The list of graphs cannot be read.
    #[error(transparent)]
    Registry(#[from] RegistryError),
    /// A restored graph cannot be read or written.
    #[error("graph `{graph}` cannot be restored")]
    Graph {
        /// Its name.
        graph: String,
        /// The cause.
        #[source]
        source: Box<dyn std::error::Error + Send + Sync>,
    },
    /// A local file cannot be used.
    #[error("cannot {action} {}", path.display())]
    File {
        /// What was tried.
        action: &'static str,
        /// The file.
        path: PathBuf,
        /// The cause.
        #[source]
        source: io::Error,
    },
    /// The file of the key does not exist.
    #[error(
        "there is no repository key at {}; copy the repository's key there, or name it with --key or the setting `backup.key_file` \
         (`retrograph backup key FILE` makes one for a new repository)",
        .0.display()
    )]
    NoKey(PathBuf),
    /// The file of the key holds something else.
    #[error("{} is no repository key, which is one line of 64 hexadecimal digits", .0.display())]
    MalformedKey(PathBuf),
    /// The repository was made with another key.
    #[error(
        "the repository {0} was made with another key; name that key with --key or the setting `backup.key_file`"
    )]
    WrongKey(String),
    /// There is no repository at the URL.
    #[error("there is no backup at {0}; check the URL and the endpoint")]
    NoRepository(String),
    /// A newer program made the repository.
    #[error("the repository {url} has format {format}; use a newer program")]
    NewerFormat {
        /// The repository.
        url: String,
        /// Its format.
        format: u32,
    },
    /// The repository has the backups of another database.
    #[error("the repository {0} belongs to another database; give this one a URL of its own")]
    OtherDatabase(String),
    /// An object is missing or is not what was written.
    #[error("{url} {fault}; {remedy}")]
    Damaged {
        /// The object.
        url: String,
        /// What is wrong with it.
        fault: &'static str,
        /// What can be done.
        remedy: &'static str,
    },
    /// The repository has no such backup.
    #[error("the repository has no backup `{0}`; `retrograph backup list` shows those that it has")]
    NoSuchBackup(String),
    /// The repository has no such graph.
    #[error(
        "the repository has no backup of a graph `{0}`; `retrograph backup list` shows those that it has"
    )]
    NoSuchGraph(String),
    /// Some graphs that existed at the moment cannot be restored.
    #[error("the repository has no backup of `{}` for that moment; add --partial to restore the other graphs", .0.join("`, `"))]
    Incomplete(Vec<String>),
    /// The moment is before the first backup.
    #[error(
        "the oldest backup is of {0}; restore a later moment, or restore single graphs, which reach back as far as their history"
    )]
    TooEarly(String),
    /// The moment is after the end of the archive.
    #[error(
        "the repository has graph `{graph}` only up to version {version} and {time}; name an earlier moment, or none"
    )]
    TooLate {
        /// The graph.
        graph: String,
        /// Its last version there.
        version: u64,
        /// The last instant that can be restored.
        time: String,
    },
    /// The archive lacks entries.
    #[error(
        "the archive of graph `{graph}` is broken after {time}: {cause}; restore with --as-of {time}, or from a later backup"
    )]
    BrokenArchive {
        /// The graph.
        graph: String,
        /// The last instant that can be restored.
        time: String,
        /// Which object is missing or damaged.
        cause: String,
    },
    /// A restored graph does not have the tree head that it should have.
    #[error(
        "graph `{graph}` does not match the tree head of {leaves} leaves in {place}; restore from another backup with --backup"
    )]
    HeadDiffers {
        /// The graph.
        graph: String,
        /// The size of the tree head.
        leaves: u64,
        /// Where the tree head is from.
        place: String,
    },
    /// The archive has entries of a graph that this database does not have.
    #[error(
        "{url} has another history of graph `{graph}`, so this data directory is an older or a second copy; give it a repository of \
         its own"
    )]
    Diverged {
        /// The graph.
        graph: String,
        /// The repository.
        url: String,
    },
    /// No member that holds a graph has uploaded it.
    #[error(
        "no member that holds graph `{graph}` can upload it ({reasons}); repair one of them, or leave the graph out with --partial"
    )]
    Unreachable {
        /// The graph.
        graph: String,
        /// What each of them said.
        reasons: String,
    },
    /// A prune has removed a chunk of a backup that was being made.
    #[error(
        "a prune has removed {0} while the backup ran; run the backup again, and give prunes a longer grace time"
    )]
    Pruned(String),
    /// The directory of a restore is not free.
    #[error("{} {why}; name a new or empty directory with --data, or name one graph to restore", path.display())]
    Occupied {
        /// The directory.
        path: PathBuf,
        /// What is in the way.
        why: &'static str,
    },
    /// The caller has stopped the job.
    #[error("the job was cancelled; the same command resumes it")]
    Cancelled,
}

impl BackupError {
    /// The same in a form from which the server can tell whether the cause may pass.
    pub(crate) fn reported(self) -> retrograph_server::RepositoryError {
        match self {
            Self::Store(ObjectError::Request { .. }) => {
                retrograph_server::Passing(self.into()).into()
            }
            Self::Database(error) => error.into(),
            Self::Registry(error) => DatabaseError::from(error).into(),
            error => error.into(),
        }
    }

    pub(crate) fn file(action: &'static str, path: &Path) -> impl FnOnce(io::Error) -> Self {
        move |source| Self::File {
            action,
            path: path.to_owned(),
            source,
        }
    }

    pub(crate) fn graph(graph: &str) -> impl FnOnce(GraphError) -> Self {
        move |source| Self::Graph {
            graph: graph.to_owned(),
            source: source.into(),
        }
    }

    /// Whether the error is about one object, so that others may be read.
    pub(crate) const fn is_damage(&self) -> bool {
        matches!(
            self,
            Self::Damaged { .. } | Self::Store(ObjectError::TooLarge { .. })
        )
    }
}

pub(crate) type Result<T, E = BackupError> = std::result::Result<T, E>;

/// Keeps an error about one object, in the inner result, apart from an error that ends the work.
pub(crate) fn damage_apart<T>(result: Result<T>) -> Result<Result<T>> {
    match result {
        Err(error) if !error.is_damage() => Err(error),
        result => Ok(result),
    }
}
