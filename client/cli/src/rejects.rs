//! The file of rejects: what could not be loaded, with its place, the reason and its text.

use std::fs::{File, OpenOptions};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use retrograph_ingest::Reject;

const HEADER: [&str; 5] = ["file", "line", "column", "reason", "text"];

/// The file, made with the first reject. It holds each reject of a job once, however often the job was
/// stopped.
pub struct Rejects {
    path: PathBuf,
    /// The files that are imported, as rejects name them.
    sources: Vec<Arc<str>>,
    file: Option<csv::Writer<File>>,
    /// Why the rejects of an earlier run could not be sorted out.
    trouble: Option<io::Error>,
}

impl Rejects {
    /// The file that is named, or one named after the job.
    pub fn new(path: Option<PathBuf>, job: &str, sources: Vec<Arc<str>>) -> Self {
        let name = || {
            let of_file = |c: char| if "/\\:*?".contains(c) { '-' } else { c };
            let job: String = job.chars().map(of_file).collect();
            PathBuf::from(format!("{job}.rejects.csv"))
        };
        Self {
            path: path.unwrap_or_else(name),
            sources,
            file: None,
            trouble: None,
        }
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Keeps the rejects that the job has passed over for good, which are the first so many. Later ones
    /// stopped it, and are tried again. Rejects of other files stay.
    pub fn keep(&mut self, count: u64) {
        self.trouble = self.sort_out(count).err();
    }

    fn sort_out(&self, count: u64) -> io::Result<()> {
        if !self.path.is_file() {
            return Ok(());
        }
        let mut reader = csv::ReaderBuilder::new()
            .has_headers(false)
            .flexible(true)
            .from_path(&self.path)?;
        let rows = reader.records().collect::<Result<Vec<_>, _>>()?;
        let mut own = 0;
        let kept: Vec<_> = rows
            .iter()
            .filter(|row| {
                let is_own = self
                    .sources
                    .iter()
                    .any(|source| row.get(0) == Some(&**source));
                own += u64::from(is_own);
                !is_own || own <= count
            })
            .collect();
        if kept.len() == rows.len() {
            return Ok(());
        }
        // Nothing but the header.
        if kept.len() <= 1 {
            return std::fs::remove_file(&self.path);
        }
        let mut writer = csv::WriterBuilder::new()
            .flexible(true)
            .from_path(&self.path)?;
        for row in kept {
            writer.write_record(row)?;
        }
        writer.flush()
    }

    pub fn write(&mut self, reject: &Reject) -> io::Result<()> {
        if let Some(trouble) = self.trouble.take() {
            return Err(trouble);
        }
        let file = match &mut self.file {
            Some(file) => file,
            None => {
                let file = OpenOptions::new()
                    .append(true)
                    .create(true)
                    .open(&self.path)?;
                let is_new = file.metadata()?.len() == 0;
                let mut file = csv::Writer::from_writer(file);
                if is_new {
                    file.write_record(HEADER)?;
                }
                self.file.insert(file)
            }
        };
        let (line, column) = (
            reject.place.line.to_string(),
            reject.place.column.to_string(),
        );
        file.write_record([
            &reject.place.file,
            &*line,
            &column,
            &reject.reason,
            &reject.text,
        ])?;
        Ok(())
    }

    pub fn finish(&mut self) -> io::Result<()> {
        self.file.as_mut().map_or(Ok(()), csv::Writer::flush)
    }
}
