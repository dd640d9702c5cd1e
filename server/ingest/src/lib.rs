//! Import sources and jobs: CSV, JSON Lines, git; and export.
//!
//! A [`Source`] yields changes; [`load`] puts them into a graph, batch by batch, so that an import
//! killed at any point resumes without repeating or losing anything.

pub mod archive;
mod by_name;
pub mod change;
pub mod csv;
mod digest;
mod events;
mod existing;
pub mod export;
mod files;
pub mod git;
mod ids;
mod input;
mod jobs;
pub mod json;
pub mod jsonl;
mod lines;
mod loader;
mod queries;
mod reading;
pub mod records;
pub mod schema;
pub mod source;
pub mod table;
mod watermark;
mod writer;

pub use change::{Change, ExternalId, Mode};
pub use csv::parse_text;
pub use digest::Checksum;
pub use events::{EventRef, Events, ItemRef, Kind as ItemKind, Shape};
pub use existing::ExistingSpace;
pub use files::expand as expand_files;
pub use input::Input;
pub use jobs::{Consumed, JobName, Loaded, checksum_of, origin_of, other_loads};
pub use lines::RECORD_BYTES_MAX;
pub use loader::{LoadError, LoadOptions, LoadReport, Observer, load};
pub use queries::{Hosts, ImportFolder, QueryFiles, Web};
pub use retrograph_textfile::Encoding;
pub use source::{Event, Item, Place, Progress, Reject, Source, SourceError};
