//! The services of `retrograph.v1`, one in each file.

mod admin;
pub(crate) mod changes;
mod imports;
pub(crate) mod jobs;
mod query;
pub(crate) mod schema;
mod tenants;
pub(crate) mod time;
pub(crate) mod transactions;
