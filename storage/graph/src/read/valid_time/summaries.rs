//! Summaries of the versions of an element that has many: of which instants they say anything.
//!
//! The last word on an instant counts, and any later version may have it. So versions are read from the last one backwards, leaving out
//! those whose summary has nothing of what is asked. A summary is of some versions in a row, or of some summaries in a row. They are
//! made once many versions had to be read, and stay true, as those have ended.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use parking_lot::RwLock;

use crate::ids::{ElementId, SystemTime, Version};
use crate::log::replica::Replica;
use crate::read::{Life, Result};
use crate::store::encoding::DecodeError;
use crate::store::encoding::record::RecordRef;
use crate::valid_time::timeline::encoded::{Content, Encoded};
use crate::valid_time::timeline::{Period, ended_by};

/// A summary is of so many versions at most,
const VERSIONS_MAX: usize = 8;

/// or of so many summaries.
const PARTS: usize = 8;

/// So many versions that were read without a summary get one.
const SUMMARIZED_FROM: usize = 32;

/// A timeline of so many bytes gets offsets.
const LONG_BYTES: usize = 1 << 10;

/// What summaries may take, and offsets again. When there is more, all are forgotten and made anew.
const KEPT_BYTES_MAX: usize = 32 << 20;

/// What some versions of an element speak of. Periods ascend and do not touch.
pub(crate) struct Summary {
    /// Up to the next version of the element.
    versions: Range<Version>,
    /// The instants of which one of them says something; no earlier version has the last word there.
    pub spoken: Box<[Period]>,
    /// Among these are all at which one says that the element does not hold.
    pub absent: Box<[Period]>,
    parts: Vec<Arc<Self>>,
    /// How many levels of parts it has.
    height: u8,
    /// What it takes with them.
    bytes: usize,
}

impl Summary {
    fn new(
        versions: Range<Version>,
        periods: [Vec<Period>; 2],
        parts: Vec<Arc<Self>>,
    ) -> Arc<Self> {
        let [spoken, absent] = periods.map(united);
        let own = size_of::<Self>() + 24 + size_of_val(&*spoken) + size_of_val(&*absent);
        Arc::new(Self {
            height: parts.first().map_or(0, |part| part.height + 1),
            bytes: own + bytes_of(&parts),
            versions,
            spoken,
            absent,
            parts,
        })
    }

    /// The period around an instant of which none of the versions speaks, if there is one.
    pub fn silence_around(&self, instant: SystemTime) -> Option<Period> {
        let (before, behind) = self.spoken.split_at(ended_by(&self.spoken, instant));
        let from = before
            .last()
            .and_then(|last| last.to)
            .unwrap_or(Period::ALWAYS.from);
        let to = behind.first().map(|next| next.from);
        Some(Period { from, to }).filter(|silence| silence.contains(instant))
    }
}

fn bytes_of(summaries: &[Arc<Summary>]) -> usize {
    summaries.iter().map(|summary| summary.bytes).sum()
}

/// From the first version of some summaries up to the end of the last.
fn versions_of(summaries: &[Arc<Summary>]) -> Option<Range<Version>> {
    Some(summaries.first()?.versions.start..summaries.last()?.versions.end)
}

/// The longest periods that some make together.
fn united(mut periods: Vec<Period>) -> Box<[Period]> {
    periods.sort_by_key(|period| period.from);
    periods.dedup_by(|next, before| {
        let is_joined = before.to.is_none_or(|to| next.from <= to);
        if is_joined {
            before.to = before.to.zip(next.to).map(|(one, other)| one.max(other));
        }
        is_joined
    });
    periods.into()
}

