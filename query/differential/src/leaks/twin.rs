//! Copies of a graph with equal ids, versions and times: one with all data, and one that lacks what a policy hides.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use anyhow::Context as _;
use retrograph_engine::{Collected, Engine, EngineSettings, Parameters, RunOptions};
use retrograph_graph::clock::ManualClock;
use retrograph_graph::ids::{ElementId, KeyId, NodeId, SystemTime, Version};
use retrograph_graph::value::Value;
use retrograph_graph::visibility::Visibility;
use retrograph_graph::{
    CommitInfo, ElementState, Graph, GraphRead, Holding, Isolation, JobStep, Period, Sequence,
    Transaction,
};

use super::policy::{State, holds};
use crate::world::{World, empty_graph};

/// When an element has which state, as one version knows. Without stated valid times there is one state for all of time.
type Timeline = Vec<(Period, State)>;

/// All that a graph was.
#[derive(Clone)]
pub(super) struct History {
    is_timed: bool,
    /// The elements that there ever were, in the order of their ids, with the nodes of a relationship.
    elements: BTreeMap<ElementId, Option<[NodeId; 2]>>,
    commits: Vec<Commit>,
}

#[derive(Clone)]
struct Commit {
    time: SystemTime,
    /// The statement, if it changed the schema.
    schema: Option<String>,
    after: BTreeMap<ElementId, Timeline>,
}

fn state_of(read: &GraphRead, element: ElementId) -> anyhow::Result<Option<State>> {
    let (labels, properties) = match element {
        ElementId::Node(id) => match read.node(id)? {
            Some(data) => (data.labels(), data.properties()?),
            None => return Ok(None),
        },
        ElementId::Relationship(id) => match read.relationship(id)? {
            Some(data) => (Vec::new(), data.properties()?),
            None => return Ok(None),
        },
    };
    named(
        read,
        element,
        &Holding {
            period: Period::ALWAYS,
            labels,
            properties,
        },
    )
    .map(Some)
}

fn named(read: &GraphRead, element: ElementId, holding: &Holding) -> anyhow::Result<State> {
    let catalog = read.catalog();
    let type_id = match element {
        ElementId::Node(_) => None,
        ElementId::Relationship(id) => read.ends_ever(id)?.map(|(type_id, ..)| type_id),
    };
    let properties = holding.properties.iter();
    Ok(State {
        labels: holding
            .labels
            .iter()
            .filter_map(|label| catalog.label_name(*label))
            .collect(),
        type_name: type_id.and_then(|type_id| catalog.type_name(type_id)),
        properties: properties
            .filter_map(|(key, value)| Some((catalog.key_name(*key)?, value.clone())))
            .collect(),
    })
}

fn state_at(timeline: Option<&Timeline>, instant: SystemTime) -> Option<&State> {
    let piece = timeline?
        .iter()
        .find(|(period, _)| period.contains(instant));
    piece.map(|(_, state)| state)
}

impl History {
    /// Reads the history of a world's graph as its owner.
    pub(super) fn of(world: &World) -> anyhow::Result<Self> {
        let (graph, is_timed) = (world.graph(), world.is_timed());
        let latest = graph.read_latest();
        let mut elements = BTreeMap::new();
        for id in latest.nodes_since(Version(0), None)? {
            elements.insert(id.into(), None);
        }
        for id in latest.relationships_since(Version(0))? {
            let ends = latest.ends_ever(id)?.map(|(_, start, end)| [start, end]);
            elements.insert(id.into(), ends);
        }
        let mut statements = world.commits().iter().flatten().filter(|text| {
            text.starts_with("CREATE ") && text.contains(" FOR ") && !text.contains(" VALID ")
        });
        let mut commits = Vec::new();
        for record in latest.commits(Version(1)) {
            let record = record?;
            let (read, mut after) = (graph.read_at(record.header.version)?, BTreeMap::new());
            for element in elements.keys().copied() {
                let timeline = match is_timed {
                    false => Vec::from_iter(
                        state_of(&read, element)?.map(|state| (Period::ALWAYS, state)),
                    ),
                    true => {
                        let holdings = read.holdings(element, Period::ALWAYS)?;
                        let piece = |holding: &Holding| {
                            Ok((holding.period, named(&read, element, holding)?))
                        };
                        holdings.iter().map(piece).collect::<anyhow::Result<_>>()?
                    }
                };
                after.insert(element, timeline);
            }
            let schema = record.changes_schema.then(|| {
                statements
                    .next()
                    .cloned()
                    .context("a schema change has no statement")
            });
            commits.push(Commit {
                time: record.header.time,
                schema: schema.transpose()?,
                after,
            });
        }
        Ok(Self {
            is_timed,
            elements,
            commits,
        })
    }

