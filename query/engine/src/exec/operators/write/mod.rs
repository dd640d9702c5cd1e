//! Steps that write: SET, REMOVE and DELETE, and the values that can be stored.
//!
//! Writes go to the transaction with the sequence of their clause. SET works row by
//! row, each row seeing what the rows before it did.

pub(crate) mod create;
pub(crate) mod foreach;
pub(crate) mod merge;
pub(crate) mod schema;
pub(crate) mod schema_errors;

use std::borrow::Cow;
use std::cell::LazyCell;
use std::sync::Arc;

use retrograph_graph::ids::{ElementId, KeyId, LabelId, NodeId, RelationshipId};
use retrograph_graph::value::{Map, NodeRef, RelationshipRef, Value, ViewNumber};
use retrograph_graph::{ElementState, GraphError, Transaction};

use super::temporal::portions::compute_by_pieces;
use crate::base::error::{QueryError, RuntimeError, RuntimeKind};
use crate::exec::batch::Batch;
use crate::exec::context::Context;
use crate::exec::expressions::eval;
use crate::exec::vector::Vector;
use crate::functions::internal::names_of;
use crate::functions::property;
use crate::plan::expression::{KeyToken, LabelToken};
use crate::plan::operator::Update;
use crate::plan::slots::Uses;
use crate::plan::{Expression, Slot};
use retrograph_graph::Period;
use smallvec::SmallVec;

/// A property value as it may be stored.
fn storable(key: &str, value: Value) -> Result<Value, QueryError> {
    if value.is_null() || value.is_storable() {
        return Ok(value.into_property());
    }
    let message = format!(
        "property {key} cannot be {}: properties hold booleans, numbers, strings, bytes, temporal \
         values, points, vectors, and lists of these without nulls",
        value.type_name()
    );
    Err(RuntimeError::new(RuntimeKind::TypeError, "InvalidPropertyType", message).into())
}

/// The properties that a map or an element stands for.
pub(crate) fn properties_of(value: &Value, context: &Context<'_>) -> Result<Arc<Map>, QueryError> {
    match value {
        Value::Map(map) => Ok(Arc::clone(map)),
        Value::Null => Ok(Arc::default()),
        Value::Node(node) => {
            context.check_access(node.id.into(), node.view)?;
            Ok(Arc::new(
                context
                    .call(|call| property::properties_of(call, value))?
                    .into_iter()
                    .collect(),
            ))
        }
        Value::Relationship(of) => {
            context.check_access(of.id.into(), of.view)?;
            Ok(Arc::new(
                context
                    .call(|call| property::properties_of(call, value))?
                    .into_iter()
                    .collect(),
            ))
        }
        other => Err(RuntimeError::type_error(format!(
            "properties are given by a map, a node or a relationship, not by {}",
            other.type_name()
        ))
        .into()),
    }
}

/// The keys of a map with their values.
pub(crate) fn entries(map: &Map) -> impl ExactSizeIterator<Item = (&str, Value)> {
    map.iter().map(|(key, value)| (&**key, value.clone()))
}

/// Keys and values to be stored, without nulls. MERGE has looked for the first `sought`, among which a null is an error.
/// `key_id` is given the place of a key and its name.
pub(super) fn stored_properties<'k>(
    given: impl ExactSizeIterator<Item = (&'k str, Value)>,
    sought: usize,
    key_id: impl Fn(usize, &str) -> Result<KeyId, GraphError>,
) -> Result<Vec<(KeyId, Value)>, QueryError> {
    let mut properties = Vec::with_capacity(given.len());
    for (at, (key, value)) in given.enumerate() {
        let value = storable(key, value)?;
        if !value.is_null() {
            properties.push((key_id(at, key)?, value));
        } else if at < sought {
            let message = format!(
                "MERGE cannot look for property {key} = null, since null equals nothing; \
                 leave it out or give it a value"
            );
            let kind = RuntimeKind::SemanticError;
            return Err(RuntimeError::new(kind, "MergeReadOwnWrites", message).into());
        }
    }
    properties.sort_unstable_by_key(|(key, _)| *key);
    Ok(properties)
}

