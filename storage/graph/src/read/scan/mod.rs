//! Scans: elements in ascending order of their ids.
//!
//! A scan fills a caller's buffer in batches and remembers where it stands as plain data in a
//! [`ScanCursor`]. What the transaction wrote itself is merged in.

pub(crate) mod columns;
pub(crate) mod exceptions;
mod export;
pub(crate) mod key_sets;
pub(crate) mod label_sets;
pub(crate) mod membership;
pub(crate) mod selection;

use std::ops::Range;

use self::columns::ROWS_PER_MISS;
use self::membership::Among;
use super::{RawRead, Result, ends_of, id_of, keep_taken, not_a_relationship, place, proceed};
use crate::ids::{ElementId, LabelId, NodeId, RelationshipId, TypeId, Version};
use crate::store::blocks::{BLOCK_IDS, Space};
use crate::store::encoding::record::ElementState;
use crate::store::kv::Family;
use crate::store::rows::closed::SetRange;
use crate::store::rows::{Key, label_prefix, prefix_end, read_trailing_node};
use crate::transaction::footprint::fact;
use crate::transaction::overlay::Seen;

/// About so many stored elements are judged at a time, at most.
const JUDGED_MAX: usize = 2_048;

/// A relationship as a scan gives it: id, type, start, end.
pub type RelationshipRow = (RelationshipId, TypeId, NodeId, NodeId);

/// Where a scan stands. Plain data: holds no lock and no borrow. Starts with `default()`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ScanCursor {
    /// What follows the common start in the key of the last row given.
    pub(super) after: Option<Key>,
    pub(super) done: bool,
}

impl ScanCursor {
    /// A cursor of a scan by ids that leaves out those before one.
    #[must_use]
    pub fn from_id(first: u64) -> Self {
        let before = first.checked_sub(1);
        Self {
            after: before.map(|before| Key::from(&before.to_be_bytes())),
            done: false,
        }
    }

    /// Whether the scan has come to its end.
    #[must_use]
    pub const fn is_done(&self) -> bool {
        self.done
    }

    /// Ends the scan.
    pub(crate) const fn finish(&mut self) {
        self.done = true;
    }

    /// The least key behind the last row given. No key is the start of another, and closed rows
    /// have a version behind theirs, so it is not enough to append a byte.
    pub(super) fn next_key(&self) -> Key {
        let after = self.after.as_ref();
        after.map_or_else(Key::new, |after| prefix_end(after))
    }

    /// The id from which a scan by ids goes on.
    #[must_use]
    pub fn next_id(&self) -> u64 {
        let last = self
            .after
            .as_ref()
            .and_then(|after| after.first_chunk::<8>());
        last.map_or(0, |last| u64::from_be_bytes(*last).saturating_add(1))
    }

    pub(super) fn advance(&mut self, last: Option<&[u8]>, done: bool) {
        if let Some(last) = last {
            self.after = Some(Key::from(last));
        }
        self.done = done;
    }
}

/// Says for each row that a scan reads whether it counts as one more miss of its page: a pass over many takes as long as
/// building that.
fn misses_by_rows() -> impl FnMut() -> bool {
    let mut rows = 0;
    move || {
        rows += 1;
        rows % ROWS_PER_MISS == 0
    }
}

impl RawRead {
    /// An id that is behind those of all nodes.
    #[must_use]
    pub fn node_ids_end(&self) -> u64 {
        self.replica.blocks.read().ids_end(Space::Nodes)
    }

    /// An id that is behind those of all relationships.
    #[must_use]
    pub fn relationship_ids_end(&self) -> u64 {
        self.replica.blocks.read().ids_end(Space::Relationships)
    }

    /// Appends at most `limit` nodes in ascending order.
    pub fn scan_nodes(
        &self,
        cursor: &mut ScanCursor,
        limit: usize,
        out: &mut Vec<NodeId>,
    ) -> Result<()> {
        if cursor.done {
            return Ok(());
        }
        let first = NodeId(cursor.next_id());
        let among = Among::Nodes(None);
        let base = self.scanned(
            among,
            first.0,
            limit,
            |id| id,
            |from, count, ids| {
                self.each_node(NodeId(from), |id| {
                    ids.push(id);
                    ids.len() < count
                })
            },
        )?;
        let mut extra = Batch::new(limit);
        let last = base.last_if_cut().map(|id| id.0);
        self.each_own(first.into(), last, |id, _| extra.push(NodeId(id)));
        let mut backdated = Batch::new(limit);
        self.each_backdated(among, (first.0, last), |id, _| {
            Ok(backdated.push(NodeId(id)))
        })?;
        let (ids, done) = base.merged(extra).merged(backdated).end();
        let last = ids.last().map(|id| id.0.to_be_bytes());
        cursor.advance(last.as_ref().map(<[u8; 8]>::as_slice), done);
        self.note_range(|| {
            let end = match ids.last() {
                Some(last) if !done => fact::node(NodeId(last.0 + 1)),
                _ => prefix_end(&fact::node(first)[..1]),
            };
            (fact::node(first), end)
        });
        out.extend(ids);
        Ok(())
    }

