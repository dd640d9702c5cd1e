//! The elements that differ between two moments, in what a view reads of them.

use std::collections::BTreeSet;
use std::ops::Bound;
use std::sync::Arc;

use retrograph_graph::ids::{ElementId, KeyId, NodeId, SystemTime};
use retrograph_graph::value::{NodeRef, RelationshipRef, Value};
use retrograph_graph::{Graph, GraphError, GraphRead, Period};

use super::Moment;
use crate::rewriting::grouping::Grouping;

/// For how long before the version's commit the timetable is kept, so that a slightly older reader can move the rows back.
const KEPT_MICROS: i64 = 60_000_000;

/// The instants at which elements change without a commit, because valid times were stated for them. It has at least all such
/// instants of the view's version from `since` on.
pub(super) struct Timetable {
    since: SystemTime,
    entries: BTreeSet<(SystemTime, ElementId)>,
}

impl Timetable {
    pub fn of(read: &GraphRead) -> Result<Self, GraphError> {
        let mut timetable = Self {
            since: read.time()?,
            entries: BTreeSet::new(),
        };
        if read.valid_instant().is_some() {
            timetable.enter(read, &read.changing_within(Period::since(timetable.since))?)?;
        }
        Ok(timetable)
    }

    /// Takes in the elements that differ from the version before the move.
    pub fn follow(&mut self, read: &GraphRead, touched: &[ElementId]) -> Result<(), GraphError> {
        self.since = self
            .since
            .max(SystemTime(read.time()?.0.saturating_sub(KEPT_MICROS)));
        while self
            .entries
            .first()
            .is_some_and(|(instant, _)| *instant < self.since)
        {
            self.entries.pop_first();
        }
        match read.valid_instant() {
            Some(_) => self.enter(read, touched),
            None => Ok(()),
        }
    }

    fn enter(&mut self, read: &GraphRead, elements: &[ElementId]) -> Result<(), GraphError> {
        for element in elements {
            if read.has_stated_times(*element)? {
                let holdings = read.holdings(*element, Period::since(self.since))?;
                let bounds = holdings
                    .iter()
                    .flat_map(|it| [Some(it.period.from), it.period.to])
                    .flatten();
                self.entries.extend(
                    bounds
                        .filter(|instant| *instant > self.since)
                        .map(|instant| (instant, *element)),
                );
            }
        }
        Ok(())
    }

    /// The elements that may change between the instants of two moments; `None` if that is not known.
    pub fn between(&self, from: &Moment, to: &Moment) -> Option<Vec<ElementId>> {
        let (first, last) = (
            from.instant().min(to.instant()),
            from.instant().max(to.instant()),
        );
        // Without stated times there is nothing to know.
        let is_covered = first >= self.since || (from.valid_at.is_none() && to.valid_at.is_none());
        (from.past == to.past && is_covered).then(|| {
            let later = self.entries.range((
                Bound::Included((first, ElementId::Node(NodeId(0)))),
                Bound::Unbounded,
            ));
            later
                .take_while(|(instant, _)| *instant <= last)
                .filter(|(instant, _)| *instant > first)
                .map(|(_, element)| *element)
                .collect()
        })
    }

    pub fn bytes(&self) -> usize {
        2 * self.entries.len() * size_of::<(SystemTime, ElementId)>()
    }
}

pub(super) struct Changes {
    /// The elements that a commit or the timetable names.
    pub touched: Vec<ElementId>,
    /// Those of them that differ in their existence, their labels, or a property that the view reads.
    changed: Vec<ElementId>,
}

impl Changes {
    /// `None` if there are more than `changes_max` commits and elements to look at.
    pub fn between(
        grouping: &Grouping,
        graph: &Arc<Graph>,
        [from, to]: [&Moment; 2],
        mut touched: Vec<ElementId>,
        changes_max: usize,
    ) -> Result<Option<Self>, GraphError> {
        let (first, last) = (from.version.min(to.version), from.version.max(to.version));
        let commits = usize::try_from(last.0 - first.0).unwrap_or(usize::MAX);
        if commits.max(touched.len()) > changes_max {
            return Ok(None);
        }
        let (before, after, newer) = (from.read(graph)?, to.read(graph)?, graph.read_at(last)?);
        for commit in newer.commit_cursors(first.next()..=last) {
            let (_, mut cursor) = commit?;
            while let Some(element) = cursor.take()? {
                if touched.len() >= changes_max {
                    return Ok(None);
                }
                touched.push(element);
            }
        }
        touched.sort_unstable();
        touched.dedup();
        let catalog = newer.catalog();
        let keys = Vec::from_iter(
            grouping
                .properties
                .iter()
                .flatten()
                .filter_map(|(_, key)| catalog.key(key)),
        );
        let mut changed = Vec::new();
        for element in &touched {
            if differs(*element, &keys, &before, &after)? {
                changed.push(*element);
            }
        }
        Ok(Some(Self { touched, changed }))
    }

    /// The changed nodes and the changed relationships that a view of the graph has.
    pub fn existing(&self, read: &GraphRead) -> Result<[Vec<Value>; 2], GraphError> {
        let (mut nodes, mut relationships) = (Vec::new(), Vec::new());
        for element in &self.changed {
            match *element {
                ElementId::Node(id) if read.node_exists(id)? => {
                    nodes.push(Value::Node(NodeRef { id, view: 0 }))
                }
                ElementId::Relationship(id) if read.relationship_exists(id)? => {
                    relationships.push(Value::Relationship(RelationshipRef { id, view: 0 }))
                }
                _ => {}
            }
        }
        Ok([nodes, relationships])
    }
}

fn exists(element: ElementId, read: &GraphRead) -> Result<bool, GraphError> {
    match element {
        ElementId::Node(id) => read.node_exists(id),
        ElementId::Relationship(id) => read.relationship_exists(id),
    }
}

fn differs(
    element: ElementId,
    keys: &[KeyId],
    before: &GraphRead,
    after: &GraphRead,
) -> Result<bool, GraphError> {
    // Labels and properties can be read also of an element that holds at other times only.
    let mut differs = match (exists(element, before)?, exists(element, after)?, element) {
        (true, true, ElementId::Node(id)) => before.labels_of(id)? != after.labels_of(id)?,
        (true, true, ElementId::Relationship(_)) => false,
        (existed, exists, _) => return Ok(existed != exists),
    };
    for key in keys {
        differs = differs
            || !before
                .property(element, *key)?
                .same(&after.property(element, *key)?);
    }
    Ok(differs)
}
