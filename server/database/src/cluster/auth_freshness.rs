//! How current the users and rights are that a member of a cluster knows.
//!
//! A graph and `system` have separate logs, so a member may have data that was written after a revocation, and not
//! yet the revocation. A version of a graph is *cleared* on a member once the member has caught up with `system`
//! after it had that version. Statements of users run only on cleared versions.
//!
//! The present needs more, because a change of rights, policies or names also concerns data that was cleared before. Such a
//! change is acknowledged only after every member has it or the [lease](Database::RULES_LEASE) has run out. A member whose
//! lease has run out [catches up](Database::confirm_rules) with `system` before it reads the latest version or commits.

use std::sync::Arc;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use retrograph_graph::Graph;
use retrograph_graph::ids::Version;
use retrograph_raft::ReadError;

use super::{Leader, PAUSE};
use crate::database::Database;
use crate::group::Group;

/// How long a member that reaches no majority goes on with the users that it knows.
const USERS_AGE_MAX: Duration = Duration::from_secs(60);

/// How often a member confirms its users when nothing is written.
const CONFIRM_PERIOD: Duration = Duration::from_secs(1);

/// After so long without a confirmation, clients do not wait for another attempt.
const OUT_OF_TOUCH: Duration = Duration::from_secs(3);

/// How long a statement waits for the lease, which covers an election.
const LEASE_PATIENCE: Duration = Duration::from_secs(5);

/// What the rights, policies and names of a member are needed for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Use {
    /// To read the latest version.
    Read,
    /// To commit.
    Write,
}

#[derive(Default)]
pub(crate) struct Clearance {
    /// When the latest confirmation began; none since the start.
    confirmed: Mutex<Option<Instant>>,
    trusts_stale_users: AtomicBool,
    is_removed: AtomicBool,
    /// Has the other members catch up with `system`, once they can be asked.
    spread: OnceLock<Box<dyn Fn() + Send + Sync>>,
}

impl Database {
    /// For how long after it has caught up with `system` a member may read the latest version without doing so again.
    pub const RULES_LEASE: Duration = CONFIRM_PERIOD.saturating_mul(2);

    /// Says how it is awaited that all other members have caught up with `system`, or that their leases have run out.
    pub fn spread_rules_by(&self, spread: impl Fn() + Send + Sync + 'static) {
        // It is said once, by who connects the members.
        let _ = self.clearance.spread.set(Box::new(spread));
    }

    /// Waits until no member reads the latest version of a graph by older rules than those that this member has.
    pub fn spread_rules(&self) {
        if let Some(spread) = self.clearance.spread.get() {
            spread();
        }
    }

    /// Whether this member is known, without asking, to have every acknowledged change of rights, policies and names.
    #[must_use]
    pub fn are_rules_current(&self, usage: Use) -> bool {
        let has_lease = || self.users_age().is_some_and(|age| age < Self::RULES_LEASE);
        !self.is_member()
            || !self.is_removed()
                && match usage {
                    Use::Read => has_lease() || self.trusts_stale_users(),
                    // An older program that leads the cluster revokes without waiting for leases.
                    Use::Write => {
                        has_lease() && (self.leads() || self.leads.others().all_await_leases)
                    }
                }
    }

    /// Catches up with `system` unless the rules [are current](Self::are_rules_current).
    ///
    /// # Errors
    /// The member was removed, or reaches no majority of `system`.
    pub fn confirm_rules(&self, usage: Use) -> Result<(), ReadError> {
        let begun = Instant::now();
        while !self.are_rules_current(usage) {
            if self.is_removed() {
                return Err(ReadError::NoLeader);
            }
            match self.confirm_users(&[]) {
                Ok(()) => break,
                Err(error) if begun.elapsed() > LEASE_PATIENCE => return Err(error),
                Err(_) => std::thread::sleep(PAUSE),
            }
        }
        Ok(())
    }

