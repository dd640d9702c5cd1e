//! What the store holds as of a version: current rows where they reach back far enough, history
//! rows where not.
//!
//! Reading needs no store snapshot. A row in force at version `v` is either still current with
//! `from ≤ v`, or has become a history row by a later commit, in one atomic batch. So a
//! read looks at the current rows *first* and at the closed ones after, and cannot miss it in
//! between. The closed rows are looked at only if some batch after `v` has begun to be written
//! ([`Stored::is_past`], asked *after* the current rows were read), so reads of the latest version
//! never pay for the past.

mod since;

use std::ops::ControlFlow;
use std::sync::atomic::{AtomicU64, Ordering};

use super::blocks::BLOCK_IDS;
use super::cold::Cold;
use super::encoding::record::RecordRef;
use super::history::{Cursor, History};
use super::kv::{Family, OrderedStore, RowCursor};
use super::rows::closed::{
    CLOSED_ELEMENT_KEY_BYTES, SetRange, closed_element_key, trailing_version,
};
use super::rows::{
    ELEMENT_KEY_BYTES, Key, VERSION_BYTES, element_key, label_prefix, prefix_end, read_element_key,
    read_from, read_trailing_node, version_bytes,
};
use crate::error::GraphError;
use crate::ids::{ElementId, LabelId, NodeId, Version};
use crate::read::place;

type Result<T> = std::result::Result<T, GraphError>;

/// Is handed elements with their records, and says whether it wants more.
pub(crate) type VisitElement<'v> =
    dyn FnMut(ElementId, &RecordRef<'_>) -> Result<ControlFlow<()>> + 'v;

/// Whether a scan goes on, and from which later row if not from the next.
pub(crate) type Skipping = ControlFlow<(), Option<Vec<u8>>>;

/// The rows of a store as of one version.
#[derive(Clone, Copy)]
pub(crate) struct Stored<'a> {
    pub store: &'a dyn OrderedStore,
    pub cold: &'a Cold,
    /// The latest version that has begun to be written.
    pub writing: &'a AtomicU64,
    /// The oldest version that can be read.
    pub horizon: &'a AtomicU64,
    pub version: Version,
}

/// The current records of nodes that are asked for in ascending order. Stepping to the next one is quicker than
/// looking it up.
pub(crate) struct Ascending<'s>(Box<dyn RowCursor + 's>);

impl<'s> Ascending<'s> {
    /// For the nodes from one on.
    pub fn new(store: &'s dyn OrderedStore, first: NodeId) -> Result<Self> {
        let first = element_key(first.into());
        let end = prefix_end(&first[..1]);
        Ok(Self(store.scan(Family::Element, &first, &end, false)?))
    }

    /// The record that a node had when this was made.
    pub fn record(&mut self, node: NodeId) -> Result<Option<RecordRef<'_>>> {
        record_under(self.0.as_mut(), &element_key(node.into()), node.into())
    }
}

/// The record of an element under a key that a cursor has not passed yet.
fn record_under<'c>(
    rows: &'c mut dyn RowCursor,
    key: &[u8],
    element: ElementId,
) -> Result<Option<RecordRef<'c>>> {
    rows.skip_to(key);
    if rows.valid() && rows.key() == key {
        return parse(element, rows.value()).map(Some);
    }
    rows.status()?;
    Ok(None)
}

