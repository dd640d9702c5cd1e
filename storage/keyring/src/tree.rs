//! The tree of secrets.

use std::collections::{BTreeMap, HashMap};
use std::fmt;

use hkdf::Hkdf;
use parking_lot::RwLock;
use sha2::Sha256;
use zeroize::Zeroizing;

pub(crate) type Secret = Zeroizing<[u8; 32]>;

/// The height of the whole tree.
pub(crate) const HEIGHT: u8 = 128;

/// The heights at which derived secrets are remembered. Keys that are used together have neighbouring numbers.
const REMEMBERED: [u8; 6] = [0, 4, 8, 12, 20, 64];

/// Threads share so many tables of remembered secrets, each of which is emptied when it has so many.
const SHARDS: usize = 16;
const SHARD_SECRETS_MAX: usize = 1 << 14;

/// Names one key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct KeyName {
    /// What kind of key it is, and whose.
    pub domain: u64,
    /// Its number in the domain.
    pub number: u64,
}

impl KeyName {
    const fn leaf(self) -> u128 {
        (self.domain as u128) << 64 | self.number as u128
    }
}

/// The keys of a domain from one number to another, both included.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KeyRange {
    /// The domain.
    pub domain: u64,
    /// The first number.
    pub first: u64,
    /// The last number.
    pub last: u64,
}

impl From<KeyName> for KeyRange {
    fn from(KeyName { domain, number }: KeyName) -> Self {
        Self {
            domain,
            first: number,
            last: number,
        }
    }
}

/// The root of a subtree that is whole.
#[derive(Clone)]
pub(crate) struct Subtree {
    pub height: u8,
    pub secret: Secret,
}

/// The bits in which the leaves of one subtree differ.
pub(crate) const fn span(height: u8) -> u128 {
    match height {
        0 => 0,
        _ => u128::MAX >> (HEIGHT - height),
    }
}

/// HKDF-Expand with SHA-256.
pub(crate) fn expand(secret: &[u8; 32], label: &[u8]) -> Secret {
    let mut derived = Secret::default();
    let hkdf = Hkdf::<Sha256>::from_prk(secret).expect("the secret is as long as the hash");
    hkdf.expand(label, &mut *derived)
        .expect("the output is one block");
    derived
}

fn child(secret: &[u8; 32], is_right: bool) -> Secret {
    expand(secret, if is_right { b"right" } else { b"left" })
}

/// The keys that are left at one epoch. Destroying keys gives another keyring.
pub struct Keyring {
    pub(crate) id: [u8; 16],
    pub(crate) epoch: u64,
    /// By their first leaves.
    pub(crate) subtrees: BTreeMap<u128, Subtree>,
    remembered: [RwLock<HashMap<(u128, u8), Secret>>; SHARDS],
}

impl fmt::Debug for Keyring {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Keyring({} at epoch {})", self.id(), self.epoch)
    }
}

impl Keyring {
    pub(crate) fn new(id: [u8; 16], epoch: u64, subtrees: BTreeMap<u128, Subtree>) -> Self {
        Self {
            id,
            epoch,
            subtrees,
            remembered: Default::default(),
        }
    }

    /// A new keyring with all its keys, at epoch 1.
    #[must_use]
    pub fn generate() -> Self {
        let root = Subtree {
            height: HEIGHT,
            secret: Zeroizing::new(rand::random()),
        };
        Self::new(rand::random(), 1, BTreeMap::from([(0, root)]))
    }

    /// What tells it from unrelated keyrings, as 32 hexadecimal digits. It is the same at all epochs.
    #[must_use]
    pub fn id(&self) -> String {
        format!("{:032x}", u128::from_be_bytes(self.id))
    }

    /// The number of the last destruction that it has undergone.
    #[must_use]
    pub const fn epoch(&self) -> u64 {
        self.epoch
    }

    fn subtree_of(&self, leaf: u128) -> Option<(u128, &Subtree)> {
        let (first, subtree) = self.subtrees.range(..=leaf).next_back()?;
        (leaf <= first | span(subtree.height)).then_some((*first, subtree))
    }

    /// Whether a key was destroyed.
    #[must_use]
    pub fn is_destroyed(&self, name: KeyName) -> bool {
        self.subtree_of(name.leaf()).is_none()
    }

    /// The key of a domain with the least number that is not destroyed.
    #[must_use]
    pub fn first_key(&self, domain: u64) -> Option<KeyName> {
        let first = KeyName { domain, number: 0 };
        if !self.is_destroyed(first) {
            return Some(first);
        }
        let (leaf, _) = self
            .subtrees
            .range(first.leaf()..=first.leaf() | span(64))
            .next()?;
        Some(KeyName {
            domain,
            number: *leaf as u64,
        })
    }

