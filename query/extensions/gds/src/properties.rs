//! The properties of a projection: reading them, writing them to the graph, and dropping them.

use std::sync::Arc;

use retrograph_engine::Needs;
use retrograph_engine::QueryError;
use retrograph_engine::functions::Rows;
use retrograph_engine::types::Type;
use retrograph_graph::value::Value;

use crate::call::{Answer, Call, Registry, count};
use crate::config::{Config, names};
use crate::projection::{Name, Projection, id_value, node_id, part};
use crate::refused;
use crate::writing::write_nodes;

pub(crate) fn register(registry: &Registry<'_>) {
    let (name, id, value) = (
        ("graphName", Type::String),
        ("nodeId", Type::Integer),
        ("propertyValue", Type::Any),
    );
    let (labels, property) = (("nodeLabels", Type::list()), ("nodeProperty", Type::String));
    let parameters = [
        name.clone(),
        ("nodeProperties", Type::Any),
        ("nodeLabels", Type::Any),
        ("configuration", Type::Map),
    ];
    registry.add(
        "gds.graph.nodeProperties.stream",
        "Some node properties of a projection.",
        (&parameters, 2),
        &[id.clone(), property, value.clone(), labels.clone()],
        |call| stream(call, true),
    );
    registry.add(
        "gds.graph.nodeProperty.stream",
        "One node property of a projection.",
        (&parameters, 2),
        &[id, value.clone(), labels],
        |call| stream(call, false),
    );
    let written = [
        ("writeMillis", Type::Integer),
        name.clone(),
        ("nodeProperties", Type::list()),
        ("propertiesWritten", Type::Integer),
        ("configuration", Type::Map),
    ];
    registry.add_with(
        Needs::WRITE,
        "gds.graph.nodeProperties.write",
        "Writes some node properties of a projection to the graph.",
        (&parameters, 2),
        &written,
        write,
    );
    let dropped = [
        name.clone(),
        ("nodeProperties", Type::list()),
        ("propertiesRemoved", Type::Integer),
    ];
    registry.add(
        "gds.graph.nodeProperties.drop",
        "Removes some node properties from a projection.",
        (
            &[
                name.clone(),
                ("nodeProperties", Type::Any),
                ("configuration", Type::Map),
            ],
            2,
        ),
        &dropped,
        remove,
    );
    let of_node = [
        name.clone(),
        ("nodeId", Type::Any),
        ("propertyKey", Type::String),
        ("nodeLabel", Type::String),
    ];
    registry.add(
        "function gds.util.nodeProperty",
        "A property of one node of a projection.",
        (&of_node, 3),
        std::slice::from_ref(&value),
        |call| {
            let projection = call.projection()?;
            let place = node_id(call.argument(1))
                .and_then(|id| projection.place(id))
                .ok_or_else(|| {
                    refused(format!("the projection has no node {}", call.argument(1)))
                })?;
            Ok(Answer::Rows(vec![vec![(
                "propertyValue",
                projection.property(&call.text(2, "the name of a property")?)?[place as usize]
                    .clone(),
            )]]))
        },
    );
    let ends = [
        ("sourceNodeId", Type::Integer),
        ("targetNodeId", Type::Integer),
        ("relationshipType", Type::String),
    ];
    let (types, settings) = (
        ("relationshipTypes", Type::Any),
        ("configuration", Type::Map),
    );
    registry.add(
        "gds.graph.relationships.stream",
        "The relationships of a projection.",
        (&[name.clone(), types.clone(), settings.clone()], 1),
        &ends,
        |call| relationships(call, None, 1),
    );
    registry.add(
        "gds.graph.relationshipProperty.stream",
        "The relationships of a projection, with one property.",
        (
            &[
                name,
                ("relationshipProperty", Type::String),
                types,
                settings,
            ],
            2,
        ),
        &[&ends[..], &[value]].concat(),
        |call| relationships(call, Some(call.text(1, "the name of a property")?), 2),
    );
}

/// The labels or types that an argument names; none for all.
fn filter(call: &Call<'_, '_>, at: usize) -> Result<Option<Vec<Name>>, QueryError> {
    Config::new(
        call.name,
        &Value::map([("filter", call.argument(at).clone())]),
    )?
    .filter("filter")
}

/// The name of a property, and its value for each node.
type Column = (Name, Arc<[Value]>);

/// The properties that the second argument names, each with the name under which it is written.
fn chosen(call: &Call<'_, '_>, projection: &Projection) -> Result<Vec<Column>, QueryError> {
    let items = match call.argument(1) {
        Value::List(items) => items.to_vec(),
        one => vec![one.clone()],
    };
    let mut chosen = Vec::new();
    for item in items {
        let pairs = match item {
            Value::Map(renamed) => Vec::from_iter(
                renamed
                    .iter()
                    .map(|(name, to)| (Value::String(name.clone()), to.clone())),
            ),
            name => vec![(name.clone(), name)],
        };
        for pair in pairs {
            let (Value::String(name), Value::String(to)) = pair else {
                return Err(refused(format!(
                    "{}() takes the names of properties as strings",
                    call.name
                )));
            };
            chosen.push((to, Arc::clone(projection.property(&name)?)));
        }
    }
    Ok(chosen)
}