    /// The history without what a policy hides. `full` is a copy of this history.
    pub(super) fn without_hidden(&self, policy: &Visibility, full: &Copy) -> anyhow::Result<Self> {
        let mut latest = BTreeMap::new();
        for (element, copied) in &full.ids {
            let last = self
                .commits
                .iter()
                .rposition(|commit| !commit.after[element].is_empty());
            let read = match last {
                Some(last) if last + 1 < self.commits.len() => {
                    full.graph.read_at(Version(last as u64 + 1))?
                }
                _ => full.graph.read_latest(),
            };
            latest.insert(*element, state_of(&read, *copied)?.unwrap_or_default());
        }
        let mut visible = self.clone();
        for commit in &mut visible.commits {
            let all = commit.after.clone();
            let shows = |element: ElementId, instant| {
                let state = state_at(all.get(&element), instant)?;
                [state, &latest[&element]]
                    .iter()
                    .all(|state| holds(&policy.traverse, state))
                    .then_some(state)
            };
            let bounds = all
                .values()
                .flatten()
                .flat_map(|(period, _)| [Some(period.from), period.to]);
            let bounds = Vec::from_iter(BTreeSet::from_iter(bounds.flatten()));
            for (element, timeline) in &mut commit.after {
                timeline.clear();
                for (at, from) in bounds.iter().copied().enumerate() {
                    let mut ends = self.elements[element].into_iter().flatten();
                    let has_ends = ends.all(|node| shows(node.into(), from).is_some());
                    let Some(whole) = shows(*element, from).filter(|_| has_ends) else {
                        continue;
                    };
                    let mut state = whole.clone();
                    state.properties.retain(|key, _| {
                        [whole, &latest[element]]
                            .iter()
                            .all(|state| holds(policy.read.of(key), state))
                    });
                    let to = bounds.get(at + 1).copied();
                    match timeline.last_mut() {
                        Some((period, last)) if period.to == Some(from) && *last == state => {
                            period.to = to
                        }
                        _ => timeline.push((Period { from, to }, state)),
                    }
                }
            }
        }
        Ok(visible)
    }
}

/// A graph that was built from a history.
pub(super) struct Copy {
    pub graph: Arc<Graph>,
    pub clock: Arc<ManualClock>,
    /// The ids of its elements by those of the history.
    pub ids: BTreeMap<ElementId, ElementId>,
}

impl Copy {
    /// Builds a history. The ids of elements and names follow from `whole`, so that they are equal in all its copies.
    pub(super) fn of(
        history: &History,
        whole: &History,
        has_page_cache: bool,
    ) -> anyhow::Result<Self> {
        let (graph, clock) = empty_graph(has_page_cache)?;
        let ids = reserve_ids(&graph, whole)?;
        let copy = Self { graph, clock, ids };
        let (engine, mut before) = (Engine::new(EngineSettings::default()), &BTreeMap::new());
        for (number, commit) in (0..).zip(&history.commits) {
            copy.clock.set(commit.time);
            if let Some(text) = &commit.schema {
                let options = RunOptions::default();
                engine.run(
                    &copy.graph,
                    text,
                    &Parameters::new(),
                    &options,
                    &mut Collected::default(),
                )?;
                continue;
            }
            let transaction = copy.graph.begin(Isolation::Serializable);
            for (element, timeline) in &commit.after {
                if before.get(element).map_or(&[][..], Vec::as_slice) != timeline {
                    copy.write(&transaction, history, *element, timeline)?;
                }
            }
            // The step of a job is committed even if it changes nothing, which keeps the versions equal.
            let job = Some(JobStep {
                id: "copy".into(),
                sequence: number,
                watermark: Arc::default(),
            });
            transaction.commit(CommitInfo {
                job,
                ..CommitInfo::default()
            })?;
            before = &commit.after;
        }
        if has_page_cache {
            copy.graph.warm()?;
        }
        Ok(copy)
    }

