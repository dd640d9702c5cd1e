//! The neighbours of many nodes at once.
//!
//! Looking up a page costs more than copying a list from it, and so does waiting for its memory. So a batch takes its
//! pages from one listing, and has the lists of several nodes fetched together. Where there is a page, no row is read.

use std::ops::Range;

use crate::error::GraphError;
use crate::ids::{Direction, NodeId, RelationshipId, TypeId, Version};
use crate::page_cache::directory::Pages;
use crate::page_cache::pages::adjacency::{AdjacencyPage, FETCHED_TOGETHER, Fetched, Paged};
use crate::page_cache::recent_pages::{AtHand, shared_blocks};
use crate::read::{RawRead, keep_taken};
use crate::store::blocks::{BLOCK_IDS, Space};

/// For how many relationships of a node there is room before any is read, where their number is not known.
const DEGREE_EXPECTED: usize = 32;

/// For fewer nodes it takes as long to prefetch their lists as to wait for each.
const PREFETCHED_MIN: usize = 8;

/// What [`RawRead::expand_batch`] finds: one entry for each relationship.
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
    /// Has room for so many more entries, or for as many as are wanted.
    fn reserve(&mut self, entries: usize, wanted: Wanted<'_>) {
        let entries = entries.min(wanted.limit.saturating_sub(self.len()));
        self.rows.reserve(entries);
        self.neighbours.reserve(entries);
        if wanted.with_relationships {
            self.relationships.reserve(entries);
        }
    }

    /// Keeps those of the last entries that are taken.
    fn keep_taken(&mut self, taken: &[bool], wanted: Wanted<'_>) {
        keep_taken(&mut self.rows, taken);
        keep_taken(&mut self.neighbours, taken);
        if wanted.with_relationships {
            keep_taken(&mut self.relationships, taken);
        }
    }

    /// The places of the entries of a row, which begin at one if there are any.
    fn entries_of(&self, row: usize, first: usize) -> Range<usize> {
        let rows = self.rows[first..].iter();
        first..first + rows.take_while(|own| **own as usize == row).count()
    }

    /// Appends some entries of another.
    fn append(&mut self, other: &Self, entries: Range<usize>, wanted: Wanted<'_>) {
        self.rows.extend(&other.rows[entries.clone()]);
        self.neighbours.extend(&other.neighbours[entries.clone()]);
        if wanted.with_relationships {
            self.relationships.extend(&other.relationships[entries]);
        }
    }

    /// Appends the neighbours and relationships of two lists of a node in order. A loop is in both lists, and is taken once.
    fn merge(
        &mut self,
        node: NodeId,
        [(first, mut left), (second, mut right)]: [(&Self, Range<usize>); 2],
        wanted: Wanted<'_>,
    ) {
        let key =
            |list: &Self, at: usize| (list.neighbours[at], list.relationships.get(at).copied());
        let mut push = |(neighbour, id): (NodeId, Option<RelationshipId>)| {
            self.neighbours.push(neighbour);
            self.relationships
                .extend(id.filter(|_| wanted.with_relationships));
        };
        while !left.is_empty() && !right.is_empty() {
            let (one, other) = (key(first, left.start), key(second, right.start));
            let is_left = one <= other;
            if is_left || other.0 != node {
                push(if is_left { one } else { other });
            }
            left.start += usize::from(is_left);
            right.start += usize::from(!is_left);
        }
        left.for_each(|at| push(key(first, at)));
        right
            .map(|at| key(second, at))
            .filter(|entry| entry.0 != node)
            .for_each(push);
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

/// The arguments of [`RawRead::expand_batch`] that hold for all its nodes.
#[derive(Clone, Copy)]
struct Wanted<'t> {
    direction: Option<Direction>,
    types: &'t [TypeId],
    with_relationships: bool,
    limit: usize,
}

impl Wanted<'_> {
    const fn with_ids(self) -> Self {
        Self {
            with_relationships: true,
            ..self
        }
    }
}

