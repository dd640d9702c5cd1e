//! The values that unique rules may have already, so that a load need not ask the store for each new one.
//!
//! A value that is said to be free is free. One that may be taken is looked up.

mod fingerprints;
mod saved;

use std::sync::Arc;
use std::thread::Builder;

use fingerprints::{Fingerprint, Fingerprints};
use parking_lot::Mutex;
use retrograph_ledger::sha256;

use super::files::panicked;
use super::values_of;
use crate::background::side_by_side;
use crate::error::GraphError;
use crate::ids::{IndexId, Version};
use crate::log::leadership::Leader;
use crate::log::replica::Replica;
use crate::schema::index::RuleDefinition;
use crate::store::kv::Family;
use crate::store::rows::meta::Statistic;
use crate::store::rows::{Key, prefix_end};

/// So many rows of a rule, or so many saved fingerprints, are read in about the time that it takes to seek one row in the files of some
/// loads, which all overlap. Once lookups have cost as much as all of them, or are going to, they are read.
const ROWS_PER_LOOKUP: u64 = 1_024;
const SAVED_PER_LOOKUP: u64 = 32_768;

/// So many lookups tell how many more will come, and their values cut the rows into ranges for two threads.
const SAMPLED_LOOKUPS: usize = 32;

/// Fewer rows are read in no time, so their fingerprints are not saved.
const SAVED_MIN: u64 = 65_536;

/// See the module. Values are given as their row begins.
pub(super) struct TakenValues {
    replica: Arc<Replica>,
    /// That of fingerprints. Those who bring values do not know it.
    seed: u64,
    rules: Vec<RuleValues>,
    /// How many elements are known to come.
    pub coming: u64,
}

struct RuleValues {
    rule: IndexId,
    prefix: Key,
    /// Those that the load has brought, and that others have written meanwhile.
    added: foldhash::HashSet<Fingerprint>,
    /// None until it is asked about while it is online.
    stored: Option<StoredValues>,
}

/// What is known of the values that a rule had when it was first asked about.
#[derive(Default)]
struct StoredValues {
    /// The greatest; none if it had none.
    last: Option<Key>,
    /// In that case: the value that was asked about last, and how many were less than the one before them.
    previous: Key,
    descents: u64,
    /// How many were asked about, how many of them were looked up in rows for want of fingerprints, and the first of those.
    asked: u64,
    lookups: u64,
    sample: Vec<Key>,
    has_tried_saved: bool,
    has_tried_rows: bool,
    fingerprints: Option<Fingerprints>,
}

/// Where the stored values of a rule are read.
///
/// Current rows are read, not those of the view. A batch that takes a value which was given up since is refused for the conflict.
struct Source<'a> {
    replica: &'a Arc<Replica>,
    rule: &'a RuleDefinition,
    seed: u64,
}

impl TakenValues {
    pub fn new(leader: &Leader) -> Self {
        let hash = sha256(&leader.identity.family());
        Self {
            replica: Arc::clone(&leader.replica),
            seed: u64::from_le_bytes(std::array::from_fn(|at| hash.0[at])),
            rules: Vec::new(),
            coming: 0,
        }
    }

    /// Notes a row of a label or a rule that the load or somebody else has written, or removed.
    pub fn note_row(&mut self, row: &[u8]) {
        for of in self
            .rules
            .iter_mut()
            .filter(|of| row.starts_with(&of.prefix))
        {
            of.added.insert(Fingerprint::of(values_of(row), self.seed));
        }
    }

    /// Whether the load, or the graph at the version of its view, may have some values.
    pub fn may_have(
        &mut self,
        view: Version,
        rule: &RuleDefinition,
        values: &[u8],
    ) -> Result<bool, GraphError> {
        let at = self.rules.iter().position(|of| of.rule == rule.id);
        self.rules.extend(at.is_none().then(|| RuleValues {
            rule: rule.id,
            prefix: rule.prefix(),
            added: foldhash::HashSet::default(),
            stored: None,
        }));
        if !rule.is_online() {
            return Ok(true);
        }
        let at = at.unwrap_or(self.rules.len() - 1);
        let (RuleValues { added, stored, .. }, replica, seed) =
            (&mut self.rules[at], &self.replica, self.seed);
        let source = Source {
            replica,
            rule,
            seed,
        };
        let stored = match stored {
            Some(stored) => stored,
            None => stored.insert(StoredValues {
                last: source.last()?,
                ..StoredValues::default()
            }),
        };
        let fingerprint = Fingerprint::of(values, seed);
        if let Some(fingerprints) = &stored.fingerprints {
            fingerprints.prefetch(fingerprint);
            return Ok(added.contains(&fingerprint) || fingerprints.contains(fingerprint));
        }
        if added.contains(&fingerprint) {
            return Ok(true);
        }
        let may_have = stored.may_have(values);
        if may_have && replica.page_cache.built_index(rule, view).is_none() {
            stored.note_lookup(values, self.coming, &source)?;
        }
        Ok(may_have)
    }

