//! `system_from()` and `system_to()` of many elements or rows.

use retrograph_graph::GraphRead;
use retrograph_graph::ids::{ElementId, NodeId, RelationshipId, Version};
use retrograph_graph::value::temporal::{Scale, Zone};

use crate::base::error::QueryError;
use crate::exec::context::Context;
use crate::exec::vector::{NULL_ID, Vector};
use crate::functions::internal::VERSION_TIME;

const NANOSECONDS_PER_MICROSECOND: i64 = 1_000;

/// The values of a function; none unless it is one of these, and no row is null.
pub(crate) fn of(
    function: &str,
    argument: &Vector,
    rows: usize,
    context: &Context<'_>,
) -> Result<Option<Vector>, QueryError> {
    let is_end = function == "system_to";
    let is_of_elements = is_end || function == "system_from";
    match argument {
        Vector::Nodes { ids, view } if is_of_elements && !ids.contains(&NodeId(NULL_ID)) => {
            of_elements(ids, is_end, context.read_in(*view))
        }
        Vector::Relationships { ids, view }
            if is_of_elements && !ids.contains(&RelationshipId(NULL_ID)) =>
        {
            of_elements(ids, is_end, context.read_in(*view))
        }
        Vector::NodeRange { first, view } if is_of_elements => of(
            function,
            &Vector::listed(*first, rows, *view),
            rows,
            context,
        ),
        Vector::Int {
            values,
            nulls: None,
        } if function == VERSION_TIME.name => {
            let versions = values.iter().map(|number| Version(number.cast_unsigned()));
            of_versions(versions.collect(), context.read())
        }
        _ => Ok(None),
    }
}

fn of_elements<T: Copy + Into<ElementId>>(
    ids: &[T],
    is_end: bool,
    read: &GraphRead,
) -> Result<Option<Vector>, QueryError> {
    let mut versions = Vec::with_capacity(ids.len());
    read.visit_intervals(ids, |interval| {
        let version = interval.and_then(|(from, to)| if is_end { to } else { Some(from) });
        versions.push(version.unwrap_or(Version::MAX));
    })?;
    of_versions(versions, read)
}

/// The times of some versions, null for those that are yet to come. None if a time lies too far from today for a flat vector.
fn of_versions(mut versions: Vec<Version>, read: &GraphRead) -> Result<Option<Vector>, QueryError> {
    let latest = read.latest();
    let nulls = Vec::from_iter(versions.iter().map(|version| *version > latest));
    versions.retain(|version| *version <= latest);
    let mut times = read.version_times(&versions)?.into_iter();
    let values = nulls.iter().map(|is_null| match is_null {
        true => Some(0),
        false => times.next()?.0.checked_mul(NANOSECONDS_PER_MICROSECOND),
    });
    let values: Option<Vec<i64>> = values.collect();
    Ok(values.map(|values| Vector::Temporal {
        nulls: (versions.len() < values.len()).then_some(nulls),
        values,
        scale: Scale::Zoned(Zone::UTC),
    }))
}
