//! A cursor over hot rows and the rows of cold files, which reads a file only when its turn has come.
//!
//! Each file has a *head*: the key of its next row, or a bound that no further row of the file precedes. A bound is refined
//! only when it is the first of all heads, by the file's index and then by one of its blocks.

use std::cmp::Ordering;
use std::sync::Arc;

use super::{Block, Cold, ColdError, ColdFile, FileIndex};
use crate::store::history::Cursor;
use crate::store::key_list::partition;
use crate::store::kv::{RowCursor, StoreError};
use crate::store::rows::Key;

/// The rows of a file from `lower` up to, not including, `upper`.
pub(crate) struct Span {
    pub file: Arc<ColdFile>,
    pub lower: Key,
    pub upper: Key,
    /// The one element that these rows are about, if there is one.
    pub id: Option<u64>,
}

impl Span {
    pub fn new(file: &Arc<ColdFile>, lower: &[u8], upper: &[u8], id: Option<u64>) -> Option<Self> {
        let is_met = *file.first_key < *upper && *lower <= *file.last_key && lower < upper;
        is_met.then(|| Self {
            file: Arc::clone(file),
            lower: Key::from(lower),
            upper: Key::from(upper),
            id,
        })
    }
}

/// Joins the rows of some files to those of a cursor that has not been moved. A row that both have is shown once.
pub(crate) fn merged<'s>(
    cold: &'s Cold,
    hot: Option<Cursor<'s>>,
    spans: Vec<Span>,
    is_reverse: bool,
) -> Result<Cursor<'s>, StoreError> {
    let hot = match hot {
        Some(hot) if spans.is_empty() => return Ok(hot),
        hot => hot,
    };
    let mut rows = Merged {
        cold,
        hot,
        sources: spans
            .into_iter()
            .map(|span| Source::new(span, is_reverse))
            .collect(),
        waiting: Vec::new(),
        is_reverse,
        current: Current::None,
        failure: None,
    };
    for at in 0..rows.sources.len() {
        rows.enqueue(at);
    }
    rows.settle();
    // A reader that looks at the first row only must not take a failure for its absence.
    rows.status()?;
    Ok(Box::new(rows))
}

/// The order in which a cursor comes to two keys.
fn order(one: &[u8], other: &[u8], is_reverse: bool) -> Ordering {
    if is_reverse {
        other.cmp(one)
    } else {
        one.cmp(other)
    }
}

enum Head {
    /// The next row does not precede this key, and is not at it if the key is excluded.
    Bound {
        key: Key,
        is_excluded: bool,
    },
    /// The position of the next row in the open block.
    Row(usize),
    End,
}

struct Source {
    span: Span,
    is_reverse: bool,
    index: Option<Arc<FileIndex>>,
    /// The open block and its number.
    block: Option<(usize, Arc<Block>)>,
    /// Whether a redaction has changed the open block, which may then lack the rows that the index names.
    is_redacted: bool,
    head: Head,
}

impl Source {
    fn new(span: Span, is_reverse: bool) -> Self {
        let mut source = Self {
            span,
            is_reverse,
            index: None,
            block: None,
            is_redacted: false,
            head: Head::End,
        };
        source.restart(None);
        source
    }

    /// Begins anew at a key, or at the beginning of the span if that comes later.
    fn restart(&mut self, key: Option<&[u8]>) {
        let Span {
            file, lower, upper, ..
        } = &self.span;
        let (mut start, mut is_excluded) = match self.is_reverse {
            true if *file.last_key >= **upper => (&upper[..], true),
            true => (&file.last_key[..], false),
            false => (Ord::max(&file.first_key[..], &lower[..]), false),
        };
        if let Some(key) = key.filter(|key| order(key, start, self.is_reverse).is_gt()) {
            (start, is_excluded) = (key, false);
        }
        self.head = self.bound(start, is_excluded);
    }

