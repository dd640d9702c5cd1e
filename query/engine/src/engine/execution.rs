//! What became of an execution, told exactly once.
//!
//! The scope of a statement or a transaction is made before anything else is done for it, and reports to the
//! [`Listener`]s of its caller when it is over, however that came: it was refused, could not be compiled, found no room,
//! failed, panicked, was committed or rolled back, or its client went away. What it used is charged at the same time.

use std::fmt::Debug;
use std::sync::Arc;

use parking_lot::Mutex;
use retrograph_admission::{Charge, Length, Requester, Usage};
use retrograph_cypher::ast::StatementMode;
use retrograph_errors::ErrorCode;
use retrograph_graph::encoding::canonical::canonical;
use retrograph_graph::ids::Version;
use retrograph_graph::value::Value;
use sha2::{Digest as _, Sha256};
use smallvec::SmallVec;

use super::options::{Parameters, RunOptions};
use super::prepared::Prepared;
use crate::base::error::QueryError;
use crate::base::summary::Summary;
use crate::exec::context::Limits;

/// Is told what became of executions.
pub trait Listener: Debug + Send + Sync {
    /// One is over. Must not panic: it may be told while its thread does.
    fn ended(&self, report: &Report<'_>);
}

/// Who is told; mostly one who counts and one who keeps a trace.
pub type Listeners = SmallVec<Arc<dyn Listener>, 2>;

/// What was executed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Subject {
    /// A statement, by itself or in an open transaction.
    Statement,
    /// An open transaction.
    Transaction,
}

/// How it ended.
#[derive(Clone, Copy, Debug)]
pub enum Outcome<'a> {
    /// As it should. What a statement of an open transaction wrote waits for the commit.
    Done,
    /// The transaction was given up by its client, or because the client was gone.
    RolledBack,
    /// It failed, or did not begin.
    Failed(&'a QueryError),
    /// The thread that ran it panicked.
    Panicked,
}

/// What became of an execution.
pub struct Report<'a> {
    /// What it was.
    pub subject: Subject,
    /// How it ended.
    pub outcome: Outcome<'a>,
    /// The version that was read or made.
    pub version: Option<Version>,
    /// What a statement that ran says beside its rows.
    pub summary: Option<&'a Summary>,
    /// Who is recorded with what it did.
    pub actor: &'a Arc<str>,
    /// For whom, if for another one.
    pub on_behalf_of: Option<&'a Arc<str>>,
    /// For whom a statement ran, if somebody counts and it had begun.
    pub requester: Option<&'a Requester>,
    /// What it used; a transaction, what its statements did.
    pub usage: Usage,
    /// The most memory that it held, in whole pieces.
    pub memory_bytes: usize,
    /// What that came to, if it had begun and somebody counts.
    pub charge: Option<Charge>,
    prepared: Option<&'a Prepared>,
    parameters: Option<&'a Parameters>,
}

impl Report<'_> {
    /// The code by which clients know why it failed, if it did.
    #[must_use]
    pub fn code(&self) -> Option<ErrorCode> {
        match self.outcome {
            Outcome::Done | Outcome::RolledBack => None,
            Outcome::Failed(error) => Some(error.code()),
            Outcome::Panicked => Some(ErrorCode::Internal),
        }
    }

    /// The text without its passwords, if it could be compiled.
    #[must_use]
    pub fn text(&self) -> Option<&str> {
        self.prepared.map(|prepared| &*prepared.text)
    }

    /// Whether it was only to be planned.
    #[must_use]
    pub fn is_explained(&self) -> bool {
        self.prepared
            .is_some_and(|prepared| prepared.mode == Some(StatementMode::Explain))
    }

    /// The text without its literals, if it could be compiled.
    #[must_use]
    pub fn redacted(&self) -> Option<String> {
        let prepared = self.prepared?;
        Some(retrograph_cypher::redact(&prepared.text))
    }

    /// Tells plans apart; equal for plans that differ in literals only.
    #[must_use]
    pub fn plan_hash(&self) -> Option<u64> {
        self.prepared.map(Prepared::plan_hash)
    }

    /// SHA-256 of the canonical bytes of the parameters, a map by name. Who can guess them can prove it, so it is not for
    /// everybody's eyes.
    #[must_use]
    pub fn parameters_digest(&self) -> [u8; 32] {
        let parameters = self.parameters.into_iter().flatten();
        let parameters = parameters.map(|(name, value)| (name.as_str(), value.clone()));
        let mut bytes = Vec::new();
        canonical(&Value::map(parameters), &mut bytes);
        Sha256::digest(&bytes).into()
    }
}

