//! What features have against dropping a graph, or against switching its clients to another graph.

use std::sync::Arc;

use parking_lot::RwLock;
use retrograph_engine::QueryError;

use crate::database::Database;
use crate::system_records::Records;

/// What is about to happen to a graph.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GraphChange {
    /// The graph is dropped with its history.
    Drop,
    /// A release points the graph's aliases at another graph. What is bound to this graph stays behind.
    Switch,
}

/// Names what stands against a change of the graph of a group, such as "an offer to a partner".
pub type Objection =
    dyn Fn(&Records<'_>, u64, GraphChange) -> Result<Option<String>, QueryError> + Send + Sync;

#[derive(Default)]
pub(crate) struct Objections(RwLock<Vec<Arc<Objection>>>);

impl Database {
    /// Adds a function that is asked before a graph is dropped or switched.
    pub fn object_by(&self, objection: Arc<Objection>) {
        self.objections.0.write().push(objection);
    }

    /// The first objection to a change of the graph of a group.
    ///
    /// # Errors
    /// A feature cannot read its records.
    pub fn objection(
        &self,
        records: &Records<'_>,
        group: u64,
        change: GraphChange,
    ) -> Result<Option<String>, QueryError> {
        let all = self.objections.0.read().clone();
        let mut raised = all
            .iter()
            .map(|objection| objection(records, group, change));
        raised.find_map(Result::transpose).transpose()
    }
}
