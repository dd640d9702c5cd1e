//! `graph.diff`: what differs between two versions.
//!
//! Only what the commits between the two touched, or what has stated times, can differ. These commits are gone through, and the elements
//! that they touched are compared in the order of their ids.

use std::sync::Arc;

use retrograph_graph::ids::{ElementId, SystemTime, Version};
use retrograph_graph::value::Value;
use retrograph_graph::{ElementSet, GraphRead, Holding, Period};

use super::element::{change, entry, kind, state, with_times};
use super::moment::{instant_named, state_at};
use crate::base::determinism::Source;
use crate::base::error::{QueryError, RuntimeError};
use crate::base::host::Host;
use crate::base::output::element_id;
use crate::functions::{CallContext, Rows, text};

pub(super) fn diff(
    _: &Arc<Host>,
    context: &CallContext<'_>,
    arguments: &[Value],
) -> Result<Rows, QueryError> {
    let read = context.read;
    let moment = |argument: Option<&Value>| match argument {
        None | Some(Value::Null) => Ok(read.version()),
        Some(moment) => state_at(context, moment),
    };
    let (from, to) = (moment(arguments.first())?, moment(arguments.get(1))?);
    if arguments.get(1).is_some_and(|to| !to.is_null()) {
        context.drawn.note(Source::NamedVersion);
    }
    // What was stated to begin or end between a commit and an instant counts.
    let view = |version, argument: Option<&Value>| -> Result<GraphRead, QueryError> {
        let view = read.at(version)?;
        let instant = match argument {
            None | Some(Value::Null) => read.valid_instant(),
            Some(moment) => instant_named(moment).ok(),
        };
        Ok(match view.valid_instant().zip(instant) {
            Some((own, instant)) if own < instant => view.valid_at(instant)?,
            _ => view,
        })
    };
    let views = [view(from, arguments.first())?, view(to, arguments.get(1))?];
    let [earlier, later] = in_order(&views);
    let changing = match earlier.valid_instant().zip(later.valid_instant()) {
        Some((from, SystemTime(last))) if from.0 < last => later.changing_within(Period {
            from,
            to: Some(SystemTime(last.saturating_add(1))),
        })?,
        _ => Vec::new(),
    };
    let commits = CommitRange {
        read: read.at(from.max(to))?,
        first: from.min(to).next(),
        changing,
    };
    let filter = Filter::read(arguments.get(2))?;
    differences(&[commits], views, None, filter, context)
}

/// The earlier of two views of one graph, and the later one.
fn in_order(views: &[GraphRead; 2]) -> [&GraphRead; 2] {
    let mut views = views.each_ref();
    views.sort_by_key(|view| (view.version(), view.valid_instant()));
    views
}

/// The states of an element in two views, if they differ in what a filter asks for.
fn differing(
    views: &[GraphRead; 2],
    element: ElementId,
    filter: &Filter,
    is_one_graph: bool,
) -> Result<Option<[Value; 2]>, QueryError> {
    let mut states = [state(&views[0], element)?, state(&views[1], element)?];
    let [earlier, later] = in_order(views);
    let mut is_restated = false;
    if is_one_graph && later.has_times_since(element, earlier.version())? {
        is_restated = filter.times(&views[0], element)? != filter.times(&views[1], element)?;
        let holds = |view: &GraphRead| match element {
            ElementId::Node(id) => view.node_exists(id),
            ElementId::Relationship(id) => view.relationship_exists(id),
        };
        let holding = [holds(&views[0])?, holds(&views[1])?];
        let has_both = states.iter().all(|state| !state.is_null());
        for ((state, view), holds) in states.iter_mut().zip(views).zip(holding) {
            if is_restated && has_both {
                *state = with_times(state.clone(), view, element)?;
            } else if !is_restated && !holds && holding.contains(&true) {
                // It has begun or ended by itself.
                *state = Value::Null;
            }
        }
    }
    let is_there = states.iter().any(|state| !state.is_null());
    Ok((filter.tells_apart(&states[0], &states[1]) || (is_restated && is_there)).then_some(states))
}

/// Which differences are told; all where nothing is named.
#[derive(Default)]
struct Filter {
    /// Of nodes with one of these labels, before or after.
    labels: Vec<Arc<str>>,
    /// Of relationships of one of these types.
    types: Vec<Arc<str>>,
    /// Where one of these properties differs.
    properties: Vec<Arc<str>>,
}

impl Filter {
    fn read(argument: Option<&Value>) -> Result<Self, QueryError> {
        let mut filter = Self::default();
        let entries = match argument {
            None | Some(Value::Null) => return Ok(filter),
            Some(Value::Map(entries)) => entries,
            Some(other) => {
                let message = format!("the filter is a map, not {}", other.type_name());
                return Err(RuntimeError::type_error(message).into());
            }
        };
        for (name, wanted) in entries.iter() {
            let wrong = || {
                let message = format!("`{name}` in the filter is a list of names");
                RuntimeError::argument(message)
            };
            let Value::List(wanted) = wanted else {
                return Err(wrong().into());
            };
            let texts = wanted.iter().map(|name| match name {
                Value::String(name) => Ok(Arc::clone(name)),
                _ => Err(wrong()),
            });
            let texts = texts.collect::<Result<Vec<_>, _>>()?;
            match &**name {
                "labels" => filter.labels = texts,
                "types" => filter.types = texts,
                "properties" => filter.properties = texts,
                other => {
                    let message = format!(
                        "the filter takes `labels`, `types` and `properties`, not `{other}`"
                    );
                    return Err(RuntimeError::argument(message).into());
                }
            }
        }
        Ok(filter)
    }

