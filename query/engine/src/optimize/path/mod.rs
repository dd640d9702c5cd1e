//! Rules for variable-length patterns and shortest paths.

pub(crate) mod reachability;
pub mod shared_search;
pub(crate) mod shortest_predicates;
