//! Variable-length patterns, quantified path patterns and shortest paths.

mod bidirectional;
mod breadth_first;
mod by_length;
pub(crate) mod distances;
mod neighbours;
mod pruning;
pub(crate) mod quantified;
mod read_ahead;
pub(crate) mod shared_search;
pub(crate) mod shortest;
pub(crate) mod variable_length;
