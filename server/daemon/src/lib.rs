//! Assembles a server from its settings, and runs sessions on a data directory, within any process.
//!
//! `retrograph serve` is a [`Daemon`], and `retrograph query` on a data directory is a [`Session`]. A test or another
//! program gets the same by calling this crate:
//!
//! ```no_run
//! # fn serve(settings: &retrograph_config::Settings) -> Result<(), retrograph_daemon::DaemonError> {
//! let daemon = retrograph_daemon::Daemon::start(settings)?;
//! let address = daemon.server().bolt_address();
//! let running = daemon.spawn()?;
//! // Drivers connect to `address`.
//! running.stop()
//! # }
//! ```
//!
//! The crate prints nothing, handles no signals and installs no log subscriber. These are left to the program.

pub mod address_file;
#[cfg(feature = "backup")]
mod backups;
pub mod check;
mod daemon;
mod database;
mod error;
mod extensions;
pub mod index_builds;
mod local;
pub mod member;
mod not_built;
mod options;
mod session;

#[cfg(feature = "backup")]
pub use backups::backup_options;
pub use daemon::{Daemon, OpenedDaemon, RunningDaemon};
pub use database::{actor, read_csv_from, read_passphrase};
pub use error::DaemonError;
pub use extensions::extensions;
pub use local::{Opening, local_settings, open};
pub use options::CONSOLE_ADDRESS;
pub use session::{Session, SessionError};