/// Appends a summary to those of earlier versions, and makes one of each [`PARTS`] that are equally high.
fn append(summaries: &mut Vec<Arc<Summary>>, summary: Arc<Summary>) {
    let height = summary.height;
    summaries.push(summary);
    if let Some(first) = summaries.len().checked_sub(PARTS)
        && summaries[first].height == height
        && let Some(versions) = versions_of(&summaries[first..])
    {
        let parts = summaries.split_off(first);
        let spoken = parts
            .iter()
            .flat_map(|part| &part.spoken)
            .copied()
            .collect();
        let absent = parts
            .iter()
            .flat_map(|part| &part.absent)
            .copied()
            .collect();
        append(summaries, Summary::new(versions, [spoken, absent], parts));
    }
}

/// Values with the bytes that each takes.
struct Kept<K, V> {
    values: BTreeMap<K, (V, usize)>,
    bytes: usize,
}

impl<K, V> Default for Kept<K, V> {
    fn default() -> Self {
        let values = BTreeMap::new();
        Self { values, bytes: 0 }
    }
}

impl<K: Ord, V: Clone> Kept<K, V> {
    fn get(&self, key: &K) -> Option<V> {
        Some(self.values.get(key)?.0.clone())
    }

    fn keep(&mut self, key: K, value: V, bytes: usize) {
        let bytes = bytes + 2 * size_of::<(K, V, usize)>();
        self.bytes -= self.values.remove(&key).map_or(0, |(_, bytes)| bytes);
        if self.bytes + bytes > KEPT_BYTES_MAX {
            *self = Self::default();
        }
        self.bytes += bytes;
        self.values.insert(key, (value, bytes));
    }
}

/// An element, and the version since which it has a record.
type RecordKey = (ElementId, Version);

/// What is kept of long histories.
#[derive(Default)]
pub(crate) struct Summaries {
    /// Of an element, those that are no part of another, in their order.
    of_versions: RwLock<Kept<ElementId, Vec<Arc<Summary>>>>,
    /// Of the timeline of a record.
    offsets: RwLock<Kept<RecordKey, Arc<[u8]>>>,
}

impl Summaries {
    /// Forgets them.
    pub fn clear(&self) {
        *self.of_versions.write() = Kept::default();
        *self.offsets.write() = Kept::default();
    }

    fn of(&self, element: ElementId) -> Vec<Arc<Summary>> {
        self.of_versions.read().get(&element).unwrap_or_default()
    }

    /// Whether an element was found to have many versions or a long timeline.
    pub(super) fn is_long(&self, element: ElementId) -> bool {
        let records = (element, Version(0))..=(element, Version::MAX);
        let has_offsets = self.offsets.read().values.range(records).next().is_some();
        has_offsets || self.of_versions.read().values.contains_key(&element)
    }
}

impl Replica {
    /// Hands the timeline of a record to `read`, if it has one; a long one with its offsets.
    pub(super) fn with_timeline<T>(
        &self,
        element: ElementId,
        record: &RecordRef<'_>,
        read: impl FnOnce(Option<Encoded<'_>>) -> std::result::Result<T, DecodeError>,
    ) -> Result<T> {
        let timeline = match Encoded::in_record(record)? {
            Some(long) if long.bytes.len() >= LONG_BYTES => long,
            other => return Ok(read(other)?),
        };
        let (kept, key) = (&self.summaries.offsets, (element, record.from()));
        let known = kept.read().get(&key);
        let offsets = match known {
            Some(offsets) => offsets,
            None => {
                let offsets = timeline.offsets()?;
                kept.write().keep(key, Arc::clone(&offsets), offsets.len());
                offsets
            }
        };
        let offsets = &offsets;
        Ok(read(Some(Encoded {
            offsets,
            ..timeline
        }))?)
    }

    /// The versions of an element that were in force within a range, as far as they are kept.
    pub(crate) fn backwards(&self, element: ElementId, versions: Range<Version>) -> Backwards<'_> {
        Backwards {
            replica: self,
            element,
            left: versions.start.max(self.horizon())..versions.end,
            summaries: self.summaries.of(element),
        }
    }

