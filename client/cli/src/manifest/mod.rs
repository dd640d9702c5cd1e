//! The manifest of an import or an export: its steps, each with the proof that the ledger of the graph holds it.
//!
//! ```text
//! {"job": "people", "head": "<signed tree head>"}
//! {"step": 1, "version": 7, "time": …, "actor": …, "source": …, "events": 1000, …, "leaf": 6, "entry": …, "proof": […]}
//! …
//! {"steps": 12, "changes": 24000, "events": 12000, "rejects": 0, "checksum": …, "state": "complete"}
//! ```
//!
//! `entry` is what the ledger holds of a step, for an import the header of a commit; everything else that a line says follows from it, so that a reader who
//! trusts nobody needs no more.

mod lineage;
mod prov;
mod step;

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use retrograph_graph::value::Value;
use retrograph_heads::SignedHead;
use retrograph_ingest::json::hexadecimal;
use retrograph_keys::VerifierKey;
use retrograph_ledger::{Hash, leaf_hash, verify_inclusion};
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
}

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
    /// Makes one of what `graph.manifest` says of a job: lists of leaf, entry, proof and tree head.
    pub fn new(graph: &str, job: &str, rows: &[Vec<Value>]) -> Result<Self, Failure> {
        let failed = |reason: &str| Failure::new(format!("the manifest of `{job}`: {reason}"));
        let mut head = None;
        let mut steps = Vec::with_capacity(rows.len());
        for row in rows {
            let [
                Value::Int(leaf),
                Value::Bytes(entry),
                Value::List(proof),
                Value::String(shown),
            ] = &row[..]
            else {
                return Err(failed("the server says something else"));
            };
            let hashes = proof.iter().map(|hash| match hash {
                Value::Bytes(bytes) => Hash::try_from(&bytes[..]).ok(),
                _ => None,
            });
            let proof = hashes.collect::<Option<_>>();
            let proof = proof.ok_or_else(|| failed("a proof is of no hashes"))?;
            let step = Step::new(leaf.cast_unsigned(), entry.to_vec(), proof);
            steps.push(step.map_err(|reason| failed(&reason))?);
            head.get_or_insert(shown);
        }
        let Some(head) = head else {
            let message = format!(
                "`{graph}` has no import `{job}`, and no such export; `retrograph log` tells sources"
            );
            return Err(Failure::new(message));
        };
        let head = SignedHead::parse(head.as_bytes());
        Ok(Self {
            job: job.to_owned(),
            graph: graph.to_owned(),
            head: head.map_err(|error| failed(&error.to_string()))?,
            steps,
        })
    }

    /// The last step, if it is an export.
    fn export(&self) -> Option<&retrograph_server::ExportStep> {
        match &self.steps.last()?.did {
            Did::Export(step) => Some(step),
            Did::Import { .. } => None,
        }
    }

    /// What the last step says of the whole.
    fn state(&self) -> &'static str {
        self.steps.last().map_or("unfinished", Step::state)
    }

    /// How many changes the steps made.
    fn changes(&self) -> u64 {
        self.steps.iter().map(Step::changes).sum()
    }

    /// The lines of the manifest.
    pub fn lines(&self) -> Vec<Json> {
        let first = json!({
            "job": self.job,
            "head": self.head.to_string(),
        });
        let end = match self.export() {
            Some(last) => json!({
                "steps": self.steps.len(),
                "bytes": last.bytes,
                "sha256": last.sha256,
                "state": self.state(),
            }),
            None => {
                let last = self.steps.last().and_then(Step::consumed);
                json!({
                    "steps": self.steps.len(),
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
            if step.job != manifest.job {
                return Err(refused("it is of another job"));
            }
            let last = manifest.steps.last().map_or(0, |last| last.sequence);
            if step.sequence != last + 1 {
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

    /// Checks that a file is what the export wrote.
    pub fn check_file(&self, path: &Path) -> Result<(), Failure> {
        let (job, shown) = (&self.job, path.display());
        let last = self.export().filter(|last| last.complete);
        let last = last.ok_or_else(|| Failure::new(format!("`{job}` is no complete export")))?;
        let found = File::open(path).and_then(hash_of);
        match found.map_err(|error| Failure::new(format!("cannot read {shown}: {error}")))? {
            found if found == last.sha256 => Ok(()),
            _ => Err(Failure::new(format!("{shown} is not what `{job}` wrote"))),
        }
    }

    /// What was found, for people.
    pub fn summary(&self) -> String {
        let (kind, steps) = match self.export() {
            Some(last) => (
                "export",
                format!(
                    "steps with {} bytes of version {}",
                    last.bytes, last.version
                ),
            ),
            None => ("import", format!("commits with {} changes", self.changes())),
        };
        format!(
            "the {kind} `{}` is {}: {} {steps}, each in the ledger `{}` of {} leaves",
            self.job,
            self.state(),
            self.steps.len(),
            self.head.head().origin(),
            self.head.head().size()
        )
    }
}