    /// Whether it is about an element as a view has it.
    fn is_about(&self, read: &GraphRead, element: ElementId) -> Result<bool, QueryError> {
        let is_among = |names: &[Arc<str>], name: Option<Arc<str>>| {
            name.is_some_and(|name| names.contains(&name))
        };
        Ok(match element {
            ElementId::Node(id) if !self.labels.is_empty() => read
                .labels_of(id)?
                .into_iter()
                .flatten()
                .any(|label| is_among(&self.labels, read.catalog().label_name(label))),
            ElementId::Relationship(id) if !self.types.is_empty() => {
                read.ends(id)?.is_some_and(|(type_id, ..)| {
                    is_among(&self.types, read.catalog().type_name(type_id))
                })
            }
            _ => self.labels.is_empty() && self.types.is_empty(),
        })
    }

    /// When an element has which of the values that it asks for.
    fn times(&self, read: &GraphRead, element: ElementId) -> Result<Vec<Holding>, QueryError> {
        let mut holdings = read.holdings(element, Period::ALWAYS)?;
        if self.properties.is_empty() {
            return Ok(holdings);
        }
        let catalog = read.catalog();
        for holding in &mut holdings {
            holding.labels.clear();
            holding.properties.retain(|(key, _)| {
                catalog
                    .key_name(*key)
                    .is_some_and(|name| self.properties.contains(&name))
            });
        }
        holdings.retain(|holding| !holding.properties.is_empty());
        holdings.dedup_by(|next, last| {
            let goes_on =
                last.period.to == Some(next.period.from) && last.properties == next.properties;
            if goes_on {
                last.period.to = next.period.to;
            }
            goes_on
        });
        Ok(holdings)
    }

    /// Whether two states of an element differ in what it asks for.
    fn tells_apart(&self, before: &Value, after: &Value) -> bool {
        let property = |state, name| entry(&entry(state, "properties"), name);
        match &self.properties[..] {
            [] => !before.same(after),
            names => names
                .iter()
                .any(|name| !property(before, name).same(&property(after, name))),
        }
    }
}

/// What differs between two graphs that have the past up to a version in common: each element that is in one only or not
/// the same in both, as `graph.diff` tells it.
///
/// # Errors
/// A graph cannot be read, or no longer has that version.
pub fn compare(
    one: &GraphRead,
    other: &GraphRead,
    common: Version,
    context: &CallContext<'_>,
) -> Result<Rows, QueryError> {
    let common = common.min(one.version()).min(other.version());
    let commits = |read: &GraphRead| CommitRange {
        read: read.clone(),
        first: common.next(),
        changing: Vec::new(),
    };
    let both = [commits(one), commits(other)];
    let common = one.at(common)?;
    differences(
        &both,
        [one.clone(), other.clone()],
        Some(common),
        Filter::default(),
        context,
    )
}

/// The elements that commits touched and that are not the same in two views. If those are of two graphs, `common` is the
/// last state that both had.
fn differences(
    commits: &[CommitRange],
    views: [GraphRead; 2],
    common: Option<GraphRead>,
    filter: Filter,
    context: &CallContext<'_>,
) -> Result<Rows, QueryError> {
    let touched = touched(commits, context)?;
    let (bytes, mut touched, mut second) = (touched.bytes(), touched.into_iter(), None);
    Ok(Rows {
        bytes,
        next: Box::new(move |context| {
            if let Some(row) = second.take() {
                return Ok(Some(row));
            }
            loop {
                let Some(element) = touched.next() else {
                    return Ok(None);
                };
                (context.check)(0)?;
                (context.count)(2);
                if !filter.is_about(&views[1], element)? && !filter.is_about(&views[0], element)? {
                    continue;
                }
                let Some([before, after]) = differing(&views, element, &filter, common.is_none())?
                else {
                    continue;
                };
                let row = |before: Value, after: Value| {
                    vec![
                        text(kind(element)),
                        text(change(&before, &after)),
                        text(element_id(element)),
                        before,
                        after,
                    ]
                };
                // What both graphs made for themselves has one id by chance.
                let are_two = match &common {
                    Some(common) if !before.is_null() && !after.is_null() => {
                        state(common, element)?.is_null()
                    }
                    _ => false,
                };
                if are_two {
                    second = Some(row(Value::Null, after));
                    return Ok(Some(row(before, Value::Null)));
                }
                return Ok(Some(row(before, after)));
            }
        }),
    })
}

/// The commits of a graph from one on, up to a view.
struct CommitRange {
    read: GraphRead,
    first: Version,
    /// The elements that may differ without a commit, because of their stated times.
    changing: Vec<ElementId>,
}

/// The elements that some commits have touched.
fn touched(commits: &[CommitRange], context: &CallContext<'_>) -> Result<ElementSet, QueryError> {
    let mut touched = ElementSet::default();
    for commits in commits {
        touched.extend(commits.changing.iter().copied());
        for record in commits.read.commits(commits.first) {
            let record = record?;
            (context.count)(1 + record.touched.len() as u64);
            (context.check)(0)?;
            touched.add(&record.touched);
        }
    }
    Ok(touched)
}
