//! Privacy budgets, and the procedure that answers private queries.
//!
//! The state is in the graph `system`, so it is replicated and has a history. Beside datasets and releases, it has these nodes:
//!
//! ```text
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
mod metrics;
mod query;

use std::sync::Arc;

use retrograph_engine::{QueryError, RuntimeError};
use retrograph_extension::Outdated;
use retrograph_extension::{Extension, Registry};
use retrograph_extension::{Fate, SystemRecord as _};
use retrograph_graph::value::Value;
use retrograph_identity::Record;
use retrograph_privacy::{Accountant, BasicComposition, Cost, PrivateRewriter};

pub use budget::{budget_record, budget_settings};

/// The shares of a budget, in per cent, at which an alert is raised.
const ALERT_LEVELS: [u64; 3] = [50, 80, 100];

/// The privacy budgets of a server.
struct Budgets {
    accountant: Box<dyn Accountant>,
    metrics: metrics::Metrics,
}

/// Private queries and the procedures `privacy.*`.
pub struct Feature;

impl Extension for Feature {
    fn register(&self, registry: &mut Registry<'_>) -> std::io::Result<()> {
        registry.record(dataset::Declared::LABEL, Fate::Shared)?;
        registry.record(dataset::Release::LABEL, Fate::Shared)?;
        for label in ["PrivacyAllowance", "PrivacyBudget", "PrivacySpend"] {
            registry.record(label, Fate::Shared)?;
        }
        registry.outdated_by_restore(Outdated {
            what: "privacy budgets",
            pattern: "(:PrivacyBudget)",
            advice: "They are frozen, because later spends are missing. Reopen them with privacy.reopen.",
        });
        let budgets = Arc::new(Budgets {
            accountant: Box::new(BasicComposition),
            metrics: metrics::Metrics::default(),
        });
        registry.procedures_for_users([
            budget::entry(),
            query::entry(Arc::clone(&budgets)),
            listing::budgets(Arc::clone(&budgets)),
            listing::releases(),
        ]);
        registry.procedures_for_users(dataset::entries());
        registry.procedures_for_users(appeals::entries());
        if registry.authenticator().is_some() {
            registry
                .database()
                .engine()
                .register_rewriter(Arc::new(PrivateRewriter));
        }
        registry.metrics(move |_, out| budgets.metrics.write(out));
        Ok(())
    }
}

fn refused(message: impl Into<String>) -> QueryError {
    RuntimeError::argument(message).into()
}

/// The amount in the fields `epsilon` and `delta` of a record with a label.
fn cost_of(label: &str, record: &Record) -> Result<Cost, QueryError> {
    Ok(Cost {
        epsilon: record.field(label, "epsilon")?,
        delta: record.field(label, "delta")?,
    })
}

/// A number as it is stored. All amounts are far below 2⁶³.
const fn stored(number: u64) -> Value {
    Value::Int(number.cast_signed())
}
