//! Backups in object stores, the archive of the log, and recovery to any moment.
//!
//! A [`Repository`] holds encrypted objects that never change:
//!
//! ```text
//! repository.json        the format, the public key, and the id of the database that it belongs to
//! index/<id>             a backup: the signed tree heads of its graphs, and where their files are; written last
//! chunks/<xx>/<hash>_…   pieces of files, named by a keyed hash of their content and shared between backups
//! log/<hour>/<id>        a segment of the archive: new log entries of all graphs that one member leads
//! trash/<id>             chunks that a later prune deletes
//! ```
//!
//! A graph is restored from its files in a backup, and then applies the archived entries up to the wanted moment.
//! [`Backups`] does the work that needs a database, and a [`Service`] does it on a schedule. Listing, verifying, pruning and
//! restoring everything need only the repository. `docs/internals/backup.md` gives the reasons for this design.

mod archive;
mod backups;
mod catalog;
mod chunks;
mod cold;
mod create;
mod erasures;
mod error;
mod feature;
mod holds;
mod index;
mod job;
mod key;
mod listing;
mod metrics;
mod name;
mod prune;
mod reach;
mod remote;
mod repository;
mod restore;
mod segment;
mod service;
mod successes;
mod verify;

pub use backups::{Access, Backups, Options};
pub use error::BackupError;
pub use feature::Feature;
pub use job::Job;
pub use key::RepositoryKey;
pub use listing::{Listing, Restorable};
pub use prune::Pruned;
pub use repository::Repository;
pub use restore::{Point, Restored, RestoredGraph};
pub use retrograph_objects::Credentials;
pub use service::{Schedule, Service};
pub use verify::Verification;

/// The group of the graph `system`.
const SYSTEM_GROUP: u64 = 0;
const SYSTEM: &str = "system";
