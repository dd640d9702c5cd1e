//! A bulk batch beside other writers: what they are certified against, and what it is.

use std::sync::Arc;

use super::BulkLoader;
use crate::footprint::{Footprint, ReadRanges, WriteKeys, fact};
use crate::ids::{Direction, ElementId, Version};
use crate::key_list::KeyList;
use crate::rows::AdjacencyKey;

impl BulkLoader {
    /// The keys that the batch writes, as a transaction of the same elements would have them.
    pub(super) fn write_keys(&self, adjacency: Arc<Vec<AdjacencyKey>>) -> WriteKeys {
        let mut keys = KeyList::default();
        let rows = self.index.iter().chain(&self.texts);
        keys.extend(rows.map(|row| fact::index(row)));
        let tokens = self.tokens.all();
        keys.extend(tokens.map(|(kind, _, name)| fact::token(kind, &name)));
        let records = self.records.clone();
        let more = adjacency.len() + 2 * records.len();
        WriteKeys::with_more(keys, more, move |keys| {
            for row in adjacency.iter() {
                keys.push(&fact::adjacency(&row.bytes()));
                if row.direction == Direction::Outgoing {
                    keys.push(&fact::relationship(row.type_id, row.relationship));
                }
            }
            for (element, ..) in records {
                keys.push(&fact::element(element));
                if let ElementId::Node(node) = element {
                    keys.push(&fact::node(node));
                }
            }
        })
    }

    /// What nobody else must have changed since the view, while nobody can commit.
    ///
    /// The batch relies on more facts than a footprint holds exactly. So this has those that others did write.
    pub(super) fn footprint(&self, adjacency: &[AdjacencyKey]) -> ReadRanges {
        let mut footprint = Footprint::default();
        footprint.point(&fact::schema());
        // If some are forgotten, the view is refused as too old.
        for commit in self.leader.commits_after(self.view).unwrap_or_default() {
            if let Some(key) = commit
                .keys
                .iter()
                .find(|key| self.relies_on(key, adjacency))
            {
                footprint.point(key);
            }
        }
        ReadRanges::new(footprint)
    }

    /// Whether a fact is of an end of the batch, whose rows must be sorted, or of one of its unique values.
    fn relies_on(&self, key: &[u8], adjacency: &[AdjacencyKey]) -> bool {
        let is_end = |node| {
            adjacency
                .binary_search_by_key(&node, |row| row.node)
                .is_ok()
        };
        let values = fact::read_index(key).and_then(|row| row.split_last_chunk::<8>());
        fact::read_node(key).is_some_and(is_end)
            || values.is_some_and(|(values, _element)| self.unique.contains_key(values))
    }

    /// Takes nothing for known of the nodes that others than its own commit have made or deleted since the view.
    pub(super) fn forget_changed_nodes(&mut self, own: Version) {
        let Some(commits) = self.leader.commits_after(self.view) else {
            return self.known.clear();
        };
        for commit in commits.iter().filter(|commit| commit.version != own) {
            for node in commit.keys.iter().filter_map(fact::read_node) {
                self.known.remove(node.0);
            }
        }
    }
}
