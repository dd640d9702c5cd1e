//! Periods in which a member may have lost receipts, because it ended while they waited in its [outbox](super::outbox).
//!
//! While answers pass through the outbox, the data directory has an empty file `receipts.SINCE.pending`. All answers before that
//! instant, in microseconds, are in their ledgers. A process that ends with an empty outbox removes the file. A file that another
//! process has left is recorded in the ledger of `system`, where the audits of all members find it.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use parking_lot::Mutex;
use retrograph_graph::GraphError;
use retrograph_graph::clock::{Clock, MachineClock};
use serde::{Deserialize, Serialize};

use super::records::{INTERRUPTION, id_of};
use crate::database::Database;

/// By how many microseconds a file reaches back, for the answers that have their time but are not in the outbox yet.
const MARGIN: i64 = 1_000_000;

fn path_of(directory: &Path, since: i64) -> PathBuf {
    directory.join(format!("receipts.{since}.pending"))
}

/// The file of this process: its directory and its instant, while there is one.
#[derive(Default)]
pub(super) struct PendingFile(Mutex<Option<(PathBuf, i64)>>);

impl PendingFile {
    /// Makes the file unless it is there.
    pub fn create(&self, directory: &Path) -> io::Result<()> {
        let mut own = self.0.lock();
        if own.is_none() {
            let since = MachineClock.now().0 - MARGIN;
            File::create(path_of(directory, since))?;
            *own = Some((directory.to_owned(), since));
            File::open(directory)?.sync_all()?;
        }
        Ok(())
    }

    /// Notes that all answers before an instant are in their ledgers. A file that keeps its old name only names a longer period.
    pub fn advance(&self, instant: i64) {
        if let Some((directory, since)) = &mut *self.0.lock()
            && *since < instant - MARGIN
            && fs::rename(
                path_of(directory, *since),
                path_of(directory, instant - MARGIN),
            )
            .is_ok()
        {
            *since = instant - MARGIN;
        }
    }

    /// Removes the file if nothing waits.
    pub fn remove_if(&self, is_empty: impl FnOnce() -> bool) {
        let removes = |(directory, since): &mut (PathBuf, i64)| {
            is_empty() && fs::remove_file(path_of(directory, *since)).is_ok()
        };
        self.0.lock().take_if(removes);
    }

    /// The instants of the files that other processes have left in a directory.
    fn left_in(&self, directory: &Path) -> io::Result<Vec<i64>> {
        let own = self.0.lock();
        let instant = |name: &str| {
            name.strip_prefix("receipts.")?
                .strip_suffix(".pending")?
                .parse::<i64>()
                .ok()
        };
        let mut left = Vec::new();
        for file in fs::read_dir(directory)? {
            left.extend(file?.file_name().to_str().and_then(instant));
        }
        left.retain(|since| own.as_ref().is_none_or(|(_, own)| own != since));
        Ok(left)
    }
}

/// A period in which answers may have got no receipt, in microseconds since 1970.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(super) struct Interruption {
    pub since: i64,
    /// When the next process found out.
    pub noticed: i64,
}

impl Interruption {
    /// The id of its record.
    pub fn id(self) -> [u8; 16] {
        id_of(
            &[&[INTERRUPTION][..], &self.since.to_be_bytes()].concat(),
            0,
        )
    }
}

impl Database {
    /// The interruptions of this member that are not recorded yet. The files of the others are removed.
    pub(super) fn unrecorded_interruptions(
        &self,
    ) -> Result<Vec<Interruption>, super::ReceiptError> {
        let mut found = Vec::new();
        let left = self.receipts.outbox.pending().left_in(self.path());
        for since in left.map_err(super::ReceiptError::Pending)? {
            let interruption = Interruption {
                since,
                noticed: MachineClock.now().0,
            };
            match self.system.graph().statement(&interruption.id())? {
                None => found.push(interruption),
                // A file that stays is passed over again.
                Some(_) if !self.is_read_only() => {
                    drop(fs::remove_file(path_of(self.path(), since)))
                }
                Some(_) => {}
            }
        }
        Ok(found)
    }

    /// The interruptions of all members.
    pub(super) fn interruptions(&self) -> Result<Vec<Interruption>, super::ReceiptError> {
        let mut found = self.unrecorded_interruptions()?;
        self.system.graph().statements(
            [0, 0xff].map(|rest| id_of(&[INTERRUPTION], rest)),
            |stated| {
                let recorded = serde_json::from_slice(stated.public);
                found.push(recorded.map_err(|error| {
                    GraphError::corrupt("the record of an interruption", error.to_string())
                })?);
                Ok::<_, GraphError>(true)
            },
        )?;
        Ok(found)
    }
}
