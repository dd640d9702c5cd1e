//! Elements as they were, and what became of them.
//!
//! A state is a map and not the element itself: an answer may tell of more versions than a statement can read
//! elements in, and clients take two nodes with the same id for one.

use std::sync::Arc;

use retrograph_graph::ids::{ElementId, KeyId, SystemTime};
use retrograph_graph::value::{Map, Value};
use retrograph_graph::{GraphRead, Period};

use crate::base::error::{QueryError, RuntimeError};
use crate::base::output::{element_id, element_of};
use crate::functions::temporal::instant_utc;
use crate::functions::{list, text};

/// What an element was: `labels` and `properties` of a node; `type`, `start`, `end` and `properties` of a
/// relationship; and `times` of either, if it was stated when it holds. Null if a view does not have it.
pub(super) fn state(read: &GraphRead, element: ElementId) -> Result<Value, QueryError> {
    state_with(true, read, element)
}

/// The same, without `times` unless it `has_times`: they take time by all that was ever stated of the element.
pub(super) fn state_with(
    has_times: bool,
    read: &GraphRead,
    element: ElementId,
) -> Result<Value, QueryError> {
    let catalog = read.catalog();
    let properties = |properties| named_properties(read, properties);
    let mut state = match element {
        ElementId::Node(id) => {
            let Some(node) = read.node(id)? else {
                return Ok(Value::Null);
            };
            let labels = node.labels().into_iter();
            let mut labels: Vec<_> = labels.filter_map(|id| catalog.label_name(id)).collect();
            labels.sort();
            let labels = list(labels.into_iter().map(Value::String));
            vec![("labels", labels), properties(node.properties()?)]
        }
        ElementId::Relationship(id) => {
            let Some(relationship) = read.relationship(id)? else {
                return Ok(Value::Null);
            };
            let name = catalog.type_name(relationship.type_id());
            let end = |node| text(element_id(ElementId::Node(node)));
            vec![
                ("type", name.map_or(Value::Null, Value::String)),
                ("start", end(relationship.start())),
                ("end", end(relationship.end())),
                properties(relationship.properties()?),
            ]
        }
    };
    if has_times && read.has_stated_times(element)? {
        state.push(("times", times(read, element)?));
    }
    Ok(Value::map(state))
}

fn named_properties(read: &GraphRead, properties: Vec<(KeyId, Value)>) -> (&'static str, Value) {
    let (catalog, named) = (read.catalog(), properties.into_iter());
    let named = named.filter_map(|(key, value)| Some((catalog.key_name(key)?, value)));
    ("properties", Value::Map(Arc::new(named.collect::<Map>())))
}

/// When an element holds, and with which properties.
pub(super) fn times(read: &GraphRead, element: ElementId) -> Result<Value, QueryError> {
    let holdings = read.holdings(element, Period::ALWAYS)?.into_iter();
    Ok(list(holdings.map(|holding| {
        let bound = |time: Option<SystemTime>| time.map_or(Value::Null, |time| instant_utc(time.0));
        let from = Some(holding.period.from).filter(|from| *from != Period::ALWAYS.from);
        Value::map([
            ("from", bound(from)),
            ("to", bound(holding.period.to)),
            named_properties(read, holding.properties),
        ])
    })))
}

/// A state with its `times`. One that was written without a period has none of its own, though earlier versions may state some.
pub(super) fn with_times(
    state: Value,
    read: &GraphRead,
    element: ElementId,
) -> Result<Value, QueryError> {
    let Value::Map(mut entries) = state else {
        return Ok(state);
    };
    if !entries.contains_key("times") {
        Arc::make_mut(&mut entries).insert("times".into(), times(read, element)?);
    }
    Ok(Value::Map(entries))
}

/// The whole state if that `is_asked`; else only whether it was there, as true or null.
pub(super) fn state_if(
    is_asked: bool,
    read: &GraphRead,
    element: ElementId,
) -> Result<Value, QueryError> {
    let is_there = match element {
        _ if is_asked => return state(read, element),
        ElementId::Node(id) => read.node(id)?.is_some(),
        ElementId::Relationship(id) => read.relationship(id)?.is_some(),
    };
    Ok(if is_there {
        Value::Bool(true)
    } else {
        Value::Null
    })
}

/// An entry of a state; null if there is none.
pub(super) fn entry(state: &Value, name: &str) -> Value {
    match state {
        Value::Map(entries) => entries.get(name).cloned().unwrap_or_default(),
        _ => Value::Null,
    }
}

/// What became of an element between two states.
pub(super) const fn change(before: &Value, after: &Value) -> &'static str {
    match (before, after) {
        (Value::Null, _) => "created",
        (_, Value::Null) => "deleted",
        _ => "changed",
    }
}

/// The kind of an element.
pub(super) const fn kind(element: ElementId) -> &'static str {
    match element {
        ElementId::Node(_) => "node",
        ElementId::Relationship(_) => "relationship",
    }
}

/// The element that an argument of a procedure is, or has the id of; none for null.
///
/// # Errors
/// It is none.
pub(super) fn named(procedure: &str, argument: &Value) -> Result<Option<ElementId>, QueryError> {
    Ok(Some(match argument {
        Value::Null => return Ok(None),
        Value::Node(node) => node.id.into(),
        Value::Relationship(relationship) => relationship.id.into(),
        Value::String(id) => with_id(id)?,
        _ => {
            let wanted = format!("{procedure} takes a node, a relationship or an element id");
            return Err(RuntimeError::argument(wanted).into());
        }
    }))
}

/// The element of an element id.
///
/// # Errors
/// The text is none.
pub(super) fn with_id(id: &str) -> Result<ElementId, QueryError> {
    element_of(id).ok_or_else(|| {
        RuntimeError::argument(format!("`{id}` is no element id; elementId(x) tells it")).into()
    })
}
