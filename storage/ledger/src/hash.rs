//! The hash of a tree, and the two hash functions of RFC 9162.
//!
//! Every effect of a commit and every row of a stated answer is hashed several times, in messages of a block or two. Where
//! the processor has instructions for SHA-256, `sha2` is quickest for these; elsewhere the assembly of `ring` is, by 1.7 times.

use std::fmt;
use std::str::FromStr;

use ring::digest;

/// The prefix that makes a hash a leaf's.
pub const LEAF_PREFIX: u8 = 0x00;
/// The prefix that makes a hash an inner node's.
const NODE_PREFIX: u8 = 0x01;

/// Leaves up to this length are laid out on the stack, behind their prefix.
const SHORT_LEAF_BYTES_MAX: usize = 127;

/// A SHA-256 hash: of a leaf, of an inner node, or of a whole tree.
///
/// Shown and parsed as 64 lower-case hexadecimal digits.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Hash(pub [u8; 32]);

impl Hash {
    /// The length of a hash in bytes.
    pub const BYTES: usize = 32;

    /// The bytes of the hash.
    pub fn as_bytes(&self) -> &[u8; 32] {
        &self.0
    }
}

impl AsRef<[u8]> for Hash {
    fn as_ref(&self) -> &[u8] {
        &self.0
    }
}

impl From<[u8; 32]> for Hash {
    fn from(bytes: [u8; 32]) -> Self {
        Hash(bytes)
    }
}

impl TryFrom<&[u8]> for Hash {
    type Error = std::array::TryFromSliceError;

    fn try_from(bytes: &[u8]) -> Result<Self, Self::Error> {
        bytes.try_into().map(Hash)
    }
}

impl fmt::Display for Hash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|byte| write!(f, "{byte:02x}"))
    }
}

impl fmt::Debug for Hash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// A text is not a hash.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("a hash is 64 hexadecimal digits, this is {0:?}")]
pub struct ParseHashError(pub String);

impl FromStr for Hash {
    type Err = ParseHashError;

    /// Reads 64 hexadecimal digits of either case.
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let refused = || ParseHashError(text.to_owned());
        let digits = text.as_bytes();
        if digits.len() != 2 * Hash::BYTES {
            return Err(refused());
        }
        let mut hash = Hash::default();
        for (byte, pair) in hash.0.iter_mut().zip(digits.as_chunks::<2>().0) {
            let high = char::from(pair[0]).to_digit(16).ok_or_else(refused)?;
            let low = char::from(pair[1]).to_digit(16).ok_or_else(refused)?;
            *byte = (high * 16 + low) as u8;
        }
        Ok(hash)
    }
}

/// The hash of a leaf: `SHA-256(0x00 ‖ data)`.
pub fn leaf_hash(data: &[u8]) -> Hash {
    if data.len() > SHORT_LEAF_BYTES_MAX {
        let mut hasher = LeafHasher::new();
        hasher.update(data);
        return hasher.finish();
    }
    let mut message = [0; 128];
    message[0] = LEAF_PREFIX;
    message[1..=data.len()].copy_from_slice(data);
    sha256(&message[..=data.len()])
}

/// The hash of an inner node: `SHA-256(0x01 ‖ left ‖ right)`.
pub fn node_hash(left: &Hash, right: &Hash) -> Hash {
    sha256(&node_message(&left.0, &right.0))
}

/// What the hash of an inner node is taken of.
pub(crate) fn node_message(left: &[u8; 32], right: &[u8; 32]) -> [u8; 65] {
    let mut message = [0; 65];
    message[0] = NODE_PREFIX;
    message[1..33].copy_from_slice(left);
    message[33..].copy_from_slice(right);
    message
}

/// The root of the tree without leaves: `SHA-256()`.
pub fn empty_root() -> Hash {
    sha256(b"")
}

/// The SHA-256 of bytes that come in pieces.
#[derive(Clone)]
pub struct Hasher(digest::Context);

impl Default for Hasher {
    fn default() -> Self {
        Self(digest::Context::new(&digest::SHA256))
    }
}

impl Hasher {
    /// Appends some bytes.
    pub fn update(&mut self, bytes: &[u8]) {
        self.0.update(bytes);
    }

    /// The hash of everything appended.
    pub fn finish(self) -> Hash {
        of_digest(self.0.finish())
    }
}

/// The hash of a leaf whose data comes in pieces.
#[derive(Clone)]
pub struct LeafHasher(Hasher);

impl LeafHasher {
    /// A hasher of a leaf without data yet.
    pub fn new() -> Self {
        let mut hasher = LeafHasher(Hasher::default());
        hasher.update(&[LEAF_PREFIX]);
        hasher
    }

    /// Appends `data` to the leaf.
    pub fn update(&mut self, data: &[u8]) {
        self.0.update(data);
    }

    /// The hash of everything appended.
    pub fn finish(self) -> Hash {
        self.0.finish()
    }
}

impl Default for LeafHasher {
    fn default() -> Self {
        Self::new()
    }
}

/// The SHA-256 of some bytes.
pub fn sha256(bytes: &[u8]) -> Hash {
    #[cfg(target_arch = "x86_64")]
    if is_x86_feature_detected!("sha") {
        return Hash(<sha2::Sha256 as sha2::Digest>::digest(bytes).into());
    }
    of_digest(digest::digest(&digest::SHA256, bytes))
}

fn of_digest(digest: digest::Digest) -> Hash {
    let mut hash = Hash::default();
    hash.0.copy_from_slice(digest.as_ref());
    hash
}

#[cfg(test)]
mod tests {
    use sha2::{Digest, Sha256};

    use super::*;

    #[test]
    fn short_and_long_leaves_agree_with_the_streaming_digest() {
        let data: Vec<u8> = (0..300).map(|i| (i * 7 % 251) as u8).collect();
        for length in 0..data.len() {
            let expected = Sha256::digest([&[0][..], &data[..length]].concat());
            assert_eq!(
                leaf_hash(&data[..length]).0,
                <[u8; 32]>::from(expected),
                "{length} bytes"
            );
            let mut in_pieces = LeafHasher::new();
            let (first, second) = data[..length].split_at(length / 3);
            in_pieces.update(first);
            in_pieces.update(second);
            assert_eq!(in_pieces.finish(), leaf_hash(&data[..length]));
        }
    }

    #[test]
    fn a_node_agrees_with_the_streaming_digest() {
        let (left, right) = (leaf_hash(b"left"), leaf_hash(b"right"));
        let expected = Sha256::digest([&[1][..], &left.0, &right.0].concat());
        assert_eq!(node_hash(&left, &right).0, <[u8; 32]>::from(expected));
    }

    #[test]
    fn text_and_back() {
        let hash = leaf_hash(b"");
        let text = "6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d";
        assert_eq!(hash.to_string(), text);
        assert_eq!(text.parse(), Ok(hash));
        assert_eq!(text.to_uppercase().parse(), Ok(hash));
        for wrong in [
            "",
            "6e",
            &text[1..],
            &format!("{}g", &text[1..]),
            &"é".repeat(32),
        ] {
            assert_eq!(wrong.parse::<Hash>(), Err(ParseHashError(wrong.to_owned())));
        }
    }
}
