//! Which answers are stated without being asked for. The graph `system` says it for each graph.

use std::sync::Arc;

use retrograph_graph::{CommitInfo, Graph};

use crate::database::{Database, DatabaseError};
use crate::registry::{self, Latest, Stating, doing};

/// Which answers of a graph are stated without being asked for.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct ReceiptPolicy {
    /// What share of them, drawn by lot: 0 for none, 1 for all.
    pub share: f64,
    /// Whether a query fails if its answer cannot be stated at once. If not, the statement is kept for later.
    pub is_required: bool,
}

/// The policies of the graphs that have one.
pub(super) struct Policies(Latest<Vec<Arc<Stating>>>);

impl Default for Policies {
    fn default() -> Self {
        Self(Latest::new(|system| {
            let policies = registry::statings(system)?;
            Ok(policies.into_iter().map(Arc::new).collect())
        }))
    }
}

impl Database {
    /// Says which answers of a graph are stated from now on.
    ///
    /// # Errors
    /// If there is no such graph, or the share is not between 0 and 1.
    pub fn set_receipt_policy_by(
        &self,
        name: &str,
        policy: ReceiptPolicy,
        by: CommitInfo,
    ) -> Result<(), DatabaseError> {
        self.set_receipt_roles_by(name, policy, &[], by)
    }

    /// The same, and all answers to the users of some roles besides.
    ///
    /// # Errors
    /// If there is no such graph or role, or the share is not between 0 and 1.
    pub fn set_receipt_roles_by(
        &self,
        name: &str,
        policy: ReceiptPolicy,
        roles: &[Arc<str>],
        by: CommitInfo,
    ) -> Result<(), DatabaseError> {
        for role in roles {
            if !registry::has_role(self.system.graph(), role)? {
                return Err(DatabaseError::NoSuchRole(Arc::clone(role)));
            }
        }
        if !(0.0..=1.0).contains(&policy.share) {
            return Err(DatabaseError::NoShare);
        }
        let info = self.known(name)?;
        let by = doing(by, format!("issue receipts for graph `{name}`"));
        registry::set_stating(
            &self.engine,
            self.system.graph(),
            &info,
            (policy, roles),
            by,
        )?;
        Ok(())
    }

    /// Whether answers of a graph, or of any, are stated without being asked for.
    #[must_use]
    pub fn states_answers(&self, graph: Option<&Arc<Graph>>) -> bool {
        match graph {
            Some(graph) => self.stating(graph).is_some(),
            None => !self.refresh_policies().is_empty(),
        }
    }

    /// Whether a query of a graph, or of any, may fail unless its answer is stated at once: which takes the member that
    /// leads the graph.
    #[must_use]
    pub fn requires_receipts(&self, graph: Option<&Arc<Graph>>) -> bool {
        match graph {
            Some(graph) => self.receipt_policy(graph).is_required,
            None => self
                .refresh_policies()
                .iter()
                .any(|of| of.policy.is_required),
        }
    }

    /// Which answers of a graph are stated.
    #[must_use]
    pub fn receipt_policy(&self, graph: &Arc<Graph>) -> ReceiptPolicy {
        self.stating(graph).map(|of| of.policy).unwrap_or_default()
    }

    /// The same with the roles and their users; `None` if no answer is stated.
    pub(super) fn stating(&self, graph: &Arc<Graph>) -> Option<Arc<Stating>> {
        let policies = self.refresh_policies();
        if policies.is_empty() {
            return None;
        }
        let groups = self.groups.lock();
        let is_of = |stating: &&Arc<Stating>| {
            let found = groups.get(&stating.group);
            found.is_some_and(|found| Arc::ptr_eq(found.graph(), graph))
        };
        policies.iter().find(is_of).cloned()
    }

    /// The policies as they are now.
    fn refresh_policies(&self) -> Arc<Vec<Arc<Stating>>> {
        let Policies(policies) = &self.receipts.policies;
        // Who cannot read the graph `system` learns that from everything else.
        policies.get(self.system.graph()).unwrap_or_default()
    }
}
