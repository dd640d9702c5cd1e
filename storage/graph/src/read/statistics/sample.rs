//! Samples, from which the planner learns what counts do not say.

use std::collections::{BTreeMap, HashMap};
use std::iter::successors;

use crate::ids::{Direction, LabelId, TypeId};
use crate::read::{NodeData, RawRead, Result, ScanCursor};
use crate::store::blocks::BLOCK_IDS;
use crate::store::rows::meta::Statistic;

/// By label, type and direction: how many nodes and relationships there were, and the mean degree that was sampled then.
pub(crate) type SampledDegrees = HashMap<(LabelId, TypeId, Direction), ([u64; 2], f64)>;

/// How many relationships are looked at in each place.
const SAMPLED: usize = 2;

/// At how many places they are.
const PLACES: u64 = 32;

/// The nodes whose degrees are sampled are taken from so many of a label.
const CANDIDATES: usize = 2_048;

/// No more relationships of one of these nodes are counted.
const DEGREE_MAX: u64 = 256;

impl RawRead {
    /// The same view without the writes of its transaction, and without noting what is read: a sample is nothing that a query reads.
    fn for_samples(&self) -> Self {
        Self {
            own: None,
            is_dated: false,
            ..self.clone()
        }
    }

    /// About how many relationships of a type a node with a label has in a direction. The sample is remembered until the number of
    /// these nodes or relationships has grown or shrunk by half.
    pub fn mean_degree(
        &self,
        label: LabelId,
        type_id: TypeId,
        direction: Direction,
    ) -> Result<f64> {
        let counts = [Statistic::Label(label), Statistic::Type(type_id)]
            .map(|of| self.replica.count_now(of));
        let is_near =
            |(then, now): (u64, u64)| (then / 2..=then.saturating_mul(3) / 2).contains(&now);
        let known = self
            .replica
            .degrees
            .lock()
            .get(&(label, type_id, direction))
            .copied();
        if let Some((_, degree)) =
            known.filter(|(then, _)| then.iter().copied().zip(counts).all(is_near))
        {
            return Ok(degree);
        }
        let (read, mut nodes) = (self.for_samples(), Vec::new());
        read.scan_label(label, &mut ScanCursor::from_id(0), CANDIDATES, &mut nodes)?;
        let sampled = nodes
            .iter()
            .step_by(nodes.len().div_ceil(PLACES as usize).max(1));
        let (count, mut sum) = (sampled.len(), 0);
        for node in sampled {
            sum += read
                .degree_within(*node, Some(direction), &[type_id], DEGREE_MAX)?
                .unwrap_or(DEGREE_MAX);
        }
        let degree = sum as f64 / count.max(1) as f64;
        // The counts are those of the present, so a sample of the past does not go with them.
        if self.page_cache().is_recent(self.rows) {
            self.replica
                .degrees
                .lock()
                .insert((label, type_id, direction), (counts, degree));
        }
        Ok(degree)
    }

    /// The labels of the nodes at which relationships of a type start, or else end, and about what share of them has each;
    /// none if there are no such relationships. A few are looked at, at even distances in the blocks of the type: what was
    /// made first is often of another kind than the rest.
    pub fn end_labels(
        &self,
        type_id: TypeId,
        is_start: bool,
    ) -> Result<Option<BTreeMap<LabelId, f64>>> {
        let read = self.for_samples();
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
