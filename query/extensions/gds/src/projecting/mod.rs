//! The three ways to make a projection: by labels and types, by two queries, and by the aggregate `gds.graph.project`.

mod aggregate;
mod builder;
mod native;
mod queries;

use std::sync::Arc;

use retrograph_engine::QueryError;
use retrograph_engine::types::Type;
use retrograph_graph::personal::{SubjectTrace, Subjects};
use retrograph_graph::value::Value;

use crate::call::{Answer, Call, Registry, Row, count, millis};
use crate::listing::ESTIMATE;
use crate::projection::Projection;
use crate::refused;

pub(crate) fn register(registry: &Registry<'_>) {
    let made = [
        ("graphName", Type::String),
        ("nodeCount", Type::Integer),
        ("relationshipCount", Type::Integer),
        ("projectMillis", Type::Integer),
    ];
    let (name, settings) = (("graphName", Type::String), ("configuration", Type::Map));
    let parts = [
        ("nodeProjection", Type::Any),
        ("relationshipProjection", Type::Any),
    ];
    let parameters = [&[name.clone()][..], &parts, std::slice::from_ref(&settings)].concat();
    registry.add("gds.graph.project", "Copies the nodes of some labels, and the relationships of some types between them, into memory.", (&parameters, 3), &[&parts[..], &made].concat(), native::project);
    registry.add(
        "gds.graph.project.estimate",
        "About how much memory a projection takes.",
        (&parameters[1..], 2),
        &ESTIMATE,
        native::estimate,
    );
    let queries = [
        ("nodeQuery", Type::String),
        ("relationshipQuery", Type::String),
    ];
    registry.add(
        "gds.graph.project.cypher",
        "Copies the rows of a query of nodes and of a query of relationships into memory.",
        (&[&[name][..], &queries, &[settings]].concat(), 3),
        &[&queries[..], &made].concat(),
        queries::project,
    );
    registry.add(
        &format!("function {}", aggregate::COLLECTED),
        "The aggregate `gds.graph.project`, given all its rows.",
        (&[("rows", Type::list())], 1),
        &[("value", Type::Map)],
        aggregate::project,
    );
    registry
        .host
        .database()
        .engine()
        .register_rewriter(Arc::new(aggregate::Collector));
}

/// Stores a projection, and gives the row that says so.
fn store(
    call: &Call<'_, '_>,
    mut projection: Projection,
    described: Row,
) -> Result<Row, QueryError> {
    projection.configuration = Value::map(described.iter().cloned());
    let sizes = [
        ("nodeCount", count(projection.nodes.len())),
        ("relationshipCount", count(projection.relationship_count())),
    ];
    call.catalog.put(call, projection, None)?;
    Ok([
        described,
        sizes.into(),
        vec![
            ("graphName", call.argument(0).clone()),
            ("projectMillis", millis(call.began)),
        ],
    ]
    .concat())
}

fn answer(row: Row) -> Answer {
    Answer::Rows(vec![row])
}

/// An erasure could not reach a copy of a personal value.
fn refuse_personal(trace: &SubjectTrace) -> Result<(), QueryError> {
    match trace.subjects() == Subjects::These(Vec::new()) {
        true => Ok(()),
        false => Err(refused(
            "a projection cannot read personal properties, because an erasure could not reach its copy",
        )),
    }
}
