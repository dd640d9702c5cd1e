//! How many relationships nodes have. Where all stored ones count, pages tell without a look at them.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::repeat_n;

use smallvec::SmallVec;

use super::expansion::Expansion;
use crate::ids::{Direction, NodeId, TypeId};
use crate::page_cache::directory::{Found, Pages};
use crate::page_cache::pages::adjacency::AdjacencyPage;
use crate::read::{RawRead, Result};
use crate::store::blocks::{BLOCK_IDS, Space};
use crate::store::kv::Family;
use crate::store::rows::{
    AdjacencyKey, adjacency_prefix, adjacency_type_prefix, prefix_end, read_from,
};

/// Counting so many relationships takes far longer than remembering their number.
const HUB_DEGREE_MIN: u64 = 256;

/// About so many relationships are listed at a time, where they have to be.
const LISTED_TOGETHER: usize = 4_096;

/// They are of so many nodes at most.
const LISTED_NODES_MAX: usize = 512;

/// Without a page, so many nodes that follow one another share a cursor.
const SHARED_CURSOR_NODES: usize = 8;

/// It passes so many other rows before it seeks, which after an import looks into many files.
const STEPS_MAX: usize = 32;

/// The relationships of one direction that are counted.
#[derive(Clone, Copy)]
struct Counted<'t> {
    direction: Direction,
    types: &'t [TypeId],
    with_loops: bool,
}

impl<'t> Counted<'t> {
    /// The parts of a degree. Where both directions count, loops are among the outgoing ones.
    fn parts(direction: Option<Direction>, types: &'t [TypeId]) -> (Self, Option<Self>) {
        let part = |direction, with_loops| Self {
            direction,
            types,
            with_loops,
        };
        (
            part(direction.unwrap_or(Direction::Outgoing), true),
            direction
                .is_none()
                .then(|| part(Direction::Incoming, false)),
        )
    }
}

/// How many of some nodes, from the first on, follow one another in its block.
fn length_of_row(nodes: &[NodeId]) -> usize {
    // Looking at so many takes hardly longer than at one.
    const TOGETHER: usize = 32;
    let Some(&NodeId(first)) = nodes.first() else {
        return 0;
    };
    let nodes = &nodes[..nodes.len().min((BLOCK_IDS - first % BLOCK_IDS) as usize)];
    let gap = |at: usize, node: &NodeId| node.0 ^ (first + at as u64);
    let mut length = 0;
    while let Some(some) = nodes[length..].first_chunk::<TOGETHER>()
        && gap(length + TOGETHER - 1, &some[TOGETHER - 1]) == 0
        && (length..)
            .zip(some)
            .fold(0, |gaps, (at, node)| gaps | gap(at, node))
            == 0
    {
        length += TOGETHER;
    }
    let rest = (length..).zip(&nodes[length..]);
    length + rest.take_while(|(at, node)| gap(*at, node) == 0).count()
}

impl RawRead {
    /// The number of relationships of a node, counted as [`expand`](RawRead::expand) would.
    pub fn degree(
        &self,
        node: NodeId,
        direction: Option<Direction>,
        types: &[TypeId],
    ) -> Result<u64> {
        let (first, second) = Counted::parts(direction, types);
        Ok(self.count_at(node, first)?
            + second.map_or(Ok(0), |second| self.count_at(node, second))?)
    }

    /// About the same, to tell whether they are worth reading; none if it is more than `max`. No more rows than that are read.
    pub fn degree_within(
        &self,
        node: NodeId,
        direction: Option<Direction>,
        types: &[TypeId],
        max: u64,
    ) -> Result<Option<u64>> {
        if let Some(newer) = self.newer(Space::Relationships) {
            return newer.degree_within(node, direction, types, max);
        }
        let ((first, second), mut count) = (Counted::parts(direction, types), 0);
        for counted in std::iter::once(first).chain(second) {
            // To find the loops would take a search of the list.
            let counted = Counted {
                with_loops: true,
                ..counted
            };
            let mut more = [0];
            match self
                .page_cache()
                .adjacency(node, counted.direction, self.rows)
            {
                Some(found) => self.count_by_page(&found, &[node], counted, &mut more),
                None => {
                    more[0] = self.count_current(node, counted, max.saturating_add(1) - count)?
                }
            }
            count += more[0];
            if count > max {
                return Ok(None);
            }
        }
        Ok(Some(count))
    }

