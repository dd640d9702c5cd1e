//! Comparing the copies of a graph that the members have.
//!
//! The member that asks goes over the elements, their adjacency and the indexes stretch by stretch, as they were at one
//! version, and has the others digest the same. A copy that differs from those of a majority is taken out of use.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::{Arc, Weak};
use std::thread;
use std::time::{Duration, Instant};

use retrograph_errors::chain;
use retrograph_graph::ids::{ElementId, IndexId, LabelId, NodeId, RelationshipId, Version};
use retrograph_graph::{Graph, GraphError, IndexSet, Stretch, StretchEnd};
use retrograph_raft::MemberId;
use retrograph_runtime::{Schedule, Task, Tasks};
use serde::{Deserialize, Serialize};
use tracing::{error, info, warn};

use crate::{Cluster, Located, topic};

/// How many elements, or rows of an index, are compared at once.
const STRETCH_ELEMENTS: u64 = 10_000;

/// How often all graphs are compared, and how long after its start a member begins with it.
const PERIOD: Duration = Duration::from_secs(24 * 60 * 60);
const FIRST: Duration = Duration::from_secs(10 * 60);

/// How often a comparison that rests looks whether its member is stopping.
const LOOK: Duration = Duration::from_secs(1);

/// How much longer it rests than it works.
const REST: u32 = 19;

/// A stretch as one member asks another for it.
#[derive(Serialize, Deserialize)]
pub(crate) struct Question {
    graph: String,
    version: u64,
    is_relationship: bool,
    first: u64,
    /// The first element behind it; absent if it is the rest.
    end: Option<u64>,
}

/// Some of the rows that follow from elements.
#[derive(Serialize, Deserialize)]
enum Rows {
    /// The adjacency of the nodes from one id up to another.
    Adjacency([u64; 2]),
    /// The rows of a label or of a rule from one on, and before another unless they are the rest.
    Index {
        is_label: bool,
        id: u32,
        first: Vec<u8>,
        end: Option<Vec<u8>>,
    },
}

/// Such rows as one member asks another for them.
#[derive(Serialize, Deserialize)]
pub(crate) struct RowQuestion {
    graph: String,
    version: u64,
    rows: Rows,
}

/// What another member answers.
#[derive(Serialize, Deserialize)]
pub(crate) struct Digested {
    count: u64,
    digest: [u8; 32],
    /// The version of the last redaction that it has applied. Members before format 11 do not say.
    #[serde(default)]
    redacted_at: u64,
}

impl<K> From<&Stretch<K>> for Digested {
    fn from(stretch: &Stretch<K>) -> Self {
        Self {
            count: stretch.count,
            digest: stretch.digest,
            redacted_at: stretch.redacted_at.0,
        }
    }
}

/// What came of a comparison.
pub(crate) struct Comparison {
    pub(crate) version: Version,
    pub(crate) elements: u64,
    /// The members, and whether the copy of each is that of most; unknown of those that did not answer.
    pub(crate) members: BTreeMap<MemberId, Option<bool>>,
}

impl Question {
    fn element(&self, id: u64) -> ElementId {
        match self.is_relationship {
            true => RelationshipId(id).into(),
            false => NodeId(id).into(),
        }
    }
}

const fn number(element: ElementId) -> u64 {
    match element {
        ElementId::Node(NodeId(id)) | ElementId::Relationship(RelationshipId(id)) => id,
    }
}

impl Cluster {
    /// Digests a stretch for another member, once this one has the version.
    pub(crate) fn digest(&self, question: &Question) -> Result<Digested, String> {
        let graph = self.graph(&question.graph)?;
        let version = Version(question.version);
        if graph.latest() < version {
            self.catch_up(&graph)?;
        }
        let end = question.end.map_or(StretchEnd::Last, |end| {
            StretchEnd::Before(question.element(end))
        });
        let first = question.element(question.first);
        let stretch = graph.stretch(version, first, end);
        let stretch = stretch.map_err(|error| chain(&error))?;
        Ok(Digested::from(&stretch))
    }

    /// The same for rows that follow from elements. There is no digest of an index that has been dropped meanwhile.
    pub(crate) fn digest_rows(&self, question: &RowQuestion) -> Result<Option<Digested>, String> {
        let (graph, version) = (self.graph(&question.graph)?, Version(question.version));
        // The last steps of an index build may follow the commit of the version.
        self.catch_up(&graph)?;
        let stretch = match &question.rows {
            Rows::Adjacency([first, end]) => {
                graph.adjacency_stretch(version, *first..*end).map(Some)
            }
            Rows::Index {
                is_label,
                id,
                first,
                end,
            } => {
                let set = match is_label {
                    true => IndexSet::Label(LabelId(*id)),
                    false => IndexSet::Rule(IndexId(*id)),
                };
                graph.index_stretch(
                    version,
                    set,
                    first,
                    end.clone().map_or(StretchEnd::Last, StretchEnd::Before),
                )
            }
        };
        Ok(stretch
            .map_err(|error| chain(&error))?
            .as_ref()
            .map(Digested::from))
    }

