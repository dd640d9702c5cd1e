//! Sets of nodes that do not change, block by block.
//!
//! Ids are granted in order, so the nodes of a label mostly follow one another, and whole ranges are handed out without a look
//! at single ids. A gap concerns its own block alone, and a changed copy of a set shares the blocks that stay.

use std::ops::Range;
use std::sync::Arc;

use super::mask::Mask;
use crate::ids::NodeId;
use crate::store::blocks::BLOCK_IDS;

/// So many nodes of a block are listed; more have bits.
const LISTED_MAX: usize = 64;

/// A set that has one in so many of the blocks between its first and its last finds them without a search.
const SPREAD_MAX: u64 = 32;

/// The nodes of a set in one block, one at least.
#[derive(Clone)]
pub(crate) struct Block {
    pub number: u64,
    count: u16,
    members: Members,
}

#[derive(Clone)]
enum Members {
    /// Ids that follow one another. The range goes on through the next blocks as far as these continue it.
    Run(Range<u64>),
    Listed(Arc<[u16]>),
    Bits(Arc<Mask>),
}

impl Block {
    /// `None` if there are no nodes.
    pub fn new(number: u64, mask: Mask) -> Option<Self> {
        let (locals, count, base) = (mask.bounds()?, mask.count(), number * BLOCK_IDS);
        let members = if locals.len() == count {
            Members::Run(base + locals.start as u64..base + locals.end as u64)
        } else if count <= LISTED_MAX {
            let mut listed = Vec::new();
            mask.extend(count, |local| local as u16, &mut listed);
            Members::Listed(listed.into())
        } else {
            Members::Bits(Arc::new(mask))
        };
        Some(Self {
            number,
            count: count as u16,
            members,
        })
    }

    pub fn mask(&self) -> Mask {
        let mut mask = Mask::default();
        match &self.members {
            Members::Run(run) => {
                let start = (run.start % BLOCK_IDS) as usize;
                mask.set_all(start..start + usize::from(self.count), true);
            }
            Members::Listed(locals) => locals
                .iter()
                .for_each(|local| mask.set((*local).into(), true)),
            Members::Bits(bits) => mask.clone_from(bits),
        }
        mask
    }

    /// Appends at most `limit` nodes from `first` on, ascending.
    pub fn fill(&self, first: u64, limit: usize, out: &mut Vec<NodeId>) {
        let base = self.number * BLOCK_IDS;
        match &self.members {
            Members::Run(run) => {
                let start = run.start.max(first);
                let end = run
                    .end
                    .min(base + BLOCK_IDS)
                    .min(start.saturating_add(limit as u64));
                out.extend((start..end).map(NodeId));
            }
            Members::Listed(locals) => {
                let ids = locals.iter().map(|local| base + u64::from(*local));
                out.extend(ids.filter(|id| *id >= first).take(limit).map(NodeId));
            }
            Members::Bits(_) => {
                let mask = self.mask().without_first(first.saturating_sub(base));
                mask.extend(limit, |local| NodeId(base + local as u64), out);
            }
        }
    }
}

/// A set of node ids.
#[derive(Default)]
pub(crate) struct NodeSet {
    /// Ascending.
    blocks: Box<[Block]>,
    /// For each number from the first on, how many blocks are before it; empty if they are spread too far.
    places: Box<[u32]>,
    count: usize,
    bytes: usize,
}

/// Of ascending blocks.
impl FromIterator<Block> for NodeSet {
    fn from_iter<I: IntoIterator<Item = Block>>(blocks: I) -> Self {
        let mut blocks: Box<[Block]> = blocks.into_iter().collect();
        let (mut count, mut bytes, mut next) = (0, size_of_val(&*blocks), 0..0);
        for block in blocks.iter_mut().rev() {
            count += usize::from(block.count);
            match &mut block.members {
                Members::Run(run) => {
                    let end = run.start + u64::from(block.count);
                    run.end = if end == next.start { next.end } else { end };
                    next = run.clone();
                }
                Members::Listed(locals) => bytes += size_of_val(&**locals),
                Members::Bits(_) => bytes += size_of::<Mask>(),
            }
        }
        let places = places(&blocks);
        bytes += size_of_val(&*places);
        Self {
            blocks,
            places,
            count,
            bytes,
        }
    }
}

fn places(blocks: &[Block]) -> Box<[u32]> {
    let mut places = Vec::new();
    if let Some((first, last)) = blocks.first().zip(blocks.last())
        && last.number - first.number < SPREAD_MAX * blocks.len() as u64
    {
        for (at, block) in (0..).zip(blocks) {
            places.resize((block.number - first.number) as usize + 1, at);
        }
    }
    places.into()
}

impl NodeSet {
    /// The set of some ascending ranges of ids.
    pub fn of_runs(runs: impl Iterator<Item = Range<u64>>) -> Self {
        let blocks = masks(runs).filter_map(|(number, mask)| Block::new(number, mask));
        blocks.collect()
    }

    pub const fn count(&self) -> usize {
        self.count
    }

    pub const fn bytes(&self) -> usize {
        self.bytes
    }

    /// The blocks from one on.
    #[inline(always)]
    pub fn blocks_from(&self, number: u64) -> &[Block] {
        let first = self.blocks.first().map_or(0, |first| first.number);
        let at = match self.places.get(number.saturating_sub(first) as usize) {
            Some(at) => *at as usize,
            None if self.places.is_empty() => {
                self.blocks.partition_point(|block| block.number < number)
            }
            None => self.blocks.len(),
        };
        &self.blocks[at..]
    }

    #[inline(always)]
    pub fn contains(&self, id: u64) -> bool {
        let (number, local) = (id / BLOCK_IDS, (id % BLOCK_IDS) as u16);
        let block = self.blocks_from(number).first();
        block.is_some_and(|block| match &block.members {
            Members::Run(run) => run.contains(&id),
            _ if block.number != number => false,
            Members::Listed(locals) => locals.binary_search(&local).is_ok(),
            Members::Bits(mask) => mask.contains(local.into()),
        })
    }

    /// The next ids from `first` on that follow one another, and whether they are the last ones. `None` if there are none, or
    /// their block has gaps.
    pub fn run_from(&self, first: u64) -> Option<(Range<u64>, bool)> {
        let blocks = self.blocks_from(first / BLOCK_IDS);
        let mut runs = blocks.iter().map_while(|block| match &block.members {
            Members::Run(run) => Some(run),
            _ => None,
        });
        let run = runs.find(|run| first < run.end)?;
        Some((
            run.start.max(first)..run.end,
            blocks.last()?.number * BLOCK_IDS < run.end,
        ))
    }
}

/// Ascending ranges of ids, none of them empty, by the blocks that have any.
pub(crate) fn masks(runs: impl Iterator<Item = Range<u64>>) -> impl Iterator<Item = (u64, Mask)> {
    let mut runs = runs.peekable();
    std::iter::from_fn(move || {
        let (number, mut mask) = (runs.peek()?.start / BLOCK_IDS, Mask::default());
        let (base, end) = (number * BLOCK_IDS, (number + 1) * BLOCK_IDS);
        while let Some(run) = runs.peek_mut().filter(|run| run.start < end) {
            mask.set_all(
                (run.start - base) as usize..(run.end.min(end) - base) as usize,
                true,
            );
            run.start = end;
            runs.next_if(Range::is_empty);
        }
        Some((number, mask))
    })
}
