//! What is read of the graph `system` once for each of its versions.

use std::sync::Arc;

use parking_lot::RwLock;
use retrograph_graph::Graph;
use retrograph_graph::ids::Version;

use super::RegistryError;

type Read<T> = fn(&Arc<Graph>) -> Result<T, RegistryError>;

/// A value as the latest version has it.
pub(crate) struct Latest<T> {
    read: Read<T>,
    known: RwLock<Option<(Version, Arc<T>)>>,
}

impl<T> Latest<T> {
    pub(crate) const fn new(read: Read<T>) -> Self {
        let known = RwLock::new(None);
        Self { read, known }
    }

    /// The value. If the graph has changed, one caller reads it, and the others wait for that.
    pub(crate) fn get(&self, system: &Arc<Graph>) -> Result<Arc<T>, RegistryError> {
        let current = |known: &Option<(Version, Arc<T>)>| match known {
            Some((version, value)) if *version == system.latest() => Some(Arc::clone(value)),
            _ => None,
        };
        if let Some(value) = current(&self.known.read()) {
            return Ok(value);
        }
        let mut known = self.known.write();
        if let Some(value) = current(&known) {
            return Ok(value);
        }
        // The version is taken first, so that a commit in between has the value read again.
        let version = system.latest();
        let value = Arc::new((self.read)(system)?);
        *known = Some((version, Arc::clone(&value)));
        Ok(value)
    }
}
