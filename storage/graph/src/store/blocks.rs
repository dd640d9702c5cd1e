//! Blocks of ids: each of 4,096 ids belongs to one label set or one relationship type, so that
//! pages of the store and of the page cache stay nearly pure.
//!
//! The leader hands ids out in memory; that a block was given to an owner is said in the entry
//! that first uses it, so every member knows the owners and a new leader goes on behind the last
//! id that was ever used.

use std::collections::{BTreeMap, HashMap};
use std::ops::Range;

use smallvec::SmallVec;

use super::encoding::varint::Reader;
use super::history::History;
use super::kv::{Family, OrderedStore, WriteBatch};
use super::rows::meta::{
    BLOCKS_GIVEN_KEY, block_prefix, integer_value, read_block_key, read_blocks_given, read_integer,
    read_owner, removed_key,
};
use super::rows::{element_key, prefix_end, read_element_key};
use crate::error::GraphError;
use crate::ids::{ElementId, LabelId, NodeId, RelationshipId, TypeId};
use crate::log::entry::Grant;
use crate::read::id_of;

/// The number of ids in a block.
pub const BLOCK_IDS: u64 = 4_096;

/// The most bytes of grants that wait for a commit. Whoever has no block by then shares one with others.
const UNGRANTED_BYTES_MAX: usize = 1 << 20;

/// Once so many sets of labels have blocks, another one shares a block for its first nodes. Labels that are used as tags make
/// nearly as many sets as there are nodes.
const LABEL_SETS_MAX: usize = 256;
const SHARING_NODES: u32 = 256;

/// The label set or the type that owns a block; empty if it is shared.
pub(crate) type Owner = SmallVec<u32, 4>;

/// One of the two id spaces.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[repr(u8)]
pub(crate) enum Space {
    Nodes = 0,
    Relationships = 1,
}

impl Space {
    /// Both.
    pub const ALL: [Self; 2] = [Self::Nodes, Self::Relationships];

    pub fn element(self, id: u64) -> ElementId {
        match self {
            Self::Nodes => ElementId::Node(NodeId(id)),
            Self::Relationships => ElementId::Relationship(RelationshipId(id)),
        }
    }
}

/// The owners of all granted blocks.
#[derive(Clone, Debug, Default)]
pub(crate) struct Blocks {
    owners: [BTreeMap<u64, Owner>; 2],
    /// Those of relationships by their type, ascending; by none if they are shared.
    by_type: BTreeMap<Option<u32>, Vec<u64>>,
    /// How many were ever given out, also those whose rows are gone.
    given: [u64; 2],
}

impl Blocks {
    /// Reads the owners from their rows.
    pub fn load(store: &dyn OrderedStore) -> Result<Self, GraphError> {
        let mut blocks = Self::default();
        let prefix = block_prefix();
        let mut cursor = store.scan(Family::Meta, &prefix, &prefix_end(&prefix), false)?;
        while cursor.valid() {
            let (space, block) = read_block_key(cursor.key())?;
            let owner = read_owner(&mut Reader::new(cursor.value()))?;
            blocks.add(&Grant {
                space,
                block,
                owner,
            });
            cursor.next();
        }
        cursor.status()?;
        if let Some(given) = store.get(Family::Meta, &BLOCKS_GIVEN_KEY)? {
            blocks.given = read_blocks_given(&given)?;
        }
        Ok(blocks)
    }

    /// How many were ever given out, by space.
    pub const fn given(&self) -> [u64; 2] {
        self.given
    }

    /// Takes over a grant.
    pub fn add(&mut self, grant: &Grant) {
        let space = usize::from(grant.space != 0);
        self.given[space] = self.given[space].max(grant.block + 1);
        self.owners[space].insert(grant.block, Owner::from(grant.owner.as_slice()));
        if space == Space::Relationships as usize {
            let blocks = self
                .by_type
                .entry(grant.owner.first().copied())
                .or_default();
            if let Err(at) = blocks.binary_search(&grant.block) {
                blocks.insert(at, grant.block);
            }
        }
    }

