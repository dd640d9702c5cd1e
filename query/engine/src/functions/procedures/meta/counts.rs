//! Numbers of labels, types and patterns, and the schema as APOC lists it.

use std::collections::BTreeMap;
use std::sync::Arc;

use retrograph_cypher::ast::ConstraintSort;
use retrograph_graph::GraphError;
use retrograph_graph::value::{Map, Value};

use super::{Shape, Sink, map, whole};
use crate::base::error::QueryError;
use crate::base::schema_items::index_items;
use crate::functions::procedures::in_use;
use crate::functions::{CallContext, list, text};

/// How many relationships there are by type, by type and label of the start, and by type and label of the end.
fn patterns(context: &CallContext<'_>) -> Result<BTreeMap<String, u64>, QueryError> {
    let mut counts: BTreeMap<String, u64> = BTreeMap::new();
    for ((starts, name, ends), count) in Shape::of(context, None)?.between {
        let starts = starts
            .iter()
            .map(|label| format!("(:{label})-[:{name}]->()"));
        let ends = ends.iter().map(|label| format!("()-[:{name}]->(:{label})"));
        for pattern in starts.chain(ends).chain([format!("()-[:{name}]->()")]) {
            *counts.entry(pattern).or_default() += count;
        }
    }
    Ok(counts)
}

pub(super) fn meta_stats(context: &mut CallContext<'_>, sink: Sink<'_>) -> Result<(), QueryError> {
    let read = context.read;
    let (labels, types) = (in_use::labels(read)?, in_use::types(read)?);
    let mut by_label = Map::default();
    for (id, name) in &labels {
        by_label.insert(name.clone(), whole(read.count_nodes(Some(*id))?));
    }
    let mut by_type = Map::default();
    for (id, name) in &types {
        by_type.insert(name.clone(), whole(read.count_relationships(Some(*id))?));
    }
    let patterns = map(patterns(context)?
        .into_iter()
        .map(|(pattern, count)| (pattern.into(), whole(count))));
    let (by_label, by_type) = (
        Value::Map(Arc::new(by_label)),
        Value::Map(Arc::new(by_type)),
    );
    let numbers = [
        ("labelCount", whole(labels.len() as u64)),
        ("relTypeCount", whole(types.len() as u64)),
        ("propertyKeyCount", whole(read.key_names()?.len() as u64)),
        ("nodeCount", whole(read.count_nodes(None)?)),
        ("relCount", whole(read.count_relationships(None)?)),
        ("labels", by_label),
        ("relTypes", patterns),
        ("relTypesCount", by_type),
    ];
    let stats = map(numbers
        .iter()
        .map(|(name, value)| ((*name).into(), value.clone())));
    let mut row: Vec<Value> = numbers.into_iter().map(|(_, value)| value).collect();
    row.push(stats);
    sink(row)
}

pub(super) fn schema_relationships(
    context: &mut CallContext<'_>,
    _arguments: &[Value],
    sink: Sink<'_>,
) -> Result<(), QueryError> {
    for item in index_items(context.read) {
        if !item.is_relationship {
            continue;
        }
        let kind = match item.constraint {
            Some(ConstraintSort::Key) => "RELATIONSHIP_KEY",
            Some(_) => "RELATIONSHIP_UNIQUENESS",
            None => item.kind.word(),
        };
        sink(vec![
            Value::String(item.name.clone()),
            text(kind),
            list(item.properties.iter().map(text)),
            text(item.progress.state),
            match item.names.as_slice() {
                [name] => Value::String(name.clone()),
                names => list(names.iter().map(text)),
            },
        ])?;
    }
    Ok(())
}

pub(super) fn schema_nodes(
    context: &mut CallContext<'_>,
    _arguments: &[Value],
    sink: Sink<'_>,
) -> Result<(), QueryError> {
    let estimates = context
        .read
        .estimates()
        .ok_or(GraphError::Restricted("a report on the sizes of indexes"))?;
    for item in index_items(context.read) {
        if item.is_relationship {
            continue;
        }
        let sizes = estimates
            .indexes
            .iter()
            .find(|(id, _)| i64::from(id.0) + 1 == item.id)
            .map(|(_, sizes)| sizes.clone())
            .unwrap_or_default();
        let distinct = sizes.distinct.last().copied().unwrap_or_default();
        let selectivity = match sizes.entries {
            0 => 1.0,
            entries => distinct as f64 / entries as f64,
        };
        let label = match item.names.as_slice() {
            [label] => Value::String(label.clone()),
            labels => list(labels.iter().map(text)),
        };
        let kind = match item.constraint {
            Some(ConstraintSort::Key) => "NODE_KEY",
            Some(_) => "UNIQUENESS",
            None => item.kind.word(),
        };
        sink(vec![
            Value::String(item.name.clone()),
            label,
            list(item.properties.iter().map(text)),
            text(item.progress.state),
            text(kind),
            match item.progress.failure.as_str() {
                "" => text("NO FAILURE"),
                failure => text(failure),
            },
            Value::Float(item.progress.percent),
            whole(sizes.entries),
            Value::Float(selectivity),
            text(item.statement()),
        ])?;
    }
    Ok(())
}
