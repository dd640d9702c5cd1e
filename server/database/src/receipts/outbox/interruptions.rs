//! Periods in which a member may have lost receipts, because it ended while they waited in its [outbox](super).
//!
//! While answers pass through the outbox, the data directory has an empty file `receipts.SINCE.pending`. All answers before that
//! instant, in microseconds, are in their ledgers. A process that ends with an empty outbox removes the file. The next process
//! renames a file that was left to `receipts.SINCE-NOTICED.pending`. A server records such a file in the ledger of `system`, where the
//! audits of all members find it.

use std::fmt::Display;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use parking_lot::Mutex;
use retrograph_graph::GraphError;
use retrograph_graph::clock::{Clock, MachineClock};
use serde::{Deserialize, Serialize};

use crate::database::Database;
use crate::receipts::ReceiptError;
use crate::receipts::records::{INTERRUPTION, id_of};

/// By how many microseconds a file reaches back, for the answers that have their time but are not in the outbox yet.
pub(super) const MARGIN: i64 = 1_000_000;

fn path_of(directory: &Path, instants: impl Display) -> PathBuf {
    directory.join(format!("receipts.{instants}.pending"))
}

/// The files in a directory, each with the instants in its name.
fn files_in(directory: &Path) -> io::Result<Vec<(PathBuf, i64, Option<i64>)>> {
    let read = |path: PathBuf| {
        let instants = path
            .file_name()?
            .to_str()?
            .strip_prefix("receipts.")?
            .strip_suffix(".pending")?;
        let mut instants = instants.split('-').map(|instant| instant.parse().ok());
        let (since, noticed) = (instants.next()??, instants.next().flatten());
        Some((path, since, noticed))
    };
    let paths = fs::read_dir(directory)?
        .map(|file| Ok(file?.path()))
        .collect::<io::Result<Vec<_>>>()?;
    Ok(paths.into_iter().filter_map(read).collect())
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
}

/// A period in which answers may have got no receipt, in microseconds since 1970.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(in crate::receipts) struct Interruption {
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
    /// Ends the periods of the files that earlier processes have left. It is called before the first answer.
    pub(crate) fn notice_interruptions(&self) {
        // A file that keeps its name is noticed by the next process.
        for (path, since, noticed) in files_in(self.path()).unwrap_or_default() {
            if noticed.is_none() && !self.is_read_only() {
                let _ = fs::rename(
                    path,
                    path_of(self.path(), format!("{since}-{}", MachineClock.now().0)),
                );
            }
        }
    }

    /// The interruptions of this member that are not recorded yet. The files of the others are removed.
    pub(in crate::receipts) fn unrecorded_interruptions(
        &self,
    ) -> Result<Vec<Interruption>, ReceiptError> {
        let (mut found, now) = (Vec::new(), MachineClock.now().0);
        for (path, since, noticed) in files_in(self.path()).map_err(ReceiptError::Pending)? {
            // A process that only reads has no file of its own, and renames none.
            let Some(noticed) = noticed.or(self.is_read_only().then_some(now)) else {
                continue;
            };
            let interruption = Interruption { since, noticed };
            match self.system.graph().statement(&interruption.id())? {
                None => found.push(interruption),
                // A file that stays is passed over again.
                Some(_) if !self.is_read_only() => drop(fs::remove_file(path)),
                Some(_) => {}
            }
        }
        Ok(found)
    }

    /// The interruptions of all members.
    pub(in crate::receipts) fn interruptions(&self) -> Result<Vec<Interruption>, ReceiptError> {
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
