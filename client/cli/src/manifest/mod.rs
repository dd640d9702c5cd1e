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
//!
//! A manifest that is written while its job runs has several tree heads. A step whose proof leads to another head than that of
//! the step before has that head in its line, as `"head"`.

mod file;
mod lineage;
mod prov;
mod step;

use std::io;
use std::io::{Read, Write as _};
use std::sync::Arc;

use clap::ValueEnum;
use retrograph_heads::SignedHead;
use retrograph_ingest::json::hexadecimal;
use retrograph_keys::VerifierKey;
use retrograph_ledger::{Hash, leaf_hash, verify_inclusion};
use retrograph_server::JobStep;
use serde_json::{Value as Json, json};
use sha2::{Digest, Sha256};

use self::step::{Did, Step};
use crate::failure::Failure;
use crate::terminal;

pub use lineage::events;
pub use prov::document;

/// The steps of one job. There is at least one.
pub struct Manifest {
    /// The job.
    job: String,
    /// What the graph is called; by its ledger, unless its server was asked.
    graph: String,
    steps: Vec<Step>,
    /// Whether steps between the first and the last are left out.
    is_rolled_up: bool,
    /// Whether it was read from lines that stop before the last one.
    is_cut_off: bool,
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

fn no_manifest(reason: impl ToString) -> Failure {
    Failure::new(format!(
        "the server gives no manifest: {}",
        reason.to_string()
    ))
}

/// Reads a tree head that a server has sent.
pub fn signed_head(text: &str) -> Result<Arc<SignedHead>, Failure> {
    SignedHead::parse(text.as_bytes())
        .map(Arc::new)
        .map_err(no_manifest)
}

impl Manifest {
    /// A manifest of a job in a graph, with the first step that a server has sent.
    pub fn new(graph: &str, head: &Arc<SignedHead>, first: Proven) -> Result<Self, Failure> {
        Ok(Self::starting_with(graph, step_of(head, first)?))
    }

    fn starting_with(graph: &str, first: Step) -> Self {
        // The ledger and the versions in the steps of a job of the server are those of `system`.
        let is_of_server = matches!(&first.did, Did::Other(step) if step.graph.is_some());
        Self {
            job: first.job.clone(),
            graph: if is_of_server { "system" } else { graph }.to_owned(),
            steps: vec![first],
            is_rolled_up: false,
            is_cut_off: false,
        }
    }

    /// Adds the next step that a server has sent.
    pub fn push(&mut self, head: &Arc<SignedHead>, step: Proven) -> Result<(), Failure> {
        self.steps.push(step_of(head, step)?);
        Ok(())
    }

    /// The manifest with its first and its last step alone.
    pub fn rolled_up(&self) -> Self {
        let mut rollup = Self::starting_with(&self.graph, self.steps[0].clone());
        rollup.steps.extend(self.steps[1..].last().cloned());
        rollup.is_rolled_up = true;
        rollup
    }

    /// The signed tree head that the proof of the last step leads to.
    pub fn head(&self) -> &SignedHead {
        &self.steps[self.steps.len() - 1].head
    }

    /// The signed tree heads that the proofs lead to, in their order.
    pub fn heads(&self) -> impl Iterator<Item = &SignedHead> {
        let runs = self
            .steps
            .chunk_by(|one, next| Arc::ptr_eq(&one.head, &next.head));
        runs.map(|run| &*run[0].head)
    }

    /// Whether the job has ended, and the manifest is whole.
    pub fn is_finished(&self) -> bool {
        !self.is_cut_off && self.state() != "unfinished"
    }

    /// Whether the job has done all its work.
    pub fn is_complete(&self) -> bool {
        self.state() == "complete"
    }

    /// What the job does.
    fn kind(&self) -> &str {
        self.steps[0].kind()
    }

    /// The last step, unless it is an import.
    fn last(&self) -> Option<&JobStep> {
        match &self.steps.last()?.did {
            Did::Other(step) => Some(step),
            Did::Import { .. } => None,
        }
    }

