//! `retrograph export --format parquet`: a directory of files for DuckDB and Spark.

use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::{fs, io};

use retrograph_client::{Graph, Moment};
use retrograph_cold::{
    Content, ElementKind, ExportError, LISTING_FILE, Row, Shape, Source, ViewSource, Visit, export,
};
use retrograph_engine::Output;
use retrograph_graph::GraphRead;
use retrograph_graph::ids::Version;
use retrograph_graph::kv::sync_directory;

use super::ExportArguments;
use crate::failure::{Failure, chain};
use crate::progress::Progress;
use crate::remote::Connection;
use crate::{remote, terminal};

/// How many rows are fetched from a server before they are written.
const FETCHED_ROWS: usize = 1_024;

/// Progress is shown once in so many rows.
const PROGRESS_ROWS: u64 = 4_096;

/// Creates the directory of an export, unless it holds a finished one. Returns the path of its listing.
pub fn prepare(directory: &Path) -> Result<PathBuf, Failure> {
    fs::create_dir_all(directory).map_err(|error| unwritable(directory, &error))?;
    match fs::metadata(directory.join(LISTING_FILE)).is_ok_and(|listing| listing.len() > 0) {
        true => Err(Failure::new(format!(
            "{} already holds an export; name another directory, or remove its {LISTING_FILE} to have it replaced",
            directory.display()
        ))),
        false => Ok(directory.join(LISTING_FILE)),
    }
}

/// Exports a view of a graph in a data directory.
pub fn write_view(
    arguments: &ExportArguments,
    read: GraphRead,
    directory: &Path,
    job: Option<&mut dyn Write>,
) -> Result<(), Failure> {
    let content = match (arguments.history, arguments.times) {
        (true, _) => Content::History,
        (false, true) => Content::Times,
        (false, false) => Content::State,
    };
    write(
        &arguments.graph,
        &ViewSource::new(read, content),
        directory,
        job,
    )
}

/// Writes the files, and then their listing. A job brings its own writer for the listing.
pub fn write(
    graph: &str,
    source: &dyn Source,
    directory: &Path,
    job: Option<&mut dyn Write>,
) -> Result<(), Failure> {
    let mut progress = Progress::without_end("export");
    let listing = export(graph, source, directory, &mut |file, rows| {
        if rows % PROGRESS_ROWS == 0 {
            progress.set(0, 0, || format!("{file}: {}", terminal::count(rows, "row")));
        }
    });
    progress.finish();
    let listing = listing.map_err(failure)?;
    let path = directory.join(LISTING_FILE);
    let listed = match job {
        Some(job) => listing.write(job),
        None => File::create(&path).and_then(|mut file| {
            let written = listing.write(&mut file).and_then(|()| file.sync_all());
            // A part of a listing would pass for a finished export.
            written.inspect_err(|_| drop(fs::remove_file(&path)))
        }),
    };
    listed
        .and_then(|()| sync_directory(directory))
        .map_err(|error| unwritable(&path, &error))?;
    if terminal::is_watched() {
        for file in listing.files {
            terminal::remark(&format!(
                "{}: {}",
                file.name,
                terminal::count(file.rows, "row")
            ));
        }
    }
    Ok(())
}

fn unwritable(path: &Path, error: &io::Error) -> Failure {
    Failure::new(format!("cannot write {}: {error}", path.display()))
}

/// A failure of the connection keeps its exit status.
fn failure(error: ExportError) -> Failure {
    match error {
        ExportError::Source(cause) => match cause.downcast::<Failure>() {
            Ok(failure) => *failure,
            Err(cause) => Failure::new(chain(&*cause)),
        },
        error => Failure::new(chain(&error)),
    }
}

/// One state of a graph at a server, as its user may see it.
pub struct ServerSource<'a> {
    pub connection: &'a Connection,
    pub graph: &'a Graph,
    pub moment: Moment,
    /// The version that the moment names.
    pub version: Version,
}

impl ServerSource<'_> {
    fn row(&self, output: Output) -> Option<Row> {
        let (id, shape, properties) = match output {
            Output::Node(node) => (
                node.id.0,
                Shape::Node {
                    labels: node.labels,
                },
                node.properties,
            ),
            Output::Relationship(of) => {
                let shape = Shape::Relationship {
                    type_name: of.type_name,
                    start: of.start,
                    end: of.end,
                };
                (of.id.0, shape, of.properties)
            }
            _ => return None,
        };
        Some(Row {
            id,
            shape,
            properties: Vec::from_iter(properties),
            from: self.version,
            to: None,
            valid: None,
        })
    }
}

impl Source for ServerSource<'_> {
    fn content(&self) -> Content {
        Content::State
    }

    fn versions(&self) -> (Version, Version) {
        (self.version, self.version)
    }

    fn rows(&self, kind: ElementKind, visit: Visit<'_, Row>) -> Result<(), ExportError> {
        let failed = |stopped| ExportError::Source(Box::new(Failure::from(stopped)));
        let query = self.graph.query(match kind {
            ElementKind::Node => super::NODES_QUERY,
            ElementKind::Relationship => super::RELATIONSHIPS_QUERY,
        });
        let mut stream = self
            .connection
            .wait(query.read_only().at(self.moment).stream())
            .map_err(failed)?;
        loop {
            let rows = self.connection.wait(async {
                let mut rows = Vec::new();
                while rows.len() < FETCHED_ROWS
                    && let Some(row) = stream.next().await?
                {
                    for value in row.into_values() {
                        rows.extend(self.row(remote::shown(value)?));
                    }
                }
                Ok(rows)
            });
            let rows = rows.map_err(failed)?;
            let is_last = rows.len() < FETCHED_ROWS;
            rows.into_iter().try_for_each(&mut *visit)?;
            if is_last {
                return Ok(());
            }
        }
    }
}
