//! Groups to which matches can be added, and from which they can be taken.

use std::collections::BTreeSet;
use std::hash::{BuildHasher, Hasher};
use std::ops::Range;

use foldhash::fast::RandomState;
use hashbrown::HashTable;
use retrograph_graph::ids::NodeId;
use retrograph_graph::value::Value;

use super::Failure;
use super::chunks::Chunks;
use super::sum::Sum;
use crate::rewriting::expression::as_variable;
use crate::rewriting::grouping::{Function, Grouping};

/// About how many bytes an entry of a hash table or of a tree takes.
const ENTRY_BYTES: usize = 24;

/// The rows of a [`Grouping`]. A *contribution* has the same columns, with the argument in place of each aggregate.
pub(super) struct Groups {
    pub chunks: Chunks,
    keys: Range<usize>,
    /// The place of each row, by its keys.
    places: HashTable<usize>,
    hasher: RandomState,
    /// For each column of nodes, the places of the rows by node.
    indexes: Vec<(usize, BTreeSet<(NodeId, usize)>)>,
    /// The columns of `count(x)`.
    counts: Vec<usize>,
    /// For each column of a sum, the exact sum of each row.
    sums: Vec<(usize, Vec<Sum>)>,
}

fn hash<'v>(hasher: &RandomState, keys: impl Iterator<Item = &'v Value>) -> u64 {
    let mut state = hasher.build_hasher();
    keys.for_each(|key| key.hash_equivalent(&mut state));
    state.finish()
}

const fn integer(value: &Value) -> i64 {
    match value {
        Value::Int(number) => *number,
        _ => 0,
    }
}

impl Groups {
    pub fn new(grouping: &Grouping) -> Self {
        let keys = 1..1 + grouping.keys.len();
        let nodes = (1..).zip(&grouping.keys).filter(|(_, key)| {
            as_variable(key).is_some_and(|name| grouping.pattern.node(name).is_some())
        });
        let columns_of = |function| {
            (keys.end..)
                .zip(&grouping.aggregates)
                .filter(move |(_, it)| Function::of(it) == function)
                .map(|(column, _)| column)
        };
        Self {
            chunks: Chunks::default(),
            places: HashTable::new(),
            hasher: RandomState::default(),
            indexes: nodes.map(|(column, _)| (column, BTreeSet::new())).collect(),
            counts: columns_of(Function::Count).collect(),
            sums: columns_of(Function::Sum)
                .map(|column| (column, Vec::new()))
                .collect(),
            keys,
        }
    }

    pub fn bytes(&self) -> usize {
        self.chunks.bytes()
            + self.chunks.len()
                * (ENTRY_BYTES * (1 + self.indexes.len()) + self.sums.len() * size_of::<Sum>())
    }

    /// Takes some contributions out and adds others.
    pub fn exchange(&mut self, before: &[Vec<Value>], after: &[Vec<Value>]) -> Result<(), Failure> {
        before
            .iter()
            .try_for_each(|contribution| self.add(contribution, -1))?;
        after
            .iter()
            .try_for_each(|contribution| self.add(contribution, 1))?;
        let changed = BTreeSet::from_iter(
            before
                .iter()
                .chain(after)
                .filter_map(|contribution| self.find(contribution)),
        );
        changed.into_iter().try_for_each(|place| self.settle(place))
    }

    /// Adds a contribution, or takes it out if `sign` is -1. The columns of sums are out of date until they are settled.
    pub fn add(&mut self, contribution: &[Value], sign: i64) -> Result<(), Failure> {
        let weight = sign * integer(&contribution[0]);
        if weight == 0 {
            return Ok(());
        }
        let place = self
            .find(contribution)
            .unwrap_or_else(|| self.insert(contribution));
        if !self
            .keys
            .clone()
            .all(|column| self.chunks.get(place, column).same(&contribution[column]))
        {
            return Err(Failure::MixedKeys);
        }
        for column in self
            .counts
            .iter()
            .copied()
            .filter(|column| !contribution[*column].is_null())
            .chain([0])
        {
            self.chunks.set(
                place,
                column,
                Value::Int(integer(self.chunks.get(place, column)) + weight),
            );
        }
        for (column, sums) in &mut self.sums {
            sums[place].add(&contribution[*column], sign)?;
        }
        if integer(self.chunks.get(place, 0)) == 0 {
            self.remove(place);
        }
        Ok(())
    }

