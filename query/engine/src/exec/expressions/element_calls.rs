//! `id()`, `startNode()`, `endNode()`, `type()`, `labels()` and `keys()` of many elements. The last three have few distinct values, and come as a dictionary.
//! Their [times](super::system_times) are asked for here, too.

use std::borrow::Cow;

use hashbrown::HashMap;
use retrograph_graph::GraphRead;
use retrograph_graph::ids::{ElementId, NodeId, RelationshipId, TypeId};
use retrograph_graph::value::Value;

use super::{map_pairs, system_times};
use crate::base::error::QueryError;
use crate::exec::context::Context;
use crate::exec::vector::{NULL_ID, Vector};
use crate::functions::graph::key_names;
use crate::functions::internal::has_names;

/// Longer lists of keys are made one by one, so that their memory is counted.
const KEYS_MAX: usize = 64;

/// The values of a function; none unless it is one of these and each row has an element that exists.
pub(crate) fn of(
    function: &str,
    argument: &Vector,
    rows: usize,
    context: &Context<'_>,
) -> Result<Option<Vector>, QueryError> {
    match (function, argument) {
        ("id", Vector::Nodes { ids, .. }) if !ids.contains(&NodeId(NULL_ID)) => Ok(Some(
            Vector::ints(ids.iter().map(|id| id.0.cast_signed()).collect()),
        )),
        ("id", Vector::Relationships { ids, .. }) if !ids.contains(&RelationshipId(NULL_ID)) => {
            Ok(Some(Vector::ints(
                ids.iter().map(|id| id.0.cast_signed()).collect(),
            )))
        }
        ("startNode" | "endNode", Vector::Relationships { ids, view })
            if !ids.contains(&RelationshipId(NULL_ID)) =>
        {
            let (end, mut nodes) = (usize::from(function == "endNode"), Vec::with_capacity(rows));
            context
                .read_in(*view)
                .visit_ends(ids.iter().copied(), |_, ends| nodes.push(ends[end]))?;
            Ok((nodes.len() == rows).then_some(Vector::Nodes {
                ids: nodes,
                view: *view,
            }))
        }
        ("type", Vector::Relationships { ids, view })
            if !ids.contains(&RelationshipId(NULL_ID)) =>
        {
            let read = context.read_in(*view);
            Ok(read.types_of(ids)?.map(|types| type_names(&types, read)))
        }
        ("labels", Vector::Nodes { ids, view }) if !ids.contains(&NodeId(NULL_ID)) => {
            let read = context.read_in(*view);
            let catalog = read.catalog();
            let name = |label: &_| catalog.label_name(*label).map(Value::String);
            let names = |set: &Vec<_>| Value::List(set.iter().filter_map(name).collect());
            Ok(read.label_sets(ids)?.map(|found| Vector::Dictionary {
                codes: found.places,
                values: found.sets.iter().map(names).collect(),
            }))
        }
        ("keys", Vector::Nodes { ids, view }) if !ids.contains(&NodeId(NULL_ID)) => {
            keys(ids, context.read_in(*view))
        }
        ("keys", Vector::Relationships { ids, view })
            if !ids.contains(&RelationshipId(NULL_ID)) =>
        {
            keys(ids, context.read_in(*view))
        }
        ("id" | "labels" | "keys", Vector::NodeRange { first, view }) => of(
            function,
            &Vector::listed(*first, rows, *view),
            rows,
            context,
        ),
        _ => system_times::of(function, argument, rows, context),
    }
}

fn keys<T: Copy + Eq + Into<ElementId>>(
    ids: &[T],
    read: &GraphRead,
) -> Result<Option<Vector>, QueryError> {
    let catalog = read.catalog();
    let names = |keys: &Vec<_>| key_names(keys, &catalog);
    Ok(read
        .key_sets(ids, KEYS_MAX)?
        .map(|found| Vector::Dictionary {
            codes: found.places,
            values: found.sets.iter().map(names).collect(),
        }))
}

fn type_names(types: &[TypeId], read: &GraphRead) -> Vector {
    let mut known = HashMap::<TypeId, u32, foldhash::fast::RandomState>::default();
    let (mut codes, mut values) = (Vec::with_capacity(types.len()), Vec::new());
    let catalog = read.catalog();
    for run in types.chunk_by(TypeId::eq) {
        let code = known.entry(run[0]).or_insert_with(|| {
            values.push(catalog.type_name(run[0]).map_or(Value::Null, Value::String));
            values.len() as u32 - 1
        });
        codes.resize(codes.len() + run.len(), *code);
    }
    let values = values.into();
    Vector::Dictionary { codes, values }
}

/// `element:$(names)` and `element:$any(names)`, asked once for each type or set of labels; none unless each row has an element that exists.
pub(super) fn have_labels(
    arguments: &[Cow<'_, Vector>],
    rows: usize,
    context: &Context<'_>,
) -> Result<Option<Vector>, QueryError> {
    let [elements, names, any] = arguments else {
        return Ok(None);
    };
    let function = match **elements {
        Vector::Relationships { .. } => "type",
        _ => "labels",
    };
    let any = any.get(0);
    let test = |own: &Value, names: &Value| match names {
        Value::Null => Ok(Value::Null),
        names => has_names(own, names, &any),
    };
    let own = of(function, elements, rows, context)?;
    own.map(|own| map_pairs(&own, names, rows, test))
        .transpose()
}
