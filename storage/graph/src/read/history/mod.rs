//! What led to a view: the commits up to its version, and the versions at which one element changed.
//!
//! Own writes of a transaction belong to no version, so they are no part of it.

mod intervals;
mod other_views;
pub(crate) mod range_scan;
pub(crate) mod read_set;
pub(crate) mod time_range;
pub(crate) mod watch;

use std::ops::RangeInclusive;
use std::sync::Arc;

use super::{RawRead, Result};
use crate::error::GraphError;
use crate::graph::CommitRecord;
use crate::ids::{ElementId, SystemTime, Version};
use crate::log::commit::CommitHeader;
use crate::log::commit_scan::{CommitScan, ReadRow, cursor_of, record_of};
use crate::log::touched::TouchedCursor;
use crate::store::encoding::varint::Reader;
use crate::store::rows::entry::Touched;

impl RawRead {
    pub(crate) fn check_reached(&self, version: Version) -> Result<()> {
        if version > self.version {
            return Err(GraphError::FutureVersion {
                version,
                latest: self.version,
            });
        }
        Ok(())
    }

    /// What is recorded about a commit; `None` for version 0.
    ///
    /// # Errors
    /// The version lies behind the view.
    pub fn commit(&self, version: Version) -> Result<Option<CommitHeader>> {
        self.check_reached(version)?;
        self.replica.commit_header(version)
    }

