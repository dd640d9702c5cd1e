//! Copies of graphs, and what becomes of the records of `system` when a graph is forked, restored, replaced, renamed or dropped.
//!
//! Every such change is one commit of `system`, and is made in [`changes`]. What belongs to a graph is bound to its group, so that
//! a rename or an alias changes nothing about it. Only grants name a graph.
//!
//! A copy gets the [settings](Settings) of its [origin], and stays covered by the denials of its source; see [`lineage`]. A feature
//! declares the [`Fate`] of each kind of its records.

mod changes;
mod denials;
mod fate;
mod fork;
mod lineage;
mod origin;
pub(crate) mod procedures;
mod settings;

pub use denials::{Inherited, Policies};
pub use fate::Fate;
pub(crate) use fate::Fates;
pub use fork::ForkError;
pub use settings::{SettingKind, Settings};

use retrograph_graph::value::Value;

/// A group or another number as `system` stores it.
const fn int(number: u64) -> Value {
    Value::Int(number.cast_signed())
}
