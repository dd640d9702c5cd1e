//! An export: a directory with the files of nodes, relationships and commits, and their listing.

use std::fs;
use std::io::{self, Write};
use std::path::Path;

use retrograph_graph::CommitHeader;
use retrograph_graph::ids::Version;
use serde::Serialize;

use crate::elements::ElementWriter;
use crate::error::ExportError;
use crate::properties::{Census, PropertyColumn};
use crate::row::{ElementKind, Row};
use crate::table::{Cell, Column, Scalar, TableWriter, Written};

/// The name of the [`Listing`] in the directory of an export.
pub const LISTING_FILE: &str = "export.json";

const NODES_FILE: &str = "nodes.parquet";
const RELATIONSHIPS_FILE: &str = "relationships.parquet";
const COMMITS_FILE: &str = "commits.parquet";

/// It is raised if a reader of older files would misread newer ones.
const FORMAT: u32 = 1;

/// Is given one thing after another, and may end the pass with an error.
pub type Visit<'v, T> = &'v mut dyn FnMut(T) -> Result<(), ExportError>;

/// What an export holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Content {
    /// One version at one instant of valid time.
    State,
    /// One version with all valid times.
    Times,
    /// All versions with all valid times.
    History,
}

/// Where the rows of an export come from.
pub trait Source {
    /// What the rows hold.
    fn content(&self) -> Content;

    /// The oldest and the newest version that the rows describe.
    fn versions(&self) -> (Version, Version);

    /// Visits all rows of one kind. It is called twice for each kind: once to choose the columns, and once to write them.
    ///
    /// # Errors
    /// The rows cannot be read, or `visit` fails.
    fn rows(&self, kind: ElementKind, visit: Visit<'_, Row>) -> Result<(), ExportError>;

    /// Visits the commits of those versions, oldest first. It is called only for a [history](Content::History).
    ///
    /// # Errors
    /// The commits cannot be read, or `visit` fails.
    fn commits(&self, _visit: Visit<'_, CommitHeader>) -> Result<(), ExportError> {
        Ok(())
    }
}

/// What an export consists of. It is written last, so that a directory without it is an unfinished export.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Listing {
    /// The number of the format.
    pub format: u32,
    /// The name of the graph.
    pub graph: String,
    /// What the rows hold.
    pub content: Content,
    /// The oldest version that the rows describe.
    pub oldest_version: u64,
    /// The newest version that the rows describe.
    pub version: u64,
    /// The files of nodes, of relationships, and for a history of commits.
    pub files: Vec<ListedFile>,
}

/// One file of an export.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ListedFile {
    /// The name within the directory.
    pub name: &'static str,
    /// How many rows the file has.
    pub rows: u64,
    /// Its size.
    pub bytes: u64,
    /// Its hash in hexadecimal.
    pub sha256: String,
    /// Its columns of properties.
    pub properties: Vec<PropertyColumn>,
}

impl ListedFile {
    fn new(
        name: &'static str,
        Written {
            rows,
            bytes,
            sha256,
        }: Written,
        properties: Vec<PropertyColumn>,
    ) -> Self {
        Self {
            name,
            rows,
            bytes,
            sha256,
            properties,
        }
    }
}

impl Listing {
    /// Writes the content of [`LISTING_FILE`].
    ///
    /// # Errors
    /// `out` fails.
    pub fn write(&self, out: &mut dyn Write) -> io::Result<()> {
        let mut text = serde_json::to_vec_pretty(self)?;
        text.push(b'\n');
        out.write_all(&text)
    }
}

/// Writes the Parquet files of an export into a directory that exists, and returns their listing for the caller to store.
///
/// The files of an earlier export are replaced. `progress` is told the file and how many of its rows have been passed; the
/// rows of elements are passed twice.
///
/// # Errors
/// The source or a file fails. No Parquet file is left then.
pub fn export(
    graph: &str,
    source: &dyn Source,
    directory: &Path,
    progress: &mut dyn FnMut(&str, u64),
) -> Result<Listing, ExportError> {
    // Files of two exports must never lie side by side, even after a crash.
    remove_files(directory)?;
    let files = write_files(source, directory, progress).inspect_err(|_| {
        // The first error says more than a failure to clean up.
        let _ = remove_files(directory);
    })?;
    let (oldest, newest) = source.versions();
    Ok(Listing {
        format: FORMAT,
        graph: graph.to_owned(),
        content: source.content(),
        oldest_version: oldest.0,
        version: newest.0,
        files,
    })
}

fn remove_files(directory: &Path) -> Result<(), ExportError> {
    for path in [NODES_FILE, RELATIONSHIPS_FILE, COMMITS_FILE].map(|name| directory.join(name)) {
        match fs::remove_file(&path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                return Err(ExportError::of_file(&path, error));
            }
            _ => {}
        }
    }
    Ok(())
}

fn write_files(
    source: &dyn Source,
    directory: &Path,
    progress: &mut dyn FnMut(&str, u64),
) -> Result<Vec<ListedFile>, ExportError> {
    let mut files = Vec::new();
    for (kind, name) in [
        (ElementKind::Node, NODES_FILE),
        (ElementKind::Relationship, RELATIONSHIPS_FILE),
    ] {
        let mut pass = |visit: Visit<'_, Row>| {
            let mut rows = 0;
            source.rows(kind, &mut |row| {
                rows += 1;
                progress(name, rows);
                visit(row)
            })
        };
        let mut census = Census::default();
        pass(&mut |row| {
            census.add(row.properties);
            Ok(())
        })?;
        let mut writer = ElementWriter::create(&directory.join(name), kind, census)?;
        pass(&mut |row| writer.write(row))?;
        let (written, properties) = writer.finish()?;
        files.push(ListedFile::new(name, written, properties));
    }
    if source.content() == Content::History {
        let written = write_commits(source, &directory.join(COMMITS_FILE), progress)?;
        files.push(ListedFile::new(COMMITS_FILE, written, Vec::new()));
    }
    Ok(files)
}

fn write_commits(
    source: &dyn Source,
    path: &Path,
    progress: &mut dyn FnMut(&str, u64),
) -> Result<Written, ExportError> {
    let columns = [
        ("version", Scalar::Sequence),
        ("time", Scalar::Instant),
        ("time_is_asserted", Scalar::Boolean),
        ("actor", Scalar::String),
        ("on_behalf_of", Scalar::String),
        ("source", Scalar::String),
        ("activity", Scalar::String),
        ("purpose", Scalar::String),
    ];
    let mut table = TableWriter::create(
        path,
        &columns.map(|(name, scalar)| Column::single(name, scalar)),
    )?;
    let mut rows = 0;
    source.commits(&mut |commit| {
        rows += 1;
        progress(COMMITS_FILE, rows);
        table.set_first([
            Some(Cell::number(commit.version.0)),
            Some(Cell::Int64(commit.time.0)),
            Some(Cell::Boolean(commit.asserted)),
            Some(Cell::text(&commit.actor)),
            commit.on_behalf_of.as_deref().map(Cell::text),
            commit.source.as_deref().map(Cell::text),
            commit.activity.as_deref().map(Cell::text),
            commit.purpose.as_deref().map(Cell::text),
        ]);
        table.end_row()
    })?;
    table.finish()
}
