//! The gRPC services over real sockets.

mod access;
pub mod call;
mod imports;
mod jobs;
mod limits;
mod query;
mod schema;
mod time;
mod transactions;
