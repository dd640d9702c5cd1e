//! The fingerprints of the values of a unique rule in a file, which one load leaves to the next.
//!
//! It has those of all values that the rule had at a version and has not given up since; later commits tell which have come. It is a
//! cache and never synced: one that is missing, torn, damaged or of another history is not used.
//!
//! ```text
//! file     := fingerprints version(8) checksum(32)      numbers are little-endian
//! checksum := SHA-256(format(1) seed(8) CRC-32 of the fingerprints(4) rule(4) version that made it(8) header of the version's commit)
//! ```

use std::fs::{self, File};
use std::io::Write as _;
use std::path::PathBuf;

use retrograph_ledger::sha256;

use super::Source;
use super::fingerprints::{Fingerprint, Fingerprints};
use crate::bulk::values_of;
use crate::ids::{ElementId, IndexId, Version};
use crate::log::commit_scan::{CommitScan, record_of};
use crate::log::replica::Replica;
use crate::read::place;
use crate::store::encoding::record::RecordRef;
use crate::store::kv::Family;
use crate::store::rows::element_key;

/// Within that of the store. A file has the number of its rule as its name.
const DIRECTORY: &str = "fingerprints";

const FORMAT: u8 = 1;

/// A file takes this part of the room on its disk at most.
const DISK_PARTS: u64 = 10;

/// So many rows of a rule are read in about the time of a commit, or of the record of an element that it has touched.
const ROWS_PER_CHANGE: u64 = 64;

impl Source<'_> {
    fn path(&self) -> Option<PathBuf> {
        let name = self.rule.id.0.to_string();
        Some(self.replica.store.directory()?.join(DIRECTORY).join(name))
    }

    fn checksum(&self, fingerprints: &[u8], version: Version) -> Option<[u8; 32]> {
        let (_, header) = self.replica.commit_leaf(version).ok()??;
        let pieces: [&[u8]; _] = [
            &[FORMAT],
            &self.seed.to_le_bytes(),
            &crc32fast::hash(fingerprints).to_le_bytes(),
            &self.rule.id.0.to_le_bytes(),
            &self.rule.created.0.to_le_bytes(),
            &header,
        ];
        Some(sha256(&pieces.concat()).0)
    }

    /// Writes the file; none if that cannot be done.
    pub(super) fn save(&self, fingerprints: &Fingerprints, version: Version) -> Option<()> {
        let (path, bytes) = (self.path()?, fingerprints.bytes());
        let end = [
            &version.0.to_le_bytes()[..],
            &self.checksum(bytes, version)?,
        ]
        .concat();
        let disk = rustix::fs::statvfs(self.replica.store.directory()?).ok()?;
        if bytes.len() as u64 > disk.f_bavail.saturating_mul(disk.f_frsize) / DISK_PARTS {
            return None;
        }
        // Not those above it: the graph may have been dropped.
        let _ = fs::create_dir(path.parent()?);
        let _ = fs::remove_file(&path);
        let mut file = File::create_new(&path).ok()?;
        let written = file.write_all(bytes).and_then(|()| file.write_all(&end));
        written.inspect_err(|_| drop(fs::remove_file(&path))).ok()
    }

    /// The fingerprints of all values by the file and the commits behind it; none where the rows are the better source.
    pub(super) fn read_saved(&self) -> Option<Fingerprints> {
        let mut bytes = fs::read(self.path()?).ok()?;
        let (rest, checksum) = bytes.split_last_chunk()?;
        let (rest, version) = rest.split_last_chunk()?;
        let version = Version(u64::from_le_bytes(*version));
        if self.checksum(rest, version)? != *checksum {
            return None;
        }
        bytes.truncate(rest.len());
        // Those of values that were given up would pile up.
        let saved =
            Fingerprints::from_bytes(bytes).filter(|it| it.len() as u64 / 2 <= self.rows())?;
        let mut more = Vec::new();
        for element in self.touched_after(version)? {
            let stored = self
                .replica
                .store
                .get(Family::Element, &element_key(element))
                .ok()?;
            let record = stored.as_deref().map(RecordRef::parse).transpose().ok()?;
            if let Some(record) = record.filter(|record| self.rule.is_about_record(record)) {
                let rows = self.rule.rows_of_record(element, &record).ok()?;
                more.extend(
                    rows.iter()
                        .map(|row| Fingerprint::of(values_of(row), self.seed)),
                );
            }
        }
        saved.with(more)
    }

    /// The nodes or relationships that the commits behind a version have touched, unless the rows are read sooner than these.
    fn touched_after(&self, version: Version) -> Option<Vec<ElementId>> {
        let latest = self.replica.latest();
        let mut budget = (self.rows() / ROWS_PER_CHANGE).checked_sub(latest.0 - version.0)?;
        let (versions, mut elements) = (version.next()..latest.next(), Vec::new());
        for commit in CommitScan::new(self.replica.clone(), versions, false, record_of) {
            let (touched, space) = (commit.ok()?.touched, self.rule.space());
            budget = budget.checked_sub(touched.counts()[space as usize] as u64)?;
            elements.extend(touched.iter().filter(|element| place(*element).0 == space));
        }
        elements.sort_unstable();
        elements.dedup();
        Some(elements)
    }
}

impl Replica {
    /// Removes the saved fingerprints of one rule, or of all. Those that cannot be removed make no answer wrong.
    pub(crate) fn remove_fingerprints(&self, rule: Option<IndexId>) {
        if let Some(directory) = self.store.directory().map(|it| it.join(DIRECTORY)) {
            let _ = match rule {
                Some(rule) => fs::remove_file(directory.join(rule.0.to_string())),
                None => fs::remove_dir_all(directory),
            };
        }
    }
}
