//! Access as code: roles, grants, policies, limits, budgets and flags in a file.
//!
//! Both a file and the graph `system` are read as [`Rules`], a flat map in which each value has one canonical form. A plan
//! is the difference between two such maps. Its impact is found by writing the difference in a transaction that is never
//! committed, and replaying receipts under the users and policies of that transaction.

mod file;
mod history;
mod impact;
mod live;
mod patch;
mod plan;
mod procedures;
mod references;
mod rule;
mod setting;
mod write;

use retrograph_engine::{QueryError, RuntimeError};
use retrograph_extension::Fate;
use retrograph_extension::{Extension, Registry};
use retrograph_graph::value::Value;
use retrograph_server::failed;

pub use history::{History, Step};
pub use live::read as live_rules;
pub use plan::apply_for_graph;
pub use rule::{Change, Kind, Rule, Rules};

/// The procedures `access.*`.
pub struct Feature;

impl Extension for Feature {
    fn register(&self, registry: &mut Registry<'_>) -> std::io::Result<()> {
        registry.record("AccessApplied", Fate::Server)?;
        registry.procedures_for_users(procedures::entries());
        Ok(())
    }
}

fn refused(message: impl Into<String>) -> QueryError {
    RuntimeError::argument(message).into()
}

const fn int(number: u64) -> Value {
    Value::Int(number.cast_signed())
}
