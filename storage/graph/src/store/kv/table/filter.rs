//! The Bloom filters of a table.
//!
//! ```text
//! filter := line(64)… probes(1) count of lines(4)
//! ```
//!
//! RocksDB reads three kinds, and tells them by their last bytes. This is the first, `LegacyLocalityBloomImpl` in its sources: the
//! others take a draft of XXH3 that no library has.

const BITS_PER_KEY: usize = 10;
const PROBES: u8 = 6;
const LINE_BYTES: usize = 64;

/// The keys of one filter, as their hashes.
#[derive(Default)]
pub(super) struct Filter {
    hashes: Vec<u32>,
}

impl Filter {
    #[inline]
    pub fn add(&mut self, key: &[u8]) {
        self.hashes.push(murmur(key));
    }

    /// About how many bytes it takes.
    pub const fn size(&self) -> usize {
        self.hashes.len() * BITS_PER_KEY / 8
    }

    /// Gives its bytes, and begins the next.
    pub fn finish(&mut self) -> Vec<u8> {
        // With an even number, the bits that choose the line would choose within it, too.
        let count = self.size().div_ceil(LINE_BYTES) as u32 | 1;
        let mut lines = vec![[0_u64; LINE_BYTES / 8]; count as usize];
        for mut hash in self.hashes.drain(..) {
            let (line, step) = (&mut lines[(hash % count) as usize], hash.rotate_right(17));
            for _ in 0..PROBES {
                line[hash as usize / 64 % line.len()] |= 1 << (hash % 64);
                hash = hash.wrapping_add(step);
            }
        }
        let bits = lines.as_flattened().iter();
        let bits = bits.flat_map(|word| word.to_le_bytes());
        bits.chain([PROBES]).chain(count.to_le_bytes()).collect()
    }
}

/// MurmurHash1 as the format has it: with its seed, and with the last bytes taken as signed.
#[inline]
fn murmur(key: &[u8]) -> u32 {
    const SEED: u32 = 0xbc9f_1d34;
    const FACTOR: u32 = 0xc6a4_a793;
    let mix = |hash: u32, word: u32, shift: u32| {
        let hash = hash.wrapping_add(word).wrapping_mul(FACTOR);
        hash ^ hash >> shift
    };
    let (words, rest) = key.as_chunks();
    let first = SEED ^ (key.len() as u32).wrapping_mul(FACTOR);
    let words = words.iter().map(|word| u32::from_le_bytes(*word));
    let hash = words.fold(first, |hash, word| mix(hash, word, 16));
    if rest.is_empty() {
        return hash;
    }
    let signed = rest.iter().rev().map(|byte| byte.cast_signed().into());
    let last = signed.fold(0_u32, |word, byte| (word << 8).wrapping_add_signed(byte));
    mix(hash, last, 24)
}
