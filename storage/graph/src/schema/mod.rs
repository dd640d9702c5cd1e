//! Names, indexes and constraints.

pub mod catalog;
pub mod index;
pub mod index_build;
pub mod vector;
