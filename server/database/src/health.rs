//! What is wrong with a database: told to whoever asks for its health, and written to the log the moment it
//! happens.

use std::fmt;
use std::sync::Arc;

use retrograph_errors::chain;
use retrograph_raft::explain;

use crate::database::Database;

/// Something that keeps a database from serving.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Trouble {
    /// The graph; none if it is all of them.
    pub graph: Option<Arc<str>>,
    /// What is wrong, and what to do about it.
    pub reason: String,
    /// Whether writes are taken all the same.
    pub takes_writes: bool,
}

impl fmt::Display for Trouble {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (&self.graph, self.takes_writes) {
            (Some(graph), false) => write!(f, "graph {graph} takes no writes: {}", self.reason),
            (Some(graph), true) => write!(f, "graph {graph}: {}", self.reason),
            (None, false) => write!(f, "nothing can be written: {}", self.reason),
            (None, true) => f.write_str(&self.reason),
        }
    }
}

impl Database {
    /// What keeps it from serving at the moment; nothing if it can.
    ///
    /// It serves if its log takes entries, the graph of the system can be read, and every open graph takes
    /// writes and can be made durable. Costs some look-ups for each open graph, no query.
    #[must_use]
    pub fn health(&self) -> Vec<Trouble> {
        let mut troubles = Vec::new();
        if let Some(error) = self.log().failure() {
            troubles.push(Trouble {
                graph: None,
                reason: explain(&error),
                takes_writes: false,
            });
        }
        if let Err(error) = crate::registry::list(self.system.graph()) {
            troubles.push(Trouble {
                graph: None,
                reason: format!("the graphs cannot be listed: {}", chain(&error)),
                takes_writes: true,
            });
        }
        if self.system.graph().identity().is_none() {
            troubles.push(Trouble {
                graph: None,
                reason: "this member has not received the users and graphs of its cluster yet"
                    .to_owned(),
                takes_writes: false,
            });
        }
        let mut groups = self.open_groups();
        groups.sort_by(|left, right| left.0.cmp(&right.0));
        for (name, group) in groups {
            let store = group.graph().store();
            let (reason, takes_writes) = if let Err(error) = group.graph().check_in_use() {
                (error.to_string(), false)
            } else if let Some(failure) = group.write_failure() {
                (failure, false)
            } else if let Some(failure) = group.flush_failure() {
                let reason = format!("its files cannot be written: {failure}; {UNWRITTEN}");
                (reason, true)
            } else if store
                .statistics()
                .is_some_and(|store| store.is_write_stopped)
            {
                let reason =
                    "its store takes no rows until files are rewritten; the disk is too slow";
                (reason.to_owned(), false)
            } else {
                continue;
            };
            troubles.push(Trouble {
                graph: Some(name),
                reason,
                takes_writes,
            });
        }
        troubles
    }

    /// The open graphs that follow their logs no more, or are out of use.
    #[must_use]
    pub fn stopped_graphs(&self) -> Vec<Arc<str>> {
        let mut groups = self.open_groups();
        groups.retain(|(_, group)| {
            group.graph().check_in_use().is_err() || group.write_failure().is_some()
        });
        groups.into_iter().map(|(name, _)| name).collect()
    }

    /// Why it cannot serve at the moment, one line for each reason; none if it can. See [`Self::health`].
    #[must_use]
    pub fn troubles(&self) -> Vec<String> {
        self.health().iter().map(Trouble::to_string).collect()
    }
}

/// What to do about a store that cannot be written, while the log can.
pub(crate) const UNWRITTEN: &str =
    "the log has what they lack; make room on the volume, or check the disk";

/// Writes a line of what went wrong with a graph: into the log of a server, or where the command tells its errors.
#[allow(
    clippy::print_stderr,
    reason = "the embedded member has no log to write to"
)]
pub(crate) fn report(graph: &str, what: &str, cause: &str) {
    if tracing::dispatcher::has_been_set() {
        tracing::error!(graph, cause, "a graph {what}");
    } else {
        eprintln!("retrograph: graph {graph} {what}: {cause}");
    }
}

/// The same for good news.
#[allow(
    clippy::print_stderr,
    reason = "the embedded member has no log to write to"
)]
pub(crate) fn tell(graph: &str, what: &str) {
    if tracing::dispatcher::has_been_set() {
        tracing::info!(graph, "a graph {what}");
    } else {
        eprintln!("retrograph: graph {graph} {what}");
    }
}
