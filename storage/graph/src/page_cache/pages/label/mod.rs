//! Label pages: the nodes of one label. Changes are kept by words of 64 ids, so a block costs by its own.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use roaring::RoaringTreemap;

use crate::ids::NodeId;
use crate::page_cache::arrays::ids::{Life, calm};
use crate::page_cache::arrays::mask::Mask;
use crate::page_cache::arrays::node_set::{Block, NodeSet, masks};
use crate::page_cache::delta::Delta;
use crate::page_cache::directory::{Absorb, Page};
use crate::store::blocks::BLOCK_IDS;

const BLOCK_WORDS: u64 = BLOCK_IDS / 64;

/// A change concerns many nodes and a successor is cheap, so that comes sooner than by the number of nodes.
const NODES_PER_ROW: usize = 8;

/// What a commit does to 64 ids, a bit for each.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LabelChange {
    changed: u64,
    /// Those of them that have the label from now on.
    have: u64,
}

impl LabelChange {
    /// The changes, with their places, of distinct nodes that get a label or lose it.
    pub fn of(nodes: impl Iterator<Item = (NodeId, bool)>) -> impl Iterator<Item = (u64, Self)> {
        let mut nodes = nodes.peekable();
        std::iter::from_fn(move || {
            let (place, mut changed, mut have) = (nodes.peek()?.0.0 / 64, 0, 0);
            while let Some((node, has)) = nodes.next_if(|(node, _)| node.0 / 64 == place) {
                changed |= 1 << (node.0 % 64);
                have |= u64::from(has) << (node.0 % 64);
            }
            Some((place, Self { changed, have }))
        })
    }
}

/// Nodes that follow one another and had the label from one version to another, all alike. A node has one life at a
/// time, so of the runs that hold at a version no two have a node in common.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Run {
    start: u64,
    end: u64,
    life: Life,
}

/// The nodes of a label.
#[derive(Default)]
pub(crate) struct LabelPage {
    nodes: NodeSet,
    /// In a page of an interval, instead of the set: ascending by their first nodes.
    runs: Box<[Run]>,
    /// The most nodes that one of them has.
    longest_run: u64,
    delta: Arc<Delta<LabelChange>>,
}

impl Page for LabelPage {
    type Change = LabelChange;

    const HAS_MANY_PLACES: bool = true;

    fn delta(&self) -> &Arc<Delta<LabelChange>> {
        &self.delta
    }

    fn bytes(&self) -> usize {
        self.nodes.bytes() + size_of_val::<[Run]>(&self.runs)
    }

    fn rows(&self) -> usize {
        self.nodes.count() / NODES_PER_ROW + self.runs.len()
    }
}

impl Absorb for LabelPage {
    fn absorb(&self, version: u64, delta: Arc<Delta<Self::Change>>) -> Option<Self> {
        let (page, _) = self.at(version);
        Some(Self { delta, ..page })
    }
}

impl LabelPage {
    pub fn new(nodes: RoaringTreemap, delta: Arc<Delta<LabelChange>>) -> Self {
        Self {
            nodes: NodeSet::of_runs(nodes.into_iter().map(|id| id..id + 1)),
            runs: Box::default(),
            longest_run: 0,
            delta,
        }
    }

    pub(crate) fn of_interval(mut entries: Vec<(u64, Life)>) -> Self {
        entries.sort_unstable();
        entries.dedup_by_key(|(node, life)| (*node, life.from));
        let mut runs: Vec<Run> = Vec::new();
        // The last run of each life, which the next node may go on.
        let mut open: BTreeMap<Life, usize> = BTreeMap::new();
        for (node, life) in entries {
            match open.get(&life).map(|at| &mut runs[*at]) {
                Some(run) if run.end == node => run.end += 1,
                _ => {
                    open.insert(life, runs.len());
                    runs.push(Run {
                        start: node,
                        end: node + 1,
                        life,
                    });
                }
            }
        }
        let longest_run = runs.iter().map(|run| run.end - run.start).max();
        Self {
            runs: runs.into(),
            longest_run: longest_run.unwrap_or_default(),
            ..Self::default()
        }
    }

