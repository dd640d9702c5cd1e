//! Many keys in one piece of memory, and the order of keys.

use std::ops::Range;

use memchr::memmem::Finder;

/// The room that the first key is given: for those of a small transaction.
const FIRST_KEYS: usize = 16;
const FIRST_BYTES: usize = 256;

/// Keys in the order in which they came.
#[derive(Clone, Debug, Default)]
pub(crate) struct KeyList {
    bytes: Vec<u8>,
    ends: Vec<usize>,
}

impl KeyList {
    /// An empty list with room for what this one has.
    pub fn empty_alike(&self) -> Self {
        Self {
            bytes: Vec::with_capacity(self.bytes.len()),
            ends: Vec::with_capacity(self.ends.len()),
        }
    }

    #[inline]
    pub fn push(&mut self, key: &[u8]) {
        self.push_joined(key, &[]);
    }

    /// Appends the key that two pieces make.
    #[inline]
    pub fn push_joined(&mut self, start: &[u8], end: &[u8]) {
        self.push_written(|bytes| {
            bytes.extend_from_slice(start);
            bytes.extend_from_slice(end);
        });
    }

    /// Appends the key that `write` appends to some bytes.
    #[inline]
    pub fn push_written<T>(&mut self, write: impl FnOnce(&mut Vec<u8>) -> T) -> T {
        if self.ends.capacity() == 0 {
            self.ends.reserve(FIRST_KEYS);
            self.bytes.reserve(FIRST_BYTES);
        }
        let written = write(&mut self.bytes);
        self.ends.push(self.bytes.len());
        written
    }

    pub fn get(&self, at: usize) -> &[u8] {
        &self.bytes[self.start(at)..self.ends[at]]
    }

    fn start(&self, at: usize) -> usize {
        at.checked_sub(1).map_or(0, |before| self.ends[before])
    }

    /// The first of some keys in which some bytes begin. They may reach into the next.
    pub fn find(&self, keys: Range<usize>, part: &Finder<'_>) -> Option<usize> {
        let start = self.start(keys.start);
        let found = start + part.find(&self.bytes[start..self.start(keys.end)])?;
        keys.into_iter().find(|at| found < self.ends[*at])
    }

    pub const fn len(&self) -> usize {
        self.ends.len()
    }

    /// Bytes of memory.
    pub const fn size(&self) -> usize {
        self.bytes.capacity() + size_of::<usize>() * self.ends.capacity()
    }

    /// Gives back the room that it does not take, but for the first.
    pub fn shrink(&mut self) {
        self.bytes.shrink_to(FIRST_BYTES);
        self.ends.shrink_to(FIRST_KEYS);
    }
}

impl<K: AsRef<[u8]>> Extend<K> for KeyList {
    fn extend<I: IntoIterator<Item = K>>(&mut self, keys: I) {
        keys.into_iter().for_each(|key| self.push(key.as_ref()));
    }
}

/// The numbers of so many keys in the order of these; equal ones keep theirs.
///
/// The first 16 bytes are compared as a number, which mostly decides and needs no look at the key.
pub(crate) fn order<'k>(
    count: usize,
    key: impl Fn(usize) -> &'k [u8],
) -> impl Iterator<Item = usize> {
    let head = |key: &[u8]| {
        let (mut head, length) = ([0; 16], key.len().min(16));
        head[..length].copy_from_slice(&key[..length]);
        u128::from_be_bytes(head)
    };
    let mut heads: Vec<_> = (0..count).map(|at| (head(key(at)), at)).collect();
    heads.sort_unstable_by_key(|(head, _)| *head);
    for alike in heads.chunk_by_mut(|one, next| one.0 == next.0) {
        alike.sort_unstable_by_key(|(_, at)| (key(*at), *at));
    }
    heads.into_iter().map(|(_, at)| at)
}

/// The first of so many numbers that is not before something.
pub(crate) fn partition(count: usize, is_before: impl Fn(usize) -> bool) -> usize {
    let (mut low, mut high) = (0, count);
    while low < high {
        let middle = usize::midpoint(low, high);
        match is_before(middle) {
            true => low = middle + 1,
            false => high = middle,
        }
    }
    low
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_order_is_that_of_a_stable_sort() {
        let mut keys = KeyList::default();
        for number in 0..600_usize {
            // Zeros at the end look like what fills a short key.
            let zeros = vec![0; number * 7 % 20];
            keys.push_joined(&zeros, &[(number % 3) as u8][..number / 3 % 2]);
        }
        let mut expected: Vec<usize> = (0..keys.len()).collect();
        expected.sort_by_key(|at| keys.get(*at));
        let found: Vec<usize> = order(keys.len(), |at| keys.get(at)).collect();
        assert_eq!(found, expected);
    }
}
