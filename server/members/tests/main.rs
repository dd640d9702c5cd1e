//! The integration tests of `retrograph-members`, linked as one program.

mod calls;
mod fixture;
mod group;
mod refusals;
mod streams;