    /// Whether a key comes after all rows of the span.
    fn is_behind(&self, key: &[u8]) -> bool {
        let Span {
            file, lower, upper, ..
        } = &self.span;
        match self.is_reverse {
            true => key < &lower[..] || key < &file.first_key[..],
            false => key >= &upper[..] || key > &file.last_key[..],
        }
    }

    fn bound(&self, key: &[u8], is_excluded: bool) -> Head {
        match self.is_behind(key) {
            true => Head::End,
            false => Head::Bound {
                key: Key::from(key),
                is_excluded,
            },
        }
    }

    fn row(&self) -> Option<(&[u8], &[u8])> {
        match (&self.head, &self.block) {
            (Head::Row(at), Some((_, block))) => Some(block.row(*at)),
            _ => None,
        }
    }

    fn head(&self) -> &[u8] {
        match &self.head {
            Head::Bound { key, .. } => key,
            _ => self.row().map_or(&[], |(key, _)| key),
        }
    }

    fn go_to(&mut self, at: usize) {
        self.head = Head::Row(at);
        if self.is_behind(self.head()) {
            self.head = Head::End;
        }
    }

    /// Passes the key of the head, without reading anything.
    fn pass(&mut self) {
        let next = match (&self.head, &self.block) {
            (Head::Row(at), _) if self.is_reverse => at.checked_sub(1),
            (Head::Row(at), Some((_, block))) => Some(at + 1).filter(|next| *next < block.len()),
            _ => None,
        };
        match next {
            Some(next) => self.go_to(next),
            None => self.head = self.bound(self.head(), true),
        }
    }

    /// Turns a bound into a later bound, a row or the end.
    fn refine(&mut self, cold: &Cold) -> Result<(), ColdError> {
        let Head::Bound { key, is_excluded } = std::mem::replace(&mut self.head, Head::End) else {
            return Ok(());
        };
        let (file, is_reverse) = (Arc::clone(&self.span.file), self.is_reverse);
        let index = match &self.index {
            Some(index) => Arc::clone(index),
            None => Arc::clone(self.index.insert(cold.index(&file)?)),
        };
        if self.span.id.is_some_and(|id| !index.ids.contains(id)) {
            return Ok(());
        }
        let is_passed = |other: &[u8]| match order(other, &key, is_reverse) {
            Ordering::Equal => is_excluded,
            other => other.is_lt(),
        };
        // Of a block's two keys, the cursor comes to `entry` first.
        let (entry, exit) = if is_reverse { (1, 0) } else { (0, 1) };
        let blocks = &index.blocks;
        let Some(number) = first_left(blocks.len(), is_reverse, |at| is_passed(&blocks[at][exit]))
        else {
            return Ok(());
        };
        if order(&blocks[number][entry], &key, is_reverse).is_gt() {
            self.head = self.bound(&blocks[number][entry], false);
            return Ok(());
        }
        let block = match self.block.take().filter(|(open, _)| *open == number) {
            Some((_, block)) => block,
            None => {
                let (block, is_redacted) = cold.block(&file, number)?;
                self.is_redacted = is_redacted;
                block
            }
        };
        let at = first_left(block.len(), is_reverse, |at| is_passed(block.row(at).0));
        self.block = Some((number, block));
        if at.is_none() && self.is_redacted {
            self.head = self.bound(&blocks[number][exit], true);
            return Ok(());
        }
        self.go_to(at.ok_or_else(|| ColdError::Damaged {
            file: file.url(),
            problem: "has a block that does not match its index".to_owned(),
        })?);
        Ok(())
    }
}

/// The first of some ascending positions, in a direction, that has not been passed.
fn first_left(count: usize, is_reverse: bool, is_passed: impl Fn(usize) -> bool) -> Option<usize> {
    let position = |step: usize| if is_reverse { count - 1 - step } else { step };
    let passed = partition(count, |step| is_passed(position(step)));
    (passed < count).then(|| position(passed))
}

#[derive(Clone, Copy)]
enum Current {
    None,
    Hot,
    Source(usize),
}

