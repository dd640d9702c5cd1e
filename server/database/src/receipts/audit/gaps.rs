//! The periods of an audit trail that were not fully recorded.

use std::collections::HashMap;
use std::sync::Arc;

use retrograph_engine::QueryError;

use super::graphs::AuditedGraph;
use super::{AuditEntry, Gap, Period};
use crate::database::Database;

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

    /// Notes a gap, as far as it lies in the period. One that continues the last one is joined to it.
    pub fn add(&mut self, graph: &Arc<str>, period: Period, reason: &str) {
        let Some(Period { from, to }) = period.overlap(self.period) else {
            return;
        };
        match self.found.last_mut() {
            Some(last) if last.to == from && last.graph == *graph && last.reason == reason => {
                last.to = to
            }
            _ => self.found.push(Gap {
                from,
                to,
                graph: Arc::clone(graph),
                reason: reason.to_owned(),
            }),
        }
    }

    /// Notes what `system` knows: when a graph did not keep all receipts, when a member ended abruptly, and what a restore has lost.
    pub fn add_known(
        &mut self,
        database: &Database,
        graph: &AuditedGraph,
    ) -> Result<(), QueryError> {
        for keeping in &graph.keeping {
            let reason = match keeping.share {
                Some(share) if share >= 1.0 => continue,
                Some(share) if share > 0.0 => format!(
                    "receipts were kept for {} % of the answers",
                    (share * 1e8).round() / 1e6
                ),
                Some(_) => "receipts were kept only for some roles".to_owned(),
                None => "receipts were kept only on request".to_owned(),
            };
            self.add(&graph.name, keeping.period, &reason);
        }
        for interruption in database
            .interruptions()
            .map_err(|error| error.of_query(None))?
        {
            let interrupted = Period {
                from: interruption.since,
                to: interruption.noticed,
            };
            let waiting = graph
                .keeping
                .iter()
                .filter(|keeping| keeping.share.is_some() && !keeping.is_required);
            for period in waiting.filter_map(|keeping| keeping.period.overlap(interrupted)) {
                self.add(
                    &graph.name,
                    period,
                    "a server ended abruptly, and the receipts of its last answers may be missing",
                );
            }
        }
        for restore in database
            .records()?
            .run("MATCH (r:Restore) RETURN r {.through, .time}", [])?
        {
            let lost = restore
                .optional_int("through")
                .zip(restore.optional_int("time"));
            if let Some(period) =
                lost.and_then(|(from, to)| graph.life().overlap(Period { from, to }))
            {
                self.add(
                    &graph.name,
                    period,
                    "the database was restored, and may lack the receipts of this period",
                );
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
