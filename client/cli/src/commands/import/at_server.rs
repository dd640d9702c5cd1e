//! Imports at a server: this process reads the source, the server loads what it is sent.

use std::path::Path;
use std::sync::Arc;

use retrograph_client::{
    Error, ImportBatch, ImportElement, ImportId, ImportMode, ImportNews, ImportOptions,
    ImportProgress, ImportRow, ImportSource, Imported, ImportedChange, RejectsMax, Timestamp,
};
use retrograph_errors::ErrorCode;
use retrograph_graph::ids::Version;
use retrograph_ingest::change::{IdRef, Properties};
use retrograph_ingest::source::{Place, Stated};
use retrograph_ingest::{
    Change, Event, Events, ExternalId, ItemKind, ItemRef, LoadReport, Mode, Reject, Source,
    SourceError, origin_of,
};

use super::arguments::ImportArguments;
use super::{interrupted, not_written, tell, too_many_rejects};
use crate::failure::{Failure, Kind, chain};
use crate::progress::Progress;
use crate::rejects::Rejects;
use crate::remote::{Connection, Server, Stopped};
use crate::{remote, terminal};

/// Why an import stopped.
enum Trouble {
    /// The server, or the way to it.
    Client(Error),
    /// The source.
    Source(Failure),
}

impl From<Error> for Trouble {
    fn from(error: Error) -> Self {
        Self::Client(error)
    }
}

impl From<SourceError> for Trouble {
    fn from(error: SourceError) -> Self {
        Self::Source(Failure::new(chain(&error)))
    }
}

/// A source as the client reads it.
struct Read<'o, S, O> {
    source: S,
    open: &'o O,
    /// The event that was read last.
    one: Events,
}

impl<S: Source, O: Fn() -> Result<S, SourceError>> ImportSource for Read<'_, S, O> {
    type Error = Trouble;

    fn next(&mut self) -> Result<Option<ImportedChange>, Trouble> {
        let event = self.source.next()?;
        event.map(sent).transpose().map_err(Trouble::Source)
    }

    fn append_next(&mut self, batch: &mut ImportBatch) -> Result<bool, Trouble> {
        let item = self.one.read_one(&mut self.source)?.and_then(Result::ok);
        let is_put = item.is_some_and(|item| item.mode() == Mode::Put);
        if let Some(row) = item.filter(|_| !is_put).and_then(row) {
            batch.push_row(row);
            return Ok(true);
        }
        let change = self.one.pop().map(sent).transpose();
        let change = change.map_err(Trouble::Source)?;
        let push = if is_put {
            ImportBatch::push_put
        } else {
            ImportBatch::push
        };
        Ok(change.map(|change| push(batch, change)).is_some())
    }

    fn restart(&mut self) -> Result<(), Trouble> {
        self.source = (self.open)()?;
        Ok(())
    }

    fn progress(&self) -> (u64, u64) {
        let progress = self.source.progress();
        (progress.done, progress.total)
    }
}

/// An item as a row, if that can say all of it.
fn row<'e>(item: ItemRef<'e>) -> Option<ImportRow<'e>> {
    let (file, line, text) = item.as_row()?;
    let id = |id: IdRef<'e>| (&**id.space, id.id);
    let element = match item.kind() {
        ItemKind::Node => ImportElement::Node {
            ids: item.ids().map(id).collect(),
            labels: item.labels().map(|label| &**label).collect(),
        },
        ItemKind::Relationship(type_name) => ImportElement::Relationship {
            id: item.key().map(id),
            type_name,
            ends: item.ends().map(id),
        },
        ItemKind::Schema(_) => return None,
    };
    let mut properties = Vec::with_capacity(item.properties().len());
    for (name, value) in item.properties() {
        properties.push((&**name, remote::sent(value).ok()?));
    }
    Some(ImportRow {
        mode: mode(item.mode()),
        element,
        properties,
        place: (file, line),
        text,
    })
}

