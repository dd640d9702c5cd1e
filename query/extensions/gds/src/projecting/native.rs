//! `gds.graph.project` with labels and types, which it reads through the caller's view of the graph.

use std::collections::BTreeMap;
use std::sync::Arc;

use retrograph_algorithms::Watch;
use retrograph_engine::QueryError;
use retrograph_engine::functions::Guard;
use retrograph_graph::ids::{Direction, ElementId, LabelId, NodeId, TypeId};
use retrograph_graph::personal::SubjectTrace;
use retrograph_graph::value::Value;
use retrograph_graph::{GraphRead, ScanCursor};

use super::builder::{node_value, relationship_value};
use super::{answer, refuse_personal, store};
use crate::call::{Answer, Call};
use crate::config::{Config, as_number, names};
use crate::projection::{ALL, Name, Projection, Relationships};
use crate::{listing, refused};

const ORIENTATIONS: [&str; 3] = ["NATURAL", "REVERSE", "UNDIRECTED"];
const AGGREGATIONS: [&str; 7] = ["DEFAULT", "NONE", "SINGLE", "SUM", "MIN", "MAX", "COUNT"];

/// What is said of a projected label or type.
struct Part {
    name: Name,
    /// The label or type in the graph; none for all.
    source: Option<Name>,
    orientation: &'static str,
    /// How parallel relationships are merged; none if they stay.
    aggregation: Option<&'static str>,
    properties: Vec<Property>,
}

#[derive(Clone)]
struct Property {
    name: Name,
    source: Name,
    default: Value,
    aggregation: Option<&'static str>,
}

/// The entries of a name, of a list, or of a map from names to a name or to settings.
fn entries(
    call: &Call<'_, '_>,
    value: &Value,
    source_key: &str,
) -> Result<Vec<(Name, Value)>, QueryError> {
    let settings = |source: &Name| Value::map([(source_key, Value::String(source.clone()))]);
    Ok(match value {
        Value::Null => Vec::new(),
        Value::String(name) => vec![(name.clone(), settings(name))],
        Value::List(items) => items
            .iter()
            .map(|item| entries(call, item, source_key))
            .collect::<Result<Vec<_>, _>>()?
            .concat(),
        Value::Map(map) => map
            .iter()
            .map(|(name, it)| {
                (
                    name.clone(),
                    if let Value::String(source) = it {
                        settings(source)
                    } else {
                        it.clone()
                    },
                )
            })
            .collect(),
        other => {
            return Err(refused(format!(
                "{}() takes a name, a list or a map, not {other}",
                call.name
            )));
        }
    })
}