    /// Sees to it that the versions of an element within a range have summaries, but for the last of all.
    fn summarize(&self, element: ElementId, versions: &Range<Version>) -> Result<()> {
        let mut summaries = self.summaries.of(element);
        let (mut first, mut last) = (versions.start, versions.end.min(self.latest()));
        match versions_of(&summaries) {
            Some(known) if known.start <= first => first = known.end,
            // They only grow at their end. So they begin twice as far back, in case that questions go on in that direction.
            Some(known) => {
                summaries.clear();
                last = last.max(known.end);
                first = Version(first.0.saturating_sub(last.0 - first.0));
            }
            None => {}
        }
        let lives = self.lives(element, first..=last.max(first), spoken_and_absent)?;
        for start in (1..lives.len()).step_by(VERSIONS_MAX) {
            let pairs = lives[start - 1..].windows(2).take(VERSIONS_MAX);
            let since = Period::since(self.version_time(lives[start - 1].from)?);
            let ([mut spoken, mut absent], begun) = ([vec![since], Vec::new()], first);
            for pair in pairs {
                spoken.extend(&pair[0].state[0]);
                absent.extend(&pair[0].state[1]);
                if let Some(deleted) = pair[0].to.filter(|to| *to < pair[1].from) {
                    absent.push(Period::since(self.version_time(deleted)?));
                }
                first = pair[1].from;
            }
            let summary = Summary::new(begun..first, [spoken, absent], Vec::new());
            append(&mut summaries, summary);
        }
        let bytes = bytes_of(&summaries);
        self.summaries
            .of_versions
            .write()
            .keep(element, summaries, bytes);
        Ok(())
    }
}

/// The periods of which a record says something if they are before its commit, and those in which it has the element absent.
fn spoken_and_absent(record: &RecordRef<'_>) -> Result<[Vec<Period>; 2]> {
    let (mut spoken, mut absent) = (Vec::new(), Vec::new());
    let timeline = Encoded::in_record(record)?.unwrap_or(Encoded::PLAIN);
    for is_ahead in [true, false] {
        timeline.each(is_ahead, Period::ALWAYS, |piece, content| {
            let is_said = is_ahead || content != Content::Silent;
            spoken.extend((is_said && !is_ahead).then_some(piece));
            absent.extend((is_said && !content.holds()).then_some(piece));
            Ok(())
        })?;
    }
    Ok([spoken, absent])
}

/// The versions of an element, from later to earlier ones.
pub(crate) struct Backwards<'r> {
    replica: &'r Replica,
    element: ElementId,
    /// The versions of the graph that are not passed yet.
    left: Range<Version>,
    /// Nor are these, in their order.
    summaries: Vec<Arc<Summary>>,
}

impl Backwards<'_> {
    /// The next ones, in their order, with what `read` makes of each record; `None` behind the first. Those are left out whose summary
    /// `settles` what is asked of them. It is told whether all of them count, or some are behind the range.
    pub fn next<T>(
        &mut self,
        mut settles: impl FnMut(&Summary, bool) -> bool,
        read: impl Fn(&RecordRef<'_>) -> Result<T>,
    ) -> Result<Option<Vec<Life<T>>>> {
        let first = loop {
            let left = &mut self.left;
            if left.is_empty() {
                return Ok(None);
            }
            let Some(last) = self.summaries.pop_if(|last| last.versions.end >= left.end) else {
                break versions_of(&self.summaries).map_or(left.start, |known| known.end);
            };
            let Range { start, end } = last.versions;
            if start >= left.end || (start >= left.start && settles(&last, end == left.end)) {
                left.end = left.end.min(start);
            } else if last.parts.is_empty() {
                break start;
            } else {
                self.summaries.extend_from_slice(&last.parts);
            }
        };
        let versions = first.max(self.left.start)..self.left.end;
        self.left.end = versions.start;
        let range = versions.start..=Version(versions.end.0 - 1);
        let lives = self.replica.lives(self.element, range, read)?;
        if lives.len() >= SUMMARIZED_FROM {
            self.replica.summarize(self.element, &versions)?;
        }
        Ok(Some(lives))
    }
}
