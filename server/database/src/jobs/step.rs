//! A step of a job as a leaf of the ledger.
//!
//! Its id is `f3 ‖ hash of the job's kind and name(5) ‖ step(4) ‖ hash of the leaf(6)`. The step with which a job ends has the
//! greatest number there, so that it is found at once. A request to cancel a job of the server has the number 0.

use retrograph_graph::entry::Stated;
use retrograph_graph::{CommitError, Graph, GraphError};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::receipts::records::{JOB, id_of};

/// The longest name of a job, of its subject and of a hash.
const TEXT_BYTES_MAX: usize = 200;

/// The longest remark that the server states, in bytes.
const REMARK_BYTES_MAX: usize = 1_000;

/// How a job stands with a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum JobState {
    /// More is to come.
    Unfinished,
    /// It has done all.
    Complete,
    /// Somebody has ended it.
    Cancelled,
    /// It has found that it cannot be done.
    Failed,
}

impl JobState {
    /// What it is called.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Unfinished => "unfinished",
            Self::Complete => "complete",
            Self::Cancelled => "cancelled",
            Self::Failed => "failed",
        }
    }
}

/// How far a job has come. Its leaf is this as JSON.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct JobStep {
    /// What the job does.
    pub kind: String,
    /// Its name.
    pub job: String,
    /// Which step it is, from 1 on.
    pub step: u32,
    /// When it was stated, in microseconds since 1970.
    pub time: i64,
    /// Whose job it is.
    pub actor: String,
    /// The version that is written, up to which commits are checked, or that created the index.
    pub version: u64,
    /// What is made: the form of an export, the hash of a query, the name of an index.
    pub subject: String,
    /// How much is done: bytes of a file, records of an adapter, commits that were checked, thousandths of an index.
    pub done: u64,
    /// How much there is to do, if that is known.
    pub total: Option<u64>,
    /// The SHA-256 of the bytes of a file, in hexadecimal digits. It is the word of the client.
    pub sha256: Option<String>,
    /// Whether more is to come.
    pub state: JobState,
    /// What was found, why it failed, or who cancelled it.
    pub remark: Option<String>,
    /// The name that the graph of a job of the server had at the first step. The steps of other jobs are in the ledger of their graph.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub graph: Option<String>,
    /// The group of that graph, which identifies it after a rename. A restore has one only when it is complete.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<u64>,
    /// The member that runs a job of the server. A durable job has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub member: Option<u64>,
}

/// A step with the number and the data of its leaf.
pub(super) type Found = (u64, Vec<u8>, JobStep);

impl JobStep {
    /// Reads the data of a leaf; `None` if they are no such step.
    #[must_use]
    pub fn decode(leaf: &[u8]) -> Option<Self> {
        serde_json::from_slice(leaf).ok()
    }

    /// The first step of a job, with which nothing is done.
    pub(super) fn first(kind: &str, job: &str, actor: &str, version: u64) -> Self {
        Self {
            kind: kind.to_owned(),
            job: job.to_owned(),
            step: 1,
            time: 0,
            actor: actor.to_owned(),
            version,
            subject: String::new(),
            done: 0,
            total: None,
            sha256: None,
            state: JobState::Unfinished,
            remark: None,
            graph: None,
            group: None,
            member: None,
        }
    }

    /// The step behind this one, with which no more is done.
    pub(super) fn next(&self) -> Self {
        Self {
            step: self.step.saturating_add(1),
            ..self.clone()
        }
    }

    /// Why it cannot come behind another, if it cannot.
    pub(super) fn misfit(&self, last: Option<&Self>) -> Option<&'static str> {
        let mut texts = [&self.job, &self.subject].into_iter().chain(&self.sha256);
        let Some(last) = last else {
            return match texts.any(|text| text.is_empty() || text.len() > TEXT_BYTES_MAX) {
                true => Some("needs a name of 1 to 200 bytes"),
                false => (self.step != 1).then_some("has not begun"),
            };
        };
        match last.state {
            _ if last.actor != self.actor => Some("is that of somebody else"),
            JobState::Complete => Some("is complete; give another one another name"),
            JobState::Cancelled => Some("was cancelled; give another one another name"),
            JobState::Failed => Some("has failed; give another one another name"),
            _ if (last.version, &last.subject) != (self.version, &self.subject) => {
                Some("is of another version, or of something else")
            }
            _ if texts.any(|text| text.len() > TEXT_BYTES_MAX) => Some("has no such hash"),
            _ if last.step.checked_add(1) != Some(self.step) || last.done > self.done => {
                Some("has gone on meanwhile")
            }
            JobState::Unfinished => None,
        }
    }

    /// Puts the step into the ledger, with the time of now.
    pub(super) fn state_in(&mut self, graph: &Graph) -> Result<(), CommitError> {
        self.time = graph.now().0;
        graph.state(vec![self.leaf().stated()])
    }

    pub(super) fn leaf(&self) -> Leaf {
        let number = match self.state {
            JobState::Unfinished => self.step,
            _ => u32::MAX,
        };
        Leaf::new((&self.kind, &self.job), number, self)
    }
}

