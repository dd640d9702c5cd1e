//! Graphs and their history as Parquet files that DuckDB and Spark can read.
//!
//! A [`Row`] is one state of a node or a relationship, with the versions and the valid time in which that state holds. A
//! [`Source`] yields rows, and [`export`] writes them to a directory. `docs/reference/parquet.md` specifies the files.
//!
//! The module [`tier`] keeps the old history of a graph in files of the same schema, where the graph can still read it.

mod elements;
mod error;
mod export;
mod periods;
mod properties;
mod row;
mod table;
pub mod tier;
mod view;

pub use error::ExportError;
pub use export::{Content, LISTING_FILE, ListedFile, Listing, Source, Visit, export};
pub use properties::{PropertyColumn, PropertyType};
pub use row::{ElementKind, Row, Shape};
pub use view::ViewSource;