    /// Counts the current rows of a node, up to a number, and what the transaction has created there.
    fn count_current(&self, node: NodeId, counted: Counted<'_>, max: u64) -> Result<u64> {
        let Counted {
            direction, types, ..
        } = counted;
        let of_types = types
            .iter()
            .map(|id| adjacency_type_prefix(node, direction, *id));
        let (stored, mut count) = (self.stored(), 0);
        for prefix in of_types.chain(types.is_empty().then(|| adjacency_prefix(node, direction))) {
            let mut rows =
                stored
                    .store
                    .scan(Family::Adjacency, &prefix, &prefix_end(&prefix), false)?;
            while rows.valid() && count < max {
                count += 1;
                rows.next();
            }
            rows.status()?;
        }
        self.own_adjacency(node, direction, types, None, &mut |_, _, _| count += 1);
        Ok(count)
    }

    /// Appends the degree of each of some nodes.
    pub fn degrees(
        &self,
        nodes: &[NodeId],
        direction: Option<Direction>,
        types: &[TypeId],
        out: &mut Vec<u64>,
    ) -> Result<()> {
        let ((first, second), known) = (Counted::parts(direction, types), out.len());
        out.resize(known + nodes.len(), 0);
        self.count_at_each(nodes, first, &mut out[known..])?;
        if let Some(second) = second {
            let mut more: SmallVec<u64, 8> = repeat_n(0, nodes.len()).collect();
            self.count_at_each(nodes, second, &mut more)?;
            out[known..]
                .iter_mut()
                .zip(more)
                .for_each(|(count, more)| *count += more);
        }
        Ok(())
    }

    fn count_at(&self, node: NodeId, counted: Counted<'_>) -> Result<u64> {
        let (page, mut count) = (
            || {
                self.page_cache()
                    .adjacency(node, counted.direction, self.rows)
            },
            [0],
        );
        match self.hides_none_of(counted.types).then(page).flatten() {
            Some(found) => self.count_by_page(&found, &[node], counted, &mut count),
            None => self.adjacency(
                node,
                counted.direction,
                counted.types,
                None,
                &mut |_, other, _| count[0] += u64::from(counted.with_loops || other != node),
            )?,
        }
        Ok(count[0])
    }

    /// Fills in counts that are zero.
    fn count_at_each(
        &self,
        nodes: &[NodeId],
        counted: Counted<'_>,
        counts: &mut [u64],
    ) -> Result<()> {
        if !self.hides_none_of(counted.types) {
            return self.count_by_lists(nodes, counted, counts);
        }
        let (mut page, mut page_block, mut done) = (None, None, 0);
        let listed = self.written().is_none().then(|| {
            self.page_cache()
                .adjacency_pages(counted.direction, self.rows)
        });
        // Where relationships are passed one by one, a node that has many is counted once.
        let mut hubs = BTreeMap::new();
        while done < nodes.len() {
            if let Some(listed) = &listed {
                let more =
                    self.count_scattered(listed, &nodes[done..], counted, &mut counts[done..]);
                self.note_lists(&nodes[done..done + more], counted.direction, counted.types);
                done += more;
                if done == nodes.len() {
                    break;
                }
            }
            // Nodes that follow one another in a block are counted at once.
            let run = &nodes[done..][..length_of_row(&nodes[done..])];
            let (block, counts) = (run[0].0 / BLOCK_IDS, &mut counts[done..done + run.len()]);
            done += run.len();
            if page_block.replace(block) != Some(block) {
                page = self.page_cache().adjacency_of_block(
                    run[0],
                    counted.direction,
                    run.len(),
                    self.rows,
                );
            }
            let has_hub = hubs.range(run[0]..=run[run.len() - 1]).next().is_some();
            match &page {
                Some(found) if !has_hub => self.count_by_page(found, run, counted, counts),
                None if !has_hub && self.count_by_rows(run, counted, counts)? => {}
                _ => {
                    for (node, count) in run.iter().zip(&mut *counts) {
                        *count = hubs
                            .get(node)
                            .copied()
                            .map_or_else(|| self.count_at(*node, counted), Ok)?;
                    }
                }
            }
            // Those that the transaction has created are in no page.
            if page.is_none() || self.written().is_some() {
                hubs.extend(
                    run.iter()
                        .zip(&*counts)
                        .filter(|(_, count)| **count >= HUB_DEGREE_MIN),
                );
            }
        }
        Ok(())
    }

    /// Counts for the first nodes, up to one that the next follows or that has changes. Their pages come from one listing, and the
    /// loop is short, so that the processor waits for the memory of several at once. Returns how many were done.
    #[inline]
    fn count_scattered(
        &self,
        listed: &Pages<'_, AdjacencyPage>,
        nodes: &[NodeId],
        counted: Counted<'_>,
        counts: &mut [u64],
    ) -> usize {
        for (at, (node, count)) in nodes.iter().zip(counts).enumerate() {
            let (block, local) = (node.0 / BLOCK_IDS, node.0 % BLOCK_IDS);
            let is_single = nodes
                .get(at + 1)
                .is_none_or(|next| next.0 != node.0.wrapping_add(1));
            let found = is_single.then(|| listed.listed(block)).flatten();
            let Some(it) = found.filter(|it| it.page.is_plain(local, it.has_changes)) else {
                return at;
            };
            *count = it.page.count_plain(local, counted.types);
            if !counted.with_loops {
                it.page.take_off_loops(
                    &[*node],
                    counted.types,
                    self.rows.0,
                    std::slice::from_mut(count),
                );
            }
        }
        nodes.len()
    }