fn sent(event: Event) -> Result<ImportedChange, Failure> {
    let place = |place: Place| (String::from(&*place.file), place.line, place.column);
    Ok(match event {
        Event::Reject(reject) => ImportedChange {
            change: Imported::Reject(reject.reason),
            time: None,
            place: place(reject.place),
            text: Some(reject.text),
        },
        Event::Item(item) => ImportedChange {
            change: match item.stated {
                stated if stated == Stated::default() => change(item.change)?,
                stated => Imported::Stated {
                    change: Box::new(change(item.change)?),
                    valid_from: stated.valid_from.map(|time| Timestamp::from_micros(time.0)),
                    valid_to: stated.valid_to.map(|time| Timestamp::from_micros(time.0)),
                    source: stated.source.map(|source| source.to_string()),
                },
            },
            time: item.time.map(|time| Timestamp::from_micros(time.0)),
            place: place(item.place),
            text: item.text.map(String::from),
        },
    })
}

fn change(change: Change) -> Result<Imported, Failure> {
    Ok(match change {
        Change::Node {
            key,
            more_keys,
            labels,
            properties: of,
            mode: how,
        } => Imported::Node {
            mode: mode(how),
            ids: key.into_iter().chain(more_keys).map(id).collect(),
            labels: labels.iter().map(|label| String::from(&**label)).collect(),
            properties: properties(of)?,
        },
        Change::Relationship {
            key,
            type_name,
            start,
            end,
            properties: of,
            mode: how,
        } => Imported::Relationship {
            mode: mode(how),
            id: key.map(id),
            type_name: String::from(&*type_name),
            start: id(start),
            end: id(end),
            properties: properties(of)?,
        },
        Change::Schema { statement } => Imported::Schema(statement.to_string()),
    })
}

fn id(id: ExternalId) -> ImportId {
    ImportId {
        space: String::from(&*id.space),
        id: id.id.into(),
    }
}

fn properties(properties: Properties) -> Result<Vec<(String, retrograph_client::Value)>, Failure> {
    let properties = properties.into_iter();
    properties
        .map(|(name, value)| Ok((String::from(&*name), remote::sent(&value)?)))
        .collect()
}

const fn mode(mode: Mode) -> ImportMode {
    match mode {
        Mode::Create => ImportMode::Create,
        Mode::Merge => ImportMode::Merge,
        Mode::Update => ImportMode::Update,
        // `push_put` tells the two apart.
        Mode::Replace | Mode::Put => ImportMode::Replace,
        Mode::Delete => ImportMode::Delete,
    }
}

fn options(source: &impl Source, arguments: &ImportArguments, path: &Path) -> ImportOptions {
    let existing = arguments.existing.iter();
    let mut options = ImportOptions::default();
    options.job.clone_from(&arguments.job);
    options.origin = origin_of(path).display().to_string();
    options.description = source.describe();
    options.fingerprint = source.fingerprint();
    options.restart = arguments.restart;
    options.source.clone_from(&arguments.source);
    options.changes_per_commit = Some(arguments.batch);
    options.history = arguments.history;
    options.default_time = arguments
        .default_time
        .map(|time| Timestamp::from_micros(time.0));
    options.create_ends.clone_from(&arguments.create_ends);
    options.existing = existing
        .map(|nodes| [&nodes.space, &nodes.label, &nodes.key].map(ToString::to_string))
        .map(|[space, label, key]| (space, label, key))
        .collect();
    options.rejects = match arguments.skip_rejects {
        true => RejectsMax::Unlimited,
        false => RejectsMax::Count(arguments.rejects_max.unwrap_or(0)),
    };
    options.refers_ahead = source.refers_ahead();
    options
}

/// Shows progress and writes rejects.
struct Watcher<'a> {
    progress: Progress,
    arguments: &'a ImportArguments,
    files: Vec<Arc<str>>,
    /// The job and its rejects, once the server has said which one it is.
    job: Option<(String, Rejects)>,
    commits: u64,
    /// Why a reject was not written.
    trouble: Option<std::io::Error>,
}