pub(super) fn label_ids(
    labels: &[LabelToken],
    transaction: &Transaction,
) -> Result<Vec<LabelId>, QueryError> {
    let mut ids = labels
        .iter()
        .map(|label| match label.id {
            Some(id) => Ok(id),
            None => transaction.label_id(&label.name),
        })
        .collect::<Result<Vec<_>, _>>()?;
    ids.sort_unstable();
    ids.dedup();
    Ok(ids)
}

fn key_id(key: &KeyToken, transaction: &Transaction) -> Result<KeyId, QueryError> {
    match key.id {
        Some(id) => Ok(id),
        None => Ok(transaction.key_id(&key.name)?),
    }
}

/// The error for a write to an element of a past view.
pub(super) fn past_element() -> QueryError {
    RuntimeError::new(
        RuntimeKind::SemanticError,
        "PastElement",
        "an element that was read at a past version cannot be changed; match it at the present, or begin the \
         statement with FOR VALID_TIME FROM … TO … to change what held then",
    )
    .into()
}

/// The slots that updates read.
pub(crate) fn update_slots(updates: &[Update]) -> Vec<Slot> {
    let mut uses = Uses::default();
    updates.iter().for_each(|update| uses.update(update));
    Vec::from_iter(uses.carried())
}

/// SET and REMOVE, row by row.
pub(crate) fn update(
    updates: &[Update],
    clause: u16,
    batch: &Batch,
    context: &mut Context<'_>,
) -> Result<(), QueryError> {
    if updates.is_empty() {
        return Ok(());
    }
    let slots = LazyCell::new(|| update_slots(updates));
    let outer = std::mem::replace(&mut context.sees_own_clause, true);
    let mut updated = Ok(());
    for row in 0..batch.rows {
        let one = match batch.rows {
            1 => Cow::Borrowed(batch),
            _ => Cow::Owned(batch.row(row, &*slots)),
        };
        updated = context.tick(1).and_then(|()| {
            let mut sets = updates.split(|update| matches!(update, Update::Then));
            sets.try_for_each(|items| set_at_once(items, clause, &one, context))?;
            context.charge_changes("Update")
        });
        if updated.is_err() {
            break;
        }
    }
    context.sees_own_clause = outer;
    updated
}

/// The node or relationship that a value is.
pub(super) fn element_in(value: &Value) -> Option<ElementId> {
    match value {
        Value::Node(node) => Some(node.id.into()),
        Value::Relationship(relationship) => Some(relationship.id.into()),
        _ => None,
    }
}

/// The element that an update is about; `None` for null.
pub(crate) fn target(
    value: &Value,
    context: &Context<'_>,
) -> Result<Option<ElementId>, QueryError> {
    let (element, view): (ElementId, ViewNumber) = match value {
        Value::Null => return Ok(None),
        Value::Node(NodeRef { id, view }) => ((*id).into(), *view),
        Value::Relationship(RelationshipRef { id, view }) => ((*id).into(), *view),
        other => {
            return Err(RuntimeError::type_error(format!(
                "only nodes and relationships can be changed, not {}",
                other.type_name()
            ))
            .into());
        }
    };
    if !context.is_writable(view) {
        return Err(past_element());
    }
    context.check_access(element, view)?;
    Ok(Some(element))
}

/// What an update is to write.
pub(crate) struct Computed<'u> {
    update: &'u Update,
    of: Value,
    key: Value,
    value: Value,
    /// The piece of valid time for which the value was computed.
    period: Option<Period>,
}

/// The computed items of one SET.
pub(crate) type Items<'u> = SmallVec<Computed<'u>, 4>;

