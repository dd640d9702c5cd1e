//! A step of a job, as its leaf in the ledger tells of it.

use retrograph_graph::commit::CommitHeader;
use retrograph_graph::ids::SystemTime;
use retrograph_ingest::Consumed;
use retrograph_ledger::Hash;
use retrograph_server::ExportStep;
use serde_json::{Map, Value as Json, json};

use super::hex;
use crate::moment::format_instant;

/// See the module.
pub struct Step {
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
pub enum Did {
    Import {
        header: Box<CommitHeader>,
        consumed: Option<Consumed>,
    },
    Export(ExportStep),
}

impl Step {
    pub fn new(leaf: u64, entry: Vec<u8>, proof: Vec<Hash>) -> Result<Self, String> {
        if let Some(step) = ExportStep::decode(&entry) {
            return Ok(Self {
                leaf,
                entry,
                proof,
                job: step.export.clone(),
                sequence: step.step.into(),
                version: step.version,
                time: SystemTime(step.time),
                actor: step.actor.clone(),
                did: Did::Export(step),
            });
        }
        let mut header = CommitHeader::decode(&entry).map_err(|error| error.to_string())?;
        let job = header.job.take().ok_or("it is no step of a job")?;
        Ok(Self {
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

    /// The file: the source as the commit names it, or that of an export by the name of its job.
    pub fn file(&self) -> &str {
        match &self.did {
            Did::Import { header, .. } => header.source.as_deref().unwrap_or("unknown"),
            Did::Export(_) => &self.job,
        }
    }

    /// When it was taken, as RFC 3339 has it.
    pub fn time(&self) -> String {
        format_instant(self.time).replace(' ', "T")
    }

    /// How far an import had come with it.
    pub const fn consumed(&self) -> Option<Consumed> {
        match &self.did {
            Did::Import { consumed, .. } => *consumed,
            Did::Export(_) => None,
        }
    }

    /// How many changes it made.
    pub fn changes(&self) -> u64 {
        match &self.did {
            Did::Import { header, .. } => header.effect_count,
            Did::Export(_) => 0,
        }
    }

    /// How the job stood with it.
    pub const fn state(&self) -> &'static str {
        match (&self.did, self.consumed()) {
            (Did::Export(step), _) if step.complete => "complete",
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
            Did::Export(step) => {
                json!({"form": step.form, "bytes": step.bytes, "sha256": step.sha256})
            }
        };
        let proof = json!({
            "leaf": self.leaf,
            "entry": hex(&self.entry),
            "proof": self.proof.iter().map(Hash::to_string).collect::<Vec<_>>(),
        });
        let parts = [&first, &did, &proof]
            .into_iter()
            .filter_map(Json::as_object);
        Json::Object(parts.flat_map(Map::clone).collect())
    }
}
