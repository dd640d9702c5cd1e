//! Procedures that describe the data of a view: which properties the nodes of which labels have, of
//! which types, and which relationships lie between them.
//!
//! The store keeps no such statistics by version, so they are computed by a scan of the view. With
//! `sample: n`, the APOC procedures look at the properties of every n-th element only, once they
//! have seen a thousand of its kind; what `db.schema.nodeTypeProperties` says is of all.

mod counts;
mod observed;
mod scan;
mod sketch;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use retrograph_graph::GraphRead;
use retrograph_graph::value::{Map, Value};

use super::{Sink, procedure, with_arguments};
use crate::base::error::{QueryError, RuntimeError};
use crate::base::schema_items::{constraint_items, index_items, quoted};
use crate::base::types::Type;
use crate::functions::{CallContext, Procedure, list, text};

/// The properties of a group of elements.
#[derive(Clone, Debug, Default)]
struct Group {
    /// How many elements it has.
    elements: u64,
    /// By key: how many have it, and the types of the values.
    properties: BTreeMap<Arc<str>, (u64, BTreeSet<&'static str>)>,
}

/// Start, type and end.
type Between<L> = (L, Arc<str>, L);

/// How many relationships, and the labels at their other ends.
type Ends = (u64, BTreeSet<Arc<str>>);

/// For each type at a label: the direction in which it is found first, and its ends in that.
type Walks = BTreeMap<Arc<str>, (&'static str, Ends)>;

/// What the data of a view looks like.
#[derive(Debug, Default)]
struct Shape {
    /// By set of labels.
    nodes: BTreeMap<Vec<Arc<str>>, Group>,
    /// By type.
    relationships: BTreeMap<Arc<str>, Group>,
    /// How many relationships of a type lie between nodes of two sets of labels.
    between: BTreeMap<Between<Vec<Arc<str>>>, u64>,
}

/// The names of types as openCypher writes them, `LIST OF …` for lists.
fn type_of(value: &Value) -> &'static str {
    match value {
        Value::List(items) => match items.first() {
            Some(Value::String(_)) => "LIST OF STRING",
            Some(Value::Int(_)) => "LIST OF INTEGER",
            Some(Value::Float(_)) => "LIST OF FLOAT",
            Some(Value::Bool(_)) => "LIST OF BOOLEAN",
            _ => "LIST",
        },
        other => other.type_name(),
    }
}

/// The same as drivers of other languages know them: `StringArray`, `Long`.
fn java_name(kind: &str) -> &'static str {
    match kind {
        "BOOLEAN" => "Boolean",
        "INTEGER" => "Long",
        "FLOAT" => "Double",
        "STRING" => "String",
        "BYTES" => "ByteArray",
        "DATE" => "Date",
        "LOCAL TIME" => "LocalTime",
        "ZONED TIME" => "Time",
        "LOCAL DATETIME" => "LocalDateTime",
        "ZONED DATETIME" => "DateTime",
        "DURATION" => "Duration",
        "POINT" => "Point",
        "VECTOR" => "Vector",
        "LIST OF STRING" => "StringArray",
        "LIST OF INTEGER" => "LongArray",
        "LIST OF FLOAT" => "DoubleArray",
        "LIST OF BOOLEAN" => "BooleanArray",
        "LIST" => "Array",
        _ => "Any",
    }
}

/// The same as APOC writes them: `DATE_TIME`, `LIST`.
fn apoc_name(kind: &str) -> &'static str {
    match kind {
        "BOOLEAN" => "BOOLEAN",
        "INTEGER" => "INTEGER",
        "FLOAT" => "FLOAT",
        "STRING" => "STRING",
        "BYTES" => "BYTES",
        "DATE" => "DATE",
        "LOCAL TIME" => "LOCAL_TIME",
        "ZONED TIME" => "TIME",
        "LOCAL DATETIME" => "LOCAL_DATE_TIME",
        "ZONED DATETIME" => "DATE_TIME",
        "DURATION" => "DURATION",
        "POINT" => "POINT",
        _ if kind.starts_with("LIST") => "LIST",
        _ => "ANY",
    }
}

impl Group {
    fn merge(&mut self, other: &Self) {
        self.elements += other.elements;
        for (key, (count, types)) in &other.properties {
            let entry = self.properties.entry(Arc::clone(key)).or_default();
            entry.0 += count;
            entry.1.extend(types);
        }
    }
}

