//! The rows of a log store in memory.

use std::collections::{BTreeMap, HashMap};
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

use parking_lot::Mutex;

use super::{Rows, WriteError};
use crate::error::LogError;
use crate::members::Members;
use crate::pending::{Change, Log, Request};
use crate::record::{ImageMark, OWN_ROWS};
use crate::stamps::Stamped;
use crate::types::{GroupId, LogEntry, LogIndex, LogPosition, Vote};

/// A disk in memory for a log store: what is on it outlives the store, and power can be cut.
///
/// Its copies are the same disk.
#[derive(Clone, Default)]
pub struct MemoryDisk(Arc<Mutex<Disk>>);

#[derive(Default)]
struct Disk {
    /// What a reader finds.
    written: Groups,
    /// What survives a cut of power for sure.
    synced: Groups,
    /// The rounds written since the last sync.
    unsynced: Vec<Round>,
    fails: bool,
    lies: bool,
}

type Round = Vec<(GroupId, Change)>;

#[derive(Clone, Default)]
struct Groups(HashMap<GroupId, Stored>);

/// The rows of a group.
#[derive(Clone, Default)]
struct Stored {
    purged: LogPosition,
    entries: BTreeMap<LogIndex, LogEntry>,
    vote: Option<Vote>,
    committed: Option<LogIndex>,
    members: Option<(LogPosition, Members)>,
    image: Option<ImageMark>,
    stamped: Stamped,
}

impl Groups {
    fn apply(&mut self, round: &Round) {
        for (group, change) in round {
            let stored = self.0.entry(*group).or_default();
            match change {
                Change::Append(entries) => {
                    let entries = entries.iter().map(|entry| (entry.index, entry.clone()));
                    stored.entries.extend(entries);
                }
                Change::TruncateAfter(last) => {
                    drop(stored.entries.split_off(&last.index.next()));
                }
                Change::Purge { to, .. } => {
                    stored.entries = stored.entries.split_off(&to.index.next());
                    stored.purged = *to;
                }
                Change::Vote(vote) => stored.vote = Some(*vote),
                Change::Committed(index) => stored.committed = Some(*index),
                Change::Members(since, members) => {
                    stored.members = Some((*since, members.clone()));
                }
                Change::Image(image) => stored.image = Some(*image),
                Change::Stamps(stamped) => stored.stamped = stamped.clone(),
                Change::Forget => {
                    *stored = Stored {
                        vote: stored.vote,
                        members: Some(Default::default()),
                        ..Stored::default()
                    };
                }
            }
        }
    }
}

impl MemoryDisk {
    /// An empty disk.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Another disk with what is left of this one if power is cut now: everything synced, and of the rounds
    /// written since the first so many.
    #[must_use]
    pub fn cut_power(&self, rounds_kept: usize) -> Self {
        let disk = self.0.lock();
        let mut synced = disk.synced.clone();
        for round in disk.unsynced.iter().take(rounds_kept) {
            synced.apply(round);
        }
        Self(Arc::new(Mutex::new(Disk {
            written: synced.clone(),
            synced,
            ..Disk::default()
        })))
    }

    /// Has syncs be answered and not done from now on, as some disks do, or done again.
    pub fn set_lying(&self, lies: bool) {
        self.0.lock().lies = lies;
    }

    /// Makes writes fail from now on, as a full or broken disk does, or work again.
    pub fn set_failing(&self, fails: bool) {
        self.0.lock().fails = fails;
    }
}

impl Rows for MemoryDisk {
    fn path(&self) -> &Path {
        Path::new("memory")
    }

    fn load(&self, group: GroupId) -> Result<Log, LogError> {
        let stored = self.0.lock().written.0.get(&group).cloned();
        let stored = stored.unwrap_or_default();
        let last = stored.entries.values().next_back();
        let last = last.map_or(stored.purged, LogEntry::position);
        let mut log = Log::new(stored.purged, last, stored.vote, stored.committed, None);
        log.members = stored.members;
        log.image = stored.image;
        Ok(log)
    }

    fn load_stamps(&self) -> Result<Stamped, LogError> {
        let disk = self.0.lock();
        let own = disk.written.0.get(&OWN_ROWS);
        Ok(own.map(|own| own.stamped.clone()).unwrap_or_default())
    }

    fn entries(
        &self,
        group: GroupId,
        range: Range<LogIndex>,
        bytes_max: usize,
        take: &mut dyn FnMut(LogEntry),
    ) -> Result<(), LogError> {
        let disk = self.0.lock();
        let stored = disk.written.0.get(&group);
        let (mut next, mut bytes) = (range.start, 0);
        while next < range.end && (next == range.start || bytes < bytes_max) {
            let entry = stored.and_then(|stored| stored.entries.get(&next));
            let Some(entry) = entry.cloned() else {
                let path = self.path().to_owned();
                let index = next;
                return Err(LogError::MissingEntry { group, index, path });
            };
            bytes += entry.payload.len();
            next = next.next();
            take(entry);
        }
        Ok(())
    }

    fn scrub(&self) -> Result<bool, WriteError> {
        Ok(true)
    }

    fn bytes(&self, group: GroupId, range: Range<LogIndex>) -> u64 {
        let disk = self.0.lock();
        let stored = disk.written.0.get(&group);
        let entries = stored.into_iter().flat_map(|stored| &stored.entries);
        let entries = entries.filter(|(index, _)| range.contains(index));
        entries.map(|(_, entry)| entry.payload.len() as u64).sum()
    }

    fn write(&self, round: &[Request]) -> Result<(), WriteError> {
        let mut disk = self.0.lock();
        if disk.fails {
            return Err(Arc::new(std::io::Error::other("the disk fails")));
        }
        let is_synced = round.iter().any(|request| request.change.needs_sync());
        let round: Round = round
            .iter()
            .map(|request| (request.group, request.change.clone()))
            .collect();
        disk.written.apply(&round);
        disk.unsynced.push(round);
        if is_synced && !disk.lies {
            for round in std::mem::take(&mut disk.unsynced) {
                disk.synced.apply(&round);
            }
        }
        Ok(())
    }
}
