//! One property of many elements.
//!
//! Runs of ids of one block are copied from its page at once; ids that jump from block to block, as those of
//! neighbours do, are read one by one from pages that are looked up once. A long run without a page is one
//! pass over its rows. [Exceptions](super::exceptions) are read one by one.

use std::borrow::Cow;
use std::cell::LazyCell;
use std::iter::Peekable;
use std::ops::{ControlFlow, Range};

use smallvec::SmallVec;

use crate::ids::{ElementId, KeyId, NodeId, RelationshipId};
use crate::page_cache::directory::{Found, Held, Pages};
use crate::page_cache::pages::column::{ColumnPage, RANGE_IDS_MIN, Scattered};
use crate::page_cache::recent_pages::{AtHand, Place, shared_blocks};
use crate::page_cache::scattered;
use crate::read::{RawRead, Result, id_of, place, record_in};
use crate::store::blocks::{BLOCK_IDS, Space};
use crate::valid_time::timeline::columns::column_value;
use crate::value::Value;
use crate::value::column::Column;

/// Ids with up to so many runs within one block are read run by run.
const RUNS_MAX: usize = 7;

/// Unless the runs are shorter than this on average: the processor would wait for the page of each by itself.
const RUN_IDS_MIN: usize = 16;

/// Once pages are spilled, a batch has no more than so many at hand that are not listed: each may be a copy from the file, of up
/// to 32 KiB.
const COPIES_MAX: usize = 32;

/// Looking up so many rows of a block takes about as long as passing all of them.
const PASS_IDS_MIN: usize = 256;

/// So many rows of a pass count as one miss of their page.
pub(crate) const ROWS_PER_MISS: usize = 128;

/// The ids as a range, if they follow one another without a gap.
fn row_of<T: Copy + Into<ElementId>>(ids: &[T]) -> Option<Range<u64>> {
    let first = id_of(*ids.first()?);
    let end = first.checked_add(ids.len() as u64)?;
    if id_of(*ids.last()?) != end - 1 {
        return None;
    }
    // Looking at all is quicker than stopping early.
    let ids = ids.iter().zip(first..end);
    let is_row = ids.fold(true, |is_row, (id, next)| is_row & (id_of(*id) == next));
    is_row.then_some(first..end)
}

/// The numbers of some ids of one block as ranges, if most follow one another, as those of a scan do that has gaps.
fn ranges_of<T: Copy + Into<ElementId>>(mut ids: &[T]) -> Option<SmallVec<Range<usize>, 1>> {
    let local = |id: &T| (id_of(*id) % BLOCK_IDS) as usize;
    let span = local(ids.last()?).checked_sub(local(ids.first()?))?;
    let ranges_max = 1 + ids.len() / RANGE_IDS_MIN;
    if span >= ids.len() + ranges_max {
        return None;
    }
    let mut ranges = SmallVec::new();
    while let Some(first) = ids.first().map(local) {
        if ranges.len() == ranges_max {
            return None;
        }
        let follows = |(id, next): (&T, usize)| local(id) == next;
        // As above, some at a time.
        let chunks = ids.as_chunks::<8>().0.iter().zip((first..).step_by(8));
        let whole = chunks.take_while(|(chunk, next)| {
            let ids = chunk.iter().zip(*next..);
            ids.fold(true, |all, id| all & follows(id))
        });
        let whole = 8 * whole.count();
        let rest = ids[whole..].iter().zip(first + whole..);
        let length = whole + rest.take_while(|id| follows(*id)).count();
        ranges.push(first..first + length);
        ids = &ids[length..];
    }
    Some(ranges)
}

/// How many ids from the first on are of its block.
fn length_of_run<T: Copy + Into<ElementId>>(ids: &[T]) -> usize {
    let Some(&first) = ids.first() else { return 0 };
    let block = id_of(first) / BLOCK_IDS;
    let is_of_block = |id: &T| id_of(*id) / BLOCK_IDS == block;
    // As above, some at a time.
    let chunks = ids.chunks(64);
    let whole = chunks.take_while(|chunk| {
        chunk.last().is_some_and(is_of_block)
            && chunk.iter().fold(true, |all, id| all & is_of_block(id))
    });
    let length = whole.map(<[T]>::len).sum();
    length
        + ids[length..]
            .iter()
            .take_while(|id| is_of_block(id))
            .count()
}

