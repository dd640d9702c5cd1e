//! The integration tests of `retrograph-net`, linked as one program.

#![allow(
    clippy::panic,
    clippy::unwrap_used,
    reason = "a test fails by panicking"
)]

mod administration;
mod admission;
mod bolt;
mod client_certificates;
mod extensions;
mod fixture;
mod governance;
mod grpc;
mod http;
mod isolation;
mod log;
mod policies;
mod privacy;
mod psi;
mod query_api;
mod releases;
mod rights;
mod secrets;
mod tenants;
mod tls;
mod tokens;
mod traces;
mod users;
