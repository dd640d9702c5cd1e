//! The versioned property-graph store.
//!
//! Every commit makes a version; every version stays readable. Rows in force and rows that ended
//! live apart ([`rows`]), so reading the present never pays for the past, and reading the past
//! costs what was alive then.
//!
//! A caller opens a [`Graph`], reads it through a [`GraphRead`] and changes it in a [`Transaction`].
//!
//! | folder | subject |
//! | --- | --- |
//! | [`read`], [`transaction`], [`bulk`] | views of one version, transactions and bulk loads |
//! | `view`, [`visibility`] | the public view, and what it shows to a restricted caller |
//! | [`value`] | values, their order, and columns of them |
//! | `log` | log entries, how a leader orders commits, and how a replica applies them |
//! | `store` | the key-value store and the layout of every row |
//! | `page_cache` | the page cache above the store |
//! | `schema` | names, indexes and constraints |
//! | [`personal`] | personal properties, which are sealed before they enter the log |
//! | `valid_time` | when in the world each state of an element holds |
//! | `proof` | ledger leaves, receipts and the verification of stored data |

pub mod background;
pub mod bulk;
pub mod clock;
mod element_set;
pub mod error;
pub mod graph;
pub mod ids;
mod log;
mod page_cache;
pub mod personal;
mod prefetch;
mod proof;
pub mod read;
pub mod redaction;
mod schema;
mod store;
pub mod transaction;
mod valid_time;
pub mod value;
mod view;
pub mod visibility;

pub use bulk::BulkLoader;
pub use element_set::ElementSet;
pub use error::{ApplyError, CommitError, GraphError};
pub use graph::{Applied, CommitRecord, Genesis, Graph, GraphOptions};
pub use log::commit::{CommitHeader, CommitInfo, Committed, JobStep};
pub use log::outcomes::CommitOutcome;
pub use log::provenance::Provenance;
pub use log::touched::TouchedCursor;
pub use log::{apply, commit, effect, entry, incarnation, replicate};
pub use page_cache::{ImageMemory, PageCacheOptions, PageCacheStatistics};
pub use proof::digest::{IndexSet, Stretch, StretchEnd};
pub use proof::disclosure::{ProvenEffect, ProvenProperty};
pub use proof::receipts::{STATED_BYTES_MAX, StatedLeaf};
pub use proof::verify::Verified;
pub use read::counters::Reads;
pub use read::expand::expansion;
pub use read::expand::expansion::Expansion;
pub use read::{
    Among, Churn, Demand, ElementWatch, EndCheck, EndLabel, Found, GraphRead, Holding, KeySets,
    LabelSets, Life, NextProperty, NodeData, NodeWatch, Noted, OrderedSeek, RelationshipData,
    RelationshipRow, RowsSought, ScanCursor, Selection, Sought, TextIndex, TextSearch, ViewStamp,
};
pub use schema::catalog::ReadCatalog;
pub use schema::index::{
    FULLTEXT_KEYS_MAX, Fulltext, IndexSort, PropertyTypes, RuleDefinition, RuleKind, Target,
};
pub use schema::index_build::{AwaitError, Build, BuildWaker, IndexBuild, StepBounds};
pub use schema::vector::VectorSettings;
pub use schema::{catalog, index as rule, index_build as build, vector};
pub use store::blocks::BLOCK_IDS;
pub use store::encoding::record::{ElementState, set_property};
pub use store::holds::Hold;
pub use store::migration::stored_format;
pub use store::statistics::{Counted, Estimates, IndexEstimate};
pub use store::{cold, encoding, kv, rows, statistics};
pub use transaction::retry_queue::{Attempts, IsOver, Wants};
pub use transaction::staging::{Staging, StagingPhase, StagingStatus};
pub use transaction::{GoOn, Isolation, Mark, PipelinedCommit, Sequence, Transaction};
pub use valid_time::timeline::Period;
pub use value::column;
pub use value::column::{Bitmap, Column, IntegerSum, NULL_CODE};
pub use value::condition::{Condition, Filter};
pub use value::curve::PointBox;
pub use view::{ASSUMED_NODES, ASSUMED_NODES_OF_LABEL, Commits, DroppedRows};
