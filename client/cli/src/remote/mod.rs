//! A conversation with one graph at a time of a server: the same as with a data directory, over the network.

mod failures;
pub mod login;
mod port;
mod values;

use std::sync::Arc;
use std::time::{Duration, Instant};

use retrograph_client::{
    Client, Error, Graph, Query, RetryPolicy, Rows, Statement, Timestamp, Transaction,
};
use retrograph_engine::{CancelToken, Parameters};
use retrograph_errors::ErrorCode;
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;
use retrograph_members::{AskError, Credentials, ask_once};
use retrograph_server::Wanted;
use tokio::runtime::Runtime;
use tokio::sync::Notify;

use crate::conversation::{Conversation, ListedGraph, Names, Origin, Ran, parameter};
use crate::failure::{Failure, Kind, chain};
use crate::interrupt::interruptible;
use crate::moment::Moment;
use crate::options::ServerArguments;
use crate::output::Printer;

pub use failures::failure;
pub use login::{Place, Server};
pub use values::{sent, shown};

/// A connection to a server, for code that waits.
pub struct Connection {
    runtime: Runtime,
    client: Client,
}

impl Connection {
    /// Whether a graph has personal properties, as far as the user may know its constraints.
    pub fn has_personal_properties(&self, graph: &Graph) -> Result<bool, Stopped> {
        let constraints = self.wait(graph.constraints(retrograph_client::Moment::Latest))?;
        Ok(constraints.iter().any(|it| it.kind.ends_with("_PERSONAL")))
    }

    /// Connects and logs in.
    pub fn open(server: &Server) -> Result<Self, Failure> {
        // A thread of its own keeps the connection alive while nobody waits for an answer.
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(1)
            .thread_name("retrograph-client")
            .enable_all()
            .build()
            .map_err(|error| Failure::new(format!("cannot start a thread: {error}")))?;
        let builder = server.builder()?;
        let client = runtime
            .block_on(builder.connect())
            .map_err(|error| match error {
                Error::Broken { .. } | Error::Unreachable { .. }
                    if port::speaks_bolt(server.endpoint()) =>
                {
                    Failure::of(Kind::Data, port::is_for_drivers(server.endpoint()))
                }
                // Before anything was asked for: as where a certificate is refused.
                Error::Broken { .. } => Failure::of(
                    Kind::Data,
                    format!(
                        "{} does not speak gRPC, or broke the connection off: {}",
                        server.endpoint(),
                        chain(&error)
                    ),
                ),
                Error::Setup(_) if server.endpoint().starts_with("bolt") => {
                    Failure::of(Kind::Data, port::is_for_drivers(server.endpoint()))
                }
                error => failure(&error),
            })?;
        Ok(Self { runtime, client })
    }

    /// The same for long work, which waits half a minute for a server that restarts. A wrong address is still told at once.
    pub fn open_patiently(server: &Server) -> Result<Self, Failure> {
        let connection = Self::open(server)?;
        let builder = server.builder()?.retry(RetryPolicy {
            attempts_max: u32::MAX,
            ..RetryPolicy::default()
        });
        let client = connection
            .runtime
            .block_on(builder.connect())
            .map_err(|error| failure(&error))?;
        Ok(Self {
            client,
            ..connection
        })
    }

    /// The client.
    pub const fn client(&self) -> &Client {
        &self.client
    }

    /// Waits for something. Ctrl-C ends it.
    pub fn wait<T>(&self, work: impl Future<Output = Result<T, Error>>) -> Result<T, Stopped> {
        let is_stopped = Arc::new(Notify::new());
        let stop = Arc::clone(&is_stopped);
        let _interruptible = interruptible(move || stop.notify_one());
        self.runtime.block_on(async {
            tokio::select! {
                biased;
                () = is_stopped.notified() => Err(Stopped::Interrupted),
                result = work => result.map_err(|error| Stopped::Failed(Box::new(error))),
            }
        })
    }

    /// The graphs of the server.
    pub fn graphs(&self) -> Result<Vec<ListedGraph>, Failure> {
        let graphs = self.wait(self.client.graphs())?.into_iter();
        Ok(graphs
            .map(|graph| ListedGraph {
                name: graph.name,
                created: graph.created.map(|created| SystemTime(created.micros)),
            })
            .collect())
    }
}

