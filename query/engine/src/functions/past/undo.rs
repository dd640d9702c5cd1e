//! `graph.restore`, `graph.restoreAll` and `graph.revert`: taking back what was wrong, as a commit of its own.
//!
//! Nothing is taken out of the past. What was deleted comes back under its id, so that its history goes on.

use std::collections::{BTreeMap, BTreeSet};

use retrograph_graph::ids::{ElementId, KeyId, LabelId, NodeId, RelationshipId, Version};
use retrograph_graph::value::Value;
use retrograph_graph::{ElementSet, ElementState, GraphError, GraphRead, Holding, Period};

use super::element::{kind, named};
use super::moment::version_named;
use crate::base::error::{QueryError, RuntimeError};
use crate::base::output::element_id;
use crate::base::types::Type;
use crate::functions::apoc::running::{Entry, May, Runner};
use crate::functions::procedures::Sink;
use crate::functions::text;

const UNDONE: &[(&str, Type)] = &[
    ("kind", Type::String),
    ("id", Type::String),
    ("change", Type::String),
    ("reason", Type::String),
];

pub(crate) static ENTRIES: &[Entry] = &[
    Entry {
        name: "graph.extend",
        description: "Makes a node or relationship valid throughout a period of valid time. Each gap gets the properties that the element \
             had in the preceding period, or in its first period if none precedes. A null `from` means the end of its last period, and a null `to` means no end.",
        parameters: &[
            ("element", Type::Any),
            ("from", Type::Any),
            ("to", Type::Any),
        ],
        required: 3,
        results: &[
            ("kind", Type::String),
            ("id", Type::String),
            ("from", Type::DateTime),
            ("to", Type::DateTime),
        ],
        may: May::Write,
        body: super::extend::extend,
    },
    Entry {
        name: "graph.restore",
        description: "Gives a node or relationship, or the one with an element id, the state that it had at a moment. A node's \
             relationships that were deleted since then are restored if their other node exists. If `neighbours` is true, that node is \
             restored, too.",
        parameters: &[
            ("element", Type::Any),
            ("moment", Type::Any),
            ("neighbours", Type::Boolean),
        ],
        required: 2,
        results: UNDONE,
        may: May::Write,
        body: restore,
    },
    Entry {
        name: "graph.restoreAll",
        description: "Gives all nodes and relationships the state that they had at a moment. Constraints and indexes stay.",
        parameters: &[("moment", Type::Any)],
        required: 1,
        results: UNDONE,
        may: May::Write,
        body: restore_all,
    },
    Entry {
        name: "graph.revert",
        description: "Takes back what a commit changed, unless later commits changed the same: then it says which.",
        parameters: &[("version", Type::Integer)],
        required: 1,
        results: UNDONE,
        may: May::Write,
        body: revert,
    },
];

/// An element as a view knows it.
struct Known {
    /// Its state at the view's instant; if it does not hold then, at one of its times.
    state: ElementState,
    /// When it holds, if times were stated of it.
    times: Option<Vec<Holding>>,
}

impl Known {
    fn is_same(&self, other: &Self) -> bool {
        let same = |(one, other): (&Holding, &Holding)| {
            one.period == other.period && have_same(&one.properties, &other.properties)
        };
        let times = [self, other].map(|known| known.times.as_deref().unwrap_or_default());
        is_same(&self.state, &other.state)
            && times[0].len() == times[1].len()
            && times[0].iter().zip(times[1]).all(same)
    }
}

/// An element as a view knows it, with all its times if they were stated at some time that counts.
fn known(
    read: &GraphRead,
    element: ElementId,
    is_timed: bool,
) -> Result<Option<Known>, QueryError> {
    if !is_timed {
        let plain = |state| Known { state, times: None };
        return Ok(state(read, element)?.map(plain));
    }
    let times = read.holdings(element, Period::ALWAYS)?;
    let Some(first) = times.first() else {
        return Ok(None);
    };
    let state = match state(read, element)? {
        None => state_of(read, element, first)?,
        state => state,
    };
    let times = Some(times);
    Ok(state.map(|state| Known { state, times }))
}

/// The state of an element at one of its times.
fn state_of(
    read: &GraphRead,
    element: ElementId,
    held: &Holding,
) -> Result<Option<ElementState>, QueryError> {
    let properties = held.properties.clone();
    Ok(match element {
        ElementId::Node(_) => Some(ElementState::Node {
            labels: held.labels.clone(),
            properties,
        }),
        ElementId::Relationship(id) => {
            let ends = read.ends_ever(id)?;
            ends.map(|(type_id, start, end)| ElementState::Relationship {
                type_id,
                start,
                end,
                properties,
            })
        }
    })
}

