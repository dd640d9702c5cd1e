//! The elements that some commits touched which say something of instants before them.
//!
//! Each instant has other such commits: those behind the version of then. What is read of them is kept in a form that serves all later
//! instants too, as the times of the last two that touched each element.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Arc, OnceLock};

use super::backdated_rows::EndedRows;
use crate::ids::{ElementId, SystemTime, Version};
use crate::log::commit_scan::{CommitScan, record_of};
use crate::log::replica::Replica;
use crate::page_cache::arrays::mask::Mask;
use crate::read::{Result, place};
use crate::store::blocks::{BLOCK_IDS, Space};

/// Stands where there is no commit.
const NEVER: SystemTime = SystemTime(i64::MIN);

/// The times of the last commit that touched an element, and of the one before.
type Times = [SystemTime; 2];

/// When some commits touched which elements.
#[derive(Clone, Default)]
pub(crate) struct Touches {
    /// By space and number.
    blocks: [BTreeMap<u64, Arc<BlockTouches>>; 2],
    /// The time of the last that touched any element of a space.
    last: [Option<SystemTime>; 2],
}

/// Those of one block.
struct BlockTouches {
    /// Elements that follow one another and have the same times, ascending.
    runs: Box<[(Range<u16>, Times)]>,
    last: SystemTime,
}

impl BlockTouches {
    /// What was known of a block, and some more commits with elements that each touched.
    fn new(known: Option<&Self>, more: &[(Range<u16>, SystemTime)]) -> Self {
        let mut each = vec![[NEVER; 2]; BLOCK_IDS as usize];
        for (locals, times) in known.into_iter().flat_map(|known| &known.runs) {
            each[widened(locals)].fill(*times);
        }
        for (locals, time) in more {
            for [last, before] in &mut each[widened(locals)] {
                (*last, *before) = (*time.max(last), *time.min(last).max(before));
            }
        }
        let (mut runs, mut start, mut last) = (Vec::new(), 0, NEVER);
        for run in each.chunk_by(Times::eq) {
            let end = start + run.len() as u16;
            runs.extend((run[0][0] > NEVER).then_some((start..end, run[0])));
            (start, last) = (end, last.max(run[0][0]));
        }
        let runs = runs.into();
        Self { runs, last }
    }
}

fn widened(locals: &Range<u16>) -> Range<usize> {
    locals.start.into()..locals.end.into()
}

impl Touches {
    /// These and those of some other commits, ascending.
    pub(crate) fn with(&self, replica: &Arc<Replica>, versions: &[Version]) -> Result<Self> {
        let mut more = [const { BTreeMap::<u64, Vec<_>>::new() }; 2];
        let follows = |one: &ElementId, next: &ElementId| {
            let ((space, id), next) = (place(*one), place(*next));
            next == (space, id + 1) && local_of(id + 1) > 0
        };
        for run in versions.chunk_by(|one, next| one.next() == *next) {
            let versions = run[0]..run[run.len() - 1].next();
            for commit in CommitScan::new(Arc::clone(replica), versions, false, record_of) {
                let commit = commit?;
                let mut touched = commit.touched.iter().peekable();
                while let Some(first) = touched.next() {
                    let following = |last: &ElementId| touched.next_if(|next| follows(last, next));
                    let count = std::iter::successors(Some(first), following).count();
                    let (space, id) = place(first);
                    let start = local_of(id) as u16;
                    let block = more[space as usize].entry(id / BLOCK_IDS).or_default();
                    block.push((start..start + count as u16, commit.header.time));
                }
            }
        }
        let mut all = self.clone();
        for ((blocks, last), more) in all.blocks.iter_mut().zip(&mut all.last).zip(more) {
            for (number, more) in more {
                let block = BlockTouches::new(blocks.get(&number).map(Arc::as_ref), &more);
                *last = Some(block.last).max(*last);
                blocks.insert(number, Arc::new(block));
            }
        }
        Ok(all)
    }
}

/// The elements that the commits of some [`Touches`] touched from one on.
pub(crate) struct BackdatedElements {
    pub touches: Arc<Touches>,
    /// The time of that one.
    first: SystemTime,
    /// The blocks of each space that have any, ascending.
    numbers: [OnceLock<Vec<u64>>; 2],
    pub(crate) ended: EndedRows,
}

/// Those of one block.
pub(crate) struct BackdatedBlock {
    pub all: Mask,
    /// Those that more than one of the commits touched.
    pub repeated: Mask,
    /// None of them was last touched before this time.
    pub since: SystemTime,
}

impl BackdatedElements {
    pub(crate) fn new(touches: Arc<Touches>, first: SystemTime) -> Self {
        Self {
            touches,
            first,
            numbers: Default::default(),
            ended: EndedRows::default(),
        }
    }

    /// Whether there are any of a space.
    pub(super) fn are_in(&self, space: Space) -> bool {
        self.touches.last[space as usize] >= Some(self.first)
    }

    /// Whether there are any in a block.
    pub(super) fn are_in_block(&self, space: Space, number: u64) -> bool {
        self.touches_of(space, number).is_some()
    }

