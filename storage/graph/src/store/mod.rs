//! The rows on disk: the ordered key-value store, the layout of keys and values, and their upkeep.

pub(crate) mod blocks;
pub mod cold;
pub mod encoding;
pub(crate) mod history;
pub(crate) mod holds;
pub(crate) mod key_list;
pub mod kv;
pub(crate) mod migration;
pub(crate) mod retention;
pub mod rows;
pub mod statistics;
pub(crate) mod versioned_read;
