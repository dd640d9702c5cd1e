//! `retrograph backup` and `restore`.
//!
//! Making a backup and restoring one graph need the database, so a server does them if there is one. Everything else needs only
//! the repository.

pub mod arguments;
mod repository;
mod watch;

use std::path::Path;
use std::sync::Arc;

use retrograph_backup::{Backups, RepositoryKey};
use retrograph_engine::AsOf;
use retrograph_graph::CommitInfo;
use retrograph_graph::value::Value;
use retrograph_server::Repositories;
use retrograph_server::{BackupRequest, MemberIdentity, RestoreRequest};
use retrograph_server::{Database, DatabaseError};

use self::arguments::{BackupAction, RepositoryArguments, RestoreAction, RestoreArguments};
use self::repository::options;
use crate::failure::{Failure, Kind, chain};
use crate::moment::format_instant;
use crate::options::{Location, ServerArguments};
use crate::output::{Format, Printer};
use crate::past::literal;
use crate::query::QueryArguments;
use crate::remote::{Connection, Place};
use crate::session::{open, open_to_look, take_over};
use crate::{query, terminal};

/// Runs the action. `place` finds the database.
pub fn run(
    data: &Path,
    place: &dyn Fn(&ServerArguments) -> Place,
    action: &BackupAction,
) -> Result<(), Failure> {
    match action {
        BackupAction::Create {
            location,
            partial,
            graphs,
            output,
            repository,
            server,
        } => {
            let request = BackupRequest {
                url: name_of(location)?,
                graphs: graphs.clone(),
                is_partial: *partial,
                actor: None,
            };
            let graphs = create(&place(server), location, &request, repository)?;
            print(
                *output,
                &["graph", "version"],
                graphs
                    .into_iter()
                    .map(|(name, version)| vec![Value::string(name), integer(version)]),
            )
        }
        BackupAction::List {
            url,
            indexes_to,
            output,
            repository,
        } => repository::list(
            &repository::open(data, url, repository)?,
            indexes_to.as_deref(),
            *output,
        ),
        BackupAction::Verify {
            url,
            share,
            deep,
            partial,
            as_of,
            backup,
            head,
            scratch,
            output,
            repository,
        } => {
            let point = retrograph_backup::Point {
                as_of: *as_of,
                backup: backup.clone(),
            };
            let trial = deep.then_some(repository::Trial {
                point,
                is_partial: *partial,
                head: head.as_deref(),
                scratch: scratch.as_deref(),
            });
            repository::verify(
                &repository::open(data, url, repository)?,
                *share,
                trial,
                *output,
            )
        }
        BackupAction::Prune {
            url,
            keep,
            grace,
            dry_run,
            output,
            repository,
        } => repository::prune(
            &repository::open(data, url, repository)?,
            *keep,
            *grace,
            *dry_run,
            *output,
        ),
        BackupAction::Key { file } => {
            RepositoryKey::generate(file)?;
            terminal::remark(&format!(
                "the key is in {}; keep a copy off the members, because nothing can be restored without it",
                file.display()
            ));
            Ok(())
        }
    }
}

fn create(
    place: &Place,
    location: &Location,
    request: &BackupRequest,
    access: &RepositoryArguments,
) -> Result<Vec<(String, u64)>, Failure> {
    let graphs = match (place, location) {
        (_, Location::Directory(_)) if !request.graphs.is_empty() => {
            return Err(Failure::of(
                Kind::Usage,
                "a backup directory has all graphs; to choose some, name a repository, such as file:///var/backups/graphs",
            ));
        }
        (Place::Here(data), Location::Directory(_)) => {
            let backup = open_to_look(data)?.make_backup(Path::new(&request.url))?;
            match backup.shortfall().filter(|_| !request.is_partial) {
                Some(shortfall) => {
                    return Err(Failure::new(format!(
                        "{shortfall}; allow this with --partial"
                    )));
                }
                None => backup.graphs,
            }
        }
        (Place::Here(data), Location::Repository(_)) => {
            // The end of its log may not be committed, and would spoil the history that the repository has of the cluster.
            if MemberIdentity::read(data)?.is_some() {
                return Err(Failure::of(
                    Kind::Data,
                    "a stopped member can be backed up only to a directory; start it, which needs no majority",
                ));
            }
            // A backup from before format 6 has no note by which the database would refuse this itself.
            if Database::is_kept_backup(data)? {
                return Err(DatabaseError::IsBackup("writes to no repository").into());
            }
            let backups = Backups::attach(open_to_look(data)?, options(access)?.0, None);
            watch::here(&backups, "backing up", |cancel| {
                backups.back_up(request, cancel)
            })?
        }
        (Place::There(server), _) => {
            refuse_key(access)?;
            let graphs =
                Vec::from_iter(request.graphs.iter().map(|graph| literal(graph))).join(", ");
            let (url, is_partial) = (literal(&request.url), request.is_partial);
            let call = format!("CALL backup.create({url}, {is_partial}, [{graphs}])");
            let rows = watch::there(
                &Connection::open(server)?,
                watch::Work::Backup,
                location,
                &call,
            )?;
            let graphs: Result<_, retrograph_client::Error> = rows
                .iter()
                .map(|row| Ok((row.get("graph")?, row.get("version")?)))
                .collect();
            return graphs.map_err(|error| crate::remote::failure(&error));
        }
    };
    Ok(graphs
        .into_iter()
        .map(|(name, version)| (name.to_string(), version.0))
        .collect())
}