    /// The runs that may have nodes from one on.
    fn runs_from(&self, first: u64) -> &[Run] {
        let start = first.saturating_sub(self.longest_run);
        &self.runs[self.runs.partition_point(|run| run.start < start)..]
    }

    /// The runs of a page of an interval that hold at a version, without what lies before `first`.
    fn holding(&self, first: u64, version: u64) -> impl Iterator<Item = Range<u64>> {
        let runs = self.runs_from(first).iter();
        let runs = runs.filter(move |run| run.life.holds(version) && first < run.end);
        runs.map(move |run| run.start.max(first)..run.end)
    }

    /// The nodes from `first` on that follow one another in the base, all or more than `limit` of them, and whether they are
    /// its last. `None` if there are none, or that is not known without a look at each.
    fn run_from(&self, first: u64, limit: usize, version: u64) -> Option<(Range<u64>, bool)> {
        if self.runs.is_empty() {
            return self.nodes.run_from(first);
        }
        let mut runs = self.holding(first, version);
        let mut found = runs.next()?;
        for run in runs {
            if run.start > found.end || found.end - found.start > limit as u64 {
                return Some((found, false));
            }
            found.end = run.end;
        }
        Some((found, true))
    }

    /// The blocks of the set from one on, with their changes.
    fn blocks_from(&self, mut number: u64, version: u64) -> impl Iterator<Item = Cow<'_, Block>> {
        let mut base = self.nodes.blocks_from(number).iter().peekable();
        let blocks = std::iter::from_fn(move || {
            let end = base
                .peek()
                .map_or(u64::MAX, |next| (next.number + 1) * BLOCK_WORDS);
            let Some(place) = self.delta.first_touched(number * BLOCK_WORDS..end) else {
                number = end / BLOCK_WORDS;
                return Some(Some(Cow::Borrowed(base.next()?)));
            };
            let changed = place / BLOCK_WORDS;
            number = changed + 1;
            let mask = base.next_if(|next| next.number == changed).map(Block::mask);
            let mut mask = mask.unwrap_or_default();
            for place in self.delta.narrow(place..number * BLOCK_WORDS) {
                let (word, mut open) = (
                    &mut mask.words_mut()[(place % BLOCK_WORDS) as usize],
                    u64::MAX,
                );
                for change in self.delta.changes(place, version) {
                    *word = *word & !(change.changed & open) | change.have & open;
                    open &= !change.changed;
                }
            }
            Some(Block::new(changed, mask).map(Cow::Owned))
        });
        blocks.flatten()
    }

    /// The first block with nodes from `first` on, and these nodes of it.
    pub fn block_from(&self, first: NodeId, version: u64) -> Option<(u64, Mask)> {
        if !self.runs.is_empty() {
            return masks(self.holding(first.0, version)).next();
        }
        self.blocks_from(first.0 / BLOCK_IDS, version)
            .find_map(|block| {
                let mask = block
                    .mask()
                    .without_first(first.0.saturating_sub(block.number * BLOCK_IDS));
                (!mask.is_empty()).then_some((block.number, mask))
            })
    }

    /// Adds the nodes that have the label at some version of a range to those of their blocks; beside them some that had it before.
    pub fn add_within(&self, versions: &Range<u64>, blocks: &mut BTreeMap<u64, Mask>) {
        let is_within = |run: &&Run| run.life.from < versions.end && versions.start < run.life.to;
        // Where each node came with a commit of its own, a block has as many runs.
        for runs in self
            .runs
            .chunk_by(|one, next| one.start / BLOCK_IDS == next.start / BLOCK_IDS)
        {
            let end = runs.iter().filter(is_within).map(|run| run.end).max();
            for block in runs[0].start / BLOCK_IDS..end.unwrap_or(0).div_ceil(BLOCK_IDS) {
                let local = |id: u64| id.saturating_sub(block * BLOCK_IDS).min(BLOCK_IDS) as usize;
                let mask = blocks.entry(block).or_default();
                for run in runs.iter().filter(is_within) {
                    mask.set_all(local(run.start)..local(run.end), true);
                }
            }
        }
        for block in self.nodes.blocks_from(0) {
            *blocks.entry(block.number).or_default() |= &block.mask();
        }
        for (place, change) in self.delta.all(versions.end - 1) {
            let mask = blocks.entry(place / BLOCK_WORDS).or_default();
            mask.words_mut()[(place % BLOCK_WORDS) as usize] |= change.have;
        }
    }

    /// Whether a node has the label.
    pub fn contains(&self, node: NodeId, version: u64) -> bool {
        let (place, bit) = (node.0 / 64, 1 << (node.0 % 64));
        if self.delta.touches(place)
            && let Some(change) = self
                .delta
                .changes(place, version)
                .find(|change| change.changed & bit != 0)
        {
            return change.have & bit != 0;
        }
        if self.runs.is_empty() {
            return self.nodes.contains(node.0);
        }
        let runs = self.runs_from(node.0).iter();
        let mut runs = runs.take_while(|run| run.start <= node.0);
        runs.any(|run| node.0 < run.end && run.life.holds(version))
    }

    /// Takes `has` back for each of some nodes that does not have the label.
    pub fn keep_members(&self, nodes: &[NodeId], version: u64, has: &mut [bool]) {
        let asked = nodes.iter().zip(has).filter(|(_, has)| **has);
        match self.delta.is_empty() && self.runs.is_empty() {
            true => asked.for_each(|(node, has)| *has = self.nodes.contains(node.0)),
            false => asked.for_each(|(node, has)| *has = self.contains(*node, version)),
        }
    }

    /// Whether all nodes between two surely have the label, which single looks would have to find out otherwise.
    pub fn covers(&self, first: NodeId, last: NodeId) -> bool {
        let run = self.nodes.run_from(first.0);
        run.is_some_and(|(run, _)| run.start == first.0 && last.0 < run.end)
            && self.delta.narrow(first.0 / 64..last.0 / 64 + 1).is_empty()
    }

    /// Appends at most `limit` nodes from `first` on, ascending. Returns whether there are more.
    pub fn fill(&self, first: NodeId, limit: usize, version: u64, out: &mut Vec<NodeId>) -> bool {
        // One more than wanted tells whether there is one.
        let (before, wanted) = (out.len(), limit.saturating_add(1));
        out.extend(
            self.holding(first.0, version)
                .flatten()
                .take(wanted)
                .map(NodeId),
        );
        let mut blocks = self.blocks_from(first.0 / BLOCK_IDS, version);
        while out.len() - before < wanted {
            let Some(block) = blocks.next() else {
                return false;
            };
            block.fill(first.0, wanted - (out.len() - before), out);
        }
        out.pop();
        true
    }

    /// The next nodes from `first` on, at most `limit`, if they follow one another without a gap and
    /// are as many as wanted or the last of a run at the end; and whether there may be more.
    pub fn run(&self, first: NodeId, limit: usize, version: u64) -> Option<(Range<u64>, bool)> {
        let (mut run, is_last) = self.run_from(first.0, limit, version)?;
        let end = run.end.min(run.start.saturating_add(limit as u64));
        let is_whole = end < run.end || end - run.start == limit as u64;
        if !is_whole && !is_last {
            return None;
        }
        let is_cut = end < run.end || !is_last;
        run.end = end;
        // What has changed behind the run is for the next call to see.
        let touched = self.delta.first_touched(first.0 / 64..end.div_ceil(64));
        touched
            .is_none()
            .then(|| (run, is_cut || !self.delta.is_empty()))
    }

    /// The page of one moment, and the versions around it in which the base does not change.
    pub fn at(&self, version: u64) -> (Self, Range<u64>) {
        let nodes = match self.runs.is_empty() {
            true => self.blocks_from(0, version).map(Cow::into_owned).collect(),
            false => NodeSet::of_runs(self.holding(0, version)),
        };
        let edges = self
            .runs
            .iter()
            .flat_map(|run| [run.life.from, run.life.to]);
        (
            Self {
                nodes,
                ..Self::default()
            },
            calm(edges, version),
        )
    }
}

#[cfg(test)]
mod tests;