/// The state of an element in a view.
fn state(read: &GraphRead, element: ElementId) -> Result<Option<ElementState>, QueryError> {
    Ok(match element {
        ElementId::Node(id) => match read.node(id)? {
            None => None,
            Some(node) => Some(ElementState::Node {
                labels: node.labels(),
                properties: node.properties()?,
            }),
        },
        ElementId::Relationship(id) => match read.relationship(id)? {
            None => None,
            Some(relationship) => Some(ElementState::Relationship {
                type_id: relationship.type_id(),
                start: relationship.start(),
                end: relationship.end(),
                properties: relationship.properties()?,
            }),
        },
    })
}

fn ends(state: &ElementState) -> Option<[NodeId; 2]> {
    match state {
        ElementState::Relationship { start, end, .. } => Some([*start, *end]),
        ElementState::Node { .. } => None,
    }
}

/// A restricted caller could take back only the visible part of a change.
fn refuse_if_restricted(runner: &dyn Runner) -> Result<(), QueryError> {
    match runner.read().is_restricted() {
        true => Err(GraphError::Restricted("an undo").into()),
        false => Ok(()),
    }
}

fn is_same(one: &ElementState, other: &ElementState) -> bool {
    one.labels() == other.labels() && have_same(one.properties(), other.properties())
}

fn have_same(one: &[(KeyId, Value)], other: &[(KeyId, Value)]) -> bool {
    let mut pairs = one.iter().zip(other);
    one.len() == other.len()
        && pairs.all(|((key, value), (other, also))| key == other && value.same(also))
}

/// A row about what became of an element.
fn row(element: ElementId, change: &str, reason: Value) -> Vec<Value> {
    vec![
        text(kind(element)),
        text(element_id(element)),
        text(change),
        reason,
    ]
}

fn restore(arguments: &[Value], runner: &mut dyn Runner, sink: Sink<'_>) -> Result<(), QueryError> {
    refuse_if_restricted(runner)?;
    let Some(element) = named("graph.restore", &arguments[0])? else {
        return Ok(());
    };
    let with_neighbours = matches!(arguments.get(2), Some(Value::Bool(true)));
    let read = runner.past()?;
    let version = version_named(&read, runner.now_us(), &arguments[1])?;
    let then = read.at(version)?;
    let mut restoring = Restoring {
        then,
        runner,
        sink,
        with_neighbours,
    };
    let Some(restored) = restoring.known_then(element)? else {
        return Err(RuntimeError::argument(format!(
            "{} was not there at version {version}; graph.history tells when it was",
            element_id(element)
        ))
        .into());
    };
    if let Some(gone) = restoring.bring_ends(&restored.state)? {
        return Err(RuntimeError::argument(format!(
            "{} cannot be there without its end {}, which is gone; restore that first, or say `neighbours`",
            element_id(element),
            element_id(gone.into())
        ))
        .into());
    }
    restoring.put(element, restored)?;
    match element {
        ElementId::Node(node) => restoring.relationships_of(node),
        ElementId::Relationship(_) => Ok(()),
    }
}

/// Bringing back what there was at a moment.
struct Restoring<'r, 's, 'k> {
    then: GraphRead,
    runner: &'r mut dyn Runner,
    sink: &'s mut (dyn FnMut(Vec<Value>) -> Result<(), QueryError> + 'k),
    with_neighbours: bool,
}

impl Restoring<'_, '_, '_> {
    fn known_then(&self, element: ElementId) -> Result<Option<Known>, QueryError> {
        let now = self.runner.read();
        let is_timed = now.has_times_since(element, self.then.version())?;
        known(&self.then, element, is_timed)
    }

    fn put(&mut self, element: ElementId, restored: Known) -> Result<(), QueryError> {
        let is_timed = restored.times.is_some();
        if !put(element, Some(restored), is_timed, self.runner, self.sink)? {
            (self.sink)(row(element, "unchanged", Value::Null))?;
        }
        Ok(())
    }

    /// Sees to it that the ends of a relationship are there; gives one that is not.
    fn bring_ends(&mut self, state_then: &ElementState) -> Result<Option<NodeId>, QueryError> {
        for end in ends(state_then).into_iter().flatten() {
            if self.runner.read().node_exists(end)? {
                continue;
            }
            match self.known_then(end.into())? {
                Some(neighbour) if self.with_neighbours => self.put(end.into(), neighbour)?,
                _ => return Ok(Some(end)),
            }
        }
        Ok(None)
    }

    /// Brings back the relationships that a node had and that are gone.
    fn relationships_of(&mut self, node: NodeId) -> Result<(), QueryError> {
        let mut found: Vec<RelationshipId> = Vec::new();
        self.then.expand(node, None, &[], |_, relationship, _| {
            found.push(relationship)
        })?;
        found.sort_unstable();
        for relationship in found {
            let element = relationship.into();
            if self.runner.read().ends(relationship)?.is_some() {
                continue;
            }
            let Some(restored) = self.known_then(element)? else {
                continue;
            };
            match self.bring_ends(&restored.state)? {
                None => self.put(element, restored)?,
                Some(gone) => {
                    let reason = format!("its end {} is gone", element_id(gone.into()));
                    (self.sink)(row(element, "left out", text(reason)))?;
                }
            }
        }
        Ok(())
    }
}

