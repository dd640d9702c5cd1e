//! `graph.extend`: a longer period of valid time for an element.

use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;

use super::element::{kind, named};
use super::moment::instant_named;
use crate::base::error::{QueryError, RuntimeError};
use crate::base::output::element_id;
use crate::functions::apoc::running::Runner;
use crate::functions::procedures::Sink;
use crate::functions::{instant_utc, text};

pub(super) fn extend(
    arguments: &[Value],
    runner: &mut dyn Runner,
    sink: Sink<'_>,
) -> Result<(), QueryError> {
    // It brings values of the past into the present.
    runner.past()?;
    let bound = |bound: &Value| (!bound.is_null()).then(|| instant_named(bound)).transpose();
    let (from, to) = (bound(&arguments[1])?, bound(&arguments[2])?);
    if from.zip(to).is_some_and(|(from, to)| to <= from) {
        return Err(RuntimeError::argument("the period ends before it begins").into());
    }
    let Some(element) = named("graph.extend", &arguments[0])? else {
        return Ok(());
    };
    let shown = |time: Option<SystemTime>| time.map_or(Value::Null, |time| instant_utc(time.0));
    for added in runner.extend(element, [from, to])? {
        sink(vec![
            text(kind(element)),
            text(element_id(element)),
            shown(Some(added.from)),
            shown(added.to),
        ])?;
    }
    Ok(())
}
