//! The neighbour lists that a query has read for one walk, each sorted by neighbour.

use std::ops::Range;

use retrograph_graph::Expansion;
use retrograph_graph::ids::{Direction, NodeId, RelationshipId, TypeId};

use crate::base::error::QueryError;
use crate::exec::context::Context;
use crate::exec::hash::number_map::NumberMap;

/// About so many relationships are read at a time.
const READ_TOGETHER: usize = 1 << 14;

/// What a node takes beside its list.
const NODE_BYTES: usize = 48;

/// See the module. Nodes are numbered when they are first met, and their lists are read when they are needed.
#[derive(Default)]
pub(super) struct SortedLists {
    numbers: NumberMap<64>,
    nodes: Vec<NodeId>,
    /// The entries of each node, once they have been read.
    lists: Vec<Option<Range<u32>>>,
    pub(super) neighbours: Vec<NodeId>,
    pub(super) relationships: Vec<RelationshipId>,
    /// The place that each entry had before it was sorted. It is empty until a list with several types has had to be sorted.
    pub(super) ranks: Vec<u32>,
}

impl SortedLists {
    /// The number of a node.
    #[inline]
    pub(super) fn number(&mut self, node: NodeId) -> u32 {
        let next = self.nodes.len() as u32;
        let number = self.numbers.group(node.0.cast_signed(), next);
        if number == next {
            self.nodes.push(node);
            self.lists.push(None);
        }
        number
    }

    /// The entries of the node with a number, if they have been read.
    #[inline]
    pub(super) fn list(&self, number: u32) -> Option<Range<usize>> {
        let list = self.lists[number as usize].as_ref()?;
        Some(list.start as usize..list.end as usize)
    }

    /// Reads the lists of the first of the nodes with some numbers, at least one. False if the entries are too many to number.
    pub(super) fn read(
        &mut self,
        numbers: Range<u32>,
        (direction, types): (Option<Direction>, &[TypeId]),
        context: &mut Context<'_>,
    ) -> Result<bool, QueryError> {
        let (first, mut found) = (numbers.start as usize, Expansion::default());
        let nodes = &self.nodes[first..numbers.end as usize];
        let done = context.read().expand_batch(
            nodes,
            direction,
            types,
            true,
            READ_TOGETHER,
            &mut found,
        )?;
        context.tick(done + found.len())?;
        let (Ok(mut start), Ok(end)) = (
            u32::try_from(self.neighbours.len()),
            u32::try_from(self.neighbours.len() + found.len()),
        ) else {
            return Ok(false);
        };
        self.neighbours.append(&mut found.neighbours);
        self.relationships.append(&mut found.relationships);
        if !self.ranks.is_empty() {
            self.ranks.extend(start..end);
        }
        self.lists[first..first + done].fill(Some(0..0));
        for of_node in found.rows.chunk_by(u32::eq) {
            let list = start..start + of_node.len() as u32;
            start = list.end;
            self.sort(list.start as usize..list.end as usize);
            self.lists[first + of_node[0] as usize] = Some(list);
        }
        Ok(true)
    }

    /// Sorts one list by neighbour. The entries of one neighbour stay in their order.
    fn sort(&mut self, list: Range<usize>) {
        if self.neighbours[list.clone()].is_sorted() {
            return;
        }
        self.ranks
            .extend(self.ranks.len() as u32..self.neighbours.len() as u32);
        let entry = |at: usize| (self.neighbours[at], self.ranks[at], self.relationships[at]);
        let mut entries = Vec::from_iter(list.clone().map(entry));
        entries.sort_unstable();
        for (at, entry) in list.zip(entries) {
            (self.neighbours[at], self.ranks[at], self.relationships[at]) = entry;
        }
    }

    /// How many nodes have a number.
    pub(super) fn count(&self) -> u32 {
        self.nodes.len() as u32
    }

    pub(super) fn bytes(&self) -> usize {
        let entries = size_of_val(&self.neighbours[..])
            + size_of_val(&self.relationships[..])
            + size_of_val(&self.ranks[..]);
        entries + self.nodes.len() * NODE_BYTES + self.numbers.bytes()
    }
}

/// A list that is so many times as long as another is searched for the nodes of that one, and not passed.
const SEARCHED_RATIO: usize = 16;

