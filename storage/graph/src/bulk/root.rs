//! The root over the effects of a batch. It takes longer than any other step, so two threads compute that of a large one.

use std::thread::Builder;

use retrograph_ledger::{Hash, node_hash};

use super::batch::Batch;
use crate::background::side_by_side;
use crate::error::GraphError;
use crate::log::effect::EffectHasher;
use crate::store::encoding::DecodeError;

/// A subtree of fewer leaves is not worth a thread.
const SUBTREE_LEAVES_MIN: usize = 4_096;

impl Batch {
    /// The number of its effects and their root. The first who asks computes them.
    pub(super) fn root(&self) -> Result<(u64, Hash), GraphError> {
        let tokens = self.token_effects()?;
        Ok(self.root.get_or_init(|| self.hash(&tokens)).clone()?)
    }

    fn hash(&self, tokens: &[u8]) -> Result<(u64, Hash), DecodeError> {
        let subtree = |mut hasher: EffectHasher, places| {
            for (element, record) in self.records(places) {
                hasher.push_element(element, None, Some(record))?;
            }
            Ok::<_, DecodeError>(hasher.root())
        };
        let mut hasher = EffectHasher::with_key(self.salt_key.clone());
        hasher.push_bytes(tokens)?;
        let (end, names) = (self.records.len(), hasher.count() as usize);
        let count = names + end;
        // The left subtree has the greatest power of two of leaves that leaves some to the right one.
        let left_leaves = count.next_power_of_two() / 2;
        if count - left_leaves < SUBTREE_LEAVES_MIN || left_leaves < names {
            return Ok((count as u64, subtree(hasher, 0..end)?));
        }
        let (first, middle) = (self.records[0].0, left_leaves - names);
        let right = || subtree(EffectHasher::behind(&self.salt_key, first), middle..end);
        let (right, left) = side_by_side(Builder::new(), right, || subtree(hasher, 0..middle));
        let right = right.unwrap_or_else(|panic| std::panic::resume_unwind(panic));
        Ok((count as u64, node_hash(&left?, &right?)))
    }
}
