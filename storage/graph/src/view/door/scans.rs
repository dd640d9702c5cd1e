//! Filtered scans, index seeks and expansions.
//!
//! A scan or seek fills the caller's buffer in batches, and keeps its position as plain data in a [`ScanCursor`]. A batch
//! may be short or empty although the cursor is not done.

use std::iter::repeat_n;
use std::ops::Bound;

use smallvec::SmallVec;

use super::mask::{Kept, Mask};
use super::{GraphRead, Keys};
use crate::error::GraphError;
use crate::ids::{Direction, ElementId, IndexId, LabelId, NodeId, RelationshipId, TypeId};
use crate::read::expand::expansion::Expansion;
use crate::read::{Among, OrderedSeek, RelationshipRow, RowsSought, ScanCursor, keep_taken};
use crate::schema::index::{RuleDefinition, Target};
use crate::value::Value;
use crate::view::Result;

/// A batch is returned after so many hidden elements even if it is not full, so that the query can be cancelled.
const HIDDEN_PER_BATCH_MAX: usize = 1 << 18;

impl GraphRead {
    /// Runs a raw scan. For a restricted caller it drops hidden elements and reads on until the batch is full, so that
    /// the length of a batch does not depend on them.
    #[inline]
    fn filtered<T: Copy>(
        &self,
        (cursor, limit, out): (&mut ScanCursor, usize, &mut Vec<T>),
        scan: impl Fn(&mut ScanCursor, usize, &mut Vec<T>) -> Result<()>,
        keep: impl Fn(&Mask, &[T], &mut [bool]) -> Result<()>,
    ) -> Result<()> {
        let Some(mask) = &self.mask else {
            return scan(cursor, limit, out);
        };
        let (first, mut hidden) = (out.len(), 0);
        let end = first.saturating_add(limit.max(1));
        loop {
            let before = out.len();
            let scanned = scan(cursor, end - before, out);
            let mut kept: Kept = repeat_n(true, out.len() - before).collect();
            if let Err(error) = scanned.and_then(|()| keep(mask, &out[before..], &mut kept)) {
                out.truncate(first);
                return Err(error);
            }
            keep_taken(out, &kept);
            hidden += (before + kept.len() - out.len()).max(1);
            if cursor.is_done() || out.len() >= end || hidden >= HIDDEN_PER_BATCH_MAX {
                return Ok(());
            }
        }
    }

    /// Appends at most `limit` nodes in ascending order.
    pub fn scan_nodes(
        &self,
        cursor: &mut ScanCursor,
        limit: usize,
        out: &mut Vec<NodeId>,
    ) -> Result<()> {
        self.filtered(
            (cursor, limit, out),
            |cursor, limit, out| self.raw.scan_nodes(cursor, limit, out),
            |mask, ids, kept| mask.keep_nodes(&self.raw, Among::Nodes(None), ids, kept),
        )
    }

    /// Appends at most `limit` nodes of a label in ascending order.
    pub fn scan_label(
        &self,
        label: LabelId,
        cursor: &mut ScanCursor,
        limit: usize,
        out: &mut Vec<NodeId>,
    ) -> Result<()> {
        self.filtered(
            (cursor, limit, out),
            |cursor, limit, out| self.raw.scan_label(label, cursor, limit, out),
            |mask, ids, kept| mask.keep_nodes(&self.raw, Among::Nodes(Some(label)), ids, kept),
        )
    }

    /// Appends at most `limit` relationships of some types, or of all if none is given, in ascending order.
    pub fn scan_relationships(
        &self,
        types: &[TypeId],
        cursor: &mut ScanCursor,
        limit: usize,
        out: &mut Vec<RelationshipRow>,
    ) -> Result<()> {
        let keep = |mask: &Mask, rows: &[RelationshipRow], kept: &mut [bool]| {
            let ids = Vec::from_iter(rows.iter().map(|row| row.0));
            mask.keep_but_for_ends(&self.raw, Among::Relationships(types), &ids, kept)?;
            let starts = Vec::from_iter(rows.iter().map(|row| row.2));
            let ends = Vec::from_iter(rows.iter().map(|row| row.3));
            mask.keep_nodes(&self.raw, Among::Nodes(None), &starts, kept)?;
            mask.keep_nodes(&self.raw, Among::Nodes(None), &ends, kept)
        };
        self.filtered(
            (cursor, limit, out),
            |cursor, limit, out| self.raw.scan_relationships(types, cursor, limit, out),
            keep,
        )
    }

    /// Takes `kept` back for the nodes that an index found and that are hidden, or on which an indexed property is.
    fn keep_indexed_nodes(
        &self,
        mask: &Mask,
        index: IndexId,
        ids: &[NodeId],
        kept: &mut [bool],
    ) -> Result<()> {
        self.raw.with_rule(index, |rule: &RuleDefinition| {
            let among = match rule.targets[..] {
                [Target::Label(label)] => Among::Nodes(Some(label)),
                _ => Among::Nodes(None),
            };
            mask.keep_nodes(&self.raw, among, ids, kept)?;
            let mut keys = rule.keys.iter();
            keys.try_for_each(|key| mask.keep_readable(&self.raw, (*key, among), ids, kept))
        })
    }

