//! What procedures and listings know beside the graph.

use std::sync::Arc;

use parking_lot::RwLock;
use retrograph_graph::GraphRead;

use super::activity::Activity;
use super::host_info::{HostInfo, NoHost, Servers, Setting};

/// What listings know beside the graph.
pub(crate) struct Host {
    /// The running transactions.
    pub(crate) activity: Arc<Activity>,
    /// The program around the engine.
    pub(crate) info: RwLock<Arc<dyn HostInfo>>,
    /// Lists the servers of its cluster, if it belongs to one.
    pub(crate) servers: RwLock<Option<Arc<Servers>>>,
    /// The settings of the engine.
    pub(crate) settings: RwLock<Vec<Setting>>,
    /// Forgets the cached plans and answers of the graph of a view.
    pub(crate) clear_caches: Box<dyn Fn(&GraphRead) + Send + Sync>,
}

impl Host {
    /// The settings of the engine and of the program around it, by name.
    pub(crate) fn all_settings(&self) -> Vec<Setting> {
        let mut settings = self.settings.read().clone();
        settings.extend(self.info.read().settings());
        settings.sort_by(|left, right| left.name.cmp(&right.name));
        settings
    }
}

impl Default for Host {
    fn default() -> Self {
        Self {
            activity: Arc::default(),
            info: RwLock::new(Arc::new(NoHost)),
            servers: RwLock::default(),
            settings: RwLock::default(),
            clear_caches: Box::new(|_| {}),
        }
    }
}
