//! Releases: a change of one graph is rehearsed on a fork, judged on recorded traffic, promoted and rolled back.
//!
//! ```text
//!  starting ──▶ rehearsed ──▶ promoting ──▶ promoted ──▶ rolling back ──▶ rolled back
//!      │            │
//!      └────────────┴──▶ removed
//! ```
//!
//! `start` makes two forks on standby. The *candidate* gets the change and the *baseline* does not, so the two differ in
//! nothing else, not even in their load. `check` sends recorded requests to both. `promote` either switches the aliases of
//! the graph to the candidate, or makes the change again in place.
//!
//! Each step is a commit of `system`, which has a receipt. What a step needs in order to resume or to be undone is in the
//! release's record and in the history of the graphs, never in memory alone.

mod change;
mod in_place;
mod operator;
mod procedures;
mod record;
mod scorecard;
mod shadow;
mod statistics;
mod steps;
mod switch;
mod turns;

use retrograph_errors::chain;
use retrograph_extension::{Extension, Registry, Schedule};
use retrograph_extension::{Fate, SystemRecord as _};
use retrograph_server::{Passing, failed};
use std::time::Duration;

use retrograph_engine::{QueryError, RuntimeError};
use retrograph_graph::value::Value;

pub use turns::thaw_abandoned;

/// How often a server looks for graphs that an interrupted switch has left without writes.
const THAW_PERIOD: Duration = Duration::from_secs(2);

/// The procedures `release.*`.
pub struct Feature;

impl Extension for Feature {
    fn register(&self, registry: &mut Registry<'_>) -> std::io::Result<()> {
        registry.record(record::Release::LABEL, Fate::Stays)?;
        procedures::register(registry);
        // If this fails, a server tries again, and so does the next step of the release.
        let _ = thaw_abandoned(registry.database());
        let schedule = Schedule::every("thaw", THAW_PERIOD)
            .warns("a graph that a release has frozen cannot be thawed");
        registry.task(schedule.left_after(THAW_PERIOD), |database, _| {
            thaw_abandoned(database).map_err(|error| chain(&error))
        })
    }
}

fn refused(message: impl Into<String>) -> QueryError {
    RuntimeError::argument(message).into()
}

/// An error that drivers retry, for a graph whose lead is changing.
fn not_led(name: &str) -> QueryError {
    let message = format!(
        "the member that leads the cluster does not lead graph `{name}` at present; try again"
    );
    failed(Passing(message.into()))
}

fn int(number: u64) -> Value {
    Value::Int(number.cast_signed())
}
