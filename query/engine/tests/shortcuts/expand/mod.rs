//! Expansions and joins.

mod anti_join;
mod chains;
mod cycles;
mod end_labels;
mod hubs;
mod joins;
mod list_heads;
mod optional;
mod pattern_factorization;
mod type_narrowing;
