//! Nodes by the values of an index on one property.

use std::ops::Bound;
use std::sync::Arc;

use super::rules::{RowScan, RowsSought};
use super::scans::ScanCursor;
use super::valid::Caught;
use super::{GraphRead, Result};
use crate::blocks::Space;
use crate::error::GraphError;
use crate::footprint::fact;
use crate::ids::{IndexId, NodeId};
use crate::image::sorted::Between;
use crate::key_list::KeyList;
use crate::rows::{Key, prefix_end, read_trailing_node};
use crate::rule::RuleDefinition;
use crate::value::Value;
use crate::value::key::{encode_key, key_of, string_prefix_range, type_range};

/// So many values are looked up in one short loop, in which the processor waits for the memory of several at once.
const SOUGHT_TOGETHER: usize = 64;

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

impl GraphRead {
    /// Appends at most `limit` nodes that have a value equivalent to `value` in an index.
    pub fn seek_equal(
        &self,
        index: IndexId,
        value: &Value,
        cursor: &mut ScanCursor,
        limit: usize,
        out: &mut Vec<NodeId>,
    ) -> Result<()> {
        let lower = key_of(value);
        let definition = self.index_for(index, true)?;
        let page = match self.is_plain(Space::Nodes) {
            true if !cursor.done => self.replica.images.index(&definition, self.rows),
            _ => None,
        };
        let Some(found) = page else {
            return self.seek_value(&definition, &lower, cursor, limit, out);
        };
        if found.is_interval {
            // It may have been built from rows that were being dropped.
            self.usable_index(index)?;
        }
        let set = definition.set();
        let after = cursor
            .after
            .as_ref()
            .map(|after| read_trailing_node(after))
            .transpose()?;
        let noted = cursor
            .after
            .as_ref()
            .map_or_else(|| Key::from_slice(&lower), |_| cursor.next_key());
        let first = out.len();
        let mut is_cut = false;
        found.page.find(&lower, self.rows.0, |node| {
            if after.is_some_and(|after| node <= after) {
                return true;
            }
            is_cut = out.len() - first == limit.max(1);
            if !is_cut {
                out.push(node);
            }
            !is_cut
        });
        let last = out.last().filter(|_| is_cut).map(|node| {
            let mut rest = Key::from_slice(&lower);
            rest.extend_from_slice(&node.0.to_be_bytes());
            rest
        });
        cursor.advance(last.as_deref(), !is_cut);
        self.note_scan(&set, &noted, Some(&prefix_end(&lower)), cursor);
        Ok(())
    }

    /// Appends the nodes of several values, each with the number of its value, as long as `out` then has `limit` entries at most.
    /// Returns how many values were done, which may be none: the others are for [`seek_equal`](Self::seek_equal).
    pub fn seek_each(
        &self,
        index: IndexId,
        values: impl Iterator<Item = Value>,
        limit: usize,
        out: &mut Vec<(u32, NodeId)>,
    ) -> Result<usize> {
        let definition = self.usable_index(index)?;
        let page = || self.replica.images.index(&definition, self.rows);
        let Some(found) = self.is_plain(Space::Nodes).then(page).flatten() else {
            return Ok(0);
        };
        // It may have been built from rows that were being dropped.
        self.usable_index(index)?;
        let (mut keys, mut key) = (KeyList::default(), Vec::new());
        for value in values.take(SOUGHT_TOGETHER) {
            key.clear();
            encode_key(&value, &mut key);
            keys.push(&key);
        }
        found.page.fetch(&keys);
        let mut done = 0;
        while done < keys.len() {
            let before = out.len();
            found.page.find(keys.get(done), self.rows.0, |node| {
                out.push((done as u32, node));
                out.len() <= limit
            });
            if out.len() > limit {
                out.truncate(before);
                break;
            }
            done += 1;
        }
        if self.notes_reads() {
            let set = definition.set();
            for key in (0..done).map(|at| keys.get(at)) {
                self.note_range(|| fact::starting_with(fact::index_of(&set.prefix, key)));
            }
        }
        Ok(done)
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

    /// A rule whose rows answer for the view.
    pub(super) fn usable_index(&self, id: IndexId) -> Result<Arc<RuleDefinition>> {
        self.index_for(id, false)
    }

    /// The same, where one value may be all that is sought. For that an index also answers about the time before the graph, if it
    /// stood when that was told. For ranges it would change the order of rows, which receipts hold it to.
    fn index_for(&self, id: IndexId, is_value: bool) -> Result<Arc<RuleDefinition>> {
        let covers = |first| first <= self.rows || (is_value && self.is_all_said_since(first));
        let catalog = self.replica.catalog.load();
        match catalog.rule(id) {
            Some(rule) if rule.dropped.is_none() && covers(rule.covers_from) => {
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
        let (rule, next, before) = (self.usable_index(index)?, cursor.next_key(), out.len());
        let scan = RowScan {
            rule: &rule,
            sought: &RowsSought::ALL,
            between: (lower.max(&next), upper),
            limit,
        };
        let mut moved = cursor.clone();
        self.seek_between(&scan, &mut moved, NodeId, out)?;
        // Dropping an index removes it from the catalog before its rows: if it is still there, what was read was whole.
        self.usable_index(index)
            .inspect_err(|_| out.truncate(before))?;
        *cursor = moved;
        Ok(())
    }

    /// As [`seek_equal`](Self::seek_equal), where a page is missing or does not tell all.
    fn seek_value(
        &self,
        rule: &RuleDefinition,
        value: &[u8],
        cursor: &mut ScanCursor,
        limit: usize,
        out: &mut Vec<NodeId>,
    ) -> Result<()> {
        if cursor.done {
            return Ok(());
        }
        let (next, upper) = (cursor.next_key(), prefix_end(value));
        let lower = value.max(&next);
        let scan = RowScan {
            rule,
            sought: &RowsSought::ALL,
            between: (lower, &upper),
            limit,
        };
        let rows = self.seen_rows(&scan, cursor, |visit| {
            if !self.has_all_values(Space::Nodes) {
                self.scan_rule(rule, scan.between, |row| {
                    Ok(visit(row)?.map_continue(|()| None))
                })?;
            } else if let Some(found) = self.images().index(rule, self.rows) {
                let mut caught = Caught::default();
                found.page.find(value, self.rows.0, |id| {
                    let mut row = Key::from_slice(value);
                    row.extend_from_slice(&id.0.to_be_bytes());
                    row[..] < *lower || caught.ok(visit(&row).map(|flow| flow.is_continue()))
                });
                caught.end()?;
            } else {
                self.stored()
                    .scan_set(&rule.set(), lower, Some(&upper), visit)?;
            }
            // As above.
            self.index_for(rule.id, true).map(drop)
        })?;
        for row in &rows {
            out.push(read_trailing_node(row)?);
        }
        Ok(())
    }
}
