//! Expressions over nodes, relationships and paths.
//!
//! Properties of a flat vector of elements are fetched as one column. In a statement that has
//! deleted something, access to what it deleted fails instead of giving null.

use std::sync::Arc;

use retrograph_graph::ids::{ElementId, NodeId, RelationshipId};
use retrograph_graph::value::{Map, NodeRef, Path, RelationshipRef, Value};
use retrograph_graph::{Bitmap, Column, GraphError};

use super::dictionary_lists::{ROWS_PER_VALUE_MIN, rows_by_code};
use super::{element_calls, map_rows, per_row};
use crate::base::error::{QueryError, RuntimeError};
use crate::exec::batch::Batch;
use crate::exec::context::{Context, deleted_access};
use crate::exec::growing_vector::with_nulls;
use crate::exec::vector::{NULL_ID, Nulls, Vector, are_short_texts};
use crate::functions::property;
use crate::plan::Expression;
use crate::plan::expression::{KeyToken, LabelToken, PathPart};

/// A map with more entries is searched by the order of its keys.
const SMALL_MAP_MAX: usize = 11;

fn nulls_of(bitmap: Option<Bitmap>, rows: usize) -> Nulls {
    bitmap.map(|bitmap| (0..rows).map(|row| bitmap.contains(row)).collect())
}

impl From<Column> for Vector {
    fn from(column: Column) -> Self {
        match column {
            Column::Int { values, nulls } => {
                let nulls = nulls_of(nulls, values.len());
                Self::Int { values, nulls }
            }
            Column::Float { values, nulls } => {
                let nulls = nulls_of(nulls, values.len());
                Self::Float { values, nulls }
            }
            Column::Bool { values, nulls } => {
                let nulls = nulls_of(nulls, values.len());
                Self::Bool { values, nulls }
            }
            Column::Temporal {
                values,
                nulls,
                scale,
            } => {
                let nulls = nulls_of(nulls, values.len());
                Self::Temporal {
                    values,
                    nulls,
                    scale,
                }
            }
            Column::Dictionary { codes, values } => Self::Dictionary { codes, values },
            Column::Any(values) => Self::Any(values),
        }
    }
}

/// Fails if the vector holds an element that the statement deleted.
pub(crate) fn check_vector(
    of: &Vector,
    rows: usize,
    context: &Context<'_>,
) -> Result<(), QueryError> {
    if context.deleted.is_none() {
        return Ok(());
    }
    let rows = if matches!(of, Vector::Constant(_)) {
        1
    } else {
        rows
    };
    (0..rows).try_for_each(|row| check_value(&of.get(row), context))
}

fn check_value(value: &Value, context: &Context<'_>) -> Result<(), QueryError> {
    match value {
        Value::Node(node) => context.check_access(node.id.into(), node.view),
        Value::Relationship(of) => context.check_access(of.id.into(), of.view),
        _ => Ok(()),
    }
}

/// `of.key`.
pub(crate) fn property(
    of: &Vector,
    key: &KeyToken,
    rows: usize,
    context: &Context<'_>,
) -> Result<Vector, QueryError> {
    check_vector(of, rows, context)?;
    if let Vector::Temporal {
        values,
        nulls,
        scale,
    } = of
        && let Some(values) = scale.components(&key.name, values)
    {
        return Ok(Vector::Int {
            values,
            nulls: nulls.clone(),
        });
    }
    match of {
        Vector::Absent => Ok(Vector::Constant(Value::Null)),
        Vector::Constant(value) => Ok(Vector::Constant(property_of(value, key, context)?)),
        Vector::Nodes { ids, view } => {
            let Some(key) = context.key_in(*view, key) else {
                return Ok(Vector::Constant(Value::Null));
            };
            let read = context.read_in(*view);
            of_known(ids, NodeId(NULL_ID), |ids, out| {
                read.node_properties(ids, key, out)
            })
        }
        Vector::NodeRange { first, view } => {
            let Some(key) = context.key_in(*view, key) else {
                return Ok(Vector::Constant(Value::Null));
            };
            let mut column = Column::default();
            let ids = first.0..first.0 + rows as u64;
            context
                .read_in(*view)
                .node_properties_in(ids, key, &mut column)?;
            Ok(column.into())
        }
        Vector::Relationships { ids, view } => {
            let Some(key) = context.key_in(*view, key) else {
                return Ok(Vector::Constant(Value::Null));
            };
            let read = context.read_in(*view);
            of_known(ids, RelationshipId(NULL_ID), |ids, out| {
                read.relationship_properties(ids, key, out)
            })
        }
        Vector::Any(values) if rows > 1 && values.iter().all(|it| matches!(it, Value::Map(_))) => {
            Ok(entries(&values[..rows], &key.name))
        }
        Vector::Any(values) => per_row(rows, |row| property_of(&values[row], key, context)),
        of => per_row(rows, |row| property_of(&of.get(row), key, context)),
    }
}

