//! Subqueries and memoisation.

mod batching;
mod memoize;
mod neighbour_test;
