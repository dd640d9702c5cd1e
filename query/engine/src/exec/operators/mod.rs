//! The operators of a plan, by family. [`dispatch`](super::dispatch) hands each batch to its operator.

pub(crate) mod aggregate;
pub(crate) mod expand;
pub(crate) mod join;
pub(crate) mod load_csv;
pub(crate) mod path;
pub(crate) mod scan;
pub(crate) mod sort;
pub(crate) mod subquery;
pub(crate) mod temporal;
pub(crate) mod unwind;
pub(crate) mod write;
