//! The commands about the history of a graph.

pub mod blame;
pub mod diff;
pub mod log;
pub mod retention;
pub mod tier;
pub mod undo;
