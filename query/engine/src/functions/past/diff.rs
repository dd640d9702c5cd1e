//! `graph.diff`: what differs between two versions.
//!
//! Only what the commits between the two touched, or what has stated times, can differ. These commits are gone through, and the elements
//! that they touched are compared in the order of their ids, a bounded number at a time: if there are more, the
//! commits are gone through again for those behind. So memory is bounded, however much was touched.

use std::sync::Arc;

use retrograph_graph::ids::{ElementId, SystemTime, Version};
use retrograph_graph::value::Value;
use retrograph_graph::{GraphRead, Holding, Period};

use super::element::{change, entry, kind, state, with_times};
use super::moment::{instant_named, state_at};
use crate::base::determinism::Source;
use crate::base::error::{QueryError, RuntimeError};
use crate::base::host::Host;
use crate::base::output::element_id;
use crate::functions::{CallContext, Rows, text};

/// How many elements are compared before the commits are gone through again.
const ELEMENTS_MAX: usize = 1 << 20;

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
        changing: changing.into(),
    };
    let filter = Filter::read(arguments.get(2))?;
    differences(vec![commits], views, None, filter, context)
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
        changing: Arc::default(),
    };
    let both = vec![commits(one), commits(other)];
    let common = one.at(common)?;
    differences(
        both,
        [one.clone(), other.clone()],
        Some(common),
        Filter::default(),
        context,
    )
}

/// The elements that commits touched and that are not the same in two views. If those are of two graphs, `common` is the
/// last state that both had.
fn differences(
    commits: Vec<CommitRange>,
    views: [GraphRead; 2],
    common: Option<GraphRead>,
    filter: Filter,
    context: &CallContext<'_>,
) -> Result<Rows, QueryError> {
    let mut touched = Touched {
        commits,
        elements_max: ELEMENTS_MAX,
        elements: Vec::new(),
        has_more: false,
    };
    touched.gather(None, context)?;
    let (mut next, mut second) = (0, None);
    Ok(Rows {
        bytes: touched.bytes(),
        next: Box::new(move |context| {
            if let Some(row) = second.take() {
                return Ok(Some(row));
            }
            loop {
                let Some(element) = touched.elements.get(next).copied() else {
                    match touched.elements.last().copied() {
                        Some(last) if touched.has_more => touched.gather(Some(last), context)?,
                        _ => return Ok(None),
                    }
                    next = 0;
                    continue;
                };
                next += 1;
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
#[derive(Clone)]
struct CommitRange {
    read: GraphRead,
    first: Version,
    /// The elements that may differ without a commit, because of their stated times.
    changing: Arc<[ElementId]>,
}

/// Elements that were touched by some commits, by id, nodes first.
struct Touched {
    commits: Vec<CommitRange>,
    /// How many are gathered at most.
    elements_max: usize,
    elements: Vec<ElementId>,
    /// Whether there are others behind them.
    has_more: bool,
}

impl Touched {
    fn bytes(&self) -> usize {
        self.elements.capacity() * size_of::<ElementId>()
    }

    /// Gathers the first ones behind an element.
    fn gather(
        &mut self,
        behind: Option<ElementId>,
        context: &CallContext<'_>,
    ) -> Result<(), QueryError> {
        let commits = self.commits.clone();
        self.elements.clear();
        self.has_more = false;
        // Where those begin that there is no room for.
        let mut end = None;
        let records = commits
            .iter()
            .flat_map(|commits| commits.read.commits(commits.first));
        let changing = commits.iter().map(|commits| Ok(commits.changing.to_vec()));
        for touched in records
            .map(|record| record.map(|record| record.touched))
            .chain(changing)
        {
            let touched = touched?;
            (context.count)(1 + touched.len() as u64);
            for element in touched {
                if behind.is_none_or(|behind| element > behind)
                    && end.is_none_or(|end| element < end)
                {
                    self.elements.push(element);
                    if self.elements.len() >= 2 * self.elements_max {
                        end = self.cut().or(end);
                    }
                }
            }
            (context.check)(self.bytes())?;
        }
        end = self.cut().or(end);
        self.has_more = end.is_some();
        Ok(())
    }

    /// Leaves each element once, and the first ones only if there are too many; tells the first that is left out.
    fn cut(&mut self) -> Option<ElementId> {
        self.elements.sort_unstable();
        self.elements.dedup();
        let end = self.elements.get(self.elements_max).copied();
        self.elements.truncate(self.elements_max);
        end
    }
}

#[cfg(test)]
mod tests {
    use retrograph_graph::{CommitInfo, Graph, Isolation, Sequence};

    use super::*;
    use crate::functions::testing::with_context;

    /// However few are gathered at a time, all are gathered, each once and in their order.
    #[test]
    fn what_was_touched_is_gathered_in_portions() {
        let graph = Graph::in_memory().expect("a graph in memory");
        let commit = |change: &dyn Fn(&retrograph_graph::Transaction)| {
            let transaction = graph.begin(Isolation::Serializable);
            change(&transaction);
            let committed = transaction.commit(CommitInfo::default());
            committed.expect("a commit");
        };
        let nodes = std::cell::RefCell::new(Vec::new());
        commit(&|transaction| {
            let node = || transaction.create_node(Sequence(0), &[], vec![]);
            let made = (0..20).map(|_| node().expect("a node"));
            nodes.borrow_mut().extend(made);
        });
        let nodes = nodes.into_inner();
        for step in 0..7 {
            commit(&|transaction| {
                let key = transaction.key_id("n").expect("a key");
                for at in (step..20).step_by(5).chain([3]) {
                    let (element, value) = (nodes[at].into(), Value::Int(at as i64));
                    let set = transaction.set_property(Sequence(0), element, key, value);
                    set.expect("a node");
                }
                let type_id = transaction.type_id("R").expect("a type");
                let [start, end] = [nodes[step], nodes[step + 1]];
                let made =
                    transaction.create_relationship(Sequence(0), type_id, start, end, vec![]);
                made.expect("a relationship");
            });
        }
        let read = graph.read_latest();
        let all = |elements_max| {
            with_context(&read, |context| {
                let commits = CommitRange {
                    read: read.at(Version(7)).expect("a version"),
                    first: Version(3),
                    changing: Arc::default(),
                };
                let mut touched = Touched {
                    commits: vec![commits],
                    elements_max,
                    elements: Vec::new(),
                    has_more: true,
                };
                let mut all: Vec<ElementId> = Vec::new();
                while touched.has_more {
                    let last = all.last().copied();
                    touched.gather(last, context).expect("the store");
                    assert!(touched.elements.len() <= elements_max);
                    all.extend(&touched.elements);
                }
                all
            })
        };
        let expected = all(1_000);
        assert!(expected.is_sorted() && expected.len() >= 20, "{expected:?}");
        for elements_max in [1, 2, 3, 7, expected.len() - 1, expected.len()] {
            assert_eq!(all(elements_max), expected, "{elements_max}");
        }
    }
}
