//! The bytes of a keyring, and of a list of destroyed keys. All numbers are big-endian.
//!
//! ```text
//! keyring = "RGKEYS" ‖ 00 01 ‖ id(16) ‖ epoch(8) ‖ subtree… ‖ SHA-256(32) of all before
//! subtree = first leaf(16) ‖ height(1) ‖ secret(32)
//! range   = domain(8) ‖ first(8) ‖ last(8)
//! ```

use std::collections::BTreeMap;

use sha2::{Digest as _, Sha256};
use zeroize::Zeroizing;

use crate::tree::{HEIGHT, KeyRange, Keyring, Subtree, span};

const START: [u8; 8] = *b"RGKEYS\0\x01";
const SUBTREE_BYTES: usize = 49;

/// Bytes are not a keyring that this release can read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("it is damaged, or is not a keyring of this release")]
pub struct DamagedKeyring;

impl Keyring {
    /// The bytes, which hold all its secrets.
    #[must_use]
    pub fn encode(&self) -> Zeroizing<Vec<u8>> {
        let mut bytes =
            Zeroizing::new(Vec::with_capacity(64 + SUBTREE_BYTES * self.subtrees.len()));
        bytes.extend(
            START
                .into_iter()
                .chain(self.id)
                .chain(self.epoch.to_be_bytes()),
        );
        for (first, Subtree { height, secret }) in &self.subtrees {
            bytes.extend(
                first
                    .to_be_bytes()
                    .into_iter()
                    .chain([*height])
                    .chain(**secret),
            );
        }
        let checksum = Sha256::digest(&*bytes);
        bytes.extend(checksum);
        bytes
    }

    /// Reads [`Self::encode`].
    ///
    /// # Errors
    /// The bytes are something else, or were changed.
    pub fn decode(bytes: &[u8]) -> Result<Self, DamagedKeyring> {
        Self::read(bytes).ok_or(DamagedKeyring)
    }

    fn read(bytes: &[u8]) -> Option<Self> {
        let (content, checksum) = bytes.split_last_chunk::<32>()?;
        let rest = content
            .strip_prefix(&START)
            .filter(|_| Sha256::digest(content)[..] == *checksum)?;
        let (id, rest) = rest.split_first_chunk()?;
        let (epoch, rest) = rest.split_first_chunk()?;
        let mut subtrees = BTreeMap::new();
        for subtree in rest.chunks(SUBTREE_BYTES) {
            let (first, rest) = subtree.split_first_chunk()?;
            let (first, (&height, secret)) = (u128::from_be_bytes(*first), rest.split_first()?);
            (height <= HEIGHT && first & span(height) == 0).then_some(())?;
            subtrees.insert(
                first,
                Subtree {
                    height,
                    secret: Zeroizing::new(secret.try_into().ok()?),
                },
            );
        }
        Some(Self::new(*id, u64::from_be_bytes(*epoch), subtrees))
    }
}

impl KeyRange {
    /// The bytes of some ranges.
    #[must_use]
    pub fn encode_all(ranges: &[Self]) -> Vec<u8> {
        let numbers = ranges
            .iter()
            .flat_map(|range| [range.domain, range.first, range.last]);
        numbers.flat_map(u64::to_be_bytes).collect()
    }

    /// Reads [`Self::encode_all`]; `None` if the bytes are something else.
    #[must_use]
    pub fn decode_all(bytes: &[u8]) -> Option<Vec<Self>> {
        let range = |bytes: &[u8]| {
            let (&[domain, first, last], []) = bytes.as_chunks::<8>() else {
                return None;
            };
            let [domain, first, last] = [domain, first, last].map(u64::from_be_bytes);
            Some(Self {
                domain,
                first,
                last,
            })
        };
        bytes.chunks(24).map(range).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::KeyName;

    #[test]
    fn a_changed_or_shortened_keyring_is_refused() {
        let bytes = Keyring::generate().encode();
        for at in 0..bytes.len() {
            let mut changed = bytes.to_vec();
            changed[at] ^= 1;
            assert!(Keyring::decode(&changed).is_err() && Keyring::decode(&bytes[..at]).is_err());
        }
    }

    /// Stored values depend on the derivation and on the cipher. The expected bytes are from Python's `cryptography`.
    #[test]
    fn a_known_keyring_seals_to_known_bytes() {
        let root = Subtree {
            height: HEIGHT,
            secret: Zeroizing::new([7; 32]),
        };
        let keyring = Keyring::new([1; 16], 1, BTreeMap::from([(0, root)]));
        let names = [
            KeyName {
                domain: 0,
                number: 5,
            },
            KeyName {
                domain: 9,
                number: 1 << 40,
            },
        ];
        let sealed = keyring.seal(&names, b"context", b"canary").unwrap();
        assert_eq!(
            String::from_iter(sealed.iter().map(|byte| format!("{byte:02x}"))),
            "ba6667f841b7ff30e3a3484e9c047a13d0e7817ed563"
        );
    }
}
