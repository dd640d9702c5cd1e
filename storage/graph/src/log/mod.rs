//! The log of a graph: its entries, how a leader orders commits, and how a replica applies and reads them.

pub mod apply;
pub mod commit;
pub(crate) mod commit_scan;
mod commit_times;
pub mod effect;
pub mod entry;
pub mod incarnation;
pub(crate) mod leadership;
pub(crate) mod marks;
pub(crate) mod outcomes;
pub(crate) mod provenance;
mod rebuild;
pub(crate) mod replica;
pub mod replicate;
pub(crate) mod sequencer;
pub(crate) mod stage;
pub(crate) mod touch_index;
pub(crate) mod touched;
mod version_cache;
