//! How the clocks of the members differ, and what follows from it.

use std::sync::atomic::Ordering;
use std::time::Duration;

use retrograph_graph::clock::Clock;
use retrograph_raft::MemberId;
use retrograph_server::MemberClock;
use tracing::warn;

use crate::Cluster;

/// A slower answer says little of the clock of who gave it.
const ANSWER_TIME_MAX: Duration = Duration::from_millis(50);

impl Cluster {
    /// When [the clock](retrograph_server::MemberClock) of this member was made by that of another one, which has just
    /// shown a time when it was asked for so long. Without a quick answer that is what it was `before`.
    pub(crate) fn start_by(
        &self,
        member: MemberId,
        shown: i64,
        taken: Duration,
        before: Option<i64>,
    ) -> Option<i64> {
        if taken > ANSWER_TIME_MAX {
            return before;
        }
        // It looked at its clock at some time meanwhile.
        let half = i64::try_from(taken.as_micros() / 2).ok()?;
        let start = self.database.member_clock()?.start_by(shown + half);
        let is_off = |start| {
            let offset = self.clock_offset(start);
            offset.filter(|offset| offset.abs() > MemberClock::OFFSET_MAX)
        };
        if let Some(offset) = is_off(start)
            && before.and_then(is_off).is_none()
        {
            let milliseconds = offset / 1_000;
            warn!(%member, milliseconds, "its clock differs; have both follow the same time servers");
        }
        Some(start)
    }

    /// By how much a clock is ahead of that of this machine, in microseconds.
    pub(crate) fn clock_offset(&self, start: i64) -> Option<i64> {
        let clock = self.database.member_clock()?;
        Some(start - clock.start_by_machine())
    }

    /// Has the clock of this member go as most do. If the machine's differs from them and this member leads, another
    /// one is to: times are those of the leader.
    pub(crate) fn compare_clocks(&self) {
        let Some(clock) = self.database.member_clock() else {
            return;
        };
        let heard: Vec<_> = {
            let heard = self.heard.lock();
            let up = heard.iter().filter(|(_, heard)| heard.is_up);
            up.filter_map(|(id, heard)| Some((*id, heard.start?)))
                .collect()
        };
        if heard.is_empty() {
            return;
        }
        let starts: Vec<_> = heard.iter().map(|(_, start)| *start).collect();
        let is_right = clock.compare(&starts);
        self.has_wrong_clock.store(!is_right, Ordering::Relaxed);
        if is_right || self.leading_member() != Some(self.member) {
            return;
        }
        let own = clock.start_by(clock.now().0);
        let right = heard.iter().find(|(id, start)| {
            self.database.votes(*id) && (start - own).abs() <= MemberClock::OFFSET_MAX
        });
        if let Some((next, _)) = right {
            warn!(member = %next, "the clock of this member differs from those of the others, so another one leads");
            self.database.transfer_leadership(*next);
        }
    }
}
