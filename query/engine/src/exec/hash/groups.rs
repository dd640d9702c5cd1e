//! The groups of an aggregation: numbers for keys, in the order in which these first appear.

use std::borrow::Borrow;
use std::slice;
use std::sync::Arc;

use hashbrown::HashMap;
use retrograph_graph::ids::NodeId;
use retrograph_graph::value::order::exact_int;
use retrograph_graph::value::temporal::Scale;
use retrograph_graph::value::{NodeRef, Value};
use smallvec::SmallVec;

use super::key_table::KeyTable;
use super::number_map::{NO_GROUP, NumberMap};
use crate::exec::growing_vector::{Column, batches};
use crate::exec::vector::{NULL_ID, Nulls, Vector, are_short_texts, is_null_at};

/// How many strings of a batch are found by address; more than these are hardly shared.
const SHARED_TEXTS_MAX: usize = 256;

/// Numbers groups.
pub(crate) struct Groups {
    /// The groups of a single key that is a node; an integer, or a float equal to one; a date.
    by_node: NumberMap<32>,
    by_int: NumberMap<4>,
    by_day: NumberMap<32>,
    /// The groups of the strings of the batch at hand by address and length.
    by_text: HashMap<(usize, usize), u32, foldhash::fast::RandomState>,
    /// The groups of the values of the dictionary seen last and then of null, [`NO_GROUP`] where not known yet.
    by_code: Vec<u32>,
    /// That dictionary.
    dictionary: Arc<[Value]>,
    /// All others. A key of several values has its number there as its group.
    keys: KeyTable,
    /// For each single key of `keys` its group.
    by_key: Vec<u32>,
    /// The single keys that are not among `keys`, in the order of their groups.
    numbered: Column,
    width: usize,
}

impl Groups {
    /// None yet, for keys of so many values.
    pub(crate) fn new(width: usize) -> Self {
        Self {
            by_node: NumberMap::default(),
            by_int: NumberMap::default(),
            by_day: NumberMap::default(),
            by_text: HashMap::default(),
            by_code: Vec::new(),
            dictionary: Arc::default(),
            keys: KeyTable::new(width),
            by_key: Vec::new(),
            numbered: Column::default(),
            width,
        }
    }

    /// How many there are; one where there are no keys.
    pub(crate) fn count(&self) -> usize {
        match self.width {
            0 => 1,
            1 => self.next() as usize,
            _ => self.keys.len() as usize,
        }
    }

    /// How many of them are found by a hash.
    pub(crate) fn hashed(&self) -> u32 {
        self.keys.len()
    }

    /// The group that a new single key gets.
    #[inline(always)]
    const fn next(&self) -> u32 {
        (self.numbered.len() + self.by_key.len()) as u32
    }

    /// Whether there can be several.
    pub(crate) const fn has_keys(&self) -> bool {
        self.width > 0
    }

    /// The bytes that they occupy.
    pub(crate) fn bytes(&self) -> usize {
        let arrays = self.by_node.bytes() + self.by_int.bytes() + self.by_day.bytes();
        self.keys.bytes() + arrays + size_of_val(&self.by_key[..]) + self.numbered.len() * 48
    }

    /// Forgets them.
    pub(crate) fn clear(&mut self) {
        if self.has_keys() && self.count() > 0 {
            *self = Self::new(self.width);
        }
    }

    /// Forgets them, and gives their keys: a column for each place, if there are any.
    pub(crate) fn take_keys(&mut self) -> Vec<Column> {
        if !self.has_keys() {
            return Vec::new();
        }
        let Self {
            keys,
            by_key,
            mut numbered,
            ..
        } = std::mem::replace(self, Self::new(self.width));
        let mut columns = keys.into_columns();
        match &mut columns[..] {
            _ if numbered.len() == 0 => {}
            [others] => {
                let (count, mut taken) = (numbered.len() + others.len(), 0);
                let keys =
                    (0..count).map(|group| match by_key.get(taken) == Some(&(group as u32)) {
                        true => {
                            taken += 1;
                            others.take(taken - 1)
                        }
                        false => numbered.take(group - taken),
                    });
                *others = keys.collect();
            }
            _ => columns.push(numbered),
        }
        columns
    }

    /// Puts all keys into one table. No group may be added afterwards.
    pub(crate) fn freeze(&mut self) {
        for (vectors, rows) in batches(self.take_keys()) {
            self.keys.numbers(&Vec::from_iter(&vectors), rows);
        }
        if self.width == 1 {
            self.by_key = (0..self.keys.len()).collect();
        }
    }

    /// After that, the group of each row that has one.
    pub(crate) fn known(&self, columns: &[&Vector], rows: usize) -> Vec<Option<u32>> {
        self.keys.known(columns, rows)
    }