/// Appends the value of an element, and again for as long as the same element follows: these rows share its memory.
fn push_repeated(
    element: ElementId,
    value: Value,
    rest: &mut Peekable<impl Iterator<Item = ElementId>>,
    out: &mut Column,
) {
    while rest.next_if_eq(&element).is_some() {
        out.push(value.clone());
    }
    out.push(value);
}

impl RawRead {
    /// Replaces a column by one property of nodes, null where a node or property is absent. Runs of
    /// ids of one block are copied from its page at once.
    pub fn node_properties(&self, ids: &[NodeId], key: KeyId, out: &mut Column) -> Result<()> {
        self.seen_properties(Space::Nodes, ids, key, out)
    }

    /// Replaces a column by one property of relationships, null where one is absent. Runs of ids of
    /// one block are copied from its page at once.
    pub fn relationship_properties(
        &self,
        ids: &[RelationshipId],
        key: KeyId,
        out: &mut Column,
    ) -> Result<()> {
        self.seen_properties(Space::Relationships, ids, key, out)
    }

    /// As [`node_properties`](RawRead::node_properties), for all ids of a range.
    pub fn node_properties_in(&self, ids: Range<u64>, key: KeyId, out: &mut Column) -> Result<()> {
        let (first, last) = (ids.start / BLOCK_IDS, ids.end.saturating_sub(1) / BLOCK_IDS);
        match self.has_all_values(Space::Nodes)
            && !self.has_backdated(Space::Nodes)
            && !self.is_written_within(Space::Nodes, first, last)
        {
            true => self.properties_in(Space::Nodes, ids, key, out),
            false => self.node_properties(&Vec::from_iter(ids.map(NodeId)), key, out),
        }
    }

    fn seen_properties<T: Copy + Into<ElementId>>(
        &self,
        space: Space,
        ids: &[T],
        key: KeyId,
        out: &mut Column,
    ) -> Result<()> {
        if let Some(newer) = self.newer(space) {
            return self.backdated_properties(newer, (space, ids), key, out);
        }
        let others = self.with_other_values(space, ids)?;
        if others.is_empty() {
            return self.stored_properties(space, ids, key, out);
        }
        let Some(usual) = (0..ids.len()).find(|at| others.get(*at) != Some(at)) else {
            *out = Column::default();
            let elements = Vec::from_iter(ids.iter().map(|id| (*id).into()));
            self.resolved_properties(&elements, key)?
                .into_iter()
                .for_each(|value| out.push(value));
            return Ok(());
        };
        // A neighbour is read in the place of each, whose own record must not be noted.
        let mut stored = ids.to_vec();
        for &at in &others {
            stored[at] = stored[at.saturating_sub(1).max(usual)];
        }
        self.stored_properties(space, &stored, key, out)?;
        self.mend_properties(ids, others, key, out)
    }

    /// Puts into a column what the view shows of the elements at some places.
    pub(crate) fn mend_properties<T: Copy + Into<ElementId>>(
        &self,
        ids: &[T],
        places: Vec<usize>,
        key: KeyId,
        out: &mut Column,
    ) -> Result<()> {
        let elements = Vec::from_iter(places.iter().map(|at| ids[*at].into()));
        let seen = places
            .into_iter()
            .zip(self.resolved_properties(&elements, key)?);
        out.set_all(seen.map(|(row, value)| (row, Cow::Owned(value))));
        Ok(())
    }

    /// Replaces a column by what some elements have in it as they are stored.
    pub(crate) fn stored_properties<T: Copy + Into<ElementId>>(
        &self,
        space: Space,
        ids: &[T],
        key: KeyId,
        out: &mut Column,
    ) -> Result<()> {
        match row_of(ids) {
            Some(row) => self.properties_in(space, row, key, out),
            None => self.properties_in_order(space, ids, key, out),
        }
    }

