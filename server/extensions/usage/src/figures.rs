//! What is counted of a tenant.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use retrograph_extension::{Ending, Statement};
use serde::{Deserialize, Serialize};

/// The upper bounds of the buckets of the latency histogram. One more bucket has the slower statements.
pub const LATENCY_BOUNDS_MS: [u64; 12] = [1, 2, 5, 10, 25, 50, 100, 250, 500, 1_000, 5_000, 30_000];

/// How many rules are told apart among denials. Further ones count as [`OTHER_RULES`].
const RULES_MAX: usize = 100;
const OTHER_RULES: &str = "(other rules)";

/// The use of one tenant in some time. Its JSON is stored.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Figures {
    /// Thousandths of request units.
    pub milliunits: u64,
    /// All statements, however they ended.
    pub queries: u64,
    /// Those on the graph `system`.
    pub administrative: u64,
    /// Those that ended as [`Ending::Failed`].
    pub failed: u64,
    /// Those that ended as [`Ending::Error`].
    pub errors: u64,
    /// Those that ended as [`Ending::Rejected`].
    pub rejected: u64,
    /// Those that were denied, by rule.
    pub denials: BTreeMap<String, u64>,
    /// How long statements waited for their turn.
    pub waited_micros: u64,
    /// The statements by [bucket](LATENCY_BOUNDS_MS).
    pub latency: [u64; LATENCY_BOUNDS_MS.len() + 1],
    /// The graphs that users were allowed to use, by the ids of the users.
    pub active: BTreeMap<String, BTreeSet<String>>,
    /// Requests for more budget or quota.
    pub appeals: u64,
    /// Caps that were set, and approved appeals that were drawn on.
    pub overrides: u64,
    /// Millionths of ε that private queries have spent.
    pub microepsilon: u64,
    /// Runs of private set intersection.
    pub psi_runs: u64,
    /// New receipts of the tenant's graphs that the sampler could choose from.
    pub receipts: u64,
    /// The sampled receipts that were right.
    pub verified: u64,
    /// Those that were not.
    pub unverified: u64,
    /// The greatest size of each of the tenant's graphs, by group.
    pub bytes: BTreeMap<u64, u64>,
}

fn micros(time: Duration) -> u64 {
    u64::try_from(time.as_micros()).unwrap_or(u64::MAX)
}

impl Figures {
    pub(crate) fn count(&mut self, statement: &Statement<'_>) {
        self.queries += 1;
        self.administrative += u64::from(statement.graph == "system");
        self.milliunits = self.milliunits.saturating_add(statement.milliunits);
        self.waited_micros = self.waited_micros.saturating_add(micros(statement.waited));
        if let Some(time) = statement.time.map(micros) {
            self.latency[LATENCY_BOUNDS_MS.partition_point(|bound| bound * 1_000 < time)] += 1;
        }
        match &statement.ending {
            Ending::Done => {}
            Ending::Failed => self.failed += 1,
            Ending::Error => self.errors += 1,
            Ending::Rejected => self.rejected += 1,
            Ending::Denied(rule) => return self.deny(rule, 1),
        }
        self.note_active(statement.user, statement.graph);
    }

    fn deny(&mut self, rule: &str, count: u64) {
        let has_room = self.denials.len() < RULES_MAX || self.denials.contains_key(rule);
        *self
            .denials
            .entry(if has_room { rule } else { OTHER_RULES }.to_owned())
            .or_default() += count;
    }

    fn note_active(&mut self, user: &str, graph: &str) {
        if !self
            .active
            .get(user)
            .is_some_and(|graphs| graphs.contains(graph))
        {
            self.active
                .entry(user.to_owned())
                .or_default()
                .insert(graph.to_owned());
        }
    }

    /// Adds the figures of another member or another time.
    pub fn add(&mut self, other: &Self) {
        let counts = [
            (&mut self.milliunits, other.milliunits),
            (&mut self.queries, other.queries),
            (&mut self.administrative, other.administrative),
            (&mut self.failed, other.failed),
            (&mut self.errors, other.errors),
            (&mut self.rejected, other.rejected),
            (&mut self.waited_micros, other.waited_micros),
            (&mut self.appeals, other.appeals),
            (&mut self.overrides, other.overrides),
            (&mut self.microepsilon, other.microepsilon),
            (&mut self.psi_runs, other.psi_runs),
            (&mut self.receipts, other.receipts),
            (&mut self.verified, other.verified),
            (&mut self.unverified, other.unverified),
        ];
        for (own, more) in counts
            .into_iter()
            .chain(self.latency.iter_mut().zip(other.latency))
        {
            *own = own.saturating_add(more);
        }
        for (rule, count) in &other.denials {
            self.deny(rule, *count);
        }
        for (user, graphs) in &other.active {
            for graph in graphs {
                self.note_active(user, graph);
            }
        }
        for (group, bytes) in &other.bytes {
            let own = self.bytes.entry(*group).or_default();
            *own = (*own).max(*bytes);
        }
    }

    /// The request units.
    #[must_use]
    pub fn units(&self) -> f64 {
        self.milliunits as f64 / 1e3
    }

    /// The statements that were denied.
    #[must_use]
    pub fn denied(&self) -> u64 {
        self.denials.values().sum()
    }

    /// The size of all graphs.
    #[must_use]
    pub fn stored_bytes(&self) -> u64 {
        self.bytes.values().sum()
    }

    /// The least bound within which a share of the statements ended. There is none without statements, or beyond the last bound.
    #[must_use]
    pub fn latency_ms(&self, share: f64) -> Option<u64> {
        let (wanted, mut seen) = (self.latency.iter().sum::<u64>() as f64 * share, 0);
        let bucket = self.latency.iter().position(|count| {
            seen += count;
            seen > 0 && seen as f64 >= wanted
        });
        LATENCY_BOUNDS_MS.get(bucket?).copied()
    }
}
