//! Receipts: what a query answered, stated in the ledger of its graph and signed.
//!
//! The rows are hashed while the client gets them. What was asked and answered goes into the log as a statement. Its
//! public part, a leaf of the ledger, says nothing but which state was read and the root over the answer; its private
//! part, the opening, says who asked what. The receipt is the public part, signed, with the proof that the ledger
//! holds it: it is made when somebody fetches it. A promise is the public part, signed at once, before the ledger has it.

mod answered;
mod attribution;
mod audit;
mod disclosure;
mod key_procedures;
mod keys;
mod ledgers;
mod list;
mod openings;
mod outbox;
mod ownership;
mod pins;
mod policy;
pub(crate) mod procedures;
mod recorded_policy;
pub(crate) mod records;
mod releases;
mod replay;
mod rows;
mod sealed;
mod sight;
mod signing;
mod spend;
mod traffic;
mod values;

use std::sync::atomic::AtomicI64;
use std::sync::{Arc, OnceLock};

use retrograph_cypher::Concealed;
use retrograph_cypher::ast::StatementMode;
use retrograph_engine::plan::corrected::SEMANTICS;
use retrograph_engine::{Authorizer, ViewRequest};
use retrograph_engine::{
    Engine, OpenTransaction, Parameters, QueryError, RowSink, RunOptions, RuntimeError,
    RuntimeKind, Source, SpendSlot, Summary,
};
use retrograph_errors::ErrorCode;
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::ids::Version;
use retrograph_graph::redaction::REFUSES_ERASED;
use retrograph_graph::{CommitError, Graph, GraphError};
use retrograph_heads::{HeadError, SignHeadError};
use retrograph_keys::{KeyError, KeyNameError, LockReason};
use retrograph_receipt::cbor::Malformed;
use retrograph_receipt::{Plan, ReceiptId, Secret, promise};

use crate::database::{Database, failed_repetition};
pub use answered::ledger_name;
use answered::{Answered, Asked, Made, Numbers, start_of_id};
pub(crate) use keys::has_keys;
use keys::{NAME, SigningKeys};
use ledgers::Heads;
use outbox::Outbox;
use policy::Policies;
pub(crate) use records::LAST_SIGNED;
pub use records::recorded_signing_keys;
use rows::HashedRows;

pub use attribution::{Attribution, Spending};
pub use audit::{AuditEntry, Gap, INVENTORY_TITLE, InventoryLine, InventoryScope};
pub use openings::{KeptOpening, check_openings};
use pins::{Pins, Trailer};
pub use pins::{is_time_observed, is_uncommitted, policies_in_force};
pub use policy::ReceiptPolicy;
pub(crate) use procedures::register;
pub use records::keep_records;
pub use replay::{Difference, Replay, ReplayError, Verdict};
use sealed::Sealing;
pub use sealed::Withheld;
pub(crate) use sealed::{erased_opening, sealing_keys};
pub use spend::spend_of;
pub use traffic::{RecordedRequest, Traffic};
pub use values::{read_parameters, write as write_output, write_parameters};

/// Within how many seconds a promise is to be kept: enough for another leader to be elected.
const PROMISED_SECONDS: i64 = 10;

/// What a database needs to state answers.
#[derive(Default)]
pub(crate) struct Receipts {
    outbox: Outbox,
    policies: Policies,
    keys: SigningKeys,
    heads: Heads,
    numbers: Numbers,
    /// The instant in this member's last record of its progress.
    progress_recorded: AtomicI64,
    save_elsewhere: OnceLock<audit::SaveElsewhere>,
}

/// What is wanted beside the rows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Wanted {
    /// Nothing; the answer is stated if the graph is to have it so.
    #[default]
    Nothing,
    /// The receipt. It takes a sync of the log, at the member that leads.
    Receipt,
    /// The promise of a receipt, which any member gives at once.
    Promise,
}

impl Wanted {
    /// What two flags ask for; a receipt is more than its promise.
    #[must_use]
    pub const fn of(receipt: bool, promise: bool) -> Self {
        match (receipt, promise) {
            (true, _) => Self::Receipt,
            (false, true) => Self::Promise,
            (false, false) => Self::Nothing,
        }
    }
}

/// What whoever asked is given beside the rows.
#[derive(Clone, Debug)]
pub struct Receipt {
    /// The id.
    pub id: String,
    /// The receipt, or its promise: a COSE message.
    pub receipt: Vec<u8>,
    /// The opening, which is for whoever asked and those who may audit. Empty if it was too long to be kept, has
    /// expired or was erased.
    pub opening: Vec<u8>,
}

