//! The responder's set as the asker receives it: entries of equal size, sorted by their bytes.
//!
//! ```text
//! entry = tag (16 bytes) ‖ AES-256-GCM-SIV(metadata, padded with spaces)      the second part only with metadata
//! ```
//!
//! In a lookup, the tag is the first 16 bytes of the OPRF's output, and the key of the metadata is its last 32 bytes. So
//! only an asker who had the selector evaluated can read the metadata. The nonce is zero, so that every member builds the
//! same bytes; with GCM-SIV that reveals only whether the metadata of an entry has changed between two runs.

use aes_gcm_siv::aead::{Aead as _, KeyInit as _};
use aes_gcm_siv::{Aes256GcmSiv, Nonce};
use retrograph_ledger::{Hash, sha256};

use crate::lookup::Output;
use crate::{METADATA_BYTES_MAX, PsiError, Reply, SET_BYTES_MAX};

pub(crate) const TAG_BYTES: usize = 16;

/// What the cipher adds to the metadata.
const SEAL_BYTES: usize = 16;

/// The metadata is padded to a multiple of this size.
const PADDING_BYTES: usize = 32;

pub(crate) type Tag = [u8; TAG_BYTES];

/// See the module.
pub struct EvaluatedSet {
    bytes: Vec<u8>,
    entry_bytes: usize,
    hash: Hash,
}

impl EvaluatedSet {
    fn new(bytes: Vec<u8>, entry_bytes: usize) -> Self {
        Self {
            hash: sha256(&bytes),
            bytes,
            entry_bytes,
        }
    }

    /// The set of a count.
    #[must_use]
    pub fn of_tags(mut tags: Vec<[u8; 16]>) -> Self {
        tags.sort_unstable();
        Self::new(tags.into_flattened(), TAG_BYTES)
    }

    /// The set of a lookup, from the output and the metadata of each element. Metadata is JSON, or empty for all.
    ///
    /// # Errors
    /// The metadata or the whole set is too large.
    pub fn of_outputs(mut elements: Vec<(Output, String)>) -> Result<Self, PsiError> {
        let longest = elements.iter().map(|(_, metadata)| metadata.len()).max();
        let padded = longest.unwrap_or(0).next_multiple_of(PADDING_BYTES);
        let entry_bytes = TAG_BYTES + if padded == 0 { 0 } else { padded + SEAL_BYTES };
        if padded > METADATA_BYTES_MAX {
            return Err(PsiError::LongMetadata);
        }
        if elements.len().saturating_mul(entry_bytes) > SET_BYTES_MAX {
            return Err(PsiError::LargeSet);
        }
        elements.sort_unstable_by_key(|(output, _)| output.0);
        let mut bytes = Vec::with_capacity(elements.len() * entry_bytes);
        for (output, metadata) in elements {
            bytes.extend_from_slice(&output.0[..TAG_BYTES]);
            if padded > 0 {
                let mut plain = metadata.into_bytes();
                plain.resize(padded, b' ');
                let sealed = cipher(&output).encrypt(&Nonce::default(), &plain[..]);
                bytes.extend(sealed.map_err(|_| PsiError::LongMetadata)?);
            }
        }
        Ok(Self::new(bytes, entry_bytes))
    }

    /// The set that the asker has received.
    ///
    /// # Errors
    /// It is not the set of the responder's commitment.
    pub fn received(bytes: Vec<u8>, reply: &Reply) -> Result<Self, PsiError> {
        let set = Self::new(bytes, reply.entry_bytes);
        let is_committed =
            set.bytes.len() == reply.set_bytes()? && set.hash.to_string() == reply.hash;
        match is_committed && set.bytes.chunks(set.entry_bytes).is_sorted() {
            true => Ok(set),
            false => Err(PsiError::BadAnswer),
        }
    }

    /// All entries.
    #[must_use]
    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// The size of each entry.
    #[must_use]
    pub const fn entry_bytes(&self) -> usize {
        self.entry_bytes
    }

    /// The number of entries.
    #[must_use]
    pub const fn entries(&self) -> usize {
        self.bytes.len() / self.entry_bytes
    }

    /// The SHA-256 of all entries.
    #[must_use]
    pub const fn hash(&self) -> Hash {
        self.hash
    }

    /// The part of an entry that follows its tag.
    pub(crate) fn entry(&self, tag: &[u8]) -> Option<&[u8]> {
        let (mut low, mut high) = (0, self.entries());
        while low < high {
            let middle = low.midpoint(high);
            let (found, rest) =
                self.bytes[middle * self.entry_bytes..][..self.entry_bytes].split_at(TAG_BYTES);
            match found.cmp(tag) {
                std::cmp::Ordering::Less => low = middle + 1,
                std::cmp::Ordering::Greater => high = middle,
                std::cmp::Ordering::Equal => return Some(rest),
            }
        }
        None
    }

    /// The rows of metadata of an element, or `None` if the set lacks it.
    ///
    /// # Errors
    /// The metadata cannot be decrypted or read.
    pub fn find(&self, output: &Output) -> Result<Option<Vec<Vec<serde_json::Value>>>, PsiError> {
        let open = |sealed: &[u8]| match sealed {
            [] => Some(Vec::new()),
            _ => serde_json::from_slice(&cipher(output).decrypt(&Nonce::default(), sealed).ok()?)
                .ok(),
        };
        let entry = self.entry(&output.0[..TAG_BYTES]);
        entry
            .map(|sealed| open(sealed).ok_or(PsiError::BadAnswer))
            .transpose()
    }
}

fn cipher(output: &Output) -> Aes256GcmSiv {
    Aes256GcmSiv::new(&std::array::from_fn::<u8, 32, _>(|at| output.0[32 + at]).into())
}
