//! Which graph is the source of which copy.
//!
//! ```text
//! (:Graph {group, source}), (:DroppedGraph {group, source})
//! (:Graph {restoredFrom})   the group of the original, if that was dropped before the restore
//! ```
//!
//! A detached copy is its own source. A dropped graph remains a link between its source and its copies. Unlike `parent`, which says
//! where a history came from, the source changes: when a copy takes the place of a graph, that graph becomes a copy of it.

use std::collections::{BTreeMap, BTreeSet, HashMap};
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
    /// The copies and the dropped graphs of which a release without sources has left the records.
    unlinked: BTreeSet<u64>,
}

impl Lineage {
    pub fn read(read: &GraphRead) -> Result<Self, RegistryError> {
        let mut lineage = Self::default();
        let keys = ["group", "source", "name", "standby", "parent"].map(|name| key(read, name));
        for (label, is_listed) in [("Graph", true), ("DroppedGraph", false)] {
            for node in nodes(read, label)? {
                let [group, source, name, standby, parent] =
                    keys.map(|key| property(read, node.into(), key));
                let (Value::Int(number), Value::String(name)) = (group?, name?) else {
                    return Err(RegistryError::Malformed(node));
                };
                let group = number.cast_unsigned();
                if is_listed {
                    lineage.names.insert(group, name);
                }
                let source = source?;
                if source.is_null() && !(is_listed && parent?.is_null()) {
                    lineage.unlinked.insert(group);
                }
                if let Value::Int(source) = source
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

    /// The source of the graph of a group, which is the graph itself if it is attached to none.
    fn source_of(&self, group: u64) -> u64 {
        self.sources.get(&group).copied().unwrap_or(group)
    }

    fn hand_over(&mut self, group: u64, successor: u64) {
        if self.sources_of(group).any(|source| source == successor) {
            return;
        }
        match self.sources.insert(group, successor) {
            Some(source) => self.sources.insert(successor, source),
            None => self.sources.remove(&successor),
        };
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
        let mut lineage = Lineage::read(&self.state())?;
        lineage.hand_over(group, successor);
        [group, successor]
            .into_iter()
            .try_for_each(|group| self.set_source(group, lineage.source_of(group)))
    }
}

impl Database {
    /// The lineage with the links that a release without sources has left out. They follow from the parents in the history of `system`,
    /// and from the releases that were promoted by alias.
    pub(super) fn completed_lineage(&self, records: &Records<'_>) -> Result<Lineage, QueryError> {
        let mut lineage = Lineage::read(&records.state())?;
        if lineage.unlinked.is_empty() {
            return Ok(lineage);
        }
        let mut parents = self.former_parents()?;
        parents.retain(|group, _| lineage.unlinked.contains(group));
        lineage.sources.extend(parents);
        let text = "MATCH (r:Release {state: 'promoted', way: 'alias'}) RETURN r {.group, .candidate} ORDER BY r.number";
        for release in records.run(text, [])? {
            if lineage.unlinked.contains(&release.count("candidate")) {
                lineage.hand_over(release.count("group"), release.count("candidate"));
            }
        }
        Ok(lineage)
    }

    /// Stores the links that a release without sources has left out.
    pub(crate) fn link_copies(&self) -> Result<(), RegistryError> {
        if Lineage::read(&self.system.graph().read_latest())?
            .unlinked
            .is_empty()
        {
            return Ok(());
        }
        let by = registry::doing(registry::own(), "link copies to their sources".to_owned());
        self.change_graphs(&by, |records| {
            let (stored, completed) = (Lineage::read(&records.state())?, self.completed_lineage(records)?);
            let moved = completed.sources.keys().filter(|group| stored.source_of(**group) != completed.source_of(**group));
            let links = stored.unlinked.iter().chain(moved).map(|group| Value::list([*group, completed.source_of(*group)].map(int)));
            let text = "MATCH (g:Graph|DroppedGraph) UNWIND [link IN $links WHERE link[0] = g.group] AS link SET g.source = link[1]";
            records.run(text, [("links", Value::List(links.collect()))]).map(drop)
        })
    }
}
