//! The procedures for paths of least weight.

use std::sync::Arc;

use retrograph_algorithms::shortest::{self, Path, a_star, dijkstra, k_shortest};
use retrograph_graph::ids::{NodeId, RelationshipId};
use retrograph_graph::value::{NodeRef, Path as PathValue, Value};

use super::Run;
use super::guard::Guard;
use super::part::Part;
use super::steps::Steps;
use crate::base::error::{QueryError, RuntimeError};
use crate::functions::{CallContext, Rows};

/// The radius of the sphere that distances are estimated on, in metres: the least of the Earth's, so that
/// an estimate is never too great.
const EARTH_RADIUS_M: f64 = 6_356_752.0;

/// The settings of walks by weight.
const WEIGHTED: [&str; 5] = ["labels", "types", "weight", "defaultWeight", "direction"];

impl Run<'_, '_> {
    fn steps(&self) -> Result<Steps<'_>, QueryError> {
        Ok(Steps {
            orientation: self.direction()?,
            part: Part::new(self.context.read, &self.settings)?,
            guard: Guard::new(self.context),
        })
    }

    /// A row for each path that is found between source and target, with its number if that is asked for; none if either is null.
    fn paths<P: IntoIterator<Item = Path>>(
        &self,
        arguments: &[Value],
        with_index: bool,
        find: impl FnOnce(&mut Steps<'_>, [u64; 2]) -> Result<P, QueryError>,
    ) -> Result<Rows, QueryError> {
        let (mut steps, mut found) = (self.steps()?, Vec::new());
        if let [source, target, ..] = arguments
            && !source.is_null()
            && !target.is_null()
        {
            let ends = [steps.node("source", source)?, steps.node("target", target)?];
            steps.check_weights()?;
            found.extend(find(&mut steps, ends)?);
        }
        let bytes = found.iter().map(|path| size_of_val(&path.steps[..])).sum();
        let (mut left, view) = ((0..).zip(found), self.context.number);
        Ok(Rows::found(bytes, move || {
            let (
                index,
                Path {
                    start,
                    steps,
                    weight,
                },
            ) = left.next()?;
            let nodes = [start].into_iter().chain(steps.iter().map(|step| step.to));
            let relationships = steps
                .iter()
                .map(|step| (RelationshipId(step.relationship), step.is_along));
            let path = PathValue {
                nodes: nodes.map(NodeId).collect(),
                relationships: relationships.collect(),
                view,
            };
            let index = with_index.then_some(Value::Int(index)).into_iter();
            Some(
                index
                    .chain([Value::Path(Arc::new(path)), Value::Float(weight)])
                    .collect(),
            )
        }))
    }
}

pub(super) fn distances(
    context: &CallContext<'_>,
    arguments: &[Value],
) -> Result<Rows, QueryError> {
    let of = Run::new("algo.distances", context, arguments.get(1), &WEIGHTED)?;
    let mut steps = of.steps()?;
    let found = match arguments.first() {
        None | Some(Value::Null) => Vec::new(),
        Some(source) => {
            let start = steps.node("source", source)?;
            shortest::distances(&mut steps, start)?
        }
    };
    let (bytes, view) = (size_of_val(&found[..]), context.number);
    let mut left = found.into_iter();
    Ok(Rows::found(bytes, move || {
        let (node, distance) = left.next()?;
        Some(vec![
            Value::Node(NodeRef {
                id: NodeId(node),
                view,
            }),
            Value::Float(distance),
        ])
    }))
}

pub(super) fn lightest(context: &CallContext<'_>, arguments: &[Value]) -> Result<Rows, QueryError> {
    let of = Run::new("algo.dijkstra", context, arguments.get(2), &WEIGHTED)?;
    of.paths(arguments, false, |steps, ends| dijkstra(steps, ends))
}

pub(super) fn several(context: &CallContext<'_>, arguments: &[Value]) -> Result<Rows, QueryError> {
    let of = Run::new("algo.kShortestPaths", context, arguments.get(3), &WEIGHTED)?;
    let count = match arguments.get(2).unwrap_or(&Value::Null) {
        Value::Int(count @ 1..) => usize::try_from(*count).unwrap_or(usize::MAX),
        other => return Err(of.settings.wrong("k", "a whole number from 1", other)),
    };
    of.paths(arguments, true, |steps, ends| {
        k_shortest(steps, ends, count)
    })
}

pub(super) fn led(context: &CallContext<'_>, arguments: &[Value]) -> Result<Rows, QueryError> {
    let known = [&WEIGHTED[..], &["latitude", "longitude", "x", "y"]].concat();
    let of = Run::new("algo.aStar", context, arguments.get(2), &known)?;
    let geographic = (
        of.settings.name("latitude")?,
        of.settings.name("longitude")?,
    );
    let plane = (of.settings.name("x")?, of.settings.name("y")?);
    let (keys, is_geographic) = match (geographic, plane) {
        ((Some(latitude), Some(longitude)), (None, None)) => ([latitude, longitude], true),
        ((None, None), (Some(x), Some(y))) => ([x, y], false),
        _ => {
            return Err(RuntimeError::argument(
                "algo.aStar() takes the names of the properties with coordinates: `latitude` and \
                 `longitude` in degrees for weights in metres, or `x` and `y`",
            )
            .into());
        }
    };
    let keys = keys.map(|name| context.read.catalog().key(name));
    let coordinate = |node: u64, axis: usize| {
        let value = keys[axis].map(|key| context.read.property(NodeId(node).into(), key));
        Ok::<_, QueryError>(match value.transpose()? {
            Some(Value::Int(number)) => Some(number as f64),
            Some(Value::Float(number)) => Some(number).filter(|number| number.is_finite()),
            _ => None,
        })
    };
    let place = |node| Ok::<_, QueryError>(coordinate(node, 0)?.zip(coordinate(node, 1)?));
    of.paths(arguments, false, |steps, ends| {
        let goal = place(ends[1])?;
        a_star(steps, ends, |node| {
            Ok(match (place(node)?, goal) {
                (Some(from), Some(to)) if is_geographic => arc_m(from, to),
                (Some((x, y)), Some((goal_x, goal_y))) => (x - goal_x).hypot(y - goal_y),
                // Without coordinates nothing is known of the distance.
                _ => 0.0,
            })
        })
    })
}

/// The great-circle distance between two places given as latitude and longitude in degrees.
fn arc_m((latitude, longitude): (f64, f64), (to_latitude, to_longitude): (f64, f64)) -> f64 {
    let half = |from: f64, to: f64| ((to - from).to_radians() / 2.0).sin().powi(2);
    let share = half(latitude, to_latitude)
        + latitude.to_radians().cos()
            * to_latitude.to_radians().cos()
            * half(longitude, to_longitude);
    2.0 * EARTH_RADIUS_M * share.clamp(0.0, 1.0).sqrt().asin()
}
