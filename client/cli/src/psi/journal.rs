//! The state of an unfinished run: a file of JSON lines that grows with it.
//!
//! The first line has the question and the secret seed of the blinding. Each later line has the matches of one chunk, as
//! positions in the set with their metadata. The file is removed when the run is complete.

use std::fs::{self, File, TryLockError};
use std::io::{self, Read as _, Write as _};
use std::path::{Path, PathBuf};

use retrograph_keys::durable;
use retrograph_lock::FileLock;
use retrograph_psi::{Match, Question, is_offer_name};
use serde::{Deserialize, Serialize};

use crate::failure::{Failure, Kind};

const STATE: &str = "jsonl";

/// The first line.
#[derive(Clone, Serialize, Deserialize)]
pub struct Begun {
    pub question: Question,
    pub seed: [u8; 32],
    /// The version of the asker's graph.
    pub version: Option<u64>,
}

/// A later line.
#[derive(Serialize, Deserialize)]
struct Step {
    chunk: u64,
    matches: Vec<Match>,
}

/// See the module.
pub struct Journal {
    folder: PathBuf,
    name: String,
    lock: FileLock,
    begun: Option<Begun>,
    chunks: u64,
    matches: Vec<Match>,
    /// Whether the responder may have a run that can be resumed. If not, the file is of no use.
    is_known: bool,
}

impl Journal {
    /// Opens the journal of a name, or makes an empty one.
    pub fn open(folder: &Path, name: &str) -> Result<Self, Failure> {
        if !is_offer_name(name) {
            return Err(Failure::of(
                Kind::Usage,
                "--job must have up to 63 letters, digits and `.`, `_`, `-`",
            ));
        }
        let path = folder.join(format!("{name}.{STATE}"));
        if !path.exists() && folder.join(format!("{name}.responder.cose")).exists() {
            return Err(Failure::new(format!(
                "the job `{name}` is complete; give a new run another name"
            )));
        }
        let mut options = File::options();
        #[cfg(unix)]
        std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
        let file = fs::create_dir_all(folder)
            .and_then(|()| options.read(true).append(true).create(true).open(&path));
        let lock =
            FileLock::exclusive(file.map_err(unusable(&path))?).map_err(|error| match error {
                TryLockError::WouldBlock => {
                    Failure::new(format!("the job `{name}` is running in another process"))
                }
                TryLockError::Error(error) => unusable(&path)(error),
            })?;
        let mut journal = Self {
            folder: folder.to_owned(),
            name: name.to_owned(),
            lock,
            begun: None,
            chunks: 0,
            matches: Vec::new(),
            is_known: true,
        };
        journal.load().map_err(unusable(&path))?;
        journal.is_known = journal.begun.is_some();
        Ok(journal)
    }

    /// Reads the complete lines, and cuts off one that a crash or a full disk has left unfinished.
    fn load(&mut self) -> io::Result<()> {
        let mut bytes = Vec::new();
        self.lock.file().read_to_end(&mut bytes)?;
        bytes.truncate(
            bytes
                .iter()
                .rposition(|byte| *byte == b'\n')
                .map_or(0, |end| end + 1),
        );
        let damaged = || io::Error::other("it is damaged, or is not the state of a run");
        let mut lines = bytes.split_inclusive(|byte| *byte == b'\n');
        self.begun = lines
            .next()
            .map(serde_json::from_slice)
            .transpose()
            .map_err(|_| damaged())?;
        for line in lines {
            let step = serde_json::from_slice(line)
                .ok()
                .filter(|step: &Step| step.chunk == self.chunks);
            self.matches.extend(step.ok_or_else(damaged)?.matches);
            self.chunks += 1;
        }
        self.lock.file().set_len(bytes.len() as u64)
    }

    fn path(&self, ending: &str) -> PathBuf {
        self.folder.join(format!("{}.{ending}", self.name))
    }

    fn append(&self, line: &impl Serialize) -> Result<(), Failure> {
        let append = || {
            let mut file = self.lock.file();
            file.write_all(format!("{}\n", serde_json::to_string(line)?).as_bytes())?;
            file.sync_data()
        };
        append().map_err(unusable(&self.path(STATE)))
    }

    /// How the run began, if this is not its first process.
    pub const fn begun(&self) -> Option<&Begun> {
        self.begun.as_ref()
    }

    /// Records the beginning, or checks that it is the recorded one.
    pub fn begin(&mut self, begun: Begun) -> Result<(), Failure> {
        match &self.begun {
            None => self.append(&begun).map(|()| self.begun = Some(begun)),
            Some(earlier) if earlier.question == begun.question => Ok(()),
            Some(_) => Err(Failure::new(format!(
                "the job `{}` began with another set, offer or mode; give a new run another name",
                self.name
            ))),
        }
    }

    pub const fn is_known(&self) -> bool {
        self.is_known
    }

    /// Notes whether the responder may have a run that can be resumed.
    pub const fn set_known(&mut self, is_known: bool) {
        self.is_known = is_known;
    }

    /// The number of chunks of a lookup that are done.
    pub const fn chunks(&self) -> u64 {
        self.chunks
    }

    pub fn matches(&self) -> &[Match] {
        &self.matches
    }

    /// Records the matches of the next chunk.
    pub fn record(&mut self, matches: Vec<Match>) -> Result<(), Failure> {
        let step = Step {
            chunk: self.chunks,
            matches,
        };
        self.append(&step)?;
        self.matches.extend(step.matches);
        self.chunks += 1;
        Ok(())
    }

    /// Writes a file that stays after the run, and returns its path.
    pub fn keep(&self, ending: &str, bytes: &[u8]) -> Result<String, Failure> {
        let path = self.path(ending);
        durable::publish(&path, bytes).map_err(unusable(&path))?;
        Ok(path.display().to_string())
    }

    /// Adds to a failure how the run is resumed.
    pub fn explain(&self, failure: Failure) -> Failure {
        match self.is_known {
            true => failure.reworded(format!(
                "{}\n  to resume the run, repeat the command with --job {}",
                failure.reason(),
                self.name
            )),
            false => failure,
        }
    }

    /// Removes the state of a complete run.
    pub fn finish(self) -> Result<(), Failure> {
        fs::remove_file(self.path(STATE)).map_err(unusable(&self.path(STATE)))
    }
}

impl Drop for Journal {
    fn drop(&mut self) {
        if !self.is_known {
            // A file that stays is harmless: it would be resumed as a new run.
            let _ = fs::remove_file(self.path(STATE));
        }
    }
}

fn unusable(path: &Path) -> impl Fn(io::Error) -> Failure {
    move |error| Failure::new(format!("cannot use {}: {error}", path.display()))
}
