//! Personal properties, which are sealed under a key of their element before they enter the log.
//!
//! A constraint of the kind [`RuleKind::Personal`](crate::RuleKind::Personal) declares a property personal. Transactions
//! and bulk loads replace its value by a [`Sealed`] one, and views open it again. Everything in between, such as the log,
//! the rows, the page cache, the hashes of effects and cold files, has only the ciphertext. Destroying the key therefore
//! erases the value everywhere, and changes no stored byte.
//!
//! ```text
//! ciphertext = seal(key, context = property key(4), encoded value ‖ zeros up to a multiple of 16 bytes)
//! ```
//!
//! Sealing is deterministic, so writing an unchanged value changes nothing. An element that loses its last sealed value
//! keeps a *tombstone*, a sealed value without ciphertext, which reads as null. The element thus keeps its key for life.
//!
//! This crate has no cipher and keeps no key. Both are behind [`SubjectKeys`].

pub(crate) mod lookup;
mod trace;

use std::any::Any;
use std::collections::BTreeSet;
use std::sync::Arc;

pub use self::trace::{SubjectTrace, Subjects};
use crate::error::GraphError;
use crate::graph::Graph;
use crate::ids::{ElementId, KeyId, Version};
use crate::store::encoding::record::{ElementState, Properties};
use crate::store::encoding::value::{decode_value, encode_value};
use crate::store::encoding::varint::Reader;
use crate::valid_time::timeline::shown;
use crate::value::{Sealed, Value};

/// Values are padded to a multiple of so many bytes, so that short ones cannot be told apart by their length.
const PADDING_BYTES: usize = 16;

/// The keys of the elements that have personal properties. An error is a message for the user.
pub trait SubjectKeys: Any + Send + Sync {
    /// The id of a key that no other element has.
    ///
    /// # Errors
    /// There is no keyring.
    fn new_key(&self) -> Result<u64, String>;

    /// Encrypts bytes, always to the same result; `None` if the key was destroyed.
    ///
    /// # Errors
    /// There is no keyring.
    fn seal(&self, key: u64, context: &[u8], plain: &[u8]) -> Result<Option<Vec<u8>>, String>;

    /// Decrypts bytes; `None` if the key was destroyed.
    ///
    /// # Errors
    /// There is no keyring, or the bytes were sealed under another one.
    fn open(&self, key: u64, context: &[u8], sealed: &[u8]) -> Result<Option<Vec<u8>>, String>;

    /// A secret that the next erasure in a graph destroys.
    ///
    /// # Errors
    /// There is no keyring.
    fn salt(&self, graph: &Graph) -> Result<[u8; 32], String>;
}

impl Sealed {
    /// Whether it stands for no value, and only keeps the id of the key.
    #[must_use]
    pub const fn is_tombstone(&self) -> bool {
        self.ciphertext.is_empty() && !self.is_marker()
    }
}

/// The sealed values that a state has at any valid time.
pub(crate) fn sealed_in(state: &ElementState) -> Vec<(KeyId, Arc<Sealed>)> {
    let of = |state: &ElementState| {
        let sealed = shown(state.properties())
            .iter()
            .filter_map(|(key, value)| match value {
                Value::Sealed(sealed) if !sealed.is_marker() => Some((*key, Arc::clone(sealed))),
                _ => None,
            });
        Vec::from_iter(sealed)
    };
    match state.has_timeline() {
        true => state.at_any_time().iter().flat_map(|it| of(it)).collect(),
        false => of(state),
    }
}

/// Seals and opens the values of one graph, and tells a trace whose values they are.
#[derive(Clone, Copy)]
pub(crate) struct Cipher<'c> {
    pub graph: &'c Graph,
    pub trace: Option<&'c SubjectTrace>,
}

