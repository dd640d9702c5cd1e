//! What the [columns of timelines](crate::valid_time::timeline::columns) tell of elements at the instant of a view.
//!
//! A few elements are judged by their values in these. A block is judged by comparing its pages. Once a view has spent on single
//! elements what that would take for all blocks, it keeps the verdicts of each block that it comes to.

use std::cmp::Ordering;
use std::sync::OnceLock;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

use super::backdated::Backdated;
use super::backdated_elements::{BackdatedBlock, local_of};
use crate::ids::{ElementId, KeyId, SystemTime, Version};
use crate::page_cache::arrays::mask::Mask;
use crate::read::scan::membership::Among;
use crate::read::{RawRead, Result, id_of, place, record_in};
use crate::store::blocks::{BLOCK_IDS, Space};
use crate::valid_time::timeline::columns::{IRREGULAR, KNOWN_KEYS, PERIOD_KEYS};
use crate::value::Value;
use crate::value::column::Column;
use crate::value::condition::Condition;

/// A block is judged in the time of so many single elements.
const IDS_PER_BLOCK: u64 = 32;

/// To begin with some elements takes as long as to judge so many.
const IDS_PER_CALL: u64 = 16;

/// How a view shows an element.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// As its rows have it, if they do.
    Stored,
    /// It does not hold.
    Absent,
    /// It is backdated, and as the newer view has it.
    Newer,
    /// It has to be looked at by itself.
    Unsure,
}

/// The verdicts of a block, each as two bits in two words side by side.
pub(crate) struct BlockVerdicts([[u64; 2]; BLOCK_IDS as usize / 64]);

impl Verdict {
    /// Two words that have its bits in all places.
    const fn words(self) -> [u64; 2] {
        let number = self as u64;
        [(number & 1).wrapping_neg(), (number >> 1).wrapping_neg()]
    }

    /// Puts it into some places of two words.
    fn put(self, words: &mut [u64; 2], places: u64) {
        for (word, own) in words.iter_mut().zip(self.words()) {
            *word = *word & !places | own & places;
        }
    }
}

impl BlockVerdicts {
    const STORED: Self = Self([[0; 2]; _]);

    #[inline]
    fn get(&self, local: usize) -> Verdict {
        use Verdict::{Absent, Newer, Stored, Unsure};
        // Without a branch, which would often be mispredicted.
        let [low, high] = self.0[local / 64].map(|word| word >> (local % 64) & 1);
        [Stored, Absent, Newer, Unsure][(high << 1 | low) as usize]
    }

    fn set(&mut self, elements: &Mask, verdict: Verdict) {
        for (words, bits) in self.0.iter_mut().zip(elements.words()) {
            verdict.put(words, *bits);
        }
    }

    pub fn set_one(&mut self, local: usize, verdict: Verdict) {
        verdict.put(&mut self.0[local / 64], 1 << (local % 64));
    }

    /// The elements that have a verdict.
    pub fn with(&self, verdict: Verdict) -> Mask {
        let (mut found, [low, high]) = (Mask::default(), verdict.words());
        for (bits, words) in found.words_mut().iter_mut().zip(&self.0) {
            *bits = !(words[0] ^ low | words[1] ^ high);
        }
        found
    }
}

/// None where a page was missing.
type KeptVerdicts = OnceLock<Option<Box<BlockVerdicts>>>;

/// What a view has judged of one space.
#[derive(Default)]
pub(crate) struct Judged {
    /// How many single elements.
    count: AtomicU64,
    blocks: OnceLock<Box<[KeptVerdicts]>>,
}

impl RawRead {
    /// The verdict of each of some elements of a space; `None` if all are as stored.
    pub(crate) fn verdicts<T: Copy + Into<ElementId>>(
        &self,
        space: Space,
        ids: &[T],
    ) -> Result<Option<Vec<Verdict>>> {
        let written = self.written_among(space, ids);
        let mut verdicts = match self.is_without_times(space) {
            true if written.is_empty() => return Ok(None),
            true => vec![Verdict::Stored; ids.len()],
            false => match self.by_kept_blocks(space, ids) {
                Some(verdicts) => verdicts,
                None => self.by_values(space, ids)?,
            },
        };
        for at in written {
            verdicts[at] = Verdict::Unsure;
        }
        // Looking at all is quicker than stopping early.
        let are_stored = (verdicts.iter()).fold(true, |all, it| all & (*it == Verdict::Stored));
        Ok((!are_stored).then_some(verdicts))
    }

