//! What some steps read of the row that enters them. Rows with the same *key* get the same from these steps.
//!
//! Of a variable that is read for its properties alone, the key has these. So `MATCH (o) WHERE o.city = p.city` has one key for each city.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::hash::{Hash, Hasher};
use std::sync::{Arc, Weak};

use hashbrown::HashMap;
use retrograph_graph::ids::ElementId;
use retrograph_graph::value::temporal::{Date, DateTime, LocalDateTime};
use retrograph_graph::value::{Map, Value, ViewNumber};
use smallvec::SmallVec;

use crate::base::determinism::Repeats;
use crate::base::error::QueryError;
use crate::exec::batch::Batch;
use crate::exec::context::Context;
use crate::exec::expressions::eval;
use crate::exec::expressions::size_limit::if_possible;
use crate::exec::vector::{LONG_TEXT_BYTES, Vector, are_shared};
use crate::plan::slots::{Uses, pipeline_slots};
use crate::plan::{Expression, Operator, Pipeline, Slot, Step, determinism, visit};

/// A value that nothing tells from an equal one, as something does 1.0 from 1.
#[derive(PartialEq, Eq, Hash)]
pub(super) enum Argument {
    Null,
    Bool(bool),
    Int(i64),
    Float(u64),
    String(Arc<str>),
    Date(Date),
    LocalDateTime(LocalDateTime),
    DateTime(Arc<DateTime>),
    Element(ElementId, ViewNumber),
    /// A property of an element that is of another type, or long.
    PropertyOf(ElementId, ViewNumber),
    /// A value of any type.
    Identical(Identity),
}

/// A value that is compared without a look at its items: lists and maps are the same if they share their memory. A weak
/// reference lets the items go, and keeps another list or map from getting the address.
pub(super) enum Identity {
    List(Weak<[Value]>),
    Map(Weak<Map>),
    Other(Value),
}

impl PartialEq for Identity {
    fn eq(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::List(one), Self::List(other)) => std::ptr::eq(one.as_ptr(), other.as_ptr()),
            (Self::Map(one), Self::Map(other)) => one.ptr_eq(other),
            (Self::Other(one), Self::Other(other)) => are_shared(one, other) || one.same(other),
            _ => false,
        }
    }
}

impl Eq for Identity {}

impl Hash for Identity {
    /// A table has one such key at a time, so there is nothing to tell apart.
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

/// The key of some values by their identity, and the bytes that it keeps.
pub(super) fn identity_key<'v>(values: impl Iterator<Item = Cow<'v, Value>>) -> (Key, usize) {
    let mut bytes = 0;
    let arguments = values.map(|value| {
        let (identity, own) = match &*value {
            Value::List(items) => (
                Identity::List(Arc::downgrade(items)),
                size_of_val(&items[..]),
            ),
            Value::Map(map) => (Identity::Map(Arc::downgrade(map)), 0),
            other => (Identity::Other(other.clone()), other.heap_bytes()),
        };
        bytes += own;
        (Slot(0), Argument::Identical(identity))
    });
    let key = arguments.collect();
    (key, bytes)
}

impl Argument {
    fn of(value: Value) -> Option<Self> {
        Some(match value {
            Value::Null => Self::Null,
            Value::Bool(truth) => Self::Bool(truth),
            Value::Int(number) => Self::Int(number),
            Value::Float(number) => Self::Float(number.to_bits()),
            Value::String(text) => Self::String(text),
            Value::Date(date) => Self::Date(date),
            Value::LocalDateTime(time) => Self::LocalDateTime(time),
            Value::DateTime(time) => Self::DateTime(time),
            Value::Node(node) => Self::Element(node.id.into(), node.view),
            Value::Relationship(link) => Self::Element(link.id.into(), link.view),
            _ => return None,
        })
    }

