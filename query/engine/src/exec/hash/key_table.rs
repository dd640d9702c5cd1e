//! A hash table of rows of values, by equivalence.

use std::sync::Arc;

use hashbrown::HashTable;
use retrograph_graph::value::Value;

use super::dense_keys::Alike;
use super::key_hasher::KeyHasher;
use crate::exec::growing_vector::Column;
use crate::exec::vector::{Vector, are_shared, is_null_at};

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
    /// The values of all keys, by their places; none before the first.
    columns: Vec<Column>,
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
        let found = find_or_add(&mut self.table, hash, self.count, |number| {
            let mut places = self.columns.iter().zip(key);
            places.all(|(own, value)| are_equivalent(&own.vector().value(number as usize), value))
        });
        if found.1 {
            self.keep(1, |place, own| own.push(key[place].clone()));
        }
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

    /// The number of each row whose key it has. It gets no new keys.
    pub(crate) fn known(&self, columns: &[&Vector], rows: usize) -> Vec<Option<u32>> {
        let find = |(row, hash): (usize, u32)| {
            let is_same = |number: u32| {
                let mut places = self.columns.iter().zip(columns);
                places.all(|(own, column)| {
                    are_equivalent(&own.vector().value(number as usize), &column.value(row))
                })
            };
            let found = self.table.find(widened(hash), |(own, number)| {
                *own == hash && is_same(*number)
            });
            found.map(|(_, number)| *number)
        };
        self.hasher
            .of_rows(columns, rows)
            .into_iter()
            .enumerate()
            .map(find)
            .collect()
    }

    /// The rows whose keys it lacks.
    pub(crate) fn unknown(&self, columns: &[&Vector], rows: usize) -> Vec<u32> {
        let each = (0..).zip(self.known(columns, rows));
        each.filter_map(|(row, number)| number.is_none().then_some(row))
            .collect()
    }

    /// Each row gets the first key with its hash, which is checked column by column. The loops are short, so that the processor waits
    /// for the memory of many rows at once. What is left is new, but for a few.
    fn look_up(&mut self, columns: &[&Vector], rows: usize) -> Numbered {
        let hashes = self.hasher.of_rows(columns, rows);
        let first_with = |hash: &u32| {
            let found = self.table.find(widened(*hash), |(own, _)| own == hash);
            found.map_or(NO_KEY, |(_, number)| *number)
        };
        let mut numbers = match self.count {
            0 => {
                // It would grow several times within a small query.
                self.table.reserve(rows, |(hash, _)| widened(*hash));
                vec![NO_KEY; rows]
            }
            _ => hashes.iter().map(first_with).collect(),
        };
        let mut new = Vec::<u32>::with_capacity(rows);
        for (own, column) in self.columns.iter().zip(columns) {
            check(own.vector(), column, &mut numbers);
        }
        for (row, number) in numbers.iter_mut().enumerate() {
            if *number != NO_KEY {
                continue;
            }
            // The keys that are new in this batch are still in its rows.
            let is_same = |number: u32| {
                columns.iter().enumerate().all(|(place, column)| {
                    match number.checked_sub(self.count) {
                        Some(at) => are_alike(column, new[at as usize] as usize, row),
                        None => {
                            let key = self.columns[place].vector().value(number as usize);
                            are_equivalent(&key, &column.value(row))
                        }
                    }
                })
            };
            let (found, is_new) = find_or_add(
                &mut self.table,
                hashes[row],
                self.count + new.len() as u32,
                is_same,
            );
            *number = found;
            if is_new {
                new.push(row as u32);
            }
        }
        self.keep(new.len(), |place, own| own.extend(columns[place], &new));
        Numbered { numbers, new }
    }

    /// Keeps so many new keys, whose values `append` puts into the column of each place.
    fn keep(&mut self, count: usize, append: impl Fn(usize, &mut Column)) {
        self.columns.resize_with(self.width, Column::default);
        for (place, column) in self.columns.iter_mut().enumerate() {
            append(place, column);
            self.bytes += column.bytes_from(self.count as usize, are_shared);
        }
        self.bytes += 16 * count;
        self.count += count as u32;
    }

    /// The values of all keys by their numbers, a column for each place; none if no key was looked up.
    pub(crate) fn into_columns(self) -> Vec<Column> {
        self.columns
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
        self.columns.clear();
        self.table.clear();
        self.bytes = 0;
        self.last = Default::default();
    }
}

/// The number of a key, which is `next` if it is new; and whether it is.
#[inline]
fn find_or_add(
    table: &mut HashTable<(u32, u32)>,
    hash: u32,
    next: u32,
    is_same: impl Fn(u32) -> bool,
) -> (u32, bool) {
    let entry = table.entry(
        widened(hash),
        |(own, number)| *own == hash && is_same(*number),
        |(hash, _)| widened(*hash),
    );
    let (_, number) = *entry.or_insert((hash, next)).get();
    (number, number == next)
}

