//! What the writes of a transaction may have changed of an element. Only that has to be checked.

use std::ops::BitOrAssign;

use crate::ids::KeyId;

/// A bit for each of the two changes of existence, and the others for the keys of properties, which share them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Changed(pub(super) u32);

const KEY_BITS: u32 = u32::BITS - 2;

impl Changed {
    /// Anything.
    pub const ALL: Self = Self(u32::MAX);
    /// It holds at an instant at which it did not.
    pub const BEGINS: Self = Self(1 << KEY_BITS);
    /// It no longer holds at an instant.
    pub const ENDS: Self = Self(2 << KEY_BITS);
    /// Either.
    pub const EXISTENCE: Self = Self(Self::BEGINS.0 | Self::ENDS.0);
    /// Any property or label, but not when it holds.
    pub const CONTENT: Self = Self(Self::BEGINS.0 - 1);

    /// The properties of some keys.
    pub fn keys(keys: impl IntoIterator<Item = KeyId>) -> Self {
        Self((keys.into_iter()).fold(0, |bits, key| bits | 1 << (key.0 % KEY_BITS)))
    }

    /// Whether the two have anything in common.
    pub const fn meets(self, other: Self) -> bool {
        self.0 & other.0 != 0
    }
}

impl BitOrAssign for Changed {
    fn bitor_assign(&mut self, other: Self) {
        self.0 |= other.0;
    }
}