    fn touches_of(&self, space: Space, number: u64) -> Option<&BlockTouches> {
        let block = self.touches.blocks[space as usize].get(&number)?;
        (block.last >= self.first).then_some(block)
    }

    pub(crate) fn block(&self, space: Space, number: u64) -> Option<BackdatedBlock> {
        let touches = self.touches_of(space, number)?;
        let mut block = BackdatedBlock {
            all: Mask::default(),
            repeated: Mask::default(),
            since: touches.last,
        };
        for (locals, [last, before]) in &touches.runs {
            if *last >= self.first {
                block.all.set_all(widened(locals), true);
                block
                    .repeated
                    .set_all(widened(locals), *before >= self.first);
                block.since = block.since.min(*last);
            }
        }
        Some(block)
    }

    /// The blocks of a space that have any, from one on, ascending.
    pub(super) fn blocks_from(&self, space: Space, first: u64) -> impl Iterator<Item = u64> {
        let numbers = self.numbers[space as usize].get_or_init(|| {
            let blocks = self.touches.blocks[space as usize].iter();
            let backdated = blocks.filter(|(_, block)| block.last >= self.first);
            backdated.map(|(number, _)| *number).collect()
        });
        let passed = numbers.partition_point(|number| *number < first);
        numbers[passed..].iter().copied()
    }

    /// If an element is one of them: the time of the commit that touched it, unless several did.
    pub(super) fn only_touch(&self, element: ElementId) -> Option<Option<SystemTime>> {
        let (space, id) = place(element);
        let (runs, local) = (
            &self.touches_of(space, id / BLOCK_IDS)?.runs,
            local_of(id) as u16,
        );
        let (locals, [last, before]) =
            runs.get(runs.partition_point(|(run, _)| run.end <= local))?;
        (locals.contains(&local) && *last >= self.first)
            .then(|| (*before < self.first).then_some(*last))
    }

    pub(crate) fn contains(&self, element: ElementId) -> bool {
        self.only_touch(element).is_some()
    }
}

/// The number of an element within its block.
#[inline]
pub(super) const fn local_of(id: u64) -> usize {
    (id % BLOCK_IDS) as usize
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::NodeId;
    use crate::value::Value;
    use crate::{CommitInfo, Graph, Isolation, Sequence};

    #[test]
    fn touches_that_were_read_in_any_order_tell_of_each_later_commit() {
        const NODES: u64 = BLOCK_IDS + 40;
        let graph = Graph::in_memory().unwrap();
        let around = |start, count| Vec::from_iter(BLOCK_IDS - start..BLOCK_IDS - start + count);
        let ids = [
            Vec::from_iter(0..NODES),
            around(5, 10),
            vec![7, 9],
            around(1, 1),
            around(0, 9),
            vec![9],
            around(30, 3),
        ];
        let commits = Vec::from_iter((0..).zip(ids).map(|(number, ids)| {
            let transaction = graph.begin(Isolation::Snapshot);
            let key = transaction.key_id("n").unwrap();
            for id in &ids {
                match number {
                    0 => transaction.create_node(Sequence(0), &[], vec![]).map(drop),
                    _ => transaction
                        .set_property(Sequence(0), NodeId(*id).into(), key, Value::Int(number))
                        .map(drop),
                }
                .unwrap();
            }
            (transaction.commit(CommitInfo::default()).unwrap(), ids)
        }));
        let touches =
            [&[3, 4][..], &[2, 6], &[1, 5, 7]]
                .iter()
                .fold(Touches::default(), |known, more| {
                    known
                        .with(
                            &graph.replica(),
                            &Vec::from_iter(more.iter().copied().map(Version)),
                        )
                        .unwrap()
                });
        let touches = Arc::new(touches);
        for first in 0..commits.len() {
            let backdated = BackdatedElements::new(Arc::clone(&touches), commits[first].0.time);
            let blocks = [0, 1].map(|number| backdated.block(Space::Nodes, number));
            let numbers = (0..2).filter(|number| blocks[*number as usize].is_some());
            assert!(backdated.blocks_from(Space::Nodes, 0).eq(numbers));
            assert!(backdated.are_in(Space::Nodes) && !backdated.are_in(Space::Relationships));
            for id in (0..12).chain(BLOCK_IDS - 40..NODES + 2) {
                let own = commits[first..].iter().filter(|(_, ids)| ids.contains(&id));
                let times = Vec::from_iter(own.map(|(commit, _)| commit.time));
                let only = times
                    .first()
                    .map(|time| (times.len() == 1).then_some(*time));
                assert_eq!(
                    backdated.only_touch(NodeId(id).into()),
                    only,
                    "{first}, {id}"
                );
                let block = blocks[(id / BLOCK_IDS) as usize].as_ref();
                let is_in = |mask: fn(&BackdatedBlock) -> &Mask| {
                    block.is_some_and(|it| mask(it).contains(local_of(id)))
                };
                assert_eq!(
                    [is_in(|it| &it.all), is_in(|it| &it.repeated)],
                    [!times.is_empty(), times.len() > 1]
                );
                assert!(
                    times
                        .last()
                        .is_none_or(|last| block.unwrap().since <= *last)
                );
            }
        }
    }
}