    /// Leaves the fingerprints to the next load, where all are known and that is likely to need them. The rows of all commits up to a
    /// version must have been noted.
    pub fn save(&mut self, version: Version) {
        let (replica, seed, catalog) = (&self.replica, self.seed, self.replica.catalog.load());
        for RuleValues {
            rule,
            added,
            stored,
            ..
        } in self.rules.drain(..)
        {
            let rule = catalog.rule(rule).filter(|rule| rule.dropped.is_none());
            if let Some(source) = rule.map(|rule| Source {
                replica,
                rule,
                seed,
            }) && source.rows() >= SAVED_MIN
                && let Some(stored) = stored.and_then(StoredValues::worth_saving)
                && let Some(all) = stored.with(Vec::from_iter(added))
            {
                source.save(&all, version);
            }
        }
    }
}

impl StoredValues {
    /// Whether they may have some values, as far as their order tells.
    fn may_have(&mut self, values: &[u8]) -> bool {
        self.asked += 1;
        if self.last.is_none() {
            self.descents += u64::from(values < &self.previous[..]);
            self.previous = Key::from(values);
        }
        self.last.as_ref().is_some_and(|last| values <= &last[..])
    }

    /// Gets the fingerprints if the lookups so far and, once that can be told, those of some elements to come take longer.
    fn note_lookup(
        &mut self,
        values: &[u8],
        coming: u64,
        source: &Source<'_>,
    ) -> Result<(), GraphError> {
        self.lookups += 1;
        let mut lookups = self.lookups;
        match self.sample.len() < SAMPLED_LOOKUPS {
            true => self.sample.push(Key::from(values)),
            false => lookups += coming.saturating_mul(self.lookups) / self.asked,
        }
        let is_due = |per_lookup, has_tried: &mut bool| {
            lookups.saturating_mul(per_lookup) >= source.rows()
                && !std::mem::replace(has_tried, true)
        };
        if is_due(SAVED_PER_LOOKUP, &mut self.has_tried_saved) {
            self.fingerprints = source.read_saved();
        }
        if self.fingerprints.is_none() && is_due(ROWS_PER_LOOKUP, &mut self.has_tried_rows) {
            self.fingerprints = source.read_rows(&self.sample)?;
        }
        Ok(())
    }

    /// Their fingerprints if these were needed, or if there were no values and those of the load came in no order.
    fn worth_saving(self) -> Option<Fingerprints> {
        let is_unordered = self.descents > self.asked / ROWS_PER_LOOKUP;
        (self.fingerprints).or_else(|| is_unordered.then(Fingerprints::default))
    }
}

impl Source<'_> {
    fn rows(&self) -> u64 {
        self.replica.count_now(Statistic::Index(self.rule.id))
    }

    /// The greatest values.
    fn last(&self) -> Result<Option<Key>, GraphError> {
        let (store, prefix) = (&self.replica.store, self.rule.prefix());
        let rows = store.scan(Family::Index, &prefix, &prefix_end(&prefix), true)?;
        rows.status()?;
        Ok(rows.valid().then(|| Key::from(values_of(rows.key()))))
    }

    /// The fingerprints of all rows, which some values cut into ranges; none if they are too many. The load waits for this, so a second
    /// core is free.
    fn read_rows(&self, sample: &[Key]) -> Result<Option<Fingerprints>, GraphError> {
        let (store, prefix) = (&self.replica.store, self.rule.prefix());
        let mut bounds = [sample, &[prefix_end(&prefix), prefix]].concat();
        bounds.sort_unstable();
        bounds.dedup();
        let ranges = Mutex::new(bounds.windows(2));
        let all = Mutex::new(Some(Fingerprints::default()));
        let add = |mut part: Vec<Fingerprint>| {
            // Here the other thread does not wait for it.
            part.sort_unstable();
            let mut all = all.lock();
            *all = all.take().and_then(|all| all.with(part));
        };
        // They take three times the memory until they are in the set.
        let part_max = (self.rows() / 8).max(SAVED_MIN) as usize;
        let read = || {
            let mut part = Vec::new();
            for range in std::iter::from_fn(|| ranges.lock().next()) {
                let mut rows = store.scan_once(Family::Index, &range[0], &range[1])?;
                while rows.valid() {
                    part.push(Fingerprint::of(values_of(rows.key()), self.seed));
                    if part.len() == part_max {
                        add(std::mem::take(&mut part));
                    }
                    rows.next();
                }
                rows.status()?;
            }
            add(part);
            Ok::<_, GraphError>(())
        };
        let (other, own) = side_by_side(Builder::new(), read, read);
        other.map_err(|_| panicked())?.and(own)?;
        Ok(all.into_inner())
    }
}