    /// The same for the elements of any index.
    fn keep_indexed(
        &self,
        mask: &Mask,
        index: IndexId,
        found: &[ElementId],
        kept: &mut [bool],
    ) -> Result<()> {
        self.raw.with_rule(index, |rule: &RuleDefinition| {
            for (element, is_kept) in found.iter().zip(kept) {
                *is_kept = mask.shows(&self.raw, *element, &rule.keys)?;
            }
            Ok(())
        })
    }

    /// Appends at most `limit` nodes that have a value equivalent to `value` in an index.
    pub fn seek_equal(
        &self,
        index: IndexId,
        value: &Value,
        cursor: &mut ScanCursor,
        limit: usize,
        out: &mut Vec<NodeId>,
    ) -> Result<()> {
        self.filtered(
            (cursor, limit, out),
            |cursor, limit, out| self.raw.seek_equal(index, value, cursor, limit, out),
            |mask, ids, kept| self.keep_indexed_nodes(mask, index, ids, kept),
        )
    }

    /// Appends at most `limit` nodes whose value in an index lies between bounds, in the order of the values. If there is
    /// a bound, only values of its type count.
    pub fn seek_range(
        &self,
        index: IndexId,
        lower: Bound<&Value>,
        upper: Bound<&Value>,
        cursor: &mut ScanCursor,
        limit: usize,
        out: &mut Vec<NodeId>,
    ) -> Result<()> {
        self.filtered(
            (cursor, limit, out),
            |cursor, limit, out| self.raw.seek_range(index, lower, upper, cursor, limit, out),
            |mask, ids, kept| self.keep_indexed_nodes(mask, index, ids, kept),
        )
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
        self.filtered(
            (cursor, limit, out),
            |cursor, limit, out| self.raw.seek_prefix(index, prefix, cursor, limit, out),
            |mask, ids, kept| self.keep_indexed_nodes(mask, index, ids, kept),
        )
    }

    /// Appends the nodes of several values, each with the number of its value, as long as `out` then has at most `limit`
    /// entries. Returns how many values were done, which may be none: [`Self::seek_equal`] is for the others.
    pub fn seek_each(
        &self,
        index: IndexId,
        values: impl Iterator<Item = Value>,
        limit: usize,
        out: &mut Vec<(u32, NodeId)>,
    ) -> Result<usize> {
        let Some(mask) = &self.mask else {
            return self.raw.seek_each(index, values, limit, out);
        };
        let mut found = Vec::new();
        let done =
            self.raw
                .seek_each(index, values, limit.saturating_sub(out.len()), &mut found)?;
        let ids = SmallVec::<NodeId, 16>::from_iter(found.iter().map(|(_, node)| *node));
        let mut kept: Kept = repeat_n(true, ids.len()).collect();
        self.keep_indexed_nodes(mask, index, &ids, &mut kept)?;
        keep_taken(&mut found, &kept);
        out.append(&mut found);
        Ok(done)
    }

    /// Appends at most `limit` elements that have the rows sought in any index or constraint, in the order of the rows.
    ///
    /// # Errors
    /// The index does not reach back to the version of the view.
    pub fn seek_rows(
        &self,
        rule: IndexId,
        sought: &RowsSought<'_>,
        cursor: &mut ScanCursor,
        limit: usize,
        out: &mut Vec<ElementId>,
    ) -> Result<()> {
        if let Some(rule) = self.personal_rule(rule) {
            return self.seek_personal(&rule, sought, (cursor, limit, out));
        }
        self.filtered(
            (cursor, limit, out),
            |cursor, limit, out| self.raw.seek_rows(rule, sought, cursor, limit, out),
            |mask, found, kept| self.keep_indexed(mask, rule, found, kept),
        )
    }

    /// Begins a seek in the order of a property. `None` unless the index answers for the view and the rows sought differ
    /// in that property alone.
    #[must_use]
    pub fn seek_ordered(
        &self,
        rule: IndexId,
        sought: &RowsSought<'_>,
        key: crate::ids::KeyId,
        is_descending: bool,
    ) -> Option<OrderedSeek> {
        self.raw.seek_ordered(rule, sought, key, is_descending)
    }

    /// Calls `visit` with neighbour, relationship and type for each relationship of a node, in the order of type,
    /// neighbour and relationship. Without a direction both count, and a loop counts once. Without types all count.
    #[inline]
    pub fn expand(
        &self,
        node: NodeId,
        direction: Option<Direction>,
        types: &[TypeId],
        visit: impl FnMut(NodeId, RelationshipId, TypeId),
    ) -> Result<()> {
        match self.unfiltered(Among::Relationships(types), Keys::NONE) {
            Some(raw) => raw.expand(node, direction, types, visit),
            None => self.expand_visible((node, None), direction, types, visit),
        }
    }

