//! The periods of an audit trail that were not fully recorded.

use std::collections::HashMap;
use std::sync::Arc;

use retrograph_engine::QueryError;

use super::graphs::{AuditedGraph, Keeping};
use super::{AuditEntry, Gap, Period};
use crate::backup::marker::BackupNote;
use crate::database::Database;

/// The periods whose receipts may have been waiting on a member when it ended.
fn lost_by_members(database: &Database) -> Result<Vec<(Period, String)>, QueryError> {
    const MISSING: &str = "and the receipts of its last answers may be missing";
    let interruptions = database
        .interruptions()
        .map_err(|error| error.of_query(None))?
        .into_iter();
    let ended = interruptions.map(|it| {
        (
            Period {
                from: it.since,
                to: it.noticed,
            },
            format!("a server ended abruptly or without a majority, {MISSING}"),
        )
    });
    let silent = database.silent_members()?.into_iter();
    Ok(ended
        .chain(silent.map(|(member, period)| {
            (
                period,
                format!("member {member} has stopped answering, {MISSING}"),
            )
        }))
        .collect())
}

/// The periods that the graph of a group lacks because the database was restored, or is a backup.
fn lost_by_copies(database: &Database, group: u64) -> Result<Vec<(Period, String)>, QueryError> {
    let mut lost = Vec::new();
    for restore in database
        .records()?
        .run("MATCH (r:Restore) RETURN r {.through, .time}", [])?
    {
        let period = restore
            .optional_int("through")
            .zip(restore.optional_int("time"));
        lost.extend(period.map(|(from, to)| {
            (
                Period { from, to },
                "the database was restored, and may lack the receipts of this period".to_owned(),
            )
        }));
    }
    if database.is_unserved_backup() {
        let note = BackupNote::read(database.path()).map_err(crate::failed)?;
        let from = note
            .and_then(|note| Some(note.groups.get(&group)?.through))
            .unwrap_or(0);
        lost.push((
            Period { from, to: i64::MAX },
            "this is a backup, which has no later receipts".to_owned(),
        ));
    }
    Ok(lost)
}

/// Collects the gaps within the period of an audit.
pub(super) struct Gaps {
    period: Period,
    found: Vec<Gap>,
    /// The last number of each run in the graph that is being read, and the time of that answer.
    runs: HashMap<String, (u64, i64)>,
}

impl Gaps {
    pub fn new(period: Period) -> Self {
        Self {
            period,
            found: Vec::new(),
            runs: HashMap::new(),
        }
    }

    /// Notes a gap, as far as it lies in the period. One that continues another is joined to it.
    pub fn add(&mut self, graph: &Arc<str>, period: Period, reason: &str) {
        let Some(Period { from, to }) = period.overlap(self.period) else {
            return;
        };
        // A graph has few kinds of gaps at one time, so the one before it is among the last.
        let mut latest = self.found.iter_mut().rev().take(8);
        match latest.find(|gap| gap.to == from && gap.graph == *graph && gap.reason == reason) {
            Some(before) => before.to = to,
            None => self.found.push(Gap {
                from,
                to,
                graph: Arc::clone(graph),
                reason: reason.to_owned(),
            }),
        }
    }

    /// Notes what `system` knows of a graph, or of some periods of its life: when it did not keep all receipts, when a member may have
    /// lost some, and what a backup or a restore lacks.
    pub fn add_known(
        &mut self,
        database: &Database,
        graph: &AuditedGraph,
        only: Option<&[Period]>,
    ) -> Result<(), QueryError> {
        let (lost_by_members, lost_by_copies) = (
            lost_by_members(database)?,
            lost_by_copies(database, graph.group)?,
        );
        let is_wanted = |keeping: &&Keeping| {
            only.is_none_or(|periods| {
                periods
                    .iter()
                    .any(|it| it.overlap(keeping.period).is_some())
            })
        };
        for keeping in graph.keeping.iter().filter(is_wanted) {
            let reason = match keeping.share {
                Some(share) if share >= 1.0 => None,
                Some(share) if share > 0.0 => Some(format!(
                    "receipts were kept for {} % of the answers",
                    (share * 1e8).round() / 1e6
                )),
                Some(_) => Some("receipts were kept only for some roles".to_owned()),
                None => Some("receipts were kept only on request".to_owned()),
            };
            let unkept = reason.map(|reason| (keeping.period, reason));
            let waited = lost_by_members
                .iter()
                .filter(|_| keeping.share.is_some() && !keeping.is_required);
            for (period, reason) in unkept.iter().chain(waited).chain(&lost_by_copies) {
                if let Some(period) = period.overlap(keeping.period) {
                    self.add(&graph.name, period, reason);
                }
            }
        }
        Ok(())
    }

    /// Notes the numbers that are missing before an entry.
    pub fn see(&mut self, graph: &Arc<str>, entry: &AuditEntry) {
        let Some((run, number)) = &entry.place else {
            return;
        };
        if let Some((last, time)) = self.runs.insert(run.clone(), (*number, entry.answered_at))
            && *number > last + 1
        {
            let reason = format!("the numbers of {} receipts are missing", number - last - 1);
            self.add(
                graph,
                Period {
                    from: time,
                    to: entry.answered_at,
                },
                &reason,
            );
        }
    }

    /// Forgets the numbers, because each graph has its own.
    pub fn end_graph(&mut self) {
        self.runs.clear();
    }

    /// All that were noted, in the order of time.
    pub fn take(&mut self) -> Vec<Gap> {
        self.found.sort();
        std::mem::take(&mut self.found)
    }
}
