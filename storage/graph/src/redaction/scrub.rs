//! The scrub, with which a member removes from its store's files what redactions have removed from its rows.
//!
//! Each member scrubs its own store, outside of the log, while the graph is used. Every step can be repeated, and the row that
//! marks the end is written last, so a scrub that was killed goes on at the next call.

use std::collections::HashSet;
use std::sync::Arc;

use super::salts::{Salt, read_salts};
use crate::error::GraphError;
use crate::graph::Graph;
use crate::ids::{KeyId, Version};
use crate::log::effect::Effect;
use crate::log::effect::root::{SaltKey, property_salt};
use crate::log::incarnation;
use crate::log::replica::Replica;
use crate::store::encoding::varint::put_u64;
use crate::store::kv::{Family, WriteBatch};
use crate::store::rows::closed::version_in;
use crate::store::rows::entry::{commit_salt_key, leaf_key, property_salts_key};
use crate::store::rows::meta::{IDENTITY_KEY, SCRUBBED_KEY, integer_value, read_integer};

type Result<T> = std::result::Result<T, GraphError>;

/// Salts are written in batches of about this size.
const PIECE_BYTES: usize = 1 << 20;

fn salts_row(salts: impl Iterator<Item = (KeyId, Salt)>) -> Vec<u8> {
    let mut row = Vec::new();
    for (key, salt) in salts {
        put_u64(key.0.into(), &mut row);
        row.extend(salt);
    }
    row
}

impl Graph {
    /// Whether the files of this member's store have nothing that a redaction has removed.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn is_scrubbed(&self) -> Result<bool> {
        let replica = self.replica();
        Ok(replica.scrubbed()? >= replica.redactions.removals().count)
    }

    /// Destroys the salts of all redacted values, and rewrites the files of the store without what was removed. It takes about
    /// as long as a full compaction. Returns whether it has finished, which it has not if `go_on` ends it, or a running query still
    /// reads an old file.
    ///
    /// # Errors
    /// The store or a cold file cannot be read, or the store cannot be written.
    pub fn scrub(&self, go_on: &dyn Fn() -> bool) -> Result<bool> {
        let replica = self.replica();
        let _alone = replica.scrubbing.lock();
        let count = replica.settled_removals().count;
        if replica.scrubbed()? >= count {
            return Ok(true);
        }
        replica.sweep(go_on)?;
        if !(go_on()
            && replica.remove_released_files()?
            && replica.destroy_keys(go_on)?
            && replica.destroy_salts(go_on)?)
        {
            return Ok(false);
        }
        replica.remove_fingerprints(None);
        replica.clean_ingest_directory(false)?;
        // Rows of adjacency hold only ids.
        let families = Family::ALL
            .into_iter()
            .filter(|it| *it != Family::Adjacency);
        if !replica.store.purge(&Vec::from_iter(families), go_on)? {
            return Ok(false);
        }
        let mut batch = WriteBatch::new();
        batch.put(Family::Meta, &SCRUBBED_KEY, &integer_value(count));
        replica.store.write(batch)?;
        replica.store.flush()?;
        Ok(true)
    }
}

impl Replica {
    /// The number of removals that the last whole scrub has covered.
    fn scrubbed(&self) -> Result<u64> {
        let row = self.store.get(Family::Meta, &SCRUBBED_KEY)?;
        Ok(row.map_or(Ok(0), |row| read_integer(&row))?)
    }

    /// Writes a batch once it is large.
    fn write_piece(&self, batch: &mut WriteBatch) -> Result<()> {
        if batch.size() >= PIECE_BYTES {
            self.store.write(std::mem::take(batch))?;
        }
        Ok(())
    }

