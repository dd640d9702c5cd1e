//! An export: a directory with the files of nodes, relationships and commits, and their listing.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use parquet::errors::ParquetError;
use retrograph_graph::CommitHeader;
use retrograph_graph::ids::Version;
use serde::Serialize;
use sha2::{Digest as _, Sha256};

use crate::elements::ElementWriter;
use crate::error::ExportError;
use crate::properties::{Census, PropertyColumn};
use crate::row::{ElementKind, Row};
use crate::table::{Cell, Column, Scalar, TableWriter};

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
        files.push(write_elements(
            source,
            kind,
            &Target::new(directory, name),
            progress,
        )?);
    }
    if source.content() == Content::History {
        files.push(write_commits(
            source,
            &Target::new(directory, COMMITS_FILE),
            progress,
        )?);
    }
    Ok(files)
}

fn write_elements(
    source: &dyn Source,
    kind: ElementKind,
    target: &Target,
    progress: &mut dyn FnMut(&str, u64),
) -> Result<ListedFile, ExportError> {
    let mut pass = |visit: Visit<'_, Row>| {
        let mut rows = 0;
        let passed = source.rows(kind, &mut |row| {
            rows += 1;
            progress(target.name, rows);
            visit(row)
        });
        passed.map(|()| rows)
    };
    let mut census = Census::default();
    pass(&mut |row| {
        census.add(row.properties);
        Ok(())
    })?;
    let mut writer = target.check(ElementWriter::new(target.create()?, kind, census, None))?;
    let rows = pass(&mut |row| {
        writer.set_row(row);
        target.check(writer.table.end_row_of_group())
    })?;
    let properties = writer.property_columns().to_vec();
    target.finish(&mut writer.table, rows, properties)
}

fn write_commits(
    source: &dyn Source,
    target: &Target,
    progress: &mut dyn FnMut(&str, u64),
) -> Result<ListedFile, ExportError> {
    let columns = [
        ("version", Scalar::Integer),
        ("time", Scalar::Instant),
        ("time_is_asserted", Scalar::Boolean),
        ("actor", Scalar::String),
        ("on_behalf_of", Scalar::String),
        ("source", Scalar::String),
        ("activity", Scalar::String),
        ("purpose", Scalar::String),
    ];
    let columns = columns.map(|(name, scalar)| Column::single(name, scalar));
    let (mut table, mut rows) = (
        target.check(TableWriter::new(target.create()?, &columns))?,
        0,
    );
    source.commits(&mut |commit| {
        rows += 1;
        progress(target.name, rows);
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
        target.check(table.end_row_of_group())
    })?;
    target.finish(&mut table, rows, Vec::new())
}

/// One of the files of an export.
struct Target {
    name: &'static str,
    path: PathBuf,
}

impl Target {
    fn new(directory: &Path, name: &'static str) -> Self {
        Self {
            name,
            path: directory.join(name),
        }
    }

    fn create(&self) -> Result<HashedFile, ExportError> {
        let file =
            File::create(&self.path).map_err(|error| ExportError::of_file(&self.path, error))?;
        Ok(HashedFile {
            file,
            bytes: 0,
            hash: Sha256::new(),
        })
    }

    fn check<T>(&self, result: Result<T, ParquetError>) -> Result<T, ExportError> {
        result.map_err(|error| ExportError::of_parquet(&self.path, error))
    }

    /// Completes the file, and waits until it is on disk.
    fn finish(
        &self,
        table: &mut TableWriter<HashedFile>,
        rows: u64,
        properties: Vec<PropertyColumn>,
    ) -> Result<ListedFile, ExportError> {
        let HashedFile { file, bytes, hash } = self.check(table.finish())?;
        file.sync_all()
            .map_err(|error| ExportError::of_file(&self.path, error))?;
        Ok(ListedFile {
            name: self.name,
            rows,
            bytes: *bytes,
            sha256: hex::encode(hash.clone().finalize()),
            properties,
        })
    }
}

/// A file that counts and hashes what is written to it.
struct HashedFile {
    file: File,
    bytes: u64,
    hash: Sha256,
}

impl Write for HashedFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let written = self.file.write(bytes)?;
        self.hash.update(&bytes[..written]);
        self.bytes += written as u64;
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}
