//! The gRPC services over real sockets.

mod access;
mod call;
mod imports;
mod jobs;
mod limits;
mod query;
mod schema;
mod time;
mod transactions;