    fn properties_in(
        &self,
        space: Space,
        ids: Range<u64>,
        key: KeyId,
        out: &mut Column,
    ) -> Result<()> {
        *out = Column::default();
        let rows = usize::try_from(ids.end.saturating_sub(ids.start)).unwrap_or(usize::MAX);
        let mut next = ids.start;
        while next < ids.end {
            let block = next / BLOCK_IDS;
            let end = ids.end.min((block + 1) * BLOCK_IDS);
            match self.column_page(space, next, key) {
                Some(found) => {
                    self.note_ids(record_in(space), next..end);
                    let locals = (next % BLOCK_IDS) as usize;
                    let locals = locals..locals + (end - next) as usize;
                    let locals = std::slice::from_ref(&locals);
                    found.page.gather(locals, self.rows.0, rows, out);
                }
                None => {
                    let run: Vec<ElementId> = (next..end).map(|id| space.element(id)).collect();
                    self.without_page(&run, key, out)?;
                }
            }
            next = end;
        }
        Ok(())
    }

    /// As [`properties`](RawRead::properties), which looks up a page for each run of ids of one block: if there are
    /// many runs, the pages are kept at hand.
    fn properties_in_order<T: Copy + Into<ElementId>>(
        &self,
        space: Space,
        ids: &[T],
        key: KeyId,
        out: &mut Column,
    ) -> Result<()> {
        let runs = 0..(ids.len() / RUN_IDS_MIN).clamp(1, RUNS_MAX);
        if runs
            .fold(ids, |rest, _| &rest[length_of_run(rest)..])
            .is_empty()
        {
            return self.properties(space, ids, key, out);
        }
        let listed = self.replica.page_cache.column_pages(space, key, self.rows);
        if let Some(column) = self.of_listed(&listed, ids) {
            self.note_ids(record_in(space), ids.iter().map(|id| id_of(*id)));
            *out = column;
            return Ok(());
        }
        let numbers = ids.iter().map(|id| id_of(*id));
        let mut at_hand = AtHand::new(numbers.clone());
        let is_spilling = LazyCell::new(|| self.replica.page_cache.is_spilling());
        let mut copies = 0;
        let find = |id| {
            if copies >= COPIES_MAX && *is_spilling {
                return None;
            }
            let page = self.page_among(&listed, space, id, key);
            copies += usize::from(matches!(page, Some(Held::Found(_))));
            page
        };
        let places: Vec<Place> = at_hand.places(numbers, find).collect();
        let pages = at_hand.pages();
        self.note_ids(record_in(space), ids.iter().map(|id| id_of(*id)));
        let others = match pages.iter().any(Option::is_none) {
            true => {
                let rows = (0..ids.len()).filter(|row| pages[places[*row].0 as usize].is_none());
                self.block_by_block(space, ids, rows.collect(), key)?
            }
            false => Vec::new(),
        };
        *out = scattered::gather(
            &pages,
            ids.len(),
            |row| places[row],
            self.rows.0,
            |row| others[row].clone(),
        );
        Ok(())
    }

    /// The same if all pages are listed. Where ids share their blocks, the block tells the page; else each has its own.
    fn of_listed<T: Copy + Into<ElementId>>(
        &self,
        listed: &Pages<'_, ColumnPage>,
        ids: &[T],
    ) -> Option<Column> {
        let numbers = ids.iter().map(|id| id_of(*id));
        let Some(blocks) = shared_blocks(numbers.clone()) else {
            return scattered::gather_listed(listed, numbers, self.rows.0);
        };
        let mut pages = Vec::with_capacity(blocks.clone().count());
        let slots = blocks.clone().map(|block| (block, ()));
        let place = |row: usize| {
            let id = id_of(ids[row]);
            (
                (id / BLOCK_IDS - blocks.start) as u32,
                (id % BLOCK_IDS) as u32,
            )
        };
        listed
            .each(slots, |(), listed| pages.push(Some(listed.page)))
            .then(|| scattered::gather(&pages, ids.len(), place, self.rows.0, |_| Value::Null))
    }