    /// Appends at most `limit` nodes of a label in ascending order.
    pub fn scan_label(
        &self,
        label: LabelId,
        cursor: &mut ScanCursor,
        limit: usize,
        out: &mut Vec<NodeId>,
    ) -> Result<()> {
        if cursor.done {
            return Ok(());
        }
        let set = SetRange::new(Family::Index, label_prefix(label));
        let lower = cursor.next_key();
        if self.is_plain(Space::Nodes)
            && let Some(found) = self.replica.page_cache.label(label, self.rows)
        {
            let before = out.len();
            let first = NodeId(cursor.next_id());
            let is_cut = found.page.fill(first, limit.max(1), self.rows.0, out);
            let last = out[before..].last().map(|id| id.0.to_be_bytes());
            cursor.advance(last.as_ref().map(<[u8; 8]>::as_slice), !is_cut);
            self.note_scan(&set, &lower, None, cursor);
            return Ok(());
        }
        let first = NodeId(cursor.next_id());
        let among = Among::Nodes(Some(label));
        let base = self.scanned(
            among,
            first.0,
            limit,
            |id| id,
            |from, count, ids| {
                if let Some(found) = self.replica.page_cache.label(label, self.rows) {
                    found.page.fill(NodeId(from), count, self.rows.0, ids);
                    return Ok(());
                }
                self.stored()
                    .scan_set(&set, &from.to_be_bytes(), None, &mut |rest| {
                        ids.push(read_trailing_node(rest)?);
                        Ok(proceed(ids.len() < count))
                    })
            },
        )?;
        let (mut extra, last) = (Batch::new(limit), base.last_if_cut().map(|id| id.0));
        if let Some(own) = self.written() {
            own.with(|overlay, below| {
                let labelled = overlay.labelled(label, first);
                for id in labelled.take_while(|id| last.is_none_or(|last| id.0 <= last)) {
                    let has_label = match overlay.see(id.into(), below) {
                        Seen::Own(state) => self
                            .own_state(own, state)
                            .flatten()
                            .is_some_and(|state| among.has(&state)),
                        Seen::AsStored => false,
                    };
                    if has_label && !extra.push(id) {
                        break;
                    }
                }
            });
        }
        let mut backdated = Batch::new(limit);
        self.each_backdated(among, (first.0, last), |id, _| {
            Ok(backdated.push(NodeId(id)))
        })?;
        let (ids, done) = base.merged(extra).merged(backdated).end();
        let last = ids.last().map(|id| id.0.to_be_bytes());
        cursor.advance(last.as_ref().map(<[u8; 8]>::as_slice), done);
        self.note_scan(&set, &lower, None, cursor);
        out.extend(ids);
        Ok(())
    }

    /// The next nodes of a label as a range of ids, at most `limit` of them, where a page says that
    /// they follow one another without a gap. If this gives nothing, [`scan_label`] goes on with
    /// the same cursor.
    ///
    /// [`scan_label`]: RawRead::scan_label
    pub fn scan_label_run(
        &self,
        label: LabelId,
        cursor: &mut ScanCursor,
        limit: usize,
    ) -> Option<Range<u64>> {
        if cursor.done || self.has_backdated(Space::Nodes) {
            return None;
        }
        let found = self.replica.page_cache.label(label, self.rows)?;
        let first = NodeId(cursor.next_id());
        let (whole, is_cut) = found.page.run(first, limit.max(1), self.rows.0)?;
        // Within one block a property is one array, with one dictionary.
        let run = whole.start..whole.end.min((whole.start / BLOCK_IDS + 1) * BLOCK_IDS);
        if self.is_timed_at(Space::Nodes, run.start)
            || self.is_written_within(Space::Nodes, first.0 / BLOCK_IDS, run.start / BLOCK_IDS)
        {
            return None;
        }
        let is_cut = is_cut || run != whole || self.written_in(Space::Nodes).is_some();
        let set = SetRange::new(Family::Index, label_prefix(label));
        let lower = cursor.next_key();
        cursor.advance(Some(&(run.end - 1).to_be_bytes()), !is_cut);
        self.note_scan(&set, &lower, None, cursor);
        Some(run)
    }