    /// How many steps the job has taken.
    pub fn step_count(&self) -> u64 {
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
        let steps = (0..self.steps.len()).map(|at| self.step_line(at));
        let lines = std::iter::once(self.first_line()).chain(steps);
        lines.chain([self.last_line()]).collect()
    }

    pub fn first_line(&self) -> Json {
        let mut first = json!({
            "job": self.job,
            "head": self.steps[0].head.to_string(),
        });
        if self.is_rolled_up {
            first["rollup"] = true.into();
        }
        first
    }

    fn step_line(&self, at: usize) -> Json {
        let (step, before) = (&self.steps[at], &self.steps[at.saturating_sub(1)]);
        let mut line = step.line();
        if !Arc::ptr_eq(&step.head, &before.head) {
            line["head"] = step.head.to_string().into();
        }
        line
    }

    /// The line of the step that was added last.
    pub fn latest_step_line(&self) -> Json {
        self.step_line(self.steps.len() - 1)
    }

    pub fn last_line(&self) -> Json {
        match self.last() {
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
        }
    }

    /// Reads the lines of a manifest, and checks everything that they say: by the entries, these by their proofs, and
    /// the tree heads by one of the keys. The lines may stop anywhere after the first step.
    ///
    /// # Errors
    /// What does not hold, by its line.
    pub fn check(text: &str, keys: &[VerifierKey]) -> Result<Self, Failure> {
        let refused = |number: usize, reason: &str| {
            Failure::new(format!(
                "line {number} of the manifest proves nothing: {reason}"
            ))
        };
        let mut lines = Vec::new();
        for (number, line) in (1..).zip(text.split_inclusive('\n')) {
            match serde_json::from_str::<Json>(line) {
                Ok(line) => lines.push((number, line)),
                Err(_) if line.trim().is_empty() => {}
                // The line is still being written.
                Err(error) if error.is_eof() && !line.ends_with('\n') => {}
                Err(error) => return Err(Failure::new(format!("line {number}: {error}"))),
            }
        }
        let end = lines.pop_if(|(_, line)| line.get("steps").is_some());
        let [(at_first, first), (at_step, first_step), later @ ..] = &lines[..] else {
            return Err(refused(1, "lines are missing"));
        };
        let head =
            trusted_head(&first["head"], keys).map_err(|reason| refused(*at_first, &reason))?;
        let step = proven_step(&head, first_step).map_err(|reason| refused(*at_step, &reason))?;
        let mut manifest = Self::starting_with(head.head().origin(), step);
        (manifest.is_rolled_up, manifest.is_cut_off) = (first["rollup"] == true, end.is_none());
        if first["job"] != *manifest.job {
            return Err(refused(*at_step, "it is of another job"));
        }
        manifest
            .check_latest_step(first_step)
            .map_err(|reason| refused(*at_step, &reason))?;
        for (number, line) in later {
            manifest
                .add_line(line, keys)
                .map_err(|reason| refused(*number, &reason))?;
        }
        let wrong_first = (manifest.first_line() != *first).then_some(*at_first);
        let wrong_end = end.filter(|(_, end)| *end != manifest.last_line());
        if let Some(number) = wrong_first.or(wrong_end.map(|(number, _)| number)) {
            return Err(refused(number, "it says something else than the steps"));
        }
        Ok(manifest)
    }

    fn add_line(&mut self, line: &Json, keys: &[VerifierKey]) -> Result<(), String> {
        let before = Arc::clone(&self.steps[self.steps.len() - 1].head);
        let head = line
            .get("head")
            .map(|head| trusted_head(head, keys))
            .transpose()?;
        let head = head.unwrap_or_else(|| Arc::clone(&before));
        if head.head().origin() != before.head().origin() {
            return Err("its tree head is of another ledger".to_owned());
        }
        self.steps.push(proven_step(&head, line)?);
        self.check_latest_step(line)
    }

