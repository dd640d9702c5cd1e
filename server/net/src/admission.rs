//! When the statements of clients run, and what they may take, whatever the protocol.
//!
//! One [`AdmissionController`] for a server. Each transaction is handed a [`Client`], from which the engine has a ticket for each
//! statement, and which is told what became of it: it counts it for its tenant and records it if it took long.
//!
//! Statements by which people find out what is wrong and end it (SHOW and TERMINATE TRANSACTIONS,
//! procedures for administrators) do not wait.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use retrograph_admission::{Admission, Requester, Settings, SlowLog, SlowQuery, Ticket};
use retrograph_bolt::Failure;
use retrograph_engine::{Listener, Outcome, QueryError, Report, Subject, Tickets};
use retrograph_errors::ErrorCode;
use retrograph_extension::{Ending, Host, Statement};
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_identity::Decision;
use tracing::warn;

use crate::identity::Identity;
use crate::metrics::{End, Tenants};

/// How many slow queries are kept.
pub(crate) const SLOW_QUERIES_MAX: usize = 1_000;

/// What does not wait, if a statement does nothing else.
const EXPRESS: [&str; 3] = [
    "SHOW TRANSACTIONS",
    "TERMINATE TRANSACTIONS",
    "SHOW CURRENT USER",
];
const EXPRESS_PREFIXES: [&str; 5] = ["tenant.", "user.", "role.", "apiKey.", "server."];

/// How the statements of clients are admitted.
#[derive(Clone, Debug)]
pub struct TurnOptions {
    /// How many run and wait, and how much memory they take.
    pub admission: Settings,
    /// How long a statement takes that is recorded as slow; none is if absent.
    pub slow_query: Option<Duration>,
}

impl Default for TurnOptions {
    fn default() -> Self {
        Self {
            admission: Settings::default(),
            slow_query: Some(Duration::from_secs(1)),
        }
    }
}

/// See the module.
#[derive(Debug)]
pub(crate) struct AdmissionController {
    pub(crate) admission: Arc<Admission>,
    pub(crate) slow: Arc<SlowLog>,
    /// What is counted of each tenant.
    pub(crate) tenants: Tenants,
    /// The features, which may count statements too.
    host: Arc<Host>,
    /// How many queries have failed as there was no memory left for them.
    pub(crate) starved: AtomicU64,
}

impl AdmissionController {
    pub(crate) fn new(admission: Arc<Admission>, slow: Arc<SlowLog>, host: Arc<Host>) -> Arc<Self> {
        Arc::new(Self {
            admission,
            slow,
            tenants: Tenants::default(),
            host,
            starved: AtomicU64::new(0),
        })
    }

    /// Counts a denial for a user who has no right at all on a graph, so that no statement begins.
    pub(crate) fn count_refusal(&self, identity: &Identity, graph: &str, failure: &Failure) {
        if let (Some(rule), Ok(requester)) = (
            Decision::missing_grant(&failure.message),
            identity.requester(),
        ) {
            let statement = Statement {
                user: &requester.user,
                graph,
                ending: Ending::Denied(rule),
                milliunits: 0,
                time: None,
                waited: Duration::ZERO,
            };
            self.host.statement_ended(&requester.tenant, &statement);
        }
    }

    /// Somebody whose statements run on a database.
    pub(crate) fn client(
        self: &Arc<Self>,
        identity: &Identity,
        database: &Arc<str>,
    ) -> Arc<Client> {
        Arc::new(Client {
            controller: Arc::clone(self),
            identity: identity.clone(),
            database: Arc::clone(database),
        })
    }
}

/// See the module.
pub(crate) struct Client {
    controller: Arc<AdmissionController>,
    identity: Identity,
    database: Arc<str>,
}

impl std::fmt::Debug for Client {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Client")
            .field("user", &self.identity.name())
            .field("database", &self.database)
            .finish_non_exhaustive()
    }
}

impl Tickets for Client {
    fn ticket(&self) -> Result<Arc<Ticket>, QueryError> {
        let requester = self.identity.requester()?;
        Ok(Ticket::new(&self.controller.admission, requester))
    }

    fn runs_at_once(&self, procedure: &str) -> bool {
        EXPRESS.contains(&procedure)
            || EXPRESS_PREFIXES
                .iter()
                .any(|prefix| procedure.starts_with(prefix))
    }
}

/// How many rows a statement of the console may read and return without counting as use.
const FREE_ROWS_MAX: u64 = 50_000;

/// Whether a statement is left out of the usage record: it was only planned, or it is a cheap one with which the console fills
/// its pages. The text decides, never a claim of the client.
fn is_free(report: &Report<'_>) -> bool {
    let is_cheap = report.usage.scanned.saturating_add(report.usage.returned) <= FREE_ROWS_MAX;
    report.is_explained()
        || report.code().is_none()
            && is_cheap
            && report.text().is_some_and(retrograph_console::is_probe)
}

