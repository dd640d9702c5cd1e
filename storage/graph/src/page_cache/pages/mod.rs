//! The kinds of pages.

pub(crate) mod adjacency;
pub(crate) mod column;
pub(crate) mod ends;
pub(crate) mod index;
pub(crate) mod label;
pub(crate) mod record;
pub(crate) mod sorted;
pub(crate) mod vector;
