//! The imports that run. Their steps are commits, so only whether one runs is kept here.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;
use retrograph_engine::functions::CallContext;
use retrograph_engine::{CancelToken, QueryError, Refusal, RuntimeError};
use retrograph_errors::ErrorCode;
use retrograph_graph::commit::JobStep;

use super::kinds::IMPORT;
use crate::database::Database;

/// The ids of imports that run, and whether each is cancelled.
type States = BTreeMap<String, bool>;

type AskOthers = dyn Fn() -> Result<States, String> + Send + Sync;

#[derive(Default)]
pub(super) struct Imports {
    /// By id: whose import it is, and what ends it.
    here: Mutex<BTreeMap<String, (Arc<str>, CancelToken)>>,
    elsewhere: OnceLock<Box<AskOthers>>,
    /// Tells from the step in a commit whether more of the input is to come.
    pub is_unfinished: OnceLock<fn(&JobStep) -> bool>,
}

/// An import runs for as long as this lives.
pub struct RunningImport<'d> {
    imports: &'d Imports,
    id: String,
}

impl Drop for RunningImport<'_> {
    fn drop(&mut self) {
        self.imports.here.lock().remove(&self.id);
    }
}

impl Database {
    /// The id of an import in a graph that is named by its own name or by an alias.
    pub(super) fn import_id(&self, graph: &str, job: &str) -> String {
        format!("{IMPORT}:{}:{job}", self.graph_name(graph))
    }

    /// Keeps an import from running twice at a time, and lets it be seen and cancelled.
    ///
    /// # Errors
    /// The import runs already. One whose client has just been lost ends in a moment.
    pub fn begin_import(
        &self,
        (graph, job): (&str, &str),
        owner: Arc<str>,
        cancel: &CancelToken,
    ) -> Result<RunningImport<'_>, QueryError> {
        let (imports, id) = (&self.jobs.imports, self.import_id(graph, job));
        let mut running = imports.here.lock();
        if running.contains_key(&id) {
            let error = RuntimeError::argument(format!("`{id}` runs already"));
            return Err(error.with_code(ErrorCode::Busy).into());
        }
        running.insert(id.clone(), (owner, cancel.clone()));
        Ok(RunningImport { imports, id })
    }

    /// The imports that run on this member, by their ids, and whether each is cancelled.
    #[must_use]
    pub fn running_imports(&self) -> BTreeMap<String, bool> {
        let running = self.jobs.imports.here.lock();
        let states = running.iter();
        states
            .map(|(id, (_, cancel))| (id.clone(), cancel.is_cancelled()))
            .collect()
    }

    /// Says how the other members are asked for their [running imports](Self::running_imports).
    pub fn ask_for_imports_by(
        &self,
        ask: impl Fn() -> Result<BTreeMap<String, bool>, String> + Send + Sync + 'static,
    ) {
        // It is said once, by who connects the members.
        let _ = self.jobs.imports.elsewhere.set(Box::new(ask));
    }

    /// Says how to tell from the step in a commit that its import is unfinished. Only the loader knows the format of the step.
    pub fn read_import_steps_by(&self, is_unfinished: fn(&JobStep) -> bool) {
        self.jobs
            .imports
            .is_unfinished
            .get_or_init(|| is_unfinished);
    }

    /// The imports that run on the other members.
    pub(super) fn imports_elsewhere(
        &self,
        context: &CallContext<'_>,
    ) -> Result<States, QueryError> {
        let mut found = Ok(States::new());
        if let Some(ask) = self.jobs.imports.elsewhere.get() {
            (context.wait)(&mut || found = ask())?;
        }
        Ok(found
            .map_err(|cause| RuntimeError::argument(cause).with_code(ErrorCode::Unavailable))?)
    }

    /// Ends an import after the commit that it is at.
    pub(super) fn cancel_import(
        &self,
        context: &CallContext<'_>,
        id: &str,
    ) -> Result<(), QueryError> {
        let running = self.jobs.imports.here.lock();
        let Some((owner, cancel)) = running.get(id) else {
            let error = RuntimeError::argument(format!("`{id}` does not run on this server"));
            return Err(error.with_code(ErrorCode::NotRunning).into());
        };
        if context.caller.is_confined && *owner != context.caller.actor {
            return Err(Refusal::Forbidden(format!("`{id}` was begun by somebody else")).into());
        }
        cancel.cancel();
        Ok(())
    }
}