    /// The group of each row, by the values of its key.
    pub(crate) fn of_rows(&mut self, vectors: &[impl Borrow<Vector>], rows: usize) -> Vec<u32> {
        let columns: SmallVec<&Vector, 4> = vectors.iter().map(Borrow::borrow).collect();
        match columns[..] {
            [column] => self.of_column(column, rows),
            _ => self.keys.numbers(&columns, rows).numbers,
        }
    }

    /// The same for a single key.
    fn of_column(&mut self, column: &Vector, rows: usize) -> Vec<u32> {
        match column {
            Vector::Dictionary { codes, values } => self.of_codes(codes, values),
            Vector::Nodes { ids, .. } if !ids.contains(&NodeId(NULL_ID)) => {
                self.of_nodes(ids.iter().map(|id| id.0), column)
            }
            Vector::Nodes { ids, view } => ids
                .iter()
                .map(|&id| match id.0 {
                    NULL_ID => self.of_other(&Value::Null),
                    _ => self.of_node(NodeRef { id, view: *view }),
                })
                .collect(),
            Vector::NodeRange { first, .. } => {
                self.of_nodes(first.0..first.0 + rows as u64, column)
            }
            Vector::Int {
                values,
                nulls: None,
            } => self.of_ints(values),
            Vector::Int { values, nulls } => self.of_flat(values, nulls, Self::of_int),
            Vector::Float { values, nulls } => self.of_flat(values, nulls, Self::of_float),
            Vector::Temporal {
                values,
                nulls,
                scale: Scale::Days,
            } => self.of_flat(values, nulls, Self::of_day),
            Vector::Temporal { .. } | Vector::Bool { .. } | Vector::Relationships { .. } => {
                self.of_others(column, rows)
            }
            Vector::Any(values) if are_short_texts(values) => self.of_others(column, rows),
            Vector::Any(values) => {
                self.by_text.clear();
                values.iter().map(|value| self.of_item(value)).collect()
            }
            _ => (0..rows)
                .map(|row| self.of_single(&column.value(row)))
                .collect(),
        }
    }

    /// The group here of each of some others, which come later.
    pub(crate) fn of_groups(&mut self, mut others: Self) -> Vec<u32> {
        if !self.has_keys() {
            return vec![0];
        }
        let mut groups = Vec::with_capacity(others.count());
        for (vectors, rows) in batches(others.take_keys()) {
            groups.extend(self.of_rows(&vectors, rows));
        }
        groups
    }

    /// The groups of a column of nodes with these ids. The new keys are copied together.
    fn of_nodes(&mut self, ids: impl Iterator<Item = u64>, column: &Vector) -> Vec<u32> {
        let (first, mut new) = (self.next(), Vec::new());
        let groups = ids.zip(0..).map(|(id, row)| {
            let next = first + new.len() as u32;
            let group = self.by_node.group(id.cast_signed(), next);
            if group == next {
                new.push(row);
            }
            group
        });
        let groups = groups.collect();
        self.numbered.extend(column, &new);
        groups
    }

    fn of_ints(&mut self, values: &[i64]) -> Vec<u32> {
        let Some(mut groups) = self.by_int.known(values, self.next()) else {
            return values.iter().map(|int| self.of_int(*int)).collect();
        };
        for (group, int) in groups.iter_mut().zip(values) {
            if *group == NO_GROUP {
                *group = self.of_int(*int);
            }
        }
        groups
    }

    fn of_flat<T: Copy>(
        &mut self,
        values: &[T],
        nulls: &Nulls,
        group: impl Fn(&mut Self, T) -> u32,
    ) -> Vec<u32> {
        let mut of_null = None;
        let groups = values
            .iter()
            .enumerate()
            .map(|(row, value)| match is_null_at(nulls, row) {
                true => *of_null.get_or_insert_with(|| self.of_other(&Value::Null)),
                false => group(self, *value),
            });
        groups.collect()
    }

    #[inline(always)]
    fn of_node(&mut self, node: NodeRef) -> u32 {
        let group = self.by_node.group(node.id.0.cast_signed(), self.next());
        self.with_key(group, || Value::Node(node))
    }

    #[inline(always)]
    fn of_int(&mut self, int: i64) -> u32 {
        let group = self.by_int.group(int, self.next());
        self.with_key(group, || Value::Int(int))
    }

    #[inline(always)]
    fn of_float(&mut self, float: f64) -> u32 {
        let Some(int) = exact_int(float) else {
            return self.of_other(&Value::Float(float));
        };
        let group = self.by_int.group(int, self.next());
        self.with_key(group, || Value::Float(float))
    }