    /// Whether this member cannot follow `system`. It cannot authorize commits then, and so gives up the graphs that it leads.
    #[must_use]
    pub fn is_out_of_touch(&self) -> bool {
        self.is_member()
            && (self.system.write_failure().is_some()
                || self.users_age().is_some_and(|age| age >= OUT_OF_TOUCH)
                || self.leads.others().is_unheard_by_leader)
    }

    /// Lets users work at this member however long ago it last reached a majority.
    pub fn trust_stale_users(&self, is_trusted: bool) {
        self.clearance
            .trusts_stale_users
            .store(is_trusted, Ordering::Relaxed);
    }

    /// Whether that was [allowed](Self::trust_stale_users).
    pub fn trusts_stale_users(&self) -> bool {
        self.clearance.trusts_stale_users.load(Ordering::Relaxed)
    }

    /// Notes that this member was removed from its cluster. Returns whether that is news.
    pub fn note_removed(&self) -> bool {
        !self.clearance.is_removed.swap(true, Ordering::Relaxed)
    }

    /// Whether this member was removed from its cluster, and so will never learn of a revocation.
    pub fn is_removed(&self) -> bool {
        self.clearance.is_removed.load(Ordering::Relaxed)
    }

    /// Whether the users known here were confirmed recently enough to decide by them.
    pub fn are_users_recent(&self) -> bool {
        !self.is_member()
            || self.trusts_stale_users()
            || self.users_age().is_some_and(|age| age < USERS_AGE_MAX)
    }

    /// Gets all acknowledged changes of users, and clears a graph if one is given. Gives up at once if the member has
    /// been out of touch. Returns whether it has them.
    pub fn refresh_users(&self, graph: Option<&Arc<Graph>>) -> bool {
        if !self.is_member() {
            return true;
        }
        let is_in_touch = self.users_age().is_none_or(|age| age < OUT_OF_TOUCH)
            && self.leader(self.system.graph()) != Leader::Unknown;
        let group = graph.and_then(|graph| self.group_of(graph));
        is_in_touch && self.confirm_users(group.as_slice()).is_ok()
    }

    /// The latest version of a graph that is cleared here, after doing what can be done without waiting.
    pub fn cleared(&self, graph: &Arc<Graph>) -> Version {
        let Some(group) = self.group_of(graph) else {
            return Version(0);
        };
        let latest = graph.latest();
        if group.cleared() < latest && self.has_all_users() {
            group.clear(latest);
        }
        group.cleared()
    }

    /// Clears what this member has of a graph now.
    ///
    /// # Errors
    /// If it reaches no majority.
    pub fn clear(&self, graph: &Arc<Graph>) -> Result<(), ReadError> {
        self.confirm_users(self.group_of(graph).as_slice())
    }

    /// Clears all graphs if that is due, so that what the member has stays readable when the majority goes.
    ///
    /// # Errors
    /// If it reaches no majority.
    pub fn clear_all(&self) -> Result<(), ReadError> {
        let mut groups: Vec<_> = self.groups.lock().values().cloned().collect();
        groups.retain(|group| group.cleared() < group.graph().latest());
        match groups.is_empty() && self.users_age().is_some_and(|age| age < CONFIRM_PERIOD) {
            true => Ok(()),
            false => self.confirm_users(&groups),
        }
    }

    fn confirm_users(&self, groups: &[Arc<Group>]) -> Result<(), ReadError> {
        // The versions are taken first: what arrives later may have been written after a later revocation.
        let versions: Vec<_> = groups.iter().map(|group| group.graph().latest()).collect();
        let begun = Instant::now();
        if !self.has_all_users() {
            self.catch_up(self.system.graph())?;
        }
        for (group, version) in groups.iter().zip(versions) {
            group.clear(version);
        }
        let mut confirmed = self.clearance.confirmed.lock();
        *confirmed = (*confirmed).max(Some(begun));
        Ok(())
    }

    /// Whether no change of users can have been acknowledged by another member.
    fn has_all_users(&self) -> bool {
        let shared = self.system.replication().among_members();
        shared.is_none_or(|shared| shared.group().is_unrivalled())
    }

    fn users_age(&self) -> Option<Duration> {
        self.clearance.confirmed.lock().map(|at| at.elapsed())
    }
}
