//! Graphs and their history as Parquet files that DuckDB and Spark can read.
//!
//! A [`Row`] is one state of a node or a relationship, with the versions and the valid time in which that state holds. A
//! [`Source`] yields rows, and [`export`] writes them to a directory. `docs/reference/parquet.md` specifies the files.

mod elements;
mod error;
mod export;
mod periods;
mod properties;
mod row;
mod table;
mod view;

pub use error::ExportError;
pub use export::{Content, LISTING_FILE, ListedFile, Listing, Source, Visit, export};
pub use properties::PropertyColumn;
pub use row::{ElementKind, Row, Shape};
pub use view::ViewSource;
