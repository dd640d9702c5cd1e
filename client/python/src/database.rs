//! A data directory that this process has open. Whoever can open it owns it, so no rights and no policies apply.

use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyDict, PyTuple};
use retrograph_daemon::{Opening, local_settings};
use retrograph_engine::functions::instant_named;
use retrograph_engine::{AsOf, Collected, OpenTransaction, Origin, RunOptions, Summary};
use retrograph_errors::chain;
use retrograph_graph::CommitInfo;
use retrograph_graph::ids::Version;
use retrograph_server::{Database, Receipt, Scope, Wanted};

use crate::errors::{Class, of_query};
use crate::values::Converter;
use crate::waiting::cancellable;

/// Where a statement runs.
#[derive(FromPyObject)]
enum Place {
    Transaction(u64),
    Graph(String),
}

#[derive(FromPyObject)]
enum Moment {
    Version(u64),
    Instant(String),
}

/// A transaction runs one statement at a time. It is empty once it has ended.
type Transaction = Arc<Mutex<Option<OpenTransaction>>>;

struct State {
    /// They come first, because they have to end before the database.
    transactions: HashMap<u64, Transaction>,
    begun: u64,
    database: Arc<Database>,
}

#[pyclass(name = "Database", module = "retrograph._native", frozen)]
pub(crate) struct OpenDatabase {
    /// Empty once it is closed. It is never locked while waiting, or while Python code runs.
    state: Mutex<Option<State>>,
    actor: Arc<str>,
    process: u32,
}

fn open(path: &Path, create: bool) -> Result<Arc<Database>, String> {
    let loaded = local_settings();
    let settings = loaded.settings.ok_or_else(|| {
        Vec::from_iter(loaded.problems.iter().map(ToString::to_string)).join("; ")
    })?;
    let opening = match (Database::is_backup(path), create) {
        (true, _) => Opening::ToRead,
        (false, true) => Opening::OrCreate,
        (false, false) => Opening::Existing,
    };
    let database =
        retrograph_daemon::open(path, opening, &settings).map_err(|error| chain(&error))?;
    database.resume_retention(&|| true);
    Ok(database)
}

fn ended(py: Python<'_>) -> PyErr {
    Class::Closed.saying(py, "the transaction has ended")
}

impl OpenDatabase {
    /// A child process has none of the threads of the database, and may have its locks in a locked state.
    fn lock(&self, py: Python<'_>) -> PyResult<MutexGuard<'_, Option<State>>> {
        let message = "the database was opened before this process was forked, and can be used only in the process that opened it";
        (self.process == std::process::id())
            .then(|| self.state.lock())
            .ok_or_else(|| Class::Fork.saying(py, message))
    }

    fn with<T>(&self, py: Python<'_>, work: impl FnOnce(&mut State) -> T) -> PyResult<T> {
        let done = self.lock(py)?.as_mut().map(work);
        done.ok_or_else(|| Class::Closed.saying(py, "the database is closed"))
    }

    fn database(&self, py: Python<'_>) -> PyResult<Arc<Database>> {
        self.with(py, |state| Arc::clone(&state.database))
    }

    fn options(
        &self,
        py: Python<'_>,
        graph: Option<&str>,
        as_of: Option<Moment>,
        valid_at: Option<&str>,
    ) -> PyResult<RunOptions> {
        let instant =
            |text: &str| instant_named(&text.into()).map_err(|error| of_query(py, &error, ""));
        Ok(RunOptions {
            as_of: match as_of {
                None => None,
                Some(Moment::Version(version)) => Some(AsOf::Version(Version(version))),
                Some(Moment::Instant(text)) => Some(AsOf::Time(instant(&text)?)),
            },
            valid_at: valid_at.map(instant).transpose()?,
            is_graph_protected: graph == Some("system"),
            commit: CommitInfo {
                actor: Arc::clone(&self.actor),
                ..CommitInfo::default()
            },
            origin: Origin {
                database: graph.map(Into::into),
                ..Origin::default()
            },
            ..RunOptions::default()
        })
    }

    /// Ends a transaction, after a statement that another thread may be running in it.
    fn end<T: Send>(
        &self,
        py: Python<'_>,
        number: u64,
        end: impl FnOnce(OpenTransaction) -> T + Send,
    ) -> PyResult<T> {
        let (_database, transaction) = self.with(py, |state| {
            (
                Arc::clone(&state.database),
                state.transactions.remove(&number),
            )
        })?;
        py.detach(|| transaction?.lock().take().map(end))
            .ok_or_else(|| ended(py))
    }
}

#[pymethods]
impl OpenDatabase {
    #[new]
    fn new(py: Python<'_>, path: PathBuf, create: bool, actor: Option<&str>) -> PyResult<Self> {
        let database = py
            .detach(|| open(&path, create))
            .map_err(|message| Class::DataDirectory.saying(py, message))?;
        Ok(Self {
            state: Mutex::new(Some(State {
                transactions: HashMap::new(),
                begun: 0,
                database,
            })),
            actor: retrograph_daemon::actor(actor),
            process: std::process::id(),
        })
    }

    /// Rolls open transactions back. The directory is released when the statements of other threads have ended.
    fn close(&self, py: Python<'_>) -> PyResult<()> {
        let state = self.lock(py)?.take();
        py.detach(|| drop(state));
        Ok(())
    }