    fn write(
        &self,
        transaction: &Transaction,
        history: &History,
        element: ElementId,
        timeline: &Timeline,
    ) -> anyhow::Result<()> {
        let (sequence, id) = (Sequence(1), self.ids[&element]);
        let mut holdings = Vec::new();
        for (period, state) in timeline {
            let labels = state.labels.iter().map(|name| transaction.label_id(name));
            let mut labels = labels.collect::<Result<Vec<_>, _>>()?;
            labels.sort_unstable();
            holdings.push(Holding {
                period: *period,
                labels,
                properties: properties_of(transaction, state)?,
            });
        }
        if let Some((
            Holding {
                labels, properties, ..
            },
            (_, state),
        )) = holdings.last().cloned().zip(timeline.last())
        {
            let ends = history.elements[&element]
                .map(|ends| ends.map(|node| node_of(self.ids[&node.into()])));
            let state = match ends.zip(state.type_name.as_ref()) {
                Some(([start, end], name)) => ElementState::Relationship {
                    type_id: transaction.type_id(name)?,
                    start,
                    end,
                    properties,
                },
                None => ElementState::Node { labels, properties },
            };
            transaction.restore(sequence, id, state)?;
        }
        match id {
            _ if history.is_timed => transaction.hold(sequence, id, &holdings)?,
            _ if !holdings.is_empty() => {}
            ElementId::Node(id) => transaction.delete_node(sequence, id)?,
            ElementId::Relationship(id) => transaction.delete_relationship(sequence, id)?,
        }
        Ok(())
    }
}

const fn node_of(element: ElementId) -> NodeId {
    match element {
        ElementId::Node(id) => id,
        ElementId::Relationship(id) => NodeId(id.0),
    }
}

fn properties_of(transaction: &Transaction, state: &State) -> anyhow::Result<Vec<(KeyId, Value)>> {
    let mut properties = Vec::new();
    for (name, value) in &state.properties {
        properties.push((transaction.key_id(name)?, value.clone()));
    }
    properties.sort_by_key(|(key, _)| *key);
    Ok(properties)
}

/// Takes an id for each element and each name, in a transaction that is rolled back.
fn reserve_ids(
    graph: &Arc<Graph>,
    history: &History,
) -> anyhow::Result<BTreeMap<ElementId, ElementId>> {
    let (transaction, mut ids) = (graph.begin(Isolation::Serializable), BTreeMap::new());
    for (element, ends) in &history.elements {
        let states = history
            .commits
            .iter()
            .flat_map(|commit| &commit.after[element]);
        let mut labels = Vec::new();
        for (_, state) in states.clone() {
            properties_of(&transaction, state)?;
            labels = state
                .labels
                .iter()
                .map(|name| transaction.label_id(name))
                .collect::<Result<_, _>>()?;
        }
        let type_name = states
            .clone()
            .find_map(|(_, state)| state.type_name.as_ref());
        let id = match ends.zip(type_name) {
            None if ends.is_some() => continue,
            None => transaction
                .create_node(Sequence(1), &labels, Vec::new())?
                .into(),
            Some((ends, name)) => {
                let [start, end] = ends.map(|node| node_of(ids[&node.into()]));
                let type_id = transaction.type_id(name)?;
                transaction
                    .create_relationship(Sequence(1), type_id, start, end, Vec::new())?
                    .into()
            }
        };
        ids.insert(*element, id);
    }
    Ok(ids)
}
