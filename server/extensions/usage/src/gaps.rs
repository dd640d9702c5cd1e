//! The times of which the usage record says nothing.

use std::collections::BTreeMap;
use std::ops::Range;

use retrograph_graph::ids::SystemTime;

use crate::{QUIET_MAX, UsageError, UsageRecord};

/// A time in which a member did not run, or whose counts it lost.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Gap {
    /// The member.
    pub member: u64,
    /// The time, in microseconds since 1970.
    pub period: Range<i64>,
    /// Whether the member had stopped in good order, so that no statement is missing.
    pub was_stopped: bool,
}

impl UsageRecord<'_> {
    /// The gaps that overlap a period, by time. A member has none before its first row, or after it has left the cluster.
    ///
    /// # Errors
    /// The record cannot be read.
    pub fn gaps(self, period: &Range<i64>, now: SystemTime) -> Result<Vec<Gap>, UsageError> {
        let (mut covered, mut gaps) = (BTreeMap::new(), Vec::new());
        for run in self.runs(i64::MIN..i64::MAX)? {
            if let Some((until, was_stopped)) =
                covered.insert(run.member, (run.until, run.has_ended))
            {
                gaps.push(Gap {
                    member: run.member,
                    period: until..run.since(),
                    was_stopped,
                });
            }
        }
        let mut members = Vec::from_iter(self.0.members()?.iter().map(|member| member.id.0));
        if members.is_empty() {
            members.push(1);
        }
        for (member, (until, was_stopped)) in covered {
            if members.contains(&member) && (was_stopped || now.0 - until > 2 * QUIET_MAX) {
                gaps.push(Gap {
                    member,
                    period: until..now.0,
                    was_stopped,
                });
            }
        }
        gaps.retain(|gap| gap.period.start.max(period.start) < gap.period.end.min(period.end));
        gaps.sort_by_key(|gap| (gap.period.start, gap.member));
        Ok(gaps)
    }
}
