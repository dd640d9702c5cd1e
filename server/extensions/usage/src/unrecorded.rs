//! The runs of this member that have no row in the usage record yet. They are listed in a file, so that a process that is killed
//! before its first write shows as a gap in which counts were lost.

use std::fs;
use std::path::PathBuf;

use retrograph_errors::chain;
use retrograph_keys::durable;
use retrograph_server::Database;
use tracing::warn;

/// The file in a data directory. It has the start time of each run on a line, in microseconds since 1970.
const FILE: &str = "usage.runs";

/// See the module.
pub(crate) struct Unrecorded {
    /// None once the file is gone.
    path: Option<PathBuf>,
    /// The start times of the runs before this one.
    pub earlier: Vec<i64>,
}

impl Unrecorded {
    /// Adds a run to the list.
    pub(crate) fn begin(database: &Database, run: i64) -> Self {
        let path = database.path().join(FILE);
        let listed = fs::read_to_string(&path).unwrap_or_default();
        let this = Self {
            earlier: listed
                .lines()
                .filter_map(|line| line.parse().ok())
                .collect(),
            path: Some(path),
        };
        this.write(this.earlier.iter().chain([&run]));
        this
    }

    /// Takes this run off the list, because it has ended without anything to record.
    pub(crate) fn end_idle(&self) {
        self.write(&self.earlier);
    }

    /// Empties the list, because all runs are recorded.
    pub(crate) fn clear(&mut self) {
        self.earlier.clear();
        self.end_idle();
        self.path = None;
    }

    fn write<'a>(&self, runs: impl IntoIterator<Item = &'a i64>) {
        let Some(path) = &self.path else { return };
        let text = String::from_iter(runs.into_iter().map(|run| format!("{run}\n")));
        let written = if text.is_empty() {
            fs::remove_file(path)
        } else {
            durable::publish(path, text.as_bytes())
        };
        if let Err(error) = written {
            warn!(
                cause = chain(&error),
                "{} cannot be changed, so a gap in the usage record may be misreported",
                path.display()
            );
        }
    }
}
