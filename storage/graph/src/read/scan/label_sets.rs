//! The labels of many nodes. Few sets of labels occur, and the pages of the labels tell them without a look at any record.

use hashbrown::HashMap;

use super::exceptions::places_of;
use crate::ids::{LabelId, NodeId, Version};
use crate::read::elements::bounds;
use crate::read::valid_time::timeline_columns::Verdict;
use crate::read::{RawRead, Result};
use crate::store::blocks::{BLOCK_IDS, Space};
use crate::transaction::footprint::IdFact;

/// Fewer nodes are asked one by one.
const NODES_MIN: usize = 256;

/// Some of a list of labels, by a bit for each.
type Bits = u32;

type Places<K> = HashMap<K, u32, foldhash::fast::RandomState>;

/// The labels of some nodes.
#[derive(Debug, Default)]
pub struct LabelSets {
    /// The different sets, each ascending.
    pub sets: Vec<Vec<LabelId>>,
    /// For each node the place of its set.
    pub places: Vec<u32>,
}

impl RawRead {
    /// The labels of some nodes; `None` if one does not exist.
    pub fn label_sets(&self, ids: &[NodeId]) -> Result<Option<LabelSets>> {
        let (labels, mut bits) = (self.label_bits(ids)).unwrap_or((Vec::new(), vec![0; ids.len()]));
        if !labels.is_empty() {
            self.note_ids(IdFact::NodeRecord, ids.iter().map(|id| id.0));
            let verdicts = self.verdicts(Space::Nodes, ids)?.unwrap_or_default();
            for at in places_of(&verdicts, |verdict| verdict != Verdict::Stored) {
                bits[at] = 0;
            }
        }
        let (mut sets, mut places) = (Vec::new(), Vec::with_capacity(ids.len()));
        let (mut by_set, mut by_bits) = (Places::default(), Places::default());
        let mut place_of = |set: Vec<LabelId>| {
            *by_set.entry(set).or_insert_with_key(|set| {
                sets.push(set.clone());
                sets.len() as u32 - 1
            })
        };
        for run in bits.chunk_by(Bits::eq) {
            let (first, end) = (places.len(), places.len() + run.len());
            if run[0] != 0 {
                let own = (0..labels.len()).filter(|at| run[0] >> at & 1 == 1);
                let find = || place_of(own.map(|at| labels[at]).collect());
                places.resize(end, *by_bits.entry(run[0]).or_insert_with(find));
                continue;
            }
            // Only its record tells a node without labels from none.
            for same in ids[first..end].chunk_by(NodeId::eq) {
                let Some(set) = self.labels_of(same[0])? else {
                    return Ok(None);
                };
                places.resize(places.len() + same.len(), place_of(set));
            }
        }
        Ok(Some(LabelSets { sets, places }))
    }

    /// The labels that the rows may have for some nodes, and those of each. `None` if a page is missing, or records are quicker.
    fn label_bits(&self, ids: &[NodeId]) -> Option<(Vec<LabelId>, Vec<Bits>)> {
        if ids.len() < NODES_MIN || self.rows == Version(0) {
            return None;
        }
        let all = self.replica.catalog_at(self.version).labels();
        if all.len() > ids.len() / 2 {
            return None;
        }
        let (first, last) = bounds(ids.iter().map(|id| id.0));
        let (mut near, mut lacks_pages) = (Vec::new(), false);
        // It goes on without a page, so that all that are missed get built.
        for (label, _) in all {
            let Some(found) = self.page_cache().label(label, self.rows) else {
                lacks_pages = true;
                continue;
            };
            let next = found.page.block_from(NodeId(first), self.rows.0);
            if next.is_some_and(|(block, _)| block <= last / BLOCK_IDS) {
                near.push((label, found));
            }
        }
        if lacks_pages || near.len() > Bits::BITS as usize {
            return None;
        }
        let (mut bits, mut has) = (vec![0; ids.len()], vec![true; ids.len()]);
        for (at, (_, found)) in near.iter().enumerate() {
            has.fill(true);
            if !found.page.covers(NodeId(first), NodeId(last)) {
                found.page.keep_members(ids, self.rows.0, &mut has);
            }
            for (bits, has) in bits.iter_mut().zip(&has) {
                *bits |= Bits::from(*has) << at;
            }
        }
        Some((near.into_iter().map(|(label, _)| label).collect(), bits))
    }
}
