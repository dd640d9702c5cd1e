//! The four modes of an algorithm: `stream` gives its results, `stats` a summary, `mutate` adds the results to the projection, and
//! `write` to the graph.

use std::sync::Arc;

use retrograph_engine::Needs;
use retrograph_engine::QueryError;
use retrograph_engine::functions::Rows;
use retrograph_engine::types::Type;
use retrograph_graph::value::{Map, Value};

use crate::algorithms::{Algorithm, Found, Link, Outcome, Run};
use crate::call::{Answer, Call, Registry, Row, count, millis};
use crate::config::Config;
use crate::listing::{ESTIMATE, estimate};
use crate::projection::{Name, Projection, Relationships, id_value};
use crate::refused;
use crate::selection::Selection;
use crate::writing::{write_nodes, write_relationships};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mode {
    Stream,
    Stats,
    Mutate,
    Write,
}

pub(crate) fn register(registry: &Registry<'_>, algorithm: Algorithm) {
    let algorithm = Arc::new(algorithm);
    let parameters = [("graphName", Type::String), ("configuration", Type::Map)];
    let written = (
        if algorithm.links.is_some() {
            "relationshipsWritten"
        } else {
            "nodePropertiesWritten"
        },
        Type::Integer,
    );
    for (mode, word, what, own) in [
        (Mode::Stream, "stream", "Returns the results", vec![]),
        (Mode::Stats, "stats", "Returns a summary", vec![]),
        (
            Mode::Mutate,
            "mutate",
            "Adds the results to the projection",
            vec![("mutateMillis", Type::Integer), written.clone()],
        ),
        (
            Mode::Write,
            "write",
            "Writes the results to the graph",
            vec![("writeMillis", Type::Integer), written],
        ),
    ] {
        let times = [
            "preProcessingMillis",
            "computeMillis",
            "postProcessingMillis",
        ]
        .map(|name| (name, Type::Integer));
        let columns = match mode {
            Mode::Stream => algorithm.streamed.clone(),
            _ => [
                &algorithm.summary[..],
                &times,
                &own,
                &[("configuration", Type::Map)],
            ]
            .concat(),
        };
        let (name, of, bytes) = (
            format!("gds.{}.{word}", algorithm.name),
            Arc::clone(&algorithm),
            algorithm.bytes,
        );
        let needs = match mode {
            Mode::Write => Needs::WRITE,
            _ => Needs::READ,
        };
        registry.add_with(
            needs,
            &name,
            &format!("{}. {what}.", algorithm.description),
            (&parameters, 1),
            &columns,
            move |call| run(call, &of, mode),
        );
        registry.add(
            &format!("{name}.estimate"),
            "About how much memory the algorithm takes beside its projection.",
            (&parameters, 1),
            &ESTIMATE,
            move |call| {
                let projection = call.projection()?;
                let (nodes, relationships) =
                    (projection.nodes.len(), projection.relationship_count());
                Ok(estimate(
                    call,
                    [nodes, relationships],
                    &[
                        ("nodes", nodes * (bytes + 36)),
                        ("relationships", relationships * 40),
                    ],
                ))
            },
        );
    }
}

