//! `retrograph import`: a source into a graph, as a job that can be stopped and resumed.

pub mod arguments;
mod at_server;
mod neo4j;
mod tables;

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use retrograph_daemon::{actor, index_builds};
use retrograph_engine::Output;
use retrograph_formats::GraphmlSource;
use retrograph_graph::Graph;
use retrograph_graph::ids::Version;
use retrograph_graph::value::Value;
use retrograph_ingest::git::GitSource;
use retrograph_ingest::{
    JobName, LoadError, LoadOptions, LoadReport, Observer, Progress as Position, Reject, Source,
    SourceError, checksum_of, load, origin_of, other_loads,
};
use retrograph_server::Database;

use self::arguments::{ImportArguments, ImportSource};
use crate::failure::{Failure, Kind, chain};
use crate::interrupt::interruptible;
use crate::output::{Format, Printer};
use crate::progress::Progress;
use crate::rejects::Rejects;
use crate::remote::{Connection, Place};
use crate::session::{graph, open_or_create};
use crate::{builds, terminal};

/// How many rejects neo4j-admin passes over unless it is told.
const BAD_TOLERANCE: u64 = 1_000;

/// Opens the source, then loads it.
pub fn run(place: &Place, source: ImportSource) -> Result<(), Failure> {
    match source {
        ImportSource::Csv(mut arguments) => {
            let (admin, import) = (&arguments.admin, &mut arguments.table.import);
            if admin.skip_duplicate_nodes || admin.skip_bad_relationships {
                import.rejects_max.get_or_insert(BAD_TOLERANCE);
            }
            tables::csv(place, &arguments)
        }
        ImportSource::Jsonl(arguments) => tables::json(place, arguments),
        ImportSource::Parquet(arguments) => tables::parquet(place, &arguments),
        ImportSource::Xlsx(arguments) => tables::xlsx(place, &arguments),
        ImportSource::Graphml(arguments) => {
            let labels = || {
                arguments
                    .label
                    .iter()
                    .map(|label| label.as_str().into())
                    .collect()
            };
            let open = || {
                GraphmlSource::open(
                    &arguments.file,
                    arguments.text.encoding,
                    labels(),
                    arguments.type_name.as_str().into(),
                )
            };
            import(place, &open, &arguments.import, &arguments.file).map(drop)
        }
        ImportSource::Singer(arguments) => {
            with_feature!("adapters", super::adapter::singer(place, &arguments))
        }
        ImportSource::Git(arguments) => {
            let open = || GitSource::open(&arguments.repository, &arguments.revision);
            import(place, &open, &arguments.import, &arguments.repository).map(drop)
        }
        ImportSource::Neo4j(arguments) => neo4j::run(place, arguments),
    }
}

/// Where something was imported.
enum Destination {
    Here(Arc<Database>, Arc<Graph>),
    There(Connection),
}

/// Loads a source into the graph that the arguments name, and gives that graph.
fn import<S: Source + 'static>(
    place: &Place,
    open: &impl Fn() -> Result<S, SourceError>,
    arguments: &ImportArguments,
    path: &Path,
) -> Result<Destination, Failure> {
    let source = open().map_err(|error| Failure::new(chain(&error)))?;
    match place {
        Place::Here(data) => import_here(data, source, open, arguments, path),
        Place::There(server) => {
            at_server::import(server, source, open, arguments, path).map(Destination::There)
        }
    }
}

fn import_here<S: Source + 'static>(
    data: &Path,
    mut source: S,
    open: &impl Fn() -> Result<S, SourceError>,
    arguments: &ImportArguments,
    path: &Path,
) -> Result<Destination, Failure> {
    let database = open_or_create(data)?;
    let graph = graph(&database, &arguments.graph)?;
    let place = origin_of(path);
    let JobName { name: job, origin } = match &arguments.job {
        Some(job) => JobName::given(job, &place),
        None => {
            let mut again = || checksum_of(&mut open()?);
            let found = JobName::of_file(&graph, &place, &source.fingerprint(), &mut again);
            found.map_err(|error| Failure::new(chain(&error)))?
        }
    };
    warn_of_other_loads(&graph, &job, &place)?;
    let mut options = LoadOptions::new(job.clone(), actor(arguments.actor.as_deref()));
    options.origin = Some(origin);
    options.restart = arguments.restart;
    options.source = arguments.source.as_deref().map(Arc::from);
    options.batch_events = usize::try_from(arguments.batch).unwrap_or(usize::MAX);
    options.history = arguments.history;
    options.default_time = arguments.default_time;
    options.create_ends = arguments.create_ends.as_deref().map(Arc::from);
    options.existing = arguments.existing.clone();
    options.rejects_max = (!arguments.skip_rejects).then_some(arguments.rejects_max.unwrap_or(0));

    let mut watcher = Watcher {
        progress: Progress::new(&format!("importing {}", source.describe())),
        rejects: Rejects::new(arguments.rejects.clone(), &job, source.files()),
    };
    let failed_indexes = index_builds::failed(&graph);
    let cancelled = Arc::new(AtomicBool::new(false));
    let stop = cancelled.clone();
    let interruptible = interruptible(move || stop.store(true, Ordering::Relaxed));
    let result = load(&graph, &mut source, &options, &mut watcher, &cancelled);
    drop(interruptible);
    watcher.progress.finish();
    let written = watcher.rejects.finish();
    let report = result.map_err(|error| load_failure(&error, &watcher.rejects))?;
    written.map_err(|error| not_written(&watcher.rejects, &error))?;
    tell(&report, &watcher.rejects)?;
    if !report.is_complete {
        return Err(interrupted(&job, report.commits, arguments));
    }
    // An earlier run may have left an index unfinished.
    if report.schema_created > 0 || report.events_resumed > 0 {
        builds::with_progress(|watcher| {
            index_builds::wait(&database, &graph, &failed_indexes, watcher)
        })?;
    }
    database.flush()?;
    Ok(Destination::Here(database, graph))
}