/// Why waiting came to nothing.
pub enum Stopped {
    /// The user pressed Ctrl-C.
    Interrupted,
    /// It failed.
    Failed(Box<Error>),
}

impl From<Stopped> for Failure {
    fn from(stopped: Stopped) -> Self {
        match stopped {
            Stopped::Interrupted => Self::interrupted("the query was cancelled"),
            Stopped::Failed(error) => failure(&error),
        }
    }
}

/// How often it is looked whether the call of a tool was cancelled.
const CANCEL_POLL: Duration = Duration::from_millis(20);

/// See the module.
pub struct Remote {
    connection: Connection,
    graph: Option<Graph>,
    transaction: Option<Transaction>,
    moment: Moment,
    parameters: Parameters,
    timeout: Option<Duration>,
    purpose: String,
    source: String,
    activity: String,
    wanted: Wanted,
    is_read_only: bool,
    /// What ends the statements, if they are those of a tool.
    tool: Option<CancelToken>,
}

impl Remote {
    /// A conversation without a graph.
    pub fn open(server: &Server) -> Result<Self, Failure> {
        Ok(Self {
            connection: Connection::open(server)?,
            graph: None,
            transaction: None,
            moment: Moment::Now,
            parameters: Parameters::new(),
            timeout: None,
            purpose: String::new(),
            source: String::new(),
            activity: String::new(),
            wanted: Wanted::Nothing,
            is_read_only: false,
            tool: None,
        })
    }

    fn graph(&self) -> Result<&Graph, Failure> {
        self.graph.as_ref().ok_or_else(|| {
            Failure::new("no graph is in use; choose one with `:use`, list them with `:graphs`")
        })
    }

    fn refuse_in_transaction(&self, what: &str) -> Result<(), Failure> {
        if self.transaction.is_some() {
            return Err(Failure::new(format!(
                "cannot {what} within a transaction; `:commit` or `:rollback` it first"
            )));
        }
        Ok(())
    }

    /// Runs a statement and hands its rows to `row`, until that has enough.
    fn run_to(
        &self,
        text: &str,
        columns: impl FnOnce(&[String]),
        mut row: impl FnMut(Vec<retrograph_client::Value>) -> Result<bool, Error>,
    ) -> Result<Result<Ran, Stopped>, Failure> {
        let started = Instant::now();
        let parameters = self.parameters.iter();
        let parameters = parameters.map(|(name, value)| Ok((name.as_str(), sent(value)?)));
        let parameters: Vec<_> = parameters.collect::<Result<_, Failure>>()?;
        let asked = match &self.transaction {
            Some(transaction) => Asked::Statement(transaction.query(text).params(parameters)),
            None => {
                let query = self.graph()?.query(text).params(parameters);
                let query = query.at(instant(self.moment));
                let query = if self.is_read_only {
                    query.read_only()
                } else {
                    query
                };
                let query = if self.tool.is_some() {
                    query.metadata("as_tool", true)
                } else {
                    query
                };
                let query = query.receipt(self.wanted == Wanted::Receipt);
                let query = query
                    .promise(self.wanted == Wanted::Promise)
                    .source(&self.source)
                    .activity(&self.activity)
                    .purpose(&self.purpose);
                Asked::Query(Box::new(match self.timeout {
                    Some(timeout) => query.timeout(timeout),
                    None => query,
                }))
            }
        };
        // What a transaction has begun is undone when its rows are dropped; elsewhere they are there
        // only after the commit.
        let must_end = self.transaction.is_some();
        let work = async {
            let mut rows = asked.stream().await?;
            columns(rows.columns());
            let has_columns = !rows.columns().is_empty();
            let (mut count, mut has_enough) = (0, false);
            while let Some(next) = rows.next().await? {
                count += 1;
                if !has_enough {
                    has_enough = !row(next.into_values())?;
                }
                if has_enough && !must_end {
                    break;
                }
            }
            let mut ran = rows.summary().map(values::ran).unwrap_or_default();
            ran.has_columns = has_columns;
            ran.rows = count;
            Ok(ran)
        };
        let cancelled = async {
            match &self.tool {
                Some(cancel) => {
                    while !cancel.is_cancelled() {
                        tokio::time::sleep(CANCEL_POLL).await;
                    }
                }
                None => std::future::pending().await,
            }
        };
        // Dropping the stream ends the query at the server.
        let ended = self.connection.wait(async {
            tokio::select! {
                ran = work => ran.map(Some),
                () = cancelled => Ok(None),
            }
        });
        Ok(ended
            .and_then(|ran| ran.ok_or(Stopped::Interrupted))
            .map(|mut ran| {
                ran.time = started.elapsed();
                ran
            }))
    }
}

