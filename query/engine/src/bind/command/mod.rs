//! Statements that are no queries: schema, administration, SHOW and USE.

mod administration;
mod index_options;
mod policy;
mod schema;
mod use_graph;
mod vector_index;
