//! `graph.changes`: the commits from a version on, with what each changed.

use std::sync::Arc;

use retrograph_graph::ids::{ElementId, KeyId, Version};
use retrograph_graph::value::Value;
use retrograph_graph::{CommitHeader, GraphRead, TouchedCursor};

use super::element::{change, kind, state_if, with_id};
use super::moment::{first_from, not_there_yet};
use super::{COMMIT, Commits, asks_for_provenance, recorded_in, tell_provenance};
use crate::base::error::QueryError;
use crate::base::host::Host;
use crate::base::output::element_id;
use crate::functions::{CallContext, Rows, text};

/// The columns that take the states of an element: `change`, `before` and `after`.
const STATES: [usize; 3] = [COMMIT.len() + 1, COMMIT.len() + 3, COMMIT.len() + 4];

/// The column `commit`.
const RECORDED: usize = COMMIT.len() + 6;

/// A commit that is being told.
struct Open {
    columns: Vec<Value>,
    commit: Value,
    /// The graph before and after it.
    views: [GraphRead; 2],
    touched: TouchedCursor,
    /// The elements that it has erased and that are still to be told, the last one first, each with the names of the properties.
    erased: Vec<(ElementId, Value)>,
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
    let after = match arguments.get(1) {
        Some(Value::String(id)) => Some(with_id(id)?),
        _ => None,
    };
    let (mut columns, mut open) = (Commits::new(host), None);
    if after.is_some() && version <= read.version() {
        if let Some(commit) = read.commit_cursor(version, after)? {
            let begun = open.insert(Open::new(commit, &mut columns, &read, context)?);
            begun.erased.retain(|(element, _)| Some(*element) > after);
        }
        version = version.next();
    }
    let mut commits = read.commit_cursors(version..=read.version());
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
                let Some(commit) = commits.next().transpose()? else {
                    return Ok(None);
                };
                let begun = Open::new(commit, &mut columns, &read, context)?;
                if begun.is_done() {
                    let nothing = [const { Value::Null }; 5];
                    return Ok(Some(begun.row(begun.columns.clone(), nothing, Value::Null)));
                }
                open = Some(begun);
            }
        }),
    })
}

impl Open {
    fn new(
        (header, touched): (CommitHeader, TouchedCursor),
        columns: &mut Commits,
        read: &GraphRead,
        context: &CallContext<'_>,
    ) -> Result<Self, QueryError> {
        (context.check)(touched.bytes())?;
        (context.count)(1);
        let before = Version(header.version.0.saturating_sub(1));
        let views = [read.at(before)?, read.at(header.version)?];
        let names = |keys: Vec<KeyId>| {
            let catalog = views[1].catalog();
            let mut names =
                Vec::from_iter(keys.into_iter().filter_map(|key| catalog.key_name(key)));
            names.sort();
            Value::List(names.into_iter().map(Value::String).collect())
        };
        let erased = views[1].erased_by_commit()?.into_iter().rev();
        Ok(Self {
            erased: erased
                .map(|(element, keys)| (element, names(keys)))
                .collect(),
            columns: columns.columns(&header)?,
            commit: recorded_in(RECORDED, &header, context),
            views,
            touched,
        })
    }

    fn is_done(&self) -> bool {
        self.touched.is_done() && self.erased.is_empty()
    }

    /// The row of the next element.
    fn next(&mut self, context: &CallContext<'_>) -> Result<Option<Vec<Value>>, QueryError> {
        let touched = self.touched.take()?.map(|element| (element, Value::Null));
        let Some((element, erased)) = touched.or_else(|| self.erased.pop()) else {
            return Ok(None);
        };
        let [mut became, mut before, mut after] = [const { Value::Null }; 3];
        if STATES.iter().any(|column| context.asks_for(*column)) {
            (context.check)(0)?;
            (context.count)(2);
            before = state_if(context.asks_for(STATES[1]), &self.views[0], element)?;
            after = state_if(context.asks_for(STATES[2]), &self.views[1], element)?;
            became = text(if erased.is_null() {
                change(&before, &after)
            } else {
                "erased"
            });
        }
        let id = text(element_id(element));
        let change = [text(kind(element)), became, id, before, after];
        let mut columns = self.columns.clone();
        if asks_for_provenance(context) && erased.is_null() {
            tell_provenance(&mut columns, &self.views[1], element)?;
        }
        Ok(Some(self.row(columns, change, erased)))
    }

    fn row(&self, columns: Vec<Value>, change: [Value; 5], erased: Value) -> Vec<Value> {
        let mut row = columns;
        row.extend(change);
        row.extend([Value::Bool(self.is_done()), self.commit.clone(), erased]);
        row
    }
}