impl Shape {
    /// Leaves out the labels and types that a call does not ask for.
    fn only(mut self, config: Option<&Map>) -> Result<Self, QueryError> {
        let Some(config) = config else {
            return Ok(self);
        };
        let labels = Chosen::of(
            config,
            &["labels", "includeLabels"],
            &["excludes", "excludeLabels"],
        )?;
        let types = Chosen::of(config, &["rels", "includeRels"], &["excludeRels"])?;
        if labels.is_all() && types.is_all() {
            return Ok(self);
        }
        let of = |all: Vec<Arc<str>>| -> Vec<Arc<str>> {
            all.into_iter().filter(|label| labels.has(label)).collect()
        };
        let mut nodes: BTreeMap<Vec<Arc<str>>, Group> = BTreeMap::new();
        for (all, group) in self.nodes {
            nodes.entry(of(all)).or_default().merge(&group);
        }
        self.relationships.retain(|name, _| types.has(name));
        let mut between = BTreeMap::new();
        for ((starts, type_name, ends), count) in self.between {
            if types.has(&type_name) {
                *between
                    .entry((of(starts), type_name, of(ends)))
                    .or_default() += count;
            }
        }
        Ok(Self {
            nodes,
            relationships: self.relationships,
            between,
        })
    }

    /// Nodes by single label.
    fn by_label(&self) -> BTreeMap<Arc<str>, Group> {
        let mut groups: BTreeMap<Arc<str>, Group> = BTreeMap::new();
        for (labels, group) in &self.nodes {
            for label in labels {
                groups.entry(Arc::clone(label)).or_default().merge(group);
            }
        }
        groups
    }

    /// The relationships at each label.
    fn walks(&self) -> BTreeMap<&Arc<str>, Walks> {
        let mut all: BTreeMap<_, Walks> = BTreeMap::new();
        for ((starts, type_name, ends), count) in &self.between {
            let outgoing = starts.iter().map(|label| (label, ends, "out"));
            for (label, others, direction) in
                outgoing.chain(ends.iter().map(|label| (label, starts, "in")))
            {
                let walk = all.entry(label).or_default().entry(type_name.clone());
                let (first, (sum, labels)) = walk.or_insert((direction, Ends::default()));
                if *first == direction {
                    *sum += count;
                    labels.extend(others.iter().cloned());
                }
            }
        }
        all
    }

    /// Counts of relationships by single labels: (start, type, end).
    fn by_labels(&self) -> BTreeMap<Between<Arc<str>>, u64> {
        let mut counts = BTreeMap::new();
        for ((starts, type_name, ends), count) in &self.between {
            for start in starts {
                for end in ends {
                    let key = (Arc::clone(start), Arc::clone(type_name), Arc::clone(end));
                    *counts.entry(key).or_default() += count;
                }
            }
        }
        counts
    }
}

/// Names that a call asks for.
#[derive(Default)]
struct Chosen {
    included: BTreeSet<Arc<str>>,
    excluded: BTreeSet<Arc<str>>,
}

impl Chosen {
    /// Reads them from settings; those of the first name that is there count.
    fn of(config: &Map, included: &[&str], excluded: &[&str]) -> Result<Self, QueryError> {
        let names = |settings: &[&str]| {
            let found = settings.iter().find_map(|setting| {
                let names = config.get(*setting)?;
                (*names != Value::Null).then_some((setting, names))
            });
            let Some((setting, names)) = found else {
                return Ok(BTreeSet::new());
            };
            let wrong = || -> QueryError {
                RuntimeError::type_error(format!("{setting} is given by a list of names")).into()
            };
            let Value::List(names) = names else {
                return Err(wrong());
            };
            let names = names.iter().map(|name| match name {
                Value::String(name) => Ok(Arc::clone(name)),
                _ => Err(wrong()),
            });
            names.collect()
        };
        Ok(Self {
            included: names(included)?,
            excluded: names(excluded)?,
        })
    }

    fn is_all(&self) -> bool {
        self.included.is_empty() && self.excluded.is_empty()
    }

    fn has(&self, name: &str) -> bool {
        (self.included.is_empty() || self.included.contains(name)) && !self.excluded.contains(name)
    }
}

/// Which properties of a label or type are indexed, unique, required.
#[derive(Default)]
struct Ruled {
    indexed: BTreeSet<(bool, Arc<str>, Arc<str>)>,
    unique: BTreeSet<(bool, Arc<str>, Arc<str>)>,
    required: BTreeSet<(bool, Arc<str>, Arc<str>)>,
}