    /// Compares the copies of a graph as of now. A copy that differs from those of a majority of the members is taken
    /// out of use. `rest` is called after each step with the time it took.
    pub(crate) fn compare(
        &self,
        name: &str,
        mut rest: impl FnMut(Duration),
    ) -> Result<Comparison, String> {
        let graph = self.graph(name)?;
        self.catch_up(&graph)?;
        let holders = self.database().holders().map_err(|error| chain(&error))?;
        let mut walk = Walk {
            cluster: self,
            graph: &graph,
            name,
            version: graph.latest(),
            all: holders.get(name).cloned().unwrap_or_default(),
            lost: BTreeSet::new(),
            differing: BTreeSet::new(),
            begun: Instant::now(),
            rest: &mut rest,
        };
        let elements = walk.elements(false)? + walk.elements(true)?;
        for set in graph.index_sets(walk.version) {
            walk.index(set)?;
        }
        let Walk {
            version,
            all,
            lost,
            differing,
            ..
        } = walk;
        for member in &differing {
            self.withdraw(*member, &graph, name, version);
        }
        let state = |member: MemberId| match differing.contains(&member) {
            true => Some(false),
            false => lost.iter().all(|(lost, _)| *lost != member).then_some(true),
        };
        Ok(Comparison {
            version,
            elements,
            members: all
                .into_iter()
                .map(|member| (member, state(member)))
                .collect(),
        })
    }

    fn withdraw(&self, member: MemberId, graph: &Arc<Graph>, name: &str, version: Version) {
        let reason = format!(
            "at version {version} the copy of this member differs from those of the others"
        );
        error!(%member, graph = name, %version, "a copy differs from those of the others, and is taken out of use");
        let done = match member == self.member() {
            true => self.give_up(graph, &reason),
            false => self.ask_to_withdraw(member, name, &reason),
        };
        if let Err(reason) = done {
            error!(%member, graph = name, reason, "it could not be taken out of use");
        }
    }

    /// Takes this member's copy of a graph out of use, and leaves it to others to lead.
    pub(crate) fn give_up(&self, graph: &Arc<Graph>, reason: &str) -> Result<(), String> {
        if self.leading_member() == Some(self.member())
            && let Some(other) = self.other_that_is_up()
        {
            self.database().transfer_leadership(other);
        }
        let withdrawn = self.database().withdraw(graph, reason);
        withdrawn.map_err(|error| chain(&error))
    }

    /// Compares the graphs that this member leads.
    fn compare_all(&self, is_over: &dyn Fn() -> bool) {
        for name in self.database().versions().into_keys() {
            let leader = self
                .graph(&name)
                .map(|graph| self.leader_of(&Located::Here(graph)));
            if is_over() {
                return;
            }
            if leader != Ok(Some(self.member())) {
                continue;
            }
            let rest = |worked: Duration| {
                let until = Instant::now() + worked * REST;
                while !is_over() && Instant::now() < until {
                    thread::sleep(LOOK.min(until.saturating_duration_since(Instant::now())));
                }
            };
            match self.compare(&name, rest) {
                Ok(compared) => {
                    let Comparison {
                        version, elements, ..
                    } = compared;
                    info!(graph = &*name, %version, elements, "the copies of the members were compared");
                }
                Err(reason) => error!(graph = &*name, reason, "its copies cannot be compared"),
            }
        }
    }
}

/// A comparison that is under way.
struct Walk<'w> {
    cluster: &'w Cluster,
    graph: &'w Graph,
    name: &'w str,
    version: Version,
    /// The holders of the graph, those that have not answered a topic, and those whose copies differ.
    all: BTreeSet<MemberId>,
    lost: BTreeSet<(MemberId, &'static str)>,
    differing: BTreeSet<MemberId>,
    /// When the work since the last rest began.
    begun: Instant,
    rest: &'w mut dyn FnMut(Duration),
}

fn unread(error: GraphError) -> String {
    chain(&error)
}

