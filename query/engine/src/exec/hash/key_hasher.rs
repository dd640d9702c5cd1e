//! Hashes of keys, by which equivalent values are the same whether they come singly or in a flat column.

use std::hash::{BuildHasher, Hash, Hasher};
use std::iter::{repeat, repeat_n};

use retrograph_graph::value::Value;
use retrograph_graph::value::order::exact_int;
use retrograph_graph::value::temporal::{LocalDateTime, Scale};

use crate::exec::vector::{NULL_ID, Nulls, Vector, are_shared};

/// Tell values from the integers with their bits. Null is hashed as a column of nodes has it.
const NODE: u8 = 1;
const BOOLEAN: u8 = 2;
const DATE: u8 = 3;
const RELATIONSHIP: u8 = 4;

/// See the module.
#[derive(Clone, Debug, Default)]
pub(crate) struct KeyHasher(foldhash::quality::RandomState);

impl KeyHasher {
    /// The hash of one key.
    pub(crate) fn of_key(&self, key: &[Value]) -> u32 {
        key.iter()
            .fold(0, |before, value| joined(before, self.value(value)))
    }

    /// That of each row of some columns.
    pub(crate) fn of_rows(&self, columns: &[&Vector], rows: usize) -> Vec<u32> {
        let mut hashes = vec![0; rows];
        for column in columns {
            self.add_column(&mut hashes, column);
        }
        hashes
    }

    fn add_column(&self, hashes: &mut [u32], column: &Vector) {
        let rows = hashes.len();
        match column {
            Vector::Temporal {
                values,
                nulls,
                scale: Scale::Days,
            } => self.add(
                hashes,
                nulls,
                values.iter().map(|day| self.plain((*day, DATE))),
            ),
            Vector::Int { values, nulls } => {
                self.add(
                    hashes,
                    nulls,
                    values.iter().map(|number| self.plain(*number)),
                );
            }
            Vector::Temporal {
                values,
                nulls,
                scale,
            } => {
                let time = |number: &i64| {
                    self.time(number.div_euclid(1_000_000_000), scale.local(*number))
                };
                self.add(hashes, nulls, values.iter().map(time));
            }
            Vector::Float { values, nulls } => self.add(
                hashes,
                nulls,
                values.iter().map(|number| self.float(*number)),
            ),
            Vector::Bool { values, nulls } => self.add(
                hashes,
                nulls,
                values
                    .iter()
                    .map(|truth| self.plain((u64::from(*truth), BOOLEAN))),
            ),
            Vector::Nodes { ids, .. } => {
                self.add(hashes, &None, ids.iter().map(|id| self.plain((id.0, NODE))))
            }
            Vector::Relationships { ids, .. } => {
                let kind = |id| if id == NULL_ID { NODE } else { RELATIONSHIP };
                self.add(
                    hashes,
                    &None,
                    ids.iter().map(|id| self.plain((id.0, kind(id.0)))),
                );
            }
            Vector::Dictionary { codes, values } if values.len() < rows => {
                let known = Vec::from_iter(
                    values
                        .iter()
                        .chain([&Value::Null])
                        .map(|value| self.value(value)),
                );
                self.add(
                    hashes,
                    &None,
                    codes
                        .iter()
                        .map(|code| known[values.len().min(*code as usize)]),
                );
            }
            Vector::Constant(value) => self.add(hashes, &None, repeat(self.value(value))),
            Vector::Any(values) => {
                let runs = values.chunk_by(are_shared);
                self.add(
                    hashes,
                    &None,
                    runs.flat_map(|run| repeat_n(self.value(&run[0]), run.len())),
                );
            }
            _ => self.add(
                hashes,
                &None,
                (0..rows).map(|row| self.value(&column.value(row))),
            ),
        }
    }

    fn add(&self, hashes: &mut [u32], nulls: &Nulls, next: impl Iterator<Item = u32>) {
        let (rows, of_null) = (hashes.iter_mut().zip(next), self.value(&Value::Null));
        match nulls {
            None => rows.for_each(|(hash, next)| *hash = joined(*hash, next)),
            Some(nulls) => rows.zip(nulls).for_each(|((hash, next), is_null)| {
                *hash = joined(*hash, if *is_null { of_null } else { next });
            }),
        }
    }

    #[inline]
    fn value(&self, value: &Value) -> u32 {
        match value {
            Value::Null => self.plain((NULL_ID, NODE)),
            Value::Bool(truth) => self.plain((u64::from(*truth), BOOLEAN)),
            Value::Int(number) => self.plain(*number),
            Value::Float(number) => self.float(*number),
            Value::Node(node) => self.plain((node.id.0, NODE)),
            Value::Relationship(of) => self.plain((of.id.0, RELATIONSHIP)),
            Value::Date(date) => self.plain((date.epoch_day, DATE)),
            Value::LocalDateTime(time) => self.time(time.epoch_second, *time),
            Value::DateTime(time) => self.time(time.epoch_second, time.local()),
            other => {
                let mut state = self.0.build_hasher();
                other.hash_equivalent(&mut state);
                state.finish() as u32
            }
        }
    }

    #[inline]
    fn float(&self, number: f64) -> u32 {
        match exact_int(number) {
            Some(whole) => self.plain(whole),
            None if number.is_nan() => self.plain(f64::NAN.to_bits()),
            None => self.plain(number.to_bits()),
        }
    }

    /// Of a second since 1970, and what the clock shows within it.
    #[inline]
    fn time(&self, second: i64, local: LocalDateTime) -> u32 {
        self.plain((second, local.epoch_second as u32, local.nanosecond))
    }

    #[inline]
    fn plain(&self, value: impl Hash) -> u32 {
        self.0.hash_one(value) as u32
    }
}

/// The hash of some values and one more.
const fn joined(before: u32, next: u32) -> u32 {
    (before.rotate_left(13) ^ next).wrapping_mul(0x9e37_79b1)
}

#[cfg(test)]
mod tests {
    use retrograph_graph::ids::NodeId;
    use retrograph_graph::value::NodeRef;

    use super::*;

    #[test]
    fn values_of_different_types_with_the_same_bits_hash_apart() {
        let node = Value::Node(NodeRef {
            id: NodeId(1),
            view: 0,
        });
        let values = [
            Value::Null,
            Value::Int(-1),
            Value::Int(1),
            Value::Bool(true),
            Scale::Days.value(1),
            node,
        ];
        let hasher = KeyHasher::default();
        let hashes =
            std::collections::BTreeSet::from_iter(values.iter().map(|value| hasher.value(value)));
        assert_eq!(hashes.len(), values.len());
    }
}
