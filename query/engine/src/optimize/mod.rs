//! The optimiser: chooses join orders and indexes while a query is bound, and then rewrites the finished plan.
//!
//! [`crate::rules`] has the table of all rules, and [`passes`] runs the rewrites in their order.

pub(crate) mod aggregate;
pub(crate) mod anti_join;
mod composite_index_selection;
mod constant_folding;
pub(crate) mod cost;
pub(crate) mod index_selection;
pub(crate) mod join_keys;
pub(crate) mod join_order;
pub(crate) mod limit;
pub(crate) mod passes;
pub(crate) mod path;
pub(crate) mod predicate_normalization;
pub(crate) mod projection;
pub(crate) mod query_graph;
