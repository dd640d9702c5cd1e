//! Applies archived entries to one graph, up to its target.

use std::sync::Arc;

use retrograph_engine::AsOf;
use retrograph_graph::entry::Entry;
use retrograph_graph::ids::SystemTime;
use retrograph_graph::{CommitHeader, Graph};

use super::RestoredGraph;
use super::plan::Target;
use crate::error::{BackupError, Result};
use crate::index::Snapshot;
use crate::name::{self, Time};
use crate::segment::Record;

/// How far beyond its target a replay reads on. A commit that was under way at that instant is in a later segment, and so are
/// the receipts of the last answers.
const SETTLING: Time = 2_000_000;

/// A graph that is being brought from its backup to a target.
pub(super) struct Replay<'a> {
    pub snapshot: &'a Snapshot,
    pub name: String,
    pub graph: Arc<Graph>,
    target: Target,
    /// The last entry of the log that it has.
    index: u64,
    through: Time,
    /// Whether no more entries are applied.
    pub is_over: bool,
    /// Whether the archive has a commit behind the target.
    pub has_later: bool,
    /// Why entries may be missing.
    doubt: Option<String>,
}

impl<'a> Replay<'a> {
    pub(super) fn new(
        snapshot: &'a Snapshot,
        name: &str,
        graph: Arc<Graph>,
        target: Target,
    ) -> Self {
        let is_over = matches!(target, Target::Backup) || !target.admits(snapshot);
        let (index, through) = (snapshot.index, snapshot.through.max(snapshot.time));
        let mut replay = Self {
            snapshot,
            name: name.to_owned(),
            graph,
            target,
            index,
            through,
            is_over,
            has_later: false,
            doubt: None,
        };
        replay.is_over |= replay.has_settled();
        replay
    }

    fn has_settled(&self) -> bool {
        matches!(self.target, Target::Moment(AsOf::Time(time)) if self.through >= time.0.saturating_add(SETTLING))
    }

    /// Notes a segment that cannot be read. It does no harm if a later one goes on without a hole.
    pub(super) fn miss(&mut self, segment: &str, error: &BackupError) {
        if !self.is_over && name::time_of(segment) > Some(self.snapshot.through - SETTLING) {
            self.doubt.get_or_insert_with(|| match error {
                BackupError::Damaged { url, fault, .. } => format!("{url} {fault}"),
                error => error.to_string(),
            });
        }
    }

    /// Applies a record of the segment at a URL. `hole` says why there would be a hole before it.
    pub(super) fn apply(
        &mut self,
        record: &Record,
        entries: &[(u64, &[u8])],
        url: &str,
        hole: impl FnOnce() -> String,
    ) -> Result<()> {
        if self.is_over || record.last < self.index {
            return Ok(());
        }
        if record.after > self.index {
            self.doubt
                .get_or_insert_with(|| match record.since > self.index {
                    true => "the server had purged its log before it could archive it".to_owned(),
                    false => hole(),
                });
            self.is_over = true;
            return Ok(());
        }
        self.doubt = None;
        for &(index, payload) in entries.iter().filter(|(index, _)| *index > self.index) {
            if self.is_past_target(index, payload, record) {
                self.is_over = true;
                self.has_later =
                    Entry::decode(index, payload).is_ok_and(|(_, it)| it.header().is_some());
                self.through = match self.target {
                    Target::Moment(AsOf::Time(time)) => time.0,
                    Target::Until(time) => self.through.max(time),
                    _ => self.graph.applied().time.0,
                };
                return Ok(());
            }
            self.graph
                .apply(index, payload)
                .map_err(|source| BackupError::Graph {
                    graph: self.name.clone(),
                    source: source.into(),
                })?;
        }
        if let Some(head) = record
            .head
            .as_ref()
            .filter(|head| !entries.is_empty() && !head.is_of(&self.graph))
        {
            return Err(BackupError::HeadDiffers {
                graph: self.name.clone(),
                leaves: head.leaves,
                place: url.to_owned(),
            });
        }
        self.index = record.last;
        self.through = self
            .through
            .max(record.through)
            .max(self.graph.applied().time.0);
        self.is_over = self.has_settled();
        Ok(())
    }

    fn is_past_target(&self, index: u64, payload: &[u8], record: &Record) -> bool {
        // An entry that cannot be read is refused when it is applied.
        let moment = match self.target {
            Target::Moment(moment) => Some(moment),
            Target::Until(time) => Some(AsOf::Time(SystemTime(time))),
            Target::Backup | Target::Latest => None,
        };
        let (Some(moment), Ok((_, entry))) = (moment, Entry::decode(index, payload)) else {
            return false;
        };
        match (entry, moment) {
            (entry, _) if let Some(header) = entry.header() => CommitHeader::decode(header)
                .is_ok_and(|header| match moment {
                    AsOf::Time(time) => header.time > time,
                    AsOf::Version(version) => header.version > version,
                }),
            (Entry::Mark(mark), AsOf::Time(time)) => mark > time,
            // A horizon has no time. One that may be after the target would take away history that the user wants back.
            (Entry::Horizon(_), AsOf::Time(time)) => {
                record.through > time.0 && self.through >= time.0
            }
            (Entry::Horizon(_), AsOf::Version(version)) => self.graph.latest() >= version,
            _ => false,
        }
    }

    /// What the graph has now.
    pub(super) fn state(&self) -> RestoredGraph {
        let through = match self.target {
            Target::Moment(AsOf::Time(time)) => self.through.min(time.0),
            Target::Until(time) => self.through.min(time).max(self.graph.applied().time.0),
            _ => self.through,
        };
        RestoredGraph {
            name: self.name.clone(),
            version: self.graph.latest(),
            through: SystemTime(through),
        }
    }

    /// Checks that the graph has every commit up to its target.
    pub(super) fn check_reached(&self) -> Result<()> {
        let is_reached = match self.target {
            Target::Backup | Target::Latest => self.doubt.is_none(),
            Target::Until(time) => self.doubt.is_none() || self.through >= time,
            Target::Moment(AsOf::Time(time)) => self.through >= time.0,
            Target::Moment(AsOf::Version(version)) => self.graph.latest() >= version,
        };
        let (graph, time) = (self.name.clone(), name::shown(self.through));
        match &self.doubt {
            _ if is_reached => Ok(()),
            Some(cause) => Err(BackupError::BrokenArchive {
                graph,
                time,
                cause: cause.clone(),
            }),
            None => Err(BackupError::TooLate {
                graph,
                version: self.graph.latest().0,
                time,
            }),
        }
    }
}
