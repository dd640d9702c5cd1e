//! The graphs there are, found by name, by alias and by group.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;

use retrograph_graph::Graph;
use retrograph_graph::ids::ElementId;
use retrograph_graph::value::Value;
use retrograph_raft::GroupId;

use super::{GROUP, GraphInfo, LABEL, NAME, RegistryError, key, list_in, nodes, property};
use crate::database::DatabaseError;

/// Every graph but `system`, as one version of `system` has them.
#[derive(Default)]
pub(crate) struct GraphList {
    by_name: Vec<GraphInfo>,
    /// No name finds these.
    internal: Vec<GraphInfo>,
    /// The place of each group among the former.
    places: HashMap<GroupId, usize>,
    aliases: BTreeMap<Arc<str>, GroupId>,
    standby: HashSet<GroupId>,
    /// Why a graph takes no commits.
    frozen: HashMap<GroupId, Arc<str>>,
}

impl GraphList {
    pub(crate) fn read(system: &Arc<Graph>) -> Result<Self, RegistryError> {
        let read = system.read_latest();
        let (internal, by_name): (Vec<_>, Vec<_>) = list_in(system, &read)?
            .into_iter()
            .partition(GraphInfo::is_internal);
        let groups = by_name.iter().map(|info| GroupId(info.group));
        let mut list = Self {
            places: groups.zip(0..).collect(),
            by_name,
            internal,
            ..Self::default()
        };
        let [name, group, standby, frozen] =
            [NAME, GROUP, "standby", "frozen"].map(|name| key(&read, name));
        let group_of = |node| match property(&read, ElementId::Node(node), group)? {
            Value::Int(group) => Ok(GroupId(group.cast_unsigned())),
            _ => Err(RegistryError::Malformed(node)),
        };
        for node in nodes(&read, "Alias")? {
            let Value::String(name) = property(&read, node.into(), name)? else {
                return Err(RegistryError::Malformed(node));
            };
            list.aliases.insert(name, group_of(node)?);
        }
        for node in nodes(&read, LABEL)? {
            if property(&read, node.into(), standby)? == Value::Bool(true) {
                list.standby.insert(group_of(node)?);
            }
            if let Value::String(reason) = property(&read, node.into(), frozen)? {
                list.frozen.insert(group_of(node)?, reason);
            }
        }
        Ok(list)
    }

    pub(crate) fn internal(&self) -> &[GraphInfo] {
        &self.internal
    }

    /// All that have names for users, by name.
    pub(crate) fn all(&self) -> &[GraphInfo] {
        &self.by_name
    }

    /// Those that are not on standby.
    pub(crate) fn in_service(&self) -> impl Iterator<Item = &GraphInfo> {
        self.by_name.iter().filter(|info| !self.is_standby(info))
    }

    /// The graph that has a name or an alias.
    pub(crate) fn find(&self, name: &str) -> Option<&GraphInfo> {
        match self.by_name.binary_search_by(|info| (*info.name).cmp(name)) {
            Ok(place) => Some(&self.by_name[place]),
            Err(_) => self.of_group(*self.aliases.get(name)?),
        }
    }

    /// The same, with an error that lists the graphs.
    pub(crate) fn named(&self, name: &str) -> Result<&GraphInfo, DatabaseError> {
        self.find(name).ok_or_else(|| DatabaseError::NoSuchGraph {
            name: name.to_owned(),
            known: Vec::from_iter(self.by_name.iter().map(|info| Arc::clone(&info.name))),
        })
    }

    pub(crate) fn of_group(&self, group: GroupId) -> Option<&GraphInfo> {
        let named = self.places.get(&group).map(|&place| &self.by_name[place]);
        named.or_else(|| self.internal.iter().find(|info| info.group == group.0))
    }

    pub(crate) fn is_alias(&self, name: &str) -> bool {
        self.aliases.contains_key(name)
    }

    /// The aliases of a graph, by name.
    pub(crate) fn aliases_of(&self, info: &GraphInfo) -> Vec<Arc<str>> {
        let own = self
            .aliases
            .iter()
            .filter(|(_, group)| group.0 == info.group);
        own.map(|(name, _)| Arc::clone(name)).collect()
    }

    pub(crate) fn is_standby(&self, info: &GraphInfo) -> bool {
        self.standby.contains(&GroupId(info.group))
    }

    /// Why the graph of a group takes no commits, if it takes none.
    pub(crate) fn freeze_of(&self, group: GroupId) -> Option<&str> {
        self.frozen.get(&group).map(|reason| &**reason)
    }
}