impl Watcher<'_> {
    fn hear(&mut self, news: ImportNews) {
        match news {
            ImportNews::Begun {
                job,
                rejects: count,
                other_loads,
            } => {
                if self.job.is_none() && !other_loads.is_empty() {
                    terminal::complain(&format!(
                        "warning: the same was loaded before, and stays: {}",
                        other_loads.join("; ")
                    ));
                }
                let path = self.arguments.rejects.clone();
                let mut rejects = Rejects::new(path, &job, self.files.clone());
                rejects.keep(count);
                self.job = Some((job, rejects));
            }
            ImportNews::Progress(progress) => {
                self.commits += 1;
                self.progress.set(progress.done, progress.total, || {
                    format!(
                        "{}, {}",
                        terminal::count(progress.nodes_created, "node"),
                        terminal::count(progress.relationships_created, "relationship")
                    )
                });
            }
            ImportNews::Reject {
                place: (file, line, column),
                reason,
                text,
            } => {
                let reject = Reject {
                    place: Place {
                        file: file.into(),
                        line,
                        column,
                    },
                    reason,
                    text,
                };
                if let Some((_, rejects)) = &mut self.job
                    && let Err(error) = rejects.write(&reject)
                {
                    self.trouble.get_or_insert(error);
                }
            }
            _ => {}
        }
    }
}

fn report(progress: &ImportProgress) -> LoadReport {
    LoadReport {
        nodes_created: progress.nodes_created,
        relationships_created: progress.relationships_created,
        schema_created: progress.schema_created,
        updated: progress.updated,
        deleted: progress.deleted,
        rejects: progress.rejects,
        suppressed: progress.suppressed,
        commits: progress.commits,
        events_resumed: progress.changes_resumed,
        nodes_removed: progress.nodes_removed,
        relationships_removed: progress.relationships_removed,
        times_moved: progress.times_moved,
        last_version: progress.last_version.map(Version),
        is_complete: true,
        ..LoadReport::default()
    }
}

/// Has a server load a source into the graph that the arguments name.
pub fn import<S: Source>(
    server: &Server,
    source: S,
    open: &impl Fn() -> Result<S, SourceError>,
    arguments: &ImportArguments,
    path: &Path,
) -> Result<Connection, Failure> {
    if arguments.actor.is_some() {
        let message = "a server records who is logged in; --actor is for data directories";
        return Err(Failure::of(Kind::Usage, message));
    }
    let connection = Connection::open_patiently(server)?;
    let graph = connection.client().graph(&arguments.graph);
    let options = options(&source, arguments, path);
    let mut watcher = Watcher {
        progress: Progress::new(&format!("importing {}", source.describe())),
        arguments,
        files: source.files(),
        job: None,
        commits: 0,
        trouble: None,
    };
    let mut source = Read {
        source,
        open,
        one: Events::default(),
    };
    let imported = graph.import(options, &mut source, |news| watcher.hear(news));
    let imported = connection.wait(async { Ok(imported.await) });
    watcher.progress.finish();
    // Without a job there are no rejects.
    let (job, mut rejects) = watcher.job.unwrap_or_else(|| {
        let rejects = Rejects::new(arguments.rejects.clone(), "", Vec::new());
        (String::new(), rejects)
    });
    let written = watcher.trouble.map_or_else(|| rejects.finish(), Err);
    let progress = match imported {
        Ok(Ok(progress)) => progress,
        Ok(Err(Trouble::Source(failure))) => return Err(failure),
        Ok(Err(Trouble::Client(Error::Unreachable { .. } | Error::Broken { .. }))) => {
            let message = format!(
                "the connection to {} is lost; what was committed stays, and the same command goes on from there, also with --server of another member",
                server.endpoint()
            );
            return Err(Failure::of(Kind::Data, message));
        }
        Ok(Err(Trouble::Client(error))) => {
            let is_of_rejects = error.code() == Some(ErrorCode::TooManyRejects.reason());
            return Err(match is_of_rejects {
                true => too_many_rejects(&chain(&error), &rejects),
                false => remote::failure(&error),
            });
        }
        Err(Stopped::Interrupted) => return Err(interrupted(&job, watcher.commits, arguments)),
        Err(stopped @ Stopped::Failed(_)) => return Err(stopped.into()),
    };
    written.map_err(|error| not_written(&rejects, &error))?;
    tell(&report(&progress), &rejects)?;
    Ok(connection)
}
