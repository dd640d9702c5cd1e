//! Private set intersection at a server: offers, quotas, runs and their receipts. The protocol is in `retrograph-psi`.
//!
//! The state is in the graph `system`, so it is replicated and has a history. It holds no selector.
//!
//! An *offer* lets the users of one partner tenant ask about the result of a query. A *run* is one call of such a user.
//! It reserves its elements in a durable commit before anything is evaluated, and returns the unused ones in a second
//! commit, whose commit receipt is the receipt of the run. Requests in between write nothing.

mod access;
mod asking;
mod checklist;
mod history;
mod metrics;
mod offer;
mod offering;
mod opening;
mod quota;
mod run;
mod secrets;
mod service;
mod sets;
mod source;

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use retrograph_engine::{QueryError, RuntimeError};
use retrograph_errors::{ErrorCode, chain};
use retrograph_extension::Outdated;
use retrograph_extension::{Extension, GraphChange, JobKind, Registry, Schedule};
use retrograph_extension::{Fate, SystemRecord as _};
use retrograph_graph::value::Value;
use retrograph_psi::{Planner, PlannerSettings, PsiError, Signed, Statement};
use retrograph_server::Database;

/// The flag that must be on for both tenants.
const FLAG: &str = "psi";

/// What the runs of one member share.
struct Partners {
    planner: Arc<Planner>,
    sets: sets::WarmSets,
    secrets: secrets::Secrets,
    /// The number of open runs of each tenant.
    open: Mutex<HashMap<Arc<str>, usize>>,
    counts: metrics::Counts,
    jobs: JobKind,
}

/// The procedures `psi.*` and the gRPC service `Psi`.
#[derive(Default)]
pub struct Feature {
    /// How requests are scheduled.
    pub planner: PlannerSettings,
}

impl Extension for Feature {
    fn register(&self, registry: &mut Registry<'_>) -> std::io::Result<()> {
        let partners = Arc::new(Partners {
            planner: Planner::new(self.planner.clone()),
            sets: sets::WarmSets::default(),
            secrets: secrets::Secrets::new(registry.database(), registry.members()),
            open: Mutex::default(),
            counts: metrics::Counts::default(),
            jobs: registry.job_kind("psi"),
        });
        registry.record(offer::Offer::LABEL, Fate::Stays)?;
        registry.record(history::RunRecord::LABEL, Fate::Server)?;
        registry.outdated_by_restore(Outdated {
            what: "offers to partners",
            pattern: "(:PsiOffer)",
            advice: "They are not served until they are made again; see psi.offers().",
        });
        registry.objection(|records, group, change| {
            let is_offered = change == GraphChange::Switch
                && !records
                    .find::<offer::Offer>(&[("group", stored(group))])?
                    .is_empty();
            Ok(is_offered.then(|| "an offer to a partner".to_owned()))
        });
        let has_tls = registry
            .server()
            .is_some_and(|it| it.certificate_end.is_some());
        let entries = [
            offering::entries(&partners),
            asking::entries(),
            history::entries(),
            checklist::entries(has_tls),
        ];
        registry.procedures_for_users(entries.into_iter().flatten());
        look_after_secrets(registry, &partners)?;
        service::register(registry, Arc::clone(&partners));
        registry.metrics(move |_, out| partners.counts.write(out));
        Ok(())
    }
}

/// Keeps the secrets on this member in step with the offers, and answers the other members.
fn look_after_secrets(
    registry: &mut Registry<'_>,
    partners: &Arc<Partners>,
) -> std::io::Result<()> {
    let [fetching, settling, keeping] = [(); 3].map(|()| Arc::clone(partners));
    let weak = Arc::downgrade(registry.database());
    let database = move || weak.upgrade().ok_or("this member is stopping");
    let of_members = database.clone();
    registry.answer(secrets::FETCH, move |member, revision| {
        let members = of_members()?.members().map_err(|error| chain(&error))?;
        let revision = str::from_utf8(revision)
            .ok()
            .filter(|_| members.iter().any(|it| it.id.0 == member));
        let secret = revision.and_then(|revision| fetching.secrets.read(revision));
        Ok(secret
            .ok_or("this member has no such secret for you")?
            .to_vec())
    });
    registry.answer(secrets::SETTLE, move |_, _| {
        let database = database()?;
        database
            .catch_up(database.system_graph())
            .map_err(|error| chain(&error))?;
        settling.secrets.settle(&database).map(|()| Vec::new())
    });
    let schedule = Schedule::every("psi-secrets", Duration::from_secs(5))
        .warns("the secrets of PSI offers are not up to date");
    registry.task(schedule, move |database, _| {
        keeping.secrets.settle(database)
    })
}

fn failure(code: ErrorCode, message: impl Into<String>) -> QueryError {
    RuntimeError::argument(message).with_code(code).into()
}

fn refused(message: impl Into<String>) -> QueryError {
    RuntimeError::argument(message).into()
}

fn invalid(error: PsiError) -> QueryError {
    refused(error.to_string())
}

/// Signs a commitment with this member's key. Returns the note, and how it reads.
fn sign<T: Statement>(
    database: &Database,
    statement: &T,
) -> Result<(String, Signed<T>), QueryError> {
    let unsigned = |error| {
        failure(
            ErrorCode::Internal,
            format!("the commitment cannot be signed: {}", chain(&error)),
        )
    };
    let key = database.signing_key().map_err(unsigned)?.key;
    let mut note = statement.note(&key).map_err(invalid)?;
    database.sign_note(&mut note, &key).map_err(unsigned)?;
    let note = note.to_string();
    Signed::read(&note)
        .map(|signed| (note, signed))
        .map_err(invalid)
}

/// A number as it is stored. All amounts are below 2⁶³.
const fn stored(number: u64) -> Value {
    Value::Int(number.cast_signed())
}
