//! `graph.explainChange`: the commits behind what an element is, and behind where that comes from.

use std::collections::{HashSet, VecDeque};
use std::sync::Arc;

use retrograph_graph::ids::{ElementId, Version};
use retrograph_graph::value::Value;

use super::element::{change, named, state, with_id};
use super::moment::last_to;
use super::{COMMIT, Commits, optional, recorded};
use crate::base::error::{QueryError, RuntimeError};
use crate::base::host::Host;
use crate::base::output::{element_id, element_of};
use crate::functions::{CallContext, Rows, text};

/// How far sources are followed unless the caller says so.
const HOPS: i64 = 8;

/// Changes of an element that are still to be told, the last first.
struct Open {
    hop: i64,
    element: ElementId,
    /// None before it is told.
    first: Version,
    /// The next is this or one before it.
    last: Version,
    /// Only the last change counts: what a source was when it was named.
    is_source: bool,
}

pub(super) fn explain_change(
    host: &Arc<Host>,
    context: &CallContext<'_>,
    arguments: &[Value],
) -> Result<Rows, QueryError> {
    let read = context.read.clone();
    let given = arguments.get(1..).unwrap_or_default();
    let bound = |at: usize| given.get(at).filter(|bound| !bound.is_null());
    let first = match bound(0) {
        // The state at the moment itself is what is compared with.
        Some(from) => last_to(&read, from)?.next(),
        None => Version(1),
    };
    let last = match bound(1) {
        Some(to) => last_to(&read, to)?.min(read.version()),
        None => read.version(),
    };
    let hops = match bound(2) {
        None => HOPS,
        Some(Value::Int(hops)) if *hops >= 0 => *hops,
        Some(_) => return Err(RuntimeError::argument("`hops` is a number from 0 on").into()),
    };
    let elements = match &arguments[0] {
        Value::List(elements) => elements.iter().collect(),
        element => vec![element],
    };
    let mut open: VecDeque<Open> = VecDeque::new();
    for element in elements {
        if let Some(element) = named("graph.explainChange", element)? {
            open.push_back(Open {
                hop: 0,
                element,
                first,
                last,
                is_source: false,
            });
        }
    }
    let mut told: HashSet<(ElementId, Version)> = HashSet::new();
    let mut columns = Commits::new(host);
    Ok(Rows {
        bytes: 0,
        next: Box::new(move |context| {
            while let Some(next) = open.front_mut() {
                (context.check)(told.len() * size_of::<(ElementId, Version)>())?;
                (context.count)(1);
                let (hop, element) = (next.hop, next.element);
                let found = read.last_change(element, next.last)?;
                let Some(version) = found.filter(|version| *version >= next.first) else {
                    open.pop_front();
                    continue;
                };
                // Nothing changes in version 0.
                let before = Version(version.0 - 1);
                next.last = before;
                if next.is_source {
                    open.pop_front();
                }
                if !told.insert((element, version)) {
                    continue;
                }
                let Some(header) = read.commit(version)? else {
                    continue;
                };
                let then = read.at(version)?;
                let told_of_commit = columns.columns_of(&header, &then, element)?;
                let place = COMMIT.iter().position(|(name, _)| *name == "source");
                let source = place.and_then(|place| told_of_commit.get(place));
                if let Some(Value::String(source)) = source
                    && hop < hops
                    && element_of(source).is_some()
                {
                    open.push_back(Open {
                        hop: hop + 1,
                        element: with_id(source)?,
                        first: Version(1),
                        last: version,
                        is_source: true,
                    });
                }
                let (before, after) = (state(&read.at(before)?, element)?, state(&then, element)?);
                let mut row = vec![Value::Int(hop), text(element_id(element))];
                row.extend(told_of_commit);
                row.extend([
                    optional(&header.job.as_ref().map(|step| Arc::clone(&step.id))),
                    text(change(&before, &after)),
                    before,
                    after,
                    recorded(&header, context.read),
                ]);
                return Ok(Some(row));
            }
            Ok(None)
        }),
    })
}