struct Merged<'s> {
    cold: &'s Cold,
    hot: Option<Cursor<'s>>,
    sources: Vec<Source>,
    /// The sources that have not ended. The one with the first head is the last.
    waiting: Vec<usize>,
    is_reverse: bool,
    current: Current,
    failure: Option<ColdError>,
}

impl Merged<'_> {
    fn enqueue(&mut self, at: usize) {
        let source = &self.sources[at];
        if matches!(source.head, Head::End) {
            return;
        }
        let is_later = |other: &usize| {
            order(self.sources[*other].head(), source.head(), self.is_reverse).is_ge()
        };
        let place = self.waiting.partition_point(is_later);
        self.waiting.insert(place, at);
    }

    /// Takes the source with the first head out of the queue, if that head is before a key or, if `is_included`, at it.
    fn take_before(&mut self, key: &[u8], is_included: bool) -> Option<usize> {
        self.waiting.pop_if(
            |at| match order(self.sources[*at].head(), key, self.is_reverse) {
                Ordering::Equal => is_included,
                other => other.is_lt(),
            },
        )
    }

    /// Finds the first row of all.
    fn settle(&mut self) {
        self.current = Current::None;
        let hot = self.hot.as_deref();
        if self.failure.is_some() || hot.is_some_and(|hot| !hot.valid() && hot.status().is_err()) {
            return;
        }
        while let Some(&first) = self.waiting.last() {
            let (source, hot) = (
                &mut self.sources[first],
                self.hot.as_deref().filter(|hot| hot.valid()),
            );
            if hot.is_some_and(|hot| order(hot.key(), source.head(), self.is_reverse).is_le()) {
                break;
            }
            if source.row().is_some() {
                self.current = Current::Source(first);
                return;
            }
            if let Err(error) = source.refine(self.cold) {
                self.failure = Some(error);
                return;
            }
            self.waiting.pop();
            self.enqueue(first);
        }
        if self.hot.as_deref().is_some_and(RowCursor::valid) {
            self.current = Current::Hot;
        }
    }

    fn row(&self) -> (&[u8], &[u8]) {
        let row = match self.current {
            Current::None => None,
            Current::Hot => self.hot.as_deref().map(|hot| (hot.key(), hot.value())),
            Current::Source(at) => self.sources[at].row(),
        };
        row.unwrap_or_default()
    }
}

impl RowCursor for Merged<'_> {
    fn valid(&self) -> bool {
        !matches!(self.current, Current::None)
    }

    fn key(&self) -> &[u8] {
        self.row().0
    }

    fn value(&self) -> &[u8] {
        self.row().1
    }

    fn next(&mut self) {
        if !self.valid() {
            return;
        }
        let key = Key::from(self.key());
        if let Some(hot) = self
            .hot
            .as_mut()
            .filter(|_| matches!(self.current, Current::Hot))
        {
            hot.next();
        }
        // A bound that has been passed keeps its key, so the sources go back only after all have been taken.
        let passed: smallvec::SmallVec<usize, 4> =
            std::iter::from_fn(|| self.take_before(&key, true)).collect();
        for at in passed {
            self.sources[at].pass();
            self.enqueue(at);
        }
        self.settle();
    }

    fn seek(&mut self, key: &[u8]) {
        let behind: Vec<usize> =
            match self.valid() && order(self.key(), key, self.is_reverse).is_le() {
                true => std::iter::from_fn(|| self.take_before(key, false)).collect(),
                false => {
                    self.waiting.clear();
                    (0..self.sources.len()).collect()
                }
            };
        for at in behind {
            self.sources[at].restart(Some(key));
            self.enqueue(at);
        }
        if let Some(hot) = &mut self.hot {
            hot.seek(key);
        }
        self.settle();
    }

    fn status(&self) -> Result<(), StoreError> {
        if let Some(failure) = &self.failure {
            return Err(failure.clone().into());
        }
        self.hot.as_deref().map_or(Ok(()), RowCursor::status)
    }
}
