//! A vector that grows: the keys of groups, and what is collected or found for them.

use retrograph_graph::NULL_CODE;
use retrograph_graph::ids::{NodeId, RelationshipId};
use retrograph_graph::value::Value;

use super::batch::BATCH_ROWS_MAX;
use super::vector::{NULL_ID, Nulls, Vector, value_bytes};

/// See the module. It is flat, has codes, or is one node, for as long as all that comes allows it.
#[derive(Clone, Debug, Default)]
pub(super) struct Column {
    vector: Vector,
    rows: usize,
}

#[inline(always)]
fn push_flat<T: Default>(values: &mut Vec<T>, nulls: &mut Nulls, value: Option<T>) {
    if value.is_none() || nulls.is_some() {
        nulls
            .get_or_insert_with(|| vec![false; values.len()])
            .push(value.is_none());
    }
    values.push(value.unwrap_or_default());
}

impl Column {
    pub(super) fn ints(values: Vec<i64>) -> Self {
        Self {
            rows: values.len(),
            vector: Vector::ints(values),
        }
    }

    pub(super) const fn len(&self) -> usize {
        self.rows
    }

    pub(super) const fn vector(&self) -> &Vector {
        &self.vector
    }

    pub(super) fn into_vector(self) -> Vector {
        self.vector
    }

    #[inline(always)]
    pub(super) fn push(&mut self, value: Value) {
        match (&mut self.vector, value) {
            (Vector::Int { values, nulls }, Value::Int(number)) => {
                push_flat(values, nulls, Some(number))
            }
            (Vector::Float { values, nulls }, Value::Float(number)) => {
                push_flat(values, nulls, Some(number))
            }
            (Vector::Nodes { ids, view }, Value::Node(node)) if node.view == *view => {
                ids.push(node.id)
            }
            (Vector::Any(values), value) => values.push(value),
            (_, value) => self.push_other(value),
        }
        self.rows += 1;
    }

    fn push_other(&mut self, value: Value) {
        match (&mut self.vector, value) {
            (Vector::Absent, value) => self.vector = Vector::Constant(value),
            (Vector::Constant(Value::Null), Value::Null) => {}
            (Vector::Int { values, nulls }, Value::Null) => push_flat(values, nulls, None),
            (Vector::Float { values, nulls }, Value::Null) => push_flat(values, nulls, None),
            (Vector::Bool { values, nulls }, Value::Null) => push_flat(values, nulls, None),
            (Vector::Bool { values, nulls }, Value::Bool(truth)) => {
                push_flat(values, nulls, Some(truth))
            }
            (
                Vector::Temporal {
                    values,
                    nulls,
                    scale,
                },
                value,
            ) if value.is_null() || scale.number(&value).is_some() => {
                push_flat(values, nulls, scale.position(&value));
            }
            (Vector::Dictionary { codes, .. }, Value::Null) => codes.push(NULL_CODE),
            (Vector::Nodes { ids, .. }, Value::Null) => ids.push(NodeId(NULL_ID)),
            (Vector::Relationships { ids, .. }, Value::Null) => ids.push(RelationshipId(NULL_ID)),
            (Vector::Relationships { ids, view }, Value::Relationship(of)) if of.view == *view => {
                ids.push(of.id)
            }
            (vector, value) => {
                let all = (0..self.rows).map(|row| vector.get(row)).chain([value]);
                *vector = Vector::from_values(all.collect());
            }
        }
    }

    /// Appends some rows of a vector.
    pub(super) fn extend(&mut self, from: &Vector, rows: &[u32]) {
        let is_compact =
            |vector: &Vector| vector.is_flat() || matches!(vector, Vector::Dictionary { .. });
        match &mut self.vector {
            own if rows.is_empty() || own.is_same_node(from) => {}
            Vector::Absent if is_compact(from) => self.vector = from.gather(rows),
            Vector::Absent if matches!(from, Vector::Constant(Value::Node(_))) => {
                self.vector = from.clone()
            }
            own if is_compact(own) && is_compact(from) => {
                own.append(self.rows, &from.gather(rows), rows.len())
            }
            _ => {
                return rows
                    .iter()
                    .for_each(|row| self.push(from.get(*row as usize)));
            }
        }
        self.rows += rows.len();
    }

