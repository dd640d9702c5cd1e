//! Properties with how often they were seen, as APOC lists them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use retrograph_graph::value::Value;

use super::{Group, Shape, Sink, config_of, java_name, step_of, whole};
use crate::base::error::QueryError;
use crate::base::schema_items::quoted;
use crate::functions::{CallContext, list, text};

/// A row for each property of a group behind what says whose they are; one without property if it has none.
fn rows(group: &Group, head: &[Value], sink: Sink<'_>) -> Result<(), QueryError> {
    let total = whole(group.elements);
    let mut row = |property: [Value; 4]| {
        let mut row = head.to_vec();
        row.extend(property);
        row.push(total.clone());
        sink(row)
    };
    if group.properties.is_empty() {
        return row([Value::Null, Value::Null, Value::Bool(false), Value::Int(0)]);
    }
    for (key, (count, types)) in &group.properties {
        let types = list(types.iter().map(|kind| text(java_name(kind))));
        let is_mandatory = Value::Bool(*count == group.elements);
        row([
            Value::String(Arc::clone(key)),
            types,
            is_mandatory,
            whole(*count),
        ])?;
    }
    Ok(())
}

/// `apoc.meta.nodeTypeProperties`.
pub(super) fn nodes(
    context: &mut CallContext<'_>,
    arguments: &[Value],
    sink: Sink<'_>,
) -> Result<(), QueryError> {
    let shape = Shape::of(context, Some(step_of(arguments)?))?.only(config_of(arguments))?;
    for (labels, group) in &shape.nodes {
        let name: String = labels
            .iter()
            .map(|label| format!(":{}", quoted(label)))
            .collect();
        rows(group, &[text(name), list(labels.iter().map(text))], sink)?;
    }
    Ok(())
}

/// `apoc.meta.relTypeProperties`.
pub(super) fn relationships(
    context: &mut CallContext<'_>,
    arguments: &[Value],
    sink: Sink<'_>,
) -> Result<(), QueryError> {
    let shape = Shape::of(context, Some(step_of(arguments)?))?.only(config_of(arguments))?;
    let mut labels: BTreeMap<_, (BTreeSet<_>, BTreeSet<_>)> = BTreeMap::new();
    for (starts, type_name, ends) in shape.between.keys() {
        let (sources, targets) = labels.entry(type_name).or_default();
        sources.extend(starts);
        targets.extend(ends);
    }
    for (type_name, group) in &shape.relationships {
        let (sources, targets) = labels.remove(type_name).unwrap_or_default();
        let head = [
            text(format!(":{}", quoted(type_name))),
            list(sources.into_iter().map(text)),
            list(targets.into_iter().map(text)),
        ];
        rows(group, &head, sink)?;
    }
    Ok(())
}
