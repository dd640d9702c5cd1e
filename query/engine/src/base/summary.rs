//! What a query reports besides its rows.

use std::sync::Arc;
use std::time::Duration;

use retrograph_cypher::Diagnostic;
use retrograph_graph::ids::{SystemTime, Version};

use super::access::Access;
use super::determinism::{Circumstances, Drawn, Repeats};
use super::planner_statistics::Answers;
use crate::base::restriction::Restriction;
use crate::rules::RuleSet;

/// What a query changed, counted by the operations it performed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counters {
    /// Nodes created.
    pub nodes_created: u64,
    /// Nodes deleted.
    pub nodes_deleted: u64,
    /// Relationships created.
    pub relationships_created: u64,
    /// Relationships deleted.
    pub relationships_deleted: u64,
    /// Properties set or removed.
    pub properties_set: u64,
    /// Labels given to nodes.
    pub labels_added: u64,
    /// Labels taken from nodes.
    pub labels_removed: u64,
    /// Indexes created.
    pub indexes_added: u64,
    /// Indexes dropped.
    pub indexes_removed: u64,
    /// Constraints created.
    pub constraints_added: u64,
    /// Constraints dropped.
    pub constraints_removed: u64,
    /// Transactions that subqueries committed on the way.
    pub transactions_committed: u64,
}

impl Counters {
    /// Adds what a transaction on the way changed.
    pub(crate) fn add(&mut self, other: &Self) {
        self.nodes_created += other.nodes_created;
        self.nodes_deleted += other.nodes_deleted;
        self.relationships_created += other.relationships_created;
        self.relationships_deleted += other.relationships_deleted;
        self.properties_set += other.properties_set;
        self.labels_added += other.labels_added;
        self.labels_removed += other.labels_removed;
        self.transactions_committed += other.transactions_committed;
    }

    /// Whether anything was changed.
    #[must_use]
    pub fn contains_updates(&self) -> bool {
        *self != Self::default()
    }

    /// How many changes there were to elements, properties and labels.
    pub(crate) const fn changes(&self) -> u64 {
        self.nodes_created
            + self.nodes_deleted
            + self.relationships_created
            + self.relationships_deleted
            + self.properties_set
            + self.labels_added
            + self.labels_removed
    }

    /// The counters that are not zero, with their names as drivers know them.
    #[must_use]
    pub fn named(&self) -> Vec<(&'static str, u64)> {
        [
            ("nodes-created", self.nodes_created),
            ("nodes-deleted", self.nodes_deleted),
            ("relationships-created", self.relationships_created),
            ("relationships-deleted", self.relationships_deleted),
            ("properties-set", self.properties_set),
            ("labels-added", self.labels_added),
            ("labels-removed", self.labels_removed),
            ("indexes-added", self.indexes_added),
            ("indexes-removed", self.indexes_removed),
            ("constraints-added", self.constraints_added),
            ("constraints-removed", self.constraints_removed),
            ("transactions-committed", self.transactions_committed),
        ]
        .into_iter()
        .filter(|(_, count)| *count > 0)
        .collect()
    }
}

/// What one step of a profiled query did.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct StepProfile {
    /// The rows that left it.
    pub rows: u64,
    /// The time spent in it, without the steps after it.
    pub time: Duration,
    /// The most memory that it held: rows, groups, sets of nodes, or changes. Batches that pass are not counted.
    pub memory_bytes: u64,
    /// How often it found a cached page.
    pub page_hits: u64,
    /// How often it read a row of the store.
    pub store_reads: u64,
    /// How many requests it sent for cold files.
    pub cold_requests: u64,
    /// The bytes that these asked for.
    pub cold_bytes: u64,
    /// The relationships that it looked at in a search for paths.
    pub passed: u64,
}

impl StepProfile {
    /// Leaves only the rows and the time.
    pub(crate) fn forget_work(&mut self) {
        *self = Self {
            rows: self.rows,
            time: self.time,
            ..Self::default()
        };
    }
}

/// What was tried beside the plan of a query that ran long.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TrialsProfile {
    /// How many times another order was tried.
    pub count: u64,
    /// What that took, with planning.
    pub time: Duration,
    /// The time of the planned order, if it was given up for another one.
    pub given_up_after: Option<Duration>,
}

/// A remark on the text of a query.
#[derive(Clone, Debug)]
pub struct Notification {
    /// What is said, and about which part of the text.
    pub diagnostic: Diagnostic,
    /// The same as a terminal shows it, with the text that it is about.
    pub shown: String,
}

/// Which state an answer is about.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Consistency {
    /// One with all that was acknowledged anywhere before the query, or its transaction, began.
    #[default]
    Linearizable,
    /// One with all that the caller's bookmarks name; others may know of later ones.
    Bookmark,
    /// The version or moment that was asked for.
    AsOf,
    /// The latest that this member of a cluster has; the others could not be asked.
    Local,
}

/// What a query reports besides its rows.
#[derive(Clone, Debug)]
pub struct Summary {
    /// The columns of the result.
    pub columns: Arc<[Arc<str>]>,
    /// The number of rows.
    pub rows: u64,
    /// Whether the query could write.
    pub access: Access,
    /// The most that it could change, procedures included.
    pub effect: super::needs::Effect,
    /// The version that was read, or, for a write, the version that it made. `None` for a statement
    /// of a transaction that is still open and has written.
    pub version: Option<Version>,
    /// The system time of `version`.
    pub time: Option<SystemTime>,
    /// Why it is that version.
    pub consistency: Consistency,
    /// The instant of valid time that the answer is about, where times were stated.
    pub valid_at: Option<SystemTime>,
    /// How far another run gives the same answer.
    pub repeats: Repeats,
    /// Whether a run for a receipt can be repeated. Unlike `repeats`, this holds for procedures that only read the state.
    pub is_replayable: bool,
    /// What another run has to be told to give the same answer.
    pub circumstances: Circumstances,
    /// What the answer has drawn on beside the state.
    pub drawn: Drawn,
    /// Whether the text has a time clause for the whole query.
    pub names_time: bool,
    /// What the planner was told of the graph, if the answer follows the plan.
    pub answers: Option<Arc<Answers>>,
    /// Whether text and parameters may hold passwords, which nobody is to be shown.
    pub is_secret: bool,
    /// What policies left to the caller.
    pub restriction: Restriction,
    /// What changed.
    pub counters: Counters,
    /// The plan as text, for EXPLAIN and PROFILE.
    pub plan: Option<String>,
    /// For PROFILE, what each step did, by its number in the plan.
    pub profile: Option<Vec<StepProfile>>,
    /// Which other orders were tried, if any. The plan, its profile and `answers` are those of the order that answered.
    pub trials: Option<TrialsProfile>,
    /// The optimiser rules that have applied. For EXPLAIN these are only rules of the planner.
    pub rules: RuleSet,
    /// Remarks on the text, such as names that do not exist.
    pub notifications: Vec<Arc<Notification>>,
    /// Whether the plan came from the cache.
    pub is_plan_cached: bool,
    /// The time from text to plan.
    pub compile_time: Duration,
    /// The time from plan to last row, with the commit.
    pub run_time: Duration,
}
