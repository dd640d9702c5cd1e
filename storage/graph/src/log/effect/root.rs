//! The root over the effects of a commit.
//!
//! The `effects_root` of a commit is the RFC 9162 root over one leaf per effect. The leaf
//! of a catalog effect, and of a deletion that says where it comes from, is its bytes; that of another element effect is
//!
//! ```text
//! tag(1) id previous  [count label…]  [type start end]  count (key hash(32))…
//! hash := SHA-256(salt ‖ canonical value)     salt := SHA-256(commit salt ‖ element ‖ key(4))
//! commit salt := HMAC-SHA-256(salt key of the graph, first element of the commit ‖ previous)
//! ```
//!
//! so that a property can be shown, withheld or destroyed by itself, and a withheld one cannot be
//! guessed. An element version is replaced only once, which makes the commit salt unique without
//! being stored. Only a commit that first restores a deleted element has the salt of the one that first created it,
//! which tells whoever is shown both hashes that a restored value is the same. Integers are varints; `previous` is 0 for
//! a creation. A graph gives its key up with its first [redaction](crate::redaction), and stores salts from then on.

use retrograph_ledger::{Builder, Hash, LEAF_PREFIX, sha256, sha256_each};
use ring::hmac;

use super::{EffectRef, decode_effect, put_element_head};
use crate::ids::{ElementId, KeyId, Version};
use crate::store::encoding::DecodeError;
use crate::store::encoding::record::RecordRef;
use crate::store::encoding::varint::{Reader, put_u64};
use crate::store::rows::element_key;

/// Leaves are hashed when there are so many, or their values have so many bytes: they are then still in the processor's cache.
pub(crate) const LEAVES_TOGETHER: usize = 128;
const VALUE_BYTES_TOGETHER: usize = 64 << 10;

/// So many hashes of leaves go into the tree together. The last few nodes above them are hashed one by one, which is slow.
const HASHES_TOGETHER: usize = 1_024;

/// Computes the root over the effects of one commit, given in order. After an error the root means nothing.
pub struct EffectHasher {
    tree: Builder,
    /// The hashes of the leaves behind those of the tree.
    hashes: Vec<[u8; 32]>,
    /// The leaves behind these.
    leaves: Leaves,
}

impl EffectHasher {
    /// A hasher for a commit of the graph with this key.
    #[must_use]
    pub fn new(salt_key: &[u8; 32]) -> Self {
        Self::with_key(SaltKey::new(salt_key))
    }

    pub(crate) fn with_key(salt_key: SaltKey) -> Self {
        Self {
            tree: Builder::new(),
            hashes: Vec::new(),
            leaves: Leaves::new(salt_key),
        }
    }

    /// A hasher for a subtree of later effects, in a commit that creates this element before any other.
    pub(crate) fn behind(salt_key: &SaltKey, first: ElementId) -> Self {
        let mut hasher = Self::with_key(salt_key.clone());
        hasher.leaves.salting = Salting::Salt(salt_key.commit_salt(first, None));
        hasher
    }

    /// The salt of the commit; `None` before its first effect on an element.
    pub(crate) const fn commit_salt(&self) -> Option<[u8; 32]> {
        match self.leaves.salting {
            Salting::Key(_) => None,
            Salting::Salt(salt) => Some(salt),
        }
    }

    /// Adds effects of a commit, given their bytes.
    pub fn push_bytes(&mut self, mut bytes: &[u8]) -> Result<(), DecodeError> {
        while !bytes.is_empty() {
            self.make_room();
            bytes = self.leaves.push(bytes)?;
        }
        Ok(())
    }

    /// Adds the effect on an element.
    pub fn push_element(
        &mut self,
        element: ElementId,
        previous: Option<Version>,
        record: Option<&[u8]>,
    ) -> Result<(), DecodeError> {
        self.make_room();
        self.leaves.push_element(element, previous, record)
    }