/// Puts the listed page of each of some nodes into its place, and gives a bit for each node that is not plain. None unless all are
/// listed.
#[inline(never)]
fn fill<'p>(
    listed: &'p Pages<'_, AdjacencyPage>,
    nodes: &[NodeId],
    pages: &mut [Option<&'p AdjacencyPage>],
) -> Option<u64> {
    let mut others = 0;
    let places = nodes.iter().zip(pages).enumerate();
    let places = places.map(|(at, (node, place))| (node.0 / BLOCK_IDS, (at, node, place)));
    let are_listed = listed.each(places, |(at, node, place), it| {
        *place = Some(it.page);
        if !it.page.is_plain(node.0 % BLOCK_IDS, it.has_changes) {
            others |= 1 << at;
        }
    });
    are_listed.then_some(others)
}

/// A bit for each of some nodes that has no page or is not plain.
#[inline(never)]
fn not_plain(paged: Paged<'_, '_>) -> u64 {
    let each = paged.nodes.iter().zip(paged.pages).rev();
    each.fold(0, |bits, (node, page)| {
        let is_plain = page.is_some_and(|page| page.is_plain(node.0 % BLOCK_IDS, true));
        bits << 1 | u64::from(!is_plain)
    })
}

impl RawRead {
    /// Has the processor fetch the lists of the first of some nodes, which are about to be read one by one. Returns for how many
    /// nodes it need not be called again.
    pub fn prefetch_lists(
        &self,
        nodes: &[NodeId],
        direction: Option<Direction>,
        types: &[TypeId],
    ) -> usize {
        let nodes = &nodes[..nodes.len().min(FETCHED_TOGETHER)];
        let is_wanted = |own: &Direction| {
            nodes.len() >= PREFETCHED_MIN && direction.is_none_or(|only| only == *own)
        };
        for direction in Direction::ALL.into_iter().filter(is_wanted) {
            let (listed, mut pages) = (
                self.page_cache().adjacency_pages(direction, self.rows),
                [None; FETCHED_TOGETHER],
            );
            for (node, page) in nodes.iter().zip(&mut pages) {
                *page = listed.peek(node.0 / BLOCK_IDS);
            }
            let paged = Paged {
                first: 0,
                nodes,
                pages: &pages,
            };
            Fetched::new(paged, types, false).prefetch_middles();
            paged.prefetch_changes(not_plain(paged));
        }
        nodes.len()
    }