impl Listener for Client {
    fn ended(&self, report: &Report<'_>) {
        if report.subject == Subject::Transaction {
            return;
        }
        match report.requester {
            Some(requester) => {
                self.count(requester, report);
                self.record(requester, report);
            }
            // Whose limits cannot be looked up has no tenant to be counted for.
            None => {
                if let Ok(requester) = self.identity.requester() {
                    self.count(&requester, report);
                }
            }
        }
    }
}

impl Client {
    /// Counts a statement for its tenant.
    fn count(&self, requester: &Requester, report: &Report<'_>) {
        let counts = self.controller.tenants.of(&requester.tenant);
        if let Some(charge) = &report.charge {
            counts.charge(charge.units);
        }
        let count = match report.code() {
            None => &counts.done,
            Some(ErrorCode::Overloaded) => &counts.rejected,
            Some(_) => &counts.failed,
        };
        count.fetch_add(1, Ordering::Relaxed);
        let host = &self.controller.host;
        if host.observes_statements() && !is_free(report) {
            let statement = Statement {
                user: &requester.user,
                graph: &self.database,
                ending: self.ending(report),
                milliunits: report.charge.map_or(0, |charge| charge.units.0),
                time: report.charge.map(|charge| charge.time),
                waited: report
                    .charge
                    .map(|charge| charge.waited)
                    .unwrap_or_default(),
            };
            host.statement_ended(&requester.tenant, &statement);
        }
        if let Outcome::Failed(error) = report.outcome
            && is_starved(error)
        {
            self.controller.starved.fetch_add(1, Ordering::Relaxed);
        }
    }

    fn ending(&self, report: &Report<'_>) -> Ending {
        match (report.code(), report.outcome) {
            (None, _) => Ending::Done,
            (Some(ErrorCode::Overloaded), _) => Ending::Rejected,
            (Some(ErrorCode::Forbidden), Outcome::Failed(error)) => {
                Ending::Denied(self.denying_rule(error))
            }
            (Some(code), _)
                if code == ErrorCode::Unavailable || End::of(code) == End::ServerError =>
            {
                Ending::Error
            }
            (Some(_), _) => Ending::Failed,
        }
    }

    /// The grant that was missing, or else the policies that restrict the user.
    fn denying_rule(&self, error: &QueryError) -> String {
        if let QueryError::Refused(refusal) = error {
            return Decision::missing_grant(&refusal.to_string())
                .unwrap_or_else(|| "administration".to_owned());
        }
        let policies = self
            .identity
            .authorizer(&self.database)
            .map(|user| user.policy_names());
        format!(
            "policy {} on {}",
            policies.unwrap_or_default().join(", "),
            self.database
        )
    }

    /// Records a statement that took long, if it had begun.
    fn record(&self, requester: &Requester, report: &Report<'_>) {
        let slow = &self.controller.slow;
        let Some(charge) = report.charge.filter(|charge| slow.wants(charge.time)) else {
            return;
        };
        let record = SlowQuery {
            ended_us: MachineClock.now().0,
            text: report.redacted().unwrap_or_default().into(),
            plan: report.plan_hash().unwrap_or_default(),
            time: charge.time,
            waited: charge.waited,
            rows: report.usage.returned,
            scanned: report.usage.scanned,
            memory_bytes: report.memory_bytes,
            units: charge.units,
            user: Arc::clone(&requester.user),
            user_name: self.identity.name(),
            tenant: Arc::clone(&requester.tenant),
            database: Arc::clone(&self.database),
            failure: match report.outcome {
                Outcome::Done | Outcome::RolledBack => None,
                Outcome::Failed(error) => Some(error.kind()),
                Outcome::Panicked => Some("Panicked"),
            },
        };
        tell(&record);
        slow.record(record);
    }
}

/// Whether a query failed for want of memory.
fn is_starved(error: &QueryError) -> bool {
    match error {
        QueryError::OutOfMemory { .. }
        | QueryError::OverBudget { .. }
        | QueryError::SpillFailed { .. } => true,
        QueryError::AfterCommits { error, .. } => is_starved(error),
        _ => false,
    }
}

/// A line in the log, where nothing stands that users wrote: the text is told by `server.slowQueries`.
fn tell(query: &SlowQuery) {
    warn!(
        time_ms = %query.time.as_millis(),
        waited_ms = %query.waited.as_millis(),
        rows = query.rows,
        scanned = query.scanned,
        memory_bytes = query.memory_bytes,
        units = query.units.as_f64(),
        user = %query.user,
        tenant = %query.tenant,
        database = %query.database,
        plan = %format_args!("{:016x}", query.plan),
        failure = query.failure,
        "slow query"
    );
}
