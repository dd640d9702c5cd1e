//! Statements that a service runs to make messages of its own of their rows.
//!
//! They run like those of clients: their rights, their turn, their limits and what they cost are the same.

use std::sync::Arc;

use retrograph_engine::{
    Control, Parameters, QueryError, RowSink, RunOptions, Summary, Ticket, Views,
};
use retrograph_graph::value::Value;
use retrograph_server::Scope;
use tonic::Status;

use super::api::Api;
use super::caller::Call;
use super::responses::{ResponseSender, cancelled, too_late};
use super::services::time::VIEW;
use super::status;
use crate::target::{Target, Terms};

/// A graph that is read, and how.
#[derive(Clone)]
pub struct Reading {
    pub target: Target,
    pub options: RunOptions,
}

/// What takes the rows of a statement.
type TakeRow<'t> = dyn FnMut(&[Value], &Running) -> Result<Control, Status> + 't;

/// The statement whose rows are taken.
#[derive(Default)]
pub struct Running(Option<Arc<Ticket>>);

impl Running {
    /// Sends a message; others run while the client does not read.
    pub fn send<T>(&self, responses: &ResponseSender<T>, message: T) -> Result<(), Status> {
        let Some(message) = responses.try_send(message)? else {
            return Ok(());
        };
        let Some(ticket) = &self.0 else {
            return responses.send(message);
        };
        ticket.pause();
        responses.send(message)?;
        ticket.resume().map_err(|error| match error.into() {
            QueryError::Cancelled => responses.check().err().unwrap_or_else(cancelled),
            error => status::of_query(&error, ""),
        })
    }
}

struct Rows<'t> {
    running: Running,
    take: &'t mut TakeRow<'t>,
    /// Why no more rows were taken.
    stopped: Option<Status>,
}

impl RowSink for Rows<'_> {
    fn begun(&mut self, ticket: &Arc<Ticket>) {
        self.running = Running(Some(Arc::clone(ticket)));
    }

    fn columns(&mut self, _: &[Arc<str>]) -> Result<(), QueryError> {
        Ok(())
    }

    fn row(&mut self, row: &[Value], _: &Views) -> Result<Control, QueryError> {
        (self.take)(row, &self.running).map_err(|status| {
            self.stopped = Some(status);
            QueryError::Cancelled
        })
    }
}

impl Api {
    /// A graph that a call reads. The call says itself which moments it is about.
    pub fn reading(&self, call: &Call, graph: &str) -> Result<Reading, Status> {
        let terms = Terms {
            is_read_only: true,
            ..Terms::default()
        };
        let (target, options) = self.target(call, graph, terms)?;
        if options.as_of.is_some() {
            let problem = "the call says itself which times it is about";
            return Err(status::invalid("graph", problem));
        }
        Ok(Reading { target, options })
    }

    /// Runs a statement and hands its rows to `take`, as they are found.
    pub fn read<'t>(
        &self,
        reading: &Reading,
        text: &str,
        parameters: &Parameters,
        take: &'t mut TakeRow<'t>,
    ) -> Result<Summary, Status> {
        let mut rows = Rows {
            running: Running::default(),
            take,
            stopped: None,
        };
        let (options, database) = (&reading.options, &self.shared.database);
        let graph = &reading.target.graph;
        let ran = match text {
            // It reads no data, so it needs no receipt.
            VIEW => database
                .engine()
                .run(graph, text, parameters, options, &mut rows),
            _ => database
                .run(
                    Scope::Alone(graph),
                    text,
                    parameters,
                    options,
                    false,
                    &mut rows,
                )
                .map(|ran| ran.0),
        };
        ran.map_err(|error| match (rows.stopped, error) {
            (Some(status), _) => status,
            (None, QueryError::Cancelled) => match &options.cancel {
                Some(cancel) if cancel.is_cancelled() => cancelled(),
                // Nothing else ends it then.
                _ => too_late(),
            },
            (None, error) => status::of_query(&error, text),
        })
    }
}