    /// Notes the part of a set that a scan has just been through.
    pub(super) fn note_scan(
        &self,
        set: &SetRange,
        lower: &[u8],
        upper: Option<&[u8]>,
        cursor: &ScanCursor,
    ) {
        self.note_range(|| {
            let row = |rest: &[u8]| fact::index_of(&set.prefix, rest);
            let end = match upper {
                _ if !cursor.done => row(&cursor.next_key()),
                Some(upper) => row(upper),
                None => fact::index(&prefix_end(&set.prefix)),
            };
            (row(lower), end)
        });
    }

    /// Notes that it was read which relationships of some types there are, of all if none is given.
    pub(super) fn note_relationships(&self, types: &[TypeId]) {
        if types.is_empty() {
            self.note_range(|| fact::relationships(None));
        }
        for type_id in types {
            self.note_range(|| fact::relationships(Some(*type_id)));
        }
    }

    /// Visits the elements of a kind to which the transaction has given a state, ascending from one on and up to an id, until
    /// `visit` returns false.
    fn each_own(
        &self,
        first: ElementId,
        last: Option<u64>,
        mut visit: impl FnMut(u64, &ElementState) -> bool,
    ) {
        let (Some(own), (space, first)) = (self.written(), place(first)) else {
            return;
        };
        own.with(|overlay, below| {
            let ids = overlay.ids_from(space, first);
            for id in ids.take_while(|id| last.is_none_or(|last| *id <= last)) {
                let element = match space {
                    Space::Nodes => NodeId(id).into(),
                    Space::Relationships => RelationshipId(id).into(),
                };
                if let Seen::Own(state) = overlay.see(element, below)
                    && let Some(state) = self.own_state(own, state).flatten()
                    && !visit(id, &state)
                {
                    break;
                }
            }
        });
    }

    /// The first stored rows from an id on that a scan takes. `fill` appends so many from an id on, or all that there are.
    fn scanned<T: Copy + Ord, Id: Copy + Into<ElementId>>(
        &self,
        among: Among<'_>,
        first: u64,
        limit: usize,
        id_in: impl Fn(T) -> Id,
        mut fill: impl FnMut(u64, usize, &mut Vec<T>) -> Result<()>,
    ) -> Result<Batch<T>> {
        let (mut batch, mut rows) = (Batch::new(limit), Vec::new());
        let mut next = (self.rows > Version(0)).then_some(first);
        // A batch that is full knows of one row more.
        let mut count = batch.limit.min(JUDGED_MAX) + 1;
        while let Some(from) = next {
            fill(from, count, &mut rows)?;
            let ids = Vec::from_iter(rows.iter().copied().map(&id_in));
            let last = ids.get(count - 1);
            next = last.and_then(|last| id_of(*last).checked_add(1));
            if let Some(taken) = self.are_scanned(among.space(), &ids, |state| among.has(state))? {
                keep_taken(&mut rows, &taken);
            }
            if !rows.drain(..).all(|row| batch.push(row)) {
                break;
            }
            count = (2 * count).min(JUDGED_MAX);
        }
        Ok(batch)
    }

    /// Whether a scan or seek takes a stored element. One that the transaction has changed is taken in its place, if it `is_found`
    /// as it is now: else each batch would pass all such elements in search of others.
    pub(super) fn is_scanned(
        &self,
        element: ElementId,
        is_found: impl FnOnce(&ElementState) -> bool,
    ) -> Result<bool> {
        if let Some(own) = self.written()
            && let Seen::Own(state) = own.see(element)
            && let Some(state) = self.own_state(own, state)
        {
            return Ok(state.is_some_and(|state| is_found(&state)));
        }
        self.is_given(element, is_found)
    }