    /// A value for each id: the property in some rows, which are read in the order of their ids, and null in the others.
    fn block_by_block<T: Copy + Into<ElementId>>(
        &self,
        space: Space,
        ids: &[T],
        mut rows: Vec<usize>,
        key: KeyId,
    ) -> Result<Vec<Value>> {
        rows.sort_unstable_by_key(|row| id_of(ids[*row]));
        let sorted: Vec<T> = rows.iter().map(|row| ids[*row]).collect();
        let (mut column, mut values) = (Column::default(), vec![Value::Null; ids.len()]);
        self.properties(space, &sorted, key, &mut column)?;
        for (at, row) in rows.into_iter().enumerate() {
            values[row] = column.get(at);
        }
        Ok(values)
    }

    /// Appends a property of elements of one block that has no page of it.
    fn without_page<T: Copy + Into<ElementId>>(
        &self,
        run: &[T],
        key: KeyId,
        out: &mut Column,
    ) -> Result<()> {
        let mut rest = run.iter().map(|id| (*id).into()).peekable();
        if run.len() >= PASS_IDS_MIN && self.is_worth_a_pass(run, key) {
            self.stored()
                .scan_block(run[0].into(), &mut |found, record| {
                    while let Some(element) = rest.next_if(|element| *element <= found) {
                        self.note_record(element);
                        let value = (element == found).then(|| column_value(record, key));
                        let value = value.transpose()?.flatten().unwrap_or_default();
                        push_repeated(element, value, &mut rest, out);
                    }
                    Ok(match rest.peek() {
                        Some(_) => ControlFlow::Continue(()),
                        None => ControlFlow::Break(()),
                    })
                })?;
            for behind in &mut rest {
                self.note_record(behind);
                out.push(Value::Null);
            }
        }
        while let Some(element) = rest.next() {
            let value = self.stored_property(element, key)?;
            push_repeated(element, value, &mut rest, out);
        }
        Ok(())
    }

    /// Whether many elements of a block are best read by a pass over the rows. If so, their page counts as missed.
    fn is_worth_a_pass<T: Copy + Into<ElementId>>(&self, run: &[T], key: KeyId) -> bool {
        let (space, id) = place(run[0].into());
        let is_worth = run.is_sorted_by_key(|id| -> ElementId { (*id).into() })
            && self
                .replica
                .page_cache
                .records_in_memory(space, id / BLOCK_IDS, self.rows)
                .is_none();
        if is_worth {
            for _ in 0..run.len() / ROWS_PER_MISS {
                self.column_page(space, id, key);
            }
        }
        is_worth
    }

    /// The page with a property of the block of an element.
    fn column_page(&self, space: Space, id: u64, key: KeyId) -> Option<Found<ColumnPage>> {
        self.replica
            .page_cache
            .column(space, key, id / BLOCK_IDS, self.rows)
    }

    /// The same among those that are listed for a batch.
    #[inline]
    fn page_among<'p>(
        &self,
        listed: &'p Pages<'_, ColumnPage>,
        space: Space,
        id: u64,
        key: KeyId,
    ) -> Option<Held<'p, ColumnPage>> {
        listed.get(id / BLOCK_IDS, || self.column_page(space, id, key))
    }

    fn properties<T: Copy + Into<ElementId>>(
        &self,
        space: Space,
        mut ids: &[T],
        key: KeyId,
        out: &mut Column,
    ) -> Result<()> {
        *out = Column::default();
        let rows = ids.len();
        let listed = self.replica.page_cache.column_pages(space, key, self.rows);
        while let Some(&first) = ids.first() {
            let (run, rest) = ids.split_at(length_of_run(ids));
            ids = rest;
            let Some(page) = self.page_among(&listed, space, id_of(first), key) else {
                self.without_page(run, key, out)?;
                continue;
            };
            self.note_ids(record_in(space), run.iter().map(|id| id_of(*id)));
            let version = self.rows.0;
            match ranges_of(run) {
                Some(ranges) => page.gather(&ranges[..], version, rows, out),
                None => page.gather(Scattered(run), version, rows, out),
            }
        }
        Ok(())
    }
}
