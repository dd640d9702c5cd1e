//! The rows of the log store: where rounds are written, and logs read from after a restart.
//!
//! [`rocks`] keeps them on disk. [`memory`] is its twin for simulations and tests: it keeps the same rows, and
//! can lose what was not synced.

mod journal;
mod memory;
mod rocks;
mod steps;

use std::error::Error;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

use crate::error::LogError;
use crate::pending::{Log, Request};
use crate::stamps::Stamped;
use crate::types::{GroupId, LogEntry, LogIndex};

pub use memory::MemoryDisk;
pub(crate) use rocks::RocksRows;

/// Why a write failed. One failed write fails everything that waited for it.
pub(crate) type WriteError = Arc<dyn Error + Send + Sync>;

/// The rows of all groups of a member.
pub(crate) trait Rows: Send + Sync {
    /// Where they are, for messages.
    fn path(&self) -> &Path;

    /// The log of a group as it was written last, before anything more is written to it.
    fn load(&self, group: GroupId) -> Result<Log, LogError>;

    /// What was written last of stamps.
    fn load_stamps(&self) -> Result<Stamped, LogError>;

    /// Reads the entries of the range, all of which must be there, until their payloads reach
    /// `bytes_max`; at least one.
    fn entries(
        &self,
        group: GroupId,
        range: Range<LogIndex>,
        bytes_max: usize,
        take: &mut dyn FnMut(LogEntry),
    ) -> Result<(), LogError>;

    /// About how many bytes the entries of a range take.
    fn bytes(&self, group: GroupId, range: Range<LogIndex>) -> u64;

    /// Writes a round whole or not at all, synced at least if any of it has to be.
    fn write(&self, round: &[Request]) -> Result<(), WriteError>;

    /// Replaces all files that may have entries which were purged or truncated. Returns whether those files are gone.
    fn scrub(&self) -> Result<bool, WriteError>;
}