impl Cipher<'_> {
    fn keys(&self) -> Result<&dyn SubjectKeys, GraphError> {
        self.graph
            .subject_keys()
            .ok_or_else(|| GraphError::Keyring("the graph was opened without a keyring".to_owned()))
    }

    /// The id of a key that no element has.
    pub fn new_key(&self) -> Result<u64, GraphError> {
        self.keys()?.new_key().map_err(GraphError::Keyring)
    }

    /// Seals a value under the first of an element's keys that is not destroyed, or else under a new one, which it adds.
    pub fn seal(
        &self,
        subject: &mut Vec<u64>,
        key: KeyId,
        value: &Value,
    ) -> Result<Value, GraphError> {
        let mut plain = Vec::with_capacity(2 * PADDING_BYTES);
        encode_value(value, &mut plain)?;
        plain.resize(plain.len().next_multiple_of(PADDING_BYTES), 0);
        loop {
            let key_id = match subject.first() {
                Some(key_id) => *key_id,
                None => self.new_key()?,
            };
            let sealed = self.keys()?.seal(key_id, &key.0.to_be_bytes(), &plain);
            subject.retain(|other| *other != key_id);
            if let Some(ciphertext) = sealed.map_err(GraphError::Keyring)? {
                subject.insert(0, key_id);
                self.trace.inspect(|trace| trace.note_key(key_id));
                return Ok(Value::Sealed(Arc::new(Sealed { key_id, ciphertext })));
            }
        }
    }

    /// The plain value of a property, which is null if it was erased. A value that is not sealed stays as it is.
    pub fn open(&self, key: KeyId, value: Value) -> Result<Value, GraphError> {
        let Value::Sealed(sealed) = &value else {
            return Ok(value);
        };
        if sealed.is_marker() {
            self.trace.inspect(|trace| trace.note_erased());
        }
        if sealed.ciphertext.is_empty() {
            return Ok(Value::Null);
        }
        let plain = self
            .keys()?
            .open(sealed.key_id, &key.0.to_be_bytes(), &sealed.ciphertext);
        let Some(plain) = plain.map_err(GraphError::Keyring)? else {
            self.trace.inspect(|trace| trace.note_erased());
            return Ok(Value::Null);
        };
        self.trace.inspect(|trace| trace.note_key(sealed.key_id));
        Ok(decode_value(&mut Reader::new(&plain))?)
    }

    /// Opens some properties, and leaves out those that were erased.
    pub fn open_all(&self, properties: &mut Properties) -> Result<(), GraphError> {
        for (key, value) in properties.iter_mut() {
            *value = self.open(*key, std::mem::take(value))?;
        }
        properties.retain(|(_, value)| !value.is_null());
        Ok(())
    }
}

/// What an erasure of one element reaches in the versions that are kept.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Subject {
    /// The ids of its keys.
    pub keys: BTreeSet<u64>,
    /// The properties that are sealed in some version.
    pub sealed: BTreeSet<KeyId>,
    /// The properties that are plain in some version.
    pub plain: BTreeSet<KeyId>,
    /// The first version that is known to have a sealed value of it.
    pub sealed_since: Option<Version>,
}

impl Graph {
    /// Whether any property was ever declared personal.
    #[must_use]
    pub fn has_personal_properties(&self) -> bool {
        self.replica().catalog.load().has_personal()
    }

    /// What it was opened with to seal personal properties.
    #[must_use]
    pub fn subject_keys(&self) -> Option<&dyn SubjectKeys> {
        self.options.subject_keys.as_deref()
    }

    /// The salt for a hash over input that may hold personal values, if the graph has any. After the next erasure, nobody can
    /// test a guess against such a hash.
    ///
    /// # Errors
    /// There is no keyring.
    pub fn erasable_salt(&self) -> Result<Option<[u8; 32]>, GraphError> {
        let salt = || {
            Cipher {
                graph: self,
                trace: None,
            }
            .keys()?
            .salt(self)
            .map_err(GraphError::Keyring)
        };
        self.has_personal_properties().then(salt).transpose()
    }

    /// The keys and properties of an element in all versions that are kept.
    ///
    /// # Errors
    /// The store or a cold file cannot be read.
    pub fn subject(self: &Arc<Self>, element: ElementId) -> Result<Subject, GraphError> {
        let (read, mut subject) = (self.raw_latest(), Subject::default());
        let (replica, mut version) = (self.replica(), read.version());
        while version > Version(0) {
            if let Some((since, state)) = replica.record(element, version, |record| {
                Ok((record.from(), record.state()?))
            })? {
                for (key, sealed) in sealed_in(&state) {
                    subject.sealed_since = Some(since);
                    subject.keys.insert(sealed.key_id);
                    subject.sealed.insert(key);
                }
                for state in state.at_any_time() {
                    let all = shown(state.properties()).iter();
                    let plain = all.filter(|(_, value)| !matches!(value, Value::Sealed(_)));
                    subject.plain.extend(plain.map(|(key, _)| *key));
                }
            }
            version = Version(
                read.last_change(element, version)?
                    .map_or(0, |change| change.0 - 1),
            );
        }
        Ok(subject)
    }
}