/// Computes all items of one SET for a row, and then writes them, so that `SET n.a = n.b, n.b = n.a` swaps.
fn set_at_once(
    updates: &[Update],
    clause: u16,
    one: &Batch,
    context: &mut Context<'_>,
) -> Result<(), QueryError> {
    let mut items = Items::new();
    for update in updates {
        compute_by_pieces(update, clause, one, context, &mut items)?;
    }
    let valid = context.stated.valid;
    let done = items.into_iter().try_for_each(|item| {
        context.stated.valid = item.period;
        apply_update(item, clause, context)
    });
    context.stated.valid = valid;
    done
}

pub(super) fn compute<'u>(
    update: &'u Update,
    one: &Batch,
    context: &mut Context<'_>,
) -> Result<Computed<'u>, QueryError> {
    let mut value_of = |expression| Ok::<_, QueryError>(eval(expression, one, context)?.get(0));
    let (of, key, mut value) = match update {
        Update::Property(of, _, value) => (value_of(of)?, Value::Null, value_of(value)?),
        Update::Dynamic(of, key, value) => (value_of(of)?, value_of(key)?, value_of(value)?),
        Update::AddDynamicLabels(of, value)
        | Update::RemoveDynamicLabels(of, value)
        | Update::Replace(of, value)
        | Update::Extend(of, value) => (one.get(*of, 0), Value::Null, value_of(value)?),
        Update::AddLabels(of, _) | Update::RemoveLabels(of, _) => {
            (one.get(*of, 0), Value::Null, Value::Null)
        }
        Update::Then => Default::default(),
    };
    if matches!(update, Update::Replace(..) | Update::Extend(..)) && target(&of, context)?.is_some()
    {
        value = Value::Map(properties_of(&value, context)?);
    }
    Ok(Computed {
        update,
        of,
        key,
        value,
        period: context.stated.valid,
    })
}

fn apply_update(
    Computed {
        update,
        of,
        key,
        value,
        period,
    }: Computed<'_>,
    clause: u16,
    context: &mut Context<'_>,
) -> Result<(), QueryError> {
    let (transaction, writing) = context.writer(clause)?;
    // What is null now may be something else at another time.
    let has_period = writing.valid.is_some();
    let may_have = |element, key, context: &Context<'_>| -> Result<bool, GraphError> {
        Ok(has_period
            || !context.read().property(element, key)?.is_null()
            || transaction.has_timeline(element)?)
    };
    let has_label = |node, label, context: &Context<'_>| -> Result<bool, GraphError> {
        let read = context.read();
        // A node that does not hold now has labels all the same.
        Ok(read.has_label(node, label)?
            || (transaction.has_stated_times()
                && read
                    .labels_of(node)?
                    .is_some_and(|all| all.contains(&label))))
    };
    match update {
        Update::Then => {}
        Update::Property(_, key, _) => {
            let Some(element) = target(&of, context)? else {
                return Ok(());
            };
            let value = storable(&key.name, value)?;
            let id = key_id(key, transaction)?;
            if !value.is_null() || may_have(element, id, context)? {
                context.counters.properties_set += 1;
                transaction.set_property(writing.clone(), element, id, value)?;
            }
        }
        Update::Dynamic(..) => {
            let Some(element) = target(&of, context)? else {
                return Ok(());
            };
            let Value::String(key) = key else {
                return Err(RuntimeError::type_error(format!(
                    "the name of a property is a string, not {}",
                    key.type_name()
                ))
                .into());
            };
            let value = storable(&key, value)?;
            let id = transaction.key_id(&key)?;
            if !value.is_null() || may_have(element, id, context)? {
                context.counters.properties_set += 1;
                transaction.set_property(writing.clone(), element, id, value)?;
            }
        }
        Update::AddDynamicLabels(slot, _) | Update::RemoveDynamicLabels(slot, _) => {
            let tokens: Vec<LabelToken> =
                names_of(&value)?.into_iter().map(unknown_token).collect();
            let update = &match update {
                Update::AddDynamicLabels(..) => Update::AddLabels(*slot, tokens),
                _ => Update::RemoveLabels(*slot, tokens),
            };
            return apply_update(
                Computed {
                    update,
                    of,
                    key,
                    value,
                    period,
                },
                clause,
                context,
            );
        }
        Update::Replace(..) => {
            let Some(element) = target(&of, context)? else {
                return Ok(());
            };
            let map = properties_of(&value, context)?;
            let properties = stored_properties(entries(&map), 0, |_, key| transaction.key_id(key))?;
            let kept = |key: &KeyId| properties.iter().any(|(other, _)| other == key);
            let removed = context
                .read()
                .keys_of(element)?
                .unwrap_or_default()
                .iter()
                .filter(|key| !kept(key))
                .count();
            context.counters.properties_set += (properties.len() + removed) as u64;
            transaction.replace_properties(writing, element, properties)?;
        }
        Update::Extend(..) => {
            let Some(element) = target(&of, context)? else {
                return Ok(());
            };
            let map = properties_of(&value, context)?;
            let mut properties = Vec::with_capacity(map.len());
            for (key, value) in map.iter() {
                let value = storable(key, value.clone())?;
                let id = transaction.key_id(key)?;
                if !value.is_null() || may_have(element, id, context)? {
                    properties.push((id, value));
                }
            }
            if !properties.is_empty() {
                context.counters.properties_set += properties.len() as u64;
                transaction.set_properties(writing, element, &properties)?;
            }
        }
        Update::AddLabels(_, labels) => {
            let Some(node) = target_node(&of, context)? else {
                return Ok(());
            };
            let mut new = Vec::new();
            for label in label_ids(labels, transaction)? {
                if !has_label(node, label, context)? {
                    new.push(label);
                }
            }
            if !new.is_empty() {
                context.counters.labels_added += new.len() as u64;
                transaction.add_labels(writing, node, &new)?;
            }
        }
        Update::RemoveLabels(_, labels) => {
            let Some(node) = target_node(&of, context)? else {
                return Ok(());
            };
            let mut old = Vec::new();
            for label in labels {
                if let Some(label) = context.label(label)
                    && !old.contains(&label)
                    && has_label(node, label, context)?
                {
                    old.push(label);
                }
            }
            if !old.is_empty() {
                context.counters.labels_removed += old.len() as u64;
                transaction.remove_labels(writing, node, &old)?;
            }
        }
    }
    Ok(())
}

