//! Lets a feature stand between a change of users and its commit.

use std::cell::RefCell;
use std::sync::Arc;

use retrograph_engine::{QueryError, RuntimeError};
use retrograph_graph::ids::Version;
use retrograph_server::{Database, Records};

use super::Directory;
use crate::Author;

/// Makes a change of users, roles or credentials in a transaction on `system`. It may be called again after a conflict.
pub type UserChange<'c> = dyn Fn(&Records<'_>) -> Result<(), QueryError> + 'c;

/// Decides by the outcome of a change whether its author may make it.
pub trait Guard: Send + Sync {
    /// Makes and commits a change, or refuses it.
    ///
    /// # Errors
    /// The change is refused, or fails.
    fn commit(
        &self,
        database: &Database,
        author: &Author,
        activity: &str,
        change: &UserChange<'_>,
    ) -> Result<Version, QueryError>;
}

impl Directory {
    /// Passes all changes of users by users to a guard. Only the first call counts.
    pub fn guard_by(&self, guard: Arc<dyn Guard>) {
        self.guard.get_or_init(|| guard);
    }

    /// The guard, unless the author is the program itself or the owner of the files.
    pub(super) fn guard_for(&self, author: &Author) -> Option<&dyn Guard> {
        author.user.as_ref().and(self.guard.get()).map(Arc::as_ref)
    }

    /// As [`Self::change_records`], for work that may change users, roles or credentials.
    ///
    /// # Errors
    /// As there, or the guard refuses.
    pub fn change_users<T>(
        &self,
        author: &Author,
        activity: &str,
        work: impl Fn(&Records<'_>) -> Result<T, QueryError>,
    ) -> Result<(T, Version), QueryError> {
        let Some(guard) = self.guard_for(author) else {
            return self.change_records(author, activity, work);
        };
        let (_changing, result) = (self.changing.lock(), RefCell::new(None));
        let change =
            |records: &Records<'_>| work(records).map(|done| drop(result.replace(Some(done))));
        let version = guard.commit(&self.database, author, activity, &change)?;
        let result = result
            .into_inner()
            .ok_or_else(|| RuntimeError::argument("the guard has not made the change"))?;
        Ok((result, version))
    }
}
