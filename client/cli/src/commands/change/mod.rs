//! The commands with which a change is tried out before it matters.

pub mod drill;
pub mod release;
