//! Hashing of rows of values by equivalence.

use std::borrow::Cow;
use std::hash::{BuildHasher, Hasher};
use std::iter::repeat_n;
use std::ops::Deref;
use std::sync::Arc;

use hashbrown::HashTable;
use retrograph_graph::value::Value;

use super::vector::{Vector, are_shared, value_bytes};

/// Numbers distinct keys 0, 1, 2 … in the order in which they first appear. A key is a fixed number
/// of values; two keys are the same if their values are equivalent.
#[derive(Clone, Debug, Default)]
pub(crate) struct KeyTable {
    width: usize,
    count: u32,
    /// The values of all keys, one key after the other.
    keys: Vec<Value>,
    /// The hash and the number of each key: the table grows without a look at the values.
    table: HashTable<(u32, u32)>,
    hasher: foldhash::quality::RandomState,
    bytes: usize,
    /// The last key that was a single list, map or path, and its number: rows often share one.
    last: (Value, u32),
}

impl KeyTable {
    /// A table of keys of so many values.
    pub(crate) fn new(width: usize) -> Self {
        Self {
            width,
            ..Self::default()
        }
    }

    /// The number of a key, and whether it is new.
    pub(crate) fn number(&mut self, key: &[Value]) -> (u32, bool) {
        if let [only] = key
            && are_shared(only, &self.last.0)
        {
            return (self.last.1, false);
        }
        let hash = key
            .iter()
            .fold(0, |before, value| joined(before, self.hash(value)));
        let found = self.find_or_add(hash, |place| Cow::Borrowed(&key[place]));
        if let [only @ (Value::List(_) | Value::Map(_) | Value::Path(_))] = key {
            self.last = (only.clone(), found.0);
        }
        found
    }

    /// The same for each row of some columns, which are hashed one after the other.
    pub(crate) fn numbers<'v>(
        &'v mut self,
        columns: &'v [impl Deref<Target = Vector>],
        rows: usize,
    ) -> impl Iterator<Item = (u32, bool)> {
        let mut hashes = vec![0; rows];
        for column in columns {
            match &**column {
                Vector::Dictionary { codes, values } if values.len() < rows => {
                    let known = Vec::from_iter(
                        values
                            .iter()
                            .chain([&Value::Null])
                            .map(|value| self.hash(value)),
                    );
                    for (hash, code) in hashes.iter_mut().zip(codes) {
                        *hash = joined(*hash, known[values.len().min(*code as usize)]);
                    }
                }
                Vector::Constant(value) => {
                    let next = self.hash(value);
                    hashes
                        .iter_mut()
                        .for_each(|hash| *hash = joined(*hash, next));
                }
                Vector::Any(values) => {
                    let runs = values
                        .chunk_by(are_shared)
                        .flat_map(|run| repeat_n(self.hash(&run[0]), run.len()));
                    for (hash, next) in hashes.iter_mut().zip(runs) {
                        *hash = joined(*hash, next);
                    }
                }
                column => {
                    for (row, hash) in hashes.iter_mut().enumerate() {
                        *hash = joined(*hash, self.hash(&column.value(row)));
                    }
                }
            }
        }
        let hashes = hashes.into_iter().enumerate();
        hashes.map(move |(row, hash)| self.find_or_add(hash, |place| columns[place].value(row)))
    }

    fn hash(&self, value: &Value) -> u32 {
        let mut state = self.hasher.build_hasher();
        value.hash_equivalent(&mut state);
        state.finish() as u32
    }

    #[inline]
    fn find_or_add<'v>(
        &mut self,
        hash: u32,
        value: impl Fn(usize) -> Cow<'v, Value>,
    ) -> (u32, bool) {
        let is_same = |(found, number): &(u32, u32)| {
            *found == hash
                && (0..self.width)
                    .all(|place| are_equivalent(self.value(*number, place), &value(place)))
        };
        if let Some((_, number)) = self.table.find(widened(hash), is_same) {
            return (*number, false);
        }
        let (number, first) = (self.count, self.keys.len());
        self.table
            .insert_unique(widened(hash), (hash, number), |(hash, _)| widened(*hash));
        self.keys
            .extend((0..self.width).map(|place| value(place).into_owned()));
        let bytes = (first..self.keys.len()).map(|at| match at.checked_sub(self.width) {
            Some(above) if are_shared(&self.keys[above], &self.keys[at]) => size_of::<Value>(),
            _ => value_bytes(&self.keys[at]),
        });
        self.bytes += 16 + bytes.sum::<usize>();
        self.count += 1;
        (number, true)
    }

    /// The value at a place of a key.
    pub(crate) fn value(&self, number: u32, place: usize) -> &Value {
        &self.keys[number as usize * self.width + place]
    }

    /// All keys, by their numbers.
    pub(crate) fn keys(&self) -> impl Iterator<Item = &[Value]> {
        self.keys.chunks(self.width.max(1))
    }

    /// The number of keys.
    pub(crate) fn len(&self) -> u32 {
        self.count
    }

    /// The bytes it occupies.
    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Empties the table.
    pub(crate) fn clear(&mut self) {
        self.count = 0;
        self.keys.clear();
        self.table.clear();
        self.bytes = 0;
        self.last = Default::default();
    }
}

