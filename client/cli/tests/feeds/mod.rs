//! Data from outside: adapters, Singer taps, and what Neo4j's tutorials do. `tests/feeds` and `tests/formats` use the real
//! counterparts.

mod adapters;
mod singer;
mod tutorials;

use crate::support::Retrograph;

/// The rows of a query without their header, with semicolons between them.
#[track_caller]
fn rows(retrograph: &Retrograph, text: &str) -> String {
    Vec::from_iter(retrograph.query(text).success().lines().skip(1)).join(";")
}

fn read(retrograph: &Retrograph, name: &str) -> String {
    std::fs::read_to_string(retrograph.directory().join(name)).unwrap()
}
