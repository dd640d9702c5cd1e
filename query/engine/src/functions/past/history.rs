//! `graph.history`: what became of one element.

use std::ops::Range;
use std::sync::Arc;

use retrograph_graph::ids::Version;
use retrograph_graph::value::Value;

use super::element::with_times;
use super::element::{change, entry, named, state_if, state_with};
use super::{COMMIT, Commits, asks_for_provenance, is_ascending, recorded_in};
use crate::base::error::QueryError;
use crate::base::host::Host;
use crate::functions::{CallContext, Rows, text};

/// The columns that are entries of a state: `labels`, `type` and `properties`.
const ENTRIES: Range<usize> = COMMIT.len() + 1..COMMIT.len() + 4;

/// Those that are states: `before` and `after`.
const STATES: Range<usize> = ENTRIES.end..ENTRIES.end + 2;

pub(super) fn history(
    host: &Arc<Host>,
    context: &CallContext<'_>,
    arguments: &[Value],
) -> Result<Rows, QueryError> {
    let Some(element) = named("graph.history", &arguments[0])? else {
        return Ok(Rows::found(0, || None));
    };
    let read = context.read.clone();
    let is_ascending = is_ascending(arguments.get(1));
    // Backwards, what comes next is no later than this one; forwards, it is later.
    let mut at = if is_ascending {
        Version(0)
    } else {
        read.version()
    };
    // The state on the side where the next row is.
    let mut known: Option<Value> = None;
    let mut columns = Commits::new(host);
    let [has_entries, has_states] =
        [ENTRIES, STATES].map(|mut columns| columns.any(|column| context.asks_for(column)));
    Ok(Rows {
        bytes: 0,
        next: Box::new(move |context| {
            (context.check)(0)?;
            let found = match is_ascending {
                true => read.next_change(element, at)?,
                false => read.last_change(element, at)?,
            };
            let Some(version) = found else {
                return Ok(None);
            };
            // Nothing changes in version 0.
            let version_before = Version(version.0 - 1);
            (context.count)(1);
            let state_at = |version, known: Option<Value>| -> Result<Value, QueryError> {
                match known {
                    Some(known) => Ok(known),
                    None if has_entries => state_with(has_states, &read.at(version)?, element),
                    None => state_if(has_states, &read.at(version)?, element),
                }
            };
            let (before, after) = if is_ascending {
                at = version;
                let before = state_at(version_before, known.take())?;
                let after = state_at(version, None)?;
                known = Some(after.clone());
                (before, after)
            } else {
                at = version_before;
                let after = state_at(version, known.take())?;
                let before = state_at(version_before, None)?;
                known = Some(before.clone());
                (before, after)
            };
            let before = match has_states && !entry(&after, "times").is_null() {
                true => with_times(before, &read.at(version_before)?, element)?,
                false => before,
            };
            let Some(header) = read.commit(version)? else {
                return Ok(None);
            };
            let mut row = match asks_for_provenance(context) {
                true => columns.columns_of(&header, &read.at(version)?, element)?,
                false => columns.columns(&header)?,
            };
            row.extend([
                text(change(&before, &after)),
                entry(&after, "labels"),
                entry(&after, "type"),
                entry(&after, "properties"),
                before,
                after,
            ]);
            row.push(recorded_in(row.len(), &header, context));
            Ok(Some(row))
        }),
    })
}
