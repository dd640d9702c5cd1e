//! Receipts: what a query answered, stated in the ledger of its graph and signed.
//!
//! The rows are hashed while the client gets them. What was asked and answered goes into the log as a statement. Its
//! public part, a leaf of the ledger, says nothing but which state was read and the root over the answer; its private
//! part, the opening, says who asked what. The receipt is the public part, signed, with the proof that the ledger
//! holds it: it is made when somebody fetches it. A promise is the public part, signed at once, before the ledger has it.

mod disclosure;
mod jobs;
mod key_procedures;
mod keys;
mod ledgers;
mod outbox;
mod policy;
mod procedures;
mod records;
mod releases;
mod replay;
mod rows;
mod signing;
mod values;

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use retrograph_cypher::Concealed;
use retrograph_engine::{
    Engine, OpenTransaction, Parameters, QueryError, Repeats, RowSink, RunOptions, RuntimeError,
    RuntimeKind, Summary,
};
use retrograph_errors::ErrorCode;
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::{CommitError, Graph, GraphError};
use retrograph_heads::{HeadError, SignHeadError};
use retrograph_keys::{KeyError, KeyNameError, LockReason};
use retrograph_receipt::cbor::Malformed;
use retrograph_receipt::{
    AnswerRoot, Opening, Place, Plan, ReceiptId, RowOrder, Secret, Statement, promise,
};

use crate::database::Database;
use keys::{NAME, SigningKeys};
use ledgers::Heads;
use outbox::{Outbox, Unsent};
use policy::Policies;
use rows::HashedRows;

pub(crate) use jobs::record_builds;
pub use jobs::{JobKind, JobState, JobStep};
pub use policy::ReceiptPolicy;
pub(crate) use procedures::register;
pub use records::Recorder;
pub use replay::{Difference, Replay, ReplayError, Verdict};

/// The longest opening that is kept beside its statement. Whoever asks for a receipt gets any.
const OPENING_BYTES_MAX: usize = 1 << 20;

/// Within how many seconds a promise is to be kept: enough for another leader to be elected.
const PROMISED_SECONDS: i64 = 10;

/// What a database needs to state answers.
pub(crate) struct Receipts {
    outbox: Outbox,
    policies: Policies,
    keys: SigningKeys,
    heads: Heads,
    /// Held while a step of a job is stated.
    stepping: Mutex<()>,
    /// A random number that tells this run from others.
    run: u64,
    given: Mutex<Given>,
}

/// What statements of this run were given already.
#[derive(Default)]
struct Given {
    /// The last time: each has one of its own.
    time: i64,
    /// How many there were, by graph.
    numbers: HashMap<[u8; 16], u64>,
}