    /// Those of a block; `None` if a page is missing.
    pub(crate) fn block_verdicts(&self, space: Space, block: u64) -> Option<BlockVerdicts> {
        let mut verdicts = self.by_pages(space, block)?;
        if let Some(own) = self.written_in(space) {
            let mut written = Mask::default();
            own.with(|overlay, _| {
                let ids = overlay.ids_from(space, block * BLOCK_IDS);
                ids.take_while(|id| id / BLOCK_IDS == block)
                    .for_each(|id| written.set(local_of(id), true));
            });
            verdicts.set(&written, Verdict::Unsure);
        }
        Some(verdicts)
    }

    /// Verdicts without regard to own writes, if those of blocks are kept by now.
    fn by_kept_blocks<T: Copy + Into<ElementId>>(
        &self,
        space: Space,
        ids: &[T],
    ) -> Option<Vec<Verdict>> {
        let judged = &self.moment.as_ref()?.judged[space as usize];
        if judged.blocks.get().is_none() {
            let more = ids.len() as u64 + IDS_PER_CALL;
            let blocks = self.replica.blocks.read().ids_end(space) / BLOCK_IDS;
            if judged.count.fetch_add(more, Relaxed) + more < blocks * IDS_PER_BLOCK {
                return None;
            }
            (judged.blocks).get_or_init(|| (0..blocks).map(|_| OnceLock::new()).collect());
        }
        let (kept, mut verdicts) = (judged.blocks.get()?, vec![Verdict::Stored; ids.len()]);
        let ids = ids.iter().copied().map(id_of);
        for (id, verdict) in ids.clone().zip(&mut verdicts) {
            let block = id / BLOCK_IDS;
            let of_block = kept.get(usize::try_from(block).ok()?)?;
            let of_block = of_block.get_or_init(|| self.by_pages(space, block).map(Box::new));
            *verdict = of_block.as_ref()?.get(local_of(id));
        }
        self.note_ids(
            record_in(space),
            ids.filter(|id| self.is_timed_at(space, *id)),
        );
        Some(verdicts)
    }

    /// The same by the values of each.
    fn by_values<T: Copy + Into<ElementId>>(
        &self,
        space: Space,
        ids: &[T],
    ) -> Result<Vec<Verdict>> {
        let mut verdicts = vec![Verdict::Stored; ids.len()];
        let Some(SystemTime(instant)) = self.valid_instant() else {
            return Ok(verdicts);
        };
        let (backdated, mut timed, mut told_backdated) =
            (self.backdated_in(space), Vec::new(), Vec::new());
        for (at, &id) in ids.iter().enumerate() {
            match backdated.and_then(|backdated| backdated.elements.only_touch(id.into())) {
                Some(only) => told_backdated.push((at, only)),
                None if self.is_timed_at(space, id_of(id)) => timed.push(at),
                None => {}
            }
        }
        let timed_ids = timed.iter().map(|at| ids[*at]).collect();
        let bounds = self.bounds_of(space, timed_ids, PERIOD_KEYS)?;
        for (at, bounds) in timed.into_iter().zip(bounds) {
            verdicts[at] = match bounds {
                (Some(IRREGULAR), _) => Verdict::Unsure,
                (Some(first), _) if first > instant => Verdict::Absent,
                (_, Some(last)) if last < instant => Verdict::Absent,
                _ => Verdict::Stored,
            };
        }
        let Some(Backdated { newer, .. }) = backdated else {
            return Ok(verdicts);
        };
        let told_ids = told_backdated.iter().map(|(at, _)| ids[*at]).collect();
        let bounds = newer.bounds_of(space, told_ids, KNOWN_KEYS)?;
        for ((at, only), bounds) in told_backdated.into_iter().zip(bounds) {
            verdicts[at] = match bounds {
                (Some(first), last) if (first..=last.unwrap_or(i64::MAX)).contains(&instant) => {
                    Verdict::Newer
                }
                (Some(first), _)
                    if only.is_some_and(|time| first < time.0)
                        && !self.is_stored(ids[at].into())? =>
                {
                    Verdict::Absent
                }
                _ => Verdict::Unsure,
            };
        }
        Ok(verdicts)
    }