    /// Visits the nodes from `first` on as stored, ascending, until `visit` returns false: block by
    /// block, from a page if there is one.
    fn each_node(&self, first: NodeId, mut visit: impl FnMut(NodeId) -> bool) -> Result<()> {
        let (mut next, mut counts_as_miss) = (first.0, misses_by_rows());
        loop {
            let block = self.replica.blocks.read().nodes_from(next / BLOCK_IDS);
            let Some(block) = block else {
                return Ok(());
            };
            next = next.max(block * BLOCK_IDS);
            let end = (block + 1) * BLOCK_IDS;
            let mut goes_on = true;
            if let Some(found) = self
                .replica
                .page_cache
                .records(Space::Nodes, block, self.rows)
            {
                let start = end - BLOCK_IDS;
                goes_on = found.page.scan(next - start, self.rows.0, |local| {
                    visit(NodeId(start + local))
                });
            } else {
                let stored = self.stored();
                stored.scan_block(NodeId(next).into(), &mut |element, _| {
                    if counts_as_miss() {
                        self.replica
                            .page_cache
                            .records(Space::Nodes, block, self.rows);
                    }
                    goes_on = visit(NodeId(place(element).1));
                    Ok(proceed(goes_on))
                })?;
            }
            if !goes_on {
                return Ok(());
            }
            next = end;
        }
    }

    /// Appends at most `limit` relationships of some types, or of all if none is given, in
    /// ascending order of their ids.
    pub fn scan_relationships(
        &self,
        types: &[TypeId],
        cursor: &mut ScanCursor,
        limit: usize,
        out: &mut Vec<RelationshipRow>,
    ) -> Result<()> {
        self.visit_relationships(types, cursor, limit, |row| out.push(row))
    }

    /// As [`scan_relationships`](RawRead::scan_relationships), handing each to `visit`.
    pub fn visit_relationships(
        &self,
        types: &[TypeId],
        cursor: &mut ScanCursor,
        limit: usize,
        mut visit: impl FnMut(RelationshipRow),
    ) -> Result<()> {
        if cursor.done {
            return Ok(());
        }
        self.note_relationships(types);
        let first = RelationshipId(cursor.next_id());
        let among = Among::Relationships(types);
        if self.written_in(Space::Relationships).is_none() && self.are_without_times(among) {
            let (mut left, mut last, mut is_cut) = (limit.max(1), None, false);
            self.each_relationship(first, types, |row| {
                is_cut = left == 0;
                if !is_cut {
                    left -= 1;
                    last = Some(row.0.0.to_be_bytes());
                    visit(row);
                }
                !is_cut
            })?;
            cursor.advance(last.as_ref().map(<[u8; 8]>::as_slice), !is_cut);
            return Ok(());
        }
        let id_in = |row: RelationshipRow| row.0;
        let base = self.scanned(among, first.0, limit, id_in, |from, count, rows| {
            self.each_relationship(RelationshipId(from), types, |row| {
                rows.push(row);
                rows.len() < count
            })
        })?;
        let row_of = |id: RelationshipId, state: &ElementState| {
            ends_of(state)
                .filter(|(t, ..)| types.is_empty() || types.contains(t))
                .map(|(t, start, end)| (id, t, start, end))
        };
        let mut extra = Batch::new(limit);
        let last = base.last_if_cut().map(|row| row.0.0);
        self.each_own(first.into(), last, |id, state| {
            row_of(RelationshipId(id), state).is_none_or(|row| extra.push(row))
        });
        let mut backdated = Batch::new(limit);
        self.backdated_relationships(types, (first.0, last), |row| backdated.push(row))?;
        let (rows, done) = base.merged(extra).merged(backdated).end();
        let last = rows.last().map(|row| row.0.0.to_be_bytes());
        cursor.advance(last.as_ref().map(<[u8; 8]>::as_slice), done);
        rows.into_iter().for_each(visit);
        Ok(())
    }

    /// As [`scan_relationships`](RawRead::scan_relationships), as columns: ids, and starts and ends if these are
    /// wanted.
    pub fn scan_relationship_columns(
        &self,
        types: &[TypeId],
        cursor: &mut ScanCursor,
        limit: usize,
        ids: &mut Vec<RelationshipId>,
        mut both: Option<[&mut Vec<NodeId>; 2]>,
    ) -> Result<()> {
        let Some(next) = self.next_relationships(types, cursor, limit) else {
            return self.visit_relationships(types, cursor, limit, |(id, _, start, end)| {
                ids.push(id);
                if let Some([starts, ends]) = &mut both {
                    starts.push(start);
                    ends.push(end);
                }
            });
        };
        let limit = limit.max(1);
        next.relationships(limit, ids, both);
        // The next call finds whether there is another block.
        let last = match ids.last() {
            Some(last) if next.count() > limit => last.0,
            _ => next.last_of_block(),
        };
        cursor.advance(Some(&last.to_be_bytes()), false);
        Ok(())
    }