fn interrupted(job: &str, commits: u64, arguments: &ImportArguments) -> Failure {
    Failure::interrupted(format!(
        "import `{job}` was stopped after {}; the same command{} resumes it",
        terminal::count(commits, "commit"),
        if arguments.restart {
            " without --restart"
        } else {
            ""
        }
    ))
}

fn not_written(rejects: &Rejects, error: &std::io::Error) -> Failure {
    let path = rejects.path().display();
    Failure::new(format!("cannot write the rejects to {path}: {error}"))
}

/// Says what was imported.
fn tell(report: &LoadReport, rejects: &Rejects) -> Result<(), Failure> {
    print(report)?;
    if report.rejects > 0 {
        terminal::remark(&format!(
            "{} in {}",
            terminal::count(report.rejects, "reject"),
            rejects.path().display()
        ));
    }
    if report.times_moved > 0 {
        terminal::remark(&format!(
            "moved the time of {}, so that times increase and none lies in the future",
            terminal::count(report.times_moved, "commit")
        ));
    }
    Ok(())
}

/// Says so if the file was loaded before under another name: what it loaded then stays.
fn warn_of_other_loads(graph: &Arc<Graph>, job: &str, place: &Path) -> Result<(), Failure> {
    let others = other_loads(graph, job, place)?;
    if let Some((other, loaded)) = others.last() {
        let more = match others.len() {
            1 => String::new(),
            count => format!(" (and {} more)", count - 1),
        };
        terminal::complain(&format!(
            "warning: job `{other}`{more} has loaded from {} before: {loaded}. They stay",
            place.display()
        ));
    }
    Ok(())
}

fn load_failure(error: &LoadError, rejects: &Rejects) -> Failure {
    let path = rejects.path().display();
    match error {
        LoadError::TooManyRejects { .. } => too_many_rejects(&chain(error), rejects),
        LoadError::Rejects { reject, source } => Failure::of(
            Kind::Rejects,
            format!(
                "{reject}. It cannot be written to {path}: {source}; name another file with --rejects"
            ),
        ),
        error => Failure::new(chain(error)),
    }
}

fn too_many_rejects(last: &str, rejects: &Rejects) -> Failure {
    Failure::of(
        Kind::Rejects,
        format!(
            "{last}. It is in {}. Mend it and give the same command again, or pass over such rows with \
             --skip-rejects or --rejects-max",
            rejects.path().display()
        ),
    )
}

fn print(report: &LoadReport) -> Result<(), Failure> {
    let mut out = terminal::results();
    let mut printer = Printer::new(Format::Table, &mut out, terminal::width());
    printer.head(&["imported", "count"]);
    for (what, count, is_always) in [
        ("nodes removed", report.nodes_removed, false),
        ("relationships removed", report.relationships_removed, false),
        ("nodes created", report.nodes_created, true),
        ("relationships created", report.relationships_created, true),
        ("constraints and indexes", report.schema_created, false),
        ("elements updated", report.updated, true),
        ("elements deleted", report.deleted, true),
        ("skipped as erased", report.suppressed, false),
        ("rejects", report.rejects, true),
        ("commits", report.commits, true),
        ("events of an earlier run", report.events_resumed, true),
        (
            "last version",
            report.last_version.map_or(0, |Version(version)| version),
            true,
        ),
    ] {
        if is_always || count > 0 {
            let count = i64::try_from(count).unwrap_or(i64::MAX);
            printer.print(&[Value::from(what), Value::Int(count)].map(Output::Value));
        }
    }
    Ok(printer.finish()?)
}

/// Shows progress and writes rejects.
struct Watcher {
    progress: Progress,
    rejects: Rejects,
}

impl Observer for Watcher {
    fn begins(&mut self, report: &LoadReport) {
        self.rejects.keep(report.rejects);
    }

    fn progress(&mut self, report: &LoadReport, position: Position) {
        self.progress.set(position.done, position.total, || {
            format!(
                "{}, {}",
                terminal::count(report.nodes_created, "node"),
                terminal::count(report.relationships_created, "relationship")
            )
        });
    }

    fn reject(&mut self, reject: &Reject) -> std::io::Result<()> {
        self.rejects.write(reject)
    }
}