    /// Whether the rows of the view have an element.
    fn is_stored(&self, element: ElementId) -> Result<bool> {
        let (space, id) = place(element);
        if self.rows == Version(0) {
            return Ok(false);
        }
        // That page is far smaller than the one of the records.
        if space == Space::Relationships
            && let Some(found) = self.page_cache().ends(id / BLOCK_IDS, self.rows)
        {
            return Ok(found.page.get(id % BLOCK_IDS, self.rows.0).is_some());
        }
        self.replica.has_record(element, self.rows)
    }

    /// The verdicts of a block by its pages, without regard to own writes.
    fn by_pages(&self, space: Space, block: u64) -> Option<BlockVerdicts> {
        let (SystemTime(instant), mut verdicts) = (self.valid_instant()?, BlockVerdicts::STORED);
        if self.is_timed_at(space, block * BLOCK_IDS) {
            let [first, last] = PERIOD_KEYS.map(|key| self.compared(space, block, key));
            let (first, last) = first.zip(last)?;
            verdicts.set(&first(Ordering::Greater, instant), Verdict::Absent);
            verdicts.set(&last(Ordering::Less, instant), Verdict::Absent);
            verdicts.set(&first(Ordering::Equal, IRREGULAR), Verdict::Unsure);
        }
        let Some(backdated) = self.backdated_in(space) else {
            return Some(verdicts);
        };
        let Some(BackdatedBlock {
            all,
            repeated,
            since,
        }) = backdated.elements.block(space, block)
        else {
            return Some(verdicts);
        };
        let [first, last] = KNOWN_KEYS.map(|key| backdated.newer.compared(space, block, key));
        let stored = self.members(Among::all(space), block, self.rows);
        let ((first, last), stored) = first.zip(last).zip(stored)?;
        // A period that began before the backdated commit of its element was stated by a backdated one. If there is no other, and the rows of the view
        // lack the element, that period is all there is.
        let mut stated_once = first(Ordering::Less, since.0);
        stated_once &= &all;
        stated_once.remove(repeated.words());
        stated_once.remove(stored.words());
        let mut holding = first(Ordering::Less, instant.saturating_add(1));
        holding &= &all;
        holding.remove(last(Ordering::Less, instant).words());
        verdicts.set(&all, Verdict::Unsure);
        verdicts.set(&stated_once, Verdict::Absent);
        verdicts.set(&holding, Verdict::Newer);
        Some(verdicts)
    }

    /// What gives the elements of a block whose integers in a column are on one side of another, if there is a page.
    fn compared(
        &self,
        space: Space,
        block: u64,
        key: KeyId,
    ) -> Option<impl Fn(Ordering, i64) -> Mask> {
        let (found, Version(version)) = (
            self.page_cache().column(space, key, block, self.rows)?,
            self.rows,
        );
        Some(move |side, value| {
            let condition = Condition {
                key,
                side,
                or_equal: false,
                value: Value::Int(value),
            };
            found.page.meeting(&condition, version)
        })
    }

    /// What some elements have in two columns of their timelines.
    fn bounds_of<T: Copy + Into<ElementId>>(
        &self,
        space: Space,
        ids: Vec<T>,
        keys: [KeyId; 2],
    ) -> Result<impl Iterator<Item = (Option<i64>, Option<i64>)> + use<T>> {
        let mut columns = [Column::default(), Column::default()];
        for (key, column) in keys.into_iter().zip(&mut columns) {
            if !ids.is_empty() {
                self.stored_properties(space, &ids, key, column)?;
            }
        }
        Ok((0..ids.len()).map(move |row| (integer(&columns[0], row), integer(&columns[1], row))))
    }
}

#[inline]
fn integer(column: &Column, row: usize) -> Option<i64> {
    match column {
        Column::Int { values, nulls } => {
            (!nulls.as_ref().is_some_and(|nulls| nulls.contains(row))).then(|| values[row])
        }
        _ => match column.get(row) {
            Value::Int(value) => Some(value),
            _ => None,
        },
    }
}
