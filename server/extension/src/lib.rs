//! The one interface through which a feature joins a database.
//!
//! A feature implements [`Extension`], and tells a [`Registry`] what it adds. The result is a [`Host`], which the listeners of a
//! server ask without knowing any feature. `CONTRIBUTING.md` walks through an example.

mod environment;
mod flags;
mod host;
mod procedure;
mod registry;
mod statement;

pub use environment::{Environment, MemberLink, Members, Serving};
pub use flags::FlagState;
pub use host::Host;
pub use procedure::{Call, UnderPolicy};
pub use registry::Registry;
pub use retrograph_engine::functions::Signature;
pub use retrograph_runtime::metrics::{Exposition, Kind};
pub use retrograph_runtime::{Backoff, Round, Schedule};
pub use retrograph_server::{
    DurableJob, Fate, GraphChange, JobKind, JobStart, JobState, Outdated, RunningJob, SystemRecord,
    record,
};
pub use statement::{Ending, Statement};

/// A feature.
pub trait Extension: Send + Sync {
    /// Adds the feature to a database. It is called once for each database, in a server and in a local command alike.
    ///
    /// # Errors
    /// A thread of the feature cannot be started, or another feature owns one of its records.
    fn register(&self, registry: &mut Registry<'_>) -> std::io::Result<()>;
}

impl std::fmt::Debug for dyn Extension {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Extension")
    }
}
