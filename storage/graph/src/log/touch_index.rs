//! Finds the commits that touched an element whose old states retention has removed.
//!
//! Only the records of the commits still tell that. The first question reads all of them once, and notes which commits touched
//! each range of ids. Later questions read only the commits of the element's range.

use std::sync::Arc;

use super::commit_scan::{CommitScan, cursor_of};
use super::replica::Replica;
use crate::CommitHeader;
use crate::error::GraphError;
use crate::ids::{ElementId, Version};
use crate::read::place;
use crate::store::blocks::Space;

/// The number of ids in a range.
const RANGE_IDS: u64 = 256;

#[derive(Default)]
pub(crate) struct TouchIndex {
    /// The number of commits that have been read.
    commits_read: u64,
    /// For each range, the commits that touched one of its elements, in their order.
    ranges: foldhash::HashMap<(Space, u64), Vec<Version>>,
}

fn range_of(element: ElementId) -> (Space, u64) {
    let (space, id) = place(element);
    (space, id / RANGE_IDS)
}

impl TouchIndex {
    fn extend(&mut self, replica: &Arc<Replica>, last: Version) -> Result<(), GraphError> {
        let unread = Version(self.commits_read + 1)..last.next();
        if unread.is_empty() {
            return Ok(());
        }
        for commit in CommitScan::new(Arc::clone(replica), unread, false, cursor_of) {
            let (header, mut touched) = commit?;
            while let Some(element) = touched.take()? {
                let versions = self.ranges.entry(range_of(element)).or_default();
                if versions.last() != Some(&header.version) {
                    versions.push(header.version);
                }
            }
            self.commits_read = header.version.0;
        }
        Ok(())
    }
}

pub(crate) fn commits_touching(
    replica: Arc<Replica>,
    element: ElementId,
    last: Version,
) -> Result<impl Iterator<Item = Result<CommitHeader, GraphError>>, GraphError> {
    let mut index = replica.touch_index.lock();
    index.extend(&replica, last)?;
    let versions = index.ranges.get(&range_of(element));
    let versions = versions.cloned().unwrap_or_default();
    drop(index);
    let versions = versions.into_iter().take_while(move |it| *it <= last);
    Ok(versions.filter_map(move |version| {
        let record = replica.commit_record(version).transpose()?;
        record
            .map(|it| it.touched.contains(element).then_some(it.header))
            .transpose()
    }))
}
