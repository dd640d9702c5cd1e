//! The rows of commits one after the other, a few at a time, so that no cursor is held in between.

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;

use super::commit::CommitHeader;
use super::replica::Replica;
use super::touched::TouchedCursor;
use crate::error::GraphError;
use crate::graph::CommitRecord;
use crate::ids::Version;
use crate::store::encoding::DecodeError;
use crate::store::encoding::varint::Reader;
use crate::store::rows::closed::version_in;
use crate::store::rows::entry::{CommitRow, Touched, commit_key};

/// How many commits are read at first, and at most: twice as many each time.
const COMMITS_AT_ONCE: [u64; 2] = [4, 256];

/// Fewer are, once their rows have so many bytes.
const BYTES_AT_ONCE: usize = 64 << 10;

/// What is wanted of the row of a commit.
pub(crate) type ReadRow<T> = fn(CommitRow<'_>) -> Result<T, DecodeError>;

/// Some commits of a graph. They end with the first error.
pub(crate) struct CommitScan<T> {
    replica: Arc<Replica>,
    /// Those that are not read yet.
    versions: Range<u64>,
    is_descending: bool,
    at_once: u64,
    read_row: ReadRow<T>,
    read: VecDeque<Result<T, GraphError>>,
}

impl<T> CommitScan<T> {
    pub(crate) fn new(
        replica: Arc<Replica>,
        versions: Range<Version>,
        is_descending: bool,
        read_row: ReadRow<T>,
    ) -> Self {
        Self {
            replica,
            versions: versions.start.0..versions.end.0,
            is_descending,
            at_once: COMMITS_AT_ONCE[0],
            read_row,
            read: VecDeque::new(),
        }
    }

    fn fill(&mut self) -> Result<(), GraphError> {
        let Range { start, end } = self.versions;
        let count = self.at_once.min(end - start);
        self.at_once = COMMITS_AT_ONCE[1].min(2 * self.at_once);
        let (wanted, left) = match self.is_descending {
            true => ([end - count, end], start..end - count),
            false => ([start, start + count], start + count..end),
        };
        let [lower, upper] = wanted.map(|version| commit_key(Version(version)));
        let mut rows = self
            .replica
            .scan_entries(&lower, &upper, self.is_descending)?;
        let mut bytes = 0;
        while rows.valid() {
            let version = version_in(rows.key(), 1).unwrap_or_default();
            let read = CommitRow::decode(rows.value()).and_then(self.read_row);
            let read =
                read.map_err(|error| GraphError::corrupt(format!("commit {version}"), error));
            self.read.push_back(Ok(read?));
            bytes += rows.value().len();
            if bytes >= BYTES_AT_ONCE {
                self.versions = match self.is_descending {
                    true => start..version.0,
                    false => version.0 + 1..end,
                };
                return Ok(());
            }
            rows.next();
        }
        self.versions = left;
        Ok(rows.status()?)
    }
}

impl<T> Iterator for CommitScan<T> {
    type Item = Result<T, GraphError>;

    fn next(&mut self) -> Option<Self::Item> {
        while self.read.is_empty() && !self.versions.is_empty() {
            if let Err(error) = self.fill() {
                self.read.push_back(Err(error));
                self.versions = 0..0;
            }
        }
        self.read.pop_front()
    }
}

/// A commit with what it touched.
pub(crate) fn record_of(row: CommitRow<'_>) -> Result<CommitRecord, DecodeError> {
    let touched = Touched::decode(&mut Reader::new(row.touched))?;
    Ok(CommitRecord {
        header: CommitHeader::decode(row.header)?,
        index: row.index,
        leaf: row.leaf,
        changes_schema: !touched.schema.is_empty(),
        touched: touched.elements,
    })
}

/// The same with the elements one by one.
pub(crate) fn cursor_of(row: CommitRow<'_>) -> Result<(CommitHeader, TouchedCursor), DecodeError> {
    let header = CommitHeader::decode(row.header)?;
    let touched = TouchedCursor::new(header.version, row.touched)?;
    Ok((header, touched))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{CommitInfo, Graph, Isolation, Sequence};

    #[test]
    fn each_commit_comes_once_in_either_order_whatever_its_size() {
        let graph = Graph::in_memory().unwrap();
        for version in 1..=40 {
            let transaction = graph.begin(Isolation::Snapshot);
            for _ in 0..if [7, 8].contains(&version) {
                BYTES_AT_ONCE * 2 / 3
            } else {
                1
            } {
                transaction.create_node(Sequence(0), &[], vec![]).unwrap();
            }
            transaction.commit(CommitInfo::default()).unwrap();
        }
        for (start, end) in [(0, 41), (1, 1), (9, 3), (6, 10), (7, 9), (8, 39)] {
            for is_descending in [false, true] {
                let commits = CommitScan::new(
                    graph.replica(),
                    Version(start)..Version(end),
                    is_descending,
                    |row| CommitHeader::decode(row.header),
                );
                let mut found = Vec::from_iter(commits.map(|header| header.unwrap().version.0));
                if is_descending {
                    found.reverse();
                }
                assert_eq!(found, Vec::from_iter(start.max(1)..end));
            }
        }
    }
}
