//! The integration tests of `retrograph-graph`, linked as one program.

#![allow(
    clippy::panic,
    clippy::unwrap_used,
    reason = "a test fails by panicking"
)]

mod beside_times;
mod builds;
mod bulk;
mod busy_pages;
mod created;
mod edited;
mod fulltext;
mod fuzz;
mod history;
mod install;
mod isolation;
mod leadership;
mod model;
mod nearest;
mod page_cache;
mod provenance;
mod redaction;
mod rule_seeks;
mod rules;
mod scattered;
mod series;
mod shapes;
mod spilled;
mod staged;
mod valid;
mod verify;
mod watched;
