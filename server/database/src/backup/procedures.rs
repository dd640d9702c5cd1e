//! The procedures `backup.*`. A path names a backup directory, and a URL names a repository.

use std::path::Path;
use std::sync::Arc;

use retrograph_engine::functions::{CallContext, Procedure, instant_named, instant_utc};
use retrograph_engine::types::Type;
use retrograph_engine::{AsOf, CancelToken, Effect, Needs, QueryError, Right, RuntimeError};
use retrograph_errors::chain;
use retrograph_graph::ids::Version;
use retrograph_graph::value::Value;

use super::repositories::{BackupRequest, Repositories, RepositoryError, RestoreRequest};
use crate::database::Database;
use crate::jobs::JobStart;
use crate::procedures::{author, is_true, open, text};

pub(crate) fn all(database: &Arc<Database>) -> [Procedure; 3] {
    [create(database), restore(database), jobs(database)]
}

fn named<const N: usize>(columns: [(&str, Type); N]) -> Vec<(String, Type)> {
    columns.map(|(name, ty)| (name.to_owned(), ty)).into()
}

fn refused(reason: impl Into<String>) -> QueryError {
    RuntimeError::argument(reason.into()).into()
}

fn integer(number: u64) -> Value {
    Value::Int(i64::try_from(number).unwrap_or(i64::MAX))
}

fn is_url(location: &str) -> bool {
    !location.starts_with('/') && location.contains("://")
}

/// Does long work on a repository while the query holds no slot. Cancelling the query stops the work.
fn on_repository<T>(
    database: &Database,
    context: &CallContext<'_>,
    work: impl Fn(&dyn Repositories, &CancelToken) -> Result<T, RepositoryError>,
) -> Result<T, QueryError> {
    let cancel = (context.ending)().cancel.unwrap_or_default();
    let mut outcome = Err(
        "without a server, use a repository through `retrograph backup` and `retrograph restore`"
            .into(),
    );
    if let Some(repositories) = database.repositories() {
        (context.wait)(&mut || outcome = work(&*repositories, &cancel))?;
    }
    outcome.map_err(|error| crate::failed_saying(chain(&*error), &*error))
}

fn create(database: &Arc<Database>) -> Procedure {
    let database = Arc::downgrade(database);
    Procedure {
        name: "backup.create".to_owned(),
        description: "Backs up graphs with their history while they are in use, and returns the latest version of each. `directory` is \
                      the URL of a repository, or a new directory on the server's machine. A repository can take chosen `graphs`. The \
                      call fails if a graph that is on other members is missing, unless the backup may be `partial`."
            .to_owned(),
        parameters: named([("directory", Type::String), ("partial", Type::Boolean), ("graphs", Type::List(Box::new(Type::String)))]),
        required: 1,
        results: named([("graph", Type::String), ("version", Type::Integer)]),
        needs: Needs::new(Right::Admin, Effect::Record),
        body: Arc::new(move |context, arguments, sink| {
            let graphs = match arguments.get(2) {
                Some(Value::List(names)) => (0..names.len()).map(|at| text(names, at).to_string()).collect(),
                _ => Vec::new(),
            };
            let request = BackupRequest { url: text(arguments, 0).to_string(), graphs, is_partial: is_true(arguments, 1), actor: Some(Arc::clone(&context.caller.actor)) };
            let database = open(&database)?;
            let graphs = match is_url(&request.url) {
                true => on_repository(&database, context, |repositories, cancel| repositories.back_up(&request, cancel))?,
                false => as_job(&database, context, ("backup", None, &request.url), || copy_to_directory(&database, &request))?,
            };
            graphs.into_iter().try_for_each(|(name, version)| sink(vec![Value::String(name), integer(version.0)]))
        }),
    }
}

