//! Removes what no restore needs any more, without a lock.
//!
//! Indexes and segments go at once. A chunk that no index names may belong to a backup that is being made, so it is first put on
//! a list in `trash/`. New backups do not use listed chunks. A prune after the grace time deletes those that still no index names.

use std::collections::{HashMap, HashSet};
use std::time::Duration;

use crate::catalog::Catalog;
use crate::chunks::CHUNKS;
use crate::error::{Result, damage_apart};
use crate::index::Backup;
use crate::job::in_parallel;
use crate::name::{self, CLOCK_MARGIN, Time};
use crate::repository::{ALTERED, Repository, to_json};

const TRASH: &str = "trash";
const REMEDY: &str = "delete it, and prune again";

/// What a prune has removed, or would remove.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Pruned {
    /// The ids of the backups.
    pub backups: Vec<String>,
    /// The number of segments of the archive.
    pub segments: usize,
    /// The number of chunks.
    pub chunks: usize,
    /// The number of chunks that wait for the end of their grace time.
    pub waiting: usize,
    /// The legal holds that keep backups which would have gone otherwise, each with its case.
    pub held: Vec<String>,
}

/// A list of chunks that are to be deleted. Its name says when.
struct Trash {
    object: String,
    due: Time,
    chunks: Vec<String>,
}

/// Whether a later backup, which is old enough itself, has all graphs of this one that were not dropped.
fn is_superseded(backup: &Backup, all: &[Backup], cutoff: Time) -> bool {
    let mut later = all
        .iter()
        .filter(|other| backup.begun < other.begun && other.begun <= cutoff);
    later.any(|other| {
        other.is_complete
            || other.timeline == backup.timeline
                && backup
                    .snapshots
                    .iter()
                    .all(|own| other.snapshot(own.group).is_some())
    })
}

impl Repository {
    /// Removes what is not needed to restore any moment of the last `keep`. The last backup of each graph always stays,
    /// and so does all that is needed to restore any moment since the beginning of a legal hold.
    ///
    /// # Errors
    /// The store fails, or an index or a list of files is damaged, so that it is not known which chunks are needed.
    pub fn prune(&self, keep: Duration, grace: Duration, is_dry_run: bool) -> Result<Pruned> {
        let (now, all) = (name::now(), Catalog::read(self)?.undamaged()?);
        let (wanted, mut holds) = (now - name::micros(keep), self.holds()?);
        holds.retain(|hold| {
            all.iter().any(|backup| {
                is_superseded(backup, &all, wanted) && !is_superseded(backup, &all, hold.from)
            })
        });
        let cutoff = holds.iter().map(|hold| hold.from).fold(wanted, Time::min);
        let (old, kept): (Vec<_>, Vec<_>) = all
            .iter()
            .partition(|backup| is_superseded(backup, &all, cutoff));
        let needed = self.needed_by(&kept)?;
        let first = kept
            .iter()
            .flat_map(|backup| &backup.snapshots)
            .map(|snapshot| snapshot.through - CLOCK_MARGIN)
            .min();
        let mut segments = self.segments_from(0)?;
        let mut margin =
            segments.split_off(segments.partition_point(|it| name::time_of(it) < first));
        margin.truncate(
            margin.partition_point(|it| name::time_of(it) < first.map(|time| time + CLOCK_MARGIN)),
        );
        segments.extend(self.covered_among(margin, &kept)?);

        let mut lists = self.trash()?;
        let listed: HashSet<_> = lists.iter().flat_map(|list| &list.chunks).collect();
        let present = self
            .objects
            .list(CHUNKS)?
            .into_iter()
            .map(|object| object.name);
        let chunks: Vec<_> = present
            .filter(|chunk| {
                name::time_of(chunk).is_some() && !needed.contains(chunk) && !listed.contains(chunk)
            })
            .collect();
        let due = now.saturating_add(name::micros(grace));
        let new = Trash {
            object: format!("{TRASH}/{}", name::unique(due)),
            due,
            chunks,
        };
        if !is_dry_run {
            self.objects
                .delete(&Vec::from_iter(old.iter().map(|backup| backup.object())))?;
            self.objects.delete(&segments)?;
            if !new.chunks.is_empty() {
                self.objects
                    .create(&new.object, self.seal(&new.object, &to_json(&new.chunks))?)?;
            }
        }
        lists.push(new);
        let (ripe, waiting): (Vec<_>, Vec<_>) = lists.into_iter().partition(|list| list.due <= now);
        let mut doomed: Vec<_> = ripe
            .iter()
            .flat_map(|list| &list.chunks)
            .filter(|chunk| !needed.contains(*chunk))
            .cloned()
            .collect();
        if !is_dry_run {
            // A backup that has ended meanwhile has not seen the new list.
            let latest = Catalog::read(self)?.undamaged()?;
            let known: HashSet<_> = all.iter().map(|backup| &backup.id).collect();
            let needed = self.needed_by(&Vec::from_iter(
                latest.iter().filter(|backup| !known.contains(&backup.id)),
            ))?;
            doomed.retain(|chunk| !needed.contains(chunk));
            self.objects.delete(&doomed)?;
            self.objects
                .delete(&Vec::from_iter(ripe.into_iter().map(|list| list.object)))?;
        }
        Ok(Pruned {
            backups: old.into_iter().map(|backup| backup.id.clone()).collect(),
            segments: segments.len(),
            chunks: doomed.len(),
            held: holds
                .iter()
                .map(|hold| format!("{} (case {})", hold.id, hold.case))
                .collect(),
            waiting: waiting.iter().map(|list| list.chunks.len()).sum(),
        })
    }