impl<'a> Stored<'a> {
    const fn history(&self) -> History<'a> {
        History::of(self.store, self.cold)
    }

    /// The ended versions of the elements from one to another of the same kind.
    fn versions_between(
        &self,
        first: ElementId,
        last: ElementId,
        ended_from: Version,
    ) -> Result<Cursor<'a>> {
        let ((space, first), (_, last)) = (place(first), place(last));
        self.history()
            .versions_within(space, first..last.saturating_add(1), ended_from)
    }

    /// Whether rows may have changed since the version.
    pub fn is_past(&self) -> bool {
        self.writing.load(Ordering::SeqCst) > self.version.0
    }

    /// Fails if closed rows that this version needs may have been removed. Asked *after* they were read.
    pub fn check_kept(&self) -> Result<()> {
        let horizon = Version(self.horizon.load(Ordering::SeqCst));
        match self.version >= horizon {
            true => Ok(()),
            false => Err(GraphError::BeforeHorizon {
                version: self.version,
                horizon,
            }),
        }
    }

    /// A version, or the horizon if that is later.
    fn at_hand(&self, version: Version) -> Version {
        version.max(Version(self.horizon.load(Ordering::SeqCst)))
    }

    /// Hands the record of an element to `read`, if the element exists.
    pub fn element<T>(
        &self,
        element: ElementId,
        mut read: impl FnMut(&RecordRef<'_>) -> Result<T>,
    ) -> Result<Option<T>> {
        let key = element_key(element);
        let mut found = None;
        self.store.get_with(Family::Element, &key, &mut |bytes| {
            found = self.visible(element, bytes, &mut read).transpose();
        })?;
        if let Some(found) = found {
            return found.map(Some);
        }
        if !self.is_past() {
            return Ok(None);
        }
        let cursor = self.history().versions_after(element, self.version)?;
        self.check_kept()?;
        if cursor.valid() {
            return self.visible(element, cursor.value(), &mut read);
        }
        cursor.status()?;
        Ok(None)
    }

    fn visible<T>(
        &self,
        element: ElementId,
        bytes: &[u8],
        read: &mut impl FnMut(&RecordRef<'_>) -> Result<T>,
    ) -> Result<Option<T>> {
        let record = parse(element, bytes)?;
        if record.from() <= self.version {
            read(&record).map(Some)
        } else {
            Ok(None)
        }
    }

    /// Since when and until when the version of an element lasts that the view sees.
    pub fn interval(&self, element: ElementId) -> Result<Option<(Version, Option<Version>)>> {
        let key = element_key(element);
        let mut from = None;
        self.store.get_with(Family::Element, &key, &mut |bytes| {
            from = Some(parse(element, bytes).map(|record| record.from()));
        })?;
        if let Some(from) = from.transpose()?
            && from <= self.version
        {
            return Ok(Some((from, None)));
        }
        let cursor = self.history().versions_after(element, self.version)?;
        self.check_kept()?;
        if !cursor.valid() {
            cursor.status()?;
            return Ok(None);
        }
        let from = parse(element, cursor.value())?.from();
        let to = trailing_version(cursor.key());
        Ok((from <= self.version).then_some((from, to)))
    }

    /// The last version up to this one at which a version of an element ended.
    pub fn last_end(&self, element: ElementId) -> Result<Option<Version>> {
        self.history().last_end_before(element, self.version.next())
    }

    /// The first version after this one at which an element was created, changed or deleted.
    pub fn next_change(&self, element: ElementId) -> Result<Option<Version>> {
        // First, as a commit may end it meanwhile; it is then found among the closed ones.
        let mut current = None;
        self.store
            .get_with(Family::Element, &element_key(element), &mut |bytes| {
                current = Some(parse(element, bytes).map(|record| record.from()));
            })?;
        let cursor = self.history().versions_after(element, self.version)?;
        if cursor.valid() {
            let from = parse(element, cursor.value())?.from();
            return Ok(match from > self.version {
                true => Some(from),
                false => trailing_version(cursor.key()),
            });
        }
        cursor.status()?;
        Ok(current.transpose()?.filter(|from| *from > self.version))
    }

    /// The version of an element that ended with a commit: its `from` and its record.
    pub fn ended_at<T>(
        &self,
        element: ElementId,
        to: Version,
        mut read: impl FnMut(&RecordRef<'_>) -> Result<T>,
    ) -> Result<Option<T>> {
        let mut found = None;
        self.history().version_ended_at(element, to, &mut |bytes| {
            found = Some(parse(element, bytes).and_then(|record| read(&record)));
        })?;
        found.transpose()
    }

    /// Visits some elements, which ascend, each with the `from` of its version that ended with the commit of this view, and with
    /// what `read` makes of its record. Many that lie close together are passed, not looked up.
    pub fn each_written<T>(
        &self,
        elements: &[ElementId],
        mut read: impl FnMut(&RecordRef<'_>) -> Result<T>,
        mut visit: impl FnMut(ElementId, Option<Version>, Option<T>) -> Result<()>,
    ) -> Result<()> {
        const GAP_MAX: u64 = 4;
        const RUN_MIN: usize = 16;
        let is_close = |one: &ElementId, next: &ElementId| {
            let (one, next) = (place(*one), place(*next));
            one.0 == next.0 && next.1.wrapping_sub(one.1) <= GAP_MAX
        };
        for run in elements.chunk_by(is_close) {
            if run.len() < RUN_MIN {
                for &element in run {
                    let ended = self.ended_at(element, self.version, |record| Ok(record.from()))?;
                    visit(element, ended, self.element(element, &mut read)?)?;
                }
                continue;
            }
            let (first, last) = (run[0], run[run.len() - 1]);
            let (lower, upper) = (element_key(first), prefix_end(&element_key(last)));
            let mut current = self.store.scan(Family::Element, &lower, &upper, false)?;
            let mut closed = self.versions_between(first, last, self.version)?;
            for &element in run {
                let ended = record_under(
                    closed.as_mut(),
                    &closed_element_key(element, self.version),
                    element,
                )?;
                let now = match record_under(current.as_mut(), &element_key(element), element)? {
                    Some(record) if record.from() <= self.version => Some(read(&record)?),
                    _ => self.element(element, &mut read)?,
                };
                visit(element, ended.map(|record| record.from()), now)?;
            }
        }
        Ok(())
    }

    /// Visits the elements of the kind of `first` from it on, ascending by id.
    pub fn scan_elements(&self, first: ElementId, visit: &mut VisitElement<'_>) -> Result<()> {
        let last = place(first).0.element(u64::MAX);
        self.scan_between(first, last, visit)
    }

    /// The same up to the end of its block. The store is told where that is, so that it does not pass the deleted rows
    /// of all blocks behind in search of one more element.
    pub fn scan_block(&self, first: ElementId, visit: &mut VisitElement<'_>) -> Result<()> {
        let (space, id) = place(first);
        self.scan_between(first, space.element(id | (BLOCK_IDS - 1)), visit)
    }

    /// Visits the nodes of a label, ascending by id.
    pub fn scan_label(&self, label: LabelId, visit: &mut VisitElement<'_>) -> Result<()> {
        let set = SetRange::new(Family::Index, label_prefix(label));
        let mut current = Ascending::new(self.store, NodeId(0))?;
        self.scan_set(&set, &[], None, &mut |rest| {
            let node = read_trailing_node(rest)?;
            let (record, node) = (current.record(node)?, node.into());
            if let Some(record) = record.filter(|record| record.from() <= self.version) {
                return visit(node, &record);
            }
            let found = self.element(node, |record| visit(node, record))?;
            Ok(found.unwrap_or(ControlFlow::Continue(())))
        })
    }

    fn scan_between(
        &self,
        first: ElementId,
        last: ElementId,
        visit: &mut VisitElement<'_>,
    ) -> Result<()> {
        let lower = element_key(first);
        let upper = prefix_end(&element_key(last));
        let mut current = self.store.scan(Family::Element, &lower, &upper, false)?;
        let mut closed = if self.is_past() {
            Some(self.versions_between(first, last, self.version.next())?)
        } else {
            None
        };
        loop {
            let now = key_of(current.as_ref(), 0)?;
            let then = match &closed {
                Some(cursor) => key_of(cursor.as_ref(), 1)?,
                None => None,
            };
            let Some(element) = (match (now, then) {
                (Some(now), Some(then)) => Some(now.min(then)),
                (one, other) => one.or(other),
            }) else {
                current.status()?;
                return match closed {
                    Some(cursor) => {
                        cursor.status()?;
                        self.check_kept()
                    }
                    None => Ok(()),
                };
            };
            let mut seen = None;
            if now == Some(element) {
                let record = parse(element, current.value())?;
                if record.from() <= self.version {
                    seen = Some(visit(element, &record)?);
                }
            }
            if let Some(cursor) = &mut closed
                && then == Some(element)
            {
                if seen.is_none() {
                    cursor.skip_to(&closed_element_key(element, self.version.next()));
                    if key_of(cursor.as_ref(), 1)? == Some(element) {
                        let record = parse(element, cursor.value())?;
                        if record.from() <= self.version {
                            seen = Some(visit(element, &record)?);
                        }
                    }
                }
                cursor.skip_to(&behind_versions_of(element));
            }
            if now == Some(element) {
                current.next();
            }
            if seen == Some(ControlFlow::Break(())) {
                return closed.map_or(Ok(()), |_| self.check_kept());
            }
        }
    }

    /// Visits the rows of a set, ascending by what follows the common start of their keys, from
    /// `lower` up to, not including, `upper`.
    pub fn scan_set(
        &self,
        set: &SetRange,
        lower: &[u8],
        upper: Option<&[u8]>,
        visit: &mut dyn FnMut(&[u8]) -> Result<ControlFlow<()>>,
    ) -> Result<()> {
        self.skip_scan_set(set, lower, upper, |rest| {
            Ok(visit(rest)?.map_continue(|()| None))
        })
    }

    /// The same, where `visit` may have rows skipped.
    pub fn skip_scan_set(
        &self,
        set: &SetRange,
        lower: &[u8],
        upper: Option<&[u8]>,
        mut visit: impl FnMut(&[u8]) -> Result<Skipping>,
    ) -> Result<()> {
        let skip = set.prefix.len();
        let first = set.current_key(lower);
        let end = upper.map_or_else(|| prefix_end(&set.prefix), |upper| set.current_key(upper));
        let mut current = self.store.scan(set.family, &first, &end, false)?;
        let segment = if self.is_past() {
            self.history().segment_of(set, self.version, lower, upper)?
        } else {
            None
        };
        let Some(segment) = segment else {
            while current.valid() {
                let is_there = read_from(current.value())? <= self.version;
                match is_there
                    .then(|| visit(&current.key()[skip..]))
                    .transpose()?
                {
                    Some(ControlFlow::Break(())) => return Ok(()),
                    Some(ControlFlow::Continue(Some(next))) => {
                        current.skip_to(&set.current_key(&next))
                    }
                    _ => current.next(),
                }
            }
            return Ok(current.status()?);
        };
        let prefix = set.segment_prefix(segment.start);
        let mut closed = ClosedRows {
            cursor: segment.rows,
            prefix: prefix.len(),
            version: self.version,
        };
        closed.settle()?;
        let mut current = segment.next.is_none().then_some(current);
        loop {
            while let Some(cursor) = &mut current
                && cursor.valid()
                && read_from(cursor.value())? > self.version
            {
                cursor.next();
            }
            let now = current
                .as_ref()
                .filter(|cursor| cursor.valid())
                .map(|cursor| &cursor.key()[skip..]);
            let then = closed.rest();
            let (rest, is_now, is_then) = match (now, then) {
                (Some(now), Some(then)) => (now.min(then), now <= then, then <= now),
                (Some(now), None) => (now, true, false),
                (None, Some(then)) => (then, false, true),
                (None, None) => break,
            };
            let ControlFlow::Continue(next) = visit(rest)? else {
                return self.check_kept();
            };
            if let Some(next) = next {
                if let Some(cursor) = &mut current {
                    cursor.skip_to(&set.current_key(&next));
                }
                closed.cursor.skip_to(&[&prefix[..], &next].concat());
                closed.settle()?;
                continue;
            }
            if is_now && let Some(cursor) = &mut current {
                cursor.next();
            }
            if is_then {
                closed.cursor.next();
                closed.settle()?;
            }
        }
        if let Some(cursor) = current {
            cursor.status()?;
        }
        closed.cursor.status()?;
        self.check_kept()
    }

    /// Whether a row of a set holds.
    pub fn set_contains(&self, set: &SetRange, rest: &[u8]) -> Result<bool> {
        let mut from = None;
        self.store
            .get_with(set.family, &set.current_key(rest), &mut |value| {
                from = Some(read_from(value));
            })?;
        if let Some(from) = from.transpose()?
            && from <= self.version
        {
            return Ok(true);
        }
        if !self.is_past() {
            return Ok(false);
        }
        let mut first = Key::from(rest);
        let mut end = first.clone();
        first.extend_from_slice_copy(&version_bytes(self.version.next()));
        end.extend_from_slice_copy(&[0xff; VERSION_BYTES]);
        end.push(0);
        let Some(segment) = self
            .history()
            .segment_of(set, self.version, &first, Some(&end))?
        else {
            return Ok(false);
        };
        let cursor = segment.rows;
        self.check_kept()?;
        if cursor.valid() {
            return Ok(read_from(cursor.value())? <= self.version);
        }
        cursor.status()?;
        Ok(false)
    }
}

/// The rows of a segment that hold at a version.
struct ClosedRows<'a> {
    cursor: Cursor<'a>,
    /// The length of what precedes the rest in a key.
    prefix: usize,
    version: Version,
}

impl ClosedRows<'_> {
    fn rest(&self) -> Option<&[u8]> {
        let key = self.cursor.key();
        key.get(self.prefix..key.len().saturating_sub(VERSION_BYTES))
            .filter(|rest| !rest.is_empty() && self.cursor.valid())
    }

    /// Goes on to the next row that holds, if the one under the cursor does not.
    fn settle(&mut self) -> Result<()> {
        while self.cursor.valid() {
            // The marker has nothing behind the prefix and says nothing about any row.
            if self.cursor.key().len() > self.prefix {
                let to = trailing_version(self.cursor.key()).unwrap_or(Version(0));
                let from = read_from(self.cursor.value())?;
                if from <= self.version && self.version < to {
                    return Ok(());
                }
            }
            self.cursor.next();
        }
        Ok(self.cursor.status()?)
    }
}

/// The least key behind the closed versions of an element.
fn behind_versions_of(element: ElementId) -> Key {
    prefix_end(&closed_element_key(element, Version(0))[..=ELEMENT_KEY_BYTES])
}

fn parse(element: ElementId, bytes: &[u8]) -> Result<RecordRef<'_>> {
    RecordRef::parse(bytes)
        .map_err(|error| GraphError::corrupt(format!("record of {element:?}"), error))
}

