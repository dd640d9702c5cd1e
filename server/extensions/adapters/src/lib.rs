//! Adapters: folders without code that say how records become a graph.
//!
//! An [`Adapter`] has a Cypher mapping for each stream of records. [`run`] applies it to files, and [`singer`] to the messages of a
//! Singer tap. Both write through a [`Target`], so they work alike on a data directory and at a server, with the rights of its user.

mod adapter;
mod deletion;
mod fields;
mod files;
mod job;
mod mapping;
pub mod report;
mod run;
mod scaffold;
mod singer;
mod survey;
mod tap;
mod writer;

use std::io;
use std::path::{Path, PathBuf};

use retrograph_errors::ErrorCode;
use retrograph_graph::value::Map;
use retrograph_ingest::Reject;

pub use self::adapter::{Adapter, Expectation, Licence};
pub use self::deletion::DeletionsMax;
pub use self::run::run;
pub use self::scaffold::{Sample, scaffold};
pub use self::singer::{SingerOptions, singer};
pub use self::tap::Tap;
pub use self::writer::{Options, Tally};

/// The graph that is written to.
pub trait Target {
    /// Says what is recorded with the commits from now on.
    fn describe(&mut self, source: &str, activity: Option<&str>);

    /// Runs a statement as a transaction of its own. Messages call it by `name`.
    ///
    /// # Errors
    /// It has failed, and has changed nothing unless its code says that the outcome is unknown.
    fn run(&mut self, name: &str, text: &str, parameters: Map) -> Result<Answer, Refusal>;
}

/// What a statement gives.
pub struct Answer {
    /// Its rows, with their columns in order.
    pub rows: Vec<serde_json::Map<String, serde_json::Value>>,
    /// The version that it has read or made.
    pub version: u64,
}

/// Why a statement has failed.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub struct Refusal {
    /// For the user.
    pub message: String,
    /// None if the statement did not reach the database.
    pub code: Option<ErrorCode>,
}

/// Is told how a run goes on. An error of its own ends the run.
pub trait Observer {
    /// A batch is committed.
    ///
    /// # Errors
    /// The run is to end.
    fn committed(&mut self, tally: &Tally) -> Result<(), AdapterError>;

    /// Keeps a record that does not fit, so that it outlives the process.
    ///
    /// # Errors
    /// It cannot be kept.
    fn reject(&mut self, reject: &Reject) -> io::Result<()>;
}

/// Why an adapter cannot be read or run.
#[derive(Debug, thiserror::Error)]
pub enum AdapterError {
    /// A file cannot be read or written.
    #[error("{}: {source}", path.display())]
    File {
        /// The file.
        path: PathBuf,
        /// The cause.
        source: io::Error,
    },
    /// The adapter or the input as a whole is wrong.
    #[error("{0}")]
    Invalid(String),
    /// A statement has failed for a reason that is not of one record.
    #[error(transparent)]
    Refused(#[from] Refusal),
    /// There are more rejects than are allowed; this is the last.
    #[error("too many rejects; the last is {}: {}", .0.place, .0.reason)]
    Rejects(Reject),
    /// An input lacks more of a stream's records than a run may delete.
    #[error(
        "the input lacks {missing} of the {listed} records of the stream `{stream}`, and a run deletes at most {allowed}; nothing was deleted"
    )]
    Deletions {
        /// The stream.
        stream: String,
        /// How many records would be deleted.
        missing: usize,
        /// How many records the stream has in the graph.
        listed: usize,
        /// How many may be deleted.
        allowed: usize,
    },
    /// An input lacks records, and one of its files ends as a download does that was cut off.
    #[error(
        "{} does not end with a line end, so it may have been cut off, and the input lacks {missing} of the stream's records; nothing was written",
        file.display()
    )]
    Unterminated {
        /// The file.
        file: PathBuf,
        /// How many records would be deleted.
        missing: usize,
    },
    /// The observer has ended the run.
    #[error("the run was stopped")]
    Stopped,
}

fn of_file(path: &Path) -> impl Fn(io::Error) -> AdapterError {
    move |source| AdapterError::File {
        path: path.to_owned(),
        source,
    }
}