    /// The first of some segments that have nothing after the backups which stay. Only a wrong clock could hide such entries
    /// in a segment from just before those backups, and an erasure has to wait for every segment.
    fn covered_among(&self, mut segments: Vec<String>, kept: &[&Backup]) -> Result<Vec<String>> {
        let mut oldest = HashMap::new();
        for snapshot in kept.iter().rev().flat_map(|backup| &backup.snapshots) {
            oldest.insert(&snapshot.line, snapshot.index);
        }
        let is_covered = in_parallel(&segments, |name| {
            let segment = damage_apart(self.read_segment(name))?;
            Ok(segment.is_ok_and(|segment| {
                let mut records = segment.records.iter().filter(|it| !it.entries.is_empty());
                records.all(|record| {
                    oldest
                        .get(&record.line)
                        .is_none_or(|index| record.last <= *index)
                })
            }))
        })?;
        segments.truncate(
            is_covered
                .into_iter()
                .take_while(|is_covered| *is_covered)
                .count(),
        );
        Ok(segments)
    }

    pub(crate) fn needed_by(&self, backups: &[&Backup]) -> Result<HashSet<String>> {
        let mut needed = HashSet::new();
        for backup in backups {
            let chunks = in_parallel(&backup.snapshots, |snapshot| self.chunks_of(snapshot))?;
            needed.extend(chunks.into_iter().flatten().map(|chunk| chunk.object));
        }
        Ok(needed)
    }

    fn trash(&self) -> Result<Vec<Trash>> {
        let mut lists = Vec::new();
        for listed in self.objects.list(TRASH)? {
            // Another prune may have deleted it meanwhile.
            let Some((due, found)) =
                name::time_of(&listed.name).zip(self.objects.get(&listed.name, None)?)
            else {
                continue;
            };
            let chunks = self
                .key
                .open(&listed.name, found.bytes)
                .and_then(|bytes| serde_json::from_slice(&bytes).ok());
            let chunks = chunks.ok_or_else(|| self.damaged(&listed.name, ALTERED, REMEDY))?;
            lists.push(Trash {
                object: listed.name,
                due,
                chunks,
            });
        }
        Ok(lists)
    }

    /// The chunks that are to be deleted, each with the earliest time at which it may be.
    pub(crate) fn condemned(&self) -> Result<HashMap<String, Time>> {
        let lists = self.trash()?.into_iter().rev();
        Ok(lists
            .flat_map(|list| list.chunks.into_iter().map(move |chunk| (chunk, list.due)))
            .collect())
    }
}
