//! What the leaves of the ledger are hashes of, by their numbers: headers of commits, statements, and other entries.
//!
//! Commits are found by their versions, which have the order of their leaves. The others have rows that say what they
//! are; programs before these rows were written left none.

use std::ops::Range;

use retrograph_ledger::leaf_hash;

use super::receipts::read_row;
use crate::error::GraphError;
use crate::graph::Graph;
use crate::ids::Version;
use crate::log::entry::Entry;
use crate::log::replica::Replica;
use crate::store::rows::entry::{LeafRow, leaf_key, read_leaf_key, statement_key};

type Result<T> = std::result::Result<T, GraphError>;

impl Graph {
    /// The data of some leaves of the ledger; `None` if one of them is not kept. Leaf 0 of a fork or a restored graph is
    /// given as empty, because it holds the salt key of another graph. So is that of a graph which has had a value redacted.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn leaves(&self, leaves: Range<u64>) -> Result<Option<Vec<Vec<u8>>>> {
        let replica = self.replica();
        let mut found: Vec<Option<Vec<u8>>> = leaves.clone().map(|_| None).collect();
        let mut put = |leaf: u64, data: &[u8]| {
            if leaves.contains(&leaf) {
                found[(leaf - leaves.start) as usize] = Some(data.to_vec());
            }
        };
        if let Some(genesis) = replica.genesis()? {
            put(0, &genesis);
        }
        let versions = replica.first_commit_from(leaves.start)?.0..=replica.latest().0;
        for version in versions.map(Version) {
            match replica.commit_leaf(version)? {
                Some((leaf, header)) if leaf < leaves.end => put(leaf, &header),
                _ => break,
            }
        }
        let first = replica.leaf_row_at(leaves.start)?;
        replica.leaf_rows(first..leaves.end, &mut |leaf, row| {
            match row {
                LeafRow::Entry(entry) => put(leaf, entry),
                LeafRow::Statements(ids) => {
                    for (leaf, id) in (leaf..).zip(ids).filter(|(at, _)| leaves.contains(at)) {
                        if let Some(row) = replica.entry(&statement_key(id))? {
                            put(leaf, read_row(*id, &row)?.1.public);
                        }
                    }
                }
            }
            Ok(())
        })?;
        if let (true, Some(identity)) = (leaves.contains(&0), replica.identity()) {
            let first = found[0].as_deref().map(|entry| Entry::decode(0, entry));
            let is_own =
                matches!(first, Some(Ok((_, Entry::Genesis(of)))) if of.graph == identity.graph);
            if (!is_own && identity.incarnation > 1) || replica.redactions.keyless_from().is_some()
            {
                found[0] = Some(Vec::new());
            }
        }
        Ok(found.into_iter().collect())
    }
}

impl Replica {
    /// The first entry, which follows from the identity unless the graph is a copy of another.
    fn genesis(&self) -> Result<Option<Vec<u8>>> {
        let Some(identity) = self.identity() else {
            return Ok(None);
        };
        let entry = Entry::Genesis((*identity).clone()).encode(None);
        Ok((self.leaf_hash(0)? == Some(leaf_hash(&entry))).then_some(entry))
    }

    /// The first version whose leaf is this one or a later one.
    fn first_commit_from(&self, leaf: u64) -> Result<Version> {
        let (mut low, mut high) = (1, self.latest().0 + 1);
        while low < high {
            let middle = u64::midpoint(low, high);
            match self.commit_leaf(Version(middle))? {
                Some((found, _)) if found >= leaf => high = middle,
                _ => low = middle + 1,
            }
        }
        Ok(Version(low))
    }

    /// The last leaf up to this one that has a row; a row of statements is about those behind it, too.
    fn leaf_row_at(&self, leaf: u64) -> Result<u64> {
        let end = leaf_key(leaf.saturating_add(1));
        let rows = self.scan_entries(&leaf_key(0), &end, true)?;
        if rows.valid() {
            return Ok(read_leaf_key(rows.key())?);
        }
        rows.status()?;
        Ok(leaf)
    }

    /// Hands over the rows of some leaves, in their order.
    pub(crate) fn leaf_rows(
        &self,
        leaves: Range<u64>,
        each: &mut dyn FnMut(u64, LeafRow<'_>) -> Result<()>,
    ) -> Result<()> {
        let (first, end) = (leaf_key(leaves.start), leaf_key(leaves.end));
        let mut rows = self.scan_entries(&first, &end, false)?;
        while rows.valid() {
            each(read_leaf_key(rows.key())?, LeafRow::decode(rows.value())?)?;
            rows.next();
        }
        Ok(rows.status()?)
    }
}
