//! Other versions of the graph that a view is of.

use crate::ids::{SystemTime, Version};
use crate::read::{RawRead, Result};

impl RawRead {
    /// The view of another version of the graph, older or newer, without a transaction's own writes.
    ///
    /// # Errors
    /// There is no such version yet, or the graph is not to be used any more.
    pub fn at(&self, version: Version) -> Result<Self> {
        self.note_history();
        self.graph.raw_at(version)
    }

    /// The view of the latest version of the graph.
    #[must_use]
    pub fn at_latest(&self) -> Self {
        self.note_history();
        self.graph.raw_latest()
    }

    /// The view of a version that is not older than this one, about the present of valid time.
    pub fn committed_now(&self, version: Version) -> Result<Self> {
        let latest = self.graph.raw_latest();
        latest.check_reached(version)?;
        let present = Self {
            version,
            rows: version,
            ..latest
        };
        present.check_reached(self.version)?;
        Ok(present)
    }

    /// The same view outside of its transaction.
    pub fn without_own(&self) -> Self {
        Self {
            own: None,
            ..self.clone()
        }
    }

    /// The latest version of the graph.
    #[must_use]
    pub fn latest(&self) -> Version {
        self.graph.latest()
    }

    /// The last version of the graph at or before an instant. The answer is final, which may take a while.
    ///
    /// # Errors
    /// The instant lies in the future or before the graph.
    pub fn resolve(&self, time: SystemTime) -> Result<Version> {
        self.graph.resolve(time)
    }
}
