//! Runs the queries of upkeep, as the owner of the graph, at a given moment.

use std::sync::Arc;
use std::time::Instant;

use retrograph_engine::Tickets;
use retrograph_engine::{
    AsOf, CancelToken, Control, Engine, Parameters, QueryError, RowSink, RunOptions, Views,
};
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::personal::{SubjectTrace, Subjects};
use retrograph_graph::redaction::PastId;
use retrograph_graph::value::Value;
use retrograph_graph::{Graph, GraphError, GraphRead};

use super::Failure;

/// A state of a graph: a version, and an instant of valid time at or after its commit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Moment {
    /// A restore, a recovery or a redaction gives the same version number another content.
    pub past: Option<PastId>,
    pub version: Version,
    pub committed: SystemTime,
    /// Absent while the graph has no stated valid times.
    pub valid_at: Option<SystemTime>,
}

impl Moment {
    /// The state that a view of the graph shows; `None` if it is about valid time before its version was committed.
    pub fn of(read: &GraphRead) -> Option<Self> {
        let moment = Self {
            past: read.past_id(),
            version: read.version(),
            committed: read.time().ok()?,
            valid_at: read.valid_instant(),
        };
        (moment.instant() >= moment.committed).then_some(moment)
    }

    pub fn instant(&self) -> SystemTime {
        self.valid_at.unwrap_or(self.committed)
    }

    pub fn read(&self, graph: &Arc<Graph>) -> Result<GraphRead, GraphError> {
        let read = graph.read_at(self.version)?;
        match self.valid_at {
            Some(instant) => read.valid_at(instant),
            None => Ok(read),
        }
    }
}

type Consumer<'c> = dyn FnMut(&[Value]) -> Result<(), Failure> + 'c;

/// What upkeep runs on, and when it has to give up.
pub(crate) struct Runner<'r> {
    pub engine: &'r Engine,
    pub graph: &'r Arc<Graph>,
    /// Who has asked for a build. Upkeep that a query sets off is the server's own.
    pub actor: Option<&'r str>,
    pub cancel: CancelToken,
    pub deadline: Option<Instant>,
    pub memory_bytes_max: usize,
    pub tickets: Option<Arc<dyn Tickets>>,
}

impl Runner<'_> {
    pub fn is_over(&self) -> bool {
        self.cancel.is_cancelled()
            || self
                .deadline
                .is_some_and(|deadline| Instant::now() >= deadline)
    }

    /// Runs a query, and fails if its rows depend on anything but the moment.
    pub fn run(
        &self,
        moment: &Moment,
        text: &str,
        parameters: &Parameters,
        consume: &mut Consumer<'_>,
    ) -> Result<(), Failure> {
        let trace = Arc::new(SubjectTrace::default());
        let options = RunOptions {
            as_of: Some(AsOf::Version(moment.version)),
            valid_at: moment.valid_at,
            is_anew: true,
            cancel: Some(self.cancel.clone()),
            timeout: self
                .deadline
                .map(|deadline| deadline.saturating_duration_since(Instant::now())),
            memory_bytes_max: Some(self.memory_bytes_max),
            tickets: self.tickets.clone(),
            subjects: Some(Arc::clone(&trace)),
            ..RunOptions::default()
        };
        let mut sink = Sink {
            consume,
            failure: None,
        };
        let summary = self
            .engine
            .run(self.graph, text, parameters, &options, &mut sink)?;
        match sink.failure {
            Some(failure) => Err(failure),
            None if summary.drawn.has_clock() => Err(Failure::Clock),
            None if trace.subjects() != Subjects::These(Vec::new()) => Err(Failure::Personal),
            None => Ok(()),
        }
    }
}

struct Sink<'s, 'c> {
    consume: &'s mut Consumer<'c>,
    failure: Option<Failure>,
}

impl RowSink for Sink<'_, '_> {
    fn columns(&mut self, _: &[Arc<str>]) -> Result<(), QueryError> {
        Ok(())
    }

    fn row(&mut self, row: &[Value], _: &Views) -> Result<Control, QueryError> {
        self.failure = (self.consume)(row).err();
        Ok(if self.failure.is_some() {
            Control::Stop
        } else {
            Control::Continue
        })
    }
}