fn stream(call: &Call<'_, '_>, names_property: bool) -> Result<Answer, QueryError> {
    let (projection, config) = (
        call.projection()?,
        Config::new(call.name, call.argument(3))?,
    );
    let (properties, places, lists_labels) = (
        chosen(call, &projection)?,
        projection.labelled(filter(call, 2)?.as_deref())?,
        config.flag("listNodeLabels", false)?,
    );
    config.finish()?;
    let (bytes, width) = (4 * places.len(), properties.len());
    let mut rows = places
        .into_iter()
        .flat_map(move |place| (0..width).map(move |at| (place as usize, at)))
        .map(move |(place, at)| {
            let labels = projection
                .labels
                .iter()
                .filter(|(_, has)| lists_labels && has[place])
                .map(|(label, _)| Value::String(label.clone()));
            let name = names_property.then(|| Value::String(properties[at].0.clone()));
            [id_value(projection.nodes[place])]
                .into_iter()
                .chain(name)
                .chain([
                    properties[at].1[place].clone(),
                    Value::List(labels.collect()),
                ])
                .collect()
        });
    Ok(Answer::Streamed(Rows::found(bytes, move || rows.next())))
}

fn write(call: &Call<'_, '_>) -> Result<Answer, QueryError> {
    let (projection, configuration) = (
        call.projection()?,
        Config::new(call.name, call.argument(3))?.finish()?,
    );
    let properties = chosen(call, &projection)?;
    let written = Value::List(
        properties
            .iter()
            .map(|(name, _)| Value::String(name.clone()))
            .collect(),
    );
    let row = vec![
        ("graphName", call.argument(0).clone()),
        ("nodeProperties", written),
        ("configuration", configuration),
    ];
    let places = projection.labelled(filter(call, 2)?.as_deref())?;
    let nodes = places.into_iter().map(move |place| {
        let fields = properties
            .iter()
            .map(|(name, values)| (name.clone(), values[place as usize].clone()));
        (
            projection.nodes[place as usize],
            fields.filter(|(_, value)| !value.is_null()).collect(),
        )
    });
    Ok(write_nodes(call, nodes, (row, "propertiesWritten")))
}

fn remove(call: &Call<'_, '_>) -> Result<Answer, QueryError> {
    let (before, config) = (
        call.projection()?,
        Config::new(call.name, call.argument(2))?,
    );
    let (must_exist, mut projection, mut removed) = (
        config.flag("failIfMissing", true)?,
        Projection::clone(&before),
        0,
    );
    config.finish()?;
    let names = names(call.argument(1))
        .ok_or_else(|| config.wrong("nodeProperties", "a list of strings"))?;
    for name in &names {
        if must_exist {
            before.property(name)?;
        }
        removed += projection.properties.remove(name).map_or(0, |values| {
            values.iter().filter(|value| !value.is_null()).count()
        });
    }
    call.catalog.put(call, projection, Some(&before))?;
    let names = Value::List(names.into_iter().map(Value::String).collect());
    Ok(Answer::Rows(vec![vec![
        ("graphName", call.argument(0).clone()),
        ("nodeProperties", names),
        ("propertiesRemoved", count(removed)),
    ]]))
}

fn relationships(
    call: &Call<'_, '_>,
    property: Option<Name>,
    types_at: usize,
) -> Result<Answer, QueryError> {
    let projection = call.projection()?;
    Config::new(call.name, call.argument(types_at + 1))?.finish()?;
    let has_property = |name: &&Name| {
        property
            .as_ref()
            .is_none_or(|key| projection.relationships[*name].properties.contains_key(key))
    };
    let types = filter(call, types_at)?.unwrap_or_else(|| {
        projection
            .relationships
            .keys()
            .filter(has_property)
            .cloned()
            .collect()
    });
    let mut sets = Vec::new();
    for name in types {
        let set = Arc::clone(part(&projection.relationships, "relationship type", &name)?);
        property
            .iter()
            .try_for_each(|key| part(&set.properties, "relationship property", key).map(drop))?;
        sets.push((name, set));
    }
    let mut rows = sets.into_iter().flat_map(move |(name, set)| {
        let (nodes, property) = (Arc::clone(&projection.nodes), property.clone());
        (0..set.count()).map(move |number| {
            let (at, is_back) = (number % set.ends.len(), number >= set.ends.len());
            let ends = [usize::from(is_back), usize::from(!is_back)]
                .map(|end| id_value(nodes[set.ends[at][end] as usize]));
            ends.into_iter()
                .chain([Value::String(name.clone())])
                .chain(
                    property
                        .as_ref()
                        .map(|key| Value::Float(set.properties[key][at])),
                )
                .collect()
        })
    });
    Ok(Answer::Streamed(Rows::found(0, move || rows.next())))
}
