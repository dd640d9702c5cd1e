//! The commands of a platform team, which call the procedures `access.*` and `usage.*`.

#[cfg(feature = "access")]
pub mod access;
mod asking;
mod delivery;
#[cfg(feature = "access")]
mod description;
pub mod forecast;
mod outside;
mod period;
#[cfg(feature = "access")]
mod policy_tests;
#[cfg(feature = "access")]
mod propose;
pub mod report;
pub mod usage;
pub mod why;
