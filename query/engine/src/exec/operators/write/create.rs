//! Making nodes and relationships, for CREATE and MERGE.

use std::borrow::Cow;
use std::cell::Cell;

use retrograph_graph::ids::{KeyId, NodeId, TypeId};
use retrograph_graph::transaction::NewRelationship;
use retrograph_graph::value::{NodeRef, Value};
use retrograph_graph::{GraphError, Transaction};

use super::{entries, label_ids, past_element, properties_of, stored_properties};
use crate::base::error::{QueryError, RuntimeError, RuntimeKind};
use crate::exec::batch::Batch;
use crate::exec::context::{Context, read_only};
use crate::exec::expressions::eval;
use crate::exec::row_expander::{node_vector, relationship_vector};
use crate::exec::vector::{Vector, value_bytes};
use crate::functions::internal::names_of;
use crate::plan::expression::TypeToken;
use crate::plan::operator::{CreatedType, Creation};
use crate::plan::{Expression, Slot};

/// Elements are made together, and their memory is charged, once they are so many or their values take so much.
const PART_ROWS_MAX: usize = 256;
const PART_BYTES_MAX: usize = 64 << 10;

/// CREATE: makes the elements for each row and binds their slots.
pub(crate) fn create(
    creation: &Creation,
    clause: u16,
    batch: &mut Batch,
    context: &mut Context<'_>,
) -> Result<(), QueryError> {
    make(creation, clause, Maker::Create, batch, context)
}

/// Which operator makes elements.
#[derive(Clone, Copy)]
pub(crate) enum Maker<'a> {
    Create,
    Merge(&'a [Preset<'a>]),
}

/// A property that MERGE gives an element beside those of its pattern, which are written out and have other keys.
pub(crate) struct Preset<'a> {
    pub element: Slot,
    pub key: &'a str,
    /// For each row; null gives none.
    pub values: Vector,
}

impl Maker<'_> {
    const fn name(self) -> &'static str {
        match self {
            Self::Create => "Create",
            Self::Merge(_) => "Merge",
        }
    }
}

/// Makes the elements of a pattern for each row, and binds their slots.
pub(crate) fn make(
    creation: &Creation,
    clause: u16,
    maker: Maker<'_>,
    batch: &mut Batch,
    context: &mut Context<'_>,
) -> Result<(), QueryError> {
    if context.view != 0 {
        return Err(read_only());
    }
    let (transaction, writing) = context.writer(clause)?;
    for node in &creation.nodes {
        let labels = label_ids(&node.labels, transaction)?;
        let given = Given::of(node.properties.as_ref(), batch, context)?;
        let ids = in_parts(
            (given, node.slot, batch.rows),
            (maker, transaction),
            context,
            |_, properties| Ok(properties),
            |all| transaction.create_nodes(writing.clone(), &labels, all),
        )?;
        context.counters.nodes_created += ids.len() as u64;
        context.counters.labels_added += (ids.len() * labels.len()) as u64;
        batch.set(node.slot, node_vector(ids, 0));
    }
    for relationship in &creation.relationships {
        let types = created_types(&relationship.created_type, transaction, batch, context)?;
        let given = Given::of(relationship.properties.as_ref(), batch, context)?;
        let [starts, ends] = [relationship.start, relationship.end].map(|slot| batch.column(slot));
        let is_past =
            |node| matches!(node, Value::Node(NodeRef { view, .. }) if !context.is_writable(view));
        if (0..batch.rows).any(|row| is_past(starts.get(row)) || is_past(ends.get(row))) {
            return Err(past_element());
        }
        let new = |row, properties| {
            Ok(NewRelationship {
                // One type for all rows, or one for each.
                type_id: types[if types.len() == 1 { 0 } else { row }],
                ends: [end_node(starts, row)?, end_node(ends, row)?],
                properties,
            })
        };
        let create = |all| transaction.create_relationships(writing.clone(), all);
        let ids = in_parts(
            (given, relationship.slot, batch.rows),
            (maker, transaction),
            context,
            new,
            create,
        )?;
        context.counters.relationships_created += ids.len() as u64;
        batch.set(relationship.slot, relationship_vector(ids, 0));
    }
    Ok(())
}