    #[inline(always)]
    fn of_day(&mut self, day: i64) -> u32 {
        let group = self.by_day.group(day, self.next());
        self.with_key(group, || Scale::Days.value(day))
    }

    /// A group, which is given its key if it is new.
    #[inline(always)]
    fn with_key(&mut self, group: u32, key: impl FnOnce() -> Value) -> u32 {
        if group == self.next() {
            self.numbered.push(key());
        }
        group
    }

    fn of_single(&mut self, value: &Value) -> u32 {
        match value {
            Value::Node(node) => self.of_node(*node),
            Value::Int(int) => self.of_int(*int),
            Value::Date(date) => self.of_day(date.epoch_day),
            Value::Float(float) => self.of_float(*float),
            _ => self.of_other(value),
        }
    }

    /// The group of a value of the batch at hand. Strings of a column often share their memory, for
    /// pages keep each distinct one once; then the address finds the group without reading it.
    fn of_item(&mut self, value: &Value) -> u32 {
        let Value::String(text) = value else {
            return self.of_single(value);
        };
        let place = (text.as_ptr().addr(), text.len());
        if let Some(group) = self.by_text.get(&place) {
            return *group;
        }
        let group = self.of_other(value);
        if self.by_text.len() < SHARED_TEXTS_MAX {
            self.by_text.insert(place, group);
        }
        group
    }

    /// Has codes stand for the values of a dictionary. Each is looked up once, also over many batches with the same one.
    fn take_dictionary(&mut self, values: &Arc<[Value]>) {
        if self.by_code.is_empty() || !Arc::ptr_eq(values, &self.dictionary) {
            self.dictionary = Arc::clone(values);
            self.by_code.clear();
            self.by_code.resize(values.len() + 1, NO_GROUP);
        }
    }

    /// The groups of codes of a dictionary.
    fn of_codes(&mut self, codes: &[u32], values: &Arc<[Value]>) -> Vec<u32> {
        self.take_dictionary(values);
        let mut groups = Vec::with_capacity(codes.len());
        // Most are known, and are looked up without a branch; the others afterwards, in their order.
        for codes in codes.chunks(64) {
            let (first, by_code) = (groups.len(), &self.by_code[..]);
            groups.extend(
                codes
                    .iter()
                    .map(|code| by_code[values.len().min(*code as usize)]),
            );
            if groups[first..].contains(&NO_GROUP) {
                for (group, code) in groups[first..].iter_mut().zip(codes) {
                    *group = self.of_code(*code, values);
                }
            }
        }
        groups
    }

    /// The same where rows are only counted: the groups that have any, each with how many.
    pub(crate) fn count_codes(&mut self, codes: &[u32], values: &Arc<[Value]>) -> Vec<(u32, u64)> {
        self.take_dictionary(values);
        // With a power of two of places, the low bits of a code tell its place without a test. Null comes to the last.
        let mut counts = vec![0_u32; (values.len() + 1).next_power_of_two()];
        let last = counts.len() - 1;
        let places = &mut counts[..=last];
        for &code in codes {
            places[code as usize & last] += 1;
        }
        counts.swap(values.len(), last);
        counts.truncate(values.len() + 1);
        let mut counted = Vec::with_capacity(counts.len());
        for (group, count) in self.by_code.iter().zip(&mut counts) {
            if *group != NO_GROUP {
                counted.push((*group, std::mem::take(count).into()));
            }
        }
        // The others may be new, so they are looked up in the order of their rows.
        let mut left = counts.iter().filter(|count| **count > 0).count();
        let mut codes = codes.iter();
        while left > 0
            && let Some(&code) = codes.next()
        {
            let count = std::mem::take(&mut counts[values.len().min(code as usize)]);
            if count > 0 {
                counted.push((self.of_code(code, values), count.into()));
                left -= 1;
            }
        }
        counted
    }

    fn of_code(&mut self, code: u32, values: &[Value]) -> u32 {
        let code = values.len().min(code as usize);
        if self.by_code[code] == NO_GROUP {
            self.by_code[code] = self.of_single(values.get(code).unwrap_or(&Value::Null));
        }
        self.by_code[code]
    }

    fn of_other(&mut self, key: &Value) -> u32 {
        let (number, is_new) = self.keys.number(slice::from_ref(key));
        if is_new {
            self.by_key.push(self.next());
        }
        self.by_key[number as usize]
    }

    /// The same for each row of a column.
    fn of_others(&mut self, column: &Vector, rows: usize) -> Vec<u32> {
        let found = self.keys.numbers(&[column], rows);
        self.by_key.extend((self.next()..).take(found.new.len()));
        found
            .numbers
            .into_iter()
            .map(|number| self.by_key[number as usize])
            .collect()
    }
}
