//! Removing what a job had loaded, so that it can begin anew.
//!
//! Its commits say what they touched; what did not exist before them was made by them. A removal has many
//! commits and can be stopped: the job remembers that it is half removed.

use std::sync::atomic::AtomicBool;

use retrograph_graph::Period;
use retrograph_graph::ids::{ElementId, NodeId, RelationshipId, Version};
use retrograph_graph::{Graph, Isolation, Sequence, Transaction};

use super::{LoadError, Loader};
use crate::jobs::{Job, is_cancelled};
use crate::watermark::{State, Watermark};

/// How many elements one commit removes.
const COMMIT_ELEMENTS: u64 = 20_000;

/// A transaction that removes, and how many elements so far.
struct Removal {
    transaction: Transaction,
    count: u64,
}

impl Loader<'_> {
    /// Removes the nodes and relationships that a job made, and what others hung on these nodes. False
    /// if it was cancelled.
    pub(super) fn remove(&mut self, job: &Job, cancelled: &AtomicBool) -> Result<bool, LoadError> {
        let (mut nodes, mut relationships) = (Vec::new(), Vec::new());
        for step in &job.steps {
            let header = self.graph.commit_header(step.version)?;
            if self.options.history || header.is_some_and(|header| header.asserted) {
                return Err(LoadError::HistoryStays);
            }
            self.made_in(step.version, &mut nodes, &mut relationships)?;
        }
        self.is_first = false;
        let mut removal = self.begin_removal();
        for relationship in relationships {
            let is_timed = removal
                .transaction
                .read()
                .has_times_since(relationship.into(), Version(0))?;
            self.remove_relationship(&mut removal, relationship, is_timed)?;
            if removal.count >= COMMIT_ELEMENTS {
                removal = self.commit_removal(removal, State::Removing)?;
                if is_cancelled(cancelled) {
                    return Ok(false);
                }
            }
        }
        for node in nodes {
            let read = removal.transaction.read();
            // A node with stated times goes for all of its time, whether it holds now or not.
            let is_timed = read.has_times_since(node.into(), Version(0))?;
            let mut attached = Vec::new();
            if is_timed {
                attached = removal
                    .transaction
                    .relationships_within(node, Some(Period::ALWAYS))?;
            } else if read.node_exists(node)? {
                read.expand(node, None, &[], |_, id, _| attached.push(id))?;
            } else {
                continue;
            }
            for relationship in attached {
                self.remove_relationship(&mut removal, relationship, is_timed)?;
                if removal.count >= COMMIT_ELEMENTS {
                    removal = self.commit_removal(removal, State::Removing)?;
                }
            }
            let transaction = &removal.transaction;
            match is_timed {
                true => transaction.hold(Sequence::default(), node.into(), &[])?,
                false => transaction.delete_node(Sequence::default(), node)?,
            }
            removal.count += 1;
            self.report.nodes_removed += 1;
            if removal.count >= COMMIT_ELEMENTS {
                removal = self.commit_removal(removal, State::Removing)?;
                if is_cancelled(cancelled) {
                    return Ok(false);
                }
            }
        }
        self.commit_removal(removal, State::Removed)?;
        self.is_first = true;
        Ok(true)
    }

    /// The elements that a version has and the one before it had not.
    fn made_in(
        &self,
        version: Version,
        nodes: &mut Vec<NodeId>,
        relationships: &mut Vec<RelationshipId>,
    ) -> Result<(), LoadError> {
        let Some(record) = self.graph.commit_record(version)? else {
            return Ok(());
        };
        let before = Graph::read_at(self.graph, Version(version.0 - 1))?;
        let after = Graph::read_at(self.graph, version)?;
        for element in record.touched {
            match element {
                ElementId::Node(node) => {
                    if after.node(node)?.is_some() && before.node(node)?.is_none() {
                        nodes.push(node);
                    }
                }
                ElementId::Relationship(id) => {
                    if after.ends(id)?.is_some() && before.ends(id)?.is_none() {
                        relationships.push(id);
                    }
                }
            }
        }
        Ok(())
    }

    fn begin_removal(&self) -> Removal {
        Removal {
            transaction: self.graph.begin(Isolation::Snapshot),
            count: 0,
        }
    }

    fn remove_relationship(
        &mut self,
        removal: &mut Removal,
        id: RelationshipId,
        for_all_time: bool,
    ) -> Result<(), LoadError> {
        let transaction = &removal.transaction;
        if for_all_time && !transaction.pieces(id.into(), Period::ALWAYS)?.is_empty() {
            transaction.hold(Sequence::default(), id.into(), &[])?;
        } else if !for_all_time && transaction.read().ends(id)?.is_some() {
            transaction.delete_relationship(Sequence::default(), id)?;
        } else {
            return Ok(());
        }
        removal.count += 1;
        self.report.relationships_removed += 1;
        Ok(())
    }

    /// Commits what was removed, and begins the next part, which sees it.
    fn commit_removal(&mut self, removal: Removal, state: State) -> Result<Removal, LoadError> {
        let watermark = Watermark {
            state,
            ..Watermark::default()
        };
        let committed = removal.transaction.commit(self.info(None, watermark)?)?;
        self.step_on();
        self.report.count_commit(committed);
        Ok(self.begin_removal())
    }
}