/// Takes their numbers from the rows of a column whose keys have other values at its place.
fn check(keys: &Vector, column: &Vector, numbers: &mut [u32]) {
    use Vector::{Bool, Dictionary, Float, Int, Nodes, Relationships, Temporal};
    let both = [keys, column];
    match both {
        [Int { values: own, .. }, Int { values, .. }] => check_flat(both, own, values, numbers),
        [Float { values: own, .. }, Float { values, .. }] => check_flat(both, own, values, numbers),
        [Bool { values: own, .. }, Bool { values, .. }] => check_flat(both, own, values, numbers),
        [
            Temporal {
                values: own,
                scale: of_own,
                ..
            },
            Temporal { values, scale, .. },
        ] if of_own == scale => check_flat(both, own, values, numbers),
        [Nodes { ids: own, .. }, Nodes { ids, .. }] => check_flat(both, own, ids, numbers),
        [Relationships { ids: own, .. }, Relationships { ids, .. }] => {
            check_flat(both, own, ids, numbers)
        }
        [
            Dictionary {
                codes: own,
                values: of_own,
            },
            Dictionary { codes, values },
        ] if Arc::ptr_eq(of_own, values) => check_flat(both, own, codes, numbers),
        [
            Vector::Any(own),
            Temporal {
                values,
                nulls,
                scale,
            },
        ] => check_by(both, numbers, |key, row| {
            !is_null_at(nulls, row) && scale.number(&own[key]) == Some(values[row])
        }),
        _ => check_by(both, numbers, |_, _| false),
    }
}

/// The same by what stands for the values in both.
fn check_flat<T: PartialEq>(both: [&Vector; 2], own: &[T], values: &[T], numbers: &mut [u32]) {
    let [own_nulls, nulls] = both.map(|vector| vector.nulls().unwrap_or(&None));
    check_by(both, numbers, |key, row| {
        own[key] == values[row] && is_null_at(own_nulls, key) == is_null_at(nulls, row)
    });
}

/// The same, where values need not be compared for a key and a row that `are_identical`.
fn check_by(
    [keys, column]: [&Vector; 2],
    numbers: &mut [u32],
    are_identical: impl Fn(usize, usize) -> bool,
) {
    for (row, number) in numbers.iter_mut().enumerate() {
        let key = *number as usize;
        if *number != NO_KEY
            && !are_identical(key, row)
            && !are_equivalent(&keys.value(key), &column.value(row))
        {
            *number = NO_KEY;
        }
    }
}

/// Whether two rows of a column have equivalent values.
#[inline]
pub(crate) fn are_alike(column: &Vector, one: usize, other: usize) -> bool {
    match column {
        Vector::Absent | Vector::Constant(_) => true,
        Vector::Nodes { ids, .. } => ids[one] == ids[other],
        Vector::Relationships { ids, .. } => ids[one] == ids[other],
        Vector::Int {
            values,
            nulls: None,
        } => values[one] == values[other],
        _ => are_equivalent(&column.value(one), &column.value(other)),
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
pub(crate) mod tests {
    use retrograph_graph::ids::{NodeId, RelationshipId};
    use retrograph_graph::value::NodeRef;
    use retrograph_graph::value::temporal::{Scale, Zone};

    use super::*;

    /// Columns of each kind with so many different values, of which some are equivalent to those of others.
    pub(crate) fn columns(rows: usize, count: usize) -> Vec<Vector> {
        let values = Vec::from_iter((0..rows).map(|row| (row * 7 % count) as i64 - 1));
        let nulls = Some(Vec::from_iter((0..rows).map(|row| row % 5 == 0)));
        let of = |value: fn(i64) -> Value| {
            Vector::from_values(values.iter().copied().map(value).collect())
        };
        let node = |id, view| {
            Vector::Constant(Value::Node(NodeRef {
                id: NodeId(id),
                view,
            }))
        };
        let mut all = vec![
            Vector::Absent,
            Vector::Constant(Value::Int(1)),
            node(1, 0),
            node(1, 1),
            node(2, 0),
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
            Vector::NodeRange {
                first: NodeId(1),
                view: 1,
            },
            Vector::Relationships {
                ids: values
                    .iter()
                    .map(|id| RelationshipId(id.cast_unsigned()))
                    .collect(),
                view: 0,
            },
            of(|number| Value::string(number.to_string())),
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
    fn a_row_keeps_the_key_with_its_hash_only_if_that_has_its_value() {
        const ROWS: usize = 12;
        let all = columns(ROWS, 3);
        let listed = all
            .iter()
            .map(|vector| Vector::Any((0..ROWS).map(|row| vector.get(row)).collect()));
        for keys in all.iter().cloned().chain(listed) {
            for (column, key) in all
                .iter()
                .flat_map(|column| (0..ROWS).map(move |key| (column, key)))
            {
                let mut numbers = [key as u32; ROWS];
                check(&keys, column, &mut numbers);
                let expected =
                    std::array::from_fn(|row| keys.get(key).equivalent(&column.get(row)));
                assert_eq!(
                    numbers.map(|number| number != NO_KEY),
                    expected,
                    "{key} of {keys:?}, {column:?}"
                );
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
        assert!(table.clone().into_columns()[0].take(1).is_null());
        table.clear();
        assert_eq!(table.number(&nan()), (0, true));
    }
}
