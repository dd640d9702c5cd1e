//! `graph.blame` and `graph.blameCandidates`: the commit that created an element, or that gave a property its value.

use std::sync::Arc;

use retrograph_graph::ids::{ElementId, Version};
use retrograph_graph::value::Value;
use retrograph_graph::{CommitHeader, GraphRead};

use super::element::{entry, named, state_with};
use super::{COMMIT, Commits, asks_for_provenance, recorded_in};
use crate::base::error::QueryError;
use crate::base::host::Host;
use crate::functions::{CallContext, Rows};

/// The answer, if there is no doubt about it.
pub(super) fn blame(
    host: &Arc<Host>,
    context: &CallContext<'_>,
    arguments: &[Value],
) -> Result<Rows, QueryError> {
    let mut rows = rows_of("graph.blame", host, context, arguments, 2)?;
    if rows.len() > 1 {
        rows.clear();
    }
    Ok(listed(rows))
}

/// Every commit that may be the answer.
pub(super) fn candidates(
    host: &Arc<Host>,
    context: &CallContext<'_>,
    arguments: &[Value],
) -> Result<Rows, QueryError> {
    rows_of(
        "graph.blameCandidates",
        host,
        context,
        arguments,
        usize::MAX,
    )
    .map(listed)
}

fn listed(rows: Vec<Vec<Value>>) -> Rows {
    let mut rows = rows.into_iter();
    Rows {
        bytes: 0,
        next: Box::new(move |_| Ok(rows.next())),
    }
}

/// The first `limit` commits that may be the answer.
fn rows_of(
    procedure: &str,
    host: &Arc<Host>,
    context: &CallContext<'_>,
    arguments: &[Value],
    limit: usize,
) -> Result<Vec<Vec<Value>>, QueryError> {
    let Some(element) = named(procedure, &arguments[0])? else {
        return Ok(Vec::new());
    };
    let property = match arguments.get(1) {
        Some(Value::String(key)) => Some(key),
        _ => None,
    };
    // The value of the property or, without a property, whether the element exists.
    let fact = |read: &GraphRead| -> Result<Value, QueryError> {
        let state = state_with(false, read, element)?;
        Ok(match property {
            Some(key) => entry(&entry(&state, "properties"), key),
            None if state.is_null() => Value::Null,
            None => Value::Bool(true),
        })
    };
    let read = context.read;
    let present = fact(read)?;
    if present.is_null() {
        return Ok(Vec::new());
    }
    let mut then = read.at(read.version())?;
    if read.is_changed_here(element) && !fact(&then)?.same(&present) {
        return Ok(vec![vec![Value::Null; COMMIT.len() + 1]]);
    }
    let headers = loop {
        (context.check)(0)?;
        (context.count)(1);
        let Some((since, _)) = then.interval(element)? else {
            return Ok(Vec::new());
        };
        // Retention has removed the states before this one. The first commit created the element, and any may have set a property.
        if since <= read.horizon() {
            let limit = if property.is_some() { limit } else { 1 };
            break touching(context, element, since, limit)?;
        }
        let before = read.at(Version(since.0 - 1))?;
        if !fact(&before)?.same(&present) {
            break Vec::from_iter(read.commit(since)?);
        }
        then = before;
    };
    let mut commits = Commits::new(host);
    let row_of = |header: &CommitHeader| {
        let mut row = match asks_for_provenance(context) && header.version >= read.horizon() {
            true => commits.columns_of(header, &read.at(header.version)?, element)?,
            false => commits.columns(header)?,
        };
        row.push(recorded_in(row.len(), header, context));
        Ok(row)
    };
    headers.iter().map(row_of).collect()
}

/// The first commits that touched an element, up to a version. Under a policy they are not known, because the element may have
/// been hidden then.
fn touching(
    context: &CallContext<'_>,
    element: ElementId,
    last: Version,
    limit: usize,
) -> Result<Vec<CommitHeader>, QueryError> {
    let Ok(graph) = context.read.graph_for("the commits before the horizon") else {
        return Ok(Vec::new());
    };
    let mut headers = Vec::new();
    for header in graph.commits_touching(element, last)?.take(limit) {
        (context.check)(0)?;
        (context.count)(1);
        headers.push(header?);
    }
    Ok(headers)
}
