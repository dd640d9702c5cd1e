//! The usage record: what each tenant has used, by hour and member.
//!
//! ```text
//! statements ──▶ Meter ──▶ Recorder ──▶ (the leader) ──▶ UsageRecord
//! receipts ──▶ Sampler ──┘
//! ```
//!
//! A [`Recorder`] writes the totals of its own run since the start of an hour, never differences. Writing a [`Batch`] twice
//! therefore counts once. Each batch also says which time it covers, so time without one shows as a [`Gap`].

mod batch;
mod feature;
mod figures;
mod gaps;
mod meter;
mod record;
mod recorder;
mod sampler;
mod system_counts;
mod unrecorded;

use std::collections::HashMap;
use std::sync::Arc;

use retrograph_engine::QueryError;
use retrograph_graph::GraphError;
use retrograph_graph::ids::SystemTime;
use retrograph_identity::DEFAULT_TENANT;
use retrograph_server::{Database, DatabaseError, ReceiptError};

pub use batch::{Batch, CLUSTER, Host, RunHour, TenantHour};
pub use feature::Feature;
pub use figures::{Figures, LATENCY_BOUNDS_MS};
pub use gaps::Gap;
pub use meter::Meter;
pub use record::UsageRecord;
pub use recorder::Recorder;
pub use sampler::{Sampled, Sampler};

/// An hour in microseconds.
pub const HOUR: i64 = 3_600_000_000;

/// The longest time for which a member that runs writes nothing, in microseconds.
const QUIET_MAX: i64 = HOUR / 4;

/// The usage record cannot be read or written.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum UsageError {
    /// Its graph cannot be opened or created.
    #[error(transparent)]
    Database(#[from] DatabaseError),
    /// A statement on it has failed.
    #[error(transparent)]
    Query(#[from] QueryError),
    /// A store has failed.
    #[error(transparent)]
    Graph(#[from] GraphError),
    /// Receipts cannot be read.
    #[error(transparent)]
    Receipts(#[from] ReceiptError),
    /// A row is not what this program writes.
    #[error("a row of the usage record cannot be read")]
    Malformed(#[from] serde_json::Error),
    /// The member that leads did not take a batch.
    #[error("the leader did not take the counts: {0}")]
    Leader(String),
}

impl From<UsageError> for QueryError {
    fn from(error: UsageError) -> Self {
        match error {
            UsageError::Query(error) => error,
            error => {
                retrograph_engine::RuntimeError::argument(retrograph_errors::chain(&error)).into()
            }
        }
    }
}

/// The start of the hour that holds an instant, in microseconds since 1970.
#[must_use]
pub const fn hour_of(time: SystemTime) -> i64 {
    time.0 - time.0.rem_euclid(HOUR)
}

/// The tenants of the graphs, by the names of the graphs.
///
/// # Errors
/// The system graph cannot be read.
pub fn owners(database: &Database) -> Result<HashMap<Arc<str>, Arc<str>>, QueryError> {
    let text = "MATCH (g:Graph) RETURN {name: g.name, tenant: coalesce(g.tenant, $default)}";
    let graphs = database
        .records()?
        .run(text, [("default", DEFAULT_TENANT.into())])?;
    Ok(graphs
        .iter()
        .map(|graph| (graph.text("name"), graph.text("tenant")))
        .collect())
}