/// A remark, cut to the length that a step can have.
pub(super) fn remark(text: &str) -> String {
    text[..text.floor_char_boundary(REMARK_BYTES_MAX)].to_owned()
}

/// A leaf about a job. Stating the same leaf again changes nothing.
pub(super) struct Leaf {
    id: [u8; 16],
    data: Vec<u8>,
}

impl Leaf {
    pub(super) fn new((kind, job): (&str, &str), number: u32, content: &impl Serialize) -> Self {
        let data = serde_json::to_vec(content).expect("texts and numbers can be written");
        let start = start_of(kind, job, number);
        let id = id_of(&[&start, &Sha256::digest(&data)[..6]].concat(), 0);
        Self { id, data }
    }

    pub(super) fn stated(&self) -> Stated<'_> {
        Stated {
            id: self.id,
            public: &self.data,
            private: &[],
        }
    }
}

/// The first and the last id that the leaves of a job with some numbers can have.
pub(super) fn ids_of((kind, job): (&str, &str), first: u32, last: u32) -> [[u8; 16]; 2] {
    [
        id_of(&start_of(kind, job, first), 0),
        id_of(&start_of(kind, job, last), 0xff),
    ]
}

/// What the id of a step begins with.
fn start_of(kind: &str, job: &str, step: u32) -> Vec<u8> {
    let hash = Sha256::digest(format!("{kind}:{job}"));
    [&[JOB], &hash[..5], &step.to_be_bytes()].concat()
}

/// Hands over the steps between two ids.
fn each_step(
    graph: &Graph,
    bounds: [[u8; 16]; 2],
    mut each: impl FnMut([u8; 16], JobStep),
) -> Result<(), GraphError> {
    graph.statements(bounds, |stated| {
        if let Some(step) = JobStep::decode(stated.public) {
            each(stated.id, step);
        }
        Ok(true)
    })
}

/// The steps of a job from one on with their ids, in their order; that with which it ended in any case.
pub(super) fn steps_from(
    graph: &Graph,
    (kind, job): (&str, &str),
    first: u32,
) -> Result<Vec<([u8; 16], JobStep)>, GraphError> {
    let bounds = ids_of((kind, job), first, u32::MAX);
    let mut found = Vec::new();
    each_step(graph, bounds, |id, step| {
        if (&*step.kind, &*step.job) == (kind, job) {
            found.push((id, step));
        }
    })?;
    Ok(found)
}

/// The last step of a job, if that is `least` or a later one, or the job has ended.
pub(super) fn last_step(
    graph: &Graph,
    job: (&str, &str),
    least: u32,
) -> Result<Option<JobStep>, GraphError> {
    Ok(steps_from(graph, job, least)?.pop().map(|(_, step)| step))
}

/// The steps of a job from one on, in their order.
pub(super) fn steps(
    graph: &Graph,
    job: (&str, &str),
    first: u32,
) -> Result<Vec<Found>, GraphError> {
    let mut found = Vec::new();
    for (id, step) in steps_from(graph, job, first)? {
        if step.step >= first {
            let leaf = graph.statement(&id)?;
            found.extend(leaf.map(|leaf| (leaf.index, leaf.public, step)));
        }
    }
    Ok(found)
}

/// Hands over the steps of all jobs, those of each in their order.
pub(super) fn all_steps(graph: &Graph, mut each: impl FnMut(JobStep)) -> Result<(), GraphError> {
    let bounds = [0, 0xff].map(|rest| id_of(&[JOB], rest));
    each_step(graph, bounds, |_, step| each(step))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_step_keeps_its_bytes() {
        let leaf = r#"{"kind":"export","job":"january","step":2,"time":7,"actor":"ana","version":42,"subject":"state","done":9,"total":null,"sha256":"ab","state":"complete","remark":null}"#;
        let step = JobStep::decode(leaf.as_bytes()).unwrap();
        assert_eq!(serde_json::to_string(&step).unwrap(), leaf);
        assert_eq!((&*step.kind, step.state), ("export", JobState::Complete));
    }
}
