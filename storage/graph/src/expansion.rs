//! The neighbours of many nodes at once.
//!
//! Looking up a page costs more than copying a list from it, and so does waiting for its memory. So a batch looks a
//! page up once, and has the lists of several nodes fetched together. Where there is a page, no row is read.

use crate::blocks::{BLOCK_IDS, Space};
use crate::error::GraphError;
use crate::ids::{Direction, NodeId, RelationshipId, TypeId};
use crate::image::adjacency::{AdjacencyPage, FETCHED_TOGETHER};
use crate::image::at_hand::AtHand;
use crate::image::directory::Pages;
use crate::read::GraphRead;

/// Counting so many relationships takes far longer than remembering their number.
const HUB_DEGREE_MIN: u64 = 256;

/// What [`GraphRead::expand_batch`] finds: one entry for each relationship.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Expansion {
    /// The place of the node in the batch it came from.
    pub rows: Vec<u32>,
    /// The node at the other end.
    pub neighbours: Vec<NodeId>,
    /// The relationships; stays empty if they were not asked for.
    pub relationships: Vec<RelationshipId>,
}

impl Expansion {
    /// One with room for so many entries.
    #[must_use]
    pub fn with_capacity(entries: usize, with_relationships: bool) -> Self {
        Self {
            rows: Vec::with_capacity(entries),
            neighbours: Vec::with_capacity(entries),
            relationships: Vec::with_capacity(if with_relationships { entries } else { 0 }),
        }
    }

    /// Forgets the entries and keeps the memory.
    pub fn clear(&mut self) {
        self.rows.clear();
        self.neighbours.clear();
        self.relationships.clear();
    }

    /// The number of entries.
    #[must_use]
    pub fn len(&self) -> usize {
        self.rows.len()
    }

    /// Whether there are no entries.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }
}

impl GraphRead {
    /// Appends the number of relationships of each node, counted as
    /// [`degree`](GraphRead::degree) does.
    pub fn degrees(
        &self,
        nodes: &[NodeId],
        direction: Option<Direction>,
        types: &[TypeId],
        out: &mut Vec<u64>,
    ) -> Result<(), GraphError> {
        let mut page = None;
        let mut page_block = None;
        // Where relationships are passed one by one, a node that has many is counted once.
        let mut hubs = std::collections::BTreeMap::new();
        // Nodes that follow one another in a block are counted at once.
        let follows = |node: &NodeId, next: &NodeId| {
            node.0.wrapping_add(1) == next.0 && !next.0.is_multiple_of(BLOCK_IDS)
        };
        for run in nodes.chunk_by(follows) {
            let block = run[0].0 / BLOCK_IDS;
            if page_block != Some(block) {
                page_block = Some(block);
                let direction = direction.filter(|_| self.is_plain(Space::Relationships));
                page = direction.and_then(|of| {
                    self.images()
                        .adjacency_of_block(run[0], of, run.len(), self.rows)
                });
            }
            let (Some(found), Some(direction)) = (&page, direction) else {
                for node in run {
                    let degree = match hubs.get(node) {
                        Some(degree) => *degree,
                        None => self.degree(*node, direction, types)?,
                    };
                    if degree >= HUB_DEGREE_MIN {
                        hubs.insert(*node, degree);
                    }
                    out.push(degree);
                }
                continue;
            };
            if self.notes_reads() {
                for node in run {
                    self.note_adjacency(*node, direction, types, None);
                }
            }
            let (known, local) = (out.len(), run[0].0 % BLOCK_IDS);
            out.resize(known + run.len(), 0);
            let counts = &mut out[known..];
            let versions = found.from.0..=self.rows.0;
            found.page.count(local, types, versions, counts);
        }
        Ok(())
    }

    /// Appends the relationships of some nodes, node after node, each node's in the order of
    /// [`expand`](GraphRead::expand). Stops after the node with which `out` has `limit` entries or
    /// more; returns how many nodes were done. At least one is.
    pub fn expand_batch(
        &self,
        nodes: &[NodeId],
        direction: Option<Direction>,
        types: &[TypeId],
        with_relationships: bool,
        limit: usize,
        out: &mut Expansion,
    ) -> Result<usize, GraphError> {
        let plain = direction.filter(|_| self.is_plain(Space::Relationships));
        let listed = plain.map_or_else(Pages::none, |of| {
            self.images().adjacency_pages(of, self.rows)
        });
        let find = |id| {
            let find = || {
                self.images()
                    .adjacency_of_block(NodeId(id), plain?, 1, self.rows)
            };
            listed.get(id / BLOCK_IDS, find)
        };
        let (mut at_hand, mut done) = (AtHand::new(nodes.iter().map(|node| node.0)), 0);
        for nodes in nodes.chunks(FETCHED_TOGETHER) {
            let mut numbers = [0; FETCHED_TOGETHER];
            let places = at_hand.places(nodes.iter().map(|node| node.0), find);
            for (number, place) in numbers.iter_mut().zip(places) {
                *number = place.0;
            }
            let pages = nodes.iter().zip(numbers);
            let pages = pages.map(|(node, number)| (*node, at_hand.page(number)));
            let found = pages
                .clone()
                .filter_map(|(node, page)| Some((page?, node.0 % BLOCK_IDS)));
            AdjacencyPage::fetch(found, types, with_relationships);
            for (node, page) in pages {
                match page.zip(plain) {
                    Some((page, direction)) => {
                        self.note_adjacency(node, direction, types, None);
                        let ids = with_relationships.then_some(&mut out.relationships);
                        let (local, version) = (node.0 % BLOCK_IDS, self.rows.0);
                        page.append(local, types, version, &mut out.neighbours, ids);
                    }
                    None => self.expand(node, direction, types, |neighbour, id, _| {
                        out.neighbours.push(neighbour);
                        if with_relationships {
                            out.relationships.push(id);
                        }
                    })?,
                }
                out.rows.resize(out.neighbours.len(), done as u32);
                done += 1;
                if out.neighbours.len() >= limit {
                    return Ok(done);
                }
            }
        }
        Ok(nodes.len())
    }
}
