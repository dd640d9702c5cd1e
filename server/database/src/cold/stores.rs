//! What the database remembers so that no cold file outlives its graph: the stores that graphs have left, and whose lists are whose.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use retrograph_graph::cold::MEMBERS;
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::value::Value;
use retrograph_graph::{CommitInfo, Graph, GraphError};
use retrograph_raft::GroupId;

use crate::database::{Database, DatabaseError};
use crate::registry::{self, GraphInfo, RegistryError, key, nodes, property};
use crate::typed_records::Field as _;

crate::record! {
    /// A store that may have files which no graph needs any more, because a graph was dropped or has moved to another store.
    pub struct FormerStore: "FormerColdStore" {
        /// Its URL.
        "url" => url: Arc<str>,
        /// When a graph last left it.
        "noted" => noted: SystemTime,
    }
}

/// A graph that needs cold files, with the names by which a store knows it.
#[derive(Clone)]
pub struct Holder {
    /// The graph.
    pub graph: Arc<Graph>,
    /// The [timeline](Database::timeline) of its database.
    pub timeline: String,
    /// Its group in that timeline.
    pub group: u64,
}

fn timeline_of(id: [u8; 16], incarnation: u64) -> String {
    format!("{:032x}.{incarnation}", u128::from_be_bytes(id))
}

fn failed(error: retrograph_engine::QueryError) -> DatabaseError {
    RegistryError::Change(error.into()).into()
}

impl Database {
    /// The name of this database that a restore or a recovery changes. Groups stand for the same graphs only within one timeline.
    #[must_use]
    pub fn timeline(&self) -> String {
        let identity = self.system.graph().identity();
        identity.map_or_else(String::new, |it| timeline_of(it.graph, it.incarnation))
    }

    /// The timelines from which this one was restored or recovered.
    #[must_use]
    pub fn former_timelines(&self) -> Vec<String> {
        let (own, entries) = (self.timeline(), self.system.graph().incarnation_entries());
        let parents = entries.iter().map(|entry| entry.parent);
        parents
            .map(|(id, incarnation)| timeline_of(id, incarnation))
            .filter(|it| *it != own)
            .collect()
    }

    /// The graph of a group as a holder of cold files.
    #[must_use]
    pub fn cold_holder(&self, group: u64, graph: &Arc<Graph>) -> Holder {
        Holder {
            graph: Arc::clone(graph),
            timeline: self.timeline(),
            group,
        }
    }

    /// When each dropped graph was dropped, by its group. A copy that is being made counts as dropped everywhere but on the leader of
    /// the cluster, so other members get no answer.
    ///
    /// # Errors
    /// `system` cannot be read.
    pub fn drop_times(&self) -> Result<Option<HashMap<u64, SystemTime>>, DatabaseError> {
        // No copy begins or ends meanwhile.
        let _opening = self.opening.lock();
        let (system, unfinished) = (self.system.graph(), self.unfinished.lock().clone());
        let (read, mut times) = (system.read_latest(), HashMap::new());
        for node in nodes(&read, "DroppedGraph")? {
            let group =
                property(&read, node.into(), key(&read, "group")).map_err(RegistryError::from)?;
            let group = u64::from_value(&group);
            let time = || -> Result<_, GraphError> {
                let dropped = read.next_change(node.into(), Version(0))?;
                dropped
                    .map(|version| system.version_time(version))
                    .transpose()
            };
            let time = time().map_err(RegistryError::from)?;
            times.extend(
                group
                    .filter(|group| !unfinished.contains(&GroupId(*group)))
                    .zip(time),
            );
        }
        Ok(self.leads().then_some(times))
    }

    /// The stores that may have files which no graph needs any more.
    ///
    /// # Errors
    /// `system` cannot be read.
    pub fn former_cold_stores(&self) -> Result<Vec<FormerStore>, DatabaseError> {
        self.records()
            .and_then(|records| records.find(&[]))
            .map_err(failed)
    }

    /// Stops looking after a former store, unless a graph has left it again meanwhile. Without `by`, the server itself does so.
    ///
    /// # Errors
    /// `system` cannot be changed here.
    pub fn forget_cold_store(
        &self,
        store: &FormerStore,
        by: Option<CommitInfo>,
    ) -> Result<(), DatabaseError> {
        let by = registry::doing(
            by.unwrap_or_else(registry::own),
            format!("forget the cold store {}", store.url),
        );
        let key = [
            ("url", store.url.to_value()),
            ("noted", store.noted.to_value()),
        ];
        self.change_records(&by, |records| records.delete::<FormerStore>(&key))
            .map(drop)
            .map_err(failed)
    }

    /// The object stores that a graph uses: that of its settings, and those of its files if this member has the graph.
    pub(crate) fn cold_stores_of(
        &self,
        info: &GraphInfo,
    ) -> Result<BTreeSet<Arc<str>>, DatabaseError> {
        let group = GroupId(info.group);
        let periods = registry::retention::all(self.system.graph())?.remove(&group);
        let mut urls = BTreeSet::from_iter(periods.and_then(|it| it.store).map(|it| it.url));
        if let Some(graph) = self.graph_of(group) {
            urls.extend(
                graph
                    .tiers()
                    .files
                    .iter()
                    .map(|file| Arc::clone(&file.store)),
            );
        }
        urls.remove(MEMBERS);
        Ok(urls)
    }

    /// Notes that a graph is about to leave some stores.
    pub(crate) fn note_cold_stores(
        &self,
        urls: BTreeSet<Arc<str>>,
        by: &CommitInfo,
    ) -> Result<(), DatabaseError> {
        let noted = self.system.graph().now();
        for url in urls {
            let (key, store) = (
                [("url", Value::String(Arc::clone(&url)))],
                FormerStore { url, noted },
            );
            self.change_records(by, |records| records.save(&key, &store))
                .map_err(failed)?;
        }
        Ok(())
    }
}
