//! Access to the graph `system` for features that keep their own records there, on behalf of users.

use retrograph_engine::QueryError;
use retrograph_graph::ids::Version;
pub use retrograph_server::{Record, Records};

use super::Directory;
use crate::Author;

impl Directory {
    /// The incarnation of `system`. It changes when `system` is restored or recovered, which may lose records.
    #[must_use]
    pub fn incarnation(&self) -> u64 {
        self.system
            .identity()
            .map_or(1, |identity| identity.incarnation)
    }

    /// A read-only transaction that sees all that was acknowledged, as far as a majority can be reached.
    ///
    /// # Errors
    /// The system graph cannot be read.
    pub fn records(&self) -> Result<Records<'_>, QueryError> {
        self.has_news()?;
        self.database.records()
    }

    /// Runs `work` in a serializable transaction, and commits it durably unless `work` fails. Returns the version, too.
    ///
    /// # Errors
    /// This member does not lead `system`, `work` fails, or the commit does.
    pub fn change_records<T>(
        &self,
        author: &Author,
        activity: &str,
        work: impl Fn(&Records<'_>) -> Result<T, QueryError>,
    ) -> Result<(T, Version), QueryError> {
        let _changing = self.changing.lock();
        self.database
            .change_records(&author.clone().commit(activity), work)
    }
}
