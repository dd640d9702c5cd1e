//! Which rows of a MERGE can be done together.
//!
//! A pattern with at most one new node and one relationship is told apart by its bound ends if it has two, else by its properties
//! as well. Rows that differ in these cannot find each other's elements, unless an update changes what is looked for. A row that asks
//! for the very same as an earlier one finds what that has found or made. Any other row begins a run.

use std::borrow::Cow;
use std::ops::Range;
use std::sync::Arc;

use retrograph_graph::value::Value;

use super::{Merge, Rows};
use crate::exec::batch::Batch;
use crate::exec::context::Context;
use crate::exec::expressions::eval;
use crate::exec::hash::key_table::{KeyTable, Numbered};
use crate::exec::vector::Vector;
use crate::plan::operator::{CreatedType, Update};
use crate::plan::purity::{all_parts, is_local};
use crate::plan::{Expression, Slot};
use crate::rules::Rule;

/// The rows of a batch, in runs.
pub(super) struct Runs {
    /// Where each begins, and the last ends.
    starts: Rows,
    /// For each row the first of its run that asks for the same.
    firsts: Rows,
}

/// What a row gives to a pattern.
#[derive(Default)]
struct Given<'p> {
    /// The ends of its relationship that are bound.
    ends: Vec<Slot>,
    properties: Vec<&'p (Arc<str>, Expression)>,
    /// The type of its relationship, if that is computed.
    type_name: Option<&'p Expression>,
}

impl Runs {
    pub(super) fn of(merge: &Merge<'_>, batch: &Batch, context: &mut Context<'_>) -> Self {
        let count = batch.rows as u32;
        let given = (count > 1 && context.rules.allows(Rule::MergeBatching))
            .then(|| Given::of(merge))
            .flatten();
        // An error is raised in the turn of its row.
        let found = (given.filter(|given| given.stays_apart(merge)))
            .and_then(|given| Some((given.columns(batch, context)?, given)));
        let Some((columns, given)) = found else {
            return Self {
                starts: (0..=count).collect(),
                firsts: (0..count).collect(),
            };
        };
        context.rules.note(Rule::MergeBatching);
        let keys = given.keys(&columns, batch.rows);
        // What is made for a time need not be found at its beginning.
        let may_repeat = context.stated.valid.is_none();
        let (mut starts, mut firsts) = (Rows::from(&[0]), Rows::with_capacity(batch.rows));
        let (mut start, mut of_keys) = (0, vec![None; keys.new.len()]);
        for (row, key) in (0..).zip(keys.numbers) {
            let of_key = &mut of_keys[key as usize];
            if let Some(first) = of_key.filter(|first| *first >= start) {
                if may_repeat && columns.iter().all(|column| repeats(column, first, row)) {
                    firsts.push(first);
                    continue;
                }
                start = row;
                starts.push(row);
            }
            *of_key = Some(row);
            firsts.push(row);
        }
        starts.push(count);
        Self { starts, firsts }
    }

    /// The rows of each.
    pub(super) fn all(&self) -> impl Iterator<Item = Range<u32>> {
        self.starts.windows(2).map(|ends| ends[0]..ends[1])
    }

    /// The first row of its run that asks for the same as one.
    pub(super) fn first_like(&self, row: u32) -> u32 {
        self.firsts[row as usize]
    }
}

/// Whether a row has a value that finds what was stored for another. The items of a list may be converted to be stored.
fn repeats(column: &Vector, first: u32, row: u32) -> bool {
    match [first, row]
        .map(|row| column.value(row as usize))
        .each_ref()
        .map(|it| &**it)
    {
        [Value::Node(first), Value::Node(node)] => (first.id, first.view) == (node.id, node.view),
        [Value::List(_), _] => false,
        [first, value] => first.equals(value) == Some(true),
    }
}

impl<'p> Given<'p> {
    /// `None` unless the pattern has at most one new node and one relationship, with the keys of their properties written out.
    fn of(merge: &Merge<'p>) -> Option<Self> {
        let (nodes, relationships) = (&merge.create.nodes, &merge.create.relationships);
        if nodes.len() > 1 || relationships.len() > 1 {
            return None;
        }
        let mut given = Self::default();
        for node in nodes {
            given.add(node.properties.as_ref())?;
        }
        for link in relationships {
            given.add(link.properties.as_ref())?;
            let is_bound = |end: &Slot| nodes.iter().all(|node| node.slot != *end);
            given
                .ends
                .extend([link.start, link.end].into_iter().filter(is_bound));
            if let CreatedType::Computed(name) = &link.created_type {
                given.type_name = Some(name);
            }
        }
        Some(given)
    }

    /// Takes the properties of an element, unless a key comes twice.
    fn add(&mut self, properties: Option<&'p Expression>) -> Option<()> {
        let entries = match properties {
            None => &[][..],
            Some(Expression::Map(entries)) => entries,
            Some(_) => return None,
        };
        let mut keys = foldhash::HashSet::default();
        self.properties.extend(entries);
        entries
            .iter()
            .all(|(key, _)| keys.insert(key))
            .then_some(())
    }

    fn values(&self) -> impl Iterator<Item = &'p Expression> {
        let values = self.properties.iter().map(|(_, value)| value);
        values.chain(self.type_name)
    }

    /// Whether no row changes what a later one looks for, and no update can see what a later row makes.
    fn stays_apart(&self, merge: &Merge<'_>) -> bool {
        let is_own = |slot: &Slot| merge.slots().any(|own| own == *slot);
        let mut updates = merge.on_match.iter().chain(merge.on_create);
        let is_harmless = |update: &Update| match update {
            Update::AddLabels(target, _) => is_own(target),
            Update::Property(Expression::Slot(target), key, value) => {
                let is_sought = self.properties.iter().any(|(other, _)| *other == key.name);
                is_own(target) && !is_sought && all_parts(value, &is_local)
            }
            _ => false,
        };
        let is_unchanged = |part: &Expression| merge.leaves_unchanged(part);
        updates.all(is_harmless) && self.values().all(|value| all_parts(value, &is_unchanged))
    }

    /// The ends, the properties and the type of each row, unless they cannot be computed.
    fn columns<'b>(
        &self,
        batch: &'b Batch,
        context: &mut Context<'_>,
    ) -> Option<Vec<Cow<'b, Vector>>> {
        let ends = self
            .ends
            .iter()
            .map(|end| Some(Cow::Borrowed(batch.column(*end))));
        let values = self.values().map(|value| eval(value, batch, context).ok());
        ends.chain(values).collect()
    }

    /// Numbers the rows by those of their [columns](Self::columns) that tell patterns apart.
    fn keys(&self, columns: &[Cow<'_, Vector>], rows: usize) -> Numbered {
        if self.ends.len() < 2 {
            let telling = &columns[..self.ends.len() + self.properties.len()];
            let telling = Vec::from_iter(telling.iter().map(Cow::as_ref));
            return KeyTable::new(telling.len()).numbers(&telling, rows);
        }
        // A relationship may be looked for in both directions.
        let pairs = (0..rows).map(|row| {
            let [one, other] = [0, 1].map(|end| match columns[end].node_at(row) {
                Ok(Some(node)) => node.id.0.cast_signed(),
                _ => -1,
            });
            (one.min(other), one.max(other))
        });
        let (lesser, greater) = pairs.unzip();
        KeyTable::new(2).numbers(&[&Vector::ints(lesser), &Vector::ints(greater)], rows)
    }
}
