//! The integration tests of `retrograph-client`, linked as one program.

mod administration;
mod certificates;
mod failures;
mod queries;
mod security;
mod time;
mod transactions;