/// A statement within a transaction or without.
enum Asked {
    Query(Box<Query>),
    Statement(Statement),
}

impl Asked {
    async fn stream(self) -> Result<Rows, Error> {
        match self {
            Self::Query(query) => query.stream().await,
            Self::Statement(statement) => statement.stream().await,
        }
    }
}

/// A moment as the client names it.
pub fn instant(moment: Moment) -> retrograph_client::Moment {
    match moment {
        Moment::Now => retrograph_client::Moment::Latest,
        Moment::Version(version) => version.0.into(),
        Moment::Instant(instant) => Timestamp::from_micros(instant.0).into(),
    }
}

impl Conversation for Remote {
    fn graph_name(&self) -> Option<&str> {
        self.graph.as_ref().map(Graph::name)
    }

    fn graphs(&self) -> Result<Vec<ListedGraph>, Failure> {
        self.connection.graphs()
    }

    fn use_graph(&mut self, name: &str) -> Result<(), Failure> {
        self.refuse_in_transaction("change the graph")?;
        let graph = self.connection.client().graph(name);
        // This fails if the graph is not there. It needs no right to read, and an explained query leaves no receipt.
        let probe = graph
            .query("EXPLAIN CALL db.ping()")
            .read_only()
            .fetch_all();
        // `system` is always there, and some of its statements are for users who may not read it.
        let found = (name != "system").then(|| self.connection.wait(probe));
        match found.transpose() {
            // Who has to change their password first is told so with the statement, which may be the one that does.
            Err(Stopped::Failed(error))
                if error.code() == Some(ErrorCode::PasswordMustChange.reason()) => {}
            found => drop(found?),
        }
        self.graph = Some(graph);
        Ok(())
    }

    fn moment(&self) -> Moment {
        self.moment
    }

    fn travel(&mut self, moment: Moment) -> Result<(), Failure> {
        self.refuse_in_transaction("change the moment")?;
        if let (Some(graph), true) = (&self.graph, moment != Moment::Now) {
            // An explained query leaves no receipt. A user who may not read the past is refused with the statement, which has one.
            let probe = graph
                .query("EXPLAIN CALL db.ping()")
                .at(instant(moment))
                .read_only();
            match self.connection.wait(probe.fetch_all()) {
                Err(Stopped::Failed(error))
                    if error.code() == Some(ErrorCode::Forbidden.reason()) => {}
                found => drop(found?),
            }
        }
        self.moment = moment;
        Ok(())
    }

    fn parameters(&self) -> &Parameters {
        &self.parameters
    }

    fn parameters_mut(&mut self) -> &mut Parameters {
        &mut self.parameters
    }

    fn set_timeout(&mut self, timeout: Option<Duration>) {
        self.timeout = timeout;
    }

    fn set_purpose(&mut self, purpose: Option<&str>) {
        purpose.unwrap_or_default().clone_into(&mut self.purpose);
    }

    fn set_provenance(&mut self, source: &str, activity: Option<&str>) {
        (self.source, self.activity) = (source.to_owned(), activity.unwrap_or_default().to_owned());
    }

    fn forbid_changes(&mut self) {
        self.is_read_only = true;
    }

    fn act_as_tool(&mut self, cancel: CancelToken) {
        self.tool = Some(cancel);
    }

    fn ask_for(&mut self, wanted: Wanted) {
        self.wanted = wanted;
    }

    fn run(
        &self,
        statement: &str,
        origin: Origin<'_>,
        printer: &mut Printer<'_>,
    ) -> Result<Ran, Failure> {
        let printer = std::cell::RefCell::new(printer);
        let columns = |columns: &[String]| {
            let columns: Vec<&str> = columns.iter().map(String::as_str).collect();
            printer.borrow_mut().head(&columns);
        };
        let row = |row: Vec<retrograph_client::Value>| {
            let row: Vec<_> = row.into_iter().map(shown).collect::<Result<_, _>>()?;
            let mut printer = printer.borrow_mut();
            printer.print(&row);
            Ok(!printer.has_failed())
        };
        let result = self.run_to(statement, columns, row)?;
        result.map_err(|stopped| match stopped {
            Stopped::Failed(error) => failures::in_place(&error, statement, origin),
            Stopped::Interrupted => stopped.into(),
        })
    }