    /// The first id behind all blocks that were given out.
    pub const fn ids_end(&self, space: Space) -> u64 {
        self.given[space as usize] * BLOCK_IDS
    }

    /// Whether a block is granted.
    pub fn has(&self, space: Space, block: u64) -> bool {
        self.owners[space as usize].contains_key(&block)
    }

    /// The granted blocks of nodes and of relationships, ascending.
    pub fn granted(&self) -> [Vec<u64>; 2] {
        std::array::from_fn(|space| self.owners[space].keys().copied().collect())
    }

    /// Takes over some grants.
    pub fn extend(&mut self, grants: &[Grant]) {
        for grant in grants {
            self.add(grant);
        }
    }

    /// How many blocks were granted to nodes that are made with a label.
    pub fn count_of(&self, label: LabelId) -> u64 {
        let owners = self.owners[Space::Nodes as usize].values();
        owners.filter(|owner| owner.contains(&label.0)).count() as u64
    }

    /// The type to which a block of relationships was granted, unless it is shared.
    pub fn type_of(&self, block: u64) -> Option<TypeId> {
        let owner = self.owners[Space::Relationships as usize].get(&block)?;
        owner.first().copied().map(TypeId)
    }

    /// The first granted block of nodes from a block on.
    pub fn nodes_from(&self, block: u64) -> Option<u64> {
        let mut blocks = self.owners[Space::Nodes as usize].range(block..);
        blocks.next().map(|(block, _)| *block)
    }

    /// The first block from a block on that was granted to relationships of one of some types, or
    /// of any type if none is given. A block holds one type.
    pub fn relationships_from(&self, block: u64, types: &[TypeId]) -> Option<u64> {
        if types.is_empty() {
            let mut blocks = self.owners[Space::Relationships as usize].range(block..);
            return blocks.next().map(|(block, _)| *block);
        }
        let owners = types.iter().map(|type_id| Some(type_id.0)).chain([None]);
        let firsts = owners.filter_map(|owner| {
            let blocks = self.by_type.get(&owner)?;
            blocks.get(blocks.partition_point(|own| *own < block))
        });
        firsts.min().copied()
    }
}

/// Hands out ids on the leader.
#[derive(Default)]
pub(crate) struct Allocator {
    spaces: [Allocation; 2],
    /// Blocks handed out and not yet in an entry.
    ungranted: Vec<Grant>,
    ungranted_bytes: usize,
}

#[derive(Default)]
struct Allocation {
    next_block: u64,
    open: HashMap<Owner, Ids, foldhash::fast::RandomState>,
    /// How many nodes the sets of labels without a block have had.
    sharing: HashMap<Owner, u32, foldhash::fast::RandomState>,
}

impl Allocation {
    /// Counts a node of a set of labels that has no block. Returns whether the set is too rare to get one.
    fn is_rare(&mut self, labels: &[u32]) -> bool {
        if self.open.len() < LABEL_SETS_MAX {
            return false;
        }
        let nodes = self.sharing.entry(Owner::from(labels)).or_default();
        *nodes = nodes.saturating_add(1);
        *nodes <= SHARING_NODES
    }
}

#[derive(Clone, Copy)]
enum Ids {
    /// The next free id and the end of the block.
    Known { next: u64, end: u64 },
    /// The last block of the owner, whose free ids have not been looked for yet.
    Unknown { block: u64 },
}

impl Allocator {
    /// An allocator that goes on behind the granted blocks.
    pub fn new(blocks: &Blocks) -> Self {
        let mut allocator = Self::default();
        for space in Space::ALL {
            let allocation = &mut allocator.spaces[space as usize];
            for (&block, owner) in &blocks.owners[space as usize] {
                allocation
                    .open
                    .insert(owner.clone(), Ids::Unknown { block });
            }
            allocation.next_block = blocks.given[space as usize];
        }
        allocator
    }