/// The scope of one statement. See the module.
pub(crate) struct Scope<'a> {
    /// Those of the transaction, and the statement's own.
    listeners: [&'a [Arc<dyn Listener>]; 2],
    /// Who is recorded with what it does.
    options: &'a RunOptions,
    parameters: &'a Parameters,
    /// What was compiled.
    pub(crate) prepared: Option<Arc<Prepared>>,
    /// What it may take, and has used.
    pub(crate) limits: Limits,
    is_over: bool,
}

impl<'a> Scope<'a> {
    /// The scope of a statement that is run with `options`, or in a transaction that was begun with them; `own` are
    /// told of this statement only.
    pub(crate) fn new(
        options: &'a RunOptions,
        own: &'a [Arc<dyn Listener>],
        parameters: &'a Parameters,
    ) -> Self {
        Self {
            listeners: [&options.listeners, own],
            options,
            parameters,
            prepared: None,
            limits: Limits::default(),
            is_over: false,
        }
    }

    /// The statement is over.
    pub(crate) fn end(mut self, result: Result<&Summary, &QueryError>) {
        match result {
            Ok(summary) => self.report(Outcome::Done, Some(summary)),
            Err(error) => self.report(Outcome::Failed(error), None),
        }
    }

    fn report(&mut self, outcome: Outcome<'_>, summary: Option<&Summary>) {
        self.is_over = true;
        let account = &self.limits.account;
        let report = Report {
            subject: Subject::Statement,
            outcome,
            version: summary.and_then(|summary| summary.version),
            summary,
            actor: &self.options.commit.actor,
            on_behalf_of: self.options.commit.on_behalf_of.as_ref(),
            requester: account.ticket().map(|ticket| ticket.requester()),
            usage: account.usage(),
            memory_bytes: account.memory_bytes(),
            charge: account.finish(),
            prepared: self.prepared.as_deref(),
            parameters: Some(self.parameters),
        };
        if let Some((prepared, charge)) = report.prepared.zip(report.charge) {
            prepared.took(Length::of(charge.units));
        }
        for listener in self.listeners.into_iter().flatten() {
            listener.ended(&report);
        }
    }
}

impl Drop for Scope<'_> {
    fn drop(&mut self) {
        if !self.is_over {
            self.report(Outcome::Panicked, None);
        }
    }
}

/// The scope of an open transaction, with what it was begun with.
pub(crate) struct TransactionScope {
    pub(crate) options: RunOptions,
    used: Mutex<(Usage, usize)>,
    is_over: bool,
}

impl TransactionScope {
    pub(crate) fn new(options: RunOptions) -> Self {
        Self {
            options,
            used: Mutex::default(),
            is_over: false,
        }
    }

    /// A statement of it has used so much.
    pub(crate) fn add(&self, limits: &Limits) {
        let account = &limits.account;
        let mut used = self.used.lock();
        used.0 = used.0 + account.usage();
        used.1 = used.1.max(account.memory_bytes());
    }

    /// It was committed, or could not be; or it could not be begun.
    pub(crate) fn end(mut self, result: Result<Version, &QueryError>) {
        match result {
            Ok(version) => self.report(Outcome::Done, Some(version)),
            Err(error) => self.report(Outcome::Failed(error), None),
        }
    }

    fn report(&mut self, outcome: Outcome<'_>, version: Option<Version>) {
        self.is_over = true;
        let (usage, memory_bytes) = *self.used.get_mut();
        let report = Report {
            subject: Subject::Transaction,
            outcome,
            version,
            summary: None,
            actor: &self.options.commit.actor,
            on_behalf_of: self.options.commit.on_behalf_of.as_ref(),
            requester: None,
            usage,
            memory_bytes,
            charge: None,
            prepared: None,
            parameters: None,
        };
        for listener in &self.options.listeners {
            listener.ended(&report);
        }
    }
}

impl Drop for TransactionScope {
    fn drop(&mut self) {
        if !self.is_over {
            let outcome = match std::thread::panicking() {
                true => Outcome::Panicked,
                false => Outcome::RolledBack,
            };
            self.report(outcome, None);
        }
    }
}
