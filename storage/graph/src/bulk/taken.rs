//! The values that unique rules may have already, so that a load need not ask the store for each new one.
//!
//! A value that is said to be free is free. One that may be taken is looked up.

use std::hash::BuildHasher;
use std::thread::Builder;

use foldhash::quality::RandomState;
use parking_lot::Mutex;

use super::files::panicked;
use super::values_of;
use crate::background::side_by_side;
use crate::error::GraphError;
use crate::ids::{IndexId, Version};
use crate::kv::Family;
use crate::replica::Replica;
use crate::rows::meta::Statistic;
use crate::rows::{Key, prefix_end};
use crate::rule::RuleDefinition;

/// So many rows of a rule are read in about the time that it takes to seek one in the files of some loads, which all overlap. Once
/// lookups have cost as much as all of them, or are going to, they are read.
const ROWS_PER_LOOKUP: u64 = 1_024;

/// So many lookups tell how many more will come, and their values cut the rows into ranges for two threads.
const SAMPLED_LOOKUPS: usize = 32;

/// So many hashes go into a filter together, so that the processor waits for their words at once.
const HASHES_TOGETHER: usize = 1_024;

/// See the module. Values are given as their row begins.
#[derive(Default)]
pub(super) struct TakenValues {
    /// Hashes of the values that the load has brought, and that others have written meanwhile.
    added: foldhash::HashSet<u32>,
    stored: Vec<StoredValues>,
    hasher: RandomState,
    /// How many elements are known to come.
    pub coming: u64,
}

/// What is known of the values that a rule had when it was first asked about.
struct StoredValues {
    rule: IndexId,
    prefix: Key,
    /// The greatest; empty if there was none.
    last: Key,
    /// How many were asked about, how many of them were looked up in rows for want of a filter, and the first of those.
    asked: u64,
    lookups: u64,
    sample: Vec<Key>,
    filter: Option<Filter>,
}

impl TakenValues {
    /// Notes values of the load.
    pub fn insert(&mut self, values: &[u8]) {
        self.added.insert(self.hasher.hash_one(values) as u32);
    }

    /// Notes a row of a label or a rule that somebody else has written or removed.
    pub fn note_row(&mut self, row: &[u8]) {
        let mut stored = self.stored.iter();
        if stored.any(|stored| row.starts_with(&stored.prefix)) {
            self.insert(values_of(row));
        }
    }

    /// Whether the load, or the graph at the version of its view, may have some values.
    pub fn may_have(
        &mut self,
        replica: &Replica,
        view: Version,
        rule: &RuleDefinition,
        values: &[u8],
    ) -> Result<bool, GraphError> {
        let hash = self.hasher.hash_one(values);
        if !rule.is_online() || self.added.contains(&(hash as u32)) {
            return Ok(true);
        }
        let at = self.stored.iter().position(|stored| stored.rule == rule.id);
        if at.is_none() {
            self.stored.push(StoredValues::of(replica, rule)?);
        }
        let at = at.unwrap_or(self.stored.len() - 1);
        let stored = &mut self.stored[at];
        stored.asked += 1;
        if values > &stored.last[..] {
            return Ok(false);
        }
        if let Some(filter) = &stored.filter {
            return Ok(filter.may_have(hash));
        }
        if replica.images.built_index(rule, view).is_none() {
            let lookups = stored.note_lookup(values, self.coming);
            let rows = replica.count_now(Statistic::Index(rule.id));
            if lookups.saturating_mul(ROWS_PER_LOOKUP) >= rows {
                stored.filter = Some(stored.read_filter(replica, rows, &self.hasher)?);
            }
        }
        Ok(true)
    }
}

// Current rows are read, not those of the view. A batch that takes a value which was given up since is refused for the conflict.
impl StoredValues {
    fn of(replica: &Replica, rule: &RuleDefinition) -> Result<Self, GraphError> {
        let prefix = rule.prefix();
        let end = prefix_end(&prefix);
        let rows = replica.store.scan(Family::Index, &prefix, &end, true)?;
        let last = rows.valid().then(|| Key::from_slice(values_of(rows.key())));
        rows.status()?;
        Ok(Self {
            rule: rule.id,
            last: last.unwrap_or_default(),
            prefix,
            asked: 0,
            lookups: 0,
            sample: Vec::new(),
            filter: None,
        })
    }

    /// Gives the number of lookups so far and, once that can be told, among some elements to come.
    fn note_lookup(&mut self, values: &[u8], coming: u64) -> u64 {
        self.lookups += 1;
        if self.sample.len() < SAMPLED_LOOKUPS {
            self.sample.push(Key::from_slice(values));
            return self.lookups;
        }
        self.lookups + coming.saturating_mul(self.lookups) / self.asked
    }

    /// The load waits for this, so a second core is free.
    fn read_filter(
        &self,
        replica: &Replica,
        count: u64,
        hasher: &RandomState,
    ) -> Result<Filter, GraphError> {
        let mut bounds = self.sample.clone();
        bounds.extend([self.prefix.clone(), prefix_end(&self.prefix)]);
        bounds.sort_unstable();
        bounds.dedup();
        let ranges = Mutex::new(bounds.windows(2));
        let filter = Mutex::new(Filter::for_values(count as usize));
        let read = || {
            let mut hashes = Vec::with_capacity(HASHES_TOGETHER);
            for range in std::iter::from_fn(|| ranges.lock().next()) {
                let mut rows = replica
                    .store
                    .scan_once(Family::Index, &range[0], &range[1])?;
                while rows.valid() {
                    while rows.valid() && hashes.len() < HASHES_TOGETHER {
                        hashes.push(hasher.hash_one(values_of(rows.key())));
                        rows.next();
                    }
                    let mut filter = filter.lock();
                    hashes.drain(..).for_each(|hash| filter.insert(hash));
                }
                rows.status()?;
            }
            Ok::<_, GraphError>(())
        };
        let (other, own) = side_by_side(Builder::new(), read, read);
        other.map_err(|_| panicked())?.and(own)?;
        Ok(filter.into_inner())
    }
}

/// A Bloom filter that has all bits of a value in one word. Of the values that it lacks it passes about one in 2,000.
struct Filter(Box<[u64]>);

impl Filter {
    const VALUES_PER_WORD: usize = 2;
    const BITS_PER_VALUE: u32 = 6;

    fn for_values(count: usize) -> Self {
        Self(vec![0; count / Self::VALUES_PER_WORD + 1].into())
    }

    /// The word of a hash by its high bits, and the bits in it by its low ones.
    fn place(&self, hash: u64) -> (usize, u64) {
        let word = (u128::from(hash) * self.0.len() as u128) >> u64::BITS;
        let bits = (0..Self::BITS_PER_VALUE).map(|number| 1 << ((hash >> (6 * number)) % 64));
        (word as usize, bits.fold(0, |all, bit| all | bit))
    }

    fn insert(&mut self, hash: u64) {
        let (word, bits) = self.place(hash);
        self.0[word] |= bits;
    }

    fn may_have(&self, hash: u64) -> bool {
        let (word, bits) = self.place(hash);
        self.0[word] & bits == bits
    }
}