impl Walk<'_> {
    /// Compares all relationships, or all nodes with their adjacency. Returns how many elements there are.
    fn elements(&mut self, is_relationship: bool) -> Result<u64, String> {
        let (mut next, mut count) = (Some(0), 0);
        while let Some(first) = next {
            let mut question = Question {
                graph: self.name.to_owned(),
                version: self.version.0,
                is_relationship,
                first,
                end: None,
            };
            let end = StretchEnd::Count(STRETCH_ELEMENTS);
            let own = self
                .graph
                .stretch(self.version, question.element(first), end)
                .map_err(unread)?;
            next = own.next.map(number);
            (question.end, count) = (next, count + own.count);
            self.judge(&Digested::from(&own), topic::DIGEST, &question)?;
            if !is_relationship {
                let end = next.unwrap_or(u64::MAX);
                let own = self
                    .graph
                    .adjacency_stretch(self.version, first..end)
                    .map_err(unread)?;
                self.judge_rows(&own, Rows::Adjacency([first, end]))?;
            }
        }
        Ok(count)
    }

    fn index(&mut self, set: IndexSet) -> Result<(), String> {
        let (mut next, end) = (Some(Vec::new()), || StretchEnd::Count(STRETCH_ELEMENTS));
        while let Some(first) = next
            && let Some(own) = self
                .graph
                .index_stretch(self.version, set, &first, end())
                .map_err(unread)?
        {
            let (is_label, id) = match set {
                IndexSet::Label(label) => (true, label.0),
                IndexSet::Rule(rule) => (false, rule.0),
            };
            self.judge_rows(
                &own,
                Rows::Index {
                    is_label,
                    id,
                    first,
                    end: own.next.clone(),
                },
            )?;
            next = own.next;
        }
        Ok(())
    }

    fn judge_rows(&mut self, own: &Stretch<Vec<u8>>, rows: Rows) -> Result<(), String> {
        let question = RowQuestion {
            graph: self.name.to_owned(),
            version: self.version.0,
            rows,
        };
        self.judge(&own.into(), topic::DIGEST_ROWS, &question)
    }

    /// Has the other members digest the same stretch, and notes those that differ.
    fn judge(
        &mut self,
        own: &Digested,
        topic: &'static str,
        question: &impl Serialize,
    ) -> Result<(), String> {
        let this = self.cluster.member();
        let mut digests = HashMap::from([(this, (own.count, own.digest))]);
        for &member in &self.all {
            // One that did not answer would hold up every stretch. A member of an older release knows only some topics.
            if member == this || self.lost.contains(&(member, topic)) {
                continue;
            }
            match self.cluster.ask_digest(member, topic, question) {
                Ok(Some(told)) if told.redacted_at != own.redacted_at => {
                    return Err(
                        "an erasure has changed the graph meanwhile; compare it again".to_owned(),
                    );
                }
                Ok(told) => digests.extend(told.map(|told| (member, (told.count, told.digest)))),
                Err(reason) => {
                    warn!(%member, graph = self.name, reason, "a copy cannot be compared");
                    self.lost.insert((member, topic));
                }
            }
        }
        self.differing.extend(outliers(&digests, self.all.len())?);
        (self.rest)(self.begun.elapsed());
        self.begun = Instant::now();
        Ok(())
    }
}

/// The members whose digest is not that of a majority of all.
fn outliers(
    digests: &HashMap<MemberId, (u64, [u8; 32])>,
    members: usize,
) -> Result<Vec<MemberId>, String> {
    let mut votes: HashMap<_, usize> = HashMap::new();
    for digest in digests.values() {
        *votes.entry(digest).or_default() += 1;
    }
    if votes.len() < 2 {
        return Ok(Vec::new());
    }
    let right = votes.into_iter().find(|(_, count)| 2 * count > members);
    let Some((right, _)) = right else {
        return Err(
            "the copies differ, and no majority of the members agrees which one is right"
                .to_owned(),
        );
    };
    let others = digests.iter().filter(|(_, digest)| *digest != right);
    Ok(others.map(|(member, _)| *member).collect())
}

/// Has a cluster compare its copies once a day, while it exists.
pub(crate) fn start(tasks: &Tasks, cluster: &Weak<Cluster>) -> std::io::Result<Task> {
    let cluster = Weak::clone(cluster);
    tasks.start(
        Schedule::every("compare", PERIOD).first_after(FIRST),
        move |_| {
            if let Some(found) = cluster.upgrade() {
                // Whoever else holds the cluster does not wait for this task.
                found.compare_all(&|| Weak::strong_count(&cluster) <= 1);
            }
            Ok(())
        },
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_majority_of_all_members_says_which_copy_is_right() {
        let digests = |of: &[u8]| -> HashMap<_, _> {
            let numbered = (1..).zip(of);
            numbered
                .map(|(member, byte)| (MemberId(member), (1, [*byte; 32])))
                .collect()
        };
        assert_eq!(outliers(&digests(&[7, 7, 7]), 3), Ok(vec![]));
        assert_eq!(outliers(&digests(&[7, 8, 7]), 3), Ok(vec![MemberId(2)]));
        assert_eq!(outliers(&digests(&[7]), 3), Ok(vec![]));
        // Two of three is a majority, one of two is none, nor are two of four.
        assert!(outliers(&digests(&[7, 8]), 2).is_err());
        assert!(outliers(&digests(&[7, 7, 8, 8]), 4).is_err());
        assert!(outliers(&digests(&[7, 8]), 3).is_err());
    }
}
