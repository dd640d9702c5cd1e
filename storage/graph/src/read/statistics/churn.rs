//! How much the nodes of a label have changed, from samples: what a query over a range of versions has to go through.

use crate::ids::{LabelId, NodeId, Version};
use crate::read::{RawRead, Result, ScanCursor};
use crate::store::blocks::BLOCK_IDS;
use crate::store::history::History;
use crate::store::kv::Family;
use crate::store::rows::closed::{SetRange, trailing_version};
use crate::store::rows::{VERSION_BYTES, label_prefix, read_trailing_node};

/// How many closed rows of a label are counted; beyond them, the ids that it was granted tell.
const ENDED_MAX: u64 = 1_024;
/// Of how many nodes the versions are looked at.
const SAMPLED: usize = 8;
/// How many versions of one are counted; beyond them, their pace tells.
const VERSIONS_MAX: u64 = 64;

/// About how much history the nodes of a label have.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Churn {
    /// How many have the label or had it.
    pub nodes_ever: u64,
    /// How many versions one of them has.
    pub versions_per_node: f64,
}

impl RawRead {
    /// The history of a label as far as it is kept, whatever the view. It is nothing that a query reads, so nothing is noted.
    pub fn churn(&self, label: LabelId) -> Result<Churn> {
        let read = self.graph.raw_latest();
        let mut sampled = Vec::new();
        read.scan_label(label, &mut ScanCursor::default(), SAMPLED, &mut sampled)?;
        let now = read.count_nodes(Some(label))?;
        let nodes_ever = match self.ended(label, &mut sampled)? {
            ENDED_MAX => {
                let granted = self.replica.blocks.read().count_of(label) * BLOCK_IDS;
                granted.max(now + ENDED_MAX)
            }
            ended => now + ended,
        };
        let mut versions = 0;
        for node in &sampled {
            versions += u64::from(read.node_exists(*node)?) + self.closed_versions(*node)?;
        }
        Ok(Churn {
            nodes_ever,
            versions_per_node: (versions as f64 / sampled.len().max(1) as f64).max(1.0),
        })
    }

    /// How often a node has lost a label, up to [`ENDED_MAX`]. Fills up a sample with such nodes.
    fn ended(&self, label: LabelId, sampled: &mut Vec<NodeId>) -> Result<u64> {
        let first = SetRange::new(Family::Index, label_prefix(label)).closed_prefix();
        let mut rows = History::hot(&*self.replica.store).sets_under(&first)?;
        let mut ended = 0;
        while rows.valid() && ended < ENDED_MAX {
            let key = rows.key();
            // Markers are shorter, and copies have no end.
            if key.len() > first.len() + VERSION_BYTES
                && trailing_version(key) != Some(Version::MAX)
            {
                ended += 1;
                if sampled.len() < SAMPLED {
                    sampled.push(read_trailing_node(&key[..key.len() - VERSION_BYTES])?);
                }
            }
            rows.next();
        }
        rows.status()?;
        Ok(ended)
    }

    /// About how many versions of a node have ended.
    fn closed_versions(&self, node: NodeId) -> Result<u64> {
        let history = History::hot(&*self.replica.store);
        let mut rows = history.versions_after(node.into(), Version(0))?;
        let mut ends = Vec::new();
        while rows.valid() && (ends.len() as u64) < VERSIONS_MAX {
            ends.push(trailing_version(rows.key()).unwrap_or_default().0);
            rows.next();
        }
        rows.status()?;
        let last = rows
            .valid()
            .then(|| history.last_end_before(node.into(), Version::MAX));
        Ok(match (&ends[..], last.transpose()?.flatten()) {
            ([first, .., counted], Some(last)) => {
                VERSIONS_MAX * last.0.saturating_sub(*first) / (counted - first)
            }
            _ => ends.len() as u64,
        })
    }
}
