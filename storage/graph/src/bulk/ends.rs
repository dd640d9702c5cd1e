//! The nodes that are known to exist, so that a load need not ask the store for each end of a relationship.

use std::ops::ControlFlow;

use crate::error::GraphError;
use crate::ids::{LabelId, NodeId, Version};
use crate::log::replica::Replica;
use crate::store::kv::Family;
use crate::store::rows::closed::SetRange;
use crate::store::rows::meta::Statistic;
use crate::store::rows::{label_prefix, read_trailing_node};
use crate::value::column::Bitmap;

/// So many rows of a label are read in about the time that it takes to fetch a record from its file. Once lookups have cost as
/// much as all of them, they are read.
const ROWS_PER_LOOKUP: u64 = 128;

/// See the module. They exist in the view, or are of the load.
#[derive(Default)]
pub(super) struct KnownEnds {
    nodes: Bitmap,
    /// How many nodes were looked up, by their first label, since all of it were read.
    lookups: foldhash::HashMap<LabelId, u64>,
}

impl KnownEnds {
    pub fn insert(&mut self, node: NodeId) {
        self.nodes.set(node.0 as usize);
    }

    pub fn remove(&mut self, node: NodeId) {
        self.nodes.unset(node.0 as usize);
    }

    /// Fails unless a node is known, or exists at the version of the view.
    #[inline]
    pub fn check(
        &mut self,
        replica: &Replica,
        view: Version,
        node: NodeId,
    ) -> Result<(), GraphError> {
        match self.nodes.contains(node.0 as usize) {
            true => Ok(()),
            false => self.look_up(replica, view, node),
        }
    }

    fn look_up(
        &mut self,
        replica: &Replica,
        view: Version,
        node: NodeId,
    ) -> Result<(), GraphError> {
        let stored = replica.stored(view);
        let label = stored.element(node.into(), |record| Ok(record.labels().next()))?;
        let label = label.ok_or(GraphError::NoSuchEnd(node))?;
        self.insert(node);
        let Some(label) = label else {
            return Ok(());
        };
        let lookups = self.lookups.entry(label).or_default();
        *lookups += 1;
        if *lookups * ROWS_PER_LOOKUP < replica.count_now(Statistic::Label(label)) {
            return Ok(());
        }
        *lookups = 0;
        let set = SetRange::new(Family::Index, label_prefix(label));
        stored.scan_set(&set, &[], None, &mut |rest| {
            self.insert(read_trailing_node(rest)?);
            Ok(ControlFlow::Continue(()))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::graph::Graph;
    use crate::log::commit::CommitInfo;

    #[test]
    fn a_label_is_read_once_lookups_have_cost_as_much() {
        let graph = Graph::in_memory().unwrap();
        let mut loader = graph.bulk().unwrap();
        let [people, others] = ["Person", "Other"].map(|name| {
            let label = loader.label_id(name);
            let nodes = (0..3 * ROWS_PER_LOOKUP).map(|_| loader.create_node(&[label], vec![]));
            nodes.collect::<Result<Vec<_>, _>>().unwrap()
        });
        let view = loader.commit(CommitInfo::default()).unwrap().version;
        let mut ends = KnownEnds::default();
        for (node, expected) in people.iter().zip([1, 2, people.len()]) {
            ends.check(&graph.replica(), view, *node).unwrap();
            let all = people.iter().chain(&others);
            let known = all.filter(|node| ends.nodes.contains(node.0 as usize));
            assert_eq!(known.count(), expected);
        }
    }
}