    fn shard(&self, node: (u128, u8)) -> &RwLock<HashMap<(u128, u8), Secret>> {
        &self.remembered[(node.0 >> node.1) as usize % SHARDS]
    }

    /// The secret of a leaf, unless it was destroyed.
    pub(crate) fn secret(&self, name: KeyName) -> Option<Secret> {
        let leaf = name.leaf();
        let node = |height| (leaf & !span(height), height);
        // Only secrets within whole subtrees are ever remembered.
        let known = REMEMBERED.into_iter().find_map(|height| {
            let secret = self.shard(node(height)).read().get(&node(height))?.clone();
            Some(Subtree { height, secret })
        });
        let Subtree { height, mut secret } =
            known.or_else(|| Some(self.subtree_of(leaf)?.1.clone()))?;
        for height in (0..height).rev() {
            secret = child(&secret, leaf >> height & 1 == 1);
            if REMEMBERED.contains(&height) {
                let mut shard = self.shard(node(height)).write();
                if shard.len() == SHARD_SECRETS_MAX {
                    shard.clear();
                }
                shard.insert(node(height), secret.clone());
            }
        }
        Some(secret)
    }

    /// The keyring without some keys, at an epoch unless it has a later one. Keys that are gone already stay so.
    #[must_use]
    pub fn destroy(&self, ranges: &[KeyRange], epoch: u64) -> Self {
        let mut after = Self::new(self.id, self.epoch.max(epoch), self.subtrees.clone());
        for &KeyRange {
            domain,
            first,
            last,
        } in ranges.iter().filter(|it| it.first <= it.last)
        {
            let [first, last] = [first, last].map(|number| KeyName { domain, number }.leaf());
            let start = after.subtree_of(first).map_or(first, |(start, _)| start);
            let mut met = Vec::from_iter(after.subtrees.extract_if(start..=last, |_, _| true));
            while let Some((start, subtree)) = met.pop() {
                let end = start | span(subtree.height);
                if end < first || last < start {
                    after.subtrees.insert(start, subtree);
                } else if start < first || last < end {
                    let height = subtree.height - 1;
                    met.extend([false, true].map(|is_right| {
                        let secret = child(&subtree.secret, is_right);
                        (
                            start | u128::from(is_right) << height,
                            Subtree { height, secret },
                        )
                    }));
                }
            }
        }
        after
    }
}

#[cfg(test)]
mod tests {
    use rand::rngs::StdRng;
    use rand::{RngExt as _, SeedableRng as _};

    use super::*;

    #[test]
    fn destroying_keys_keeps_all_others_and_nothing_that_derives_the_destroyed() {
        let names = Vec::from_iter([0, 1, u64::MAX].into_iter().flat_map(|domain| {
            (0..40)
                .chain(u64::MAX - 3..=u64::MAX)
                .map(move |number| KeyName { domain, number })
        }));
        for seed in 0..20 {
            let (mut random, whole) = (StdRng::seed_from_u64(seed), Keyring::generate());
            let (mut keyring, mut gone) = (whole.destroy(&[], 1), Vec::<KeyRange>::new());
            for epoch in 2..8 {
                let [one, other] = [(); 2].map(|()| names[random.random_range(0..names.len())]);
                gone.push(match random.random_bool(0.6) {
                    true => one.into(),
                    false => KeyRange {
                        last: other.number,
                        ..one.into()
                    },
                });
                let next = keyring.destroy(&gone[gone.len() - 1..], epoch);
                keyring = Keyring::decode(&next.encode()).unwrap();
                for name in &names {
                    let is_in = |it: &KeyRange| {
                        it.domain == name.domain && (it.first..=it.last).contains(&name.number)
                    };
                    let expected = whole.secret(*name).filter(|_| !gone.iter().any(is_in));
                    assert_eq!(keyring.secret(*name), expected, "seed {seed}, {name:?}");
                    assert_eq!(keyring.is_destroyed(*name), expected.is_none());
                }
            }
            gone.reverse();
            assert_eq!(
                whole.destroy(&gone, 7).encode(),
                keyring.encode(),
                "the order does not matter"
            );
        }
    }

    #[test]
    fn the_first_key_of_a_domain_follows_those_that_are_destroyed() {
        let up_to = |last| KeyRange {
            domain: 7,
            first: 0,
            last,
        };
        let keyring = Keyring::generate().destroy(&[up_to(4)], 2);
        assert_eq!(keyring.first_key(7).map(|name| name.number), Some(5));
        assert_eq!(keyring.first_key(8).map(|name| name.number), Some(0));
        assert_eq!(keyring.destroy(&[up_to(u64::MAX)], 3).first_key(7), None);
    }
}