    /// The next id of an owner.
    pub fn allocate(
        &mut self,
        store: &dyn OrderedStore,
        space: Space,
        owner: &[u32],
    ) -> Result<u64, GraphError> {
        let allocation = &mut self.spaces[space as usize];
        if let Some(Ids::Known { next, end }) = allocation.open.get_mut(owner)
            && next < end
        {
            return Ok(std::mem::replace(next, *next + 1));
        }
        // An entry has to have room for all grants.
        let is_full = self.ungranted_bytes >= UNGRANTED_BYTES_MAX;
        let shares = (is_full || space == Space::Nodes)
            && !allocation.open.contains_key(owner)
            && (is_full || allocation.is_rare(owner));
        let owner = if shares { &[] } else { owner };
        let (mut next, mut end) = match allocation.open.get(owner) {
            Some(&Ids::Known { next, end }) => (next, end),
            Some(&Ids::Unknown { block }) => {
                let end = (block + 1) * BLOCK_IDS;
                (first_unused(store, space, block * BLOCK_IDS, end)?, end)
            }
            None => (0, 0),
        };
        if next == end {
            let block = allocation.next_block;
            allocation.next_block += 1;
            let grant = Grant {
                space: space as u8,
                block,
                owner: owner.to_vec(),
            };
            self.ungranted_bytes += grant.bytes_max();
            self.ungranted.push(grant);
            (next, end) = (block * BLOCK_IDS, (block + 1) * BLOCK_IDS);
        }
        let ids = Ids::Known {
            next: next + 1,
            end,
        };
        match allocation.open.get_mut(owner) {
            Some(open) => *open = ids,
            None => {
                allocation.open.insert(Owner::from(owner), ids);
            }
        }
        Ok(next)
    }

    /// The same, and those that follow it if its block is the owner's own: no more than `most` in all.
    pub fn allocate_run(
        &mut self,
        store: &dyn OrderedStore,
        space: Space,
        owner: &[u32],
        most: u64,
    ) -> Result<Range<u64>, GraphError> {
        let first = self.allocate(store, space, owner)?;
        let Some(Ids::Known { next, end }) = self.spaces[space as usize].open.get_mut(owner) else {
            return Ok(first..first + 1);
        };
        *next = (first + most).clamp(*next, *end);
        Ok(first..*next)
    }

    /// Takes back the end of a run, unless later ids have been given out.
    pub fn take_back(&mut self, space: Space, owner: &[u32], ids: Range<u64>) {
        if let Some(Ids::Known { next, .. }) = self.spaces[space as usize].open.get_mut(owner)
            && *next == ids.end
        {
            *next = ids.start;
        }
    }

    /// The blocks that the next entry has to bring into use.
    pub fn take_ungranted(&mut self) -> Vec<Grant> {
        self.ungranted_bytes = 0;
        std::mem::take(&mut self.ungranted)
    }

    /// Takes back blocks that no entry has brought into use.
    pub fn put_back(&mut self, grants: Vec<Grant>) {
        self.ungranted_bytes += grants.iter().map(Grant::bytes_max).sum::<usize>();
        self.ungranted.splice(0..0, grants);
    }
}

/// Elements of which rows are being removed, perhaps the last: no other gets their ids.
#[derive(Default)]
pub(crate) struct Removed {
    /// By space and block, the first id behind them.
    ends: BTreeMap<(u8, u64), u64>,
}

impl Removed {
    /// Adds one.
    pub fn add(&mut self, element: ElementId) {
        let space = match element {
            ElementId::Node(_) => Space::Nodes,
            ElementId::Relationship(_) => Space::Relationships,
        };
        let id = id_of(element);
        let end = self.ends.entry((space as u8, id / BLOCK_IDS)).or_default();
        *end = (*end).max(id + 1);
    }