    fn graphs(&self, py: Python<'_>) -> PyResult<Vec<String>> {
        let graphs = self
            .database(py)?
            .graphs()
            .map_err(|error| Class::Other.of(py, &error))?;
        Ok(graphs.iter().map(|graph| graph.name.to_string()).collect())
    }

    fn create_graph(&self, py: Python<'_>, name: &str) -> PyResult<()> {
        let (database, by) = (
            self.database(py)?,
            self.options(py, None, None, None)?.commit,
        );
        py.detach(|| database.create_graph_by(name, by))
            .map(drop)
            .map_err(|error| Class::Other.of(py, &error))
    }

    fn begin(
        &self,
        py: Python<'_>,
        graph: &str,
        as_of: Option<Moment>,
        valid_at: Option<&str>,
        read_only: bool,
    ) -> PyResult<u64> {
        let options = RunOptions {
            is_read_only: read_only,
            ..self.options(py, Some(graph), as_of, valid_at)?
        };
        let database = self.database(py)?;
        let graph = py
            .detach(|| database.graph(graph))
            .map_err(|error| Class::Other.of(py, &error))?;
        let transaction = py
            .detach(|| database.engine().begin(&graph, options))
            .map_err(|error| of_query(py, &error, ""))?;
        self.with(py, |state| {
            state.begun += 1;
            state
                .transactions
                .insert(state.begun, Arc::new(Mutex::new(Some(transaction))));
            state.begun
        })
    }

    fn commit(&self, py: Python<'_>, number: u64) -> PyResult<u64> {
        let committed = self.end(py, number, OpenTransaction::commit)?;
        Ok(committed
            .map_err(|error| of_query(py, &error, ""))?
            .version
            .0)
    }

    fn rollback(&self, py: Python<'_>, number: u64) -> PyResult<()> {
        self.end(py, number, OpenTransaction::rollback)
    }

    #[allow(
        clippy::too_many_arguments,
        reason = "they are the keyword arguments of `query`"
    )]
    fn run<'py>(
        &self,
        place: Place,
        text: &str,
        parameters: &Bound<'py, PyDict>,
        as_of: Option<Moment>,
        valid_at: Option<&str>,
        receipt: bool,
        timeout: Option<f64>,
    ) -> PyResult<Bound<'py, PyDict>> {
        let py = parameters.py();
        let (database, converter) = (self.database(py)?, Converter::new(py)?);
        let parameters = converter.entries(parameters, 0)?;
        let timeout = timeout.map(Duration::try_from_secs_f64).transpose();
        let timeout = timeout.map_err(|_| {
            PyValueError::new_err("a timeout is a number of seconds that is not negative")
        })?;
        let run = |scope: Scope<'_>, options: &RunOptions| {
            let mut found = Collected::default();
            let ran = database.run_for(
                Wanted::of(receipt, false),
                scope,
                text,
                &parameters,
                options,
                &mut found,
            );
            ran.map(|(summary, receipt)| (found, summary, receipt))
        };
        let ran = match place {
            Place::Graph(name) => {
                let options = RunOptions {
                    timeout,
                    ..self.options(py, Some(&name), as_of, valid_at)?
                };
                let graph = py
                    .detach(|| database.graph(&name))
                    .map_err(|error| Class::Other.of(py, &error))?;
                cancellable(py, |cancel| {
                    run(
                        Scope::Alone(&graph),
                        &RunOptions {
                            cancel: Some(cancel),
                            ..options
                        },
                    )
                })?
            }
            Place::Transaction(number) => {
                let transaction = self
                    .with(py, |state| state.transactions.get(&number).cloned())?
                    .ok_or_else(|| ended(py))?;
                let ran = cancellable(py, |cancel| {
                    let options = RunOptions {
                        timeout,
                        cancel: Some(cancel),
                        ..RunOptions::default()
                    };
                    transaction
                        .lock()
                        .as_ref()
                        .map(|open| run(Scope::Within(open), &options))
                });
                ran?.ok_or_else(|| ended(py))?
            }
        };
        result(
            py,
            &converter,
            ran.map_err(|error| of_query(py, &error, text))?,
        )
    }
}

impl Drop for OpenDatabase {
    fn drop(&mut self) {
        // Closing it in a child process would wait for threads that do not exist, and write to the files of the parent.
        if self.process != std::process::id() {
            std::mem::forget(self.state.get_mut().take());
        }
    }
}

fn result<'py>(
    py: Python<'py>,
    converter: &Converter<'py>,
    (found, summary, receipt): (Collected, Summary, Option<Receipt>),
) -> PyResult<Bound<'py, PyDict>> {
    let row = |row: Vec<_>| {
        py.check_signals()?;
        PyTuple::new(
            py,
            row.iter()
                .map(|output| converter.output(output))
                .collect::<PyResult<Vec<_>>>()?,
        )
    };
    let result = PyDict::new(py);
    result.set_item(
        "columns",
        Vec::from_iter(found.columns.iter().map(|name| &**name)),
    )?;
    result.set_item(
        "rows",
        found
            .rows
            .into_iter()
            .map(row)
            .collect::<PyResult<Vec<_>>>()?,
    )?;
    result.set_item("version", summary.version.map(|version| version.0))?;
    result.set_item(
        "counters",
        HashMap::<_, _>::from_iter(summary.counters.named()),
    )?;
    result.set_item("plan", summary.plan)?;
    result.set_item(
        "receipt",
        receipt.map(|it| {
            (
                it.id,
                PyBytes::new(py, &it.receipt),
                PyBytes::new(py, &it.opening),
            )
        }),
    )?;
    Ok(result)
}