/// `of[names]` as a column for each name; none unless these are elements, and few strings.
pub(super) fn named_property(
    of: &Vector,
    names: &Vector,
    rows: usize,
    context: &Context<'_>,
) -> Result<Option<Vector>, QueryError> {
    if !of.has_elements() {
        return Ok(None);
    }
    let column = |of: &Vector, name: &Arc<str>, rows| {
        let name = Arc::clone(name);
        property(of, &KeyToken { name, id: None }, rows, context)
    };
    match names {
        Vector::Constant(Value::String(name)) => column(of, name, rows).map(Some),
        Vector::Dictionary { codes, values }
            if values.len() <= rows / ROWS_PER_VALUE_MIN && are_short_texts(values) =>
        {
            check_vector(of, rows, context)?;
            let mut found = vec![Value::Null; rows];
            for (name, rows) in values.iter().zip(rows_by_code(codes, values.len())) {
                if let (Value::String(name), false) = (name, rows.is_empty()) {
                    let values = column(&of.gather(&rows), name, rows.len())?;
                    for (at, row) in rows.into_iter().enumerate() {
                        found[row as usize] = values.get(at);
                    }
                }
            }
            Ok(Some(Vector::from_values(found)))
        }
        _ => Ok(None),
    }
}

/// The column that is read of some ids. The store is not asked about those that stand for null: it has no page for them.
fn of_known<T: Copy + Eq>(
    ids: &[T],
    null: T,
    read: impl FnOnce(&[T], &mut Column) -> Result<(), GraphError>,
) -> Result<Vector, QueryError> {
    let mut column = Column::default();
    // Looking at all is quicker than stopping early.
    let count = ids.iter().filter(|id| **id != null).count();
    if count == ids.len() {
        read(ids, &mut column)?;
        return Ok(column.into());
    }
    let mut known = Vec::with_capacity(count);
    let places = ids.iter().map(|id| match *id == null {
        true => count as u32,
        false => {
            known.push(*id);
            known.len() as u32 - 1
        }
    });
    let places = Vec::from_iter(places);
    read(&known, &mut column)?;
    Ok(with_nulls(column.into(), count, &places))
}

/// Prefetches the value of an expression for a single row, if it is a property of a node.
pub(crate) fn prefetch(expression: &Expression, row: &Batch, context: &Context<'_>) {
    if let Expression::Property(of, key) = expression
        && let Expression::Slot(slot) = **of
        && let Vector::Constant(Value::Node(NodeRef { id, view })) = *row.column(slot)
        && let Some(key) = context.key_in(view, key)
    {
        context.read_in(view).prefetch_property(id.into(), key);
    }
}

fn property_of(value: &Value, key: &KeyToken, context: &Context<'_>) -> Result<Value, QueryError> {
    let (element, view) = match value {
        Value::Null => return Ok(Value::Null),
        Value::Node(node) => (ElementId::Node(node.id), node.view),
        Value::Relationship(of) => (ElementId::Relationship(of.id), of.view),
        Value::Map(map) => return Ok(entry(map, &key.name).cloned().unwrap_or_default()),
        other => return context.call(|call| property::property_of(call, other, key)),
    };
    match context.key_in(view, key) {
        Some(key) => Ok(context.read_in(view).property(element, key)?),
        None => Ok(Value::Null),
    }
}

