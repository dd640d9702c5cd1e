//! The versioned property-graph store.
//!
//! Every commit makes a version; every version stays readable. Rows in force and rows that ended
//! live apart ([`rows`]), so reading the present never pays for the past, and reading the past
//! costs what was alive then.
//!
//! | module | what it is |
//! | --- | --- |
//! | [`graph`], [`read`], [`expansion`], [`transaction`] | the doors: a graph, its views, its transactions |
//! | [`value`], [`encoding`], [`column`] | values, their bytes, columns of them |
//! | [`vector`] | what a vector index takes for a vector |
//! | [`catalog`], [`statistics`] | names, schema, sizes |
//! | [`timeline`], [`provenance`] | when in the world the states of elements hold, and where changes come from |
//! | [`effect`], [`commit`], [`entry`] | what a commit does, says and looks like in the log |
//! | [`apply`] | entries become rows: a pure function |
//! | `image` | pages in memory above the store: why reads are fast |
//! | [`replicate`], [`clock`] | seams to the log and to time |
//! | [`kv`], [`rows`] | ordered stores, and the layout of every row in them |

pub mod apply;
pub mod background;
mod blocks;
pub mod build;
pub mod bulk;
pub mod catalog;
pub mod clock;
pub mod column;
pub mod commit;
mod commit_times;
mod commits;
mod condition;
mod digest;
mod disclosure;
pub mod effect;
pub mod encoding;
pub mod entry;
pub mod error;
pub mod expansion;
mod footprint;
pub mod graph;
pub mod ids;
mod image;
mod key_list;
pub mod kv;
mod leader;
mod leaves;
mod line;
mod marks;
mod migration;
mod moments;
mod outcomes;
mod overlay;
mod own_tokens;
mod prefetch;
mod provenance;
pub mod read;
mod reads;
mod rebuild;
mod replica;
pub mod replicate;
mod retention;
pub mod rows;
pub mod rule;
mod sequencer;
mod stated;
mod statements;
pub mod statistics;
mod stored;
mod timeline;
mod touched;
pub mod transaction;
pub mod turns;
pub mod value;
pub mod vector;
mod verify;

pub use blocks::BLOCK_IDS;
pub use build::{AwaitError, Build, BuildWaker, IndexBuild, StepBounds};
pub use bulk::BulkLoader;
pub use catalog::ReadCatalog;
pub use column::{Bitmap, Column, IntegerSum, NULL_CODE};
pub use commit::{CommitHeader, CommitInfo, Committed, JobStep};
pub use commits::Commits;
pub use condition::{Condition, Filter};
pub use digest::{Stretch, StretchEnd};
pub use disclosure::{ProvenEffect, ProvenProperty};
pub use encoding::record::{ElementState, set_property};
pub use error::{ApplyError, CommitError, GraphError};
pub use expansion::Expansion;
pub use graph::{Applied, CommitRecord, Genesis, Graph, GraphOptions};
pub use image::{ImageMemory, ImageOptions, ImageStatistics};
pub use line::{Attempts, IsOver, Wants};
pub use outcomes::CommitOutcome;
pub use provenance::Provenance;
pub use read::{
    Among, Churn, Demand, ElementWatch, EndCheck, EndLabel, Found, GraphRead, Holding, KeySets,
    LabelSets, Life, NextProperty, NodeData, NodeWatch, Noted, OrderedSeek, RelationshipData,
    RelationshipRow, RowsSought, ScanCursor, Selection, Sought, TextIndex, TextSearch, ViewStamp,
};
pub use reads::Reads;
pub use rule::{
    FULLTEXT_KEYS_MAX, Fulltext, IndexSort, PropertyTypes, RuleDefinition, RuleKind, Target,
};
pub use statements::{STATED_BYTES_MAX, StatedLeaf};
pub use statistics::{Estimates, IndexEstimate};
pub use timeline::Period;
pub use touched::TouchedCursor;
pub use transaction::{GoOn, Isolation, Mark, PipelinedCommit, Sequence, Transaction};
pub use value::curve::PointBox;
pub use vector::VectorSettings;
pub use verify::Verified;
