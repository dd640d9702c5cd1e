//! A server: the data directory, open to clients until it is stopped.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, JoinHandle};

use retrograph_config::Settings;
use retrograph_identity::{Authenticator, Directory, ensure_admin, procedures, read_issuers};
use retrograph_net::{Access, Options, Server, Stop, machine_bytes};
use retrograph_raft::MemberId;
use retrograph_server::{Database, DatabaseError, MemberIdentity, OpenOptions};
use tracing::{info, warn};

use crate::database::{actor, disabled_rules, limit_queries, read_csv_from, read_passphrase};
use crate::member::Member;
use crate::options::{caches, options};
use crate::{DaemonError, address_file, check, not_built};

/// The last format that every released member writes.
const FORMAT_LEVEL_MIN: usize = 5;

/// A server whose data directory is open, and which does not listen for clients yet.
pub struct OpenedDaemon {
    options: Options,
    new_credential: Option<PathBuf>,
    database: Arc<Database>,
    member: Option<Member>,
}

/// A server that listens. It answers clients once it [runs](Self::run).
pub struct Daemon {
    server: Server,
    console_url: Option<String>,
    database: Arc<Database>,
    member: Option<Member>,
}

/// A server that runs on a thread of its own. Dropping it stops the server.
pub struct RunningDaemon {
    stop: Stop,
    thread: Option<JoinHandle<Result<(), DaemonError>>>,
}

impl OpenedDaemon {
    /// Opens the data directory, by itself or as the member of a cluster that it belongs to. A new directory is given its
    /// first graph and its first user.
    ///
    /// # Errors
    /// The settings, or the files and addresses that they name, cannot be used.
    pub fn open(settings: &Settings) -> Result<Self, DaemonError> {
        let data = &settings.general.data;
        // A server that has the data directory has the addresses too, and the lock gives the better message.
        if address_file::find(data).is_none() {
            check::listeners(settings)?;
        }
        disabled_rules(&settings.engine)?;
        not_built::check_repository(&settings.backup)?;
        if settings.cluster.required && MemberIdentity::read(data)?.is_none() {
            return Err(DaemonError::NoMember(data.clone()));
        }
        let hold = settings.general.format_level;
        if hold.is_some_and(|level| level < FORMAT_LEVEL_MIN) {
            return Err(DaemonError::FormatLevel);
        }
        Database::hold_formats(
            data,
            hold.map(|level| u32::try_from(level).unwrap_or(u32::MAX)),
        )?;
        Database::notice_backup(data)?;
        let (database, member) = match MemberIdentity::read(data)? {
            None => {
                let options = OpenOptions {
                    create: true,
                    caches: caches(&settings.caches),
                };
                (Database::open(data, options)?, None)
            }
            Some(identity) => {
                let member = Member::open(settings, identity)?;
                (Arc::clone(&member.database), Some(member))
            }
        };
        not_built::check_records(&database)?;
        if let Err(refusal) = database.check_confirmed_or_scratch(
            "admits only administrators, deletes nothing and makes no backups",
        ) {
            tracing::warn!("{refusal}");
        }
        if let Some(region) = &settings.general.region {
            database.run_in_region(region)?;
        }
        limit_queries(&database, &settings.engine)?;
        database.trust_stale_users(settings.access.trust_stale_users);
        read_csv_from(&database, &settings.general)?;
        if let Some(path) = &settings.receipts.passphrase_file {
            database.seal_keys_with(read_passphrase(path)?);
        }
        if database.sets_up() {
            create_first_graph(&database, settings.general.default_graph.as_deref())?;
        }
        let (access, new_credential) = match settings.access.open {
            true => (
                Access::Open {
                    actor: actor(settings.access.actor.as_deref()),
                },
                None,
            ),
            false => users(&database, settings.access.token_issuers.as_deref())
                .map_err(DaemonError::Users)?,
        };
        // This comes after the commits that set a new database up, with which it would conflict.
        if let Some((member, region)) = member.as_ref().zip(settings.general.region.as_ref()) {
            member.cluster.announce_region(region);
        }
        let options = Options {
            cluster: member.as_ref().map(|member| Arc::clone(&member.cluster)),
            ..options(settings, access)
        };
        Ok(Self {
            options,
            new_credential,
            database,
            member,
        })
    }

    /// The file with the password of the user `admin`, if that user has just been created.
    #[must_use]
    pub fn new_credential(&self) -> Option<&Path> {
        self.new_credential.as_deref()
    }

    /// Listens for clients, and tells the commands on this machine where.
    ///
    /// # Errors
    /// An address or a certificate cannot be used.
    pub fn listen(self) -> Result<Daemon, DaemonError> {
        let Self {
            options,
            database,
            member,
            ..
        } = self;
        let is_plain = options.tls.is_none();
        let server = Server::listen(Arc::clone(&database), options);
        let server = server.map_err(|error| DaemonError::Listen(error.into()))?;
        // What others reach may be encrypted, for a name that this machine does not go by.
        let plain = server
            .grpc_address()
            .filter(|address| is_plain && address.ip().is_loopback());
        if let Some(address) = server.local_address().or(plain)
            && let Err(error) = address_file::leave(database.path(), address)
        {
            warn!(%error, "commands on this machine do not find the server by its data directory");
        }
        let console_url = server
            .console_address()
            .map(|address| url_of(address, is_plain));
        if let Err(error) = address_file::leave_console(database.path(), console_url.as_deref()) {
            warn!(%error, "`retrograph console` does not find the server by its data directory");
        }
        Ok(Daemon {
            server,
            console_url,
            database,
            member,
        })
    }
}

