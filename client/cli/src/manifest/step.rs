//! A step of a job, as its leaf in the ledger tells of it.

use std::sync::Arc;

use retrograph_graph::commit::CommitHeader;
use retrograph_graph::ids::SystemTime;
use retrograph_heads::SignedHead;
use retrograph_ingest::Consumed;
use retrograph_ledger::Hash;
use retrograph_server::JobStep;
use serde_json::{Map, Value as Json, json};

use super::hex;
use crate::moment::format_instant;

/// A step with its proof.
#[derive(Clone)]
pub struct Step {
    /// The signed tree head that the proof leads to.
    pub head: Arc<SignedHead>,
    pub leaf: u64,
    pub entry: Vec<u8>,
    proof: Vec<Hash>,
    pub job: String,
    /// Which step it is, from 1 on.
    pub sequence: u64,
    /// The version that it made or wrote.
    pub version: u64,
    time: SystemTime,
    pub actor: String,
    pub did: Did,
}

/// What a step did.
#[derive(Clone)]
pub enum Did {
    Import {
        header: Box<CommitHeader>,
        consumed: Option<Consumed>,
    },
    /// What makes no commits.
    Other(JobStep),
}

impl Step {
    pub fn new(
        head: Arc<SignedHead>,
        leaf: u64,
        entry: Vec<u8>,
        proof: Vec<Hash>,
    ) -> Result<Self, String> {
        if let Some(step) = JobStep::decode(&entry) {
            return Ok(Self {
                head,
                leaf,
                entry,
                proof,
                job: step.job.clone(),
                sequence: step.step.into(),
                version: step.version,
                time: SystemTime(step.time),
                actor: step.actor.clone(),
                did: Did::Other(step),
            });
        }
        let mut header = CommitHeader::decode(&entry).map_err(|error| error.to_string())?;
        let job = header.job.take().ok_or("it is no step of a job")?;
        Ok(Self {
            head,
            leaf,
            entry,
            proof,
            job: job.id.to_string(),
            sequence: job.sequence,
            version: header.version.0,
            time: header.time,
            actor: header.actor.to_string(),
            did: Did::Import {
                header: Box::new(header),
                consumed: Consumed::of(&job),
            },
        })
    }

    /// What the job does.
    pub fn kind(&self) -> &str {
        match &self.did {
            Did::Import { .. } => "import",
            Did::Other(step) => &step.kind,
        }
    }

    /// The file, if there is one: the source as the commit names it, or what is written by the name of its job.
    pub fn file(&self) -> Option<&str> {
        match &self.did {
            Did::Import { header, .. } => Some(header.source.as_deref().unwrap_or("unknown")),
            Did::Other(step) => step.sha256.as_ref().map(|_| &*self.job),
        }
    }

    /// When it was taken, as RFC 3339 has it.
    pub fn time(&self) -> String {
        format_instant(self.time).replace(' ', "T")
    }

    /// Whether its time is one that an import of history asserted.
    pub fn is_asserted(&self) -> bool {
        matches!(&self.did, Did::Import { header, .. } if header.asserted)
    }

    /// How far an import had come with it.
    pub const fn consumed(&self) -> Option<Consumed> {
        match &self.did {
            Did::Import { consumed, .. } => *consumed,
            Did::Other(_) => None,
        }
    }

    /// How many changes it made.
    pub fn changes(&self) -> u64 {
        match &self.did {
            Did::Import { header, .. } => header.effect_count,
            Did::Other(_) => 0,
        }
    }

    /// How the job stood with it.
    pub const fn state(&self) -> &'static str {
        match (&self.did, self.consumed()) {
            (Did::Other(step), _) => step.state.name(),
            (_, Some(last)) if last.is_complete => "complete",
            (_, Some(last)) if last.is_removal => "removed",
            _ => "unfinished",
        }
    }

    pub fn line(&self) -> Json {
        let first = json!({
            "step": self.sequence,
            "version": self.version,
            "time": self.time(),
            "actor": self.actor,
        });
        let did = match &self.did {
            Did::Import { header, consumed } => json!({
                "source": header.source.as_deref(),
                "activity": header.activity.as_deref(),
                "changes": header.effect_count,
                "events": consumed.map(|consumed| consumed.events),
                "rejects": consumed.map(|consumed| consumed.rejects),
                "checksum": consumed.and_then(|consumed| consumed.checksum).map(|sum| hex(&sum)),
            }),
            Did::Other(step) => json!({
                "kind": step.kind,
                "subject": step.subject,
                "done": step.done,
                "total": step.total,
                "sha256": step.sha256,
                "remark": step.remark,
            }),
        };
        let proof = json!({
            "leaf": self.leaf,
            "entry": hex(&self.entry),
            "proof": self.proof.iter().map(Hash::to_string).collect::<Vec<_>>(),
        });
        let place = match &self.did {
            Did::Other(JobStep {
                graph: Some(graph),
                member,
                ..
            }) => json!({"graph": graph, "member": member}),
            _ => Json::Null,
        };
        let parts = [&first, &did, &place, &proof]
            .into_iter()
            .filter_map(Json::as_object);
        Json::Object(parts.flat_map(Map::clone).collect())
    }
}