impl Default for Receipts {
    fn default() -> Self {
        Self {
            outbox: Outbox::default(),
            policies: Policies::default(),
            keys: SigningKeys::default(),
            heads: Heads::default(),
            stepping: Mutex::default(),
            run: rand::random(),
            given: Mutex::default(),
        }
    }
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
    /// The opening, which is for whoever asked and those who may audit. Empty if it was too long to be kept.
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
    #[error("too many answers are waiting to be stated")]
    Full,
    /// There is no thread to state answers.
    #[error("cannot start the thread that states answers")]
    Thread(#[from] std::io::Error),
}

impl ReceiptError {
    /// The failure of a query whose answer has no receipt, and which wrote a version if it is to say so.
    fn of_query(self, committed: Option<Version>) -> QueryError {
        let reason = retrograph_errors::chain(&self);
        let error = |message| RuntimeError::new(RuntimeKind::ProcedureError, "NoReceipt", message);
        match committed {
            // To be told that it failed, and to run it again, would be wrong.
            Some(version) => error(format!(
                "there is no receipt, but the query was committed as version {version}: {reason}"
            )),
            None => {
                error(format!("there is no receipt: {reason}")).with_code(ErrorCode::Unavailable)
            }
        }
        .into()
    }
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

/// What a statement is about.
struct Answered<'a> {
    asked: Asked<'a>,
    version: Version,
    /// When that was, if it is known.
    time: Option<SystemTime>,
    valid_at: Option<SystemTime>,
    plan: Plan,
    /// What replay is to be given of the plan.
    pins: Option<Arc<[u8]>>,
    answer: AnswerRoot,
    order: RowOrder,
    is_complete: bool,
}

/// A statement, and the bytes of its opening.
type Made = (Statement, Vec<u8>);

/// Who asked what.
struct Asked<'a> {
    graph: &'a Arc<Graph>,
    text: &'a str,
    parameters: &'a Parameters,
    principal: Arc<str>,
    purpose: Option<Arc<str>>,
    secret: Secret,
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
        let (graph, wants_receipt) = (scope.graph(), wanted != Wanted::Nothing);
        let commit = match scope {
            Scope::Alone(_) => &options.commit,
            Scope::Within(transaction) => &transaction.options().commit,
        };
        let stating = self.stating(graph);
        let policy = stating.as_ref().map(|of| of.policy).unwrap_or_default();
        let is_drawn = stating.is_some_and(|stating| {
            stating.users.contains(&commit.actor) || rand::random::<f64>() < policy.share
        });
        if !wants_receipt && !is_drawn {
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
        let now = options.now.unwrap_or_else(|| MachineClock.now());
        let options = RunOptions {
            now: Some(now),
            ..options.clone()
        };
        let asked = Asked {
            graph,
            text,
            parameters,
            principal: Arc::clone(&commit.actor),
            purpose: commit.purpose.clone(),
            secret: Secret(rand::random()),
        };
        let secret = asked.secret.clone();
        let mut rows = HashedRows::new(sink, &secret);
        let ran = scope.run(&self.engine, text, parameters, &options, &mut rows);
        let seen = rows.end();
        let summary = match ran {
            Ok(summary) => summary,
            Err(error) => {
                // What has left is stated all the same, as far as it can be: the failure is what counts.
                if let Some((version, valid_at)) = seen.view {
                    let _ = self.keep(Answered {
                        asked,
                        version,
                        time: None,
                        valid_at,
                        plan: Plan::NotReplayable,
                        pins: None,
                        answer: seen.answer,
                        order: seen.order,
                        is_complete: false,
                    });
                }
                return Err(error);
            }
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
                true => Err(ReceiptError::NoVersion.of_query(None)),
                false => Ok((summary, None)),
            };
        };
        // What a transaction reads after it has written is of no version.
        let is_own = matches!(scope, Scope::Within(transaction) if transaction.has_written());
        let plan = match summary.repeats {
            Repeats::Never => Plan::NotReplayable,
            _ if is_own => Plan::NotReplayable,
            Repeats::Always => Plan::Deterministic,
            Repeats::WithSamePlan => Plan::Pinned,
        };
        let pins = match &summary.answers {
            Some(answers) if plan == Plan::Pinned => Some(values::write_pins(now, answers).into()),
            _ => None,
        };
        let asked = match summary.is_secret {
            true => Asked {
                parameters: &Parameters::new(),
                ..asked
            },
            false => asked,
        };
        let answered = Answered {
            asked,
            version,
            time: summary.time,
            valid_at: summary.valid_at,
            plan,
            pins,
            answer: seen.answer,
            order: seen.order,
            is_complete: seen.is_complete,
        };
        let stated = match wanted {
            Wanted::Receipt => self.issue(answered).map(Some),
            Wanted::Promise => self.promise(answered, policy.is_required).map(Some),
            Wanted::Nothing if policy.is_required => self.state(answered).map(|_| None),
            Wanted::Nothing => self.keep(answered).map(|_| None),
        };
        let committed = matches!(scope, Scope::Alone(_) if has_written).then_some(version);
        match stated {
            Ok(receipt) => Ok((summary, receipt)),
            Err(error) => Err(error.of_query(committed)),
        }
    }

    /// States an answer and gives the receipt.
    fn issue(&self, answered: Answered<'_>) -> Result<Receipt, ReceiptError> {
        let graph = Arc::clone(answered.asked.graph);
        let (statement, opening) = self.state(answered)?;
        let receipt = self.receipt(&graph, statement.id)?;
        let receipt = receipt.ok_or(ReceiptError::NoVersion)?;
        Ok(Receipt { opening, ..receipt })
    }

    /// Has an answer stated, now or soon, and gives the promise of its receipt.
    fn promise(&self, answered: Answered<'_>, is_now: bool) -> Result<Receipt, ReceiptError> {
        let (statement, opening) = match is_now {
            true => self.state(answered)?,
            false => self.keep(answered)?.ok_or(ReceiptError::Full)?,
        };
        let deadline = statement.answered_at.div_euclid(1_000_000) + 1 + PROMISED_SECONDS;
        Ok(Receipt {
            id: statement.id.to_string(),
            receipt: self.sign(|key| promise(&statement, NAME, key, deadline))?,
            opening,
        })
    }

    /// States an answer now.
    fn state(&self, answered: Answered<'_>) -> Result<Made, ReceiptError> {
        let (unsent, made) = self.statement(answered)?;
        unsent.graph.state(vec![unsent.stated()])?;
        Ok(made)
    }

    /// Has an answer stated soon; `None` if too many wait.
    fn keep(&self, answered: Answered<'_>) -> Result<Option<Made>, ReceiptError> {
        let (unsent, made) = self.statement(answered)?;
        Ok(self.receipts.outbox.push(unsent)?.then_some(made))
    }

    /// Waits until what is to be stated soon is, though not for ever.
    pub(crate) fn finish_stating(&self) {
        self.receipts.outbox.drain();
    }

    /// The statement about an answer.
    fn statement(&self, answered: Answered<'_>) -> Result<(Unsent, Made), ReceiptError> {
        let asked = answered.asked;
        let identity = asked.graph.identity().ok_or(ReceiptError::NoVersion)?;
        let opening = Opening {
            secret: asked.secret,
            text: Concealed::of(asked.text).text().into(),
            parameters: values::write_parameters(asked.parameters).into(),
            principal: asked.principal,
            rows: answered.answer.rows,
            pins: answered.pins,
            purpose: asked.purpose,
        };
        let (answered_at, number) = {
            let mut given = self.receipts.given.lock();
            given.time = MachineClock.now().0.max(given.time + 1);
            let time = given.time;
            let number = given.numbers.entry(identity.graph).or_default();
            *number += 1;
            (time, *number)
        };
        let id = new_id(answered_at);
        let statement = Statement {
            id,
            ledger: ledger_name(&identity.graph).into(),
            graph: identity.graph,
            incarnation: identity.incarnation,
            version: answered.version.0,
            system_time: match answered.time {
                Some(time) => time.0,
                None => asked.graph.version_time(answered.version)?.0,
            },
            valid_time: answered.valid_at.map(|instant| instant.0),
            policy_epoch: 0,
            answered_at,
            answer: answered.answer.root,
            order: answered.order,
            plan: answered.plan,
            is_complete: answered.is_complete,
            place: Some(Place {
                run: self.receipts.run,
                number,
            }),
            commitments: opening.commitments(),
        };
        let opening = opening.encode();
        let is_kept = opening.len() <= OPENING_BYTES_MAX;
        let unsent = Unsent {
            graph: Arc::clone(asked.graph),
            id: id.0,
            public: statement.encode(),
            private: if is_kept { opening.clone() } else { Vec::new() },
        };
        Ok((unsent, (statement, opening)))
    }
}

/// The name of the ledger of a graph, which its tree heads begin with.
fn ledger_name(graph: &[u8; 16]) -> String {
    format!("{NAME}/{}", ReceiptId(*graph))
}

/// A new id: a UUID of version 7, which begins with the time, so that ids order as their statements do.
fn new_id(time: i64) -> ReceiptId {
    let mut id: [u8; 16] = rand::random();
    id[..8].copy_from_slice(&start_of_id(time));
    id[8] = 0x80 | id[8] & 0x3f;
    ReceiptId(id)
}

/// The first bytes of ids made at a time: the milliseconds since 1970, the version, and the microseconds behind them.
fn start_of_id(time: i64) -> [u8; 8] {
    let time = u64::try_from(time).unwrap_or(0);
    (((time / 1_000) << 16) | 0x7000 | (time % 1_000)).to_be_bytes()
}
