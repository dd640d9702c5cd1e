//! Opens a data directory in this process, and holds a conversation with it in the words of the command.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use retrograph_daemon::{Opening, SessionError};
use retrograph_engine::{
    AsOf, CancelToken, Control, Parameters, QueryError, RowSink, Summary, Views,
};
use retrograph_graph::Graph;
use retrograph_graph::value::Value;
use retrograph_server::{Database, DatabaseError, MemberIdentity, Receipt, Wanted};

use crate::conversation::{Conversation, ListedGraph, Names, Origin, Proof, Ran, parameter};
use crate::failure::Failure;
use crate::interrupt::interruptible;
use crate::moment::Moment;
use crate::output::Printer;
use crate::{builds, settings};

/// Opens a data directory that exists.
pub fn open(data: &Path) -> Result<Arc<Database>, Failure> {
    open_with(data, Opening::Existing)
}

/// Opens a data directory for a command that changes nothing. A backup, and the directory of a stopped member, stay as
/// they are, byte for byte.
pub fn open_to_look(data: &Path) -> Result<Arc<Database>, Failure> {
    if !Database::is_backup(data) && MemberIdentity::read(data)?.is_none() {
        return open(data);
    }
    open_to_read(data)
}

/// Opens a data directory without changing a byte of it.
pub fn open_to_read(data: &Path) -> Result<Arc<Database>, Failure> {
    let database = open_with(data, Opening::ToRead)?;
    for (graph, count) in database.uncommitted_entries()? {
        crate::terminal::complain(&format!(
            "warning: the last {count} log entries of graph `{graph}` are left out, because this member did not learn whether its cluster has committed them"
        ));
    }
    Ok(database)
}

/// Opens a data directory for a step of a restore. A backup becomes a restored database.
pub fn take_over(data: &Path) -> Result<Arc<Database>, Failure> {
    open_with(data, Opening::TakingOver)
}

/// Opens a data directory, or makes it.
pub fn open_or_create(data: &Path) -> Result<Arc<Database>, Failure> {
    open_with(data, Opening::OrCreate)
}

fn open_with(data: &Path, opening: Opening) -> Result<Arc<Database>, Failure> {
    Ok(retrograph_daemon::open(data, opening, &settings::local()?)?)
}

/// A conversation with a data directory of this process, and what ends its statements beside Ctrl-C.
pub struct Session(retrograph_daemon::Session, Option<CancelToken>);

impl Session {
    /// A session without a graph.
    pub fn new(database: Arc<Database>, actor: Arc<str>) -> Self {
        Self(retrograph_daemon::Session::new(database, actor), None)
    }

    /// Runs one statement, its rows to any sink. Ctrl-C cancels it.
    pub fn run_to(
        &self,
        statement: &str,
        origin: Origin<'_>,
        sink: &mut dyn RowSink,
    ) -> Result<Summary, Failure> {
        let (summary, _) = self.run_stated(statement, origin, sink)?;
        Ok(summary)
    }

    /// The same, with a receipt if that was asked for.
    fn run_stated(
        &self,
        statement: &str,
        origin: Origin<'_>,
        sink: &mut dyn RowSink,
    ) -> Result<(Summary, Option<Receipt>), Failure> {
        self.run_text(statement, sink).map_err(|error| match error {
            SessionError::Query(error @ QueryError::Compile(_)) => {
                self.complain_in_place(error, statement, origin)
            }
            SessionError::Query(error) => Failure::query(&error, statement, origin.name),
            error => error.into(),
        })
    }

    fn run_text(
        &self,
        text: &str,
        sink: &mut dyn RowSink,
    ) -> Result<(Summary, Option<Receipt>), SessionError> {
        let cancel = CancelToken::within(self.1.clone());
        let interrupt = cancel.clone();
        let _interruptible = interruptible(move || interrupt.cancel());
        self.0.run(text, Some(cancel), sink)
    }

    /// An error of a statement shows its place in the script. The statement is therefore compiled
    /// again where it stands, behind blanks; with EXPLAIN it would stand elsewhere, but a statement
    /// that does not compile does not run either.
    fn complain_in_place(&self, error: QueryError, statement: &str, origin: Origin<'_>) -> Failure {
        let alone = Failure::query(&error, statement, origin.name);
        let before = origin
            .start_of(statement)
            .and_then(|start| origin.script.get(..start));
        let Some(before) = before.filter(|before| !before.is_empty()) else {
            return alone;
        };
        let blanks = before
            .bytes()
            .map(|byte| if byte == b'\n' { '\n' } else { ' ' });
        let in_place: String = blanks.chain(statement.chars()).collect();
        match self.run_text(&in_place, &mut Discard) {
            Err(SessionError::Query(error @ QueryError::Compile(_))) => {
                Failure::query(&error, origin.script, origin.name)
            }
            _ => alone,
        }
    }
}

impl From<SessionError> for Failure {
    fn from(error: SessionError) -> Self {
        match error {
            SessionError::NoGraph => Self::new(format!(
                "{error}; choose one with `:use`, list them with `:graphs`"
            )),
            SessionError::NoTransaction => Self::new(format!("{error}; `:begin` opens one")),
            SessionError::InTransaction(_) => {
                Self::new(format!("{error}; `:commit` or `:rollback` it first"))
            }
            SessionError::Database(error) => error.into(),
            SessionError::Graph(error) => error.into(),
            SessionError::Query(error) => Self::query(&error, "", "transaction"),
        }
    }
}

impl Conversation for Session {
    fn graph_name(&self) -> Option<&str> {
        self.0.graph_name()
    }