    /// Checks that the step that was added last follows the one before, and that its line tells the truth.
    fn check_latest_step(&self, line: &Json) -> Result<(), String> {
        let mut steps = self.steps.iter().rev();
        let (Some(step), before) = (steps.next(), steps.next()) else {
            return Ok(());
        };
        if step.job != self.job || step.kind() != self.kind() {
            return Err("it is of another job".to_owned());
        }
        let last = before.map_or(0, |before| before.sequence);
        let may_skip = self.is_rolled_up && last == 1 && step.sequence > last;
        if step.sequence != last + 1 && !may_skip {
            return Err(format!("step {} is missing", last + 1));
        }
        match self.latest_step_line() == *line {
            true => Ok(()),
            false => Err("it says something else than its entry".to_owned()),
        }
    }

    /// What was found, for people.
    pub fn summary(&self) -> String {
        let steps = match (self.last(), self.changes()) {
            (Some(last), _) if last.sha256.is_some() => {
                format!("steps with {} bytes of version {}", last.done, last.version)
            }
            (
                Some(JobStep {
                    graph: Some(graph), ..
                }),
                _,
            ) => format!("steps about graph `{graph}`"),
            (Some(last), _) => format!("steps for version {}", last.version),
            (None, Some(changes)) => format!("commits with {changes} changes"),
            (None, None) => "commits".to_owned(),
        };
        format!(
            "the {} `{}` is {}: {} {steps}, {} in the ledger `{}` of {} leaves",
            self.kind(),
            self.job,
            match self.is_cut_off {
                true => "cut off before the last line of its manifest",
                false => self.state(),
            },
            self.step_count(),
            if self.is_rolled_up {
                "the first and the last"
            } else {
                "each"
            },
            self.head().head().origin(),
            self.head().head().size()
        )
    }
}

fn step_of(head: &Arc<SignedHead>, ((leaf, entry), proof): Proven) -> Result<Step, Failure> {
    let proof = proof.iter().map(|hash| Hash::try_from(&hash[..]).ok());
    let proof = proof.collect::<Option<_>>();
    let proof = proof.ok_or_else(|| no_manifest("a proof is of no hashes"))?;
    Step::new(Arc::clone(head), leaf, entry, proof).map_err(no_manifest)
}

/// A tree head that one of the keys has signed.
fn trusted_head(text: &Json, keys: &[VerifierKey]) -> Result<Arc<SignedHead>, String> {
    let head = SignedHead::parse(text.as_str().unwrap_or_default().as_bytes());
    let head = head.map_err(|error| error.to_string())?;
    head.verify(keys).map_err(|error| error.to_string())?;
    Ok(Arc::new(head))
}

/// The step of a line, if its proof leads to the tree head.
fn proven_step(head: &Arc<SignedHead>, line: &Json) -> Result<Step, String> {
    let entry = line["entry"].as_str().and_then(hexadecimal);
    let entry = entry.ok_or("it has no entry")?;
    let proof = line["proof"].as_array().map_or(&[][..], Vec::as_slice);
    let proof = proof.iter().map(|hash| {
        let bytes = hash.as_str().and_then(hexadecimal)?;
        Hash::try_from(&bytes[..]).ok()
    });
    let proof: Vec<Hash> = proof
        .collect::<Option<_>>()
        .ok_or("its proof is of no hashes")?;
    let (leaf, tree) = (line["leaf"].as_u64().ok_or("it has no leaf")?, head.head());
    verify_inclusion(&leaf_hash(&entry), leaf, tree.size(), tree.root(), &proof)
        .map_err(|error| error.to_string())?;
    Step::new(Arc::clone(head), leaf, entry, proof)
}

/// Prints a manifest in a form.
pub fn print(manifest: &Manifest, form: ManifestForm) -> Result<(), Failure> {
    let lines = match form {
        ManifestForm::Lines => manifest.lines(),
        ManifestForm::Rollup => manifest.rolled_up().lines(),
        ManifestForm::Prov => vec![document(manifest)],
        ManifestForm::Openlineage => events(manifest),
    };
    let mut out = terminal::results();
    for line in lines {
        writeln!(out, "{line}")?;
    }
    Ok(())
}

/// How a manifest is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum ManifestForm {
    /// A line of JSON for each step, with its proof
    Lines,
    /// The first and the last of these lines, which says what all steps did
    Rollup,
    /// W3C PROV-JSON
    Prov,
    /// Events of OpenLineage, one a line
    Openlineage,
}
