//! Which lists of relationships, and which values of indexes, had rows of backdated elements that the newer view lacks.
//!
//! Few have. All others are read from the pages of that view alone, without a look into the closed rows for each. Finding out takes a
//! pass over the closed rows of a kind. It is tried whenever the number of such looks has doubled, and given up once it has taken as
//! long as these did.

use std::collections::BTreeMap;
use std::hash::BuildHasher;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};

use foldhash::fast::FixedState;
use parking_lot::Mutex;
use roaring::RoaringBitmap;

use super::backdated::Backdated;
use crate::ids::{Direction, IndexId, NodeId, Version};
use crate::read::{RawRead, Result};
use crate::schema::index::RuleDefinition;
use crate::store::blocks::Space;
use crate::store::history::History;
use crate::store::rows::closed::{closed_adjacency_prefix, segment_offset, trailing_version};
use crate::store::rows::{VERSION_BYTES, adjacency_prefix};

/// So many closed rows are passed in the time of one look.
const ROWS_PER_LOOK: usize = 16;

/// What is known of that for some backdated elements.
#[derive(Default)]
pub(crate) struct EndedRows {
    adjacency: Search,
    indexes: Mutex<BTreeMap<IndexId, Arc<Search>>>,
}

/// Some lists or values, by their hashes. Others may seem to be among them.
#[derive(Default)]
pub(crate) struct Ended(RoaringBitmap);

impl Ended {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether the relationships of a node are among them, in a direction or in any.
    pub fn has_list(&self, node: NodeId, direction: Option<Direction>) -> bool {
        let mut all = Direction::ALL.into_iter();
        all.any(|own| {
            direction.is_none_or(|direction| direction == own)
                && self.has(&adjacency_prefix(node, own))
        })
    }

    /// Whether a value is, by its key.
    pub fn has(&self, key: &[u8]) -> bool {
        !self.is_empty() && self.0.contains(hash(key))
    }
}

fn hash(key: &[u8]) -> u32 {
    FixedState::default().hash_one(key) as u32
}

/// Those of one kind of rows, once they are found.
#[derive(Default)]
struct Search {
    looks: AtomicUsize,
    found: OnceLock<Arc<Ended>>,
}

impl Search {
    /// What is found; else it counts a look. `pass` goes through so many rows at most.
    fn get(
        &self,
        pass: impl FnOnce(usize) -> Result<Option<Ended>>,
    ) -> Result<Option<&Arc<Ended>>> {
        if self.found.get().is_none() {
            let looks = self.looks.fetch_add(1, Ordering::Relaxed) + 1;
            if looks.is_power_of_two()
                && let Some(found) = pass(looks.saturating_mul(ROWS_PER_LOOK))?
            {
                self.found.get_or_init(|| Arc::new(found));
            }
        }
        Ok(self.found.get())
    }
}

impl RawRead {
    /// The lists; `None` while they are not known, and if no relationship is backdated.
    pub(crate) fn ended_lists(&self) -> Result<Option<&Ended>> {
        let Some(backdated) = self.backdated_in(Space::Relationships) else {
            return Ok(None);
        };
        let list = 1..1 + adjacency_prefix(NodeId(0), Direction::Outgoing).len();
        let found = backdated.elements.ended.adjacency.get(|rows_max| {
            let all = closed_adjacency_prefix(&[]);
            backdated.pass_closed(Space::Relationships, &all, rows_max, |key, _| {
                hash(&key[list.clone()])
            })
        })?;
        Ok(found.map(Arc::as_ref))
    }

    /// The same for the values of an index.
    pub(crate) fn ended_values(&self, rule: &RuleDefinition) -> Result<Option<Arc<Ended>>> {
        let Some(backdated) = self.backdated_in(rule.space()) else {
            return Ok(None);
        };
        let searches = &backdated.elements.ended.indexes;
        let search = Arc::clone(searches.lock().entry(rule.id).or_default());
        let found = search.get(|rows_max| {
            let all = rule.set().closed_prefix();
            backdated.pass_closed(rule.space(), &all, rows_max, |_, value| hash(value))
        })?;
        Ok(found.cloned())
    }
}

impl Backdated {
    /// The hashes of the closed rows with a prefix that backdated elements had lost by the newer view; `None` if more than so many rows
    /// have the prefix. `hash_of` is given the key, and what stands between its segment and the id.
    fn pass_closed(
        &self,
        space: Space,
        prefix: &[u8],
        rows_max: usize,
        hash_of: impl Fn(&[u8], &[u8]) -> u32,
    ) -> Result<Option<Ended>> {
        let mut rows = History::hot(&*self.newer.replica.store).sets_under(prefix)?;
        // The cold rows are too many to pass.
        if self.newer.replica.cold.boundary() > Version(0) {
            return Ok(None);
        }
        let (mut found, mut passed) = (Ended::default(), 0);
        while rows.valid() {
            if passed == rows_max {
                return Ok(None);
            }
            let key = rows.key();
            // The marker of a segment has nothing behind that.
            let rest = segment_offset(key)
                .and_then(|at| key.get(at + VERSION_BYTES..key.len().checked_sub(VERSION_BYTES)?));
            if let Some((start, id)) = rest.and_then(<[u8]>::split_last_chunk)
                && trailing_version(key).is_some_and(|to| to <= self.newer.rows)
                && (self.elements).contains(space.element(u64::from_be_bytes(*id)))
            {
                found.0.insert(hash_of(key, start));
            }
            passed += 1;
            rows.next();
        }
        rows.status()?;
        Ok(Some(found))
    }
}
