//! The file of an export or a long query: its growth is stated in the ledger, and it is gone on with after an interruption.
//!
//! A step is stated once the file is on disk up to it. To go on, the bytes are made again from their beginning: what the file
//! has by the last step is compared by its hash, and not written twice.

use std::fs::File;
use std::io;
use std::io::{BufWriter, Read, Seek, SeekFrom, Write};
use std::path::Path;
use std::time::{Duration, Instant};

use retrograph_graph::ids::Version;
use retrograph_graph::value::Value;
use retrograph_server::{JobState, JobStep};
use sha2::{Digest, Sha256};

use super::rows;
use crate::conversation::Conversation;
use crate::failure::Failure;
use crate::manifest::{hash_of, hex};
use crate::progress::Progress;
use crate::terminal;

/// After how many bytes a step is stated, and after how long if they come slowly.
const STEP_BYTES: u64 = 4 << 20;
const STEP_TIME: Duration = Duration::from_secs(10);

/// What a job is to write.
#[derive(Clone, Copy)]
pub struct Order<'a> {
    pub kind: &'static str,
    pub name: &'a str,
    /// What it writes; a job goes on with the same only.
    pub subject: &'a str,
    /// The version to begin with.
    pub version: Version,
    /// Whether that was asked for, so that a job of another one is refused.
    pub is_named: bool,
    pub path: &'a Path,
}

/// The last step that was stated.
#[derive(Default)]
struct Stated {
    step: u32,
    bytes: u64,
    sha256: String,
}

/// See the module.
pub struct JobFile {
    /// With the graph in use.
    session: Box<dyn Conversation>,
    /// The job, for messages.
    title: String,
    version: Version,
    file: BufWriter<File>,
    /// How many bytes the file has from earlier runs: all that were stated, or none.
    kept: u64,
    /// The bytes so far, and their hash.
    bytes: u64,
    hash: Sha256,
    stated: Stated,
    stated_at: Instant,
    progress: Progress,
}

impl JobFile {
    /// Begins a job in the graph that is in use, or goes on with it.
    pub fn open(mut session: Box<dyn Conversation>, order: Order<'_>) -> Result<Self, Failure> {
        let given = [
            ("job", order.name),
            ("kind", order.kind),
            ("subject", order.subject),
        ];
        let given = given.map(|(name, text)| (name.to_owned(), text.into()));
        session.parameters_mut().extend(given);
        let asked = "CALL graph.manifest($job, $kind) YIELD entry RETURN [entry]";
        let last = match rows(&*session, asked)?.last().and_then(|row| row.first()) {
            Some(Value::Bytes(entry)) => JobStep::decode(entry),
            _ => None,
        };
        let title = format!("the {} `{}`", order.kind, order.name);
        let failed = |error| format!("cannot write {}: {error}", order.path.display());
        let (file, version, stated) = match last {
            None => {
                let file = File::create(order.path).map_err(failed);
                (
                    file.map_err(Failure::new)?,
                    order.version,
                    Stated::default(),
                )
            }
            Some(last) => {
                let file = reopen(&order, &last)
                    .map_err(failed)
                    .map_err(Failure::new)?;
                let file = file.map_err(|reason| Failure::new(format!("{title} {reason}")))?;
                let stated = Stated {
                    step: last.step,
                    bytes: last.done,
                    sha256: last.sha256.unwrap_or_default(),
                };
                (file, Version(last.version), stated)
            }
        };
        let mut job = Self {
            session,
            title,
            version,
            kept: file.metadata()?.len(),
            file: BufWriter::new(file),
            bytes: 0,
            hash: Sha256::new(),
            stated,
            stated_at: Instant::now(),
            progress: Progress::without_end(order.name),
        };
        if job.stated.step == 0 {
            job.state(false)?;
        }
        Ok(job)
    }

    /// The version that is to be written: that with which the job began.
    pub const fn version(&self) -> Version {
        self.version
    }

    /// States that the file is whole.
    pub fn finish(mut self) -> Result<(), Failure> {
        let stated = self.state(true);
        self.progress.finish();
        Ok(stated?)
    }

    fn sha256(&self) -> String {
        hex(&self.hash.clone().finalize())
    }

    fn other_bytes(&self) -> io::Error {
        io::Error::other(format!(
            "{} began with other bytes, as a query does that draws on the time or on chance, or whose rows have no ORDER BY \
             and another plan; give this one another name",
            self.title
        ))
    }

    fn state(&mut self, is_complete: bool) -> io::Result<()> {
        if self.bytes < self.stated.bytes {
            return Err(self.other_bytes());
        }
        self.file.flush()?;
        self.file.get_ref().sync_data()?;
        let (step, bytes, sha256) = (self.stated.step + 1, self.bytes, self.sha256());
        let call = format!(
            "CALL graph.recordStep($job, $kind, {step}, {}, $subject, {bytes}, '{sha256}', {is_complete}) \
             YIELD step RETURN step",
            self.version
        );
        rows(&*self.session, &call).map_err(|failure| io::Error::other(failure.reason()))?;
        self.stated = Stated {
            step,
            bytes,
            sha256,
        };
        self.stated_at = Instant::now();
        Ok(())
    }
}

/// The file of a job, cut to what its last step says, or emptied if it has something else; or why the job cannot go on.
fn reopen(order: &Order<'_>, last: &JobStep) -> io::Result<Result<File, String>> {
    if last.state != JobState::Unfinished {
        let state = last.state.name();
        return Ok(Err(format!("is {state}; give another one another name")));
    }
    if last.subject != order.subject {
        return Ok(Err("has begun to write something else".to_owned()));
    }
    if order.is_named && last.version != order.version.0 {
        return Ok(Err(format!("is of version {}", last.version)));
    }
    let mut options = File::options();
    let options = options.read(true).write(true).create(true).truncate(false);
    let mut file = options.open(order.path)?;
    let is_intact = Some(hash_of((&file).take(last.done))?) == last.sha256;
    file.set_len(if is_intact { last.done } else { 0 })?;
    file.seek(SeekFrom::End(0))?;
    Ok(Ok(file))
}

impl Write for JobFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let is_there = self.bytes < self.stated.bytes;
        let end = self.stated.bytes + if is_there { 0 } else { STEP_BYTES };
        let room = usize::try_from(end - self.bytes).unwrap_or(usize::MAX);
        let bytes = &bytes[..bytes.len().min(room)];
        if self.bytes >= self.kept {
            self.file.write_all(bytes)?;
        }
        self.hash.update(bytes);
        self.bytes += bytes.len() as u64;
        if is_there && self.bytes == end && self.sha256() != self.stated.sha256 {
            return Err(self.other_bytes());
        }
        if !is_there && (self.bytes == end || self.stated_at.elapsed() >= STEP_TIME) {
            self.state(false)?;
            let written = self.bytes;
            self.progress.set(0, 0, || terminal::count(written, "byte"));
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}
