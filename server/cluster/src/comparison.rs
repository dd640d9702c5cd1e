//! Comparing the copies of a graph that the members have.
//!
//! The member that asks goes over the elements stretch by stretch, as they were at one version, and has the others
//! digest the same. A copy that differs from those of a majority is taken out of use.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::{Arc, Weak};
use std::thread;
use std::time::{Duration, Instant};

use retrograph_errors::chain;
use retrograph_graph::ids::{ElementId, NodeId, RelationshipId, Version};
use retrograph_graph::{Graph, StretchEnd};
use retrograph_raft::MemberId;
use retrograph_runtime::{Schedule, Task, Tasks};
use serde::{Deserialize, Serialize};
use tracing::{error, info, warn};

use crate::{Cluster, Located};

/// How many elements are compared at once.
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

/// What another member answers.
#[derive(Serialize, Deserialize)]
pub(crate) struct Digested {
    count: u64,
    digest: [u8; 32],
    /// The version of the last redaction that it has applied. Members before format 11 do not say.
    #[serde(default)]
    redacted_at: u64,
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
        Ok(Digested {
            count: stretch.count,
            digest: stretch.digest,
            redacted_at: stretch.redacted_at.0,
        })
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
        let version = graph.latest();
        let holders = self.database().holders().map_err(|error| chain(&error))?;
        let all = holders.get(name).cloned().unwrap_or_default();
        let (mut lost, mut differing) = (BTreeSet::new(), BTreeSet::new());
        let mut elements = 0;
        for is_relationship in [false, true] {
            let mut first = Some(0);
            while let Some(from) = first {
                let begun = Instant::now();
                let mut question = Question {
                    graph: name.to_owned(),
                    version: version.0,
                    is_relationship,
                    first: from,
                    end: None,
                };
                let end = StretchEnd::Count(STRETCH_ELEMENTS);
                let own = graph.stretch(version, question.element(from), end);
                let own = own.map_err(|error| chain(&error))?;
                question.end = own.next.map(number);
                let mut digests = HashMap::from([(self.member(), (own.count, own.digest))]);
                let mut is_overtaken = false;
                for member in &all {
                    // One that did not answer would hold up every stretch.
                    if *member == self.member() || lost.contains(member) {
                        continue;
                    }
                    match self.ask_digest(*member, &question) {
                        Ok(told) if told.redacted_at != own.redacted_at.0 => is_overtaken = true,
                        Ok(told) => drop(digests.insert(*member, (told.count, told.digest))),
                        Err(reason) => {
                            warn!(%member, graph = name, reason, "a copy cannot be compared");
                            lost.insert(*member);
                        }
                    }
                }
                if is_overtaken {
                    return Err(
                        "an erasure has changed the graph meanwhile; compare it again".to_owned(),
                    );
                }
                differing.extend(outliers(&digests, all.len())?);
                elements += own.count;
                first = question.end;
                rest(begun.elapsed());
            }
        }
        for member in &differing {
            self.withdraw(*member, &graph, name, version);
        }
        let state = |member: MemberId| match differing.contains(&member) {
            true => Some(false),
            false => (!lost.contains(&member)).then_some(true),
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