    fn graphs(&self) -> Result<Vec<ListedGraph>, Failure> {
        list(self.0.database())
    }

    fn use_graph(&mut self, name: &str) -> Result<(), Failure> {
        Ok(self.0.use_graph(name)?)
    }

    fn moment(&self) -> Moment {
        match self.0.as_of() {
            None => Moment::Now,
            Some(AsOf::Time(instant)) => Moment::Instant(instant),
            Some(AsOf::Version(version)) => Moment::Version(version),
        }
    }

    fn travel(&mut self, moment: Moment) -> Result<(), Failure> {
        Ok(self.0.travel(match moment {
            Moment::Now => None,
            Moment::Instant(instant) => Some(AsOf::Time(instant)),
            Moment::Version(version) => Some(AsOf::Version(version)),
        })?)
    }

    fn parameters(&self) -> &Parameters {
        &self.0.parameters
    }

    fn parameters_mut(&mut self) -> &mut Parameters {
        &mut self.0.parameters
    }

    fn set_timeout(&mut self, timeout: Option<Duration>) {
        self.0.timeout = timeout;
    }

    fn set_purpose(&mut self, purpose: Option<&str>) {
        self.0.purpose = purpose.map(Into::into);
    }

    fn set_provenance(&mut self, source: &str, activity: Option<&str>) {
        (self.0.source, self.0.activity) = (Some(source.into()), activity.map(Into::into));
    }

    fn forbid_changes(&mut self) {
        self.0.is_read_only = true;
    }

    fn act_as_tool(&mut self, cancel: CancelToken) {
        (self.0.is_tool, self.1) = (true, Some(cancel));
    }

    fn ask_for(&mut self, wanted: Wanted) {
        self.0.wanted = wanted;
    }

    fn run(
        &self,
        statement: &str,
        origin: Origin<'_>,
        printer: &mut Printer<'_>,
    ) -> Result<Ran, Failure> {
        let (summary, receipt) = self.run_stated(statement, origin, printer)?;
        Ok(Ran {
            proof: receipt.map(|stated| Proof {
                receipt: stated.receipt,
                opening: stated.opening,
            }),
            ..Ran::from(summary)
        })
    }

    fn each_row(
        &self,
        text: &str,
        name: &str,
        each: &mut dyn FnMut(Vec<Value>) -> bool,
    ) -> Result<(), Failure> {
        self.run_to(text, Origin { script: text, name }, &mut EachRow(each))
            .map(drop)
    }

    fn evaluate(&self, expression: &str) -> Result<Value, Failure> {
        parameter(
            self.first_row(&format!("RETURN {expression} AS value"), "parameter")?
                .into_iter()
                .next(),
        )
    }

    fn is_in_transaction(&self) -> bool {
        self.0.is_in_transaction()
    }

    fn begin(&mut self) -> Result<(), Failure> {
        Ok(self.0.begin()?)
    }

    fn commit(&mut self) -> Result<u64, Failure> {
        Ok(self.0.commit()?.0)
    }

    fn rollback(&mut self) -> Result<(), Failure> {
        Ok(self.0.rollback()?)
    }

    fn names(&self) -> Names {
        let mut names = Names::default();
        let graphs = self.graphs().unwrap_or_default();
        names.graphs = graphs.into_iter().map(|graph| graph.name).collect();
        if let Some(graph) = self.0.graph() {
            names.has_personal = graph.has_personal_properties();
            let read = graph.read_latest();
            let labels = read.label_names().into_iter().flatten();
            names.labels = labels.map(|(_, name)| name.to_string()).collect();
            let types = read.type_names().into_iter().flatten();
            names.types = types.map(|(_, name)| name.to_string()).collect();
            let keys = read.key_names().into_iter().flatten();
            names.keys = keys.map(|(_, name)| name.to_string()).collect();
        }
        names
    }

    fn finish_builds(&self) -> Result<(), Failure> {
        builds::with_progress(|watcher| self.0.wait_for_indexes(watcher))
    }
}

/// The graphs of a database.
pub fn list(database: &Database) -> Result<Vec<ListedGraph>, Failure> {
    let graphs = database.graphs()?.into_iter();
    Ok(graphs
        .map(|graph| ListedGraph {
            name: graph.name.to_string(),
            created: Some(graph.created),
        })
        .collect())
}

/// Takes rows and forgets them.
struct Discard;

impl RowSink for Discard {
    fn columns(&mut self, _: &[Arc<str>]) -> Result<(), QueryError> {
        Ok(())
    }

    fn row(&mut self, _: &[Value], _: &Views) -> Result<Control, QueryError> {
        Ok(Control::Stop)
    }
}

/// Hands rows to a function for as long as it returns true.
struct EachRow<'e>(&'e mut dyn FnMut(Vec<Value>) -> bool);

impl RowSink for EachRow<'_> {
    fn columns(&mut self, _: &[Arc<str>]) -> Result<(), QueryError> {
        Ok(())
    }

    fn row(&mut self, row: &[Value], _: &Views) -> Result<Control, QueryError> {
        Ok(match (self.0)(row.to_vec()) {
            true => Control::Continue,
            false => Control::Stop,
        })
    }
}

/// The graph of a name, made if there is none.
pub fn graph(database: &Database, name: &str) -> Result<Arc<Graph>, Failure> {
    match database.graph_to_load(name) {
        Err(DatabaseError::NoSuchGraph { .. }) => Ok(database.create_graph(name)?),
        result => Ok(result?),
    }
}
