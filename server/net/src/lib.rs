//! What a server listens on.
//!
//! ```text
//!   listener ── accept, TLS ──▶ socket ──▶ bolt: a task for each connection  ─┐
//!   listener ── accept, TLS ──▶ socket ──▶ http: a bolt task for each query   ─┤
//!   listener ── accept, TLS ──▶ socket ──▶ grpc: a task for each call         ─┴─▶ workers ──▶ engine
//! ```
//!
//! A [`Server`] has a listener for each protocol it is to speak. They share the database, who may connect,
//! the certificate, the limits and the stop. What is common to protocols is here: whom a client acts for
//! (`identity`), what its transactions are about (`target`), what it is told of errors (`failures`). What a
//! protocol adds is in its folder. A server that is a member of a cluster has a [`Cluster`](retrograph_cluster::Cluster) too.

mod admission;
mod authorization;
pub mod bolt;
pub mod client_certificate;
mod connections;
mod failures;
pub mod grpc;
pub mod http;
mod identity;
mod ledger;
mod metrics;
mod open_files;
mod overview;
mod relayed;
mod server;
mod shared_task;
mod socket;
mod stall;
mod target;
mod tcp;
mod timer;
pub mod tls;
pub mod traces;
mod workers;

pub use admission::TurnOptions;
pub use identity::Access;
pub use open_files::{OpenFiles, allow_most_open_files, allow_open_files};
pub use retrograph_admission::{Settings as AdmissionSettings, machine_bytes};
pub use server::{ListenError, Options, Protection, Server, Stop};
