//! The elements that some commits touched which say something of instants before them.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::ended::EndedRows;
use super::{Result, place};
use crate::blocks::{BLOCK_IDS, Space};
use crate::ids::{ElementId, SystemTime, Version};
use crate::image::mask::Mask;
use crate::replica::Replica;

/// See the module.
#[derive(Default)]
pub(crate) struct LateElements {
    /// By space and number.
    blocks: [BTreeMap<u64, Arc<LateBlock>>; 2],
    pub(super) ended: EndedRows,
}

/// Those of one block.
#[derive(Clone)]
pub(super) struct LateBlock {
    pub all: Mask,
    /// Those that more than one of the commits touched.
    pub repeated: Mask,
    /// The time of the first commit that touched any.
    pub since: SystemTime,
}

impl LateElements {
    /// These and those of some later commits.
    pub(super) fn with(&self, replica: &Replica, versions: &[Version]) -> Result<Self> {
        let mut blocks = self.blocks.clone();
        let block_of = |element: &ElementId| {
            let (space, id) = place(*element);
            (space, id / BLOCK_IDS)
        };
        for version in versions {
            let Some(commit) = replica.commit_record(*version)? else {
                continue;
            };
            let since = replica.version_time(*version)?;
            for elements in (commit.touched).chunk_by(|one, next| block_of(one) == block_of(next)) {
                let (space, number) = block_of(&elements[0]);
                let block = blocks[space as usize].entry(number).or_insert_with(|| {
                    Arc::new(LateBlock {
                        all: Mask::default(),
                        repeated: Mask::default(),
                        since,
                    })
                });
                let block = Arc::make_mut(block);
                for element in elements {
                    let local = local_of(place(*element).1);
                    block.repeated.set(local, block.all.contains(local));
                    block.all.set(local, true);
                }
            }
        }
        Ok(Self {
            blocks,
            ended: EndedRows::default(),
        })
    }

    /// Whether there are any of a space.
    pub(super) fn are_in(&self, space: Space) -> bool {
        !self.blocks[space as usize].is_empty()
    }

    pub(super) fn block(&self, space: Space, number: u64) -> Option<&LateBlock> {
        self.blocks[space as usize].get(&number).map(Arc::as_ref)
    }

    /// The blocks of a space that have any, from one on, ascending.
    pub(super) fn blocks_from(
        &self,
        space: Space,
        first: u64,
    ) -> impl Iterator<Item = (u64, &LateBlock)> {
        let blocks = self.blocks[space as usize].range(first..);
        blocks.map(|(number, block)| (*number, block.as_ref()))
    }

    /// The block of an element, if that is one of them.
    pub(super) fn block_with(&self, element: ElementId) -> Option<&LateBlock> {
        let (space, id) = place(element);
        let block = self.block(space, id / BLOCK_IDS)?;
        block.all.contains(local_of(id)).then_some(block)
    }

    pub(super) fn contains(&self, element: ElementId) -> bool {
        self.block_with(element).is_some()
    }
}

/// The number of an element within its block.
#[inline]
pub(super) const fn local_of(id: u64) -> usize {
    (id % BLOCK_IDS) as usize
}