/// The hash of some values and one more.
const fn joined(before: u32, next: u32) -> u32 {
    (before.rotate_left(13) ^ next).wrapping_mul(0x9e37_79b1)
}

/// A hash as the table takes it, which looks at its lowest and its highest bits.
const fn widened(hash: u32) -> u64 {
    hash as u64 * (1 << 32 | 1)
}

/// The strings of a column often share their memory.
#[inline]
fn are_equivalent(left: &Value, right: &Value) -> bool {
    matches!((left, right), (Value::String(left), Value::String(right)) if Arc::ptr_eq(left, right))
        || are_shared(left, right)
        || left.equivalent(right)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_of_columns_have_the_numbers_of_their_values() {
        let dictionary = Vector::Dictionary {
            codes: (0..60)
                .map(|row| [0, 1, 2, retrograph_graph::NULL_CODE][row % 4])
                .collect(),
            values: [Value::string("a"), Value::Null, Value::Float(1.0)].into(),
        };
        let ints = Vector::ints((0..60).map(|row| row % 3).collect());
        let (mut together, mut alone) = (KeyTable::new(2), KeyTable::new(2));
        for columns in [
            [&dictionary, &ints],
            [&ints, &dictionary],
            [&ints, &Vector::Absent],
        ] {
            let found = Vec::from_iter(together.numbers(&columns, 60));
            for (row, found) in found.into_iter().enumerate() {
                let key = columns.map(|column| column.get(row));
                assert_eq!(found, alone.number(&key));
                assert_eq!(together.number(&key), (found.0, false));
            }
        }
    }

    #[test]
    fn a_shared_list_keeps_its_number_until_the_table_is_emptied() {
        let mut table = KeyTable::new(1);
        let [one, two, equal] = [1, 2, 1].map(|item| [Value::list([Value::Int(item)])]);
        let found = [&one, &two, &two, &equal, &equal].map(|key| table.number(key));
        assert_eq!(
            found,
            [(0, true), (1, true), (1, false), (0, false), (0, false)]
        );
        table.clear();
        assert_eq!(table.number(&equal), (0, true));
    }

    #[test]
    fn equivalent_keys_have_one_number() {
        let mut table = KeyTable::new(2);
        let key = |left: Value, right: Value| [left, right];
        assert_eq!(table.number(&key(Value::Int(1), Value::Null)), (0, true));
        assert_eq!(
            table.number(&key(Value::Float(1.0), Value::Null)),
            (0, false)
        );
        assert_eq!(table.number(&key(Value::Null, Value::Int(1))), (1, true));
        let nan = || key(Value::Float(f64::NAN), Value::Bool(true));
        assert_eq!(table.number(&nan()), (2, true));
        assert_eq!(table.number(&nan()), (2, false));
        assert_eq!(table.len(), 3);
        assert!(table.value(1, 0).is_null());
        table.clear();
        assert_eq!(table.number(&nan()), (0, true));
    }
}