fn restore_all(
    arguments: &[Value],
    runner: &mut dyn Runner,
    sink: Sink<'_>,
) -> Result<(), QueryError> {
    refuse_if_restricted(runner)?;
    if arguments[0].is_null() {
        return Ok(());
    }
    let read = runner.past()?;
    let version = version_named(&read, runner.now_us(), &arguments[0])?;
    let then = read.at(version)?;
    // What no later commit touched is as it was.
    let mut touched = ElementSet::default();
    for record in read.commits(version.next()) {
        touched.add(&record?.touched);
    }
    let timed = timed(&read, &touched, version)?;
    in_order_of_undo(&touched, &timed, &then, |element, existed| {
        let is_timed = timed.contains(element);
        let after = if existed {
            known(&then, element, is_timed)?
        } else {
            None
        };
        put(element, after, is_timed, runner, sink).map(drop)
    })
}

/// Visits elements, and says whether each existed in an earlier view. What did not exist comes first, relationships before nodes, so
/// that it can be deleted in this order. The others follow with nodes before relationships.
fn in_order_of_undo(
    elements: &ElementSet,
    timed: &ElementSet,
    then: &GraphRead,
    mut visit: impl FnMut(ElementId, bool) -> Result<(), QueryError>,
) -> Result<(), QueryError> {
    let mut new = ElementSet::default();
    for element in elements {
        let existed = match element {
            _ if timed.contains(element) => known(then, element, true)?.is_some(),
            ElementId::Node(id) => then.node_exists(id)?,
            ElementId::Relationship(id) => then.relationship_exists(id)?,
        };
        if !existed {
            new.insert(element);
        }
    }
    new.iter()
        .rev()
        .try_for_each(|element| visit(element, false))?;
    let mut others = elements.iter().filter(|element| !new.contains(*element));
    others.try_for_each(|element| visit(element, true))
}

/// Which of the elements that are taken back are so for all of time: those of which times were stated since a version, and
/// all that are connected to these through others of them, as a relationship cannot hold outside of the times of its ends.
fn timed(
    read: &GraphRead,
    taken_back: &ElementSet,
    since: Version,
) -> Result<ElementSet, QueryError> {
    let mut timed = ElementSet::default();
    for element in taken_back {
        if read.has_times_since(element, since)? {
            timed.insert(element);
        }
    }
    if timed.is_empty() {
        return Ok(timed);
    }
    // Only the links between elements that are not known to be timed are kept.
    let (mut neighbours, mut next) = (
        BTreeMap::<ElementId, Vec<ElementId>>::new(),
        ElementSet::default(),
    );
    for id in taken_back.relationships() {
        let ends = read
            .ends_ever(id)?
            .into_iter()
            .flat_map(|(_, start, end)| [start, end]);
        for end in ends
            .map(ElementId::Node)
            .filter(|end| taken_back.contains(*end))
        {
            let pair = [end, id.into()];
            if pair.iter().any(|it| timed.contains(*it)) {
                next.extend(pair.into_iter().filter(|it| timed.insert(*it)));
            } else {
                neighbours.entry(end).or_default().push(id.into());
                neighbours.entry(id.into()).or_default().push(end);
            }
        }
    }
    while !next.is_empty() {
        timed.add(&next);
        next = next
            .iter()
            .flat_map(|it| neighbours.remove(&it).unwrap_or_default())
            .collect();
    }
    Ok(timed)
}

