//! Which rows of a MERGE can be done together.
//!
//! A pattern of one node is told apart by its properties, and one of one relationship by its ends. Rows that differ in these
//! cannot find each other's elements, unless an update changes what is looked for. Any other row is a run by itself.

use std::borrow::Cow;
use std::ops::Range;
use std::sync::Arc;

use retrograph_graph::value::Value;

use super::Merge;
use crate::exec::batch::Batch;
use crate::exec::context::Context;
use crate::exec::expression::eval;
use crate::exec::key_table::KeyTable;
use crate::exec::vector::Vector;
use crate::plan::operator::{CreatedType, Update};
use crate::plan::purity::{all_parts, is_local};
use crate::plan::{Expression, Operator, Slot};

/// The one element of a pattern.
struct Element<'p> {
    slot: Slot,
    properties: &'p [(Arc<str>, Expression)],
    /// Of a relationship.
    ends: Option<[Slot; 2]>,
}

/// The rows of a batch, in runs.
pub(super) fn of(merge: &Merge<'_>, batch: &Batch, context: &mut Context<'_>) -> Vec<Range<u32>> {
    let rows = 0..batch.rows as u32;
    let element = (batch.rows > 1).then(|| Element::of(merge)).flatten();
    let element = element.filter(|element| is_sought(merge) && element.stays_apart(merge));
    // An error is raised in the turn of its row.
    let found = element.and_then(|element| Some((element.identity(batch, context)?, element.ends)));
    let Some((identity, ends)) = found else {
        return rows.map(|row| row..row + 1).collect();
    };
    let (mut runs, mut seen) = (Vec::<Range<u32>>::new(), KeyTable::new(identity.len()));
    let mut key = Vec::new();
    for row in rows {
        key.clear();
        key.extend(identity.iter().map(|column| column.get(row as usize)));
        // A relationship may be looked for in both directions.
        if ends.is_some() {
            key.sort_by_key(|end| match end {
                Value::Node(node) => Some(node.id),
                _ => None,
            });
        }
        match (seen.number(&key).1, runs.last_mut()) {
            (true, Some(run)) => run.end += 1,
            _ => {
                seen.clear();
                seen.number(&key);
                runs.push(row..row + 1);
            }
        }
    }
    runs
}

/// Whether the pattern is found by an index or from a node. A scan is quicker for one row at a time.
fn is_sought(merge: &Merge<'_>) -> bool {
    merge.find.steps.iter().all(|step| {
        matches!(
            step.operator,
            Operator::Argument
                | Operator::SeekNodes { .. }
                | Operator::SeekRows(_)
                | Operator::Expand { .. }
                | Operator::Filter(_)
        )
    })
}

impl<'p> Element<'p> {
    /// `None` unless the pattern has one element that is not bound, with its type and the keys of its properties written out.
    fn of(merge: &Merge<'p>) -> Option<Self> {
        let (slot, properties, ends) =
            match (&merge.create.nodes[..], &merge.create.relationships[..]) {
                ([node], []) => (node.slot, &node.properties, None),
                ([], [link]) if matches!(link.created_type, CreatedType::Named(_)) => {
                    (link.slot, &link.properties, Some([link.start, link.end]))
                }
                _ => return None,
            };
        let properties = match properties {
            None => &[][..],
            Some(Expression::Map(entries)) => entries,
            Some(_) => return None,
        };
        Some(Self {
            slot,
            properties,
            ends,
        })
    }

    /// Whether no row changes what a later one looks for, and no update can see what a later row makes.
    fn stays_apart(&self, merge: &Merge<'_>) -> bool {
        let mut updates = merge.on_match.iter().chain(merge.on_create);
        let is_harmless = |update: &Update| match update {
            Update::AddLabels(target, _) => *target == self.slot,
            Update::Property(Expression::Slot(target), key, value) => {
                let is_sought = self.properties.iter().any(|(other, _)| *other == key.name);
                *target == self.slot && !is_sought && all_parts(value, &is_local)
            }
            _ => false,
        };
        // An element that was found may be one that a row reads its values from.
        let is_unchanged = |part: &Expression| match part {
            Expression::Literal(_) | Expression::Parameter(_) | Expression::Slot(_) => true,
            Expression::Property(_, read) => !merge.on_match.iter().any(
                |update| matches!(update, Update::Property(_, key, _) if key.name == read.name),
            ),
            Expression::Call(function, _) if !function.is_deterministic => false,
            _ => merge.on_match.is_empty() && is_local(part),
        };
        let mut values = self.properties.iter().map(|(_, value)| value);
        updates.all(is_harmless) && values.all(|value| all_parts(value, &is_unchanged))
    }

    /// What tells the element of a row from that of another, unless it cannot be computed.
    fn identity<'b>(
        &self,
        batch: &'b Batch,
        context: &mut Context<'_>,
    ) -> Option<Vec<Cow<'b, Vector>>> {
        if let Some(ends) = self.ends {
            return Some(ends.map(|end| Cow::Borrowed(batch.column(end))).into());
        }
        // As in a map, the last value of a key counts.
        let counted = self.properties.iter().enumerate().filter(|(at, (key, _))| {
            let mut later = self.properties[at + 1..].iter();
            later.all(|(other, _)| other != key)
        });
        counted
            .map(|(_, (_, value))| eval(value, batch, context).ok())
            .collect()
    }
}
