//! A cache with a bound on its memory and on the age of its entries.

use std::collections::BTreeMap;
use std::hash::Hash;
use std::time::{Duration, Instant};

use foldhash::HashMap;

struct Entry<V> {
    value: V,
    bytes: usize,
    loaded: Instant,
    /// The tick of its last use.
    used: u64,
}

/// The entry that was used least recently makes way first.
pub(super) struct Cache<K, V> {
    entries: HashMap<K, Entry<V>>,
    by_use: BTreeMap<u64, K>,
    tick: u64,
    bytes: usize,
    bytes_max: usize,
    time_to_live: Duration,
}

impl<K: Copy + Eq + Hash, V: Clone> Cache<K, V> {
    pub fn new(bytes_max: usize, time_to_live: Duration) -> Self {
        Self {
            entries: HashMap::default(),
            by_use: BTreeMap::new(),
            tick: 0,
            bytes: 0,
            bytes_max,
            time_to_live,
        }
    }

    pub const fn bytes(&self) -> usize {
        self.bytes
    }

    pub fn clear(&mut self) {
        *self = Self::new(self.bytes_max, self.time_to_live);
    }

    pub fn get(&mut self, key: K, now: Instant) -> Option<V> {
        let Entry {
            value,
            bytes,
            loaded,
            ..
        } = self.remove(key)?;
        (now.duration_since(loaded) < self.time_to_live).then(|| {
            self.put(key, value.clone(), bytes, loaded);
            value
        })
    }

    /// Adds an entry, unless it alone exceeds the bound.
    pub fn put(&mut self, key: K, value: V, bytes: usize, loaded: Instant) {
        self.remove(key);
        if bytes > self.bytes_max {
            return;
        }
        while self.bytes + bytes > self.bytes_max
            && let Some((_, oldest)) = self.by_use.pop_first()
        {
            self.remove(oldest);
        }
        self.tick += 1;
        self.bytes += bytes;
        self.by_use.insert(self.tick, key);
        self.entries.insert(
            key,
            Entry {
                value,
                bytes,
                loaded,
                used: self.tick,
            },
        );
    }

    fn remove(&mut self, key: K) -> Option<Entry<V>> {
        let entry = self.entries.remove(&key)?;
        self.by_use.remove(&entry.used);
        self.bytes -= entry.bytes;
        Some(entry)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_leave_by_use_and_by_age() {
        let (start, second) = (Instant::now(), Duration::from_secs(1));
        let mut cache = Cache::new(10, 5 * second);
        cache.put(1, 'a', 4, start);
        cache.put(2, 'b', 4, start + second);
        assert_eq!(cache.get(1, start + second), Some('a'));
        cache.put(3, 'c', 4, start + 2 * second);
        cache.put(4, 'd', 11, start + 2 * second);
        assert_eq!(
            [1, 2, 3, 4].map(|key| cache.get(key, start + 4 * second)),
            [Some('a'), None, Some('c'), None]
        );
        // Using an entry does not prolong its life.
        assert_eq!(
            [1, 3].map(|key| cache.get(key, start + 5 * second)),
            [None, Some('c')]
        );
        assert_eq!(cache.bytes(), 4);
    }
}
