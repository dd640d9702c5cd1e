//! The line: who goes first where transactions want the same.
//!
//! Transactions run side by side and are certified when they commit. Of those that want the same one wins,
//! and the others run again. Left alone, they would lose again to whoever came meanwhile. So whoever has
//! lost takes a place in the line of the graph, with what it read and wrote:
//!
//! * it runs again once those before it that want the same are done and what it lost to is applied;
//! * whoever stands behind it, or is new, does not commit what it has read, but waits.
//!
//! Everybody waits for older places only, so there is no circle. From when its turn has come a place is
//! honoured for a bounded time: whoever takes longer is passed, and keeps the place for the next attempt.
//!
//! The line is courtesy and no lock. Certification alone decides what is committed.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::{Condvar, Mutex};

use super::footprint::{ReadRanges, WriteKeys};
use super::{Isolation, Transaction};
use crate::error::CommitError;
use crate::graph::Graph;
use crate::ids::Version;
use crate::log::commit::{CommitInfo, Committed};
use crate::log::leadership::Leader;
use crate::log::sequencer::Proposal;

/// How often whoever waits looks whether it still wants to.
pub(crate) const LOOK_EVERY: Duration = Duration::from_millis(50);

/// What a place is honoured for beside the time that the last attempt took.
const HONOURED_MIN: Duration = Duration::from_millis(250);

/// Says whether it makes no sense to wait any longer.
pub type IsOver<'a> = &'a dyn Fn() -> bool;

/// What a transaction read and wrote that lost: what its next attempt will most likely want.
#[derive(Clone, Debug)]
pub struct Wants {
    footprint: Arc<ReadRanges>,
    keys: Arc<WriteKeys>,
    /// How long it took, from its begin to its commit.
    took: Duration,
    /// Whether it was staged. Such a transaction may take hours, and would never commit if others waited for seconds only.
    is_staged: bool,
}

impl Wants {
    fn of(proposal: &Proposal, took: Duration) -> Self {
        Self {
            footprint: Arc::clone(&proposal.footprint),
            keys: Arc::clone(&proposal.keys),
            took,
            is_staged: proposal.is_staged(),
        }
    }

    /// About how much memory it takes.
    #[must_use]
    pub fn size(&self) -> usize {
        self.footprint.size() + self.keys.size()
    }
}

/// The places of a graph, by age.
#[derive(Default)]
pub(crate) struct Line {
    places: Mutex<Places>,
}

#[derive(Default)]
struct Places {
    next: u64,
    by_age: BTreeMap<u64, Place>,
}

struct Place {
    wants: Wants,
    standing: Standing,
    /// Whom it waits for.
    behind: Option<u64>,
    freed: Arc<Condvar>,
}

#[derive(Clone, Copy)]
enum Standing {
    /// It waits for its turn.
    Waiting,
    /// Its turn has come, or it is not known whether there will be another attempt; it is honoured until then.
    Until(Instant),
}

impl Place {
    fn is_honoured(&self, now: Instant) -> bool {
        match self.standing {
            Standing::Waiting => true,
            Standing::Until(until) => now < until,
        }
    }
}

/// What somebody waits for.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Turn {
    /// To commit what it has: nobody before it has read what it writes.
    Commit,
    /// To run: nobody before it writes what it reads either.
    Run,
}

impl Places {
    /// The youngest place before a number, or of all, that somebody has to wait for.
    fn in_the_way(&self, number: Option<u64>, wants: &Wants, turn: Turn) -> Option<u64> {
        if self.by_age.is_empty() {
            return None;
        }
        let now = Instant::now();
        let mut before = self.by_age.range(..number.unwrap_or(u64::MAX)).rev();
        let found = before.find(|(_, place)| {
            place.is_honoured(now)
                && (wants.keys.touches(place.wants.footprint.get())
                    || turn == Turn::Run && place.wants.keys.touches(wants.footprint.get()))
        });
        found.map(|(number, _)| *number)
    }