    #[inline]
    fn count_by_page(
        &self,
        found: &Found<AdjacencyPage>,
        run: &[NodeId],
        counted: Counted<'_>,
        counts: &mut [u64],
    ) {
        let Counted {
            direction,
            types,
            with_loops,
        } = counted;
        found.page.count(
            run[0].0 % BLOCK_IDS,
            types,
            found.from.0..=self.rows.0,
            counts,
        );
        if !with_loops {
            found.page.take_off_loops(run, types, self.rows.0, counts);
        }
        self.note_lists(run, direction, types);
        if self.written_in(Space::Relationships).is_some() {
            for (&node, count) in run.iter().zip(counts) {
                self.own_adjacency(node, direction, types, None, &mut |_, other, _| {
                    *count += u64::from(with_loops || other != node)
                });
            }
        }
    }

    /// Counts for nodes that follow one another with one cursor over the current rows. Returns false, and has done nothing, if
    /// they are few, or the view is of another version or of a transaction.
    fn count_by_rows(
        &self,
        run: &[NodeId],
        counted: Counted<'_>,
        counts: &mut [u64],
    ) -> Result<bool> {
        let (stored, direction) = (self.stored(), counted.direction);
        if run.len() < SHARED_CURSOR_NODES || self.notes_reads() || stored.is_past() {
            return Ok(false);
        }
        let [first, last] =
            [run[0], run[run.len() - 1]].map(|node| adjacency_prefix(node, direction));
        let mut rows = (stored.store).scan(Family::Adjacency, &first, &prefix_end(&last), false)?;
        if stored.is_past() {
            return Ok(false);
        }
        let types = BTreeSet::from_iter(counted.types);
        for (&node, count) in run.iter().zip(counts) {
            // Each counts as a miss of the page.
            self.page_cache()
                .adjacency_of_block(node, direction, 1, self.rows);
            let of_types = types
                .iter()
                .map(|id| adjacency_type_prefix(node, direction, **id));
            for prefix in
                of_types.chain(types.is_empty().then(|| adjacency_prefix(node, direction)))
            {
                rows.skip_within(&prefix, STEPS_MAX);
                while rows.key().starts_with(&prefix) {
                    // A bulk batch writes its rows before its version begins.
                    let is_there = read_from(rows.value())? <= self.rows;
                    let is_loop = AdjacencyKey::read(rows.key())?.neighbour == node;
                    *count += u64::from(is_there && (counted.with_loops || !is_loop));
                    rows.next();
                }
            }
        }
        rows.status()?;
        Ok(true)
    }

    /// Counts what the view shows of the lists. A node that has many is counted once.
    fn count_by_lists(
        &self,
        nodes: &[NodeId],
        counted: Counted<'_>,
        counts: &mut [u64],
    ) -> Result<()> {
        let (mut found, mut done) = (Expansion::default(), 0);
        let mut hubs = BTreeMap::<NodeId, u64>::new();
        while done < nodes.len() {
            if let Some(count) = hubs.get(&nodes[done]) {
                counts[done] = *count;
                done += 1;
                continue;
            }
            let others = nodes[done..].iter().take(LISTED_NODES_MAX);
            let others = others.take_while(|node| !hubs.contains_key(*node)).count();
            found.clear();
            let more = self.expand_batch(
                &nodes[done..done + others],
                Some(counted.direction),
                counted.types,
                false,
                LISTED_TOGETHER,
                &mut found,
            )?;
            for (row, other) in found.rows.iter().zip(&found.neighbours) {
                let at = done + *row as usize;
                counts[at] += u64::from(counted.with_loops || *other != nodes[at]);
            }
            let counted = nodes[done..].iter().zip(&counts[done..]).take(more);
            hubs.extend(counted.filter(|(_, count)| **count >= HUB_DEGREE_MIN));
            done += more;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_ends_at_the_first_gap_and_with_its_block() {
        for first in [0, BLOCK_IDS - 70, u64::MAX - 99] {
            for gap in 1..=100 {
                let node = |at: u64| NodeId(if at == gap { 5_000 } else { first + at });
                let length = length_of_row(&Vec::from_iter((0..100).map(node)));
                assert_eq!(length as u64, gap.min(BLOCK_IDS - first % BLOCK_IDS));
            }
        }
    }
}
