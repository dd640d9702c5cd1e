//! Nodes by the values of an index on one property. A batch may be short or empty though the cursor is not done.

use std::iter;
use std::ops::Bound;
use std::sync::Arc;

use super::composite::RowsSought;
use super::row_batch::RowScan;
use crate::error::GraphError;
use crate::ids::{IndexId, KeyId, LabelId, NodeId, Version};
use crate::page_cache::pages::index::IndexPage;
use crate::page_cache::pages::sorted::Between;
use crate::read::scan::ScanCursor;
use crate::read::valid_time::Caught;
use crate::read::{RawRead, Result};
use crate::schema::index::RuleDefinition;
use crate::store::blocks::Space;
use crate::store::rows::{Key, prefix_end, read_trailing_node};
use crate::value::Value;
use crate::value::key::{key_of, string_prefix_range, type_range};

/// The keys of the values between bounds, of the type of a bound if there is one; none if no value
/// can lie there.
pub(super) fn value_range(
    lower: Bound<&Value>,
    upper: Bound<&Value>,
) -> Option<(Vec<u8>, Option<Vec<u8>>)> {
    let of_type = |bound: Bound<&Value>| match bound {
        Bound::Included(value) | Bound::Excluded(value) => Some(type_range(value)),
        Bound::Unbounded => None,
    };
    let lower = match lower {
        Bound::Included(value) => key_of(value),
        Bound::Excluded(value) => prefix_end(&key_of(value)).to_vec(),
        Bound::Unbounded => of_type(upper).map(|range| range.0).unwrap_or_default(),
    };
    let upper = match upper {
        Bound::Included(value) => Some(prefix_end(&key_of(value)).to_vec()),
        Bound::Excluded(value) => Some(key_of(value)),
        // The type of a lower bound is its first byte.
        Bound::Unbounded => lower.first().map(|rank| vec![rank.saturating_add(1)]),
    };
    match &upper {
        Some(upper) if *upper <= lower => None,
        _ => Some((lower, upper)),
    }
}

impl RawRead {
    /// Appends at most `limit` nodes that have a value equivalent to `value` in an index.
    pub fn seek_equal(
        &self,
        index: IndexId,
        value: &Value,
        cursor: &mut ScanCursor,
        limit: usize,
        out: &mut Vec<NodeId>,
    ) -> Result<()> {
        let rule = self.index_for(index, true)?;
        if cursor.done {
            return Ok(());
        }
        if cursor.after.is_none() && self.has_backdated(Space::Nodes) {
            let mut found = Vec::new();
            cursor.done = self.seek_each(index, iter::once(value.clone()), limit, &mut found)? == 1;
            if cursor.done {
                out.extend(found.into_iter().map(|(_, node)| node));
                return Ok(());
            }
        }
        let value = key_of(value);
        let (next, upper) = (cursor.next_key(), prefix_end(&value));
        let scan = RowScan {
            rule: &rule,
            sought: &RowsSought::ALL,
            between: (value.as_slice().max(&next), &upper),
            limit,
        };
        let page = (self.rows > Version(0)).then(|| self.page_cache().index(&rule, self.rows));
        match page.flatten() {
            Some(found) if cursor.after.is_none() || !found.page.has_changed_much(&value) => {
                if found.is_interval {
                    // It may have been built from rows that were being dropped.
                    self.usable_index(index)?;
                }
                self.seek_hashed(&found.page, &value, &scan, cursor, out)
            }
            // It will have a page of hashes, so no sorted one is asked for.
            None => self.if_whole(index, cursor, out, |cursor, out| {
                self.seek_stored(&scan, cursor, NodeId, out)
            }),
            Some(_) => self.if_whole(index, cursor, out, |cursor, out| {
                self.seek_between(&scan, cursor, NodeId, out)
            }),
        }
    }

    fn seek_hashed(
        &self,
        page: &IndexPage,
        value: &[u8],
        scan: &RowScan<'_>,
        cursor: &mut ScanCursor,
        out: &mut Vec<NodeId>,
    ) -> Result<()> {
        let after = cursor
            .after
            .as_deref()
            .map(read_trailing_node)
            .transpose()?;
        let first = NodeId(after.map_or(0, |after| after.0 + 1));
        let row = |node: NodeId| {
            let mut row = Key::from(value);
            row.extend_from_slice_copy(&node.0.to_be_bytes());
            row
        };
        let is_done = self.seek_by_ids(scan, cursor, out, |out| {
            let (full, mut is_cut) = (out.len().saturating_add(scan.limit.max(1)), false);
            page.find_from(value, first, self.rows.0, |node| {
                is_cut = out.len() == full;
                if !is_cut {
                    out.push(node);
                }
                !is_cut
            });
            out.last().filter(|_| is_cut).map(|node| row(*node))
        })?;
        if is_done {
            return Ok(());
        }
        self.seek_by_rows(scan, cursor, NodeId, out, |upper, visit| {
            let mut caught = Caught::default();
            page.find_from(value, first, self.rows.0, |node| {
                let row = row(node);
                row[..] < *upper && caught.ok(visit(&row).map(|flow| flow.is_continue()))
            });
            caught.end()
        })
    }