/// Gives an element another state, or deletes it, if times were stated of it for all of time. False if it is so already.
fn put(
    element: ElementId,
    after: Option<Known>,
    is_timed: bool,
    runner: &mut dyn Runner,
    sink: Sink<'_>,
) -> Result<bool, QueryError> {
    let now = known(&runner.read(), element, is_timed)?;
    let change = match (&after, &now) {
        (None, None) => return Ok(false),
        (Some(after), Some(now)) if after.is_same(now) => return Ok(false),
        (None, Some(_)) => "deleted",
        (Some(_), None) => "restored",
        (Some(_), Some(_)) => "changed",
    };
    let now = now.map(|now| now.state);
    match after {
        // A plain deletion leaves what held before it.
        None if is_timed => runner.hold(element, &[])?,
        None => runner.put(element, now.as_ref(), None)?,
        Some(Known { state, times }) => {
            runner.put(element, now.as_ref(), Some(state))?;
            if let Some(times) = times {
                runner.hold(element, &times)?;
            }
        }
    }
    sink(row(element, change, Value::Null))?;
    Ok(true)
}

fn revert(arguments: &[Value], runner: &mut dyn Runner, sink: Sink<'_>) -> Result<(), QueryError> {
    refuse_if_restricted(runner)?;
    let Value::Int(number) = arguments[0] else {
        return Ok(());
    };
    let read = runner.past()?;
    let version = u64::try_from(number).ok().map(Version);
    let version = version.filter(|version| *version <= read.version());
    let Some(version) = version.filter(|version| version.0 > 0) else {
        return Err(RuntimeError::argument(format!(
            "there is no commit {number}; the latest is {}",
            read.version()
        ))
        .into());
    };
    let Some(record) = read.commit_record(version)? else {
        return Ok(());
    };
    if record.changes_schema {
        return Err(RuntimeError::argument(format!(
            "commit {version} changed indexes or constraints; take that back by DROP or CREATE"
        ))
        .into());
    }
    let (touched, before) = (&record.touched, Version(version.0 - 1));
    let (timed, before) = (&timed(&read, touched, before)?, &read.at(before)?);
    let mut reverting = Reverting {
        version,
        before,
        after: read.at(version)?,
        now: runner.read(),
        touched,
        later: BTreeMap::new(),
        own: None,
    };
    // The times of an element depend on those of its neighbours, so they are checked before anything is changed.
    timed
        .iter()
        .try_for_each(|element| reverting.check_timed(element))?;
    in_order_of_undo(touched, timed, before, |element, _| {
        let is_timed = timed.contains(element);
        let change = match is_timed {
            true => Some(known(before, element, true)?),
            false => reverting.undo(element)?,
        };
        // Once something stands in the way, the statement fails and only looks for what else does.
        if let Some(after) =
            change.filter(|_| reverting.later.is_empty() && reverting.own.is_none())
        {
            put(element, after, is_timed, runner, sink)?;
        }
        Ok(())
    })?;
    reverting.check(version)
}

/// What is needed to take back a commit.
struct Reverting<'r> {
    version: Version,
    before: &'r GraphRead,
    after: GraphRead,
    now: GraphRead,
    touched: &'r ElementSet,
    /// Later commits that stand in the way, each with an element that it changed.
    later: BTreeMap<Version, ElementId>,
    /// An element that the running transaction has changed itself, which belongs to no commit yet.
    own: Option<ElementId>,
}