    /// Notes them where [`first_unused`] looks. To be written together with what removes their rows.
    pub fn write(
        &self,
        store: &dyn OrderedStore,
        batch: &mut WriteBatch,
    ) -> Result<(), GraphError> {
        for (&(space, block), &end) in &self.ends {
            if end > removed_end(store, space, block)? {
                let key = removed_key(space, block);
                batch.put(Family::Meta, &key, &integer_value(end));
            }
        }
        Ok(())
    }
}

fn removed_end(store: &dyn OrderedStore, space: u8, block: u64) -> Result<u64, GraphError> {
    match store.get(Family::Meta, &removed_key(space, block))? {
        Some(end) => Ok(read_integer(&end)?),
        None => Ok(0),
    }
}

/// The first id of a block behind all that were ever used.
fn first_unused(
    store: &dyn OrderedStore,
    space: Space,
    start: u64,
    end: u64,
) -> Result<u64, GraphError> {
    let (first, last) = (space.element(start), space.element(end));
    let mut unused = start.max(removed_end(store, space as u8, start / BLOCK_IDS)?);
    let current = store.scan(
        Family::Element,
        &element_key(first),
        &element_key(last),
        true,
    )?;
    if current.valid() {
        unused = unused.max(id_of(read_element_key(current.key())?) + 1);
    }
    current.status()?;
    let ended = History::hot(store).last_element_within(space, start..end)?;
    Ok(ended.map_or(unused, |element| unused.max(id_of(element) + 1)))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::ids::Version;
    use crate::store::history;
    use crate::store::kv::MemoryStore;
    use crate::store::rows::closed::closed_element_key;
    use crate::store::rows::meta::blocks_given_value;

    #[test]
    fn owners_get_blocks_of_their_own() {
        let store = MemoryStore::new();
        let mut allocator = Allocator::default();
        let mut next = |space, owner: &[u32]| allocator.allocate(&store, space, owner).unwrap();
        assert_eq!(next(Space::Nodes, &[1]), 0);
        assert_eq!(next(Space::Nodes, &[1, 2]), 4_096);
        assert_eq!(next(Space::Nodes, &[1]), 1);
        assert_eq!(next(Space::Relationships, &[1]), 0);
        for _ in 2..4_096 {
            next(Space::Nodes, &[1]);
        }
        assert_eq!(next(Space::Nodes, &[1]), 8_192);
        assert_eq!(allocator.take_ungranted().len(), 4);
        assert!(allocator.take_ungranted().is_empty());
    }

    #[test]
    fn runs_stay_in_their_blocks_and_no_id_is_given_twice() {
        let (store, space) = (MemoryStore::new(), Space::Relationships);
        let (mut allocator, mut used) = (Allocator::default(), BTreeSet::new());
        for step in 0..1_000_u64 {
            let mut run = allocator.allocate_run(&store, space, &[1], 128).unwrap();
            assert!((1..=128).contains(&(run.end - run.start)));
            assert_eq!(run.start / BLOCK_IDS, (run.end - 1) / BLOCK_IDS);
            let mut taken = Vec::from_iter(run.by_ref().take(1 + step as usize * 7 % 150));
            if step >= 500 && step % 3 == 0 {
                taken.push(allocator.allocate(&store, space, &[1]).unwrap());
            }
            assert!(taken.into_iter().all(|id| used.insert(id)));
            allocator.take_back(space, &[1], run);
            // Without another writer there are no gaps.
            assert!(step >= 500 || used.last() == Some(&(used.len() as u64 - 1)));
        }
        let blocks = used.last().unwrap() / BLOCK_IDS + 1;
        assert_eq!(allocator.take_ungranted().len() as u64, blocks);
    }

    #[test]
    fn rare_sets_of_labels_share_blocks_and_a_frequent_one_gets_its_own() {
        let (store, mut allocator) = (MemoryStore::new(), Allocator::default());
        let owners = (0..5_000).chain([4_999; 300]);
        let ids = owners.map(|owner| allocator.allocate(&store, Space::Nodes, &[owner]).unwrap());
        assert_eq!(BTreeSet::from_iter(ids).len(), 5_300);
        let grants = allocator.take_ungranted();
        let owners = Vec::from_iter(
            grants[LABEL_SETS_MAX..]
                .iter()
                .map(|grant| &grant.owner[..]),
        );
        assert_eq!(owners, [&[][..], &[], &[4_999]]);
    }

    #[test]
    fn grants_that_wait_for_a_commit_are_bounded() {
        let store = MemoryStore::new();
        let mut allocator = Allocator::default();
        let mut ids = std::collections::HashSet::new();
        for owner in 0..200_000 {
            let id = allocator
                .allocate(&store, Space::Relationships, &[owner])
                .unwrap();
            assert!(ids.insert(id), "id {id} was given twice");
        }
        let grants = allocator.take_ungranted();
        let bytes: usize = grants.iter().map(Grant::bytes_max).sum();
        assert!(bytes < UNGRANTED_BYTES_MAX + 4_096, "{bytes}");
        assert!(grants.last().unwrap().owner.is_empty());
        let id = allocator.allocate(&store, Space::Relationships, &[200_000]);
        assert!(ids.insert(id.unwrap()));
        assert_eq!(allocator.take_ungranted()[0].owner, [200_000]);
    }

    #[test]
    fn a_new_leader_goes_on_behind_the_last_id_used() {
        let store = MemoryStore::new();
        let mut blocks = Blocks::default();
        for (space, block, owner) in [(0, 0, 1), (0, 1, 2), (1, 0, 7)] {
            blocks.add(&Grant {
                space,
                block,
                owner: vec![owner],
            });
        }
        let mut batch = WriteBatch::new();
        batch.put(Family::Element, &element_key(NodeId(5).into()), &[]);
        history::put(
            &mut batch,
            &closed_element_key(NodeId(9).into(), Version(3)),
            &[],
        );
        store.write(batch).unwrap();
        let mut allocator = Allocator::new(&blocks);
        assert_eq!(allocator.allocate(&store, Space::Nodes, &[1]).unwrap(), 10);
        assert_eq!(
            allocator.allocate(&store, Space::Nodes, &[2]).unwrap(),
            4_096
        );
        assert_eq!(
            allocator.allocate(&store, Space::Nodes, &[3]).unwrap(),
            8_192
        );
        assert_eq!(blocks.relationships_from(0, &[TypeId(7)]), Some(0));
        // So it does if their rows are gone.
        let mut removed = Removed::default();
        for id in [20, 12] {
            removed.add(NodeId(id).into());
        }
        for _ in 0..2 {
            let mut batch = WriteBatch::new();
            removed.write(&store, &mut batch).unwrap();
            store.write(batch).unwrap();
            let mut allocator = Allocator::new(&blocks);
            assert_eq!(allocator.allocate(&store, Space::Nodes, &[1]).unwrap(), 21);
            removed = Removed::default();
            removed.add(NodeId(7).into());
        }
        // Of blocks whose rows are gone, that they were given out is still known.
        let mut batch = WriteBatch::new();
        batch.put(Family::Meta, &BLOCKS_GIVEN_KEY, &blocks_given_value([9, 0]));
        store.write(batch).unwrap();
        let mut allocator = Allocator::new(&Blocks::load(&store).unwrap());
        let id = allocator.allocate(&store, Space::Nodes, &[1]).unwrap();
        assert_eq!(id, 9 * BLOCK_IDS);
        assert_eq!(blocks.relationships_from(0, &[]), Some(0));
        assert_eq!(blocks.relationships_from(0, &[TypeId(8)]), None);
        assert_eq!(blocks.relationships_from(1, &[]), None);
        assert_eq!(blocks.nodes_from(1), Some(1));
        assert_eq!(blocks.nodes_from(2), None);
    }
}
