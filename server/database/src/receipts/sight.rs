//! Whose receipts a caller sees, and how much of them.

use std::sync::Arc;

use retrograph_engine::QueryError;
use retrograph_engine::functions::CallContext;
use retrograph_graph::Graph;
use retrograph_raft::GroupId;

use super::procedures::sees_all;
use crate::database::Database;

/// What a caller sees of the receipts of others. Everybody sees their own in full.
#[derive(Clone)]
pub(super) enum Sight {
    /// All of them, with their openings.
    All,
    /// All of them, without what can quote data: an auditor who may not read the graph.
    WithoutTexts,
    /// The same for the users of one tenant only: an auditor on `system`.
    Tenant(Arc<str>),
    /// None.
    Own,
}

impl Sight {
    /// For the graph of a statement.
    pub fn of(
        database: &Database,
        context: &CallContext<'_>,
        graph: &Arc<Graph>,
    ) -> Result<Self, QueryError> {
        let caller = context.caller;
        if Arc::ptr_eq(graph, database.system_graph()) && caller.is_auditor {
            return Ok(caller.audited_tenant()?.map_or(Self::All, Self::Tenant));
        }
        if !sees_all(context) {
            return Ok(Self::Own);
        }
        let list = database.list()?;
        let info = database
            .group_number(graph)
            .and_then(|group| list.of_group(GroupId(group)));
        Ok(
            match !caller.is_confined || info.is_some_and(|info| caller.audits_texts(&info.name)) {
                true => Self::All,
                false => Self::WithoutTexts,
            },
        )
    }
}
