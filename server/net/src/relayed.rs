//! Clients that one member passes on to another.

use std::sync::Arc;

use retrograph_cluster::{Cluster, Listeners};
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use tracing::warn;

use crate::server::Shared;
use crate::{Access, bolt, grpc};

/// What a stream to another member is for.
#[derive(Serialize, Deserialize)]
pub(crate) enum About {
    /// A client of Bolt.
    Bolt(bolt::Introduction),
    /// Calls of gRPC, of all clients.
    Grpc,
}

/// Serves the clients of the other members until the server stops.
pub(crate) fn serve(
    cluster: &Cluster,
    shared: &Arc<Shared>,
    bolt: Option<Arc<bolt::Service>>,
    grpc: Option<Arc<grpc::Service>>,
    stop: watch::Receiver<bool>,
) {
    let answering = Arc::downgrade(shared);
    cluster.serve(Listeners {
        bolt_address: bolt.as_ref().map(|service| service.advertised()),
        authenticator: match &shared.access {
            Access::Users(authenticator) => Some(Arc::clone(authenticator)),
            Access::Open { .. } => None,
        },
        stop: stop.clone(),
        answer: Box::new(move |question| {
            let shared = answering.upgrade().ok_or("this member is stopping")?;
            grpc::running::answer(&shared, question)
        }),
        serve_relayed: Box::new(move |from, about, stream| {
            match (serde_json::from_slice(about), bolt.clone(), grpc.clone()) {
                (Ok(About::Bolt(introduction)), Some(service), _) => {
                    let served = service.serve_relayed(introduction, stream, stop.clone());
                    tokio::spawn(async move {
                        if let Err(error) = served.await {
                            warn!(%from, error, "a client that another member sent is not served");
                        }
                    });
                }
                (Ok(About::Grpc), _, Some(service)) => {
                    tokio::spawn(service.serve_relayed(stream, stop.clone()));
                }
                // This member does not speak the protocol, so the stream ends.
                (Ok(_), ..) => {}
                (Err(error), ..) => {
                    warn!(%from, %error, "a stream of another member is not understood")
                }
            }
        }),
    });
}
