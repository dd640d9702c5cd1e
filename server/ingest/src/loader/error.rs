//! Why a load stopped.

use std::sync::Arc;

use retrograph_graph::ids::Version;
use retrograph_graph::{CommitError, GraphError};

use crate::jobs::Loaded;
use crate::source::{Reject, SourceError};

/// A load stopped. What was committed stays; the same call resumes it.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum LoadError {
    /// The source failed.
    #[error(transparent)]
    Source(#[from] SourceError),
    /// The graph failed.
    #[error(transparent)]
    Graph(#[from] GraphError),
    /// A commit failed.
    #[error(transparent)]
    Commit(#[from] CommitError),
    /// The rejects cannot be written.
    #[error("cannot write the rejects, of which one is {reject}")]
    Rejects {
        /// The one that could not be written.
        reject: String,
        /// Why.
        #[source]
        source: std::io::Error,
    },
    /// A space of existing nodes has none, apparently because a name is misspelt.
    #[error("{0}")]
    NoExisting(String),
    /// More rejects than are allowed.
    #[error(
        "{}: {}{}", reject.place, reject.reason,
        if *count == 1 { String::new() } else { format!(" (reject {count}, {} allowed)", count - 1) }
    )]
    TooManyRejects {
        /// How many there were.
        count: u64,
        /// The last of them.
        reject: Box<Reject>,
    },
    /// The job is complete.
    #[error(
        "job `{job}` is complete since version {version}: it loaded {loaded}. --restart removes them and \
         loads anew; another --job loads everything a second time"
    )]
    JobComplete {
        /// The job.
        job: Arc<str>,
        /// Its last commit.
        version: Version,
        /// What it loaded.
        loaded: Loaded,
    },
    /// The job began with another input, and its release recorded nothing that could tell whether what
    /// it consumed is unchanged.
    #[error(
        "job `{job}` began with {began}, this is {now}, and it has loaded {loaded}, which stay. Bring the \
         input back as it was to go on, --restart to remove them and load anew, or name another --job to \
         load this beside them"
    )]
    OtherSource {
        /// The job.
        job: Arc<str>,
        /// The fingerprint of its input.
        began: String,
        /// The fingerprint of this one.
        now: String,
        /// What it loaded.
        loaded: Loaded,
    },
    /// What the job had consumed is not what the source yields now.
    #[error(
        "the input has changed {between} (or an earlier release read it wrongly there), and job `{job}` has \
         loaded that part already ({loaded}). Bring it \
         back as it was to go on, --restart to remove what was loaded and begin anew (a history needs another \
         graph for that), or name another --job to load everything beside it"
    )]
    SourceChanged {
        /// The job.
        job: Arc<str>,
        /// Between which places, in words.
        between: String,
        /// What it loaded.
        loaded: Loaded,
    },
    /// The same content was loaded from another place.
    #[error(
        "job `{job}` loaded the same content from {origin}: {loaded}. Name a --job to load it a second time"
    )]
    SameContent {
        /// The job.
        job: Arc<str>,
        /// Where it had it from.
        origin: String,
        /// What it loaded.
        loaded: Loaded,
    },
    /// A commit of the job is not one of a load.
    #[error("version {version} belongs to job `{job}`, but no import made it; name another --job")]
    OtherJob {
        /// The job.
        job: Arc<str>,
        /// The commit.
        version: Version,
    },
    /// A removal of what the job had loaded was stopped.
    #[error(
        "what job `{job}` had loaded is removed in part; --restart removes the rest and loads anew"
    )]
    HalfRemoved {
        /// The job.
        job: Arc<str>,
    },
    /// A history cannot be begun anew.
    #[error(
        "--restart cannot take back a history: its times are recorded for good. Import it into another \
         graph"
    )]
    HistoryStays,
}