    /// As [`Self::expand`], for the relationships with one other node.
    #[inline]
    pub fn expand_into(
        &self,
        node: NodeId,
        direction: Option<Direction>,
        types: &[TypeId],
        other: NodeId,
        visit: impl FnMut(NodeId, RelationshipId, TypeId),
    ) -> Result<()> {
        match self.unfiltered(Among::Relationships(types), Keys::NONE) {
            Some(raw) => raw.expand_into(node, direction, types, other, visit),
            None => self.expand_visible((node, Some(other)), direction, types, visit),
        }
    }

    fn expand_visible(
        &self,
        ends: (NodeId, Option<NodeId>),
        direction: Option<Direction>,
        types: &[TypeId],
        mut visit: impl FnMut(NodeId, RelationshipId, TypeId),
    ) -> Result<()> {
        for (neighbour, id, type_id) in self.visible_at(ends, direction, types)? {
            visit(neighbour, id, type_id);
        }
        Ok(())
    }

    fn visible_at(
        &self,
        (node, other): (NodeId, Option<NodeId>),
        direction: Option<Direction>,
        types: &[TypeId],
    ) -> Result<Vec<(NodeId, RelationshipId, TypeId)>> {
        let mut found = Vec::new();
        let (Some(mask), true) = (&self.mask, self.shows(node.into(), &[])?) else {
            return Ok(found);
        };
        let add = |neighbour, id, type_id| found.push((neighbour, id, type_id));
        match other {
            Some(other) => self.raw.expand_into(node, direction, types, other, add)?,
            None => self.raw.expand(node, direction, types, add)?,
        }
        let mut kept: Kept = repeat_n(true, found.len()).collect();
        let neighbours = SmallVec::<NodeId, 32>::from_iter(found.iter().map(|it| it.0));
        mask.keep_nodes(&self.raw, Among::Nodes(None), &neighbours, &mut kept)?;
        let ids = SmallVec::<RelationshipId, 32>::from_iter(found.iter().map(|it| it.1));
        mask.keep_but_for_ends(&self.raw, Among::Relationships(types), &ids, &mut kept)?;
        keep_taken(&mut found, &kept);
        Ok(found)
    }

    /// Appends the relationships of some nodes, node after node, each node's in the order of [`Self::expand`]. It stops
    /// at the latest after the node with which `out` has `limit` entries. Returns how many nodes were done; at least one is.
    pub fn expand_batch(
        &self,
        nodes: &[NodeId],
        direction: Option<Direction>,
        types: &[TypeId],
        with_relationships: bool,
        limit: usize,
        out: &mut Expansion,
    ) -> Result<usize> {
        let (raw, among) = (&self.raw, Among::Relationships(types));
        let Some(mask) = self.mask.as_ref().filter(|mask| !mask.shows_all(among)) else {
            return raw.expand_batch(nodes, direction, types, with_relationships, limit, out);
        };
        let traverse = &mask.rights(among.space()).traverse;
        let needs_ids = with_relationships || traverse.decided(among) != Some(true);
        let (mut found, room) = (Expansion::default(), limit.saturating_sub(out.len()));
        let done = raw.expand_batch(nodes, direction, types, needs_ids, room.max(1), &mut found)?;
        let mut origins: Kept = repeat_n(true, done).collect();
        mask.keep_nodes(raw, Among::Nodes(None), &nodes[..done], &mut origins)?;
        let mut kept = Kept::from_iter(found.rows.iter().map(|row| origins[*row as usize]));
        mask.keep_nodes(raw, Among::Nodes(None), &found.neighbours, &mut kept)?;
        if needs_ids {
            mask.keep_but_for_ends(raw, among, &found.relationships, &mut kept)?;
        }
        append_kept(&mut out.rows, found.rows, &kept);
        append_kept(&mut out.neighbours, found.neighbours, &kept);
        if with_relationships {
            append_kept(&mut out.relationships, found.relationships, &kept);
        }
        Ok(done)
    }
}

fn append_kept<T: Copy>(out: &mut Vec<T>, mut items: Vec<T>, kept: &[bool]) {
    keep_taken(&mut items, kept);
    out.append(&mut items);
}

impl OrderedSeek {
    /// At most `limit` more elements of the view that the seek began with. There may be none although it is not done.
    ///
    /// # Errors
    /// The store cannot be read, or the index was dropped meanwhile.
    pub fn next_page(
        &mut self,
        read: &GraphRead,
        limit: usize,
    ) -> Result<Vec<ElementId>, GraphError> {
        let mut found = self.next_raw_page(&read.raw, limit)?;
        if let Some(mask) = &read.mask {
            let mut kept: Kept = repeat_n(true, found.len()).collect();
            read.keep_indexed(mask, self.index(), &found, &mut kept)?;
            keep_taken(&mut found, &kept);
        }
        Ok(found)
    }
}