impl Ruled {
    fn of(read: &GraphRead) -> Self {
        use retrograph_cypher::ast::ConstraintSort;
        let mut ruled = Self::default();
        for item in index_items(read) {
            for name in &item.names {
                for property in &item.properties {
                    let place = (item.is_relationship, Arc::clone(name), Arc::clone(property));
                    ruled.indexed.insert(place);
                }
            }
        }
        for item in constraint_items(read) {
            for property in &item.properties {
                let place = (
                    item.is_relationship,
                    Arc::clone(&item.target),
                    Arc::clone(property),
                );
                match item.sort {
                    ConstraintSort::Unique => drop(ruled.unique.insert(place)),
                    ConstraintSort::Key => {
                        ruled.unique.insert(place.clone());
                        ruled.required.insert(place);
                    }
                    ConstraintSort::Exists => drop(ruled.required.insert(place)),
                    ConstraintSort::Typed | ConstraintSort::Personal => {}
                }
            }
        }
        ruled
    }
}

fn whole(count: u64) -> Value {
    Value::Int(i64::try_from(count).unwrap_or(i64::MAX))
}

fn strings() -> Type {
    Type::List(Box::new(Type::String))
}

pub(crate) fn procedures() -> Vec<Procedure> {
    let config = || [("config", Type::Map)];
    let graph = |name: &str| {
        with_arguments(
            name,
            "A node for each label and a relationship for each type between two labels, with their numbers.",
            &config(),
            0,
            &[
                ("nodes", Type::List(Box::new(Type::Node))),
                ("relationships", Type::List(Box::new(Type::Relationship))),
            ],
            sketch::meta_graph,
        )
    };
    vec![
        procedure(
            "db.schema.nodeTypeProperties",
            "The properties of the nodes of each set of labels: their types, and whether all have them.",
            &[
                ("nodeType", Type::String),
                ("nodeLabels", strings()),
                ("propertyName", Type::String),
                ("propertyTypes", strings()),
                ("mandatory", Type::Boolean),
            ],
            node_type_properties,
        ),
        procedure(
            "db.schema.relTypeProperties",
            "The properties of the relationships of each type: their types, and whether all have them.",
            &[
                ("relType", Type::String),
                ("propertyName", Type::String),
                ("propertyTypes", strings()),
                ("mandatory", Type::Boolean),
            ],
            rel_type_properties,
        ),
        procedure(
            "db.schema.visualization",
            "A node for each label and a relationship for each type between two labels.",
            &[
                ("nodes", Type::List(Box::new(Type::Node))),
                ("relationships", Type::List(Box::new(Type::Relationship))),
            ],
            sketch::visualization,
        ),
        with_arguments(
            "apoc.meta.nodeTypeProperties",
            "The properties of the nodes of each set of labels: their types, and how many have them.",
            &config(),
            0,
            &[
                ("nodeType", Type::String),
                ("nodeLabels", strings()),
                ("propertyName", Type::String),
                ("propertyTypes", strings()),
                ("mandatory", Type::Boolean),
                ("propertyObservations", Type::Integer),
                ("totalObservations", Type::Integer),
            ],
            observed::nodes,
        ),
        with_arguments(
            "apoc.meta.relTypeProperties",
            "The properties of the relationships of each type: their types, and how many have them.",
            &config(),
            0,
            &[
                ("relType", Type::String),
                ("sourceNodeLabels", strings()),
                ("targetNodeLabels", strings()),
                ("propertyName", Type::String),
                ("propertyTypes", strings()),
                ("mandatory", Type::Boolean),
                ("propertyObservations", Type::Integer),
                ("totalObservations", Type::Integer),
            ],
            observed::relationships,
        ),
        graph("apoc.meta.graph"),
        graph("apoc.meta.graphSample"),
        graph("apoc.meta.subGraph"),
        with_arguments(
            "apoc.meta.data",
            "The properties of labels and types, and the relationships between labels, row by row.",
            &config(),
            0,
            &[
                ("label", Type::String),
                ("property", Type::String),
                ("count", Type::Integer),
                ("unique", Type::Boolean),
                ("index", Type::Boolean),
                ("existence", Type::Boolean),
                ("type", Type::String),
                ("array", Type::Boolean),
                ("sample", Type::list()),
                ("left", Type::Integer),
                ("right", Type::Integer),
                ("other", strings()),
                ("otherLabels", strings()),
                ("elementType", Type::String),
            ],
            meta_data,
        ),
        with_arguments(
            "apoc.meta.schema",
            "The labels and types with their properties and relationships, as one map.",
            &config(),
            0,
            &[("value", Type::Map)],
            meta_schema,
        ),
        procedure(
            "apoc.meta.stats",
            "Numbers of labels, types, keys, nodes and relationships.",
            &[
                ("labelCount", Type::Integer),
                ("relTypeCount", Type::Integer),
                ("propertyKeyCount", Type::Integer),
                ("nodeCount", Type::Integer),
                ("relCount", Type::Integer),
                ("labels", Type::Map),
                ("relTypes", Type::Map),
                ("relTypesCount", Type::Map),
                ("stats", Type::Map),
            ],
            counts::meta_stats,
        ),
        with_arguments(
            "apoc.schema.nodes",
            "The indexes and constraints on nodes.",
            &config(),
            0,
            &[
                ("name", Type::String),
                ("label", Type::Any),
                ("properties", strings()),
                ("status", Type::String),
                ("type", Type::String),
                ("failure", Type::String),
                ("populationProgress", Type::Float),
                ("size", Type::Integer),
                ("valuesSelectivity", Type::Float),
                ("userDescription", Type::String),
            ],
            counts::schema_nodes,
        ),
        with_arguments(
            "apoc.schema.relationships",
            "The indexes and constraints on relationships.",
            &config(),
            0,
            &[
                ("name", Type::String),
                ("type", Type::String),
                ("properties", strings()),
                ("status", Type::String),
                ("relationshipType", Type::Any),
            ],
            counts::schema_relationships,
        ),
    ]
}

