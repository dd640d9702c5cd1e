//! The rows of adjacency of a batch, in their order.
//!
//! A row is large, and a batch has two for each relationship. So only their numbers are spread by nodes, and the rows are made
//! and sorted a few at a time.

use crate::ids::{Direction, NodeId, RelationshipId, TypeId};
use crate::prefetch::prefetch;
use crate::read::elements::bounds;
use crate::store::rows::{ADJACENCY_KEY_BYTES, AdjacencyKey};

/// The rows of so many buckets are made together. While they are sorted, the links of the next ones are prefetched.
const BUCKETS_TOGETHER: usize = 256;

/// A relationship with its ends.
#[derive(Clone, Copy)]
pub(super) struct Link {
    pub id: RelationshipId,
    pub type_id: TypeId,
    pub ends: [NodeId; 2],
}

impl Link {
    /// The row of its start for 0, of its end for 1.
    #[inline]
    const fn row(&self, side: usize) -> AdjacencyKey {
        AdjacencyKey {
            node: self.ends[side],
            direction: if side == 0 {
                Direction::Outgoing
            } else {
                Direction::Incoming
            },
            type_id: self.type_id,
            neighbour: self.ends[1 - side],
            relationship: self.id,
        }
    }

    pub const fn rows(&self) -> [AdjacencyKey; 2] {
        [self.row(0), self.row(1)]
    }
}

/// See the module.
pub(super) struct Adjacency<'l> {
    links: &'l [Link],
    /// For each row twice the place of its link, and one more at the end. Bucket by bucket, each of a range of nodes.
    numbers: Vec<u32>,
    /// Where each bucket ends.
    ends: Vec<u32>,
}

impl<'l> Adjacency<'l> {
    pub fn of(links: &'l [Link]) -> Self {
        let nodes = || links.iter().flat_map(|link| link.ends).map(|node| node.0);
        // Not zeros, for which the allocator would give pages back and take new ones.
        let (mut numbers, mut ends) = (vec![u32::MAX; 2 * links.len()], Vec::new());
        if !links.is_empty() {
            let (least, most) = bounds(nodes());
            let shift = u64::BITS - ((most - least) / (numbers.len() as u64 + 1)).leading_zeros();
            let bucket = |node: u64| ((node - least) >> shift) as usize;
            // How many rows each bucket has; then where its next one goes; at last where it ends.
            ends.resize(bucket(most) + 1, 0);
            nodes().for_each(|node| ends[bucket(node)] += 1);
            ends.iter_mut()
                .fold(0, |start, place| start + std::mem::replace(place, start));
            nodes().enumerate().for_each(|(number, node)| {
                let place = &mut ends[bucket(node)];
                numbers[*place as usize] = number as u32;
                *place += 1;
            });
        }
        Self {
            links,
            numbers,
            ends,
        }
    }

    /// The keys of the rows, ascending, some at a time.
    pub fn keys(&self) -> impl Iterator<Item = Vec<[u8; ADJACENCY_KEY_BYTES]>> {
        let (mut done, mut rows) = (0, Vec::new());
        self.ends.chunks(BUCKETS_TOGETHER).map(move |ends| {
            let (first, end) = (done, ends[ends.len() - 1] as usize);
            let row = |number: &u32| self.links[*number as usize / 2].row(*number as usize % 2);
            rows.clear();
            rows.extend(self.numbers[first..end].iter().map(row));
            let mut ahead = self.numbers[end..].iter();
            for end in ends.iter().map(|end| *end as usize) {
                for number in ahead.by_ref().take(end - done) {
                    prefetch(self.links, *number as usize / 2);
                }
                rows[done - first..end - first].sort_unstable();
                done = end;
            }
            rows.iter().map(AdjacencyKey::bytes).collect()
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::transaction::overlay::both_ways;

    #[test]
    fn rows_are_sorted_however_their_nodes_are_spread() {
        for count in [0, 1, 2, 7, 1_000_u64] {
            for span in [1, 3, 1_000, 1 << 40, u64::MAX] {
                let node = |at: u64| NodeId(at.wrapping_mul(0x9e37_79b9_7f4a_7c15) % span);
                let links = Vec::from_iter((0..count).map(|at| Link {
                    id: RelationshipId(at),
                    type_id: TypeId(at as u32 % 3),
                    ends: [node(at), node(at % 5 + 1)],
                }));
                let ways =
                    |link: &Link| both_ways(link.id, link.type_id, link.ends[0], link.ends[1]);
                let mut rows = Vec::from_iter(links.iter().flat_map(ways));
                rows.sort_unstable();
                let keys = Vec::from_iter(rows.iter().map(AdjacencyKey::bytes));
                assert_eq!(Vec::from_iter(Adjacency::of(&links).keys().flatten()), keys);
            }
        }
    }
}
