//! Samples, from which the planner learns what counts do not say.

use std::collections::BTreeMap;
use std::iter::successors;

use crate::ids::{LabelId, TypeId};
use crate::read::{NodeData, RawRead, Result, ScanCursor};
use crate::store::blocks::BLOCK_IDS;

/// How many relationships are looked at in each place.
const SAMPLED: usize = 2;

/// At how many places they are.
const PLACES: u64 = 32;

impl RawRead {
    /// The labels of the nodes at which relationships of a type start, or else end, and about what share of them has each;
    /// none if there are no such relationships. A few are looked at, at even distances in the blocks of the type: what was
    /// made first is often of another kind than the rest. It is nothing that a query reads, so nothing is noted.
    pub fn end_labels(
        &self,
        type_id: TypeId,
        is_start: bool,
    ) -> Result<Option<BTreeMap<LabelId, f64>>> {
        let read = Self {
            own: None,
            is_dated: false,
            ..self.clone()
        };
        let blocks: Vec<u64> = {
            let blocks = read.replica.blocks.read();
            let from = |block| blocks.relationships_from(block, &[type_id]);
            successors(from(0), |block| from(block + 1)).collect()
        };
        let (mut ends, mut next) = (Vec::new(), 0);
        for place in 0..PLACES {
            let at = place * blocks.len() as u64 * (BLOCK_IDS / PLACES);
            let Some(block) = blocks.get((at / BLOCK_IDS) as usize) else {
                break;
            };
            // Where much was deleted, the search from one place ends beyond the next: no gap is passed twice.
            let mut cursor = ScanCursor::from_id(next.max(block * BLOCK_IDS + at % BLOCK_IDS));
            read.visit_relationships(&[type_id], &mut cursor, SAMPLED, |found| {
                let (id, _, start, end) = found;
                next = id.0 + 1;
                ends.push(if is_start { start } else { end });
            })?;
            if cursor.is_done() {
                break;
            }
        }
        let (mut seen, mut labelled) = (0_u32, BTreeMap::<_, u32>::new());
        for end in ends {
            seen += 1;
            for label in read.node(end)?.iter().flat_map(NodeData::labels) {
                *labelled.entry(label).or_default() += 1;
            }
        }
        let share = |count| f64::from(count) / f64::from(seen);
        Ok((seen > 0).then(|| {
            let shares = labelled.into_iter();
            shares.map(|(label, count)| (label, share(count))).collect()
        }))
    }
}
