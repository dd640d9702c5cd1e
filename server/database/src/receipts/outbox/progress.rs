//! How far each member of a cluster has got with its receipts. A member that is down cannot tell of its
//! [interruption](super::interruptions), and one that is removed never will, so its last record stands in for that.
//!
//! ```text
//! id = f6 ‖ member(7) ‖ instant(8)      {"since": …, "hasStopped": …}
//! ```

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;

use retrograph_engine::QueryError;
use retrograph_graph::GraphError;
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_raft::MemberId;
use serde::{Deserialize, Serialize};

use super::interruptions::MARGIN;
use crate::database::Database;
use crate::receipts::audit::Period;
use crate::receipts::records::{PROGRESS, id_of};

/// How often a member that gives no answers makes a record, in microseconds.
const IDLE_PERIOD: i64 = 3_600_000_000;

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Progress {
    /// All of the member's answers before this instant are in their ledgers.
    since: i64,
    /// Whether no other answer follows before the member's next record.
    has_stopped: bool,
}

fn prefix(member: u64) -> Vec<u8> {
    [&[PROGRESS], &member.to_be_bytes()[1..]].concat()
}

impl Database {
    /// The id and the content of this member's next record, if one is due.
    pub(in crate::receipts) fn due_progress(
        &self,
        is_stopping: bool,
    ) -> Option<([u8; 16], String)> {
        if !(self.is_member() && self.states_answers(None)) {
            return None;
        }
        if is_stopping {
            self.finish_stating();
        }
        let (receipts, now) = (&self.receipts, MachineClock.now().0);
        let last = receipts.progress_recorded.load(Ordering::Relaxed);
        if !is_stopping && receipts.numbers.last_time() < last && now - last < IDLE_PERIOD {
            return None;
        }
        let unsent_since = receipts.outbox.unsent_since();
        let progress = Progress {
            since: unsent_since.unwrap_or(now),
            has_stopped: is_stopping && unsent_since.is_none(),
        };
        receipts
            .progress_recorded
            .store(progress.since, Ordering::Relaxed);
        let id = id_of(
            &[&prefix(self.member_id().0)[..], &now.to_be_bytes()].concat(),
            0,
        );
        Some((id, serde_json::json!(progress).to_string()))
    }

    /// The members that do not answer or were removed, and did not stop in order, each with the period since its last record.
    pub(in crate::receipts) fn silent_members(&self) -> Result<Vec<(u64, Period)>, QueryError> {
        let mut ends = BTreeMap::new();
        for version in self.record_history(
            "MATCH (m:Member) RETURN {id: m.id, to: system_to(m)} ORDER BY system_from(m)",
        )? {
            ends.insert(version.count("id"), Period::of_version(&version)?.to);
        }
        let (system, others, mut silent) = (self.system.graph(), self.leads.others(), Vec::new());
        ends.retain(|member, end| *end < i64::MAX || others.absent.contains(&MemberId(*member)));
        for (member, to) in ends {
            let last = system.last_statement([0, 0xff].map(|rest| id_of(&prefix(member), rest)))?;
            let Some(record) = last.map(|id| system.statement(&id)).transpose()?.flatten() else {
                continue;
            };
            let progress = serde_json::from_slice::<Progress>(&record.public);
            let progress = progress.map_err(|error| {
                GraphError::corrupt("the record of a member's progress", error.to_string())
            })?;
            silent.extend((!progress.has_stopped).then_some((
                member,
                Period {
                    from: progress.since - MARGIN,
                    to,
                },
            )));
        }
        Ok(silent)
    }
}
