//! What the usage record tells: totals, forecasts, causes, revenue, and the effect of hints. These are the procedures `usage.*`.
//!
//! Administrators get the figures of all tenants. Auditors get those of their own tenant, and other users get none.

mod asking;
mod causes;
mod forecast;
mod hints;
mod jobs;
mod metrics;
mod movements;
mod totals;
mod trend;
mod why;

use retrograph_engine::{QueryError, RuntimeError};
use retrograph_extension::{Extension, Registry};
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;
use retrograph_server::failed;

pub use causes::{Causes, Present};
pub use trend::{Trend, days_until_spent};

/// The procedures `usage.*`, and the metrics of causes.
pub struct Feature;

impl Extension for Feature {
    fn register(&self, registry: &mut Registry<'_>) -> std::io::Result<()> {
        registry.procedures_for_users([
            totals::totals(),
            totals::records(),
            totals::gaps(),
            jobs::entry(),
            forecast::entry(),
            why::entry(),
            movements::entry(),
            hints::hint(),
            hints::effect(),
        ]);
        let causes = Causes::default();
        registry.metrics(move |database, out| metrics::write(out, database, &causes));
        Ok(())
    }
}

fn refused(message: impl Into<String>) -> QueryError {
    RuntimeError::argument(message).into()
}

fn int(number: u64) -> Value {
    Value::Int(i64::try_from(number).unwrap_or(i64::MAX))
}

/// An instant in microseconds since 1970 as a value.
fn datetime(time: i64) -> Value {
    Value::DateTime(SystemTime(time).datetime().into())
}

/// The instant of a zoned datetime, in microseconds since 1970.
fn instant(value: &Value) -> Option<i64> {
    match value {
        Value::DateTime(time) => time
            .epoch_second
            .checked_mul(1_000_000)?
            .checked_add((time.nanosecond / 1_000).into()),
        _ => None,
    }
}