/// There is no receipt.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ReceiptError {
    /// The keys cannot be used.
    #[error(transparent)]
    Keys(#[from] KeyError),
    /// The key has no name.
    #[error(transparent)]
    Name(#[from] KeyNameError),
    /// The key is there, but nothing opens it.
    #[error("the signing key is locked: {0}")]
    Locked(LockReason),
    /// A tree head cannot be signed.
    #[error(transparent)]
    Head(#[from] SignHeadError),
    /// A tree head cannot be written.
    #[error(transparent)]
    HeadText(#[from] HeadError),
    /// The statement could not be put into the ledger.
    #[error("the answer cannot be stated")]
    Log(#[from] CommitError),
    /// The store failed.
    #[error(transparent)]
    Graph(#[from] GraphError),
    /// The list of graphs cannot be read.
    #[error(transparent)]
    Registry(#[from] crate::registry::RegistryError),
    /// What was stated is not what this program writes.
    #[error("statement {id} cannot be read")]
    Unreadable {
        /// Which.
        id: ReceiptId,
        /// What is wrong with it.
        source: Malformed,
    },
    /// The statement belongs to no version of a graph.
    #[error("the answer is of no version of the graph")]
    NoVersion,
    /// Too many statements wait for the log.
    #[error("too many answers are waiting to be stated, because a ledger cannot be written")]
    Full,
    /// The file that tells of waiting statements cannot be written or found.
    #[error("the data directory cannot be used")]
    Pending(#[source] std::io::Error),
    /// The opening would have to be sealed.
    #[error("the text of the query cannot be kept")]
    Keyring(#[source] crate::keyring::KeyringError),
    /// A member that has just started may have an older tree than one that it has signed.
    #[error("this member has not caught up since its start: {0}")]
    Behind(String),
    /// There is no thread to state answers.
    #[error("cannot start the thread that states answers")]
    Thread(#[from] std::io::Error),
}

impl ReceiptError {
    pub(crate) fn of_query(self, committed: Option<Version>) -> QueryError {
        no_receipt(&self, committed)
    }
}

/// The failure of a query whose answer has no receipt, and which wrote a version if it is to say so.
fn no_receipt(cause: &dyn std::error::Error, committed: Option<Version>) -> QueryError {
    let reason = retrograph_errors::chain(cause);
    let error = |message| RuntimeError::new(RuntimeKind::ProcedureError, "NoReceipt", message);
    match committed {
        // To be told that it failed, and to run it again, would be wrong.
        Some(version) => error(format!(
            "there is no receipt, but the query was committed as version {version}: {reason}"
        )),
        None => error(format!("there is no receipt: {reason}")).with_code(ErrorCode::Unavailable),
    }
    .into()
}

/// Whether a statement only asks for its plan. It has no answer, so its refusal has no receipt either.
fn is_explained(text: &str) -> bool {
    retrograph_cypher::parse(text)
        .is_ok_and(|statement| statement.mode == Some(StatementMode::Explain))
}

/// The epoch of the policies that concern a caller now, for an answer that has no summary.
fn policy_epoch(authorizer: Option<&dyn Authorizer>) -> u64 {
    let restriction = authorizer.and_then(|it| it.view(&ViewRequest::READING).ok());
    restriction.map_or(0, |restriction| restriction.epoch)
}

/// Where a statement runs.
#[derive(Clone, Copy)]
pub enum Scope<'s> {
    /// By itself.
    Alone(&'s Arc<Graph>),
    /// In an open transaction.
    Within(&'s OpenTransaction),
}

impl Scope<'_> {
    fn graph(&self) -> &Arc<Graph> {
        match self {
            Self::Alone(graph) => graph,
            Self::Within(transaction) => transaction.graph(),
        }
    }

    fn run(
        &self,
        engine: &Engine,
        text: &str,
        parameters: &Parameters,
        options: &RunOptions,
        sink: &mut dyn RowSink,
    ) -> Result<Summary, QueryError> {
        match self {
            Self::Alone(graph) => engine.run(graph, text, parameters, options, sink),
            Self::Within(open) => engine.run_in(open, text, parameters, options, sink),
        }
    }
}

impl Database {
    /// Runs a statement. Gives a receipt of the answer if one is wanted, and states it also where the graph is to have
    /// it so.
    ///
    /// # Errors
    /// The statement failed, or its answer cannot be stated. Rows may have left by then.
    pub fn run(
        &self,
        scope: Scope<'_>,
        text: &str,
        parameters: &Parameters,
        options: &RunOptions,
        wants_receipt: bool,
        sink: &mut dyn RowSink,
    ) -> Result<(Summary, Option<Receipt>), QueryError> {
        let wanted = Wanted::of(wants_receipt, false);
        self.run_for(wanted, scope, text, parameters, options, sink)
    }

    /// The same for whoever may want a promise.
    ///
    /// # Errors
    /// The statement failed, or its answer cannot be stated. Rows may have left by then.
    pub fn run_for(
        &self,
        wanted: Wanted,
        scope: Scope<'_>,
        text: &str,
        parameters: &Parameters,
        options: &RunOptions,
        sink: &mut dyn RowSink,
    ) -> Result<(Summary, Option<Receipt>), QueryError> {
        let (graph, token) = match scope {
            Scope::Alone(graph) => (graph, options.commit.token),
            Scope::Within(open) => (open.graph(), open.options().commit.token),
        };
        let ran = self.run_as(wanted, scope, (text, None), parameters, options, sink);
        ran.map_err(|error| failed_repetition(error, graph, token))
    }

    /// Runs a query that a procedure was given, and whose text must not be kept. A receipt names the call in its place.
    ///
    /// # Errors
    /// The query failed, or its answer cannot be stated.
    pub fn run_argument(
        &self,
        graph: &Arc<Graph>,
        (procedure, text): (&str, &str),
        parameters: &Parameters,
        options: &RunOptions,
        sink: &mut dyn RowSink,
    ) -> Result<Summary, QueryError> {
        let call = format!("CALL {procedure}('******')");
        Ok(self
            .run_as(
                Wanted::Nothing,
                Scope::Alone(graph),
                (text, Some(&call)),
                parameters,
                options,
                sink,
            )?
            .0)
    }

    /// Runs a statement, whose receipt may have another text and then has no parameters.
    fn run_as(
        &self,
        wanted: Wanted,
        scope: Scope<'_>,
        (text, other_text): (&str, Option<&str>),
        parameters: &Parameters,
        options: &RunOptions,
        sink: &mut dyn RowSink,
    ) -> Result<(Summary, Option<Receipt>), QueryError> {
        let (graph, wants_receipt) = (scope.graph(), wanted != Wanted::Nothing);
        let guarded = parameters.contains_key(REFUSES_ERASED).then(|| {
            let mut options = options.clone();
            options.commit.refuses_erased = true;
            options
        });
        let options = guarded.as_ref().unwrap_or(options);
        let begun_with = match scope {
            Scope::Alone(_) => options,
            Scope::Within(transaction) => transaction.options(),
        };
        let commit = &begun_with.commit;
        let stating = self
            .stating(graph)
            .map_err(|error| no_receipt(&error, None))?;
        let policy = stating.as_ref().map(|of| of.policy).unwrap_or_default();
        let is_drawn = stating.is_some_and(|stating| {
            stating.users.contains(&commit.actor) || rand::random::<f64>() < policy.share
        });
        // Private queries always have receipts, from which an auditor rebuilds the spending.
        let slot = retrograph_cypher::is_private(text).then(SpendSlot::default);
        // Operators need `system` when no ledger can be written. The missing number shows in the audit.
        let is_passed_over =
            is_drawn && Arc::ptr_eq(graph, self.system.graph()) && self.admit(graph).is_err();
        if is_passed_over {
            self.receipts.numbers.skip(graph);
        }
        if !wants_receipt && (!is_drawn || is_passed_over) && slot.is_none() {
            let summary = scope.run(&self.engine, text, parameters, options, sink)?;
            return Ok((summary, None));
        }
        if wants_receipt {
            // Who is given no receipt is told before the first row.
            let key = self.signing_key().map_err(|error| error.of_query(None))?;
            if let Some(reason) = key.locked {
                return Err(ReceiptError::Locked(reason).of_query(None));
            }
        }
        attribution::check(parameters)?;
        if slot.is_some() {
            spend::check_size(text, parameters, commit.purpose.as_deref())?;
        }
        let now = options.now.unwrap_or_else(|| MachineClock.now());
        let (sealing, stripped) = (
            Sealing::of(graph, text, parameters),
            other_text
                .map(|_| Parameters::new())
                .or_else(|| sealed::without_openings(parameters)),
        );
        if is_drawn && sealing.is_some() && !self.is_unconfirmed() {
            self.keyring()
                .current()
                .map_err(|error| ReceiptError::Keyring(error).of_query(None))?;
        }
        self.admit(graph).map_err(|error| error.of_query(None))?;
        let recorded = stripped.as_ref().unwrap_or(parameters);
        let options = RunOptions {
            subjects: sealing.as_ref().map(|sealing| Arc::clone(&sealing.trace)),
            now: Some(now),
            spend: slot.clone(),
            is_stated: true,
            ..options.clone()
        };
        let (secret, horizon, none) = (Secret(rand::random()), graph.horizon(), Parameters::new());
        let redacted_at = graph.last_redaction();
        let spent = || slot.as_ref().and_then(|slot| slot.get());
        let asked = |parameters, is_refused| Asked {
            graph: Arc::clone(graph),
            text: other_text.unwrap_or(text).to_owned(),
            parameters: attribution::parameters_with(parameters, begun_with, spent(), is_refused),
            principal: Arc::clone(&commit.actor),
            purpose: commit.purpose.clone(),
            secret: secret.clone(),
            sealing: sealing.clone(),
            is_overtaken: graph.last_redaction() != redacted_at,
        };
        let mut rows = HashedRows::new(sink, &secret);
        let ran = scope.run(&self.engine, text, parameters, &options, &mut rows);
        let seen = rows.end();
        let is_required = policy.is_required || spent().is_some();
        let summary = match ran {
            Ok(summary) => summary,
            Err(error) => {
                // What has left is stated all the same. The message of a failure may hold data, too.
                let has_read = !matches!(error, QueryError::Compile(_) | QueryError::Refused(_))
                    && !error.code().is_transient();
                let latest = || match scope {
                    Scope::Alone(_) => graph.latest(),
                    Scope::Within(transaction) => transaction.view(),
                };
                let version = spent().map(|spend| spend.version).or(seen.view);
                let is_refused = matches!(
                    error.code(),
                    ErrorCode::Forbidden | ErrorCode::PrivacyBudgetExceeded
                );
                let Some(version) = version.or_else(|| {
                    (has_read || is_drawn && is_refused && !is_explained(text)).then(latest)
                }) else {
                    return Err(error);
                };
                // It may have failed before it came to the subject that its text names.
                sealing.as_ref().inspect(|sealing| sealing.trace.note_any());
                let is_secret = Concealed::of(text).is_secret();
                let answered = Answered {
                    asked: asked(if is_secret { &none } else { recorded }, is_refused),
                    version,
                    time: None,
                    valid_at: None,
                    policy_epoch: policy_epoch(begun_with.authorizer.as_deref()),
                    plan: Plan::NotReplayable,
                    pins: None,
                    rows: seen.rows,
                    order: seen.order,
                    is_complete: false,
                };
                if is_required && (has_read || is_refused) {
                    self.state(answered).map_err(|error| error.of_query(None))?;
                } else {
                    // The failure is what the caller is told.
                    let _ = self.keep(answered);
                }
                return Err(error);
            }
        };
        let summary = Summary {
            version: spent().map(|spend| spend.version).or(summary.version),
            ..summary
        };
        let has_written = summary.counters.contains_updates();
        let version = match scope {
            Scope::Alone(_) => summary.version,
            Scope::Within(transaction) => summary.version.or_else(|| Some(transaction.view())),
        };
        let Some(version) = version.filter(|_| summary.plan.is_none() || summary.profile.is_some())
        else {
            // An explained query has no answer.
            return match wants_receipt {
                true => Err(RuntimeError::argument(
                    "an explained query has no answer, and so no receipt; use PROFILE, or ask for none",
                )
                .into()),
                false => Ok((summary, None)),
            };
        };
        // What a transaction reads after it has written is of no version.
        let is_own = matches!(scope, Scope::Within(transaction) if transaction.has_written());
        let plan = if !summary.is_replayable
            || summary.drawn.has(Source::Present)
            || is_own
            || stripped.is_some()
        {
            Plan::NotReplayable
        } else if summary.drawn.has_clock() || summary.names_time || summary.answers.is_some() {
            Plan::Pinned
        } else {
            Plan::Deterministic
        };
        let flags = [
            (pins::OBSERVED, graph.is_time_observed(version)?),
            (pins::UNCOMMITTED, is_own),
            (pins::VALID_AT_ASKED, begun_with.valid_at.is_some()),
        ];
        let pins = Pins {
            now,
            answers: summary.answers.clone().filter(|_| plan == Plan::Pinned),
            trailer: Some(Trailer {
                semantics: SEMANTICS,
                flags: flags
                    .into_iter()
                    .filter_map(|(flag, is_set)| is_set.then_some(flag))
                    .sum(),
                circumstances: summary.circumstances,
                horizon,
                database: begun_with.origin.database.clone(),
                policy: summary
                    .restriction
                    .grounds
                    .clone()
                    .map(|grounds| (summary.restriction.present.unwrap_or(version), grounds)),
            }),
        };
        let answered = Answered {
            asked: asked(if summary.is_secret { &none } else { recorded }, false),
            version,
            time: summary.time,
            policy_epoch: summary.restriction.epoch,
            // The statement is public, and an instant in the text may be a parameter that is not.
            valid_at: summary.valid_at.filter(|_| !summary.names_time),
            plan,
            pins: Some(pins.encode().into()),
            rows: seen.rows,
            order: seen.order,
            is_complete: seen.is_complete,
        };
        let answered = match spent() {
            None => answered,
            // The answer is about the release, and a replay compares it with the stored one.
            Some(spend) => Answered {
                version: spend.version,
                time: None,
                valid_at: None,
                policy_epoch: spend.policy_epoch,
                plan: Plan::Deterministic,
                pins: None,
                ..answered
            },
        };
        let stated = match wanted {
            Wanted::Receipt => self.issue(answered).map(Some),
            Wanted::Promise => self.promise(answered, is_required).map(Some),
            Wanted::Nothing if is_required => self.state(answered).map(|_| None),
            Wanted::Nothing => self.keep(answered).map(|()| None),
        };
        let committed = matches!(scope, Scope::Alone(_) if has_written).then_some(version);
        match stated {
            Ok(receipt) => Ok((summary, receipt)),
            Err(error) => Err(error.of_query(committed)),
        }
    }

    /// States an answer and gives the receipt.
    fn issue(&self, answered: Answered) -> Result<Receipt, ReceiptError> {
        let graph = Arc::clone(&answered.asked.graph);
        let (statement, opening) = self.state(answered)?;
        let receipt = self.receipt(&graph, statement.id)?;
        let receipt = receipt.ok_or(ReceiptError::NoVersion)?;
        Ok(Receipt { opening, ..receipt })
    }

    /// Has an answer stated, now or soon, and gives the promise of its receipt.
    fn promise(&self, answered: Answered, is_now: bool) -> Result<Receipt, ReceiptError> {
        let (statement, opening) = match is_now {
            true => self.state(answered)?,
            false => {
                let (unsent, made) = self.receipts.numbers.number(answered)?.into_both();
                self.send_soon(|outbox| outbox.push(unsent))?;
                made
            }
        };
        let deadline = statement.answered_at.div_euclid(1_000_000) + 1 + PROMISED_SECONDS;
        Ok(Receipt {
            id: statement.id.to_string(),
            receipt: self.sign(|key| promise(&statement, NAME, key, deadline))?,
            opening,
        })
    }

    /// States an answer now. If that fails, it is stated later all the same, because its rows have left.
    fn state(&self, answered: Answered) -> Result<Made, ReceiptError> {
        let (unsent, made) = self.receipts.numbers.number(answered)?.into_both();
        if let Err(error) = unsent.graph.state(vec![unsent.stated()]) {
            self.send_soon(|outbox| outbox.push(unsent))?;
            return Err(error.into());
        }
        Ok(made)
    }

    /// Refuses a query whose receipt could not be kept.
    fn admit(&self, graph: &Arc<Graph>) -> Result<(), ReceiptError> {
        match self.is_read_only() {
            true => Ok(()),
            false => self.receipts.outbox.admit(graph, self.path()),
        }
    }

    /// Has an answer stated soon.
    fn keep(&self, answered: Answered) -> Result<(), ReceiptError> {
        let numbered = self.receipts.numbers.number(answered)?;
        self.send_soon(|outbox| outbox.push_answer(numbered))
    }

    /// Puts a statement into the outbox, unless the database is only read and so has no ledger that could take it.
    fn send_soon(
        &self,
        push: impl FnOnce(&Outbox) -> std::io::Result<()>,
    ) -> Result<(), ReceiptError> {
        if self.is_read_only() {
            return Ok(());
        }
        push(&self.receipts.outbox)?;
        // The file that was made when the query was admitted may have gone meanwhile.
        self.receipts.outbox.note_pending(self.path())
    }

    /// Waits until what is to be stated soon is, though not for ever.
    pub fn finish_stating(&self) {
        self.receipts.outbox.drain();
    }
}
