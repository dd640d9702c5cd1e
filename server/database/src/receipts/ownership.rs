//! Which of the statements in a graph's ledger are its own.
//!
//! A fork has a copy of its parent's ledger, but its users are not to learn what was asked there. A restored graph is
//! the same graph to its users, and keeps its receipts.

use retrograph_engine::QueryError;
use retrograph_graph::Graph;
use retrograph_receipt::Statement;

use crate::database::Database;
use crate::registry::{OwnSince, RegistryError};

impl Database {
    /// The first incarnation whose statements are those of a graph.
    pub(crate) fn own_since(&self, graph: &Graph) -> Result<u64, RegistryError> {
        let Some(identity) = graph.identity().filter(|of| of.incarnation > 1) else {
            return Ok(1);
        };
        let group = {
            let groups = self.groups.lock();
            let mut groups = groups.iter();
            groups.find_map(|(id, group)| std::ptr::eq(&**group.graph(), graph).then_some(*id))
        };
        let listed = self.own_since.get(self.system.graph())?;
        let made_as = graph
            .incarnation_entries()
            .first()
            .map_or(identity.incarnation, |incarnation_entry| {
                incarnation_entry.parent.1
            });
        Ok(match group.and_then(|group| listed.get(&group)) {
            Some(OwnSince::Incarnation(since)) => *since,
            Some(OwnSince::Unsaid { is_restored: true }) => made_as.saturating_sub(1),
            Some(OwnSince::Unsaid { is_restored: false }) | None => made_as,
        })
    }

    pub(super) fn is_own(&self, graph: &Graph, statement: &Statement) -> Result<bool, QueryError> {
        let since = self.own_since(graph).map_err(crate::failed)?;
        Ok(statement.incarnation >= since)
    }
}
