//! Restores: of one graph into a database, of everything into a new directory, and on trial.
//!
//! All of them put a backup directory together in a [`Workshop`](workshop::Workshop). They begin with `system`, which says which
//! graphs there were at the moment.

mod everything;
mod one_graph;
mod plan;
mod replay;
mod workshop;

use retrograph_graph::ids::{SystemTime, Version};

/// Which state of a database is restored.
#[derive(Clone, Debug, Default)]
pub struct Point {
    /// The moment; by default the last one that the repository has, or that of `backup`.
    pub as_of: Option<SystemTime>,
    /// The id of the backup to begin with; by default the last one before the moment.
    pub backup: Option<String>,
}

/// A graph that was restored.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct RestoredGraph {
    /// Its name.
    pub name: String,
    /// Its latest version.
    pub version: Version,
    /// The instant up to which it has every commit.
    pub through: SystemTime,
}

/// A database that was restored.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Restored {
    /// Its graphs, `system` among them.
    pub graphs: Vec<RestoredGraph>,
    /// The graphs that were left out, because the repository has no backup of them.
    pub missing: Vec<String>,
    /// The graphs whose last commits were left out, because the archive of `system` ends before them.
    pub cut: Vec<String>,
}