/// Runs `retrograph restore`.
pub fn restore(
    data: &Path,
    place: &dyn Fn(&ServerArguments) -> Place,
    arguments: &RestoreArguments,
) -> Result<(), Failure> {
    if let Some(RestoreAction::Confirm { dry_run, listing }) = &arguments.action {
        return confirm(&place(&listing.server), *dry_run, listing.output);
    }
    let location = arguments
        .location
        .as_ref()
        .ok_or_else(|| Failure::of(Kind::Usage, "name a repository or a backup directory"))?;
    let url = name_of(location)?;
    let Some(graph) = &arguments.graph else {
        let refusal = match (location, &arguments.server.server) {
            (Location::Repository(_), None) => {
                return repository::restore_everything(data, &url, arguments);
            }
            (Location::Repository(_), Some(_)) => {
                "everything is restored into a new directory, not into a server; name a graph, or leave out --server"
            }
            (Location::Directory(_), _) => {
                "name a graph; to restore everything, copy the backup directory and serve the copy"
            }
        };
        return Err(Failure::of(Kind::Usage, refusal));
    };
    let into = arguments.into.as_ref().unwrap_or(graph).clone();
    let request = RestoreRequest {
        url,
        graph: graph.clone(),
        into,
        as_of: arguments.as_of,
        backup: arguments.backup.clone(),
    };
    match (place(&arguments.server), location) {
        (Place::Here(data), Location::Repository(_)) => {
            let database = open(&data)?;
            let backups = Backups::attach(
                Arc::clone(&database),
                options(&arguments.repository)?.0,
                None,
            );
            let by = CommitInfo {
                actor: retrograph_daemon::actor(None),
                ..CommitInfo::default()
            };
            watch::here(&backups, "restoring", |cancel| {
                backups.restore(&request, by.clone(), cancel)
            })?;
            Ok(database.flush()?)
        }
        (Place::There(server), Location::Repository(_)) => {
            refuse_key(&arguments.repository)?;
            watch::there(
                &Connection::open(&server)?,
                watch::Work::Restore,
                location,
                &restore_call(&request),
            )
            .map(drop)
        }
        (place, Location::Directory(_)) => {
            query::run(
                &place,
                QueryArguments {
                    graph: Some("system".to_owned()),
                    text: Some(restore_call(&request)),
                    ..QueryArguments::default()
                },
            )?;
            if terminal::is_watched() {
                terminal::remark(&format!("graph {} is there", request.into));
            }
            Ok(())
        }
    }
}

/// Runs `retrograph restore confirm`.
fn confirm(place: &Place, is_dry_run: bool, output: Format) -> Result<(), Failure> {
    if let Place::Here(data) = place
        && Database::is_kept_backup(data)?
    {
        if is_dry_run {
            let message = format!(
                "{} is still a backup; serve a copy of it, and run this command on the copy",
                data.display()
            );
            return Err(Failure::of(Kind::Usage, message));
        }
        take_over(data)?.flush()?;
    }
    let procedure = if is_dry_run { "outdated" } else { "confirm" };
    let call = QueryArguments {
        graph: Some("system".to_owned()),
        text: Some(format!("CALL restore.{procedure}()")),
        output,
        ..QueryArguments::default()
    };
    query::run(place, call)
}

fn restore_call(request: &RestoreRequest) -> String {
    let moment = match request.as_of {
        None => "null".to_owned(),
        Some(AsOf::Version(version)) => version.to_string(),
        Some(AsOf::Time(time)) => literal(&format_instant(time).replace(' ', "T")),
    };
    let backup = request
        .backup
        .as_ref()
        .map_or_else(String::new, |id| format!(", {}", literal(id)));
    format!(
        "CALL backup.restore({}, {}, {}, {moment}{backup})",
        literal(&request.url),
        literal(&request.graph),
        literal(&request.into)
    )
}

/// A key is never sent to a server, where it would be recorded with the query.
fn refuse_key(access: &RepositoryArguments) -> Result<(), Failure> {
    match access.key {
        Some(_) => Err(Failure::of(
            Kind::Usage,
            "a server uses its own key: leave out --key, and set `backup.key_file` there or put backup.key into its data directory",
        )),
        None => Ok(()),
    }
}

/// A location as a server is told of it.
fn name_of(location: &Location) -> Result<String, Failure> {
    match location {
        Location::Repository(url) => Ok(url.clone()),
        Location::Directory(directory) => {
            let name = std::path::absolute(directory)?
                .into_os_string()
                .into_string();
            name.map_err(|_| {
                Failure::new(format!("the name of {} is not UTF-8", directory.display()))
            })
        }
    }
}

fn integer(number: impl TryInto<i64>) -> Value {
    Value::Int(number.try_into().unwrap_or(i64::MAX))
}

fn print(
    format: Format,
    columns: &[&str],
    rows: impl IntoIterator<Item = Vec<Value>>,
) -> Result<(), Failure> {
    let mut out = terminal::results();
    let mut printer = Printer::new(format, &mut out, terminal::width());
    printer.head(columns);
    for row in rows {
        printer.print(&Vec::from_iter(
            row.into_iter().map(retrograph_engine::Output::Value),
        ));
    }
    Ok(printer.finish()?)
}

impl From<retrograph_backup::BackupError> for Failure {
    fn from(error: retrograph_backup::BackupError) -> Self {
        match error {
            retrograph_backup::BackupError::Cancelled => Self::interrupted(error.to_string()),
            error => Self::new(chain(&error)),
        }
    }
}

/// Lets a local database reach its repositories, with the settings of the environment, for as long as the result lives.
pub fn attach(database: &Arc<Database>) -> Result<Arc<Backups>, Failure> {
    let (options, _) = options(&RepositoryArguments::default())?;
    Ok(Backups::attach(Arc::clone(database), options, None))
}
