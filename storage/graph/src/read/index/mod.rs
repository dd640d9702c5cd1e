//! Seeks and searches in indexes.

mod batched_seek;
pub(crate) mod composite;
pub(crate) mod fulltext;
pub(crate) mod nearest;
pub(crate) mod ordered;
mod personal;
mod range_seek;
mod row_batch;
mod seek;
