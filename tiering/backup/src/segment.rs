//! The segments of the archive. A member writes one object for all graphs that it leads, however many they are.
//!
//! ```text
//! segment := length(4) header(JSON) payload…
//! ```
//!
//! A segment that continues another one has a later name, whatever the clocks say.

use std::collections::{HashMap, HashSet};

use serde::{Deserialize, Serialize};

use crate::error::Result;
use crate::index::Head;
use crate::name::{self, Time};
use crate::repository::{ALTERED, Repository, to_json};

pub(crate) const SEGMENTS: &str = "log";
/// How the name of a segment ends after which a graph is archived no more, at least by this member.
const END: &str = "-end";
/// How many segments are searched for the last record of a line. Each member writes one at least every ten seconds.
const SEARCHED_MAX: usize = 64;

pub(crate) const REMEDY: &str =
    "put it back from a copy, or make a new backup, which does not need it";

/// What a segment has of one graph.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Record {
    pub line: String,
    /// The archive has every entry after this index.
    pub since: u64,
    /// It has the entries after the index `after` and up to `last`.
    pub after: u64,
    pub last: u64,
    /// The instant up to which the archive has every commit with this record.
    pub through: Time,
    /// The tree head after the entry `last`, unless the graph was further than the segment had room for.
    pub head: Option<Head>,
    /// The index and the size of each entry.
    pub entries: Vec<(u64, usize)>,
}

impl Record {
    /// Whether it only says that a member has stopped leading. It may be written long after the next leader has gone on.
    pub(crate) const fn is_bare(&self) -> bool {
        self.head.is_none() && self.entries.is_empty()
    }
}

/// A segment.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Segment {
    /// The segment that its writer wrote or found before, so that a missing one can be named.
    pub previous: Option<String>,
    pub records: Vec<Record>,
    /// The entries of all records, one after the other.
    #[serde(skip)]
    pub payloads: Vec<u8>,
}

impl Segment {
    /// The name for a segment of a time.
    pub(crate) fn name(time: Time, is_end: bool) -> String {
        format!(
            "{SEGMENTS}/{}/{}{}",
            name::hour(time),
            name::unique(time),
            if is_end { END } else { "" }
        )
    }

    pub(crate) fn is_end(name: &str) -> bool {
        name.ends_with(END)
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let header = to_json(self);
        [
            &(header.len() as u32).to_be_bytes()[..],
            &header,
            &self.payloads,
        ]
        .concat()
    }

    pub(crate) fn decode(bytes: &[u8]) -> Option<Self> {
        let (length, rest) = bytes.split_first_chunk()?;
        let (header, payloads) = rest.split_at_checked(u32::from_be_bytes(*length) as usize)?;
        let segment: Self = serde_json::from_slice(header).ok()?;
        let mut sizes = segment.records.iter().flat_map(|record| &record.entries);
        let total = sizes.try_fold(0_usize, |total, (_, size)| total.checked_add(*size))?;
        (total == payloads.len()).then(|| Self {
            payloads: payloads.to_vec(),
            ..segment
        })
    }

    /// Each record with its entries.
    pub(crate) fn parts(&self) -> impl Iterator<Item = (&Record, Vec<(u64, &[u8])>)> {
        let mut rest = &self.payloads[..];
        self.records.iter().map(move |record| {
            let entries = record
                .entries
                .iter()
                .map(|&(index, size)| (index, rest.split_off(..size).unwrap_or_default()));
            (record, entries.collect())
        })
    }
}

impl Repository {
    pub(crate) fn read_segment(&self, name: &str) -> Result<Segment> {
        Segment::decode(&self.get(name, None, REMEDY)?)
            .ok_or_else(|| self.damaged(name, ALTERED, REMEDY))
    }

    fn segments_in(&self, folder: &str) -> Result<Vec<String>> {
        let names = self
            .objects
            .list(folder)?
            .into_iter()
            .map(|object| object.name);
        Ok(names.filter(|name| name::time_of(name).is_some()).collect())
    }

    /// The names of the segments from a time on, in order.
    pub(crate) fn segments_from(&self, time: Time) -> Result<Vec<String>> {
        let (first, mut names) = (format!("{SEGMENTS}/{}", name::hour(time)), Vec::new());
        for folder in self
            .objects
            .folders(SEGMENTS)?
            .iter()
            .filter(|folder| **folder >= first)
        {
            names.extend(self.segments_in(folder)?);
        }
        names.retain(|name| name::time_of(name) >= Some(time));
        Ok(names)
    }

    /// The names of the last segments, in order.
    pub(crate) fn last_segments(&self) -> Result<Vec<String>> {
        let (mut folders, mut names) = (self.objects.folders(SEGMENTS)?, Vec::new());
        while let Some(folder) = folders.pop().filter(|_| names.len() < SEARCHED_MAX) {
            names.splice(..0, self.segments_in(&folder)?);
        }
        names.drain(..names.len().saturating_sub(SEARCHED_MAX));
        Ok(names)
    }

    /// The last record of each of some lines, among some segments. Damaged segments are passed over.
    pub(crate) fn last_records(
        &self,
        segments: &[String],
        lines: &[&str],
    ) -> Result<HashMap<String, Record>> {
        let mut missing: HashSet<_> = lines.iter().copied().collect();
        let mut found = HashMap::<String, Record>::new();
        for name in segments.iter().rev() {
            if missing.is_empty() {
                break;
            }
            let segment = match self.read_segment(name) {
                Err(error) if error.is_damage() => continue,
                segment => segment?,
            };
            for record in segment.records {
                if !missing.contains(&*record.line) {
                    continue;
                }
                if !record.is_bare() {
                    missing.remove(&*record.line);
                }
                if found
                    .get(&record.line)
                    .is_none_or(|later| later.last <= record.last)
                {
                    found.insert(record.line.clone(), record);
                }
            }
        }
        Ok(found)
    }
}

#[cfg(test)]
mod tests {
    use retrograph_objects::Credentials;

    use super::*;
    use crate::RepositoryKey;

    #[test]
    fn the_last_record_of_a_line_is_found_behind_the_segments_of_others_and_a_late_farewell() {
        let folder = tempfile::tempdir().unwrap();
        let key = RepositoryKey::generate(&folder.path().join("key")).unwrap();
        let url = format!("file://{}/repository", folder.path().display());
        let repository =
            Repository::open_to_write(&url, &Credentials::default(), "database", |_| Ok(key))
                .unwrap();
        let begun = name::now();
        let lines = [("quiet", 9, true)]
            .into_iter()
            .chain([("busy", 1, true); 2 * SEARCHED_MAX])
            .chain([("quiet", 4, false)]);
        for (time, (line, last, has_head)) in (begun..).zip(lines) {
            let head = has_head.then(|| Head::new(0, retrograph_ledger::Hash([0; 32])));
            let record = Record {
                line: line.to_owned(),
                since: 0,
                after: last,
                last,
                through: time,
                head,
                entries: Vec::new(),
            };
            let (name, segment) = (
                Segment::name(time, !has_head),
                Segment {
                    records: vec![record],
                    ..Segment::default()
                },
            );
            repository
                .objects
                .create(&name, repository.seal(&name, &segment.encode()).unwrap())
                .unwrap();
        }
        let found = repository
            .last_records(&repository.segments_from(begun).unwrap(), &["quiet"])
            .unwrap();
        assert_eq!(found["quiet"].last, 9);
    }
}
