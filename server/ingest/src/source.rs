//! Sources: where an import reads from.
//!
//! A source is deterministic: read again from the start it yields the same events. That is what
//! lets an import resume: the number of events consumed is its watermark.

use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;

use compact_str::CompactString;
use retrograph_graph::ids::SystemTime;
use retrograph_graph::transaction::Writing;
use retrograph_graph::{Period, Provenance, Sequence};

use crate::change::Change;
use crate::events::Events;

/// Where something stands in a source.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Place {
    /// The file, or the name of what is read.
    pub file: Arc<str>,
    /// The line, counted from 1; 0 if the source has no lines.
    pub line: u64,
    /// The column in characters, counted from 1; 0 if unknown.
    pub column: u64,
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.file)?;
        if self.line > 0 {
            write!(f, ":{}", self.line)?;
        }
        if self.column > 0 {
            write!(f, ":{}", self.column)?;
        }
        Ok(())
    }
}

/// What a source says of a change besides what it changes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Stated {
    /// When it begins to hold in the world; with the commit if absent.
    pub valid_from: Option<SystemTime>,
    /// When it ends to hold; never if absent.
    pub valid_to: Option<SystemTime>,
    /// The document that says so, if that is not what the import as a whole comes from.
    pub source: Option<Arc<str>>,
}

impl Stated {
    /// The same for a write.
    ///
    /// # Errors
    /// It ends before it begins.
    pub(crate) fn writing(&self) -> Result<Writing, String> {
        let valid = match (self.valid_from, self.valid_to) {
            (None, None) => None,
            (None, Some(_)) => {
                return Err("it says until when it holds, and not from when on".to_owned());
            }
            (Some(from), Some(to)) if to <= from => {
                return Err("it ends to hold before it begins".to_owned());
            }
            (Some(from), to) => Some(Period { from, to }),
        };
        let provenance = self.source.clone().map(|source| {
            Arc::new(Provenance {
                source: Some(source),
                ..Provenance::default()
            })
        });
        Ok(Writing {
            valid,
            provenance,
            ..Sequence::default().into()
        })
    }
}

/// A change with its place and, where the source knows one, its time.
#[derive(Clone, Debug)]
pub struct Item {
    /// The change.
    pub change: Change,
    /// When the other system recorded it.
    pub time: Option<SystemTime>,
    /// When it holds, and who says so.
    pub stated: Stated,
    /// Where it stands.
    pub place: Place,
    /// The text it was read from, for the file of rejects; none if it was read from no text.
    pub text: Option<CompactString>,
}

impl Item {
    /// A change that was read from no text and has no time.
    #[must_use]
    pub fn new(change: Change, place: Place) -> Self {
        Self {
            change,
            time: None,
            stated: Stated::default(),
            place,
            text: None,
        }
    }
}

/// A piece of input that cannot be loaded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reject {
    /// Where it stands.
    pub place: Place,
    /// What is wrong with it.
    pub reason: String,
    /// The text as read, so that it can be mended and loaded.
    pub text: String,
}

/// What a source yields.
#[derive(Clone, Debug)]
#[expect(clippy::large_enum_variant, reason = "nearly all are items")]
pub enum Event {
    /// A change.
    Item(Item),
    /// Something that is no change, although it should be one.
    Reject(Reject),
}

/// How far a source has been read, in bytes (or other units of work).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Progress {
    /// Read so far.
    pub done: u64,
    /// In all.
    pub total: u64,
}

/// Why a source cannot go on at all.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum SourceError {
    /// A file cannot be read.
    #[error("cannot read {}: {source}", path.display())]
    Read {
        /// The file.
        path: PathBuf,
        /// Why.
        #[source]
        source: std::io::Error,
    },
    /// A header line is wrong.
    #[error("{place}: {message}")]
    Header {
        /// Where.
        place: Place,
        /// What is wrong, and what would be right.
        message: String,
    },
    /// The command that the source runs is missing or failed.
    #[error("{command}: {message}")]
    Command {
        /// The command.
        command: String,
        /// What it said.
        message: String,
    },
}

/// Where an import reads from.
///
/// A copy of a whole graph yields its nodes, then its relationships, then its constraints and indexes.
pub trait Source {
    /// What is read, for messages.
    fn describe(&self) -> String;

    /// Tells this input from another without reading it: names and sizes. What an import has consumed
    /// is compared by itself, so this is for messages, and for jobs begun by releases that recorded
    /// nothing else.
    fn fingerprint(&self) -> String;

    /// The next event, or none at the end.
    fn next(&mut self) -> Result<Option<Event>, SourceError>;

    /// Appends the next event to others; false at the end. A source may do that without making an [`Event`].
    fn append_next(&mut self, events: &mut Events) -> Result<bool, SourceError> {
        Ok(self.next()?.map(|event| events.push(event)).is_some())
    }

    /// How far it has been read.
    fn progress(&self) -> Progress;

    /// Itself, if all its input is at hand, so that another thread may read on while a batch is loaded.
    fn for_reading_ahead(&mut self) -> Option<&mut (dyn Source + Send)> {
        None
    }

    /// Whether all further items create a node or a relationship, and state nothing of it, and no node follows a relationship. They can
    /// then be loaded before the rest of their batch is read.
    fn only_creates(&self) -> bool {
        false
    }

    /// The files that it reads, as [`Place`] names them.
    fn files(&self) -> Vec<Arc<str>> {
        Vec::new()
    }

    /// Whether relationships may stand before their nodes. They are then loaded in a second pass, for
    /// which the source begins again.
    fn refers_ahead(&self) -> bool {
        false
    }

    /// Begins again at its first event. Only asked for where [`refers_ahead`](Self::refers_ahead).
    ///
    /// # Errors
    /// If the source cannot be read again.
    fn restart(&mut self) -> Result<(), SourceError> {
        Err(SourceError::Command {
            command: self.describe(),
            message: "it cannot be read twice".to_owned(),
        })
    }
}
