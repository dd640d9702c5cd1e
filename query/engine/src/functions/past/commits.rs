//! `graph.commits` and `graph.versions`: who changed how much, and when.

use std::sync::Arc;

use retrograph_graph::ids::Version;
use retrograph_graph::value::Value;

use super::moment::{first_from, last_to};
use super::{COMMIT, Commits, changes_of, is_ascending, number, recorded_in};
use crate::base::error::{QueryError, RuntimeError};
use crate::base::host::Host;
use crate::functions::{CallContext, Rows};

/// The columns that tell how many elements a commit touched.
const COUNTS: [usize; 2] = [COMMIT.len() + 1, COMMIT.len() + 2];

/// `graph.versions`: the same, and no more of them than number and time.
pub(super) fn versions(
    host: &Arc<Host>,
    context: &CallContext<'_>,
    arguments: &[Value],
) -> Result<Rows, QueryError> {
    let mut commits = commits(host, context, arguments)?;
    Ok(Rows {
        bytes: 0,
        next: Box::new(move |context| {
            let row = (commits.next)(context)?;
            Ok(row.map(|mut row| {
                row.truncate(2);
                row
            }))
        }),
    })
}

pub(super) fn commits(
    host: &Arc<Host>,
    context: &CallContext<'_>,
    arguments: &[Value],
) -> Result<Rows, QueryError> {
    let read = context.read;
    let first = match arguments.first() {
        None | Some(Value::Null) => Version(1),
        Some(bound) => first_from(read, bound)?,
    };
    let last = match arguments.get(1) {
        None | Some(Value::Null) => read.version(),
        Some(bound) => last_to(read, bound)?.min(read.version()),
    };
    let limit = match arguments.get(2) {
        None | Some(Value::Null) => usize::MAX,
        Some(Value::Int(limit)) if *limit >= 0 => usize::try_from(*limit).unwrap_or(usize::MAX),
        Some(_) => return Err(RuntimeError::argument("`limit` is a number from 0 on").into()),
    };
    let is_counted = COUNTS.iter().any(|column| context.asks_for(*column));
    let commits = read.commit_headers(first..=last, !is_ascending(arguments.get(3)), is_counted);
    let (mut commits, mut columns) = (commits.take(limit), Commits::new(host));
    Ok(Rows {
        bytes: 0,
        next: Box::new(move |context| {
            (context.check)(0)?;
            let Some((header, [nodes, relationships])) = commits.next().transpose()? else {
                return Ok(None);
            };
            (context.count)(1);
            let mut row = columns.columns(&header)?;
            row.push(changes_of(&header, context.read));
            row.extend([nodes as u64, relationships as u64].map(number));
            row.push(recorded_in(row.len(), &header, context));
            Ok(Some(row))
        }),
    })
}