impl Reverting<'_> {
    /// Notes what stands in the way of an element whose times are taken back as a whole.
    fn check_timed(&mut self, element: ElementId) -> Result<(), QueryError> {
        let is_as_left = match (
            known(&self.after, element, true)?,
            known(&self.now, element, true)?,
        ) {
            (Some(after), Some(now)) => after.is_same(&now),
            (after, now) => after.is_none() && now.is_none(),
        };
        if !is_as_left {
            self.blocked(element, |_, _| true)?;
        }
        if known(self.before, element, true)?.is_none() {
            self.check_unused(element)?;
        }
        Ok(())
    }

    /// What an element has to become whose times were not stated; none if nothing has to change.
    fn undo(&mut self, element: ElementId) -> Result<Option<Option<Known>>, QueryError> {
        let [before, after, now] =
            [self.before, &self.after, &self.now].map(|read| state(read, element));
        let undone = self.undo_state(element, before?, after?, now?)?;
        let plain = |state| Known { state, times: None };
        Ok(undone.map(|state| state.map(plain)))
    }

    /// The same, given its states before the commit, after it, and now.
    fn undo_state(
        &mut self,
        element: ElementId,
        before: Option<ElementState>,
        after: Option<ElementState>,
        now: Option<ElementState>,
    ) -> Result<Option<Option<ElementState>>, QueryError> {
        match (before, after, now) {
            (None, Some(after), Some(now)) => {
                if !is_same(&after, &now) {
                    self.blocked(element, |_, _| true)?;
                }
                self.check_unused(element)?;
                Ok(Some(None))
            }
            (Some(before), None, None) => {
                for end in ends(&before).into_iter().flatten() {
                    if !self.now.node_exists(end)? && !self.touched.contains(end.into()) {
                        self.blocked(end.into(), |_, now| now.is_none())?;
                    }
                }
                Ok(Some(Some(before)))
            }
            (Some(before), Some(after), Some(now)) => self.merged(element, &before, &after, now),
            (Some(before), None, Some(now)) if !is_same(&before, &now) => {
                self.blocked(element, |_, now| now.is_some())?;
                Ok(None)
            }
            (Some(_), Some(_), None) => {
                self.blocked(element, |_, now| now.is_none())?;
                Ok(None)
            }
            _ => Ok(None),
        }
    }

    /// What the commit changed of an element is as before; what others changed stays.
    fn merged(
        &mut self,
        element: ElementId,
        before: &ElementState,
        after: &ElementState,
        mut now: ElementState,
    ) -> Result<Option<Option<ElementState>>, QueryError> {
        let value = |state: &ElementState, key| state.property(key).cloned().unwrap_or_default();
        let states = [before, after];
        let keys: BTreeSet<KeyId> = states
            .iter()
            .flat_map(|state| state.properties())
            .map(|(key, _)| *key)
            .collect();
        let was = now.clone();
        for key in keys {
            let [old, new, present] = [before, after, &was].map(|state| value(state, key));
            if old.same(&new) || present.same(&old) {
                continue;
            }
            if !present.same(&new) {
                self.blocked(element, |earlier, later| match (earlier, later) {
                    (Some(earlier), Some(later)) => !value(earlier, key).same(&value(later, key)),
                    _ => true,
                })?;
            }
            retrograph_graph::set_property(now.properties_mut(), key, old);
        }
        if let ElementState::Node { labels, .. } = &mut now {
            let has = |state: &ElementState, label: &LabelId| state.labels().contains(label);
            labels.retain(|label| has(before, label) || !has(after, label));
            let lost = before.labels().iter().filter(|label| !has(after, label));
            labels.extend(lost);
            labels.sort_unstable();
            labels.dedup();
        }
        Ok((!is_same(&was, &now)).then_some(Some(now)))
    }

    /// Notes relationships that later commits gave to a node which is to be deleted.
    fn check_unused(&mut self, element: ElementId) -> Result<(), QueryError> {
        let ElementId::Node(node) = element else {
            return Ok(());
        };
        let mut found: Vec<RelationshipId> = Vec::new();
        self.now.expand(node, None, &[], |_, relationship, _| {
            found.push(relationship)
        })?;
        for relationship in found {
            if !self.touched.contains(relationship.into()) {
                self.blocked(relationship.into(), |earlier, _| earlier.is_none())?;
            }
        }
        Ok(())
    }

    /// Notes the later commits that changed an element in a way that matters.
    fn blocked(
        &mut self,
        element: ElementId,
        matters: impl Fn(Option<&ElementState>, Option<&ElementState>) -> bool,
    ) -> Result<(), QueryError> {
        let (mut at, mut is_found) = (self.version, false);
        let mut earlier = state(&self.after, element)?;
        while let Some(next) = self.now.next_change(element, at)? {
            let later = state(&self.now.at(next)?, element)?;
            if matters(earlier.as_ref(), later.as_ref()) {
                is_found = true;
                self.later.entry(next).or_insert(element);
            }
            (at, earlier) = (next, later);
        }
        if !is_found {
            self.own = Some(element);
        }
        Ok(())
    }

    fn check(&self, version: Version) -> Result<(), QueryError> {
        const NAMED_MAX: usize = 10;
        if let Some(own) = self.own {
            return Err(RuntimeError::argument(format!(
                "commit {version} cannot be reverted, as this transaction has changed {} itself",
                element_id(own)
            ))
            .into());
        }
        if self.later.is_empty() {
            return Ok(());
        }
        let named = self.later.iter().take(NAMED_MAX);
        let mut commits: Vec<String> = named
            .map(|(version, element)| format!("{version} ({})", element_id(*element)))
            .collect();
        if self.later.len() > NAMED_MAX {
            commits.push(format!("{} more", self.later.len() - NAMED_MAX));
        }
        Err(RuntimeError::argument(format!(
            "commit {version} cannot be reverted, as later ones changed the same: {}",
            commits.join(", ")
        ))
        .into())
    }
}
