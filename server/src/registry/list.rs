//! The graphs there are, found by name and by group.

use std::collections::HashMap;
use std::sync::Arc;

use retrograph_graph::Graph;
use retrograph_raft::GroupId;

use super::{GraphInfo, RegistryError, list};
use crate::database::DatabaseError;

/// Every graph but `system`.
#[derive(Default)]
pub(crate) struct GraphList {
    by_name: Vec<GraphInfo>,
    /// The place of each group among these.
    places: HashMap<GroupId, usize>,
}

impl GraphList {
    pub(crate) fn read(system: &Arc<Graph>) -> Result<Self, RegistryError> {
        let by_name = list(system)?;
        let groups = by_name.iter().map(|info| GroupId(info.group));
        let places = groups.zip(0..).collect();
        Ok(Self { by_name, places })
    }

    /// All, by name.
    pub(crate) fn all(&self) -> &[GraphInfo] {
        &self.by_name
    }

    pub(crate) fn named(&self, name: &str) -> Result<&GraphInfo, DatabaseError> {
        match self.by_name.binary_search_by(|info| (*info.name).cmp(name)) {
            Ok(place) => Ok(&self.by_name[place]),
            Err(_) => Err(DatabaseError::NoSuchGraph {
                name: name.to_owned(),
                known: Vec::from_iter(self.by_name.iter().map(|info| Arc::clone(&info.name))),
            }),
        }
    }

    pub(crate) fn of_group(&self, group: GroupId) -> Option<&GraphInfo> {
        self.places.get(&group).map(|&place| &self.by_name[place])
    }
}
