//! A set of hashes of 48 bits, in 4 bytes each. Other than a Bloom filter it can grow without a look at its values.
//!
//! The high 16 bits choose a bucket, which has the low 32 in their order.
//!
//! ```text
//! set := end of each bucket(4)… low bits(4)…      little-endian
//! ```

use std::ops::Range;

use crate::prefetch::prefetch;

const BUCKETS: usize = 1 << 16;

/// The hash of some values. Of those that a set of a hundred million lacks, one in 2.8 million seems to be there.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Fingerprint(u64);

impl Fingerprint {
    /// The same in all programs and on all machines.
    pub fn of(values: &[u8], seed: u64) -> Self {
        Self(twox_hash::XxHash3_64::oneshot_with_seed(seed, values) >> 16)
    }

    const fn bucket(self) -> usize {
        (self.0 >> u32::BITS) as usize
    }

    const fn low(self) -> u32 {
        self.0 as u32
    }
}

/// See the module.
pub(super) struct Fingerprints {
    bytes: Vec<u8>,
}

impl Default for Fingerprints {
    fn default() -> Self {
        let bytes = vec![0; 4 * BUCKETS];
        Self { bytes }
    }
}

impl Fingerprints {
    /// The set that has these [bytes](Self::bytes), if one has.
    pub fn from_bytes(bytes: Vec<u8>) -> Option<Self> {
        let (ends, lows) = bytes.split_at_checked(4 * BUCKETS)?;
        let ends = ends.as_chunks().0.iter().copied().map(u32::from_le_bytes);
        let is_whole = 4 * u64::from(ends.clone().next_back()?) == lows.len() as u64;
        (is_whole && ends.is_sorted()).then_some(Self { bytes })
    }

    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    pub const fn len(&self) -> usize {
        self.bytes.len() / 4 - BUCKETS
    }

    fn word(&self, at: usize) -> u32 {
        u32::from_le_bytes(self.bytes.as_chunks().0[at])
    }

    /// The words of the bucket of a fingerprint, and about where it is among them: hashes are spread evenly.
    fn guess(&self, wanted: Fingerprint) -> (Range<usize>, usize) {
        let before = wanted.bucket().checked_sub(1);
        let start = BUCKETS + before.map_or(0, |before| self.word(before)) as usize;
        let words = start..BUCKETS + self.word(wanted.bucket()) as usize;
        let within = (words.len() as u64 * u64::from(wanted.low())) >> u32::BITS;
        (words, start + within as usize)
    }

    /// The word that has a fingerprint, or else that before which it belongs.
    fn find(&self, wanted: Fingerprint) -> Result<usize, usize> {
        let (words, mut at) = self.guess(wanted);
        while at > words.start && self.word(at - 1) >= wanted.low() {
            at -= 1;
        }
        while at < words.end && self.word(at) < wanted.low() {
            at += 1;
        }
        match at < words.end && self.word(at) == wanted.low() {
            true => Ok(at),
            false => Err(at),
        }
    }

    pub fn prefetch(&self, wanted: Fingerprint) {
        prefetch(&self.bytes, 4 * self.guess(wanted).1);
    }

    pub fn contains(&self, wanted: Fingerprint) -> bool {
        self.find(wanted).is_ok()
    }

    /// The set with some more; none if they are 2³² then.
    pub fn with(mut self, mut more: Vec<Fingerprint>) -> Option<Self> {
        more.sort_unstable();
        more.dedup();
        let mut places = Vec::with_capacity(more.len());
        u32::try_from(BUCKETS + self.len() + more.len()).ok()?;
        more.retain(|new| {
            self.find(*new)
                .map_err(|at| places.push(at as u32))
                .is_err()
        });
        let mut end = BUCKETS + self.len();
        self.bytes.reserve_exact(4 * more.len());
        self.bytes.resize(4 * (end + more.len()), 0);
        let words = self.bytes.as_chunks_mut().0;
        // From the end, so that each word is moved once.
        for (before, (new, at)) in more.iter().zip(places).enumerate().rev() {
            let at = at as usize;
            words.copy_within(at..end, at + before + 1);
            (words[at + before], end) = (new.low().to_le_bytes(), at);
        }
        let mut added = 0;
        for (bucket, end) in words[..BUCKETS].iter_mut().enumerate() {
            added += more[added..]
                .iter()
                .take_while(|new| new.bucket() == bucket)
                .count();
            *end = (u32::from_le_bytes(*end) + added as u32).to_le_bytes();
        }
        Some(self)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use rand::rngs::StdRng;
    use rand::seq::IndexedRandom;
    use rand::{RngExt, SeedableRng};

    use super::*;

    #[test]
    fn a_set_has_what_it_was_given_and_nothing_else() {
        let rng = &mut StdRng::seed_from_u64(1);
        let lows = Vec::from_iter((0..60).map(|_| rng.random()).chain([0, 1, u32::MAX]));
        let of_bucket = |bucket: u64| {
            lows.iter()
                .map(move |low| Fingerprint(bucket << 32 | u64::from(*low)))
        };
        let all = Vec::from_iter([0, 1, 2, 700, 0xffff].into_iter().flat_map(of_bucket));
        let (mut set, mut expected) = (Fingerprints::default(), BTreeSet::new());
        for count in [0, 1, 1, 5, 40, 0, 3, 200, 2_000] {
            let more = Vec::from_iter((0..count).map(|_| *all.choose(rng).unwrap()));
            expected.extend(more.clone());
            set = Fingerprints::from_bytes(set.with(more).unwrap().bytes).unwrap();
            let found = all.iter().copied().filter(|it| set.contains(*it));
            assert_eq!(BTreeSet::from_iter(found), expected);
            assert_eq!(set.len(), expected.len());
        }
    }

    #[test]
    fn bytes_whose_buckets_do_not_fit_are_no_set() {
        let set = Fingerprints::default().with(vec![Fingerprint(7)]).unwrap();
        for length in [0, 4, 4 * BUCKETS, 4 * BUCKETS + 3, 4 * BUCKETS + 5] {
            let mut bytes = set.bytes.clone();
            bytes.resize(length, 0);
            assert!(Fingerprints::from_bytes(bytes).is_none(), "{length}");
        }
        let mut bytes = set.bytes;
        bytes[8] = 2;
        assert!(Fingerprints::from_bytes(bytes).is_none());
    }

    /// If they change, so must the format of the files.
    #[test]
    fn fingerprints_and_their_bytes_stay() {
        let fingerprint = Fingerprint::of(b"some values", 7);
        assert_eq!(fingerprint, Fingerprint(0xd7a3_df47_ad30));
        let set = Fingerprints::default()
            .with(vec![Fingerprint(0x1_0403_0201)])
            .unwrap();
        assert_eq!(set.bytes[..12], [0, 0, 0, 0, 1, 0, 0, 0, 1, 0, 0, 0]);
        assert_eq!(set.bytes[4 * BUCKETS..], [1, 2, 3, 4]);
    }
}
