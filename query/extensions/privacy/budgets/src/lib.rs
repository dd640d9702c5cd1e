//! Privacy budgets, and the procedure that answers private queries.
//!
//! The state is in the graph `system`, so it is replicated and has a history:
//!
//! ```text
//! (:PrivacyDataset {id, graph, model, incarnation, spends})
//! (:PrivacyRelease {dataset, name, number, version, versionTime, model})
//! (:PrivacyBudget {dataset, scope, holder, name, epsilon, delta, k, period, coolingDays, approver})
//! (:PrivacySpend {id, dataset, analyst, analystName, tenant, epsilon, delta, time, key, exhausts, answer})
//! (:PrivacyAllowance {dataset, analyst, tenant, epsilon, delta, time, approval})
//! ```
//!
//! A *dataset* is a graph together with its forks and restored copies. An *account* is what one analyst or one tenant has
//! spent on a dataset; it is computed from the spends, and never stored.
//!
//! A query is charged in a durable commit, then reads its release, then stores its answer, and only then returns it. There
//! is no refund, because a failure may depend on the data.

mod account;
mod appeals;
mod budget;
mod charge;
mod dataset;
mod listing;
mod query;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use retrograph_engine::{Engine, QueryError, RuntimeError};
use retrograph_graph::value::Value;
use retrograph_identity::{Authenticator, Record};
use retrograph_privacy::{Accountant, Cost, PrivateRewriter};

pub use budget::{budget_record, budget_settings};

/// The shares of a budget, in per cent, at which an alert is raised.
const ALERT_LEVELS: [u64; 3] = [50, 80, 100];

/// The privacy budgets of a server.
pub struct Budgets {
    accountant: Box<dyn Accountant>,
    /// How often an account has reached each level.
    alerts: [AtomicU64; 3],
}

impl Budgets {
    /// Budgets whose spends add up as the accountant says.
    pub fn new(accountant: impl Accountant + 'static) -> Arc<Self> {
        Arc::new(Self {
            accountant: Box::new(accountant),
            alerts: Default::default(),
        })
    }

    /// Gives an engine private queries and the procedures `privacy.*`.
    pub fn register(self: &Arc<Self>, engine: &Engine, authenticator: &Arc<Authenticator>) {
        let mut entries = vec![
            budget::entry(),
            query::entry(Arc::clone(self)),
            listing::budgets(Arc::clone(self)),
            listing::releases(),
        ];
        entries.extend(dataset::entries().into_iter().chain(appeals::entries()));
        for entry in entries {
            engine.register_procedure(entry.procedure(authenticator));
        }
        engine.register_rewriter(Arc::new(PrivateRewriter));
    }

    /// Each alert level in per cent, with how often an account has reached it on this member since its start.
    pub fn alerts(&self) -> impl Iterator<Item = (u64, u64)> {
        ALERT_LEVELS.into_iter().zip(
            self.alerts
                .iter()
                .map(|count| count.load(Ordering::Relaxed)),
        )
    }
}

fn refused(message: impl Into<String>) -> QueryError {
    RuntimeError::argument(message).into()
}

/// The amount in the fields `epsilon` and `delta` of a record.
fn cost_of(record: &Record) -> Cost {
    Cost {
        epsilon: record.count("epsilon"),
        delta: record.count("delta"),
    }
}

/// A number as it is stored. All amounts are far below 2⁶³.
const fn stored(number: u64) -> Value {
    Value::Int(number.cast_signed())
}