fn key_of(cursor: &dyn RowCursor, skip: usize) -> Result<Option<ElementId>> {
    if !cursor.valid() {
        // A scan that is merged with another would otherwise go on without these rows, and may be ended before it fails.
        cursor.status()?;
        return Ok(None);
    }
    let key = cursor.key();
    debug_assert!(skip == 0 || key.len() == CLOSED_ELEMENT_KEY_BYTES);
    Ok(Some(read_element_key(key.get(skip..).unwrap_or(&[]))?))
}

/// Visits the types of a node's relationships in one direction that were deleted after a version, and maybe some others.
/// Types are found by skipping from one to the next.
pub(crate) fn closed_types(
    stored: &Stored<'_>,
    prefix: &[u8],
    after: Version,
    mut visit: impl FnMut(u32) -> Result<()>,
) -> Result<()> {
    let first = super::rows::closed::closed_adjacency_prefix(prefix);
    let at = first.len();
    let mut cursor = stored
        .history()
        .adjacency_under(&first, stored.at_hand(after))?;
    while cursor.valid() {
        let Some(bytes) = cursor
            .key()
            .get(at..at + 4)
            .and_then(|b| b.first_chunk::<4>())
        else {
            return Err(GraphError::corrupt(
                "closed adjacency row",
                "its key is too short",
            ));
        };
        let type_id = u32::from_be_bytes(*bytes);
        visit(type_id)?;
        let mut next = Key::from(&cursor.key()[..at]);
        match type_id.checked_add(1) {
            Some(type_id) => next.extend_from_slice_copy(&type_id.to_be_bytes()),
            None => return Ok(()),
        }
        cursor.seek(&next);
    }
    Ok(cursor.status()?)
}