    fn make_room(&mut self) {
        let Leaves { leaves, values, .. } = &self.leaves;
        if leaves.starts.len() >= LEAVES_TOGETHER || values.bytes.len() >= VALUE_BYTES_TOGETHER {
            self.hash_leaves(HASHES_TOGETHER);
        }
    }

    /// The hashes go into the tree if they are so many.
    fn hash_leaves(&mut self, hashes_min: usize) {
        self.hashes.extend(self.leaves.hashes());
        self.leaves.clear();
        if self.hashes.len() >= hashes_min {
            self.tree.push_hashes(std::mem::take(&mut self.hashes));
        }
    }

    /// The number of effects so far.
    #[must_use]
    pub fn count(&self) -> u64 {
        self.tree.size() + (self.hashes.len() + self.leaves.leaves.starts.len()) as u64
    }

    /// The root over the effects so far.
    pub fn root(&mut self) -> Hash {
        self.hash_leaves(0);
        self.tree.root()
    }
}

/// The leaves of some effects that follow each other. They are laid out with gaps for what is to be hashed, so that all salts
/// are hashed together, then all values, then all leaves.
pub(crate) struct Leaves {
    salting: Salting,
    /// For each property: what its salt is the hash of.
    salts: Vec<u8>,
    /// For each property: a gap for its salt, and its value.
    values: Messages,
    /// For each effect: its leaf behind the prefix, with a gap for the hash of each property.
    leaves: Messages,
}

/// The salt of a commit, or the key from which it follows with the first element.
enum Salting {
    Key(SaltKey),
    Salt([u8; 32]),
}

impl Leaves {
    /// For a commit of the graph with this key.
    pub fn new(salt_key: SaltKey) -> Self {
        Self::with(Salting::Key(salt_key))
    }

    /// For a commit with this salt.
    pub fn salted(commit_salt: [u8; 32]) -> Self {
        Self::with(Salting::Salt(commit_salt))
    }

    fn with(salting: Salting) -> Self {
        Self {
            salting,
            salts: Vec::new(),
            values: Messages::default(),
            leaves: Messages::default(),
        }
    }

    /// Adds the effect that some bytes begin with, and gives the rest of them.
    pub fn push<'b>(&mut self, bytes: &'b [u8]) -> Result<&'b [u8], DecodeError> {
        let mut reader = Reader::new(bytes);
        let effect = decode_effect(&mut reader)?;
        let (own, rest) = bytes.split_at(reader.offset());
        match effect {
            EffectRef::Element {
                element,
                previous,
                record,
            } => self.push_element(element, previous, record)?,
            _ => self.leaves.begin_leaf().extend_from_slice(own),
        }
        Ok(rest)
    }

    fn push_element(
        &mut self,
        element: ElementId,
        previous: Option<Version>,
        record: Option<&[u8]>,
    ) -> Result<(), DecodeError> {
        let commit_salt = &match &self.salting {
            Salting::Salt(salt) => *salt,
            Salting::Key(key) => {
                let salt = key.commit_salt(element, previous);
                self.salting = Salting::Salt(salt);
                salt
            }
        };
        let leaf = self.leaves.begin_leaf();
        put_element_head(element, previous, record.is_some(), leaf);
        let Some(record) = record else {
            return Ok(());
        };
        let record = RecordRef::parse(record)?;
        if let Some((type_id, start, end)) = record.ends() {
            put_u64(u64::from(type_id.0), leaf);
            put_u64(start.0, leaf);
            put_u64(end.0, leaf);
        } else {
            put_u64(record.labels().count() as u64, leaf);
            for label in record.labels() {
                put_u64(u64::from(label.0), leaf);
            }
        }
        put_u64(record.property_count() as u64, leaf);
        self.salts
            .reserve(record.property_count() * SALT_MESSAGE_BYTES);
        for (at, key) in record.keys().enumerate() {
            put_salt_message(commit_salt, element, key, &mut self.salts);
            self.values.begin();
            self.values.leave_gap();
            record.put_canonical(at, &mut self.values.bytes)?;
            put_u64(u64::from(key.0), &mut self.leaves.bytes);
            self.leaves.leave_gap();
        }
        Ok(())
    }

    /// Fills the gaps, and gives the hash of each leaf.
    pub fn hashes(&mut self) -> Vec<[u8; 32]> {
        let salts = sha256_each(self.salts.chunks(SALT_MESSAGE_BYTES));
        self.leaves.hash_with(&self.values.hash_with(&salts))
    }

    /// The same, given the hash of each property.
    pub fn hashes_with(&mut self, properties: &[[u8; 32]]) -> Vec<[u8; 32]> {
        self.leaves.hash_with(properties)
    }

    /// The data of a leaf, once the [hashes](Self::hashes) are taken.
    pub fn data(&self, at: usize) -> &[u8] {
        &self.leaves.get(at)[1..]
    }

    /// Makes room for further effects of the commit.
    pub fn clear(&mut self) {
        self.salts.clear();
        self.values.clear();
        self.leaves.clear();
    }
}

