//! The salts of a stored commit, and the leaves of its effects once some of its values are redacted.
//!
//! Until a graph's first redaction, all salts [derive](crate::log::effect::root) from a key. Each step from there gives up what
//! would derive the salt of a removed value:
//!
//! | The store has | For |
//! | --- | --- |
//! | the key | all commits, until the first scrub |
//! | the salt of the commit | commits without a removed value |
//! | the salts of the other properties | a commit with a removed value |
//!
//! A timeline holds the values of several valid times under one hash. A redacted timeline gets a new salt and a new hash, which
//! the redaction binds to the old hash, so the periods that stay can still be checked.

use std::sync::Arc;

use retrograph_ledger::sha256;

use super::Replacements;
use super::marker::is_marker;
use crate::error::GraphError;
use crate::ids::{ElementId, KeyId, Version};
use crate::log::effect::root::{LEAVES_TOGETHER, Leaves, SaltKey, property_salt};
use crate::log::effect::{Effect, encode_effect};
use crate::log::replica::Replica;
use crate::log::touched::TouchedCursor;
use crate::store::encoding::canonical::canonical;
use crate::store::encoding::varint::Reader;
use crate::store::kv::Family;
use crate::store::rows::entry::{commit_salt_key, property_salts_key, timeline_salt_key};
use crate::store::rows::{element_key, version_bytes};
use crate::valid_time::timeline::TIMELINE_KEY;
use crate::value::Value;

type Result<T> = std::result::Result<T, GraphError>;

pub(crate) type Salt = [u8; 32];

/// The hash that the leaf of an effect has for a value.
pub(super) fn value_hash(salt: &Salt, value: &Value) -> [u8; 32] {
    let mut message = salt.to_vec();
    canonical(value, &mut message);
    sha256(&message).0
}

/// The salt that the redaction with a secret gives to the timeline of a version.
pub(crate) fn timeline_salt(secret: &[u8; 32], version: Version, element: ElementId) -> Salt {
    sha256(&[secret, &version_bytes(version)[..], &element_key(element)].concat()).0
}

/// Reads the row with the salts of an element's properties.
pub(super) fn read_salts(row: &[u8]) -> Result<Vec<(KeyId, Salt)>> {
    let (mut reader, mut salts) = (Reader::new(row), Vec::new());
    while reader.remaining() > 0 {
        salts.push((KeyId(reader.varint_u32("key")?), reader.array("salt")?));
    }
    Ok(salts)
}

/// The salts of one commit.
pub(crate) struct Salts<'r> {
    replica: &'r Replica,
    version: Version,
    /// `None` if the commit needs no salt, or has a salt for each property.
    pub commit: Option<Salt>,
    replacements: Option<Arc<Replacements>>,
}

impl Replica {
    /// The salt that a commit has under a key; `None` if it has no effect that needs one.
    pub(super) fn derive_salt(&self, key: &SaltKey, version: Version) -> Result<Option<Salt>> {
        let touched = self.with_commit(version, |row| TouchedCursor::new(version, row.touched))?;
        let Some(mut touched) = touched else {
            return Ok(None);
        };
        while let Some(element) = touched.take()? {
            if self.provenance_of_deletion(version, element)?.is_none() {
                let stored = self.stored(version);
                let previous = stored.ended_at(element, version, |record| Ok(record.from()))?;
                return Ok(Some(key.commit_salt(element, previous)));
            }
        }
        Ok(None)
    }

    pub(crate) fn salts(&self, version: Version) -> Result<Salts<'_>> {
        // The key comes first, because the scrub writes the row before it destroys the key.
        let keyless_from = self.redactions.keyless_from();
        let key = self.salt_key_at(version);
        let key = key.filter(|_| keyless_from.is_none_or(|first| version < first));
        let row = match keyless_from {
            Some(_) => self.store.get(Family::Entry, &commit_salt_key(version))?,
            None => None,
        };
        let commit = match (row, key) {
            (Some(row), _) => Salt::try_from(row).ok(),
            (None, Some(key)) => self.derive_salt(&SaltKey::new(&key), version)?,
            (None, None) => None,
        };
        Ok(Salts {
            replica: self,
            version,
            commit,
            replacements: self.redactions.of_commit(version),
        })
    }
}

impl Salts<'_> {
    fn wrong(&self, element: ElementId, detail: &str) -> GraphError {
        let what = format!("commit {}", self.version);
        GraphError::corrupt(what, format!("{element:?} {detail}"))
    }

    /// Whether a redaction has replaced the value that the commit gave to a property.
    pub fn is_replaced(&self, element: ElementId, key: KeyId) -> bool {
        let replacements = self.replacements.as_ref();
        replacements.is_some_and(|all| all.contains_key(&(element, key)))
    }

    /// The salt of a stored value that is not the marker of a redaction of this commit.
    pub fn of(&self, element: ElementId, key: KeyId) -> Result<Salt> {
        let store = &self.replica.store;
        let found = match self.commit {
            _ if key == TIMELINE_KEY && self.is_replaced(element, key) => {
                let row = store.get(Family::Entry, &timeline_salt_key(self.version, element))?;
                row.and_then(|row| Salt::try_from(row).ok())
            }
            Some(commit) => Some(property_salt(&commit, element, key)),
            None => {
                let row = store.get(Family::Entry, &property_salts_key(self.version, element))?;
                let mut salts = read_salts(&row.unwrap_or_default())?.into_iter();
                salts.find(|(of, _)| *of == key).map(|(_, salt)| salt)
            }
        };
        found.ok_or_else(|| self.wrong(element, "lacks a salt"))
    }

    /// The hashes of the leaves of some effects of the commit, given as they are stored.
    pub fn leaf_hashes(&self, effects: &[Effect]) -> Result<Vec<[u8; 32]>> {
        let mut hashes = Vec::with_capacity(effects.len());
        for effects in effects.chunks(LEAVES_TOGETHER) {
            hashes.extend(self.leaves(effects)?.1);
        }
        Ok(hashes)
    }

    /// The leaves of some effects of the commit, and their hashes. It fails if a replaced value is not what its redaction has left.
    pub fn leaves(&self, effects: &[Effect]) -> Result<(Leaves, Vec<[u8; 32]>)> {
        let (mut leaves, mut bytes) = (Leaves::salted(self.commit.unwrap_or_default()), Vec::new());
        for effect in effects {
            bytes.clear();
            encode_effect(effect, &mut bytes)?;
            leaves.push(&bytes)?;
        }
        if self.commit.is_some() && self.replacements.is_none() {
            let hashes = leaves.hashes();
            return Ok((leaves, hashes));
        }
        let mut values = Vec::new();
        for effect in effects {
            if let Effect::Element {
                element,
                state: Some(state),
                ..
            } = effect
            {
                for (key, value) in state.properties() {
                    values.push(self.committed_hash(*element, *key, value)?);
                }
            }
        }
        let hashes = leaves.hashes_with(&values);
        Ok((leaves, hashes))
    }

    /// The hash that the commit had for a property which now has a value.
    fn committed_hash(&self, element: ElementId, key: KeyId, value: &Value) -> Result<[u8; 32]> {
        let hash = || Ok::<_, GraphError>(value_hash(&self.of(element, key)?, value));
        let replacements = self.replacements.as_ref();
        let Some(replacement) = replacements.and_then(|all| all.get(&(element, key))) else {
            return hash();
        };
        let is_as_left = match replacement.after {
            Some(after) => after == hash()?,
            None => is_marker(value),
        };
        match is_as_left {
            true => Ok(replacement.before),
            false => Err(self.wrong(element, "has another value than its redaction has left")),
        }
    }
}
