//! A session on a database of this process: which graph, at which moment, with which parameters, in which transaction.

use std::cell::RefCell;
use std::sync::Arc;
use std::time::Duration;

use retrograph_engine::{
    AsOf, CancelToken, OpenTransaction, Origin, Parameters, QueryError, RowSink, RunOptions,
    Summary,
};
use retrograph_graph::ids::{IndexId, Version};
use retrograph_graph::{CommitInfo, Graph, GraphError};
use retrograph_server::{Database, DatabaseError, Receipt, Scope, Wanted};

use crate::index_builds::{self, BuildError, Watcher};

/// Why a session cannot do something.
#[derive(Debug, thiserror::Error)]
pub enum SessionError {
    /// No graph has been chosen.
    #[error("no graph is in use")]
    NoGraph,
    /// It needs an open transaction.
    #[error("no transaction is open")]
    NoTransaction,
    /// This cannot be done while a transaction is open.
    #[error("cannot {0} within a transaction")]
    InTransaction(&'static str),
    /// The graph cannot be opened.
    #[error(transparent)]
    Database(#[from] DatabaseError),
    /// The moment cannot be read.
    #[error(transparent)]
    Graph(#[from] GraphError),
    /// The statement or the commit has failed.
    #[error(transparent)]
    Query(#[from] QueryError),
}

/// Runs statements on one graph at a time. Whoever owns the process owns the data, so no rights are checked.
pub struct Session {
    /// The parameters of every statement.
    pub parameters: Parameters,
    /// How long a statement may run.
    pub timeout: Option<Duration>,
    /// Why statements are run, as receipts and commits record it.
    pub purpose: Option<Arc<str>>,
    /// Where the data of its commits comes from.
    pub source: Option<Arc<str>>,
    /// The process that its commits are a part of.
    pub activity: Option<Arc<str>>,
    /// Whether answers get receipts.
    pub wanted: Wanted,
    /// Whether statements that would change something are refused.
    pub is_read_only: bool,
    /// Whether the statements come from a tool, which never administers.
    pub is_tool: bool,
    database: Arc<Database>,
    actor: Arc<str>,
    chosen: Option<(Arc<str>, Arc<Graph>)>,
    as_of: Option<AsOf>,
    transaction: Option<OpenTransaction>,
    /// The graphs in which the session has created indexes, each with those that had failed before.
    indexed: RefCell<Vec<(Arc<Graph>, Vec<IndexId>)>>,
}

impl Session {
    /// A session without a graph. Its commits are recorded as those of `actor`.
    #[must_use]
    pub fn new(database: Arc<Database>, actor: Arc<str>) -> Self {
        Self {
            parameters: Parameters::new(),
            timeout: None,
            purpose: None,
            source: None,
            activity: None,
            wanted: Wanted::Nothing,
            is_read_only: false,
            is_tool: false,
            database,
            actor,
            chosen: None,
            as_of: None,
            transaction: None,
            indexed: RefCell::default(),
        }
    }

    /// The database.
    #[must_use]
    pub const fn database(&self) -> &Arc<Database> {
        &self.database
    }

    /// The name of the graph in use.
    #[must_use]
    pub fn graph_name(&self) -> Option<&str> {
        self.chosen.as_ref().map(|(name, _)| &**name)
    }

    /// The graph in use.
    #[must_use]
    pub fn graph(&self) -> Option<&Arc<Graph>> {
        self.chosen.as_ref().map(|(_, graph)| graph)
    }

    /// Uses another graph from now on.
    ///
    /// # Errors
    /// There is no such graph, or a transaction is open.
    pub fn use_graph(&mut self, name: &str) -> Result<(), SessionError> {
        self.refuse_in_transaction("change the graph")?;
        self.chosen = Some((name.into(), self.database.graph(name)?));
        Ok(())
    }

    /// The state that statements read unless they name one; none for the latest.
    #[must_use]
    pub const fn as_of(&self) -> Option<AsOf> {
        self.as_of
    }

    /// Reads another state from now on.
    ///
    /// # Errors
    /// The graph has no such state, or a transaction is open.
    pub fn travel(&mut self, as_of: Option<AsOf>) -> Result<(), SessionError> {
        self.refuse_in_transaction("change the moment")?;
        match self.graph().zip(as_of) {
            None => {}
            Some((graph, AsOf::Time(instant))) => drop(graph.read_at(graph.resolve(instant)?)?),
            Some((graph, AsOf::Version(version))) => drop(graph.read_at(version)?),
        }
        self.as_of = as_of;
        Ok(())
    }

    /// Runs one statement, in the open transaction or else in one of its own. Returns a receipt if that is wanted.
    ///
    /// # Errors
    /// The statement fails, or no graph is in use.
    pub fn run(
        &self,
        text: &str,
        cancel: Option<CancelToken>,
        sink: &mut dyn RowSink,
    ) -> Result<(Summary, Option<Receipt>), SessionError> {
        let graph = self.graph().ok_or(SessionError::NoGraph)?;
        let failed = index_builds::failed(graph);
        let scope = self
            .transaction
            .as_ref()
            .map_or(Scope::Alone(graph), Scope::Within);
        let options = self.options(cancel);
        let (summary, receipt) =
            self.database
                .run_for(self.wanted, scope, text, &self.parameters, &options, sink)?;
        let mut indexed = self.indexed.borrow_mut();
        if summary.counters.indexes_added > 0
            && indexed.iter().all(|(known, _)| !Arc::ptr_eq(known, graph))
        {
            indexed.push((Arc::clone(graph), failed));
        }
        Ok((summary, receipt))
    }

    /// Whether a transaction is open.
    #[must_use]
    pub const fn is_in_transaction(&self) -> bool {
        self.transaction.is_some()
    }

    /// Opens a transaction.
    ///
    /// # Errors
    /// One is open already, or no graph is in use.
    pub fn begin(&mut self) -> Result<(), SessionError> {
        self.refuse_in_transaction("begin another transaction")?;
        let graph = self.graph().ok_or(SessionError::NoGraph)?;
        self.transaction = Some(self.database.engine().begin(graph, self.options(None))?);
        Ok(())
    }

    /// Commits the open transaction, and returns the version that it made or read.
    ///
    /// # Errors
    /// The commit fails, or no transaction is open.
    pub fn commit(&mut self) -> Result<Version, SessionError> {
        let open = self.transaction.take().ok_or(SessionError::NoTransaction)?;
        Ok(open.commit()?.version)
    }

    /// Gives the open transaction up.
    ///
    /// # Errors
    /// No transaction is open.
    pub fn rollback(&mut self) -> Result<(), SessionError> {
        let open = self.transaction.take().ok_or(SessionError::NoTransaction)?;
        open.rollback();
        Ok(())
    }

    /// Waits until the indexes are built that the session has created.
    ///
    /// # Errors
    /// One of them cannot be built.
    pub fn wait_for_indexes(&self, watcher: &mut Watcher<'_>) -> Result<(), BuildError> {
        let mut indexed = self.indexed.take().into_iter();
        indexed.try_for_each(|(graph, failed)| {
            index_builds::wait(&self.database, &graph, &failed, watcher)
        })
    }

    const fn refuse_in_transaction(&self, what: &'static str) -> Result<(), SessionError> {
        match self.transaction {
            Some(_) => Err(SessionError::InTransaction(what)),
            None => Ok(()),
        }
    }

    fn options(&self, cancel: Option<CancelToken>) -> RunOptions {
        RunOptions {
            as_of: self.as_of,
            is_read_only: self.is_read_only,
            is_tool: self.is_tool,
            is_graph_protected: self
                .graph()
                .is_some_and(|graph| Arc::ptr_eq(graph, self.database.system_graph())),
            timeout: self.timeout,
            cancel,
            commit: CommitInfo {
                actor: if self.is_tool {
                    format!("{} (mcp)", self.actor).into()
                } else {
                    Arc::clone(&self.actor)
                },
                purpose: self.purpose.clone(),
                source: self.source.clone(),
                activity: self.activity.clone(),
                ..CommitInfo::default()
            },
            origin: Origin {
                database: self.chosen.as_ref().map(|(name, _)| Arc::clone(name)),
                ..Origin::default()
            },
            ..RunOptions::default()
        }
    }
}
