//! What a caller says about a run.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;

use retrograph_admission::CancelToken;
use retrograph_errors::ErrorCode;
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::personal::SubjectTrace;
use retrograph_graph::value::Value;
use retrograph_graph::{CommitError, CommitInfo, Isolation, Transaction};

use super::execution::Listeners;
use super::tickets::Tickets;
use super::trace::Trace;
use crate::base::authorizer::Authorizer;
use crate::base::error::{QueryError, RuntimeError, RuntimeKind};
use crate::base::host_info::Origin;
use crate::base::planner_statistics::Answers;
use crate::base::private::SpendSlot;
use crate::base::summary::Consistency;
use crate::exec::context::read_only;

/// The parameters of a query by name, without the dollar sign.
pub type Parameters = BTreeMap<String, Value>;

/// The state of the graph that a query is to read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AsOf {
    /// A version.
    Version(Version),
    /// What had been recorded at an instant.
    Time(SystemTime),
}

/// The copy of a graph on this member, which others may be ahead of.
pub trait CatchUp: Debug + Send + Sync {
    /// Waits until the copy has everything that the caller is to see. Asked before the latest state is read, and not
    /// for a moment of the past.
    ///
    /// # Errors
    /// It is not known what that is.
    fn catch_up(&self) -> Result<(), QueryError>;

    /// Waits until the copy has everything that was acknowledged anywhere, even if less would do for the caller.
    /// Asked when a query names a moment that the copy has not reached.
    ///
    /// # Errors
    /// It is not known what that is.
    fn catch_up_fully(&self) -> Result<(), QueryError> {
        self.catch_up()
    }

    /// Whether the rights known here are sure to be at least as new as all that the copy has.
    fn is_cleared(&self) -> bool {
        true
    }

    /// Waits until the rights known here are at least as new as a version that a statement is about to read.
    ///
    /// # Errors
    /// That cannot be found out.
    fn clear(&self, _seen: Version) -> Result<(), QueryError> {
        Ok(())
    }

    /// Makes sure that this member's graph `system` is current, before a statement administers. On an outdated one the statement
    /// might find nothing to revoke, and report success.
    ///
    /// # Errors
    /// No majority confirms it.
    fn confirm_catalog(&self) -> Result<(), QueryError> {
        Ok(())
    }

    /// What the copy was sure to have when it had caught up last.
    fn consistency(&self) -> Consistency {
        Consistency::Linearizable
    }
}

/// What lets another member [find out](retrograph_graph::Graph::outcome) whether a commit took place.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fence {
    /// The only leadership under which it may.
    pub leadership: u64,
    /// The token that it has.
    pub token: [u8; 16],
}

/// What a caller says about a run or a transaction.
#[derive(Clone, Debug, Default)]
pub struct RunOptions {
    /// The state to read; the latest if absent. A time clause in the text takes precedence. A query
    /// that writes is refused.
    pub as_of: Option<AsOf>,
    /// The instant of valid time to read about; that of the state if absent. A time clause in the text takes
    /// precedence. A query that writes is refused.
    pub valid_at: Option<SystemTime>,
    /// When the statement begins, as far as it is told; the time of the clock if absent. For repeating an answer.
    pub now: Option<SystemTime>,
    /// Whether a constraint that the statement creates is not checked against the past of valid time; for copies of graphs.
    pub spares_past: bool,
    /// What else an earlier run was told; for repeating its answer.
    pub circumstances: Option<crate::base::determinism::Circumstances>,
    /// What the planner is told of the graph in place of how it is, so that it makes a plan again; for repeating an
    /// answer that follows from it.
    pub answers: Option<Arc<Answers>>,
    /// Whether an answer about the past is to be found again though it may be known; for checking it.
    pub is_anew: bool,
    /// Whether `as_of` takes precedence over the version that the text names; for comparing an answer with that of another version.
    pub overrides_version: bool,
    /// Whether the statement comes from a tool such as a language model, which never administers or audits, whoever has started it.
    pub is_tool: bool,
    /// Whether the answer gets a receipt. It then depends on no index, statistics or choice of the planner.
    pub is_stated: bool,
    /// Whether a row is dropped for which a condition fails; for repeating a query that has had an answer. Such a row was
    /// in none, but another plan may test it before it finds that out.
    pub drops_failing_rows: bool,
    /// Whether every change is refused, of the graph and of administration.
    pub is_read_only: bool,
    /// Whether the graph itself cannot be written, while administration is allowed.
    pub is_graph_protected: bool,
    /// Has the graph here reach what others have; there are no others if absent.
    pub catch_up: Option<Arc<dyn CatchUp>>,
    /// How long the query may run; the engine's limit if absent.
    pub timeout: Option<Duration>,
    /// How much memory blocking operators may take; the engine's limit if absent.
    pub memory_bytes_max: Option<usize>,
    /// Lets another thread stop the query.
    pub cancel: Option<CancelToken>,
    /// What a commit is certified against.
    pub isolation: Isolation,
    /// What is recorded with the commit.
    pub commit: CommitInfo,
    /// Binds the commit to a leadership. Commits of subqueries IN TRANSACTIONS are not bound.
    pub fence: Option<Fence>,
    /// Where the run comes from, for those who ask what is running.
    pub origin: Origin,
    /// Decides whether the statement may run; everything may if absent, as for who owns the process.
    pub authorizer: Option<Arc<dyn Authorizer>>,
    /// Decides when each statement runs and what it may take; at once and by the engine's limits if absent.
    pub tickets: Option<Arc<dyn Tickets>>,
    /// Who is told what became of it. Those of a transaction are told of its statements, too.
    pub listeners: Listeners,
    /// Notes when the statement did what; nothing is noted if absent.
    pub trace: Option<Arc<Trace>>,
    /// Where a private query records its spend; such a query is refused if absent.
    pub spend: Option<SpendSlot>,
    /// Is told whose personal values the statement reads and writes.
    pub subjects: Option<Arc<SubjectTrace>>,
}

impl RunOptions {
    /// Whether they name a state to read, so that nothing can be written.
    pub(super) const fn name_state(&self) -> bool {
        self.as_of.is_some() || self.valid_at.is_some()
    }

    /// Whether the graph cannot be written.
    pub(super) const fn protects_data(&self) -> bool {
        self.name_state() || self.is_read_only || self.is_graph_protected
    }

    /// Why a statement may not write.
    pub(crate) fn refusal_of_writes(&self) -> QueryError {
        if self.name_state() || self.is_read_only {
            return read_only();
        }
        let message = "this query may only read: the graph `system` is changed by administration commands alone";
        RuntimeError::new(RuntimeKind::SemanticError, "ReadOnly", message)
            .with_code(ErrorCode::ReadOnly)
            .into()
    }

    /// What a transaction is committed with, if it may be.
    pub(super) fn commit_of(&self, transaction: &Transaction) -> Result<CommitInfo, CommitError> {
        let mut commit = self.commit.clone();
        if let Some(fence) = self.fence.filter(|_| transaction.has_writes()) {
            if transaction.leadership() != Some(fence.leadership) {
                return Err(CommitError::NotLeading);
            }
            commit.token = Some(fence.token);
        }
        Ok(commit)
    }
}