/// The values of a key in some maps. All are found before any is copied, so that the processor waits for several maps at once.
fn entries(maps: &[Value], key: &str) -> Vector {
    let found = Vec::from_iter(maps.iter().map(|map| match map {
        Value::Map(map) => entry(map, key),
        _ => None,
    }));
    Vector::from_values(
        found
            .into_iter()
            .map(|value| value.cloned().unwrap_or_default())
            .collect(),
    )
}

/// The value of a key. Most keys of a small map differ from it in their length, and are not read.
#[inline]
fn entry<'m>(map: &'m Map, key: &str) -> Option<&'m Value> {
    if map.len() > SMALL_MAP_MAX {
        return map.get(key);
    }
    let is_key = |own: &str| {
        own.len() == key.len() && own.bytes().zip(key.bytes()).all(|(own, byte)| own == byte)
    };
    Some(map.iter().find(|(own, _)| is_key(own))?.1)
}

/// `of:A:B`.
pub(crate) fn has_labels(
    of: &Vector,
    labels: &[LabelToken],
    rows: usize,
    context: &Context<'_>,
) -> Result<Vector, QueryError> {
    check_vector(of, rows, context)?;
    let ids: Option<Vec<_>> = labels.iter().map(|label| context.label(label)).collect();
    let listed;
    let of = match of {
        Vector::NodeRange { first, view } => {
            listed = Vector::listed(*first, rows, *view);
            &listed
        }
        of => of,
    };
    if let (Vector::Nodes { ids: nodes, view }, Some(labels)) = (of, &ids)
        && !context.is_of_another_graph(*view)
    {
        let read = context.read_in(*view);
        if labels
            .iter()
            .all(|label| read.are_within_label(nodes, *label))
        {
            return Ok(Vector::Constant(Value::Bool(true)));
        }
        let mut has: Vec<bool> = nodes.iter().map(|id| id.0 != NULL_ID).collect();
        let has_nulls = !has.iter().fold(true, |all, is_node| all & is_node);
        let nulls = has_nulls.then(|| has.iter().map(|is_node| !is_node).collect());
        for &label in labels {
            read.have_label(nodes, label, &mut has)?;
        }
        return Ok(Vector::Bool { values: has, nulls });
    }
    if let Some(types) = element_calls::of("type", of, rows, context)? {
        return map_rows(&types, rows, |own| {
            let is_own =
                |label: &LabelToken| matches!(own, Value::String(own) if *own == label.name);
            Ok(Value::Bool(labels.iter().all(is_own)))
        });
    }
    per_row(
        if matches!(of, Vector::Constant(_)) {
            1
        } else {
            rows
        },
        |row| match of.get(row) {
            Value::Null => Ok(Value::Null),
            Value::Node(NodeRef { id, view }) => {
                let read = context.read_in(view);
                for label in labels {
                    match context.label_in(view, label) {
                        Some(label) if read.has_label(id, label)? => {}
                        _ => return Ok(Value::Bool(false)),
                    }
                }
                Ok(Value::Bool(true))
            }
            Value::Relationship(RelationshipRef { id, view }) => {
                let read = context.read_in(view);
                let Some((type_id, ..)) = read.ends(id)? else {
                    return Ok(Value::Bool(false));
                };
                let name = read.catalog().type_name(type_id).unwrap_or_default();
                Ok(Value::Bool(labels.iter().all(|label| label.name == name)))
            }
            other => Err(RuntimeError::type_error(format!(
                "labels can be tested on nodes and relationships, not on {}",
                other.type_name()
            ))
            .into()),
        },
    )
}