    /// Visits the relationships of some types from `first` on as stored, ascending, until `visit`
    /// returns false: block by block, from a page if there is one.
    fn each_relationship(
        &self,
        first: RelationshipId,
        types: &[TypeId],
        mut visit: impl FnMut(RelationshipRow) -> bool,
    ) -> Result<()> {
        let (mut next, mut counts_as_miss) = (first.0, misses_by_rows());
        loop {
            let blocks = self.replica.blocks.read();
            let block = blocks.relationships_from(next / BLOCK_IDS, types);
            drop(blocks);
            let Some(block) = block.filter(|_| self.rows > Version(0)) else {
                return Ok(());
            };
            let start = block * BLOCK_IDS;
            next = next.max(start);
            let mut goes_on = true;
            if let Some(found) = self.replica.page_cache.ends(block, self.rows) {
                let (local, version) = (next - start, self.rows.0);
                goes_on = found.page.scan(local, types, version, |local, ends| {
                    visit((RelationshipId(start + local), ends.0, ends.1, ends.2))
                });
            } else {
                let element = RelationshipId(next).into();
                self.stored().scan_block(element, &mut |element, record| {
                    if counts_as_miss() {
                        self.replica.page_cache.ends(block, self.rows);
                    }
                    let id = RelationshipId(place(element).1);
                    let Some((type_id, from, to)) = record.ends() else {
                        return Err(not_a_relationship(id));
                    };
                    let is_wanted = types.is_empty() || types.contains(&type_id);
                    goes_on = !is_wanted || visit((id, type_id, from, to));
                    Ok(proceed(goes_on))
                })?;
            }
            if !goes_on {
                return Ok(());
            }
            next = start + BLOCK_IDS;
        }
    }
}

/// Rows of one source of a scan, ascending, and whether there may be more.
pub(super) struct Batch<T> {
    rows: Vec<T>,
    limit: usize,
    is_cut: bool,
}

impl<T: Ord> Batch<T> {
    pub(super) fn new(limit: usize) -> Self {
        Self {
            rows: Vec::new(),
            limit: limit.max(1),
            is_cut: false,
        }
    }

    /// Takes a row in; returns whether to go on. A batch that is full knows of one row more.
    pub(super) fn push(&mut self, row: T) -> bool {
        if self.rows.len() == self.limit {
            self.is_cut = true;
            return false;
        }
        self.rows.push(row);
        true
    }

    /// The least rows of this source and another, at most as many as the limit. Behind the end of a source that was cut
    /// nothing may be given yet.
    pub(super) fn merged(mut self, other: Self) -> Self {
        if other.rows.is_empty() && !other.is_cut {
            return self;
        }
        if self.rows.is_empty() {
            return other;
        }
        // A source that was cut holds `limit` rows, so the least `limit` of both lie before its end.
        self.rows.extend(other.rows);
        self.rows.sort_unstable();
        self.rows.dedup();
        self.is_cut |= other.is_cut || self.rows.len() > self.limit;
        self.rows.truncate(self.limit);
        self
    }

    /// The rows, and whether they are all there are.
    pub(super) fn end(self) -> (Vec<T>, bool) {
        (self.rows, !self.is_cut)
    }

    /// The row behind which no other source need look, if there is one.
    fn last_if_cut(&self) -> Option<&T> {
        self.rows.last().filter(|_| self.is_cut)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn batch(rows: &[u32], limit: usize) -> Batch<u32> {
        let mut batch = Batch::new(limit);
        let _ = rows.iter().all(|row| batch.push(*row));
        batch
    }

    #[test]
    fn merged_batches_lose_nothing_and_end() {
        let base: Vec<u32> = (0..100).step_by(2).collect();
        let extra: Vec<u32> = (0..100).step_by(3).filter(|i| i % 2 == 1).collect();
        for limit in 1..60 {
            let (mut all, mut next) = (Vec::new(), 0);
            loop {
                let rest = |rows: &[u32]| {
                    rows.iter()
                        .copied()
                        .filter(|i| *i >= next)
                        .collect::<Vec<_>>()
                };
                let (rows, done) = batch(&rest(&base), limit)
                    .merged(batch(&rest(&extra), limit))
                    .end();
                assert!(rows.len() <= limit);
                next = rows.last().map_or(next, |last| last + 1);
                all.extend(rows);
                if done {
                    break;
                }
            }
            let mut expected = [base.clone(), extra.clone()].concat();
            expected.sort_unstable();
            assert_eq!(all, expected, "limit {limit}");
        }
    }
}