    /// Appends at most `limit` nodes whose value in an index lies between bounds, in order of
    /// values. If there is a bound, only values of its type count.
    pub fn seek_range(
        &self,
        index: IndexId,
        lower: Bound<&Value>,
        upper: Bound<&Value>,
        cursor: &mut ScanCursor,
        limit: usize,
        out: &mut Vec<NodeId>,
    ) -> Result<()> {
        let Some((lower, upper_key)) = value_range(lower, upper) else {
            cursor.done = true;
            return Ok(());
        };
        let upper = upper_key.unwrap_or_else(|| prefix_end(&[]).to_vec());
        self.seek_nodes(index, (&lower, &upper), cursor, limit, out)
    }

    /// Appends at most `limit` nodes whose value in an index is a string that starts with `prefix`.
    pub fn seek_prefix(
        &self,
        index: IndexId,
        prefix: &str,
        cursor: &mut ScanCursor,
        limit: usize,
        out: &mut Vec<NodeId>,
    ) -> Result<()> {
        let (lower, upper) = string_prefix_range(prefix);
        self.seek_nodes(index, (&lower, &upper), cursor, limit, out)
    }

    /// Whether a constraint vouches that no two nodes of a label have the same value of a property in the view. None does for own
    /// writes, which may be unchecked, or for stated times. To drop it later does not change the answer.
    #[must_use]
    pub fn is_unique(&self, label: LabelId, key: KeyId) -> bool {
        let vouches = |rule: &Arc<RuleDefinition>| {
            rule.one_property() == Some((label, key))
                && rule.kind.is_unique()
                && rule.covers_from <= self.rows
                && rule.exists_at(self.rows)
        };
        self.is_plain(Space::Nodes) && self.replica.catalog.load().all_rules().any(vouches)
    }

    /// A rule whose rows answer for the view.
    pub(super) fn usable_index(&self, id: IndexId) -> Result<Arc<RuleDefinition>> {
        self.index_for(id, false)
    }

    /// The same, where one value may be all that is sought. For that an index also answers about the time before the graph, if it
    /// stood when that was told. For ranges it would change the order of rows, which receipts hold it to.
    pub(super) fn index_for(&self, id: IndexId, is_value: bool) -> Result<Arc<RuleDefinition>> {
        let covers = |first| first <= self.rows || (is_value && self.is_all_said_since(first));
        let catalog = self.replica.catalog.load();
        match catalog.rule(id) {
            Some(rule)
                if rule.kind.has_rows() && rule.dropped.is_none() && covers(rule.covers_from) =>
            {
                Ok(Arc::clone(rule))
            }
            _ => Err(GraphError::IndexNotCovering {
                index: id.0,
                version: self.rows,
            }),
        }
    }

    fn seek_nodes(
        &self,
        index: IndexId,
        (lower, upper): Between<'_>,
        cursor: &mut ScanCursor,
        limit: usize,
        out: &mut Vec<NodeId>,
    ) -> Result<()> {
        if cursor.done {
            return Ok(());
        }
        let (rule, next) = (self.usable_index(index)?, cursor.next_key());
        let scan = RowScan {
            rule: &rule,
            sought: &RowsSought::ALL,
            between: (lower.max(&next), upper),
            limit,
        };
        self.if_whole(index, cursor, out, |cursor, out| {
            self.seek_between(&scan, cursor, NodeId, out)
        })
    }

    /// Keeps what `seek` does only if the index is still there afterwards: dropping it removes it from the catalog before its rows.
    fn if_whole(
        &self,
        index: IndexId,
        cursor: &mut ScanCursor,
        out: &mut Vec<NodeId>,
        seek: impl FnOnce(&mut ScanCursor, &mut Vec<NodeId>) -> Result<()>,
    ) -> Result<()> {
        let (mut moved, before) = (cursor.clone(), out.len());
        seek(&mut moved, out)?;
        self.index_for(index, true)
            .inspect_err(|_| out.truncate(before))?;
        *cursor = moved;
        Ok(())
    }
}