    /// Writes the sums of all rows to their columns.
    pub fn settle_all(&mut self) -> Result<(), Failure> {
        (0..self.chunks.len()).try_for_each(|place| self.settle(place))
    }

    fn settle(&mut self, place: usize) -> Result<(), Failure> {
        for (column, sums) in &self.sums {
            self.chunks.set(place, *column, sums[place].value()?);
        }
        Ok(())
    }

    /// The places of the rows that have one of some nodes in a column of nodes, unless they are more than `rows_max`.
    pub fn places_of(
        &self,
        column: usize,
        nodes: &BTreeSet<NodeId>,
        rows_max: usize,
    ) -> Option<Vec<usize>> {
        let indexes = self.indexes.iter().filter(|(own, _)| *own == column);
        let entries = indexes.flat_map(|(_, index)| {
            nodes
                .iter()
                .flat_map(|node| index.range((*node, 0)..=(*node, usize::MAX)))
        });
        Some(Vec::from_iter(
            entries.map(|(_, place)| *place).take(rows_max + 1),
        ))
        .filter(|places| places.len() <= rows_max)
    }

    /// Rows without matches that hold what rounding took from the sums of some rows, or of all. With them, the sum of several
    /// groups is the sum of their matches to the last bit. `None` if a sum of floats overflows.
    pub fn remainders(&self, places: Option<&[usize]>) -> Option<Chunks> {
        let mut rows = Chunks::default();
        for (column, sums) in &self.sums {
            for at in 0..places.map_or(sums.len(), <[usize]>::len) {
                let place = places.map_or(at, |places| places[at]);
                for remainder in sums[place].remainders()? {
                    let mut row = self.empty_row(&self.chunks.row(place));
                    row[*column] = Value::Float(remainder);
                    rows.push(row);
                }
            }
        }
        Some(rows)
    }

    /// A row without matches that has the keys of another.
    fn empty_row(&self, of: &[Value]) -> Vec<Value> {
        let mut row = of.to_vec();
        self.counts
            .iter()
            .chain(&[0])
            .for_each(|column| row[*column] = Value::Int(0));
        self.sums
            .iter()
            .for_each(|(column, _)| row[*column] = Value::Null);
        row
    }

    fn find(&self, contribution: &[Value]) -> Option<usize> {
        let is_it = |place: &usize| {
            self.keys.clone().all(|column| {
                self.chunks
                    .get(*place, column)
                    .equivalent(&contribution[column])
            })
        };
        self.places
            .find(
                hash(&self.hasher, contribution[self.keys.clone()].iter()),
                is_it,
            )
            .copied()
    }

    fn insert(&mut self, contribution: &[Value]) -> usize {
        let place = self.chunks.len();
        self.chunks.push(self.empty_row(contribution));
        self.sums
            .iter_mut()
            .for_each(|(_, sums)| sums.push(Sum::default()));
        self.index(place, true);
        place
    }

    fn remove(&mut self, place: usize) {
        let last = self.chunks.len() - 1;
        self.index(place, false);
        if place < last {
            self.index(last, false);
        }
        self.chunks.swap_remove(place);
        for (_, sums) in &mut self.sums {
            sums.swap_remove(place);
        }
        if place < last {
            self.index(place, true);
        }
    }

    /// Enters the row at a place in all indexes, or takes it out of them.
    fn index(&mut self, place: usize, enters: bool) {
        let hash_of = |place: &usize| {
            hash(
                &self.hasher,
                self.keys
                    .clone()
                    .map(|column| self.chunks.get(*place, column)),
            )
        };
        if enters {
            self.places.insert_unique(hash_of(&place), place, hash_of);
        } else if let Ok(entry) = self.places.find_entry(hash_of(&place), |own| *own == place) {
            entry.remove();
        }
        for (column, index) in &mut self.indexes {
            if let Value::Node(node) = self.chunks.get(place, *column) {
                match enters {
                    true => index.insert((node.id, place)),
                    false => index.remove(&(node.id, place)),
                };
            }
        }
    }
}