    fn each_row(
        &self,
        text: &str,
        name: &str,
        each: &mut dyn FnMut(Vec<Value>) -> bool,
    ) -> Result<(), Failure> {
        let row = |row: Vec<retrograph_client::Value>| {
            Ok(each(
                row.into_iter()
                    .map(values::received)
                    .collect::<Result<_, _>>()?,
            ))
        };
        self.run_to(text, |_| {}, row)?
            .map_err(|stopped| match stopped {
                Stopped::Failed(error) => {
                    failures::in_place(&error, text, Origin { script: text, name })
                }
                Stopped::Interrupted => stopped.into(),
            })?;
        Ok(())
    }

    fn evaluate(&self, expression: &str) -> Result<Value, Failure> {
        // `RETURN` alone needs the right to read, which a user of private queries lacks.
        let statement = format!("CALL db.ping() YIELD success RETURN {expression} AS value");
        let row = self.first_row(&statement, "parameter")?;
        parameter(row.into_iter().next())
    }

    fn is_in_transaction(&self) -> bool {
        self.transaction.is_some()
    }

    fn begin(&mut self) -> Result<(), Failure> {
        self.refuse_in_transaction("begin another transaction")?;
        let builder = self.graph()?.transaction().at(instant(self.moment));
        self.transaction = Some(self.connection.wait(builder.begin())?);
        Ok(())
    }

    fn commit(&mut self) -> Result<u64, Failure> {
        let transaction = self.take_transaction()?;
        Ok(self.connection.wait(transaction.commit())?.version)
    }

    fn rollback(&mut self) -> Result<(), Failure> {
        let transaction = self.take_transaction()?;
        Ok(self.connection.wait(transaction.rollback())?)
    }

    fn names(&self) -> Names {
        let mut names = Names::default();
        let graphs = self.graphs().unwrap_or_default();
        names.graphs = graphs.into_iter().map(|graph| graph.name).collect();
        if let Some(graph) = &self.graph {
            let latest = retrograph_client::Moment::Latest;
            names.has_personal = self
                .connection
                .has_personal_properties(graph)
                .unwrap_or(true);
            names.labels = self
                .connection
                .wait(graph.labels(latest))
                .unwrap_or_default();
            let types = self.connection.wait(graph.relationship_types(latest));
            names.types = types.unwrap_or_default();
            names.keys = self
                .connection
                .wait(graph.property_keys(latest))
                .unwrap_or_default();
        }
        names
    }

    /// The server goes on building them.
    fn finish_builds(&self) -> Result<(), Failure> {
        Ok(())
    }
}

impl Remote {
    fn take_transaction(&mut self) -> Result<Transaction, Failure> {
        self.transaction
            .take()
            .ok_or_else(|| Failure::new("no transaction is open; `:begin` opens one"))
    }
}

/// An open transaction ends with the conversation, rather than when the server has waited long enough.
impl Drop for Remote {
    fn drop(&mut self) {
        if let Some(transaction) = self.transaction.take() {
            // The server rolls it back if this fails.
            let _ = self.connection.wait(transaction.rollback());
        }
    }
}

/// Tells where a server is.
pub type Locate<'l> = &'l dyn Fn(&ServerArguments) -> Place;

pub fn served(locate: Locate<'_>, arguments: &ServerArguments) -> Result<Server, Failure> {
    match locate(arguments) {
        Place::Here(_) => Err(Failure::of(
            Kind::Usage,
            "this command needs a running server whose users log in; start one, or name it with --server",
        )),
        Place::There(server) => Ok(server),
    }
}

/// Asks a member with the keys of its cluster.
pub fn ask_member(
    credentials: &Credentials,
    member: &str,
    topic: &str,
    question: Vec<u8>,
) -> Result<Vec<u8>, AskError> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build();
    let runtime = runtime
        .map_err(|error| AskError::Unreachable(format!("cannot start a thread: {error}")))?;
    runtime
        .block_on(ask_once(credentials, member, topic, question.into()))
        .map(Vec::from)
}
