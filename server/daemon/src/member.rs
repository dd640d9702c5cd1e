//! A data directory that belongs to a member of a cluster, open to the others.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use retrograph_cluster::Cluster;
use retrograph_config::Settings;
use retrograph_members::{Credentials, MemberNetwork, Options};
use retrograph_raft::{GroupOptions, MemberId};
use retrograph_server::{Database, MemberIdentity, OpenOptions};
use tokio::runtime::Runtime;
use tracing::warn;

use crate::DaemonError;
use crate::database::read_text;
use crate::options::caches;

/// The folder of a data directory that has the keys of its cluster.
pub const FOLDER: &str = "cluster";

/// The file in that folder with what this member shows to the others.
pub const CREDENTIALS: &str = "credentials.pem";

/// How long connections to other members may take to end.
const STOP_TIME: Duration = Duration::from_secs(2);

/// The member that this process is.
pub(crate) struct Member {
    pub id: MemberId,
    pub database: Arc<Database>,
    pub cluster: Arc<Cluster>,
    pub network: Arc<MemberNetwork>,
    runtime: BoundedRuntime,
}

/// A runtime whose drop waits only for a moment. A blocking task may wait for a commit, which nothing makes once the other tasks are gone.
struct BoundedRuntime(Option<Runtime>);

impl Drop for BoundedRuntime {
    fn drop(&mut self) {
        if let Some(runtime) = self.0.take() {
            runtime.shutdown_timeout(STOP_TIME);
        }
    }
}

impl Member {
    /// Opens the data directory as the member that it belongs to, and takes part from now on.
    pub fn open(settings: &Settings, identity: MemberIdentity) -> Result<Self, DaemonError> {
        let data = &settings.general.data;
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .thread_name("retrograph-member")
            .enable_all()
            .build()
            .map_err(DaemonError::Thread)?;
        let address = settings.cluster.address.as_deref();
        let address = address.unwrap_or(&identity.address).to_owned();
        let listen = match settings.cluster.listen {
            Some(listen) => listen,
            None => listen_for(&address)?,
        };
        let options = Options {
            listen,
            credentials: credentials(data)?,
            member: identity.id,
        };
        let network = MemberNetwork::listen(options, runtime.handle())
            .map_err(|error| DaemonError::MemberNetwork(error.into()))?;
        let member = retrograph_server::Member {
            id: identity.id,
            transport: network.transport(),
            runtime: runtime.handle().clone(),
            options: GroupOptions::default(),
        };
        let options = OpenOptions {
            create: false,
            caches: caches(&settings.caches),
        };
        let database = Database::open_member(data, &options, member)?;
        let cluster = Cluster::start(
            Arc::clone(&database),
            Arc::clone(&network),
            identity.id,
            runtime.handle().clone(),
        );
        if settings.cluster.balance_leaders {
            cluster.balance_leaders();
        }
        if settings.cluster.address.is_some() {
            let cluster = Arc::clone(&cluster);
            // The others may not be there yet.
            runtime.spawn_blocking(move || {
                if let Err(error) = cluster.announce(&address) {
                    warn!(
                        address,
                        error, "the other members are not told where this one is reached"
                    );
                }
            });
        }
        Ok(Self {
            id: identity.id,
            database,
            cluster,
            network,
            runtime: BoundedRuntime(Some(runtime)),
        })
    }

    /// Leaves the others to themselves. Nothing may use the database any more.
    pub fn close(self) {
        let Self {
            database,
            cluster,
            network,
            runtime,
            ..
        } = self;
        drop((cluster, database));
        network.close();
        drop(runtime);
    }
}

/// What the member of a data directory shows to the others.
fn credentials(data: &Path) -> Result<Credentials, DaemonError> {
    let path = data.join(FOLDER).join(CREDENTIALS);
    Credentials::read(&read_text(&path)?).map_err(|error| DaemonError::Credentials {
        path,
        source: error.into(),
    })
}

/// Where to listen for members that know an address.
fn listen_for(address: &str) -> Result<SocketAddr, DaemonError> {
    if let Ok(address) = address.parse::<SocketAddr>() {
        return Ok(address);
    }
    let port = address
        .rsplit_once(':')
        .and_then(|(_, port)| port.parse().ok());
    let port = port.ok_or_else(|| DaemonError::MemberAddress(address.to_owned()))?;
    Ok(SocketAddr::new(IpAddr::V4(Ipv4Addr::UNSPECIFIED), port))
}
