//! `graph.changes`: the commits from a version on, with what each changed.

use std::sync::Arc;

use retrograph_graph::ids::Version;
use retrograph_graph::value::Value;
use retrograph_graph::{CommitHeader, GraphRead, TouchedCursor};

use super::element::{change, kind, state, with_id};
use super::moment::{first_from, not_there_yet};
use super::{COMMIT, Commits, recorded, tell_provenance};
use crate::base::error::QueryError;
use crate::base::host::Host;
use crate::base::output::element_id;
use crate::functions::{CallContext, Rows, text};

/// The columns that take the states of an element: `change`, `before` and `after`.
const STATES: [usize; 3] = [COMMIT.len() + 1, COMMIT.len() + 3, COMMIT.len() + 4];

/// A commit that is being told.
struct Open {
    columns: Vec<Value>,
    commit: Value,
    /// The graph before and after it.
    views: [GraphRead; 2],
    touched: TouchedCursor,
}

pub(super) fn changes(
    host: &Arc<Host>,
    context: &CallContext<'_>,
    arguments: &[Value],
) -> Result<Rows, QueryError> {
    let read = context.read.clone();
    let Some(from) = arguments.first().filter(|from| !from.is_null()) else {
        return Ok(Rows::found(0, || None));
    };
    let mut version = first_from(&read, from)?;
    // The next one is what a reader waits for who has seen all.
    if version > read.version().next() {
        return Err(not_there_yet(&read, version));
    }
    let mut after = match arguments.get(1) {
        Some(Value::String(id)) => Some(with_id(id)?),
        _ => None,
    };
    let mut columns = Commits::new(host);
    let mut open: Option<Open> = None;
    Ok(Rows {
        bytes: 0,
        next: Box::new(move |context| {
            loop {
                if let Some(commit) = &mut open {
                    if let Some(row) = commit.next(context)? {
                        return Ok(Some(row));
                    }
                    open = None;
                }
                if version > read.version() {
                    return Ok(None);
                }
                (context.check)(0)?;
                (context.count)(1);
                let resumed = after.take();
                if let Some((header, touched)) = read.commit_cursor(version, resumed)? {
                    (context.check)(touched.bytes())?;
                    let begun = begin(&mut columns, &header, &read, touched)?;
                    if begun.touched.is_done() && resumed.is_none() {
                        version = version.next();
                        return Ok(Some(begun.row(
                            begun.columns.clone(),
                            [const { Value::Null }; 5],
                            true,
                        )));
                    }
                    open = Some(begun);
                }
                version = version.next();
            }
        }),
    })
}

fn begin(
    columns: &mut Commits,
    header: &CommitHeader,
    read: &GraphRead,
    touched: TouchedCursor,
) -> Result<Open, QueryError> {
    let before = Version(header.version.0.saturating_sub(1));
    Ok(Open {
        columns: columns.columns(header)?,
        commit: recorded(header),
        views: [read.at(before)?, read.at(header.version)?],
        touched,
    })
}

impl Open {
    /// The row of the next element.
    fn next(&mut self, context: &CallContext<'_>) -> Result<Option<Vec<Value>>, QueryError> {
        let Some(element) = self.touched.take()? else {
            return Ok(None);
        };
        let is_last = self.touched.is_done();
        let [mut became, mut before, mut after] = [const { Value::Null }; 3];
        if STATES.iter().any(|column| context.asks_for(*column)) {
            (context.check)(0)?;
            (context.count)(2);
            before = state(&self.views[0], element)?;
            after = state(&self.views[1], element)?;
            became = text(change(&before, &after));
        }
        let id = text(element_id(element));
        let change = [text(kind(element)), became, id, before, after];
        let mut columns = self.columns.clone();
        tell_provenance(&mut columns, &self.views[1], element)?;
        Ok(Some(self.row(columns, change, is_last)))
    }

    fn row(&self, columns: Vec<Value>, change: [Value; 5], is_last: bool) -> Vec<Value> {
        let mut row = columns;
        row.extend(change);
        row.extend([Value::Bool(is_last), self.commit.clone()]);
        row
    }
}
