//! `graph.blame`: the commit that created an element, or that gave a property its value.

use std::sync::Arc;

use retrograph_graph::GraphRead;
use retrograph_graph::ids::{ElementId, Version};
use retrograph_graph::value::Value;

use super::element::{entry, named, state_with};
use super::{COMMIT, Commits, asks_for_provenance, recorded_in};
use crate::base::error::QueryError;
use crate::base::host::Host;
use crate::functions::{CallContext, Rows};

pub(super) fn blame(
    host: &Arc<Host>,
    context: &CallContext<'_>,
    arguments: &[Value],
) -> Result<Rows, QueryError> {
    let mut row = match named("graph.blame", &arguments[0])? {
        Some(element) => row_of(host, context, element, arguments.get(1))?,
        None => None,
    };
    Ok(Rows {
        bytes: 0,
        next: Box::new(move |_| Ok(row.take())),
    })
}

fn row_of(
    host: &Arc<Host>,
    context: &CallContext<'_>,
    element: ElementId,
    property: Option<&Value>,
) -> Result<Option<Vec<Value>>, QueryError> {
    // The value of the property or, without a property, whether the element exists.
    let fact = |read: &GraphRead| -> Result<Value, QueryError> {
        let state = state_with(false, read, element)?;
        Ok(match property {
            Some(Value::String(key)) => entry(&entry(&state, "properties"), key),
            _ if state.is_null() => Value::Null,
            _ => Value::Bool(true),
        })
    };
    let read = context.read;
    let present = fact(read)?;
    if present.is_null() {
        return Ok(None);
    }
    let mut then = read.at(read.version())?;
    if read.is_changed_here(element) && !fact(&then)?.same(&present) {
        return Ok(Some(vec![Value::Null; COMMIT.len() + 1]));
    }
    let version = loop {
        (context.check)(0)?;
        (context.count)(1);
        let Some((since, _)) = then.interval(element)? else {
            return Ok(None);
        };
        // Retention has removed the states before this one. The commits tell who created the element, but not who wrote a property.
        if since <= read.horizon() {
            let created = property
                .is_none_or(Value::is_null)
                .then(|| creation(context, element, since));
            match created.transpose()?.flatten() {
                Some(created) => break created,
                None => return Ok(None),
            }
        }
        let before = read.at(Version(since.0 - 1))?;
        if !fact(&before)?.same(&present) {
            break since;
        }
        then = before;
    };
    let Some(header) = read.commit(version)? else {
        return Ok(None);
    };
    let mut commits = Commits::new(host);
    let mut row = match asks_for_provenance(context) && version >= read.horizon() {
        true => commits.columns_of(&header, &read.at(version)?, element)?,
        false => commits.columns(&header)?,
    };
    row.push(recorded_in(row.len(), &header, context));
    Ok(Some(row))
}

/// The first commit that touched an element, up to a version. Under a policy it is not known, because the element may have been
/// hidden then.
fn creation(
    context: &CallContext<'_>,
    element: ElementId,
    last: Version,
) -> Result<Option<Version>, QueryError> {
    let Ok(graph) = context.read.graph_for("the commits before the horizon") else {
        return Ok(None);
    };
    for commit in graph.commits(Version(1)).take(last.0 as usize) {
        (context.check)(0)?;
        (context.count)(1);
        let commit = commit?;
        if commit.touched.contains(&element) {
            return Ok(Some(commit.header.version));
        }
    }
    Ok(None)
}
