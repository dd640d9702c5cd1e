//! What SUCCESS says.

use crate::pack::Encoder;
use crate::structure::Dialect;
use crate::value::{Map, Value};

/// What the summary of a query takes as a rule.
const BYTES: usize = 384;

/// Metadata has no elements and no datetimes, which is all that dialects differ in.
const ANY_DIALECT: Dialect = Dialect {
    element_ids: true,
    utc: true,
};

/// A map in the bytes in which it is sent. Building a [`Map`] for it takes longer than a small query.
///
/// Each key is to be added once.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Metadata {
    entries: usize,
    bytes: Vec<u8>,
}

impl Metadata {
    /// Adds a key, and gives what its one value is to be written with.
    pub fn add(&mut self, key: &str) -> Encoder<'_> {
        if self.entries == 0 {
            self.bytes.reserve(BYTES);
        }
        self.entries += 1;
        let mut encoder = Encoder::new(&mut self.bytes);
        encoder.string(key);
        encoder
    }

    /// Adds a key with a value.
    pub fn add_value(&mut self, key: &str, value: &Value) {
        self.add(key).value(value, ANY_DIALECT);
    }

    /// Adds the entries of another one.
    pub(crate) fn append(&mut self, other: &Self) {
        self.entries += other.entries;
        self.bytes.extend_from_slice(&other.bytes);
    }

    /// Appends the map.
    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        Encoder::new(out).map(self.entries);
        out.extend_from_slice(&self.bytes);
    }
}

impl From<Map> for Metadata {
    fn from(map: Map) -> Self {
        let mut metadata = Self::default();
        for (key, value) in &map {
            metadata.add_value(key, value);
        }
        metadata
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_bytes_are_those_of_the_map_whatever_its_size() {
        for size in [0, 1, 15, 16, 300] {
            let entries = (0..size).map(|at| (format!("{at:03}"), Value::Int(at)));
            let mut map: Map = entries.collect();
            let mut expected = Vec::new();
            Encoder::new(&mut expected).entries(&map, ANY_DIALECT);
            let second = map.split_off("008");
            let (mut metadata, mut found) = (Metadata::from(map), Vec::new());
            metadata.append(&second.into());
            metadata.encode(&mut found);
            assert_eq!(found, expected, "{size}");
        }
    }
}