/// Copies to or from a directory as a job of a kind, about a graph. Such a job has no progress, and runs to its end.
fn as_job<T>(
    database: &Database,
    context: &CallContext<'_>,
    (kind, graph, directory): (&'static str, Option<&str>, &str),
    copy: impl FnOnce() -> Result<T, QueryError>,
) -> Result<T, QueryError> {
    let job = database.job_kind(kind).begin(JobStart {
        graph,
        subject: directory,
        actor: Some(&context.caller.actor),
        ..JobStart::default()
    });
    let copied = copy();
    job.end(
        copied
            .as_ref()
            .map(|_| "the files are copied")
            .map_err(|error| chain(error)),
    );
    copied
}

fn copy_to_directory(
    database: &Database,
    request: &BackupRequest,
) -> Result<Vec<(Arc<str>, Version)>, QueryError> {
    let directory = Path::new(&request.url);
    if !directory.is_absolute() {
        return Err(refused(
            "`directory` is a whole path, such as /var/backups/retrograph/monday, or a URL, such as s3://bucket/prod",
        ));
    }
    if !request.graphs.is_empty() {
        return Err(refused(
            "a backup directory has all graphs; to choose some, name a repository, such as file:///var/backups/graphs",
        ));
    }
    let backup = database
        .make_backup(directory)
        .map_err(|error| refused(chain(&error)))?;
    match backup.shortfall().filter(|_| !request.is_partial) {
        Some(shortfall) => Err(refused(format!(
            "{shortfall}; make one there, too, and allow this with --partial"
        ))),
        None => Ok(backup.graphs),
    }
}

fn restore(database: &Arc<Database>) -> Procedure {
    let database = Arc::downgrade(database);
    Procedure {
        name: "backup.restore".to_owned(),
        description: "Adds a graph of a backup with its history, as it is there or was at a `moment`. `directory` is the URL of a \
                      repository, or a backup directory on the machine of the server that leads. The graph keeps its name unless there \
                      is a new one. `backup` is the id of a backup in the repository."
            .to_owned(),
        parameters: named([
            ("directory", Type::String),
            ("name", Type::String),
            ("newName", Type::String),
            ("moment", Type::Any),
            ("backup", Type::String),
        ]),
        required: 2,
        results: Vec::new(),
        needs: Needs::ADMINISTER,
        body: Arc::new(move |context, arguments, _| {
            let (database, location, name) = (open(&database)?, text(arguments, 0), text(arguments, 1));
            let given = |at| Some(text(arguments, at).to_string()).filter(|text| !text.is_empty());
            let (into, backup) = (given(2).unwrap_or_else(|| name.to_string()), given(4));
            let (moment, by) = (arguments.get(3).filter(|moment| !moment.is_null()), author(context));
            if !is_url(&location) {
                if backup.is_some() {
                    return Err(refused("a directory is one backup; only a repository has backups to choose from"));
                }
                return as_job(&database, context, ("restore", Some(&into), &location), || {
                    let restored = database.restore_graph_by(Path::new(&*location), &name, &into, moment, by);
                    restored.map(drop).map_err(|error| refused(chain(&error)))
                });
            }
            let as_of = moment.map(|moment| match moment {
                Value::Int(version @ 0..) => Ok(AsOf::Version(Version(version.cast_unsigned()))),
                moment => instant_named(moment).map(AsOf::Time),
            });
            let request = RestoreRequest { url: location.to_string(), graph: name.to_string(), into, as_of: as_of.transpose()?, backup };
            on_repository(&database, context, |repositories, cancel| repositories.restore(&request, by.clone(), cancel))
        }),
    }
}

fn jobs(database: &Arc<Database>) -> Procedure {
    let database = Arc::downgrade(database);
    Procedure {
        name: "backup.jobs".to_owned(),
        description: "The backups to repositories and the restores from them that run on this server or have ended lately, the oldest first."
            .to_owned(),
        parameters: Vec::new(),
        required: 0,
        results: named([
            ("kind", Type::String),
            ("repository", Type::String),
            ("begun", Type::DateTime),
            ("state", Type::String),
            ("doneBytes", Type::Integer),
            ("totalBytes", Type::Integer),
            ("message", Type::String),
        ]),
        needs: Needs::INSPECT,
        body: Arc::new(move |_, _, sink| {
            let repositories = open(&database)?.repositories();
            repositories.iter().flat_map(|repositories| repositories.jobs()).try_for_each(|job| {
                let (state, message) = match job.outcome {
                    None => ("running", Value::Null),
                    Some(Ok(summary)) => ("done", Value::string(summary)),
                    Some(Err(reason)) => ("failed", Value::string(reason)),
                };
                let begun = instant_utc(job.begun.0);
                sink(vec![job.kind.into(), Value::string(job.url), begun, state.into(), integer(job.done), integer(job.total), message])
            })
        }),
    }
}