    /// Wakes those who wait for a place.
    fn ring_behind(&self, number: u64) {
        for place in self.by_age.range(number..).map(|(_, place)| place) {
            if place.behind == Some(number) {
                place.freed.notify_all();
            }
        }
    }
}

impl Line {
    /// Takes a new place, or says anew what the one with a number wants.
    fn stand(&self, number: Option<u64>, wants: Wants) -> u64 {
        let mut places = self.places.lock();
        let number = number.unwrap_or_else(|| {
            places.next += 1;
            places.next
        });
        let place = places.by_age.entry(number).or_insert_with(|| Place {
            wants: wants.clone(),
            standing: Standing::Waiting,
            behind: None,
            freed: Arc::default(),
        });
        place.wants = wants;
        place.standing = Standing::Waiting;
        number
    }

    /// Waits for a turn, which is honoured for so long; false if it is over before.
    fn wait(&self, number: u64, turn: Turn, honoured: Duration, is_over: IsOver<'_>) -> bool {
        let mut places = self.places.lock();
        loop {
            let Some(place) = places.by_age.get(&number) else {
                return true;
            };
            let ahead = places.in_the_way(Some(number), &place.wants, turn);
            let Some(place) = places.by_age.get_mut(&number) else {
                return true;
            };
            place.behind = ahead;
            if ahead.is_none() {
                place.standing = Standing::Until(Instant::now() + honoured);
                return true;
            }
            if is_over() {
                return false;
            }
            let freed = Arc::clone(&place.freed);
            freed.wait_for(&mut places, LOOK_EVERY);
        }
    }

    fn rest(&self, number: u64, honoured: Duration) {
        let mut places = self.places.lock();
        if let Some(place) = places.by_age.get_mut(&number) {
            place.standing = Standing::Until(Instant::now() + honoured);
        }
        places.ring_behind(number);
    }

    fn leave(&self, number: u64) {
        let mut places = self.places.lock();
        places.by_age.remove(&number);
        places.ring_behind(number);
    }
}

/// Work that is done in one transaction, and again in another one as long as it loses to others.
///
/// Whoever has lost keeps its place in the line of the graph from attempt to attempt, until one is committed
/// or this is dropped.
pub struct Attempts {
    line: Arc<Line>,
    /// The longest that others wait for an attempt that is not staged.
    honoured_max: Duration,
    place: Option<u64>,
    wants: Option<Wants>,
    /// The last commit that the next attempt has to see, and the leadership that made it.
    lost_to: Option<(Arc<Leader>, Version)>,
    began: Instant,
    pub(crate) was_repetition: bool,
}

impl Attempts {
    /// Waits until the next attempt may begin: those before it in the line are done, and what the last one
    /// lost to is applied. False if it is over before, or the graph takes no more commits.
    pub fn wait(&self, graph: &Graph, is_over: IsOver<'_>) -> bool {
        if let Some(number) = self.place
            && !(self.line).wait(number, Turn::Run, self.honoured(), is_over)
        {
            return false;
        }
        let Some((leader, version)) = &self.lost_to else {
            return true;
        };
        // Under another leadership everything that there was is applied.
        leader.wait_for(*version, is_over) || (graph.is_leading() && !is_over())
    }

    /// Begins an attempt on the view of the latest version.
    #[must_use]
    pub fn begin(&mut self, graph: &Arc<Graph>, isolation: Isolation) -> Transaction {
        self.began = Instant::now();
        graph.begin(isolation)
    }

    /// Commits an attempt as [`Transaction::commit`] does, but lets those go first who stand before it in the
    /// line. One that had a write conflict can be followed by another.
    pub fn commit(
        &mut self,
        transaction: Transaction,
        info: CommitInfo,
        is_over: IsOver<'_>,
    ) -> Result<Committed, CommitError> {
        let committed = transaction.commit_by(info, is_over, |graph, proposal| {
            let leader = Arc::clone(&proposal.leader);
            leader.commit_in_line(graph, proposal, self, is_over)
        });
        if committed.is_ok() {
            self.leave();
        }
        committed
    }

