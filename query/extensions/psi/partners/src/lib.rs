//! Private set intersection at a server: offers, quotas, runs and their receipts. The protocol is in `retrograph-psi`.
//!
//! The state is in the graph `system`, so it is replicated and has a history. It holds no selector:
//!
//! ```text
//! (:PsiOffer {name, revision, secret, incarnation, graph, group, query, user, userId, partner, partnerKeys, modes,
//!             normalize, metadata, keyHours, quota, period, used, usedSince, created})
//! (:PsiRun {id, side, state, offer, mode, elements, question, reply, user, userName, tenant, peer, started,
//!           revision, rights, version, attempt, charged})
//! ```
//!
//! An *offer* lets the users of one partner tenant ask about the result of a query. A [`Run`] is one call of such a user.
//! It reserves its elements in a durable commit before anything is evaluated, and returns the unused ones in a second
//! commit, whose commit receipt is the receipt of the run. Requests in between write nothing.

mod access;
mod asking;
mod checklist;
mod history;
mod offer;
mod offering;
mod opening;
mod quota;
mod run;
mod sets;
mod source;

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use retrograph_engine::{Engine, QueryError, RuntimeError};
use retrograph_errors::{ErrorCode, chain};
use retrograph_graph::value::Value;
use retrograph_identity::Authenticator;
use retrograph_psi::{Planner, PlannerSettings, PsiError, Signed, Statement};
use retrograph_server::Database;

pub use opening::{Opened, Opening};
pub use run::{Run, Step};

/// The flag that must be on for both tenants.
const FLAG: &str = "psi";

/// What the runs of one member share.
pub struct Partners {
    planner: Arc<Planner>,
    sets: sets::WarmSets,
    /// The number of open runs of each tenant.
    open: Mutex<HashMap<Arc<str>, usize>>,
    has_tls: bool,
}

impl Partners {
    /// `has_tls` tells the checklist whether the server encrypts its connections.
    #[must_use]
    pub fn new(settings: PlannerSettings, has_tls: bool) -> Arc<Self> {
        Arc::new(Self {
            planner: Planner::new(settings),
            sets: sets::WarmSets::default(),
            open: Mutex::default(),
            has_tls,
        })
    }

    /// Gives an engine the procedures `psi.*`.
    pub fn register(self: &Arc<Self>, engine: &Engine, authenticator: &Arc<Authenticator>) {
        let entries = [
            offering::entries(self),
            asking::entries(),
            history::entries(),
            checklist::entries(self.has_tls),
        ];
        for entry in entries.into_iter().flatten() {
            engine.register_procedure(entry.procedure(authenticator));
        }
    }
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
