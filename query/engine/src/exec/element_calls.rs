//! `id()`, `startNode()`, `endNode()`, `type()`, `labels()` and `keys()` of many elements. The last three have few distinct values, and come as a dictionary.
//! Their [times](super::system_times) are asked for here, too.

use std::hash::Hash;

use hashbrown::HashMap;
use retrograph_graph::GraphRead;
use retrograph_graph::ids::{ElementId, NodeId, RelationshipId};
use retrograph_graph::value::Value;

use super::context::Context;
use super::system_times;
use super::vector::{NULL_ID, Vector};
use crate::base::error::QueryError;
use crate::functions::graph::key_names;

/// Longer lists of keys are made one by one, so that their memory is counted.
const KEYS_MAX: usize = 64;

/// The values of a function; none unless it is one of these and each row has an element that exists.
pub(super) fn of(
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
            let (Some(types), catalog) = (read.types_of(ids)?, read.catalog()) else {
                return Ok(None);
            };
            dictionary(
                &types,
                |id| Ok(Some(id)),
                |id| catalog.type_name(*id).map_or(Value::Null, Value::String),
            )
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
    let few = |id: T| {
        Ok(read
            .keys_of(id.into())?
            .filter(|keys| keys.len() <= KEYS_MAX))
    };
    dictionary(ids, few, |keys| key_names(keys, &catalog))
}

/// The value of the key of each row, unless one has no key. Keys are asked once for each run of rows, values once for each key.
fn dictionary<R: Copy + Eq, K: Eq + Hash>(
    rows: &[R],
    key: impl Fn(R) -> Result<Option<K>, QueryError>,
    value: impl Fn(&K) -> Value,
) -> Result<Option<Vector>, QueryError> {
    let mut known = HashMap::<K, u32, foldhash::fast::RandomState>::default();
    let (mut codes, mut values) = (Vec::with_capacity(rows.len()), Vec::new());
    for run in rows.chunk_by(R::eq) {
        let Some(key) = key(run[0])? else {
            return Ok(None);
        };
        let code = known.entry(key).or_insert_with_key(|key| {
            values.push(value(key));
            values.len() as u32 - 1
        });
        codes.resize(codes.len() + run.len(), *code);
    }
    let values = values.into();
    Ok(Some(Vector::Dictionary { codes, values }))
}
