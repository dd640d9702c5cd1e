//! The relationships of one type of a projection: writing them to the graph, and dropping them.

use std::sync::Arc;

use retrograph_engine::Needs;
use retrograph_engine::QueryError;
use retrograph_engine::types::Type;
use retrograph_graph::value::Value;

use crate::call::{Answer, Call, Registry, count};
use crate::config::Config;
use crate::projection::{Name, Projection, Relationships};
use crate::refused;
use crate::writing::write_relationships;

pub(crate) fn register(registry: &Registry<'_>) {
    let named = [
        ("graphName", Type::String),
        ("relationshipType", Type::String),
    ];
    let (property, settings) = (
        ("relationshipProperty", Type::String),
        ("configuration", Type::Map),
    );
    let written = [
        ("writeMillis", Type::Integer),
        property.clone(),
        ("relationshipsWritten", Type::Integer),
        ("propertiesWritten", Type::Integer),
        settings.clone(),
    ];
    let parameters = [&named[..], &[property, settings]].concat();
    registry.add_with(
        Needs::WRITE,
        "gds.graph.relationship.write",
        "Creates the relationships of one type of a projection in the graph.",
        (&parameters, 2),
        &[&named[..], &written].concat(),
        write,
    );
    let dropped = [
        ("deletedRelationships", Type::Integer),
        ("deletedProperties", Type::Map),
    ];
    registry.add(
        "gds.graph.relationships.drop",
        "Removes the relationships of one type from a projection.",
        (&named, 2),
        &[&named[..], &dropped].concat(),
        remove,
    );
}

fn chosen(
    call: &Call<'_, '_>,
    projection: &Projection,
) -> Result<(Name, Arc<Relationships>), QueryError> {
    let name = call.text(1, "a relationship type")?;
    let found = projection.relationships.get(&name).cloned();
    Ok((
        name.clone(),
        found
            .ok_or_else(|| refused(format!("the projection has no relationship type `{name}`")))?,
    ))
}

fn write(call: &Call<'_, '_>) -> Result<Answer, QueryError> {
    let (projection, configuration) = (
        call.projection()?,
        Config::new(call.name, call.argument(3))?.finish()?,
    );
    let (name, relationships) = chosen(call, &projection)?;
    let property = match call.argument(2) {
        Value::String(key) if !key.is_empty() => Some(
            relationships
                .properties
                .get_key_value(key)
                .ok_or_else(|| refused(format!("`{name}` has no property `{key}`")))?,
        ),
        _ => None,
    };
    let row = vec![
        ("graphName", call.argument(0).clone()),
        ("relationshipType", call.argument(1).clone()),
        ("relationshipProperty", call.argument(2).clone()),
        (
            "propertiesWritten",
            count(property.map_or(0, |(_, values)| values.len())),
        ),
        ("configuration", configuration),
    ];
    let key = property.map(|(key, _)| key.clone());
    let all = (0..relationships.ends.len()).map(move |at| {
        let field = key
            .iter()
            .map(|key| (key.clone(), Value::Float(relationships.properties[key][at])));
        (
            relationships.ends[at].map(|end| projection.nodes[end as usize]),
            field.collect(),
        )
    });
    Ok(write_relationships(call, all, name, row))
}

fn remove(call: &Call<'_, '_>) -> Result<Answer, QueryError> {
    let before = call.projection()?;
    let ((name, relationships), mut projection) =
        (chosen(call, &before)?, Projection::clone(&before));
    projection.relationships.remove(&name);
    call.catalog.put(call, projection, Some(&before))?;
    let deleted = count(relationships.count());
    Ok(Answer::Rows(vec![vec![
        ("graphName", call.argument(0).clone()),
        ("relationshipType", Value::String(name)),
        (
            "deletedProperties",
            Value::map(
                relationships
                    .properties
                    .keys()
                    .map(|key| (key.clone(), deleted.clone())),
            ),
        ),
        ("deletedRelationships", deleted),
    ]]))
}
