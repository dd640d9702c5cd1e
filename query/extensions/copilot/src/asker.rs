//! The caller of a procedure, for whom further queries run.

use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use retrograph_engine::functions::CallContext;
use retrograph_engine::{
    AsOf, Collected, Control, Parameters, QueryError, RowSink, RunOptions, RuntimeError, Summary,
    ViewRequest, Views,
};
use retrograph_errors::ErrorCode;
use retrograph_graph::value::Value;
use retrograph_graph::{CommitInfo, Graph};
use retrograph_receipt::ReceiptId;
use retrograph_server::Database;

use crate::refused;

/// The most rows of an answer.
pub(crate) const ROWS_MAX: usize = 10_000;

/// How long a promised receipt is waited for, which is enough for an election, and how often it is looked for.
const PATIENCE: Duration = Duration::from_secs(10);
const PERIOD: Duration = Duration::from_millis(2);

pub(crate) struct Asker<'a, 'c> {
    pub database: &'a Database,
    pub context: &'a CallContext<'c>,
    pub graph: Arc<Graph>,
    pub group: u64,
}

impl<'a, 'c> Asker<'a, 'c> {
    pub fn new(database: &'a Database, context: &'a CallContext<'c>) -> Result<Self, QueryError> {
        let graph = database
            .graph_behind(context.read)
            .filter(|graph| !Arc::ptr_eq(graph, database.system_graph()));
        let found = graph.and_then(|graph| Some((database.group_number(&graph)?, graph)));
        let (group, graph) = found.ok_or_else(|| {
            refused("questions are about the graph of the session, which cannot be `system`")
        })?;
        // The queries that follow would see neither of these.
        let policy = context
            .caller
            .authorizer
            .as_ref()
            .map(|it| it.view(&ViewRequest::READING))
            .transpose()?;
        if context.read.is_restricted() && policy.is_none_or(|policy| policy.visibility.is_none()) {
            return Err(refused(
                "the procedures of questions run under today's policy, and not with UNDER POLICY",
            ));
        }
        if context.read.has_own_writes() {
            return Err(refused(
                "only committed facts can be cited; commit the transaction first",
            ));
        }
        // They may also read anybody's personal values.
        context.read.note_any_subject();
        Ok(Self {
            database,
            context,
            graph,
            group,
        })
    }

    /// What is recorded about the asker with a commit or a receipt.
    pub fn commit(&self, activity: Option<String>) -> CommitInfo {
        let caller = self.context.caller;
        CommitInfo {
            actor: Arc::clone(&caller.actor),
            on_behalf_of: caller.on_behalf_of.clone(),
            activity: activity.map(Into::into),
            ..CommitInfo::default()
        }
    }

    /// The options of a statement that has the asker's rights, and ends with the calling one.
    pub fn options(&self) -> RunOptions {
        let (caller, ending) = (self.context.caller, (self.context.ending)());
        RunOptions {
            authorizer: caller.authorizer.clone(),
            origin: caller.origin.clone(),
            commit: self.commit(None),
            cancel: ending.cancel,
            timeout: ending.timeout,
            ..RunOptions::default()
        }
    }

    /// The same for a query about the moment that the calling one reads.
    pub fn reading(&self) -> RunOptions {
        let read = self.context.read;
        RunOptions {
            as_of: read.is_dated().then(|| AsOf::Version(read.version())),
            valid_at: read.valid_instant().filter(|_| read.is_dated()),
            is_read_only: true,
            ..self.options()
        }
    }

    /// Waits until the ledger on this member has a receipt. A citation of a mere promise would break if the member failed.
    pub fn await_receipt(&self, id: ReceiptId) -> Result<(), QueryError> {
        let began = Instant::now();
        while self.graph.statement(&id.0)?.is_none() {
            if began.elapsed() > PATIENCE {
                let message =
                    "the answer cannot be cited, because no leader has recorded its receipt";
                return Err(RuntimeError::argument(message)
                    .with_code(ErrorCode::Unavailable)
                    .into());
            }
            (self.context.wait)(&mut || thread::sleep(PERIOD))?;
            (self.context.check)(0)?;
        }
        Ok(())
    }

    /// Runs a statement without a receipt.
    pub fn run(
        &self,
        text: &str,
        parameters: &Parameters,
        options: &RunOptions,
    ) -> Result<(Collected, Summary), QueryError> {
        let mut rows = Bounded::default();
        let summary =
            self.database
                .engine()
                .run(&self.graph, text, parameters, options, &mut rows)?;
        Ok((rows.0, summary))
    }
}

/// Keeps rows, and stops the query after one more than [`ROWS_MAX`].
#[derive(Default)]
pub(crate) struct Bounded(pub Collected);

impl RowSink for Bounded {
    fn columns(&mut self, columns: &[Arc<str>]) -> Result<(), QueryError> {
        self.0.columns(columns)
    }

    fn row(&mut self, row: &[Value], views: &Views) -> Result<Control, QueryError> {
        self.0.row(row, views)?;
        Ok(if self.0.rows.len() > ROWS_MAX {
            Control::Stop
        } else {
            Control::Continue
        })
    }
}