    /// Stores the salts of the commits that derive them from a key, and then destroys the keys. Returns whether it has finished.
    fn destroy_keys(&self, go_on: &dyn Fn() -> bool) -> Result<bool> {
        let has_key = self
            .identity()
            .is_some_and(|it| it.salt_key.kept().is_some());
        let Some(keyless_from) = self.redactions.keyless_from().filter(|_| has_key) else {
            return Ok(true);
        };
        // An earlier attempt has stored the salts of a first stretch of commits.
        let [first, end] = [Version(0), keyless_from].map(commit_salt_key);
        let stored = self.store.scan(Family::Entry, &first, &end, true)?;
        stored.status()?;
        let done = version_in(stored.key(), 1).unwrap_or_default();
        drop(stored);
        let mut batch = WriteBatch::new();
        for version in (done.max(self.horizon()).0 + 1..keyless_from.0).map(Version) {
            if !go_on() {
                self.store.write(batch)?;
                return Ok(false);
            }
            let key = self.salt_key_at(version).map(|key| SaltKey::new(&key));
            let salt = key.map(|key| self.derive_salt(&key, version)).transpose()?;
            if let Some(salt) = salt.flatten() {
                batch.put(Family::Entry, &commit_salt_key(version), &salt);
                self.write_piece(&mut batch)?;
            }
        }
        let mut machine = self.machine.lock();
        let identity = machine
            .identity
            .as_ref()
            .map(|it| Arc::new(it.without_key()));
        let mut row = Vec::new();
        identity.iter().for_each(|it| it.encode(&mut row));
        batch.put(Family::Meta, &IDENTITY_KEY, &row);
        batch.delete(Family::Entry, &leaf_key(0));
        incarnation::destroy_keys(self.store.as_ref(), &mut batch)?;
        self.store.write(batch)?;
        machine.identity.clone_from(&identity);
        self.identity.store(identity);
        let entries = incarnation::load(self.store.as_ref())?;
        self.incarnation_entries.store(Arc::new(entries));
        Ok(true)
    }

    /// Removes whatever derives the salt of a replaced value. Returns whether it has finished.
    fn destroy_salts(&self, go_on: &dyn Fn() -> bool) -> Result<bool> {
        let redacted = self.redactions.lists.read().by_commit.clone();
        let (mut doomed, mut batch) = (HashSet::new(), WriteBatch::new());
        for (&version, replacements) in redacted.range(self.horizon().next()..) {
            if let Some(salt) = self.salts(version)?.commit {
                doomed.insert(salt);
                continue;
            }
            let elements = HashSet::<_>::from_iter(replacements.keys().map(|it| it.0));
            for element in elements {
                let key = property_salts_key(version, element);
                let row = self.store.get(Family::Entry, &key)?.unwrap_or_default();
                let salts = read_salts(&row)?.into_iter();
                let kept =
                    salts_row(salts.filter(|it| !replacements.contains_key(&(element, it.0))));
                if kept != row {
                    batch.put(Family::Entry, &key, &kept);
                }
            }
        }
        self.store.write(batch)?;
        // A commit that begins by restoring a deleted element has the salt of the commit that began by creating it.
        let mut versions = self.commits_salted_with(&doomed)?;
        versions.sort_by_key(|(version, _)| redacted.contains_key(version));
        for (version, salt) in versions {
            if !go_on() {
                return Ok(false);
            }
            self.expand(version, &salt)?;
        }
        Ok(true)
    }

    fn commits_salted_with(&self, salts: &HashSet<Salt>) -> Result<Vec<(Version, Salt)>> {
        let mut found = Vec::new();
        if salts.is_empty() {
            return Ok(found);
        }
        let [first, end] = [self.horizon().next(), Version::MAX].map(commit_salt_key);
        let mut rows = self.store.scan_once(Family::Entry, &first, &end)?;
        while rows.valid() {
            let salt = Salt::try_from(rows.value()).ok();
            found.extend(version_in(rows.key(), 1).zip(salt.filter(|it| salts.contains(it))));
            rows.next();
        }
        rows.status()?;
        Ok(found)
    }

    /// Replaces the salt of a commit by those of its properties that are not redacted.
    fn expand(&self, version: Version, commit_salt: &Salt) -> Result<()> {
        let (salts, mut batch) = (self.salts(version)?, WriteBatch::new());
        let mut expand = |effect: &Effect| {
            if let &Effect::Element {
                element,
                state: Some(ref state),
                ..
            } = effect
            {
                let keys = state.properties().iter().map(|(key, _)| *key);
                let kept = keys.filter(|key| !salts.is_replaced(element, *key));
                let row =
                    salts_row(kept.map(|key| (key, property_salt(commit_salt, element, key))));
                if !row.is_empty() {
                    batch.put(Family::Entry, &property_salts_key(version, element), &row);
                    self.write_piece(&mut batch)?;
                }
            }
            Ok(())
        };
        self.each_effect_run(version, |run| run.iter().try_for_each(&mut expand))?;
        batch.put(Family::Entry, &commit_salt_key(version), &[]);
        Ok(self.store.write(batch)?)
    }
}