    /// Appends the relationships of some nodes, node after node, each node's in the order of
    /// [`expand`](RawRead::expand). Stops after the node with which `out` would have `limit` entries or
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
        let wanted = Wanted {
            direction,
            types,
            with_relationships,
            limit,
        };
        if self.hides_none_of(types) {
            return self.append_lists(nodes, wanted, out);
        }
        let is_written = self.written_in(Space::Relationships).is_some();
        match self.newer(Space::Relationships) {
            None if !is_written => self.append_shown(&self.without_times(), nodes, wanted, out),
            None if direction.is_some() => self.append_shown(self, nodes, wanted, out),
            Some(newer) if !is_written => self.append_with_backdated(newer, nodes, wanted, out),
            _ => self.append_each(nodes, wanted, out),
        }
    }

    /// The same for those that the view shows of the lists of another with the same rows.
    fn append_shown(
        &self,
        stored: &Self,
        nodes: &[NodeId],
        wanted: Wanted<'_>,
        out: &mut Expansion,
    ) -> Result<usize, GraphError> {
        let known = out.relationships.len();
        let done = stored.append_lists(nodes, wanted.with_ids(), out)?;
        let ids = &out.relationships[known..];
        if let Some(taken) = self.are_scanned(Space::Relationships, ids, |_| true)? {
            out.keep_taken(&taken, wanted);
        }
        if !wanted.with_relationships {
            out.relationships.truncate(known);
        }
        Ok(done)
    }

    /// The same where some relationships are backdated. A node that has those and others is read by itself, to put them in order.
    fn append_with_backdated(
        &self,
        newer: &Self,
        nodes: &[NodeId],
        wanted: Wanted<'_>,
        out: &mut Expansion,
    ) -> Result<usize, GraphError> {
        let Some(ended) = self.ended_lists()? else {
            return self.append_each(nodes, wanted, out);
        };
        let rest = Wanted {
            limit: wanted.limit.saturating_sub(out.len()),
            ..wanted
        };
        let (mut backdated, mut stored) = (Expansion::default(), Expansion::default());
        let mut done = newer.append_lists(nodes, rest.with_ids(), &mut backdated)?;
        backdated.keep_taken(
            &self.are_backdated_and_hold(&backdated.relationships)?,
            wanted,
        );
        if self.rows > Version(0) {
            done = self.append_shown(&self.without_times(), &nodes[..done], rest, &mut stored)?;
        } else {
            self.note_wanted(&nodes[..done], wanted);
            if ended.is_empty() {
                out.append(&backdated, 0..backdated.len(), wanted);
                return Ok(done);
            }
        }
        let (mut of_backdated, mut of_stored) = (0..0, 0..0);
        for (row, node) in nodes[..done].iter().enumerate() {
            of_backdated = backdated.entries_of(row, of_backdated.end);
            of_stored = stored.entries_of(row, of_stored.end);
            if ended.has_list(*node, wanted.direction)
                || !(of_backdated.is_empty() || of_stored.is_empty())
            {
                self.append_one(row, *node, None, wanted, out)?;
            } else {
                out.append(&backdated, of_backdated.clone(), wanted);
                out.append(&stored, of_stored.clone(), wanted);
            }
        }
        Ok(done)
    }

    /// The same node by node.
    fn append_each(
        &self,
        nodes: &[NodeId],
        wanted: Wanted<'_>,
        out: &mut Expansion,
    ) -> Result<usize, GraphError> {
        out.reserve(nodes.len() * DEGREE_EXPECTED, wanted);
        for (row, node) in nodes.iter().enumerate() {
            self.append_one(row, *node, None, wanted, out)?;
            if out.len() >= wanted.limit {
                return Ok(row + 1);
            }
        }
        Ok(nodes.len())
    }

    /// The same, but a list that is copied from a page has what the view hides, too.
    fn append_lists(
        &self,
        nodes: &[NodeId],
        wanted: Wanted<'_>,
        out: &mut Expansion,
    ) -> Result<usize, GraphError> {
        let is_full = |out: &Expansion| out.len() >= wanted.limit;
        let Some(direction) = wanted.direction.filter(|_| !is_full(out)) else {
            return match wanted.types.len() == 1
                && nodes.len() >= PREFETCHED_MIN
                && !is_full(out)
                && self.hides_none_of(wanted.types)
            {
                true => self.append_both_ways(nodes, wanted, out),
                false => self.append_each(nodes, wanted, out),
            };
        };
        let listed = self.page_cache().adjacency_pages(direction, self.rows);
        let find = |id| {
            let find = || {
                self.page_cache()
                    .adjacency_of_block(NodeId(id), direction, 1, self.rows)
            };
            listed.get(id / BLOCK_IDS, find)
        };
        let all = nodes.iter().map(|node| node.0);
        let (is_sparse, mut at_hand, mut done) = (shared_blocks(all.clone()).is_none(), None, 0);
        while done < nodes.len() && !is_full(out) {
            let some = &nodes[done..nodes.len().min(done + FETCHED_TOGETHER)];
            let (ids, mut pages) = (some.iter().map(|node| node.0), [None; FETCHED_TOGETHER]);
            let pages = &mut pages[..some.len()];
            let mut others = is_sparse.then(|| fill(&listed, some, pages)).flatten();
            if others.is_none() {
                let at_hand = at_hand.get_or_insert_with(|| AtHand::new(all.clone()));
                at_hand.fill(ids, find, pages);
            }
            if self.written_in(Space::Relationships).is_some() {
                for (node, page) in some.iter().zip(&mut *pages) {
                    if self.has_created_at(*node, direction, wanted.types, None) {
                        (*page, others) = (None, None);
                    }
                }
            }
            let paged = Paged {
                first: done,
                nodes: some,
                pages,
            };
            let fetched = Fetched::new(paged, wanted.types, wanted.with_relationships);
            // The deltas are asked while the lists are on their way from memory.
            let others = others.unwrap_or_else(|| not_plain(paged));
            // Those that follow may have twice as many each, before the entries have to move.
            let (entries, rest) = (fetched.entries, nodes.len() - done - some.len());
            if out.rows.capacity() < out.len() + entries {
                out.reserve(entries + 2 * entries * rest / some.len(), wanted);
            }
            done = self.append_together(paged, fetched, others, wanted, out)?;
        }
        self.note_wanted(&nodes[..done], wanted);
        Ok(done)
    }

    /// The same for one type in both directions: the lists of each direction are read together, and merged.
    fn append_both_ways(
        &self,
        nodes: &[NodeId],
        wanted: Wanted<'_>,
        out: &mut Expansion,
    ) -> Result<usize, GraphError> {
        let (mut lists, mut done) = ([Expansion::default(), Expansion::default()], nodes.len());
        for (direction, list) in Direction::ALL.into_iter().zip(&mut lists) {
            let one_way = Wanted {
                direction: Some(direction),
                limit: wanted.limit - out.len(),
                ..wanted
            };
            done = self.append_lists(&nodes[..done], one_way, list)?;
        }
        let [first, second] = &lists;
        out.reserve(first.len() + second.len(), wanted);
        let (mut of_first, mut of_second) = (0..0, 0..0);
        for (row, node) in nodes[..done].iter().enumerate() {
            of_first = first.entries_of(row, of_first.end);
            of_second = second.entries_of(row, of_second.end);
            out.merge(
                *node,
                [(first, of_first.clone()), (second, of_second.clone())],
                wanted,
            );
            out.rows.resize(out.neighbours.len(), row as u32);
            if out.len() >= wanted.limit {
                return Ok(row + 1);
            }
        }
        Ok(done)
    }

    /// Notes that the lists of some nodes were read.
    #[inline]
    fn note_wanted(&self, nodes: &[NodeId], wanted: Wanted<'_>) {
        for direction in Direction::ALL {
            if self.notes_reads() && wanted.direction.is_none_or(|own| own == direction) {
                self.note_lists(nodes, direction, wanted.types);
            }
        }
    }

    /// The same for some nodes with their pages and lists; `others` has a bit for each that is read by itself. Returns the row that
    /// is next.
    #[inline]
    fn append_together(
        &self,
        paged: Paged<'_, '_>,
        mut fetched: Fetched<'_>,
        mut others: u64,
        wanted: Wanted<'_>,
        out: &mut Expansion,
    ) -> Result<usize, GraphError> {
        let Paged {
            first,
            nodes,
            pages,
            ..
        } = paged;
        let mut next = first;
        loop {
            let at = nodes.len().min(others.trailing_zeros() as usize);
            if let Some(last) = fetched.append(next..first + at, wanted.limit, out) {
                return Ok(last + 1);
            }
            let Some(&node) = nodes.get(at) else {
                return Ok(first + at);
            };
            self.append_one(first + at, node, pages[at], wanted, out)?;
            (next, others) = (first + at + 1, others & (others - 1));
            if out.len() >= wanted.limit {
                return Ok(next);
            }
        }
    }

    /// The same for one node, from its page if it is given one.
    #[inline]
    fn append_one(
        &self,
        row: usize,
        node: NodeId,
        page: Option<&AdjacencyPage>,
        wanted: Wanted<'_>,
        out: &mut Expansion,
    ) -> Result<(), GraphError> {
        let mut ids = wanted.with_relationships.then_some(&mut out.relationships);
        match page {
            Some(page) => {
                _ = page.append(
                    node.0 % BLOCK_IDS,
                    wanted.types,
                    self.rows.0,
                    &mut out.neighbours,
                    ids,
                )
            }
            None => self.expand(node, wanted.direction, wanted.types, |neighbour, id, _| {
                out.neighbours.push(neighbour);
                if let Some(ids) = &mut ids {
                    ids.push(id);
                }
            })?,
        }
        out.rows.resize(out.neighbours.len(), row as u32);
        Ok(())
    }
}
