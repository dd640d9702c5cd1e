//! Clauses and procedures that write.

pub(crate) mod after_commits;
mod create;
mod merge_procedure;
mod set_order;
mod update;
mod vector_property;
