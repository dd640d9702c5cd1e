//! Valid time: when in the world each state of an element holds.

pub(crate) mod asserted_times;
pub(crate) mod timeline;
