//! Which answers are stated without being asked for. The graph `system` says it for each graph.

use std::sync::Arc;

use retrograph_graph::{CommitInfo, Graph};

use crate::database::{Database, DatabaseError, SYSTEM};
use crate::registry::{self, Latest, RegistryError, SYSTEM_GROUP, Stating, doing};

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
        let group = if name == SYSTEM {
            SYSTEM_GROUP
        } else {
            self.group_named(name)?
        };
        if group == SYSTEM_GROUP && policy.is_required {
            return Err(DatabaseError::RequiredOfSystem);
        }
        let by = doing(by, format!("issue receipts for graph `{name}`"));
        registry::set_stating(
            &self.engine,
            self.system.graph(),
            group,
            (policy, roles),
            by,
        )?;
        Ok(())
    }

    /// Whether answers of a graph, or of any, are stated without being asked for; so it is if that cannot be read.
    #[must_use]
    pub fn states_answers(&self, graph: Option<&Arc<Graph>>) -> bool {
        self.has_policy(graph, |_| true)
    }

    /// Whether a query of a graph, or of any, may fail unless its answer is stated at once: which takes the member that
    /// leads the graph.
    #[must_use]
    pub fn requires_receipts(&self, graph: Option<&Arc<Graph>>) -> bool {
        self.has_policy(graph, |policy| policy.is_required)
    }

    /// Whether a graph, or any, may have such a policy.
    fn has_policy(&self, graph: Option<&Arc<Graph>>, is_such: fn(ReceiptPolicy) -> bool) -> bool {
        let found = match graph {
            Some(graph) => self
                .stating(graph)
                .map(|of| of.is_some_and(|of| is_such(of.policy))),
            None => self
                .policies()
                .map(|all| all.iter().any(|of| is_such(of.policy))),
        };
        found.unwrap_or(true)
    }

    /// Which answers of a graph are stated; the strictest policy if that cannot be read.
    #[must_use]
    pub fn receipt_policy(&self, graph: &Arc<Graph>) -> ReceiptPolicy {
        match self.stating(graph) {
            Ok(of) => of.map(|of| of.policy).unwrap_or_default(),
            Err(_) => ReceiptPolicy {
                share: 1.0,
                is_required: true,
            },
        }
    }

    /// The policy with the roles and their users; `None` if no answer is stated.
    pub(super) fn stating(
        &self,
        graph: &Arc<Graph>,
    ) -> Result<Option<Arc<Stating>>, RegistryError> {
        let policies = self.policies()?;
        if policies.is_empty() {
            return Ok(None);
        }
        let groups = self.groups.lock();
        let is_of = |stating: &&Arc<Stating>| {
            let found = groups.get(&stating.group);
            found.is_some_and(|found| Arc::ptr_eq(found.graph(), graph))
        };
        Ok(policies.iter().find(is_of).cloned())
    }

    /// The policies as they are now.
    fn policies(&self) -> Result<Arc<Vec<Arc<Stating>>>, RegistryError> {
        let Policies(policies) = &self.receipts.policies;
        policies.get(self.system.graph())
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use retrograph_engine::{Collected, Parameters, RunOptions};
    use retrograph_graph::ids::NodeId;

    use super::*;
    use crate::database::OpenOptions;
    use crate::receipts::{Scope, Wanted};

    #[test]
    fn nothing_is_answered_under_a_policy_that_cannot_be_read() {
        let directory = tempfile::tempdir().unwrap();
        let database = Database::open(directory.path(), OpenOptions::creating()).unwrap();
        let graph = database.create_graph("g").unwrap();
        let mut database = Arc::into_inner(database).unwrap();
        database.receipts.policies =
            Policies(Latest::new(|_| Err(RegistryError::Malformed(NodeId(0)))));
        let (none, options) = (Parameters::new(), RunOptions::default());
        let mut found = Collected::default();
        let ran = database.run_for(
            Wanted::Nothing,
            Scope::Alone(&graph),
            "RETURN 1",
            &none,
            &options,
            &mut found,
        );
        assert!(ran.is_err() && found.rows.is_empty());
        assert!(database.requires_receipts(None) && database.receipt_policy(&graph).is_required);
    }
}