/// A row for each property of a group; one without property if it has none.
fn property_rows(
    group: &Group,
    mut row: impl FnMut(Value, Value, Value) -> Result<(), QueryError>,
) -> Result<(), QueryError> {
    if group.properties.is_empty() {
        return row(Value::Null, Value::Null, Value::Bool(false));
    }
    for (key, (count, types)) in &group.properties {
        let types = list(types.iter().map(|kind| text(java_name(kind))));
        let is_mandatory = *count == group.elements;
        row(Value::String(key.clone()), types, Value::Bool(is_mandatory))?;
    }
    Ok(())
}

fn node_type_properties(context: &mut CallContext<'_>, sink: Sink<'_>) -> Result<(), QueryError> {
    for (labels, group) in Shape::of_nodes(context, 1)?.nodes {
        let quoted: Vec<String> = labels
            .iter()
            .map(|label| format!(":{}", quoted(label)))
            .collect();
        let node_type = text(quoted.concat());
        let names = list(labels.iter().map(text));
        property_rows(&group, |key, types, mandatory| {
            sink(vec![
                node_type.clone(),
                names.clone(),
                key,
                types,
                mandatory,
            ])
        })?;
    }
    Ok(())
}

fn rel_type_properties(context: &mut CallContext<'_>, sink: Sink<'_>) -> Result<(), QueryError> {
    for (type_name, group) in Shape::of(context, Some(1))?.relationships {
        let rel_type = text(format!(":{}", quoted(&type_name)));
        property_rows(&group, |key, types, mandatory| {
            sink(vec![rel_type.clone(), key, types, mandatory])
        })?;
    }
    Ok(())
}

fn config_of(arguments: &[Value]) -> Option<&Map> {
    match arguments.first() {
        Some(Value::Map(config)) => Some(config),
        _ => None,
    }
}

/// The step of a sample: every n-th element.
fn step_of(arguments: &[Value]) -> Result<u64, QueryError> {
    let Some(Value::Map(config)) = arguments.first() else {
        return Ok(1);
    };
    match config.get("sample") {
        None | Some(Value::Null) => Ok(1),
        // -1 asks for all.
        Some(Value::Int(step)) => Ok(u64::try_from(*step).unwrap_or(1).max(1)),
        Some(other) => Err(RuntimeError::type_error(format!(
            "sample is given by an integer, not by {}",
            other.type_name()
        ))
        .into()),
    }
}