    /// Appends all rows of another.
    pub(super) fn append(&mut self, mut other: Self) {
        if self.rows == 0 {
            *self = other;
        } else if self.vector.is_flat() && other.vector.is_flat() {
            self.vector.append(self.rows, &other.vector, other.rows);
            self.rows += other.rows;
        } else {
            (0..other.rows).for_each(|row| self.push(other.take(row)));
        }
    }

    /// The value of a row that is not read again.
    #[inline]
    pub(super) fn take(&mut self, row: usize) -> Value {
        match &mut self.vector {
            Vector::Any(values) => std::mem::take(&mut values[row]),
            vector => vector.get(row),
        }
    }

    /// The same for several rows.
    pub(super) fn take_all(&mut self, rows: &[u32]) -> Vector {
        match self.vector {
            Vector::Any(_) => {
                Vector::Any(rows.iter().map(|row| self.take(*row as usize)).collect())
            }
            _ => self.vector.gather(rows),
        }
    }

    /// The bytes of the rows from one on, as values. One that `shares` its heap with the row before does not count that.
    pub(super) fn bytes_from(
        &self,
        first: usize,
        shares: impl Fn(&Value, &Value) -> bool,
    ) -> usize {
        let (vector, mut rows) = (&self.vector, first..self.rows);
        if vector.is_flat() || matches!(vector, Vector::Constant(Value::Node(_))) {
            let known = rows
                .find(|row| !vector.is_null(*row))
                .map(|row| vector.get(row));
            return (self.rows - first) * value_bytes(&known.unwrap_or_default());
        }
        let bytes = rows.map(|row| match vector {
            Vector::Any(values) if row > 0 && shares(&values[row - 1], &values[row]) => {
                size_of::<Value>()
            }
            _ => value_bytes(&vector.value(row)),
        });
        bytes.sum()
    }
}

impl FromIterator<Value> for Column {
    fn from_iter<I: IntoIterator<Item = Value>>(values: I) -> Self {
        let mut column = Self::default();
        values.into_iter().for_each(|value| column.push(value));
        column
    }
}

/// The values of a vector of so many rows at some places, of which each comes once; null at the place behind the last.
pub(super) fn with_nulls(vector: Vector, rows: usize, places: &[u32]) -> Vector {
    let mut column = Column { vector, rows };
    column.push(Value::Null);
    column.take_all(places)
}

/// Columns of one length, as the vectors and the number of rows of batches.
pub(super) fn batches(mut columns: Vec<Column>) -> impl Iterator<Item = (Vec<Vector>, usize)> {
    let count = columns.first().map_or(0, Column::len);
    (0..count).step_by(BATCH_ROWS_MAX).map(move |first| {
        let rows = Vec::from_iter(first as u32..count.min(first + BATCH_ROWS_MAX) as u32);
        (
            columns
                .iter_mut()
                .map(|column| column.take_all(&rows))
                .collect(),
            rows.len(),
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::exec::hash::key_table::tests::columns;

    #[test]
    fn a_column_has_the_values_that_came_however_they_did() {
        const ROWS: [u32; 4] = [5, 0, 2, 3];
        let values = |vector: &Vector| ROWS.map(|row| vector.get(row as usize));
        let all = columns(6, 5);
        for (left, right) in all
            .iter()
            .flat_map(|left| all.iter().map(move |right| (left, right)))
        {
            let expected = [values(left), values(right)].concat();
            let [mut extended, mut pushed, mut appended, more] =
                [left, left, left, right].map(|from| {
                    let mut column = Column::default();
                    column.extend(from, &ROWS);
                    column
                });
            extended.extend(right, &ROWS);
            values(right)
                .into_iter()
                .for_each(|value| pushed.push(value));
            appended.append(more);
            for mut column in [
                extended,
                pushed,
                appended,
                expected.iter().cloned().collect(),
            ] {
                let found = Vec::from_iter((0..column.len()).map(|row| column.take(row)));
                assert_eq!(format!("{found:?}"), format!("{expected:?}"));
            }
        }
    }
}