/// The salt of a property in a commit.
pub(crate) fn property_salt(commit_salt: &[u8; 32], element: ElementId, key: KeyId) -> [u8; 32] {
    let mut message = Vec::with_capacity(SALT_MESSAGE_BYTES);
    put_salt_message(commit_salt, element, key, &mut message);
    sha256(&message).0
}

/// Messages in one buffer, with gaps for hashes that are not known yet.
#[derive(Default)]
struct Messages {
    bytes: Vec<u8>,
    starts: Vec<usize>,
    gaps: Vec<usize>,
}

impl Messages {
    fn begin(&mut self) {
        if self.starts.is_empty() {
            // What a small commit takes.
            self.bytes.reserve(512);
            self.starts.reserve(16);
            self.gaps.reserve(16);
        }
        self.starts.push(self.bytes.len());
    }

    fn begin_leaf(&mut self) -> &mut Vec<u8> {
        self.begin();
        self.bytes.push(LEAF_PREFIX);
        &mut self.bytes
    }

    fn leave_gap(&mut self) {
        self.gaps.push(self.bytes.len());
        self.bytes.extend_from_slice(&[0; Hash::BYTES]);
    }

    fn get(&self, at: usize) -> &[u8] {
        let end = self.starts.get(at + 1).copied();
        &self.bytes[self.starts[at]..end.unwrap_or(self.bytes.len())]
    }

    /// The hash of each, with these in the gaps.
    fn hash_with(&mut self, hashes: &[[u8; 32]]) -> Vec<[u8; 32]> {
        for (gap, hash) in self.gaps.iter().zip(hashes) {
            self.bytes[*gap..][..Hash::BYTES].copy_from_slice(hash);
        }
        sha256_each((0..self.starts.len()).map(|at| self.get(at)))
    }

    fn clear(&mut self) {
        self.bytes.clear();
        self.starts.clear();
        self.gaps.clear();
    }
}

/// The salt key of a graph, ready for use. To prepare it takes as long as to use it.
#[derive(Clone)]
pub(crate) struct SaltKey(hmac::Key);

impl SaltKey {
    pub fn new(key: &[u8; 32]) -> Self {
        Self(hmac::Key::new(hmac::HMAC_SHA256, key))
    }

    pub fn commit_salt(&self, first: ElementId, previous: Option<Version>) -> [u8; 32] {
        let mut message = Vec::with_capacity(32);
        message.extend_from_slice(&element_key(first));
        put_u64(previous.map_or(0, |version| version.0), &mut message);
        let code = hmac::sign(&self.0, &message);
        let mut salt = [0; 32];
        salt.copy_from_slice(code.as_ref());
        salt
    }
}

/// Commit salt, element and key.
const SALT_MESSAGE_BYTES: usize = 32 + 9 + 4;

#[inline]
fn put_salt_message(commit_salt: &[u8; 32], element: ElementId, key: KeyId, out: &mut Vec<u8>) {
    out.extend_from_slice(commit_salt);
    out.extend_from_slice(&element_key(element));
    out.extend_from_slice(&key.0.to_be_bytes());
}