/// Has `create` make an element for each of so many rows, some at a time, of what `new` makes of a row and its properties.
fn in_parts<'a, New, Id>(
    (mut given, element, rows): (Given<'a>, Slot, usize),
    (maker, transaction): (Maker<'a>, &Transaction),
    context: &mut Context<'_>,
    new: impl Fn(usize, Vec<(KeyId, Value)>) -> Result<New, QueryError>,
    create: impl Fn(Vec<New>) -> Result<Vec<Id>, GraphError>,
) -> Result<Vec<Id>, QueryError> {
    let sought = match maker {
        Maker::Create => 0,
        Maker::Merge(presets) => given.preset(presets.iter().filter(|it| it.element == element)),
    };
    let mut ids = Vec::with_capacity(rows);
    while ids.len() < rows {
        let part = ids.len()..rows.min(ids.len() + PART_ROWS_MAX);
        let (mut all, mut bytes) = (Vec::with_capacity(part.len()), 0);
        for row in part {
            let properties = given.stored(row, sought, transaction, context)?;
            context.counters.properties_set += properties.len() as u64;
            bytes += (properties.iter().map(|(_, value)| value_bytes(value))).sum::<usize>();
            all.push(new(row, properties)?);
            if bytes >= PART_BYTES_MAX {
                break;
            }
        }
        context.tick(all.len())?;
        ids.extend(create(all)?);
        context.charge_changes(maker.name())?;
    }
    Ok(ids)
}

/// The properties that a pattern gives an element, for the rows of a batch.
enum Given<'a> {
    /// Of a map that is written out: the values of each key, by key, and then the presets. No map is made of them.
    Columns(Vec<Column<'a>>),
    /// Maps, or elements that stand for their properties.
    Maps(Cow<'a, Vector>),
}

/// The values of one key.
struct Column<'a> {
    key: &'a str,
    /// From when a row has needed it: a key that has only nulls gets none.
    id: Cell<Option<KeyId>>,
    values: Cow<'a, Vector>,
}

impl<'a> Given<'a> {
    fn of(
        properties: Option<&'a Expression>,
        batch: &'a Batch,
        context: &mut Context<'_>,
    ) -> Result<Self, QueryError> {
        let entries = match properties {
            None => &[][..],
            Some(Expression::Map(entries)) => entries,
            Some(maps) => return eval(maps, batch, context).map(Self::Maps),
        };
        let mut columns = Vec::<Column<'_>>::with_capacity(entries.len());
        for (key, value) in entries {
            let values = eval(value, batch, context)?;
            match columns.binary_search_by_key(&&**key, |column| column.key) {
                // As in a map, the last value of a key counts.
                Ok(at) => columns[at].values = values,
                Err(at) => {
                    let id = Cell::new(None);
                    columns.insert(at, Column { key, id, values });
                }
            }
        }
        Ok(Self::Columns(columns))
    }

    /// Appends some properties. Returns how many are before them.
    fn preset(&mut self, presets: impl Iterator<Item = &'a Preset<'a>>) -> usize {
        let Self::Columns(columns) = self else {
            return usize::MAX;
        };
        let before = columns.len();
        columns.extend(presets.map(|preset| Column {
            key: preset.key,
            id: Cell::new(None),
            values: Cow::Borrowed(&preset.values),
        }));
        before
    }

    /// What is stored for a row. MERGE has looked for the first `sought` properties.
    fn stored(
        &self,
        row: usize,
        sought: usize,
        transaction: &Transaction,
        context: &Context<'_>,
    ) -> Result<Vec<(KeyId, Value)>, QueryError> {
        match self {
            Self::Columns(columns) => {
                let given = columns.iter().map(|it| (it.key, it.values.get(row)));
                stored_properties(given, sought, |at, key| {
                    let known = &columns[at].id;
                    let id = known.get().map_or_else(|| transaction.key_id(key), Ok)?;
                    known.set(Some(id));
                    Ok(id)
                })
            }
            Self::Maps(maps) => {
                let map = properties_of(&maps.get(row), context)?;
                stored_properties(entries(&map), sought, |_, key| transaction.key_id(key))
            }
        }
    }
}

/// The types of the relationships that a batch creates: one for all, or one for each row.
fn created_types(
    created: &CreatedType,
    transaction: &Transaction,
    batch: &Batch,
    context: &mut Context<'_>,
) -> Result<Vec<TypeId>, QueryError> {
    let names = match created {
        CreatedType::Named(TypeToken { id: Some(id), .. }) => return Ok(vec![*id]),
        CreatedType::Named(token) => return Ok(vec![transaction.type_id(&token.name)?]),
        CreatedType::Computed(names) => eval(names, batch, context)?,
    };
    (0..batch.rows)
        .map(|row| match &names_of(&names.get(row))?[..] {
            [name] => Ok(transaction.type_id(name)?),
            names => Err(RuntimeError::argument(format!(
                "a relationship to create has exactly one type, but {} are given",
                names.len()
            ))
            .into()),
        })
        .collect()
}

/// The node at which a relationship to be created starts or ends.
fn end_node(nodes: &Vector, row: usize) -> Result<NodeId, QueryError> {
    match nodes.get(row) {
        Value::Node(node) => Ok(node.id),
        Value::Null => Err(RuntimeError::new(
            RuntimeKind::EntityNotFound,
            "MissingNode",
            "a relationship cannot start or end at null: OPTIONAL MATCH found no node for it",
        )
        .into()),
        other => Err(RuntimeError::type_error(format!(
            "a relationship starts and ends at a node, not at {}",
            other.type_name()
        ))
        .into()),
    }
}
