//! The neighbours of many nodes at once.
//!
//! Looking up a page costs more than copying a list from it, and so does waiting for its memory. So a batch looks a
//! page up once, and has the lists of several nodes fetched together. Where there is a page, no row is read.

use crate::blocks::{BLOCK_IDS, Space};
use crate::error::GraphError;
use crate::ids::{Direction, NodeId, RelationshipId, TypeId};
use crate::image::adjacency::{FETCHED_TOGETHER, Fetched};
use crate::image::at_hand::AtHand;
use crate::image::directory::Pages;
use crate::read::{GraphRead, keep_taken};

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
    /// Appends the relationships of some nodes, node after node, each node's in the order of
    /// [`expand`](GraphRead::expand). Stops after the node with which `out` would have `limit` entries or
    /// more, if all that are stored counted; returns how many nodes were done. At least one is.
    pub fn expand_batch(
        &self,
        nodes: &[NodeId],
        direction: Option<Direction>,
        types: &[TypeId],
        with_relationships: bool,
        limit: usize,
        out: &mut Expansion,
    ) -> Result<usize, GraphError> {
        if direction.is_none() || self.has_late() || self.hides_no_relationship() {
            return self.append_lists(nodes, direction, types, with_relationships, limit, out);
        }
        let known = out.relationships.len();
        let done = self.append_lists(nodes, direction, types, true, limit, out)?;
        if let Some(taken) =
            self.are_scanned(Space::Relationships, &out.relationships[known..], |_| true)?
        {
            keep_taken(&mut out.rows, &taken);
            keep_taken(&mut out.neighbours, &taken);
            keep_taken(&mut out.relationships, &taken);
        }
        if !with_relationships {
            out.relationships.truncate(known);
        }
        Ok(done)
    }

    /// The same, but a list that is copied from a page has what the view hides, too.
    fn append_lists(
        &self,
        nodes: &[NodeId],
        direction: Option<Direction>,
        types: &[TypeId],
        with_relationships: bool,
        limit: usize,
        out: &mut Expansion,
    ) -> Result<usize, GraphError> {
        let plain = direction.filter(|_| !self.has_late());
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
            let found = pages.clone().enumerate();
            let found =
                found.filter_map(|(row, (node, page))| Some((row, page?, node.0 % BLOCK_IDS)));
            let mut fetched = Fetched::default();
            fetched.fetch(found, types, with_relationships);
            for (row, (node, page)) in pages.enumerate() {
                match page.zip(plain) {
                    Some((page, direction))
                        if !self.has_created_at(node, direction, types, None) =>
                    {
                        self.note_adjacency(node, direction, types, None);
                        let ids = with_relationships.then_some(&mut out.relationships);
                        let (local, version) = (node.0 % BLOCK_IDS, self.rows.0);
                        match page.is_plain(local) {
                            true => fetched.append(row, &mut out.neighbours, ids),
                            false => {
                                _ = page.append(local, types, version, &mut out.neighbours, ids)
                            }
                        }
                    }
                    _ => self.expand(node, direction, types, |neighbour, id, _| {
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
