//! The commands of a platform team, which call the procedures `access.*` and `usage.*`.

pub mod access;
mod asking;
mod delivery;
mod description;
pub mod outlook;
mod outside;
mod period;
mod policy_tests;
mod propose;
pub mod report;
pub mod usage;