fn run(call: &Call<'_, '_>, algorithm: &Algorithm, mode: Mode) -> Result<Answer, QueryError> {
    let (config, mut watcher) = (Config::new(call.name, call.argument(1))?, call.watcher());
    let selection = Selection::new(call.projection()?, &config, &mut watcher)?;
    let [property_key, type_key] = if mode == Mode::Mutate {
        ["mutateProperty", "mutateRelationshipType"]
    } else {
        ["writeProperty", "writeRelationshipType"]
    };
    let target = match (mode, algorithm.links) {
        (Mode::Stream | Mode::Stats, _) => None,
        (_, None) => Some((config.required(property_key)?, None)),
        (_, Some(None)) => Some((
            config.required(property_key)?,
            Some(config.required(type_key)?),
        )),
        (_, Some(Some(fixed))) => Some((fixed.into(), Some(config.required(type_key)?))),
    };
    let prepared = millis(call.began);
    let began = std::time::Instant::now();
    let Outcome { found, summary } = (algorithm.run)(&mut Run {
        selection: &selection,
        config: &config,
        watcher: &mut watcher,
        mode,
        context: call.context,
    })?;
    let mut row: Row = algorithm
        .summary
        .iter()
        .map(|(name, _)| *name)
        .zip(summary)
        .collect();
    row.extend([
        ("preProcessingMillis", prepared),
        ("computeMillis", millis(began)),
        ("postProcessingMillis", Value::Int(0)),
        ("configuration", config.finish()?),
    ]);
    match (mode, found, target) {
        (Mode::Stream, found, _) => Ok(Answer::Streamed(stream(selection, found))),
        (Mode::Mutate, found, Some(target)) => mutate(call, &selection, found, target, row),
        (Mode::Write, Found::Nodes(values), Some((property, _))) => {
            let nodes = (0..).zip(values).filter_map(move |(node, found)| {
                Some((
                    selection.id(node),
                    Map::from([(property.clone(), found?.stored)]),
                ))
            });
            Ok(write_nodes(call, nodes, (row, "nodePropertiesWritten")))
        }
        (Mode::Write, Found::Links(links), Some((property, Some(type_name)))) => {
            let links = links.into_iter().map(move |link| {
                let properties = link
                    .written
                    .into_iter()
                    .map(|(key, value)| (key.into(), value));
                let properties = properties.chain([(property.clone(), Value::Float(link.value))]);
                (
                    link.ends.map(|node| selection.id(node)),
                    properties.collect(),
                )
            });
            Ok(write_relationships(call, links, type_name, row))
        }
        _ => Ok(Answer::Rows(vec![row])),
    }
}

fn stream(selection: Selection, found: Found) -> Rows {
    match found {
        Found::Nodes(values) => {
            let (bytes, mut values) = (size_of_val(&values[..]), (0..).zip(values));
            Rows::found(bytes, move || {
                values.find_map(|(node, found)| Some(found?.into_row(id_value(selection.id(node)))))
            })
        }
        Found::Links(links) => {
            let (bytes, mut links) = (links.iter().map(Link::bytes).sum(), links.into_iter());
            Rows::found(bytes, move || links.next().map(|link| link.row))
        }
    }
}

fn mutate(
    call: &Call<'_, '_>,
    selection: &Selection,
    found: Found,
    (property, type_name): (Name, Option<Name>),
    mut row: Row,
) -> Result<Answer, QueryError> {
    let (began, mut projection) = (
        std::time::Instant::now(),
        Projection::clone(&selection.projection),
    );
    let is_taken = match (found, &type_name) {
        (Found::Links(links), Some(type_name)) => {
            row.push(("relationshipsWritten", count(links.len())));
            let ends = links
                .iter()
                .map(|link| link.ends.map(|node| selection.places[node as usize]))
                .collect();
            let properties = [(
                property.clone(),
                links.iter().map(|link| link.value).collect(),
            )]
            .into();
            projection
                .relationships
                .insert(
                    type_name.clone(),
                    Arc::new(Relationships {
                        ends,
                        properties,
                        ..Relationships::default()
                    }),
                )
                .is_some()
        }
        (Found::Nodes(values), _) => {
            row.push((
                "nodePropertiesWritten",
                count(values.iter().flatten().count()),
            ));
            let mut all = vec![Value::Null; projection.nodes.len()];
            selection
                .places
                .iter()
                .zip(values)
                .for_each(|(place, found)| {
                    all[*place as usize] = found.map_or(Value::Null, |it| it.stored)
                });
            projection
                .properties
                .insert(property.clone(), all.into())
                .is_some()
        }
        (Found::Links(_), None) => false,
    };
    if is_taken {
        return Err(refused(format!(
            "`{}` already exists in the projection",
            type_name.unwrap_or(property)
        )));
    }
    call.catalog
        .put(call, projection, Some(&selection.projection))?;
    row.push(("mutateMillis", millis(began)));
    Ok(Answer::Rows(vec![row]))
}
