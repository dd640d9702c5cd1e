//! What every caller may learn: versions and their times, the extent of ids, and facts about the view's own transaction.

use std::sync::Arc;
use std::time::Duration;

use super::GraphRead;
use crate::graph::Graph;
use crate::ids::{
    Direction, ElementId, KeyId, LabelId, NodeId, RelationshipId, SystemTime, TypeId, Version,
};
use crate::read::{ElementWatch, NodeWatch, ViewStamp};
use crate::schema::index::RuleDefinition;
use crate::schema::index_build::{AwaitError, IndexBuild};
use crate::store::rows::meta::Identity;
use crate::valid_time::timeline::Period;
use crate::view::Result;

/// Stands in for the reason why an index failed, which quotes data.
const WITHHELD: &str = "the reason is shown only to callers without a policy";

impl GraphRead {
    /// The version.
    #[must_use]
    pub const fn version(&self) -> Version {
        self.raw.version()
    }

    /// The time of the version.
    pub fn time(&self) -> Result<SystemTime> {
        self.raw.time()
    }

    /// Whether the view was asked for by its version, so that every answer is the same for ever.
    #[must_use]
    pub const fn is_dated(&self) -> bool {
        self.raw.is_dated()
    }

    /// The instant of valid time that the view is about; `None` if the graph has no stated valid times.
    #[must_use]
    pub fn valid_instant(&self) -> Option<SystemTime> {
        self.raw.valid_instant()
    }

    /// Whether it is a view of this graph.
    #[must_use]
    pub fn is_of(&self, graph: &Arc<Graph>) -> bool {
        Arc::ptr_eq(self.raw.graph(), graph)
    }

    /// Whether another view is of the same graph.
    #[must_use]
    pub fn is_of_same_graph(&self, other: &Self) -> bool {
        self.is_of(other.raw.graph())
    }

    /// The identity of the graph; `None` before its first entry.
    #[must_use]
    pub fn identity(&self) -> Option<Arc<Identity>> {
        self.raw.graph().identity()
    }

    /// The oldest version that can be read.
    #[must_use]
    pub fn horizon(&self) -> Version {
        self.raw.horizon()
    }

    /// Checks that a query could read what is written for a period.
    ///
    /// # Errors
    /// The period ends before the horizon, or the store cannot be read.
    pub fn check_period(&self, period: Period) -> Result<()> {
        self.raw.graph().check_period(period)
    }

    /// The time of the graph's latest commit, or a later one up to which its history is final.
    #[must_use]
    pub fn reached(&self) -> SystemTime {
        self.raw.graph().applied().time
    }

    /// The time of a version. That of version 0 is when the graph was made.
    ///
    /// # Errors
    /// There is no such version yet.
    pub fn version_time(&self, version: Version) -> Result<SystemTime> {
        self.raw.graph().version_time(version)
    }

    /// The times of several versions.
    ///
    /// # Errors
    /// One of them does not exist yet.
    pub fn version_times(&self, versions: &[Version]) -> Result<Vec<SystemTime>> {
        self.raw.graph().replica().version_times(versions)
    }

    /// The last version at or before an instant, up to the view.
    ///
    /// # Errors
    /// The instant lies before the graph.
    pub fn version_at(&self, time: SystemTime) -> Result<Version> {
        self.raw.version_at(time)
    }

    /// As [`Self::version_at`], but version 0 for an instant before the graph, as valid times often are.
    pub fn version_or_zero(&self, time: SystemTime) -> Result<Version> {
        self.raw.version_or_zero(time)
    }

    /// The commit that had an idempotency token, if it is among the latest.
    pub fn committed_with(&self, token: &[u8; 16]) -> Result<Option<Version>> {
        self.raw.committed_with(token)
    }

    /// An id that is greater than those of all nodes.
    #[must_use]
    pub fn node_ids_end(&self) -> u64 {
        self.raw.node_ids_end()
    }

    /// An id that is greater than those of all relationships.
    #[must_use]
    pub fn relationship_ids_end(&self) -> u64 {
        self.raw.relationship_ids_end()
    }

    /// How many ids were granted to nodes. There were never more nodes than that.
    #[must_use]
    pub fn node_ids_granted(&self) -> usize {
        self.raw.node_ids_granted()
    }

