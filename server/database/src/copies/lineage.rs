//! Which graph is the source of which copy.
//!
//! ```text
//! (:Graph {group, source}), (:DroppedGraph {group, source})
//! ```
//!
//! A detached copy is its own source. A dropped graph remains a link between its source and its copies. Unlike `parent`, which says
//! where a history came from, the source changes: when a copy takes the place of a graph, that graph becomes a copy of it.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use retrograph_engine::QueryError;
use retrograph_graph::GraphRead;
use retrograph_graph::value::Value;

use super::int;
use crate::database::Database;
use crate::registry::{self, RegistryError, key, nodes, property};
use crate::system_records::Records;

/// The sources of all graphs at one version of `system`.
#[derive(Clone, Debug, Default)]
pub(super) struct Lineage {
    sources: HashMap<u64, u64>,
    /// The copies that are not dropped, each with whether it is on standby.
    pub copies: BTreeMap<u64, bool>,
    /// The names of the graphs that are not dropped.
    pub names: HashMap<u64, Arc<str>>,
}

impl Lineage {
    pub fn read(read: &GraphRead) -> Result<Self, RegistryError> {
        let mut lineage = Self::default();
        let keys = ["group", "source", "name", "standby"].map(|name| key(read, name));
        for (label, is_listed) in [("Graph", true), ("DroppedGraph", false)] {
            for node in nodes(read, label)? {
                let [group, source, name, standby] =
                    keys.map(|key| property(read, node.into(), key));
                let (Value::Int(number), Value::String(name)) = (group?, name?) else {
                    return Err(RegistryError::Malformed(node));
                };
                let group = number.cast_unsigned();
                if is_listed {
                    lineage.names.insert(group, name);
                }
                if let Value::Int(source) = source?
                    && source != number
                {
                    lineage.sources.insert(group, source.cast_unsigned());
                    if is_listed {
                        lineage.copies.insert(group, standby? == Value::Bool(true));
                    }
                }
            }
        }
        Ok(lineage)
    }

    /// The source of the graph of a group, the source of that, and so on.
    pub fn sources_of(&self, group: u64) -> impl Iterator<Item = u64> {
        let source_of = |group: &u64| self.sources.get(group).copied();
        std::iter::successors(source_of(&group), source_of).take(self.sources.len())
    }
}

impl Records<'_> {
    pub(super) fn set_source(&self, group: u64, source: u64) -> Result<(), QueryError> {
        let text = "MATCH (g:Graph|DroppedGraph {group: $group}) SET g.source = $source";
        self.run(text, [("group", int(group)), ("source", int(source))])
            .map(drop)
    }

    /// Makes a graph a copy of its successor, which gets the source that the graph had.
    pub(super) fn hand_over(&self, group: u64, successor: u64) -> Result<(), QueryError> {
        let lineage = Lineage::read(&self.state())?;
        if lineage.sources_of(group).any(|source| source == successor) {
            return Ok(());
        }
        let source = lineage.sources_of(group).next();
        self.set_source(successor, source.unwrap_or(successor))?;
        self.set_source(group, successor)
    }
}

impl Database {
    /// Gives the copies that a release without sources has made their parents as sources. A parent that is on standby may have been
    /// replaced by the copy, which then gets none.
    pub(crate) fn link_copies(&self) -> Result<(), RegistryError> {
        let read = self.system.graph().read_latest();
        let keys = ["parent", "source"].map(|name| key(&read, name));
        for node in nodes(&read, "Graph")? {
            let [parent, source] = keys.map(|key| property(&read, node.into(), key));
            if !parent?.is_null() && source?.is_null() {
                let text = "MATCH (g:Graph) WHERE g.parent IS NOT NULL AND g.source IS NULL \
                            SET g.source = CASE WHEN EXISTS { (:Graph {group: g.parent, standby: true}) } THEN g.group ELSE g.parent END";
                let by =
                    registry::doing(registry::own(), "link copies to their sources".to_owned());
                return registry::change(&self.engine, self.system.graph(), by, text, []);
            }
        }
        Ok(())
    }
}