fn meta_data(
    context: &mut CallContext<'_>,
    arguments: &[Value],
    sink: Sink<'_>,
) -> Result<(), QueryError> {
    let shape = Shape::of(context, Some(step_of(arguments)?))?.only(config_of(arguments))?;
    let ruled = Ruled::of(context.read);
    let groups = shape
        .by_label()
        .into_iter()
        .map(|(name, group)| (false, name, group))
        .chain(
            shape
                .relationships
                .iter()
                .map(|(name, group)| (true, name.clone(), group.clone())),
        );
    for (is_relationship, name, group) in groups {
        let element = match is_relationship {
            true => "relationship",
            false => "node",
        };
        for (key, (count, types)) in &group.properties {
            let place = (is_relationship, name.clone(), key.clone());
            let kinds: BTreeSet<&str> = types.iter().map(|kind| apoc_name(kind)).collect();
            let kind = match kinds.len() {
                1 => kinds.first().copied().unwrap_or("ANY"),
                _ => "ANY",
            };
            sink(vec![
                Value::String(name.clone()),
                Value::String(key.clone()),
                whole(*count),
                Value::Bool(ruled.unique.contains(&place)),
                Value::Bool(ruled.indexed.contains(&place)),
                Value::Bool(ruled.required.contains(&place)),
                text(kind),
                Value::Bool(kind == "LIST"),
                Value::Null,
                Value::Int(0),
                Value::Int(0),
                list([]),
                list([]),
                text(element),
            ])?;
        }
    }
    let mut ends: BTreeMap<(Arc<str>, Arc<str>), Ends> = BTreeMap::new();
    for ((starts, type_name, others), count) in &shape.between {
        for start in starts {
            let entry = ends.entry((start.clone(), type_name.clone())).or_default();
            entry.0 += count;
            entry.1.extend(others.iter().cloned());
        }
    }
    for ((start, type_name), (count, others)) in ends {
        let others = list(others.iter().map(text));
        // Once as a property of the nodes, once of the relationships.
        for (label, property, element) in [
            (&start, &type_name, "node"),
            (&type_name, &start, "relationship"),
        ] {
            sink(vec![
                Value::String(Arc::clone(label)),
                Value::String(Arc::clone(property)),
                whole(count),
                Value::Bool(false),
                Value::Bool(false),
                Value::Bool(false),
                text("RELATIONSHIP"),
                Value::Bool(count > 1),
                Value::Null,
                whole(count),
                Value::Int(0),
                others.clone(),
                list([]),
                text(element),
            ])?;
        }
    }
    Ok(())
}

fn map(entries: impl IntoIterator<Item = (Arc<str>, Value)>) -> Value {
    Value::Map(Arc::new(entries.into_iter().collect::<Map>()))
}

fn meta_schema(
    context: &mut CallContext<'_>,
    arguments: &[Value],
    sink: Sink<'_>,
) -> Result<(), QueryError> {
    let shape = Shape::of(context, Some(step_of(arguments)?))?.only(config_of(arguments))?;
    let ruled = Ruled::of(context.read);
    let properties = |is_relationship: bool, name: &Arc<str>, group: &Group| {
        map(group.properties.iter().map(|(key, (_, types))| {
            let place = (is_relationship, name.clone(), key.clone());
            let kinds: BTreeSet<&str> = types.iter().map(|kind| apoc_name(kind)).collect();
            let kind = match kinds.len() {
                1 => kinds.first().copied().unwrap_or("ANY"),
                _ => "ANY",
            };
            let described = map([
                ("type".into(), text(kind)),
                ("array".into(), Value::Bool(kind == "LIST")),
                (
                    "existence".into(),
                    Value::Bool(ruled.required.contains(&place)),
                ),
                (
                    "indexed".into(),
                    Value::Bool(ruled.indexed.contains(&place)),
                ),
                ("unique".into(), Value::Bool(ruled.unique.contains(&place))),
            ]);
            (key.clone(), described)
        }))
    };
    let mut all: Map = Map::default();
    let mut walks = shape.walks();
    for (label, group) in shape.by_label() {
        let walks = walks.remove(&label).unwrap_or_default();
        let relationships = map(walks
            .into_iter()
            .map(|(name, (direction, (count, others)))| {
                let of_type = shape.relationships.get(&name).cloned().unwrap_or_default();
                let described = map([
                    ("count".into(), whole(count)),
                    ("direction".into(), text(direction)),
                    ("labels".into(), list(others.iter().map(text))),
                    ("properties".into(), properties(true, &name, &of_type)),
                ]);
                (name, described)
            }));
        let described = map([
            ("type".into(), text("node")),
            ("count".into(), whole(group.elements)),
            ("labels".into(), list([])),
            ("properties".into(), properties(false, &label, &group)),
            ("relationships".into(), relationships),
        ]);
        all.insert(label, described);
    }
    for (name, group) in &shape.relationships {
        let described = map([
            ("type".into(), text("relationship")),
            ("count".into(), whole(group.elements)),
            ("properties".into(), properties(true, name, group)),
        ]);
        all.insert(name.clone(), described);
    }
    sink(vec![Value::Map(Arc::new(all))])
}