    /// Whether the last commit was skipped, because one with its idempotency token had taken place.
    #[must_use]
    pub const fn was_repetition(&self) -> bool {
        self.was_repetition
    }

    /// What the last attempt wanted that lost, if any did.
    #[must_use]
    pub fn wants(&self) -> Option<&Wants> {
        self.wants.as_ref()
    }

    /// Says that it is not known whether there will be another attempt. Others wait for it so long at most,
    /// and then not until [`resume`](Attempts::resume).
    pub fn rest(&self, honoured: Duration) {
        if let Some(number) = self.place {
            self.line.rest(number, honoured);
        }
    }

    /// Says that another attempt is to come, with the place that there was.
    pub fn resume(&mut self, graph: &Graph) {
        if let Some(wants) = self.wants.clone() {
            self.stand_for(graph, wants);
        }
    }

    /// Takes or keeps a place before there is an attempt.
    fn stand_for(&mut self, graph: &Graph, wants: Wants) {
        self.place = Some(self.line.stand(self.place, wants.clone()));
        self.wants = Some(wants);
        // Whatever was put into the log before others knew of the place.
        self.lost_to = graph.leader.load_full().map(|leader| {
            let version = leader.last_version();
            (leader, version)
        });
    }

    /// Takes a place with what a proposal read and wrote.
    pub(crate) fn stand(&mut self, proposal: &Proposal) {
        let wants = Wants::of(proposal, self.began.elapsed());
        self.place = Some(self.line.stand(self.place, wants.clone()));
        self.wants = Some(wants);
    }

    /// The same for one that lost.
    pub(crate) fn lost(&mut self, proposal: &Proposal, error: &CommitError) {
        if let CommitError::Conflict { version, .. } = error {
            self.lost_to = Some((Arc::clone(&proposal.leader), *version));
        }
        self.stand(proposal);
    }

    /// Whether somebody before it has read what a proposal writes.
    pub(crate) fn is_in_turn(&self, proposal: &Proposal) -> bool {
        let places = self.line.places.lock();
        places.by_age.is_empty() || {
            let wants = Wants::of(proposal, Duration::ZERO);
            (places.in_the_way(self.place, &wants, Turn::Commit)).is_none()
        }
    }

    /// Waits until nobody before it has read what it writes; false if it is over before.
    pub(crate) fn wait_to_commit(&self, is_over: IsOver<'_>) -> bool {
        let Some(number) = self.place else {
            return true;
        };
        (self.line).wait(number, Turn::Commit, self.honoured(), is_over)
    }

    fn honoured(&self) -> Duration {
        let last = self.wants.as_ref();
        let honoured = last.map_or(Duration::ZERO, |last| last.took) * 2 + HONOURED_MIN;
        match last.is_some_and(|last| last.is_staged) {
            true => honoured,
            false => honoured.min(self.honoured_max),
        }
    }

    fn leave(&mut self) {
        if let Some(number) = self.place.take() {
            self.line.leave(number);
        }
    }
}

impl Drop for Attempts {
    fn drop(&mut self) {
        self.leave();
    }
}

impl Graph {
    /// For work that is done again if it loses to others, each of whose attempts others let go first for at
    /// most so long.
    #[must_use]
    pub fn attempts(&self, honoured_max: Duration) -> Attempts {
        Attempts {
            line: Arc::clone(&self.line),
            honoured_max,
            place: None,
            wants: None,
            lost_to: None,
            began: Instant::now(),
            was_repetition: false,
        }
    }

    /// The same for work that is known to want what others want too: it stands in the line from the start.
    #[must_use]
    pub fn attempts_at(&self, wants: Wants, honoured_max: Duration) -> Attempts {
        let mut attempts = self.attempts(honoured_max);
        attempts.stand_for(self, wants);
        attempts
    }
}
