//! A bulk batch beside other writers: what they are certified against, and what it is.

use std::cell::LazyCell;
use std::sync::Arc;

use super::batch::Batch;
use crate::ids::{ElementId, Version};
use crate::log::leadership::Leader;
use crate::log::sequencer::RECENT_BYTES_MAX;
use crate::store::key_list::KeyList;
use crate::store::rows::label_key;
use crate::transaction::footprint::{Footprint, ReadRanges, Recent, WriteKeys, fact};

/// What a batch relies on. The leadership keeps the keys of later commits while it lasts.
pub(super) struct View {
    pub leader: Arc<Leader>,
    pub version: Version,
    /// The version of the batch before, if that is later.
    pub ahead: Option<Version>,
}

impl Drop for View {
    fn drop(&mut self) {
        self.leader.leave(self.version);
    }
}

impl View {
    pub fn latest(leader: &Arc<Leader>) -> Self {
        Self {
            leader: Arc::clone(leader),
            version: leader.enter(),
            ahead: None,
        }
    }

    /// The commits after it, but for that of the batch before; `None` unless each of their keys is known.
    pub fn commits_of_others(&self) -> Option<Vec<Recent>> {
        let mut commits = self.leader.commits_after(self.version)?;
        commits.retain(|commit| Some(commit.version) != self.ahead);
        Some(commits)
    }
}

impl Batch {
    /// Whether its keys take much of the room for those of recent commits. Were they forgotten, a batch with an earlier view
    /// would be refused.
    pub(super) fn is_large(&self) -> bool {
        let rows = self.index.iter().chain(&self.facts);
        let row_bytes: usize = rows.map(|row| row.len()).sum();
        row_bytes + WriteKeys::size_of(self.index.len() + self.lazy_keys()) > RECENT_BYTES_MAX / 4
    }

    /// About how many keys its elements, their labels and their adjacency have.
    fn lazy_keys(&self) -> usize {
        2 * (self.links.len() + self.records.len()) + self.labels.len()
    }

    /// The keys that the batch writes, as a transaction of the same elements would have them.
    pub(super) fn write_keys(&self) -> WriteKeys {
        let mut keys = KeyList::default();
        let rows = self.index.iter().chain(&self.facts);
        keys.extend(rows.map(|row| fact::index(row)));
        let tokens = self.tokens.all();
        keys.extend(tokens.map(|(kind, _, name)| fact::token(kind, &name)));
        let nodes = self.records.iter().filter_map(|record| match record.0 {
            ElementId::Node(node) => Some(node),
            ElementId::Relationship(_) => None,
        });
        let (nodes, links, labels) = (
            Vec::from_iter(nodes),
            Arc::clone(&self.links),
            self.labels.clone(),
        );
        WriteKeys::with_more(keys, self.lazy_keys(), move |keys| {
            for link in links.iter() {
                keys.push(&fact::element(link.id.into()));
                keys.push(&fact::relationship(link.type_id, link.id));
                for row in link.rows() {
                    keys.push(&fact::adjacency(&row.bytes()));
                }
            }
            keys.extend(
                labels
                    .into_iter()
                    .map(|(label, node)| fact::index(&label_key(label, node))),
            );
            for node in nodes {
                keys.push(&fact::element(node.into()));
                keys.push(&fact::node(node));
            }
        })
    }

    /// What nobody else must have changed since the view, while nobody can commit.
    ///
    /// The batch relies on more facts than a footprint holds exactly. So this has those that others did write.
    pub(super) fn footprint(&self, view: &View) -> ReadRanges {
        let ends = LazyCell::new(|| {
            let ends = self.links.iter().flat_map(|link| link.ends);
            foldhash::HashSet::from_iter(ends)
        });
        // Whether a fact is of an end of the batch, or of one of its unique values.
        let is_relied_on = |key: &&[u8]| {
            let values = fact::read_index(key).and_then(|row| row.split_last_chunk::<8>());
            fact::read_node(key).is_some_and(|node| ends.contains(&node))
                || values.is_some_and(|(values, _element)| self.unique.get(values).is_some())
        };
        let mut footprint = Footprint::default();
        footprint.point(&fact::schema());
        let commits = view.commits_of_others();
        if commits.is_none() {
            let (lower, upper) = fact::everything();
            footprint.range(&lower, &upper);
        }
        for commit in commits.unwrap_or_default() {
            if let Some(key) = commit.keys.iter().find(is_relied_on) {
                footprint.point(key);
            }
        }
        ReadRanges::new(footprint)
    }
}