impl Daemon {
    /// Opens the data directory and listens.
    ///
    /// # Errors
    /// The settings, or the files and addresses that they name, cannot be used.
    pub fn start(settings: &Settings) -> Result<Self, DaemonError> {
        OpenedDaemon::open(settings)?.listen()
    }

    /// The listeners: their addresses, and what stops them.
    #[must_use]
    pub const fn server(&self) -> &Server {
        &self.server
    }

    /// The address of the console for a browser on this machine, without a path.
    #[must_use]
    pub fn console_url(&self) -> Option<&str> {
        self.console_url.as_deref()
    }

    /// The database. The data directory stays locked for as long as a clone of it lives.
    #[must_use]
    pub const fn database(&self) -> &Arc<Database> {
        &self.database
    }

    /// In a cluster, the id of this member and where it listens for the others.
    #[must_use]
    pub fn member(&self) -> Option<(MemberId, SocketAddr)> {
        self.member
            .as_ref()
            .map(|member| (member.id, member.network.address()))
    }

    /// Serves until it is [stopped](Server::stop). Then everything is made durable, so that the next start is quick.
    ///
    /// # Errors
    /// The data cannot be made durable.
    pub fn run(self) -> Result<(), DaemonError> {
        let Self {
            server,
            database,
            member,
            ..
        } = self;
        info!(
            version = env!("CARGO_PKG_VERSION"),
            memory_bytes = machine_bytes(),
            "serving"
        );
        let is_serving = AtomicBool::new(true);
        let served = thread::scope(|scope| {
            // A member opens all its graphs.
            if member.is_none() {
                let resume = || database.resume_retention(&|| is_serving.load(Ordering::Relaxed));
                thread::Builder::new().spawn_scoped(scope, resume)?;
            }
            server.run();
            is_serving.store(false, Ordering::Relaxed);
            Ok(())
        });
        served.map_err(DaemonError::Thread)?;
        address_file::withdraw(database.path());
        info!("stopping: making everything durable");
        database.flush()?;
        drop(database);
        if let Some(member) = member {
            member.close();
        }
        info!("stopped");
        Ok(())
    }

    /// Runs the server on a thread of its own.
    ///
    /// # Errors
    /// The thread cannot be started.
    pub fn spawn(self) -> Result<RunningDaemon, DaemonError> {
        let stop = self.server.stop();
        let thread = thread::Builder::new().name("retrograph-daemon".to_owned());
        let thread = thread
            .spawn(move || self.run())
            .map_err(DaemonError::Thread)?;
        Ok(RunningDaemon {
            stop,
            thread: Some(thread),
        })
    }
}

impl RunningDaemon {
    /// Stops the server, and waits until the data directory is closed.
    ///
    /// # Errors
    /// The data cannot be made durable.
    pub fn stop(mut self) -> Result<(), DaemonError> {
        self.end()
    }

    fn end(&mut self) -> Result<(), DaemonError> {
        self.stop.stop();
        let ended = self.thread.take().map(JoinHandle::join);
        ended.map_or(Ok(()), |ended| ended.unwrap_or(Err(DaemonError::Panicked)))
    }
}

impl Drop for RunningDaemon {
    fn drop(&mut self) {
        if let Err(error) = self.end() {
            warn!(%error, "the server has not stopped in good order");
        }
    }
}

/// The URL by which this machine reaches an HTTP listener.
fn url_of(address: SocketAddr, is_plain: bool) -> String {
    let scheme = if is_plain { "http" } else { "https" };
    // A certificate names localhost more often than its address.
    let is_localhost = !is_plain && address.ip() == Ipv4Addr::LOCALHOST;
    match is_localhost || address.ip().is_unspecified() {
        true => format!("{scheme}://localhost:{}", address.port()),
        false => format!("{scheme}://{address}"),
    }
}

/// Creates the default graph if it is missing, or else a first graph if there is none.
fn create_first_graph(database: &Database, default: Option<&str>) -> Result<(), DatabaseError> {
    match default.map(|name| (name, database.graph(name))) {
        Some((name, Err(DatabaseError::NoSuchGraph { .. }))) => {
            database.create_graph(name).map(drop)
        }
        Some((_, Err(DatabaseError::Elsewhere { .. }))) => Ok(()),
        Some((_, found)) => found.map(drop),
        // The tools of Neo4j use this name unless they are told another.
        None if database.graphs()?.is_empty() => database.create_graph("neo4j").map(drop),
        None => Ok(()),
    }
}

/// Lets the users of the database in. If there is none, it creates the first and returns the file with the password.
fn users(
    database: &Arc<Database>,
    issuers: Option<&Path>,
) -> Result<(Access, Option<PathBuf>), Box<dyn std::error::Error + Send + Sync>> {
    // A wrong file is refused before the first user is created, so that the place of the password is always told.
    let issuers = issuers.map(read_issuers).transpose()?;
    let directory = Arc::new(Directory::open(Arc::clone(database))?);
    let mut authenticator = Authenticator::new(Arc::clone(&directory));
    if let Some(issuers) = issuers {
        authenticator = authenticator.with_issuers(issuers)?;
    }
    let new_credential = match database.sets_up() {
        true => ensure_admin(&directory, database.path())?,
        false => None,
    };
    let authenticator = Arc::new(authenticator);
    for procedure in procedures(&authenticator) {
        database.engine().register_procedure(procedure);
    }
    Ok((Access::Users(authenticator), new_credential))
}
