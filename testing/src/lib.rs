//! What the tests of several crates share. It has no dependencies, so any crate can use it.

pub mod fuzz;
pub mod http;
pub mod object_store;
pub mod process;
pub mod skip;
pub mod wait;