/// The answer of a function about an element that the statement deleted, if one of the arguments
/// is. The identity and the type of such an element remain known, nothing else does.
pub(crate) fn of_deleted(
    function: &str,
    arguments: &[Value],
    context: &Context<'_>,
) -> Result<Option<Value>, QueryError> {
    const READS: [&str; 6] = [
        "labels",
        "keys",
        "properties",
        "startnode",
        "endnode",
        "type",
    ];
    let name = function.to_ascii_lowercase();
    let [argument] = arguments else {
        return Ok(None);
    };
    if !READS.contains(&name.as_str()) {
        return Ok(None);
    }
    match argument {
        Value::Relationship(of) if name == "type" && of.view == 0 => {
            let Some((type_id, ..)) = context.views.ends_of_deleted(of.id)? else {
                return Ok(None);
            };
            let name = context.read().catalog().type_name(type_id);
            Ok(Some(name.map_or(Value::Null, Value::String)))
        }
        argument => check_value(argument, context).map(|()| None),
    }
}

/// The paths made of pattern elements.
pub(crate) fn paths(
    parts: &[PathPart],
    batch: &Batch,
    context: &Context<'_>,
) -> Result<Vector, QueryError> {
    per_row(batch.rows, |row| path(parts, batch, row, context))
}

fn path(
    parts: &[PathPart],
    batch: &Batch,
    row: usize,
    context: &Context<'_>,
) -> Result<Value, QueryError> {
    let mut nodes: Vec<NodeId> = Vec::new();
    let mut relationships: Vec<(RelationshipId, bool)> = Vec::new();
    // A path is read in the view of the clause that found it, even if an end was bound in another.
    let mut view = context.view;
    // A relationship whose far end is not known yet; the next node tells.
    for part in parts {
        match part {
            PathPart::Node(slot) => match batch.get(*slot, row) {
                Value::Node(node) => {
                    // A path that is a single node has no other view than that node.
                    if parts.len() == 1 {
                        view = node.view;
                    }
                    if nodes.len() == relationships.len() {
                        nodes.push(node.id);
                    }
                }
                Value::Null => return Ok(Value::Null),
                other => return Err(not_a_path(&other)),
            },
            PathPart::Relationship(slot) => match batch.get(*slot, row) {
                Value::Relationship(of) => {
                    // MERGE finds a relationship that has ended in a view of its own.
                    if view == 0 && context.is_writable(of.view) {
                        view = of.view;
                    }
                    step(of, &mut nodes, &mut relationships, context)?;
                }
                Value::Null => return Ok(Value::Null),
                other => return Err(not_a_path(&other)),
            },
            PathPart::Relationships(slot) => match batch.get(*slot, row) {
                Value::List(items) => {
                    for item in items.iter() {
                        match item {
                            Value::Relationship(of) => {
                                step(*of, &mut nodes, &mut relationships, context)?;
                            }
                            Value::Null => return Ok(Value::Null),
                            other => return Err(not_a_path(other)),
                        }
                    }
                }
                Value::Null => return Ok(Value::Null),
                other => return Err(not_a_path(&other)),
            },
        }
    }
    Ok(Value::Path(
        Path {
            nodes,
            relationships,
            view,
        }
        .into(),
    ))
}

/// Walks one relationship from the last node.
fn step(
    of: RelationshipRef,
    nodes: &mut Vec<NodeId>,
    relationships: &mut Vec<(RelationshipId, bool)>,
    context: &Context<'_>,
) -> Result<(), QueryError> {
    let read = context.read_in(of.view);
    let Some((_, start, end)) = read.ends(of.id)? else {
        return Err(deleted_access(of.id.into()));
    };
    let from = nodes.last().copied().unwrap_or(start);
    let along = start == from;
    relationships.push((of.id, along));
    nodes.push(if along { end } else { start });
    Ok(())
}

fn not_a_path(value: &Value) -> QueryError {
    RuntimeError::type_error(format!(
        "a path is made of nodes and relationships, not of {}",
        value.type_name()
    ))
    .into()
}
