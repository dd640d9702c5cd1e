//! A hash table of rows of values, by equivalence.

use std::borrow::Cow;
use std::sync::Arc;

use hashbrown::HashTable;
use retrograph_graph::value::Value;

use super::alike::Alike;
use super::batch::BATCH_ROWS_MAX;
use super::key_hasher::KeyHasher;
use super::vector::{Nulls, Vector, are_shared, is_null_at, value_bytes};

/// With so many rows for each key, finding those that are alike takes less than looking all up.
const ROWS_PER_KEY_MIN: usize = 4;

/// Stands where the number of a row is not known yet.
const NO_KEY: u32 = u32::MAX;

/// The keys of some rows.
pub(crate) struct Numbered {
    /// The number of each row.
    pub(crate) numbers: Vec<u32>,
    /// The rows with which a key has appeared.
    pub(crate) new: Vec<u32>,
}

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
    hasher: KeyHasher,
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
        let hash = self.hasher.of_key(key);
        let found = self.find_or_add(hash, |place| Cow::Borrowed(&key[place]));
        if let [only @ (Value::List(_) | Value::Map(_) | Value::Path(_))] = key {
            self.last = (only.clone(), found.0);
        }
        found
    }

    /// The same for each row of some columns.
    pub(crate) fn numbers(&mut self, columns: &[&Vector], rows: usize) -> Numbered {
        let Some(alike) = Alike::of(columns.iter().copied(), rows, ROWS_PER_KEY_MIN) else {
            return self.look_up(columns, rows);
        };
        let firsts = Vec::from_iter(columns.iter().map(|column| column.gather(&alike.firsts)));
        let found = self.look_up(&Vec::from_iter(&firsts), alike.firsts.len());
        Numbered {
            new: found
                .new
                .iter()
                .map(|at| alike.firsts[*at as usize])
                .collect(),
            numbers: alike.numbers(&found.numbers),
        }
    }

    /// Each row gets the first key with its hash, which is checked column by column. The loops are short, so that the processor waits
    /// for the memory of many rows at once. What is left is new, but for a few.
    fn look_up(&mut self, columns: &[&Vector], rows: usize) -> Numbered {
        let hashes = self.hasher.of_rows(columns, rows);
        let first_with = |hash: &u32| {
            let found = self.table.find(widened(*hash), |(own, _)| own == hash);
            found.map_or(NO_KEY, |(_, number)| *number)
        };
        let (mut numbers, mut new) = (Vec::from_iter(hashes.iter().map(first_with)), Vec::new());
        for (place, column) in columns.iter().enumerate() {
            self.check(place, column, &mut numbers);
        }
        for (row, number) in numbers.iter_mut().enumerate() {
            if *number == NO_KEY {
                let (found, is_new) =
                    self.find_or_add(hashes[row], |place| columns[place].value(row));
                *number = found;
                new.extend(is_new.then_some(row as u32));
            }
        }
        Numbered { numbers, new }
    }

    /// Takes their numbers from the rows of a column whose keys may have another value at its place.
    fn check(&self, place: usize, column: &Vector, numbers: &mut [u32]) {
        match column {
            Vector::Int { values, nulls } => self.check_by(
                place,
                numbers,
                nulls,
                |row, key| matches!(key, Value::Int(own) if *own == values[row]),
            ),
            Vector::Float { values, nulls } => self.check_by(
                place,
                numbers,
                nulls,
                |row, key| matches!(key, Value::Float(own) if *own == values[row]),
            ),
            Vector::Bool { values, nulls } => self.check_by(
                place,
                numbers,
                nulls,
                |row, key| matches!(key, Value::Bool(own) if *own == values[row]),
            ),
            Vector::Temporal {
                values,
                nulls,
                scale,
            } => self.check_by(place, numbers, nulls, |row, key| {
                scale.number(key) == Some(values[row])
            }),
            Vector::Nodes { ids, .. } => self.check_by(
                place,
                numbers,
                &None,
                |row, key| matches!(key, Value::Node(own) if own.id == ids[row]),
            ),
            _ => self.check_by(place, numbers, &None, |row, key| {
                are_equivalent(key, &column.value(row))
            }),
        }
    }

    fn check_by(
        &self,
        place: usize,
        numbers: &mut [u32],
        nulls: &Nulls,
        has: impl Fn(usize, &Value) -> bool,
    ) {
        for (row, number) in numbers.iter_mut().enumerate() {
            if *number != NO_KEY {
                let key = self.value(*number, place);
                let is_same = match is_null_at(nulls, row) {
                    true => key.is_null(),
                    false => has(row, key),
                };
                if !is_same {
                    *number = NO_KEY;
                }
            }
        }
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

    /// All keys by their numbers, as the columns and the number of rows of batches.
    pub(crate) fn batches(&self) -> impl Iterator<Item = (Vec<Vector>, usize)> {
        self.keys
            .chunks(self.width.max(1) * BATCH_ROWS_MAX)
            .map(|keys| {
                let column = |place| keys[place..].iter().step_by(self.width).cloned().collect();
                (
                    (0..self.width)
                        .map(column)
                        .map(Vector::from_values)
                        .collect(),
                    keys.len() / self.width,
                )
            })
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

/// A hash as the table takes it, which looks at its lowest and its highest bits.
const fn widened(hash: u32) -> u64 {
    hash as u64 * (1 << 32 | 1)
}

/// The strings of a column often share their memory.
#[inline]
fn are_equivalent(left: &Value, right: &Value) -> bool {
    match (left, right) {
        (Value::String(left), Value::String(right)) => Arc::ptr_eq(left, right) || left == right,
        (Value::Null, _) => right.is_null(),
        _ => are_shared(left, right) || left.equivalent(right),
    }
}

#[cfg(test)]
mod tests {
    use retrograph_graph::ids::NodeId;
    use retrograph_graph::value::temporal::{Scale, Zone};

    use super::*;

    /// Columns of each kind with so many different values, of which some are equivalent to those of others.
    fn columns(rows: usize, count: usize) -> Vec<Vector> {
        let values = Vec::from_iter((0..rows).map(|row| (row * 7 % count) as i64 - 1));
        let nulls = Some(Vec::from_iter((0..rows).map(|row| row % 5 == 0)));
        let of = |value: fn(i64) -> Value| {
            Vector::from_values(values.iter().copied().map(value).collect())
        };
        let mut all = vec![
            Vector::Absent,
            Vector::Constant(Value::Int(1)),
            Vector::Dictionary {
                codes: (0..rows)
                    .map(|row| [0, 1, 2, retrograph_graph::NULL_CODE][row % 4])
                    .collect(),
                values: [Value::string("a"), Value::Null, Value::Float(1.0)].into(),
            },
            Vector::Int {
                values: values.clone(),
                nulls: nulls.clone(),
            },
            of(|number| Value::Int(i64::MAX.wrapping_add(number))),
            of(|number| Value::Float(number as f64 / -2.0)),
            of(|number| Value::Float((number as f64).sqrt())),
            of(|number| Value::Bool(number > 0)),
            Vector::Nodes {
                ids: values.iter().map(|id| NodeId(id.cast_unsigned())).collect(),
                view: 0,
            },
        ];
        let scales = [
            Scale::Days,
            Scale::Local,
            Scale::Zoned(Zone::UTC),
            Scale::Zoned(Zone::Offset(3_600)),
        ];
        all.extend(scales.map(|scale| Vector::Temporal {
            values: values.clone(),
            nulls: nulls.clone(),
            scale,
        }));
        all
    }

    #[test]
    fn rows_of_columns_have_the_numbers_of_their_values() {
        const ROWS: usize = 90;
        let (mut table, mut expected) = (KeyTable::new(2), Vec::<[Value; 2]>::new());
        let all = [columns(ROWS, 3), columns(ROWS, 24)].concat();
        for columns in all
            .iter()
            .flat_map(|left| [&all[0], &all[3], left].map(|right| [left, right]))
        {
            let found = table.numbers(&columns, ROWS);
            for (row, number) in (0..).zip(found.numbers) {
                let key = columns.map(|column| column.get(row as usize));
                let known = expected
                    .iter()
                    .position(|own| own[0].equivalent(&key[0]) && own[1].equivalent(&key[1]));
                assert_eq!(number as usize, known.unwrap_or(expected.len()), "{key:?}");
                assert_eq!(found.new.contains(&row), known.is_none(), "{key:?}");
                assert_eq!(table.number(&key), (number, false), "{key:?}");
                expected.extend(known.is_none().then_some(key));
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
