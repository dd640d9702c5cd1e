//! Queries that want only the first rows or items.

mod collect_limit;
mod early_termination;
mod top_1_per_group;
mod top_n_filter;