fn aggregation(config: &Config<'_>) -> Result<Option<&'static str>, QueryError> {
    Ok(Some(config.choice("aggregation", &AGGREGATIONS)?)
        .filter(|at| *at > 1)
        .map(|at| AGGREGATIONS[at]))
}

fn properties(call: &Call<'_, '_>, value: &Value) -> Result<Vec<Property>, QueryError> {
    let property = |(name, settings): (Name, Value)| {
        let config = Config::new(call.name, &settings)?;
        let property = Property {
            source: config.text("property")?.unwrap_or_else(|| name.clone()),
            name,
            default: config.value("defaultValue", Value::Null),
            aggregation: aggregation(&config)?,
        };
        config.finish().map(|_| property)
    };
    entries(call, value, "property")?
        .into_iter()
        .map(property)
        .collect()
}

/// The parts of one argument, and the map that describes them. `key` is `label` or `type`.
fn parts(
    call: &Call<'_, '_>,
    value: &Value,
    key: &str,
    common: &Value,
) -> Result<(Vec<Part>, Value), QueryError> {
    let (mut parts, mut described) = (Vec::new(), Vec::new());
    for (name, settings) in entries(call, value, key)? {
        let config = Config::new(call.name, &settings)?;
        let source = names(&config.value(key, Value::String(name.clone())))
            .and_then(|mut it| it.pop())
            .ok_or_else(|| config.wrong(key, "a string"))?;
        let own = [
            properties(
                call,
                &config.value("properties", Value::Map(Arc::default())),
            )?,
            properties(call, common)?,
        ]
        .concat();
        let mut part = Part {
            name: if *name == *"*" { ALL.into() } else { name },
            source: Some(source).filter(|it| **it != *"*"),
            orientation: ORIENTATIONS[0],
            aggregation: None,
            properties: own,
        };
        if key == "type" {
            (part.orientation, part.aggregation) = (
                ORIENTATIONS[config.choice("orientation", &ORIENTATIONS)?],
                aggregation(&config)?,
            );
            config.flag("indexInverse", false)?;
        }
        described.push((part.name.clone(), config.finish()?));
        parts.push(part);
    }
    match parts.is_empty() {
        true => Err(refused(format!(
            "{}() needs at least one {key}, or '*' for all",
            call.name
        ))),
        false => Ok((parts, Value::map(described))),
    }
}

/// The labels and the types, from the argument at a place on.
fn specification(call: &Call<'_, '_>, at: usize) -> Result<[(Vec<Part>, Value); 2], QueryError> {
    let config = Config::new(call.name, call.argument(at + 2))?;
    let common =
        ["nodeProperties", "relationshipProperties"].map(|key| config.value(key, Value::Null));
    config.flag("validateRelationships", false)?;
    config.finish()?;
    Ok([
        parts(call, call.argument(at), "label", &common[0])?,
        parts(call, call.argument(at + 1), "type", &common[1])?,
    ])
}

/// The id of a name that the caller's view has. A name that a policy hides is refused like one that does not exist.
fn token<T>(part: &Part, what: &str, known: &[(T, Name)]) -> Result<Option<T>, QueryError>
where
    T: Copy,
{
    let find = |name: &Name| {
        known
            .iter()
            .find(|(_, own)| own == name)
            .map(|(id, _)| *id)
            .ok_or_else(|| refused(format!("the graph has no {what} `{name}`")))
    };
    part.source.as_ref().map(find).transpose()
}

pub(super) fn estimate(call: &Call<'_, '_>) -> Result<Answer, QueryError> {
    let ([(labels, _), (types, _)], read) = (specification(call, 0)?, call.context.read);
    let (mut counts, mut bytes) = ([0; 2], [0; 2]);
    for part in &labels {
        let nodes = read.count_nodes(token(part, "label", &read.label_names()?)?)? as usize;
        (counts[0], bytes[0]) = (
            counts[0] + nodes,
            bytes[0] + nodes * (8 + labels.len() + size_of::<Value>() * part.properties.len()),
        );
    }
    for part in &types {
        let relationships =
            read.count_relationships(token(part, "relationship type", &read.type_names()?)?)?
                as usize;
        (counts[1], bytes[1]) = (
            counts[1] + relationships * (1 + usize::from(part.orientation == "UNDIRECTED")),
            bytes[1] + relationships * 8 * (2 + part.properties.len()),
        );
    }
    Ok(listing::estimate(
        call,
        counts,
        &[("nodes", bytes[0]), ("relationships", bytes[1])],
    ))
}

pub(super) fn project(call: &Call<'_, '_>) -> Result<Answer, QueryError> {
    let [(labels, of_labels), (types, of_types)] = specification(call, 1)?;
    let trace = Arc::new(SubjectTrace::default());
    let mut copier = Copier {
        read: call.context.read.clone().traced(Some(Arc::clone(&trace))),
        watcher: call.watcher(),
        projection: Projection::default(),
    };
    copier.copy_nodes(&labels)?;
    let known = copier.read.type_names()?;
    for part in &types {
        let relationships =
            copier.relationships(part, token(part, "relationship type", &known)?)?;
        copier
            .projection
            .relationships
            .insert(part.name.clone(), Arc::new(relationships));
    }
    refuse_personal(&trace)?;
    store(
        call,
        copier.projection,
        vec![
            ("nodeProjection", of_labels),
            ("relationshipProjection", of_types),
        ],
    )
    .map(answer)
}

struct Copier<'c> {
    read: GraphRead,
    watcher: Guard<'c>,
    projection: Projection,
}

