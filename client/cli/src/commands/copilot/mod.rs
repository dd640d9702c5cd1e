//! The commands for copilots.

pub mod ask;
pub mod mcp;