/// A label by its name alone; it is looked up where it is used.
fn unknown_token(name: Arc<str>) -> LabelToken {
    LabelToken { name, id: None }
}

fn target_node(value: &Value, context: &Context<'_>) -> Result<Option<NodeId>, QueryError> {
    match target(value, context)? {
        None => Ok(None),
        Some(ElementId::Node(id)) => Ok(Some(id)),
        Some(ElementId::Relationship(_)) => Err(RuntimeError::type_error(
            "labels belong to nodes; the type of a relationship cannot be changed",
        )
        .into()),
    }
}

/// DELETE and DETACH DELETE.
pub(crate) fn delete(
    expressions: &[Expression],
    detach: bool,
    clause: u16,
    batch: &Batch,
    context: &mut Context<'_>,
) -> Result<(), QueryError> {
    let mut values: Vec<Vector> = Vec::with_capacity(expressions.len());
    for expression in expressions {
        values.push(eval(expression, batch, context)?.into_owned());
    }
    for row in 0..batch.rows {
        for vector in &values {
            context.tick(1)?;
            delete_value(&vector.get(row), detach, clause, context)?;
            context.charge_changes("Delete")?;
        }
    }
    Ok(())
}

fn delete_value(
    value: &Value,
    detach: bool,
    clause: u16,
    context: &mut Context<'_>,
) -> Result<(), QueryError> {
    match value {
        Value::Null => Ok(()),
        Value::Node(NodeRef { view, .. }) | Value::Relationship(RelationshipRef { view, .. })
            if !context.is_writable(*view) =>
        {
            Err(past_element())
        }
        Value::Node(node) => delete_node(node.id, detach, clause, context),
        Value::Relationship(of) => delete_relationship(of.id, clause, context),
        Value::Path(path) if !context.is_writable(path.view) => Err(past_element()),
        Value::Path(path) => {
            for (id, _) in &path.relationships {
                delete_relationship(*id, clause, context)?;
            }
            path.nodes
                .iter()
                .try_for_each(|id| delete_node(*id, detach, clause, context))
        }
        other => Err(RuntimeError::type_error(format!(
            "DELETE takes nodes, relationships and paths, not {}",
            other.type_name()
        ))
        .into()),
    }
}

