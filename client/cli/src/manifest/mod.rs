//! The manifest of a job: its steps, each with the proof that the ledger of the graph holds it.
//!
//! ```text
//! {"job": "people", "head": "<signed tree head>"}
//! {"step": 1, "version": 7, "time": …, "actor": …, "source": …, "events": 1000, …, "leaf": 6, "entry": …, "proof": […]}
//! …
//! {"steps": 12, "changes": 24000, "events": 12000, "rejects": 0, "checksum": …, "state": "complete"}
//! ```
//!
//! `entry` is what the ledger holds of a step, for an import the header of a commit; everything else that a line says follows from it, so that a reader who
//! trusts nobody needs no more. Each step says how much was done by then, so a *roll-up* has the first and the last alone, and
//! `"rollup": true` in its first line.

mod lineage;
mod prov;
mod step;

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use retrograph_heads::SignedHead;
use retrograph_ingest::json::hexadecimal;
use retrograph_keys::VerifierKey;
use retrograph_ledger::{Hash, leaf_hash, verify_inclusion};
use retrograph_server::JobStep;
use serde_json::{Value as Json, json};
use sha2::{Digest, Sha256};

use crate::failure::Failure;
use step::{Did, Step};

pub use lineage::events;
pub use prov::document;

/// See the module.
pub struct Manifest {
    /// The job.
    job: String,
    /// What the graph is called; by its ledger, unless its server was asked.
    graph: String,
    head: SignedHead,
    steps: Vec<Step>,
    /// Whether steps between the first and the last are left out.
    is_rolled_up: bool,
}

/// The number and the data of the leaf of a step, and its proof.
pub type Proven = ((u64, Vec<u8>), Vec<Vec<u8>>);

/// Bytes as digits.
pub fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

/// The SHA-256 of all that can be read, as digits.
pub fn hash_of(mut bytes: impl Read) -> io::Result<String> {
    let (mut hash, mut buffer) = (Sha256::new(), vec![0; 1 << 16]);
    loop {
        match bytes.read(&mut buffer)? {
            0 => return Ok(hex(&hash.finalize())),
            count => hash.update(&buffer[..count]),
        }
    }
}

impl Manifest {
    /// Makes one of what a server says of a job in a graph: a signed tree head, and steps that are proven by it.
    pub fn new(
        graph: &str,
        head: &str,
        proven: impl IntoIterator<Item = Proven>,
    ) -> Result<Self, Failure> {
        let failed = |reason: &str| Failure::new(format!("the server gives no manifest: {reason}"));
        let mut steps = Vec::new();
        for ((leaf, entry), proof) in proven {
            let proof = proof.iter().map(|hash| Hash::try_from(&hash[..]).ok());
            let proof = proof.collect::<Option<_>>();
            let proof = proof.ok_or_else(|| failed("a proof is of no hashes"))?;
            steps.push(Step::new(leaf, entry, proof).map_err(|reason| failed(&reason))?);
        }
        let first = steps.first().ok_or_else(|| failed("it has no step"))?;
        let head = SignedHead::parse(head.as_bytes());
        Ok(Self {
            job: first.job.clone(),
            graph: graph.to_owned(),
            head: head.map_err(|error| failed(&error.to_string()))?,
            steps,
            is_rolled_up: false,
        })
    }

    /// The same with its first and its last step alone.
    pub fn rolled_up(&self) -> Self {
        let last = self.steps.iter().skip(1).next_back();
        Self {
            job: self.job.clone(),
            graph: self.graph.clone(),
            head: self.head.clone(),
            steps: self
                .steps
                .first()
                .into_iter()
                .chain(last)
                .cloned()
                .collect(),
            is_rolled_up: true,
        }
    }

    /// The signed tree head that its proofs lead to.
    pub const fn head(&self) -> &SignedHead {
        &self.head
    }

