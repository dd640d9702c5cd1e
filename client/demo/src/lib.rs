//! Generates the case "harbor": the people, companies and payments of an investigation, as a history of commits.
//!
//! A [`Case`] of one size is the same on every machine. `retrograph demo` loads it.

mod calendar;
mod case;
mod change;
mod dice;
mod names;
mod story;

pub use calendar::DAYS;
pub use case::{Case, NAME, Size};
pub use change::{CaseCommit, Change, NodeKey, Properties, RelationshipKey};
