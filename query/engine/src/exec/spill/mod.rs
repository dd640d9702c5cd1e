//! Rows on disk, for operators that would exceed the query's memory.
//!
//! An operator writes its rows to a [`Store`] as [runs](runs). Four structures are made of these:
//!
//! | Structure | Used by | Method |
//! | --- | --- | --- |
//! | Sorted runs that are [merged](merge) | Sorts | External merge sort |
//! | [`overflow`] | Aggregations and `DISTINCT` | The keys so far stay in memory, and the rows of new keys are partitioned by hash |
//! | [`queue`] | Barriers, and the rows that procedures and writes hold back | One run, in the order of arrival |
//! | [`table`] | Hash joins | Rows sorted by hash, with the first hash of each block in memory |
//!
//! The rows and their order are those that the operator gives with enough memory, so a receipt replays under any limit.

mod codec;
pub(super) mod merge;
pub(super) mod overflow;
pub(crate) mod queue;
pub(super) mod runs;
pub(super) mod table;

use std::sync::Arc;

use retrograph_graph::value::Value;
use retrograph_spill::{SpillFile, SpillSpace};

use super::batch::{All, Batch};
use super::context::Context;
use super::vector::Vector;
use crate::base::error::QueryError;
use crate::rules::Rule;

/// So many runs are written or read at a time.
const FAN_OUT: usize = 16;

/// A block takes this part of the query's memory, within these bounds. The blocks of all open runs then fit in an eighth of it.
const BLOCK_PART: usize = 8 * FAN_OUT * 4;
const BLOCK_BYTES: [usize; 2] = [1 << 10, 128 << 10];

/// Rows with the values by which they are ordered.
#[derive(Default)]
pub(super) struct Part {
    pub(super) rows: Batch,
    pub(super) keys: Vec<Vector>,
}

impl Part {
    pub(super) fn gather(&self, rows: &[u32]) -> Self {
        Self {
            rows: self.rows.gather_all(rows),
            keys: self.keys.iter().map(|key| key.gather(rows)).collect(),
        }
    }

    fn append(&mut self, other: &Self) {
        self.keys.resize_with(other.keys.len(), Vector::default);
        for (own, more) in self.keys.iter_mut().zip(&other.keys) {
            own.append(self.rows.rows, more, other.rows.rows);
        }
        self.rows.append(&other.rows, &All);
    }

    fn bytes(&self) -> usize {
        self.rows.bytes()
            + self
                .keys
                .iter()
                .map(|key| key.bytes(self.rows.rows))
                .sum::<usize>()
    }
}

/// The file of one operator.
pub(super) struct Store {
    operator: &'static str,
    file: SpillFile,
    block_bytes: usize,
    /// Large values that many rows share stay in memory, and the file has their places here.
    shared: Vec<Value>,
}

impl Store {
    /// A file for an operator that holds so many bytes. None if there is no room on disk; the query then goes on in memory for as long as
    /// it can.
    pub(super) fn open(
        operator: &'static str,
        bytes: usize,
        context: &mut Context<'_>,
    ) -> Option<Self> {
        let Some(mut store) = Self::create(
            operator,
            context.spill?,
            bytes,
            context.least_memory_limit(),
        ) else {
            context.spill = None;
            return None;
        };
        context.rules.note(Rule::Spill);
        if context.rules.settings.stress.spills_early {
            store.block_bytes = 1;
        }
        Some(store)
    }

    /// The same in a space, for a query with a limit of memory.
    fn create(
        operator: &'static str,
        space: &Arc<SpillSpace>,
        bytes: usize,
        memory_bytes_max: usize,
    ) -> Option<Self> {
        Some(Self {
            operator,
            file: space.create(bytes as u64).ok()?,
            block_bytes: (memory_bytes_max / BLOCK_PART).clamp(BLOCK_BYTES[0], BLOCK_BYTES[1]),
            shared: Vec::new(),
        })
    }

    /// The error for a file that has failed.
    fn failure(&self, cause: impl std::fmt::Display) -> QueryError {
        QueryError::SpillFailed {
            operator: self.operator,
            cause: cause.to_string(),
        }
    }
}