    /// Whether a constraint guarantees that no two nodes of a label have the same value of a property in the view. None
    /// does after own writes, which may be unchecked, or with stated valid times.
    #[must_use]
    pub fn is_unique(&self, label: LabelId, key: KeyId) -> bool {
        self.raw.is_unique(label, key)
    }

    /// How far the build of an index or constraint has come.
    #[must_use]
    pub fn rule_build(&self, rule: &RuleDefinition) -> Option<IndexBuild> {
        let build = self.raw.graph().rule_build(rule)?;
        Some(self.shown_build(build))
    }

    /// The indexes that do not answer yet, or never will.
    #[must_use]
    pub fn index_builds(&self) -> Vec<IndexBuild> {
        let (builds, catalog) = (self.raw.graph().index_builds(), self.catalog());
        let shown = builds
            .into_iter()
            .filter(|build| catalog.shows_rule(build.id));
        shown.map(|build| self.shown_build(build)).collect()
    }

    fn shown_build(&self, build: IndexBuild) -> IndexBuild {
        match self.is_restricted() {
            false => build,
            true => IndexBuild {
                done: build.done.floor(),
                failure: build.failure.map(|_| WITHHELD.to_owned()),
                ..build
            },
        }
    }

    /// Waits until an index answers, or all do if no name is given, but no longer than `patience`. Returns whether they do.
    ///
    /// # Errors
    /// There is no index of that name, or it has failed.
    pub fn await_index(&self, name: Option<&str>, patience: Duration) -> Result<bool, AwaitError> {
        match self.raw.graph().await_index(name, patience) {
            Err(AwaitError::Failed { name, .. }) if self.is_restricted() => {
                let failure = WITHHELD.to_owned();
                Err(AwaitError::Failed { name, failure })
            }
            awaited => awaited,
        }
    }

    /// Whether the view may see writes of its transaction.
    #[must_use]
    pub fn has_own_writes(&self) -> bool {
        self.raw.has_own_writes()
    }

    /// Whether the view notes what is read through it, as that of a transaction does.
    #[must_use]
    pub const fn notes_reads(&self) -> bool {
        self.raw.notes_reads()
    }

    /// Notes that it was read which labels, relationship types and property keys there are.
    pub fn note_names(&self) {
        self.raw.note_names();
    }

    /// Makes the commit of its transaction fail if anything else is committed first.
    pub fn note_everything(&self) {
        self.raw.note_everything();
    }

    /// Whether the view sees an element in a state that its own transaction wrote.
    #[must_use]
    pub fn is_changed_here(&self, element: ElementId) -> bool {
        self.raw.is_changed_here(element)
    }

    /// The nodes that the transaction has written, and the ends of the relationships that it has written, in no order.
    #[must_use]
    pub fn own_nodes(&self) -> Vec<NodeId> {
        self.raw.own_nodes()
    }

    /// The relationships at a node that the transaction has created or given valid times, with their other ends.
    #[must_use]
    pub fn own_neighbours(
        &self,
        node: NodeId,
        direction: Option<Direction>,
        types: &[TypeId],
    ) -> Vec<(RelationshipId, NodeId)> {
        self.raw.own_neighbours(node, direction, types)
    }

    /// Views of one transaction, or of none, show the same if their stamps are equal.
    #[must_use]
    pub fn stamp(&self) -> ViewStamp {
        self.raw.stamp()
    }

    /// Begins to follow the elements that the view's transaction writes.
    #[must_use]
    pub fn watch_elements(&self) -> ElementWatch {
        self.raw.watch_elements()
    }

    /// Begins to follow the nodes that the view's transaction writes.
    #[must_use]
    pub fn watch_nodes(&self) -> NodeWatch {
        NodeWatch(self.watch_elements())
    }
}

impl ElementWatch {
    /// Moves on to a view, and gives the elements that may differ there from the last view, ascending. `None` if any may:
    /// the view is of another version, instant or transaction, or it sees fewer writes.
    pub fn advance(&mut self, read: &GraphRead) -> Option<Vec<ElementId>> {
        self.advance_to(&read.raw)
    }
}

impl NodeWatch {
    /// The nodes among the elements that [`ElementWatch::advance`] gives.
    pub fn advance(&mut self, read: &GraphRead) -> Option<Vec<NodeId>> {
        let node = |element| match element {
            ElementId::Node(node) => Some(node),
            ElementId::Relationship(_) => None,
        };
        Some(self.0.advance(read)?.into_iter().filter_map(node).collect())
    }
}