    /// The commit that had an idempotency token, if there was one among the latest.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn committed_with(&self, token: &[u8; 16]) -> Result<Option<Version>> {
        let committed = self.replica.applied_outcome(Some(token))?;
        let version = committed.map(|committed| committed.version);
        Ok(version.filter(|version| *version <= self.version))
    }

    /// A commit with what it touched; `None` for version 0.
    ///
    /// # Errors
    /// The version lies behind the view.
    pub fn commit_record(&self, version: Version) -> Result<Option<CommitRecord>> {
        self.check_reached(version)?;
        self.replica.commit_record(version)
    }

    /// The same with the elements one by one.
    pub fn commit_cursor(&self, version: Version) -> Result<Option<(CommitHeader, TouchedCursor)>> {
        self.check_reached(version)?;
        self.replica.with_commit(version, cursor_of)
    }

    /// The commits from a version up to the view, in their order.
    #[must_use]
    pub fn commits(&self, from: Version) -> CommitScan<CommitRecord> {
        self.commits_within(from..=self.version, false, record_of)
    }

    /// Some commits, as far as the view reaches; the last first if `is_descending`. Each comes with the numbers of the nodes and of the
    /// relationships that it touched if `is_counted`, else with zeros.
    #[must_use]
    pub fn commit_headers(
        &self,
        versions: RangeInclusive<Version>,
        is_descending: bool,
        is_counted: bool,
    ) -> CommitScan<(CommitHeader, [usize; 2])> {
        self.commits_within(
            versions,
            is_descending,
            match is_counted {
                true => |row| {
                    let touched = Touched::decode(&mut Reader::new(row.touched))?;
                    Ok((CommitHeader::decode(row.header)?, touched.elements.counts()))
                },
                false => |row| Ok((CommitHeader::decode(row.header)?, [0; 2])),
            },
        )
    }

    /// Some commits in their order, as far as the view reaches, with their elements one by one.
    #[must_use]
    pub fn commit_cursors(
        &self,
        versions: RangeInclusive<Version>,
    ) -> CommitScan<(CommitHeader, TouchedCursor)> {
        self.commits_within(versions, false, cursor_of)
    }

    fn commits_within<T>(
        &self,
        versions: RangeInclusive<Version>,
        is_descending: bool,
        read_row: ReadRow<T>,
    ) -> CommitScan<T> {
        let versions = *versions.start()..self.version.min(*versions.end()).next();
        CommitScan::new(Arc::clone(&self.replica), versions, is_descending, read_row)
    }

    /// The oldest version of the graph that can be read.
    #[must_use]
    pub fn horizon(&self) -> Version {
        self.replica.horizon()
    }

    /// The last version at or before an instant, up to the view.
    ///
    /// # Errors
    /// The instant lies before the graph.
    pub fn version_at(&self, time: SystemTime) -> Result<Version> {
        if time >= self.time()? {
            return Ok(self.version);
        }
        self.graph.resolve(time)
    }

    /// The same, but version 0 for an instant before the graph, as stated times often are.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn version_or_zero(&self, time: SystemTime) -> Result<Version> {
        match time >= self.time()? {
            true => Ok(self.version),
            false => self.replica.version_or_zero(time),
        }
    }

    /// The last version up to `last`, and up to the view, at which an element was created, changed or deleted. What
    /// happened up to the horizon is not told.
    pub fn last_change(&self, element: ElementId, last: Version) -> Result<Option<Version>> {
        let last = last.min(self.version);
        if last <= self.horizon() {
            return Ok(None);
        }
        let change = match self
            .replica
            .record(element, last, |record| Ok(record.from()))?
        {
            None => {
                let versions = self.horizon().max(Version(1))..=last;
                match self.page_cache().lives(element, &versions, |_| Ok(()))? {
                    Some(lives) => lives.last().and_then(|life| life.to),
                    None => self.replica.stored(last).last_end(element)?,
                }
            }
            from => from,
        };
        Ok(change.filter(|version| *version > self.horizon()))
    }

    /// The first version after `after`, and up to the view, at which an element was created, changed or deleted. What
    /// happened up to the horizon is not told.
    pub fn next_change(&self, element: ElementId, after: Version) -> Result<Option<Version>> {
        let after = after.max(self.horizon());
        let next = self.replica.stored(after).next_change(element)?;
        Ok(next.filter(|version| *version <= self.version))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::graph::Graph;
    use crate::ids::NodeId;
    use crate::log::commit::CommitInfo;
    use crate::transaction::{Isolation, Sequence};
    use crate::value::Value;

    /// The versions at which an element changed, as a view tells them forwards; backwards they are the same.
    fn changes(read: &crate::GraphRead, element: ElementId) -> Vec<u64> {
        let (mut forwards, mut backwards) = (Vec::new(), Vec::new());
        let mut after = Version(0);
        while let Some(version) = read.next_change(element, after).expect("the store") {
            forwards.push(version.0);
            after = version;
        }
        let mut last = read.version();
        while let Some(version) = read.last_change(element, last).expect("the store") {
            backwards.insert(0, version.0);
            last = Version(version.0 - 1);
        }
        assert_eq!(forwards, backwards);
        forwards
    }

    #[test]
    fn the_changes_of_an_element_end_with_the_view() {
        let graph = Graph::in_memory().expect("in memory");
        let commit = |change: &dyn Fn(&crate::Transaction)| {
            let transaction = graph.begin(Isolation::Serializable);
            change(&transaction);
            transaction
                .commit(CommitInfo::default())
                .expect("a commit")
                .version
        };
        let at = Sequence(0);
        let node = std::cell::Cell::new(NodeId(0));
        let other = |transaction: &crate::Transaction| {
            transaction.create_node(at, &[], vec![]).expect("a node");
        };
        let set = |n| {
            let id = node.get();
            move |transaction: &crate::Transaction| {
                let key = transaction.key_id("n").expect("a key");
                transaction
                    .set_property(at, id.into(), key, Value::Int(n))
                    .expect("a node");
            }
        };
        commit(&other);
        let created = commit(&|transaction| {
            node.set(transaction.create_node(at, &[], vec![]).expect("a node"));
        });
        let id = node.get();
        commit(&other);
        let (first, second) = (commit(&set(1)), commit(&set(2)));
        commit(&other);
        let deleted = commit(&|transaction| transaction.delete_node(at, id).expect("a node"));
        let last = commit(&other);
        assert_eq!([created.0, first.0, second.0, deleted.0], [2, 4, 5, 7]);
        for (version, expected) in [
            (1, &[][..]),
            (2, &[2]),
            (3, &[2]),
            (4, &[2, 4]),
            (6, &[2, 4, 5]),
            (last.0, &[2, 4, 5, 7]),
        ] {
            let read = graph.read_at(Version(version)).expect("a version");
            assert_eq!(changes(&read, id.into()), expected, "{version}");
        }
    }

    #[test]
    fn a_view_tells_of_no_commit_behind_it() {
        let graph = Graph::in_memory().expect("in memory");
        for _ in 0..4 {
            let transaction = graph.begin(Isolation::Serializable);
            let node = transaction.create_node(Sequence(0), &[], vec![]);
            node.expect("a node");
            let committed = transaction.commit(CommitInfo::default());
            committed.expect("a commit");
        }
        let read = graph.read_at(Version(3)).expect("a version");
        let versions = read.commits(Version(2));
        let versions = versions.map(|record| record.expect("the store").header.version.0);
        assert_eq!(versions.collect::<Vec<_>>(), [2, 3]);
        assert!(read.commit(Version(3)).expect("the store").is_some());
        for refused in [
            read.commit(Version(4)).map(drop),
            read.commit_record(Version(4)).map(drop),
        ] {
            assert!(
                matches!(refused, Err(GraphError::FutureVersion { .. })),
                "{refused:?}"
            );
        }
        let time = |version| graph.version_time(Version(version)).expect("the store");
        assert_eq!(read.version_at(time(2)).ok(), Some(Version(2)));
        assert_eq!(read.version_at(time(4)).ok(), Some(Version(3)));
        assert!(read.version_at(SystemTime(0)).is_err());
    }
}