pub(crate) fn delete_relationship(
    id: RelationshipId,
    clause: u16,
    context: &mut Context<'_>,
) -> Result<(), QueryError> {
    let (transaction, writing) = context.writer(clause)?;
    let ends = context.read().ends(id)?;
    let is_deleted = match writing.valid.is_some() || transaction.has_stated_times() {
        true => transaction.is_deleted(id.into(), writing.valid)?,
        false => ends.is_none(),
    };
    if is_deleted {
        return Ok(());
    }
    let is_for_good = writing.valid.is_none();
    transaction.delete_relationship(writing, id)?;
    context.counters.relationships_deleted += 1;
    if let Some(ends) = ends
        && (is_for_good || !transaction.read().relationship_exists(id)?)
    {
        context.note_deleted(id, ends);
    }
    Ok(())
}

/// Gives an element a state that it had once.
pub(crate) fn restore(
    element: ElementId,
    before: Option<&ElementState>,
    after: ElementState,
    clause: u16,
    context: &mut Context<'_>,
) -> Result<(), QueryError> {
    let (transaction, writing) = context.writer(clause)?;
    let counters = &mut context.counters;
    match (before, element) {
        (None, ElementId::Node(_)) => counters.nodes_created += 1,
        (None, ElementId::Relationship(_)) => counters.relationships_created += 1,
        (Some(_), _) => {}
    }
    let (labels, properties) = before.map_or((&[][..], &[][..]), |before| {
        (before.labels(), before.properties())
    });
    let missing = |of: &[LabelId], among: &[LabelId]| {
        of.iter().filter(|label| !among.contains(label)).count() as u64
    };
    counters.labels_added += missing(after.labels(), labels);
    counters.labels_removed += missing(labels, after.labels());
    let is_new = |(key, value): &&(KeyId, Value)| {
        let known = properties.iter().find(|(known, _)| known == key);
        known.is_none_or(|(_, known)| !known.same(value))
    };
    let gone = properties.iter();
    let gone = gone.filter(|(key, _)| after.property(*key).is_none());
    counters.properties_set +=
        (after.properties().iter().filter(is_new).count() + gone.count()) as u64;
    transaction.restore(writing.sequence, element, after)?;
    Ok(())
}

pub(crate) fn delete_node(
    id: NodeId,
    detach: bool,
    clause: u16,
    context: &mut Context<'_>,
) -> Result<(), QueryError> {
    let (transaction, writing) = context.writer(clause)?;
    let is_deleted = match writing.valid.is_some() || transaction.has_stated_times() {
        true => transaction.is_deleted(id.into(), writing.valid)?,
        false => !context.read().node_exists(id)?,
    };
    if is_deleted {
        return Ok(());
    }
    if detach {
        let mut relationships = Vec::new();
        if writing.valid.is_some() || transaction.has_stated_times() {
            relationships = transaction.relationships_within(id, writing.valid)?;
        } else {
            context.read().expand(id, None, &[], |_, relationship, _| {
                relationships.push(relationship);
            })?;
        }
        context.tick(relationships.len())?;
        for relationship in relationships {
            delete_relationship(relationship, clause, context)?;
            context.charge_changes("Delete")?;
        }
    }
    let is_for_good = writing.valid.is_none();
    transaction.delete_node(writing, id)?;
    context.counters.nodes_deleted += 1;
    if is_for_good || !transaction.read().node_exists(id)? {
        context.deleted_mut().nodes.insert(id.into());
    }
    Ok(())
}