impl Copier<'_> {
    fn scan(&mut self, label: Option<LabelId>) -> Result<Vec<NodeId>, QueryError> {
        let (mut nodes, mut cursor) = (Vec::new(), ScanCursor::default());
        loop {
            let before = nodes.len();
            match label {
                Some(label) => self
                    .read
                    .scan_label(label, &mut cursor, 4_096, &mut nodes)?,
                None => self.read.scan_nodes(&mut cursor, 4_096, &mut nodes)?,
            }
            self.watcher.keep(24 * (nodes.len() - before))?;
            if cursor.is_done() {
                return Ok(nodes);
            }
        }
    }

    /// The values of a property on some elements. At least one of them has to have it, unless there is a default.
    fn values(
        &mut self,
        elements: impl ExactSizeIterator<Item = ElementId>,
        property: &Property,
        mut each: impl FnMut(usize, Value) -> Result<(), QueryError>,
    ) -> Result<(), QueryError> {
        let (key, mut is_found) = (
            self.read.catalog().key(&property.source),
            elements.len() == 0 || !property.default.is_null() || *property.source == *"*",
        );
        for (at, element) in elements.enumerate() {
            self.watcher.work(1)?;
            let value = key
                .map(|key| self.read.property(element, key))
                .transpose()?
                .unwrap_or_default();
            is_found |= !value.is_null();
            each(
                at,
                if value.is_null() {
                    property.default.clone()
                } else {
                    value
                },
            )?;
        }
        match is_found {
            true => Ok(()),
            false => Err(refused(format!(
                "no projected element has the property `{}`; give it a `defaultValue`",
                property.source
            ))),
        }
    }

    fn copy_nodes(&mut self, parts: &[Part]) -> Result<(), QueryError> {
        let known = self.read.label_names()?;
        let members = parts
            .iter()
            .map(|part| self.scan(token(part, "label", &known)?))
            .collect::<Result<Vec<_>, _>>()?;
        let mut nodes = members.concat();
        nodes.sort_unstable();
        nodes.dedup();
        u32::try_from(nodes.len() + 1)
            .map_err(|_| refused("a projection has fewer than 2³² nodes"))?;
        let mut properties = BTreeMap::<Name, Vec<Value>>::new();
        for (part, members) in parts.iter().zip(&members) {
            self.watcher
                .keep(nodes.len() * (1 + size_of::<Value>() * part.properties.len()))?;
            let (places, mut has) = (
                Vec::from_iter(members.iter().filter_map(|id| nodes.binary_search(id).ok())),
                vec![false; nodes.len()],
            );
            places.iter().for_each(|place| has[*place] = true);
            self.projection.labels.insert(part.name.clone(), has.into());
            for property in &part.properties {
                let values = properties
                    .entry(property.name.clone())
                    .or_insert_with(|| vec![Value::Null; nodes.len()]);
                self.values(
                    members.iter().map(|id| (*id).into()),
                    property,
                    |at, value| {
                        node_value(&property.source, value).map(|value| values[places[at]] = value)
                    },
                )?;
            }
        }
        (self.projection.nodes, self.projection.properties) = (
            nodes.into(),
            properties
                .into_iter()
                .map(|(name, values)| (name, values.into()))
                .collect(),
        );
        Ok(())
    }

    fn relationships(
        &mut self,
        part: &Part,
        type_id: Option<TypeId>,
    ) -> Result<Relationships, QueryError> {
        let mut set = Relationships {
            is_undirected: part.orientation == "UNDIRECTED",
            ..Relationships::default()
        };
        for (from, node) in (0..).zip(self.projection.nodes.iter()) {
            let before = set.ends.len();
            self.read.expand(
                *node,
                Some(Direction::Outgoing),
                type_id.as_slice(),
                |other, id, _| {
                    if let Some(to) = self.projection.place(other) {
                        let is_turned =
                            part.orientation == "REVERSE" || (set.is_undirected && to < from);
                        set.ends
                            .push(if is_turned { [to, from] } else { [from, to] });
                        set.ids.push(id);
                    }
                },
            )?;
            self.watcher
                .keep((set.ends.len() - before) * 16 * (2 + part.properties.len()))?;
        }
        for property in &part.properties {
            let (mut values, default) = (
                Vec::with_capacity(set.ids.len()),
                as_number(&property.default).unwrap_or(f64::NAN),
            );
            let is_counted = property.aggregation.or(part.aggregation) == Some("COUNT");
            self.values(
                set.ids.iter().map(|id| (*id).into()),
                property,
                |_, value| {
                    values.push(if is_counted {
                        f64::from(*property.source == *"*" || !value.is_null())
                    } else {
                        relationship_value(&property.source, &value, default)?
                    });
                    Ok(())
                },
            )?;
            set.properties.insert(property.name.clone(), values);
        }
        let merges =
            part.aggregation.is_some() || part.properties.iter().any(|it| it.aggregation.is_some());
        Ok(if merges { merged(&set, part) } else { set })
    }
}

/// One relationship for each pair of ends.
fn merged(set: &Relationships, part: &Part) -> Relationships {
    let mut order = Vec::from_iter(0..set.ends.len());
    order.sort_by_key(|at| set.ends[*at]);
    let groups = || order.chunk_by(|one, other| set.ends[*one] == set.ends[*other]);
    let properties = part.properties.iter().map(|property| {
        let merge = match property.aggregation.or(part.aggregation) {
            Some("SUM" | "COUNT") => |sum: f64, value: f64| sum + value,
            Some("MIN") => f64::min,
            Some("MAX") => f64::max,
            _ => |first, _| first,
        };
        let values = &set.properties[&property.name];
        (
            property.name.clone(),
            groups()
                .map(|group| {
                    group
                        .iter()
                        .map(|at| values[*at])
                        .filter(|it| !it.is_nan())
                        .reduce(merge)
                        .unwrap_or(f64::NAN)
                })
                .collect(),
        )
    });
    Relationships {
        is_undirected: set.is_undirected,
        ends: groups().map(|group| set.ends[group[0]]).collect(),
        ids: Vec::new(),
        properties: properties.collect(),
    }
}