    /// What the job does.
    fn kind(&self) -> &'static str {
        self.steps.first().map_or("import", Step::kind)
    }

    /// The last step, unless it is an import.
    fn last(&self) -> Option<&JobStep> {
        match &self.steps.last()?.did {
            Did::Other(step) => Some(step),
            Did::Import { .. } => None,
        }
    }

    /// How many steps the job has taken.
    fn step_count(&self) -> u64 {
        self.steps.last().map_or(0, |last| last.sequence)
    }

    /// What the last step says of the whole.
    fn state(&self) -> &'static str {
        self.steps.last().map_or("unfinished", Step::state)
    }

    /// How many changes the steps made; a roll-up does not tell.
    fn changes(&self) -> Option<u64> {
        (!self.is_rolled_up).then(|| self.steps.iter().map(Step::changes).sum())
    }

    /// The lines of the manifest.
    pub fn lines(&self) -> Vec<Json> {
        let mut first = json!({
            "job": self.job,
            "head": self.head.to_string(),
        });
        if self.is_rolled_up {
            first["rollup"] = true.into();
        }
        let end = match self.last() {
            Some(last) => json!({
                "steps": self.step_count(),
                "done": last.done,
                "sha256": last.sha256,
                "state": self.state(),
            }),
            None => {
                let last = self.steps.last().and_then(Step::consumed);
                json!({
                    "steps": self.step_count(),
                    "changes": self.changes(),
                    "events": last.map(|last| last.events),
                    "rejects": last.map(|last| last.rejects),
                    "checksum": last.and_then(|last| last.checksum).map(|sum| hex(&sum)),
                    "state": self.state(),
                })
            }
        };
        let steps = self.steps.iter().map(Step::line);
        std::iter::once(first)
            .chain(steps)
            .chain(std::iter::once(end))
            .collect()
    }

    /// Reads the lines of a manifest, and checks everything that they say: by the entries, these by their proofs, and
    /// the tree head by one of the keys.
    ///
    /// # Errors
    /// What does not hold, by its line.
    pub fn check(text: &str, keys: &[VerifierKey]) -> Result<Self, Failure> {
        let mut lines = Vec::new();
        for (number, line) in (1..).zip(text.lines()) {
            let read = serde_json::from_str::<Json>(line);
            let read = read.map_err(|error| Failure::new(format!("line {number}: {error}")))?;
            lines.push(read);
        }
        let refused = |number: usize, reason: &str| {
            let message = format!("line {number} of the manifest proves nothing: {reason}");
            Failure::new(message)
        };
        let [first, steps @ .., _] = &lines[..] else {
            return Err(refused(1, "lines are missing"));
        };
        let text_of = |name: &str| first[name].as_str().unwrap_or_default().to_owned();
        let head = SignedHead::parse(text_of("head").as_bytes());
        let head = head.map_err(|error| refused(1, &error.to_string()))?;
        head.verify(keys)
            .map_err(|error| refused(1, &error.to_string()))?;
        let mut manifest = Self {
            job: text_of("job"),
            graph: head.head().origin().to_owned(),
            head,
            steps: Vec::new(),
            is_rolled_up: first["rollup"] == true,
        };
        for (number, line) in (2..).zip(steps) {
            let refused = |reason: &str| refused(number, reason);
            let entry = line["entry"].as_str().and_then(hexadecimal);
            let entry = entry.ok_or_else(|| refused("it has no entry"))?;
            let proof = line["proof"].as_array().map_or(&[][..], Vec::as_slice);
            let proof = proof.iter().map(|hash| {
                let bytes = hash.as_str().and_then(hexadecimal)?;
                Hash::try_from(&bytes[..]).ok()
            });
            let proof: Option<Vec<Hash>> = proof.collect();
            let proof = proof.ok_or_else(|| refused("its proof is of no hashes"))?;
            let leaf = line["leaf"].as_u64();
            let leaf = leaf.ok_or_else(|| refused("it has no leaf"))?;
            let root = manifest.head.head();
            verify_inclusion(&leaf_hash(&entry), leaf, root.size(), root.root(), &proof)
                .map_err(|error| refused(&error.to_string()))?;
            let step = Step::new(leaf, entry, proof).map_err(|reason| refused(&reason))?;
            let is_alike = manifest
                .steps
                .first()
                .is_none_or(|it| it.kind() == step.kind());
            if step.job != manifest.job || !is_alike {
                return Err(refused("it is of another job"));
            }
            let last = manifest.steps.last().map_or(0, |last| last.sequence);
            let may_skip = manifest.is_rolled_up && last == 1 && step.sequence > last;
            if step.sequence != last + 1 && !may_skip {
                return Err(refused(&format!("step {} is missing", last + 1)));
            }
            if step.line() != *line {
                return Err(refused("it says something else than its entry"));
            }
            manifest.steps.push(step);
        }
        if manifest.lines() != lines {
            return Err(refused(
                lines.len(),
                "it says something else than the steps",
            ));
        }
        Ok(manifest)
    }

    /// Checks that a file is what the job wrote.
    pub fn check_file(&self, path: &Path) -> Result<(), Failure> {
        let (job, shown) = (&self.job, path.display());
        let last = self.last().filter(|_| self.state() == "complete");
        let stated = last.and_then(|last| last.sha256.as_ref());
        let stated =
            stated.ok_or_else(|| Failure::new(format!("`{job}` has completed no file")))?;
        let found = File::open(path).and_then(hash_of);
        match found.map_err(|error| Failure::new(format!("cannot read {shown}: {error}")))? {
            found if found == *stated => Ok(()),
            _ => Err(Failure::new(format!("{shown} is not what `{job}` wrote"))),
        }
    }

    /// What was found, for people.
    pub fn summary(&self) -> String {
        let steps = match (self.last(), self.changes()) {
            (Some(last), _) if last.sha256.is_some() => {
                format!("steps with {} bytes of version {}", last.done, last.version)
            }
            (Some(last), _) => format!("steps for version {}", last.version),
            (None, Some(changes)) => format!("commits with {changes} changes"),
            (None, None) => "commits".to_owned(),
        };
        format!(
            "the {} `{}` is {}: {} {steps}, {} in the ledger `{}` of {} leaves",
            self.kind(),
            self.job,
            self.state(),
            self.step_count(),
            if self.is_rolled_up {
                "the first and the last"
            } else {
                "each"
            },
            self.head.head().origin(),
            self.head.head().size()
        )
    }
}
