//! The procedures that list and drop projections, and those that clients ask about the server.

use std::sync::Arc;

use retrograph_engine::QueryError;
use retrograph_engine::functions::instant_utc;
use retrograph_engine::types::Type;
use retrograph_graph::value::Value;

use crate::call::{Answer, Call, Registry, Row, count};
use crate::config::names;
use crate::projection::{Name, Projection};
use crate::{distribution, refused};

static DESCRIBED: [(&str, Type); 14] = [
    ("degreeDistribution", Type::Map),
    ("graphName", Type::String),
    ("database", Type::String),
    ("databaseLocation", Type::String),
    ("memoryUsage", Type::String),
    ("sizeInBytes", Type::Integer),
    ("nodeCount", Type::Integer),
    ("relationshipCount", Type::Integer),
    ("configuration", Type::Map),
    ("density", Type::Float),
    ("creationTime", Type::DateTime),
    ("modificationTime", Type::DateTime),
    ("schema", Type::Map),
    ("schemaWithOrientation", Type::Map),
];

pub(crate) static ESTIMATE: [(&str, Type); 9] = [
    ("requiredMemory", Type::String),
    ("treeView", Type::String),
    ("mapView", Type::Map),
    ("bytesMin", Type::Integer),
    ("bytesMax", Type::Integer),
    ("nodeCount", Type::Integer),
    ("relationshipCount", Type::Integer),
    ("heapPercentageMin", Type::Float),
    ("heapPercentageMax", Type::Float),
];

pub(crate) fn register(registry: &Registry<'_>) {
    let name = [("graphName", Type::String)];
    registry.add(
        "gds.graph.list",
        "The caller's projections of this graph, or the one of a name.",
        (&name, 0),
        &DESCRIBED,
        |call| {
            let all = call.catalog.list(&call.owner()?).into_iter();
            let wanted = all.filter(
                |(name, ..)| !matches!(call.argument(0), Value::String(wanted) if wanted != name),
            );
            Ok(Answer::Rows(
                wanted
                    .filter(|(name, ..)| call.catalog.get(call, name).is_ok())
                    .map(|it| describe(call, &it, call.context.asks_for(0)))
                    .collect(),
            ))
        },
    );
    let dropping = [
        ("graphName", Type::Any),
        ("failIfMissing", Type::Boolean),
        ("dbName", Type::String),
        ("username", Type::String),
    ];
    registry.add("gds.graph.drop", "Removes a projection of the caller, or a list of them, and frees its memory.", (&dropping, 1), &DESCRIBED[1..], |call| {
        let names = names(call.argument(0)).ok_or_else(|| refused("gds.graph.drop() takes a name, or a list of names"))?;
        let origin = &call.context.caller.origin;
        let is_other = |at, own: Option<&str>| matches!(call.argument(at), Value::String(name) if !name.is_empty() && Some(&**name) != own);
        if is_other(2, Some(origin.database())) || is_other(3, origin.user.as_deref()) {
            return Err(refused("gds.graph.drop() removes only the caller's own projections of the session's graph"));
        }
        let dropped = call.catalog.remove(&call.owner()?, &names, *call.argument(1) != Value::Bool(false))?;
        Ok(Answer::Rows(dropped.iter().map(|it| describe(call, it, false)).collect()))
    });
    let exists = [("graphName", Type::String), ("exists", Type::Boolean)];
    for (procedure, columns) in [
        ("gds.graph.exists", &exists[..]),
        ("function gds.graph.exists", &exists[1..]),
    ] {
        registry.add(
            procedure,
            "Whether the caller has a projection of a name.",
            (&name, 1),
            columns,
            |call| {
                let exists = call
                    .catalog
                    .get(call, &call.text(0, "the name of a projection")?)
                    .is_ok();
                Ok(Answer::Rows(vec![vec![
                    ("graphName", call.argument(0).clone()),
                    ("exists", Value::Bool(exists)),
                ]]))
            },
        );
    }
    let progress = [
        ("jobId", Type::String),
        ("taskName", Type::String),
        ("progress", Type::String),
        ("status", Type::String),
    ];
    registry.add("gds.listProgress", "Algorithms report no progress, so this lists nothing. `SHOW TRANSACTIONS` lists the running queries.", (&progress[..1], 0), &progress, no_progress);
}

/// The Python client polls for a job, and knows these words.
fn no_progress(call: &Call<'_, '_>) -> Result<Answer, QueryError> {
    match call.argument(0) {
        Value::String(job) if !job.is_empty() => {
            Err(refused(format!("No task with job id `{job}` was found")))
        }
        _ => Ok(Answer::Rows(Vec::new())),
    }
}

