//! `graph.committed`: what became of a commit whose acknowledgement was lost.

use std::sync::Arc;

use retrograph_graph::commit::token_of;
use retrograph_graph::value::Value;

use super::{Commits, recorded};
use crate::base::error::{QueryError, RuntimeError};
use crate::base::host::Host;
use crate::functions::{CallContext, Rows};

pub(super) fn committed(
    host: &Arc<Host>,
    context: &CallContext<'_>,
    arguments: &[Value],
) -> Result<Rows, QueryError> {
    let Some(Value::String(token)) = arguments.first() else {
        return Err(RuntimeError::argument("`token` is the text that the transaction had").into());
    };
    let read = context.read;
    let version = read.committed_with(&token_of(token))?;
    let header = version.map(|version| read.commit(version)).transpose()?;
    let mut columns = Commits::new(host);
    let mut row = match header.flatten() {
        None => None,
        Some(header) => {
            let mut row = columns.columns(&header)?;
            row.push(recorded(&header, context.read));
            Some(row)
        }
    };
    Ok(Rows {
        bytes: 0,
        next: Box::new(move |_| Ok(row.take())),
    })
}
