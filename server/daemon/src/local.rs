//! Opens a data directory for a command or for the Python package, without a server.

use std::path::Path;
use std::sync::Arc;

use retrograph_config::{Loaded, Settings, Sources, load};
use retrograph_extension::{Environment, Host};
use retrograph_server::{Database, OpenOptions};

use crate::database::limit_queries;
use crate::{DaemonError, extensions, not_built};

/// How the variables of the environment begin that apply without a server.
const VARIABLES: [&str; 4] = [
    "RETROGRAPH_ENGINE_",
    "RETROGRAPH_COLD_",
    "RETROGRAPH_BACKUP_CREDENTIALS_FILE",
    "RETROGRAPH_BACKUP_METADATA_SERVICE",
];

/// How a data directory is opened.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Opening {
    /// The directory must exist. A backup is only read.
    Existing,
    /// The directory must exist. A backup becomes a restored database.
    TakingOver,
    /// The directory is made if there is none. A backup is only read.
    OrCreate,
    /// No byte of the directory changes.
    ToRead,
}

/// What the environment says about a database without a server.
#[must_use]
pub fn local_settings() -> Loaded {
    let applies = |name: &str| VARIABLES.iter().any(|start| name.starts_with(start));
    let environment = std::env::vars_os().filter(|(name, _)| applies(&name.to_string_lossy()));
    load(&Sources {
        environment: environment.collect(),
        ..Sources::default()
    })
}

/// Opens a data directory with all features. No request is sent to an object store.
///
/// # Errors
/// The directory cannot be opened or needs a feature that is not built, or the settings name an unknown rule.
pub fn open(
    path: &Path,
    opening: Opening,
    settings: &Settings,
) -> Result<Arc<Database>, DaemonError> {
    let database = match opening {
        Opening::Existing | Opening::OrCreate if Database::is_kept_backup(path)? => {
            Database::open_to_read(path)?
        }
        Opening::Existing => Database::open(path, OpenOptions::default())?,
        Opening::TakingOver => {
            Database::notice_backup(path)?;
            Database::open(path, OpenOptions::default())?
        }
        Opening::OrCreate => Database::open(path, OpenOptions::creating())?,
        Opening::ToRead => Database::open_to_read(path)?,
    };
    database.note_no_backup();
    not_built::check_records(&database)?;
    limit_queries(&database, &settings.engine)?;
    Host::load(&database, Environment::default(), &extensions(settings))
        .map_err(DaemonError::Thread)?;
    Ok(database)
}