fn size_text(bytes: usize) -> String {
    match bytes {
        ..10_240 => format!("{bytes} Bytes"),
        10_240..10_485_760 => format!("{} KiB", bytes >> 10),
        _ => format!("{} MiB", bytes >> 20),
    }
}

/// The row of an estimate that consists of some parts. The share is that of the memory of one query.
pub(crate) fn estimate(
    call: &Call<'_, '_>,
    [nodes, relationships]: [usize; 2],
    parts: &[(&str, usize)],
) -> Answer {
    let bytes: usize = parts.iter().map(|(_, bytes)| bytes).sum();
    let component = |name: &str, bytes, within: Vec<Value>| {
        Value::map([
            ("name", name.into()),
            ("memoryUsage", Value::string(size_text(bytes))),
            ("components", Value::list(within)),
        ])
    };
    let tree = Vec::from_iter(
        parts
            .iter()
            .map(|(name, bytes)| format!("|-- {name}: {}", size_text(*bytes))),
    );
    let share = Value::Float(100.0 * bytes as f64 / call.context.memory.bytes_max.max(1) as f64);
    Answer::Rows(vec![vec![
        ("requiredMemory", Value::string(size_text(bytes))),
        (
            "treeView",
            Value::string(format!(
                "Memory Estimation: {}\n{}\n",
                size_text(bytes),
                tree.join("\n")
            )),
        ),
        (
            "mapView",
            component(
                "Memory Estimation",
                bytes,
                parts
                    .iter()
                    .map(|(name, bytes)| component(name, *bytes, Vec::new()))
                    .collect(),
            ),
        ),
        ("bytesMin", count(bytes)),
        ("bytesMax", count(bytes)),
        ("nodeCount", count(nodes)),
        ("relationshipCount", count(relationships)),
        ("heapPercentageMin", share.clone()),
        ("heapPercentageMax", share),
    ]])
}

fn describe(
    call: &Call<'_, '_>,
    (name, projection, bytes): &(Name, Arc<Projection>, usize),
    with_degrees: bool,
) -> Row {
    let (nodes, relationships) = (projection.nodes.len(), projection.relationship_count());
    vec![
        (
            "degreeDistribution",
            if with_degrees {
                distribution::of_sizes(degrees(projection))
            } else {
                Value::Null
            },
        ),
        ("graphName", Value::String(name.clone())),
        ("database", call.context.caller.origin.database().into()),
        ("databaseLocation", "local".into()),
        ("memoryUsage", Value::string(size_text(*bytes))),
        ("sizeInBytes", count(*bytes)),
        ("nodeCount", count(nodes)),
        ("relationshipCount", count(relationships)),
        ("configuration", projection.configuration.clone()),
        (
            "density",
            Value::Float(if nodes > 1 {
                relationships as f64 / (nodes as f64 * (nodes - 1) as f64)
            } else {
                0.0
            }),
        ),
        ("creationTime", instant_utc(projection.times[0])),
        ("modificationTime", instant_utc(projection.times[1])),
        ("schema", schema(projection, false)),
        ("schemaWithOrientation", schema(projection, true)),
    ]
}

fn degrees(projection: &Projection) -> Vec<usize> {
    let mut degrees = vec![0; projection.nodes.len()];
    for relationships in projection.relationships.values() {
        let ends = relationships
            .ends
            .iter()
            .flat_map(|ends| &ends[..=usize::from(relationships.is_undirected)]);
        ends.for_each(|node| degrees[*node as usize] += 1);
    }
    degrees
}

fn schema(projection: &Projection, with_orientation: bool) -> Value {
    let of_label = |has: &[bool]| {
        let first = |values: &[Value]| {
            values
                .iter()
                .zip(has)
                .find(|(value, has)| **has && !value.is_null())
                .map(|(value, _)| value.clone())
        };
        Value::map(projection.properties.iter().filter_map(|(name, values)| {
            let kind = match first(values)? {
                Value::Int(_) => "Integer",
                Value::Float(_) => "Float",
                _ => "List of Float",
            };
            Some((name.clone(), kind.into()))
        }))
    };
    let relationships = projection.relationships.iter().map(|(name, set)| {
        let properties = Value::map(
            set.properties
                .keys()
                .map(|key| (key.clone(), "Float".into())),
        );
        let direction = if set.is_undirected {
            "UNDIRECTED"
        } else {
            "DIRECTED"
        };
        (
            name.clone(),
            if with_orientation {
                Value::map([("direction", direction.into()), ("properties", properties)])
            } else {
                properties
            },
        )
    });
    let nodes = Value::map(
        projection
            .labels
            .iter()
            .map(|(name, has)| (name.clone(), of_label(has))),
    );
    Value::map([
        ("nodes", nodes),
        ("relationships", Value::map(relationships)),
        ("graphProperties", Value::Map(Arc::default())),
    ])
}