/// The words of [`Marks`], which fit in the nearest cache of the processor.
const MARK_WORDS: usize = 1 << 10;

/// A bit for the last digits of each node of one list. It serves as long as rows have that list in common.
pub(super) struct Marks {
    words: Box<[u64; MARK_WORDS]>,
    /// Which of two sides the list is of, and its entries there.
    list: (usize, Range<usize>),
}

impl Default for Marks {
    fn default() -> Self {
        Self {
            words: Box::new([0; MARK_WORDS]),
            list: (0, 0..0),
        }
    }
}

const fn word_of(NodeId(id): NodeId) -> usize {
    (id / 64) as usize % MARK_WORDS
}

impl Marks {
    /// Appends each pair of entries, one from each of two sorted lists, that have the same neighbour. The pairs ascend. `stays` is
    /// the side whose list is more likely to come again. Returns the work that it took.
    pub(super) fn intersect(
        &mut self,
        sides: [&[NodeId]; 2],
        lists: [Range<usize>; 2],
        stays: usize,
        pairs: &mut Vec<[u32; 2]>,
    ) -> usize {
        let shorter = usize::from(lists[1].len() < lists[0].len());
        let is_searched = lists[shorter].len() * SEARCHED_RATIO <= lists[1 - shorter].len()
            || lists[shorter].len() < 2;
        let held = match is_searched {
            true => 1 - shorter,
            false if self.list.1 == lists[self.list.0] => self.list.0,
            false => {
                self.mark(sides, stays, lists[stays].clone());
                stays
            }
        };
        let (passed, searched) = (1 - held, &sides[held][..lists[held].end]);
        let (first, mut from) = (pairs.len(), lists[held].start);
        for (at, node) in lists[passed]
            .clone()
            .zip(&sides[passed][lists[passed].clone()])
        {
            if !is_searched && self.words[word_of(*node)] >> (node.0 % 64) & 1 == 0 {
                continue;
            }
            from += searched[from..].partition_point(|other| other < node);
            for other in (from..searched.len()).take_while(|other| searched[*other] == *node) {
                let pair = if passed == 0 {
                    [at, other]
                } else {
                    [other, at]
                };
                pairs.push(pair.map(|entry| entry as u32));
            }
        }
        if passed == 1 && !pairs[first..].is_sorted() {
            pairs[first..].sort_unstable();
        }
        lists[passed].len()
    }

    fn mark(&mut self, sides: [&[NodeId]; 2], side: usize, list: Range<usize>) {
        let (before, entries) = std::mem::replace(&mut self.list, (side, list.clone()));
        sides[before][entries]
            .iter()
            .for_each(|node| self.words[word_of(*node)] = 0);
        for node in &sides[side][list] {
            self.words[word_of(*node)] |= 1 << (node.0 % 64);
        }
    }
}

#[cfg(test)]
mod tests {
    use rand::prelude::*;

    use super::*;

    #[test]
    fn the_pairs_are_those_that_nested_loops_find() {
        let mut random = SmallRng::seed_from_u64(1);
        let lengths = [0, 1, 2, 5, 40, 40, 700];
        // Ids that differ by 65,536 have the same mark.
        let sides = [(); 2].map(|()| {
            let lists = lengths.map(|length| {
                let ids = (0..length)
                    .map(|_| random.random_range(0..30) + 65_536 * random.random_range(0..3));
                let mut list = Vec::from_iter(ids.map(NodeId));
                list.sort_unstable();
                list
            });
            lists.concat()
        });
        let list = |number: usize| {
            lengths[..number].iter().sum::<usize>()..lengths[..=number].iter().sum()
        };
        let mut marks = Marks::default();
        for _ in 0..500 {
            let lists = [(); 2].map(|()| list(random.random_range(0..lengths.len())));
            let all = lists[0]
                .clone()
                .flat_map(|one| lists[1].clone().map(move |other| [one, other]));
            let expected = all.filter(|[one, other]| sides[0][*one] == sides[1][*other]);
            let expected = Vec::from_iter(expected.map(|pair| pair.map(|entry| entry as u32)));
            let mut pairs = Vec::new();
            marks.intersect(
                [&sides[0], &sides[1]],
                lists,
                random.random_range(0..2),
                &mut pairs,
            );
            assert_eq!(pairs, expected);
        }
    }
}
