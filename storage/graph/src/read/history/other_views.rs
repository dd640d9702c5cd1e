//! Other moments of the graph that a view is of. Whoever holds a view reaches them through it, and nothing else of
//! the graph.

use std::sync::Arc;
use std::time::Duration;

use crate::ids::{SystemTime, Version};
use crate::read::{GraphRead, Result};
use crate::schema::index::RuleDefinition;
use crate::schema::index_build::{AwaitError, IndexBuild};
use crate::store::rows::meta::Identity;

impl GraphRead {
    /// Whether another view is of the same graph.
    #[must_use]
    pub fn is_of_same_graph(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.graph, &other.graph)
    }

    /// Who the graph is; `None` before its first entry.
    #[must_use]
    pub fn identity(&self) -> Option<Arc<Identity>> {
        self.graph.identity()
    }

    /// The view of another version of the graph, older or newer, without a transaction's own writes.
    ///
    /// # Errors
    /// There is no such version yet, or the graph is not to be used any more.
    pub fn at(&self, version: Version) -> Result<Self> {
        self.note_history();
        self.graph.read_at(version)
    }

    /// The view of the latest version of the graph.
    #[must_use]
    pub fn at_latest(&self) -> Self {
        self.note_history();
        self.graph.read_latest()
    }

    /// The latest version of the graph.
    #[must_use]
    pub fn latest(&self) -> Version {
        self.graph.latest()
    }

    /// The time of a version of the graph. That of version 0 is when the graph was made.
    ///
    /// # Errors
    /// There is no such version yet.
    pub fn version_time(&self, version: Version) -> Result<SystemTime> {
        self.graph.version_time(version)
    }

    /// The same of many.
    ///
    /// # Errors
    /// There is no such version yet.
    pub fn version_times(&self, versions: &[Version]) -> Result<Vec<SystemTime>> {
        self.graph.replica().version_times(versions)
    }

    /// The last version of the graph at or before an instant. The answer is final, which may take a while.
    ///
    /// # Errors
    /// The instant lies in the future or before the graph.
    pub fn resolve(&self, time: SystemTime) -> Result<Version> {
        self.graph.resolve(time)
    }

    /// The time up to which the graph has got: of its latest commit, or a later one.
    #[must_use]
    pub fn reached(&self) -> SystemTime {
        self.graph.applied().time
    }

    /// How far the rows of a rule have come that are built step by step.
    #[must_use]
    pub fn rule_build(&self, rule: &RuleDefinition) -> Option<IndexBuild> {
        self.graph.rule_build(rule)
    }

    /// The indexes of the graph that do not answer yet, or never will.
    #[must_use]
    pub fn index_builds(&self) -> Vec<IndexBuild> {
        self.graph.index_builds()
    }

    /// Waits until an index of the graph answers, or all do if no name is given; no longer than `patience`. Returns
    /// whether they do.
    ///
    /// # Errors
    /// If there is no index of that name, or it has failed.
    pub fn await_index(
        &self,
        name: Option<&str>,
        patience: Duration,
    ) -> std::result::Result<bool, AwaitError> {
        self.graph.await_index(name, patience)
    }
}