    fn of_property(value: Value, owner: impl FnOnce() -> Value) -> Option<Self> {
        let is_long = matches!(&value, Value::String(text) if text.len() >= LONG_TEXT_BYTES);
        let of_owner = || match Self::of(owner())? {
            Self::Element(id, view) => Some(Self::PropertyOf(id, view)),
            _ => None,
        };
        Self::of(value).filter(|_| !is_long).or_else(of_owner)
    }
}

pub(super) type Key = SmallVec<(Slot, Argument), 1>;

/// Its hashes also tell [which keys were seen](super::rows), which takes last bits that are well mixed.
pub(super) type ByKey<T> = HashMap<Key, T, foldhash::quality::RandomState>;

/// About what a key takes in a table.
pub(super) fn key_bytes(key: &Key) -> usize {
    let each = key.iter().map(|(_, argument)| match argument {
        Argument::String(text) => size_of::<Key>() + text.len(),
        _ => size_of::<Key>(),
    });
    2 * size_of::<Key>() + each.sum::<usize>()
}

/// What makes the key of a row. The default gives all rows the same key.
#[derive(Default)]
pub(super) struct Arguments {
    /// The variables that are read whole. Those that the steps fill themselves are among them, and in no row that enters.
    whole: Vec<Slot>,
    /// The properties of the others.
    properties: Vec<(Slot, Expression)>,
}

impl Arguments {
    /// Those of some steps, and of values that are computed behind them. None if they write, call a procedure or draw random numbers.
    pub(super) fn of<'p>(
        steps: impl IntoIterator<Item = &'p Step>,
        values: impl IntoIterator<Item = &'p Expression>,
    ) -> Option<Self> {
        let mut steps = Vec::from_iter(steps.into_iter().cloned());
        let operator = Operator::Filter(Expression::List(values.into_iter().cloned().collect()));
        steps.push(Step {
            operator,
            ..*steps.last()?
        });
        let mut pipeline = Pipeline { steps };
        if determinism::of(&mut pipeline) == Repeats::Never {
            return None;
        }
        let (mut uses, mut properties) = (Uses::default(), BTreeMap::new());
        uses.pipeline(&pipeline);
        visit::all_expressions(&mut pipeline, &mut |part| {
            if let Expression::Property(of, key) = part
                && let Expression::Slot(slot) = **of
                && !uses.fills.contains(&slot)
            {
                let place = (slot, Arc::clone(&key.name));
                properties.insert(
                    place,
                    std::mem::replace(part, Expression::Literal(Value::Null)),
                );
            }
        });
        let whole = pipeline_slots(&pipeline);
        let properties = properties.into_iter().map(|((slot, _), it)| (slot, it));
        Some(Self {
            properties: Vec::from_iter(properties.filter(|(slot, _)| !whole.contains(slot))),
            whole: Vec::from_iter(whole),
        })
    }

    /// The keys of the rows of a batch, unless a property cannot be read.
    pub(super) fn keys<'b>(
        &self,
        batch: &'b Batch,
        context: &mut Context<'_>,
    ) -> Result<Option<Keys<'b>>, QueryError> {
        let whole = batch.columns(&self.whole);
        let mut columns = Vec::from_iter(whole.map(|(slot, values)| (*slot, values, None)));
        for (slot, property) in &self.properties {
            let Some(values) = if_possible(eval(property, batch, context))? else {
                return Ok(None);
            };
            columns.push((*slot, batch.column(*slot), Some(values.into_owned())));
        }
        Ok(Some(Keys(columns)))
    }
}

/// The variables of a batch with their values, and with those of a property if that is the argument.
pub(super) struct Keys<'b>(Vec<(Slot, &'b Vector, Option<Vector>)>);

impl Keys<'_> {
    /// None if the row has a list, a map or another value that is no [`Argument`].
    pub(super) fn of(&self, row: usize) -> Option<Key> {
        let mut key = Key::new();
        for (slot, variable, property) in &self.0 {
            let argument = match property {
                Some(property) => Argument::of_property(property.get(row), || variable.get(row)),
                None => Argument::of(variable.get(row)),
            };
            key.push((*slot, argument?));
        }
        Some(key)
    }
}
