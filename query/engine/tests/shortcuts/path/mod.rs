//! Variable-length patterns and shortest paths.

mod hierarchies;
mod searches;
mod shared_search;
mod variable_length;
