//! What became of a commit whose answer was lost.
//!
//! A commit can take place only under the leadership in which its transaction began. Once the first entry of a later one is
//! applied, it has done so or never will. The member that proposed it knows its version, and looks at which version its
//! leadership ended. Anybody else needs its token, and tokens are remembered for a time.

use std::collections::VecDeque;
use std::thread;
use std::time::{Duration, Instant};

use super::commit::{CommitHeader, Committed};
use super::leadership::Leader;
use super::replica::Replica;
use crate::error::{CommitError, GraphError};
use crate::graph::Graph;
use crate::ids::{SystemTime, Version};
use crate::store::kv::{Family, WriteBatch};
use crate::store::rows::meta::{integer_value, outcome_age_key, outcome_key, read_integer};

/// A token is remembered until so many versions have followed…
pub(crate) const VERSIONS: u64 = 65_536;
/// …and one of them is so many microseconds later.
const MICROSECONDS: i64 = 15 * 60 * 1_000_000;

/// For how many microseconds after a commit was asked for it may be said that it never took place. The rest of the time is
/// for clocks that differ.
const DENIAL_MICROSECONDS: i64 = MICROSECONDS / 2;

/// Old tokens are removed at every version that this divides…
const SWEEP_PERIOD: u64 = 64;
/// …at most so many: all grow old together while nothing is committed.
const SWEPT_MAX: usize = 1_024;

/// Of how many leaderships it is remembered where they ended.
const ENDS_MAX: usize = 16;

/// How often it is looked whether a later leadership has begun.
const PAUSE: Duration = Duration::from_millis(5);

/// What became of a commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CommitOutcome {
    /// It took place.
    Committed(Committed),
    /// It did not, and never will.
    Never,
    /// This copy of the graph cannot tell.
    Unknown,
}

/// What is kept at hand of outcomes. No row depends on it.
#[derive(Default)]
pub(crate) struct Outcomes {
    /// No token of an earlier version is left.
    swept_to: Version,
    /// The latest leaderships that were seen to end, each with the last version up to its end.
    ends: VecDeque<(u64, Version)>,
}

impl Outcomes {
    /// Notes that a leadership is over.
    pub fn end(&mut self, leadership: u64, last: Version) {
        if self.ends.len() == ENDS_MAX {
            self.ends.pop_front();
        }
        self.ends.push_back((leadership, last));
    }

    /// Puts the token of a commit, and now and then removes old ones.
    pub fn note(
        &mut self,
        replica: &Replica,
        header: &CommitHeader,
        batch: &mut WriteBatch,
    ) -> Result<(), GraphError> {
        let version = header.version;
        if let Some(token) = &header.token {
            batch.put(Family::Meta, &outcome_key(token), &integer_value(version.0));
            batch.put(Family::Meta, &outcome_age_key(version), token);
        }
        match version.0.checked_sub(VERSIONS) {
            Some(end) if version.0.is_multiple_of(SWEEP_PERIOD) => {
                let before = SystemTime(header.time.0.saturating_sub(MICROSECONDS));
                self.sweep(replica, Version(end), before, batch)
            }
            _ => Ok(()),
        }
    }

    /// Removes tokens of commits before both a version and an instant.
    fn sweep(
        &mut self,
        replica: &Replica,
        end: Version,
        before: SystemTime,
        batch: &mut WriteBatch,
    ) -> Result<(), GraphError> {
        let (first, last) = (outcome_age_key(self.swept_to), outcome_age_key(end));
        let mut cursor = replica.store.scan(Family::Meta, &first, &last, false)?;
        for _ in 0..SWEPT_MAX {
            if !cursor.valid() {
                self.swept_to = end;
                break;
            }
            let token = <[u8; 16]>::try_from(cursor.value());
            let token = token.map_err(|error| GraphError::corrupt("a token", error))?;
            if let Some(committed) = replica.applied_outcome(Some(&token))? {
                self.swept_to = committed.version;
                if committed.time >= before {
                    break;
                }
            }
            batch.delete(Family::Meta, &outcome_key(&token));
            batch.delete(Family::Meta, cursor.key());
            cursor.next();
        }
        Ok(cursor.status()?)
    }
}

impl Replica {
    /// The commit that has a token, if it is applied and still remembered.
    pub(crate) fn applied_outcome(
        &self,
        token: Option<&[u8; 16]>,
    ) -> Result<Option<Committed>, GraphError> {
        let Some(token) = token else {
            return Ok(None);
        };
        let Some(value) = self.store.get(Family::Meta, &outcome_key(token))? else {
            return Ok(None);
        };
        let version = Version(read_integer(&value)?);
        let time = self.version_time(version)?;
        Ok(Some(Committed { version, time }))
    }
}

impl Leader {
    /// Finds out whether the commit took place that this leadership gave a version, after the log could not say. It waits
    /// for the next leadership as long as the graph has [patience](crate::GraphOptions::outcome_patience).
    pub fn find_out(
        &self,
        graph: &Graph,
        version: Version,
        reason: String,
    ) -> Result<(), CommitError> {
        let begun = Instant::now();
        while begun.elapsed() < graph.options.outcome_patience {
            let machine = self.replica.machine.lock();
            let mut ends = machine.outcomes.ends.iter();
            match ends.find(|(leadership, _)| *leadership == self.number) {
                Some((_, last)) if version <= *last => return Ok(()),
                Some(_) => return Err(CommitError::NotLeading),
                None => drop(machine),
            }
            thread::sleep(PAUSE);
        }
        Err(CommitError::OutcomeUnknown { reason })
    }
}

impl Graph {
    /// The number of the leadership of this member, while it leads.
    #[must_use]
    pub fn leadership(&self) -> Option<u64> {
        let leader = self.leader.load_full()?;
        leader.is_leading().then_some(leader.number)
    }

    /// What became of a commit with a token that could take place under one leadership only, and was asked for at an
    /// instant. Any copy of the graph may be asked.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn outcome(
        &self,
        token: &[u8; 16],
        leadership: u64,
        asked: SystemTime,
    ) -> Result<CommitOutcome, GraphError> {
        let replica = self.replica();
        // Nothing is applied or swept meanwhile.
        let machine = replica.machine.lock();
        if let Some(committed) = replica.applied_outcome(Some(token))? {
            return Ok(CommitOutcome::Committed(committed));
        }
        let is_over = machine.applied.entry.leadership > leadership;
        let is_remembered = machine.applied.time.0.saturating_sub(asked.0) < DENIAL_MICROSECONDS;
        Ok(match is_over && is_remembered {
            true => CommitOutcome::Never,
            false => CommitOutcome::Unknown,
        })
    }
}
