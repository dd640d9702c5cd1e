//! The times of commits, for those who ask for many.
//!
//! The rows of times lie in the order of the versions, so one pass reads those of a *span* of versions in the time of a few single ones. That
//! is done for one in some misses, so spans cost at most about as much as the misses did, however few of them are asked again.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU32, Ordering};

use foldhash::fast::RandomState;
use hashbrown::HashMap;
use parking_lot::{RwLock, RwLockReadGuard};

use super::replica::Replica;
use crate::error::GraphError;
use crate::ids::{SystemTime, Version};
use crate::log::commit::CommitHeader;
use crate::store::kv::Family;
use crate::store::rows::entry::{CommitRow, commit_key, read_time_key, time_key, time_prefix};
use crate::store::rows::meta::read_integer;
use crate::store::rows::prefix_end;

/// The versions of a span. The first begins with version 1.
const SPAN_VERSIONS: u64 = 256;

/// How many spans are kept: 16 MiB.
const SPANS_MAX: usize = 8_192;

/// For one in so many versions that are read one by one, the span is read.
const MISSES_PER_SPAN: u32 = 16;

/// The spans that were read.
#[derive(Default)]
pub(crate) struct CommitTimes {
    spans: RwLock<Spans>,
    misses: AtomicU32,
}

#[derive(Default)]
struct Spans {
    /// By their numbers.
    times: HashMap<u64, Box<[SystemTime]>, RandomState>,
    /// Their numbers, by their first times.
    numbers: BTreeMap<SystemTime, u64>,
}

/// The number of the span of a version, and its place within. Version 0 is in one that is never whole.
const fn locate(version: Version) -> (u64, usize) {
    let before = version.0.wrapping_sub(1);
    (before / SPAN_VERSIONS, (before % SPAN_VERSIONS) as usize)
}

impl Spans {
    fn time_of(&self, version: Version) -> Option<SystemTime> {
        let (span, place) = locate(version);
        Some(self.times.get(&span)?[place])
    }

    /// Keeps a span, if need be in place of the oldest.
    fn keep(&mut self, span: u64, times: Box<[SystemTime]>) {
        if self.times.len() >= SPANS_MAX
            && let Some((_, oldest)) = self.numbers.pop_first()
        {
            self.times.remove(&oldest);
        }
        self.numbers.insert(times[0], span);
        self.times.insert(span, times);
    }
}

impl CommitTimes {
    /// When a version was committed.
    pub fn time_of(&self, version: Version) -> Option<SystemTime> {
        self.spans.read().time_of(version)
    }

    /// The version at an instant, if that lies between two commits of a span.
    pub fn version_at(&self, time: SystemTime) -> Option<Version> {
        let spans = self.spans.read();
        let (_, span) = spans.numbers.range(..=time).next_back()?;
        let reached = spans.times.get(span)?.partition_point(|own| *own <= time) as u64;
        (reached < SPAN_VERSIONS).then_some(Version(span * SPAN_VERSIONS + reached))
    }

    /// Forgets them.
    pub fn clear(&self) {
        *self.spans.write() = Spans::default();
    }
}

impl Replica {
    /// The time of each of some versions.
    pub fn version_times(&self, versions: &[Version]) -> Result<Vec<SystemTime>, GraphError> {
        let mut times = Vec::with_capacity(versions.len());
        let mut spans = self.commit_times.spans.read();
        for run in versions.chunk_by(Version::eq) {
            let time = match spans.time_of(run[0]) {
                Some(time) => time,
                None => RwLockReadGuard::unlocked(&mut spans, || self.version_time(run[0]))?,
            };
            times.resize(times.len() + run.len(), time);
        }
        Ok(times)
    }

    /// Notes that the time of a version was read by itself.
    pub(crate) fn note_time_missed(&self, version: Version) -> Result<(), GraphError> {
        let (kept, (span, _)) = (&self.commit_times, locate(version));
        if span < self.latest().0 / SPAN_VERSIONS
            && kept.misses.fetch_add(1, Ordering::Relaxed) % MISSES_PER_SPAN == MISSES_PER_SPAN - 1
            && let Some(times) = self.read_span(span)?
        {
            kept.spans.write().keep(span, times);
        }
        Ok(())
    }

    /// The time of a commit; `None` for version 0. Reads of the present need the times of old commits, so no cold file is read.
    pub(super) fn stored_time(&self, version: Version) -> Result<Option<SystemTime>, GraphError> {
        self.check_readable(version)?;
        let mut header = None;
        self.store
            .get_with(Family::Entry, &commit_key(version), &mut |bytes| {
                header =
                    Some(CommitRow::decode(bytes).and_then(|row| CommitHeader::decode(row.header)));
            })?;
        match header {
            Some(Ok(header)) => Ok(Some(header.time)),
            Some(Err(error)) => Err(GraphError::corrupt(format!("commit {version}"), error)),
            None if version == Version(0) => Ok(None),
            None => self.search_time(version),
        }
    }

    /// Finds the time of a version by bisecting the rows that are ordered by time.
    fn search_time(&self, version: Version) -> Result<Option<SystemTime>, GraphError> {
        let first = time_prefix();
        let mut rows = self
            .store
            .scan(Family::Entry, &first, &prefix_end(&first), false)?;
        let (mut low, mut high) = (i64::MIN, self.applied().time.0);
        while low <= high {
            let middle = i64::midpoint(low, high);
            rows.seek(&time_key(SystemTime(middle)));
            rows.status()?;
            let found = rows
                .valid()
                .then(|| read_integer(rows.value()))
                .transpose()?;
            match found.map(|found| found.cmp(&version.0)) {
                Some(std::cmp::Ordering::Equal) => return Ok(Some(read_time_key(rows.key())?)),
                Some(std::cmp::Ordering::Less) => low = read_time_key(rows.key())?.0 + 1,
                _ if middle == low => break,
                _ => high = middle - 1,
            }
        }
        Ok(None)
    }

    /// The times of a span; `None` unless each of its versions has a row.
    fn read_span(&self, span: u64) -> Result<Option<Box<[SystemTime]>>, GraphError> {
        let first = span * SPAN_VERSIONS + 1;
        let Some(time) = self.stored_time(Version(first))? else {
            return Ok(None);
        };
        let (lower, upper) = (time_key(time), prefix_end(&time_prefix()));
        let mut rows = self.store.scan(Family::Entry, &lower, &upper, false)?;
        let mut times = Vec::with_capacity(SPAN_VERSIONS as usize);
        for version in first..first + SPAN_VERSIONS {
            if !rows.valid() || read_integer(rows.value())? != version {
                rows.status()?;
                return Ok(None);
            }
            times.push(read_time_key(rows.key())?);
            rows.next();
        }
        Ok(Some(times.into()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{CommitInfo, Graph, Isolation, Reads, Sequence};

    #[test]
    fn spans_tell_of_versions_and_instants_what_rows_do() {
        let graph = Graph::in_memory().unwrap();
        let commits = Vec::from_iter((0..2 * SPAN_VERSIONS + 9).map(|_| {
            let transaction = graph.begin(Isolation::Snapshot);
            transaction.create_node(Sequence(0), &[], vec![]).unwrap();
            transaction.commit(CommitInfo::default()).unwrap()
        }));
        let replica = graph.replica();
        for rows_max in [u64::MAX, 50] {
            replica.moments.clear();
            let before = Reads::of_thread();
            for pair in commits.windows(2).rev() {
                let (version, time) = (pair[0].version, pair[0].time);
                assert_eq!(replica.version_times(&[version; 2]).unwrap(), [time; 2]);
                for instant in [time.0, pair[1].time.0 - 1] {
                    assert_eq!(replica.version_at(SystemTime(instant)).unwrap(), version);
                }
            }
            assert!(Reads::of_thread().rows - before.rows < rows_max);
        }
    }

    #[test]
    fn the_oldest_span_makes_way() {
        let mut spans = Spans::default();
        for span in 0..=SPANS_MAX as u64 {
            spans.keep(span, [SystemTime(span.cast_signed())].into());
        }
        assert_eq!([spans.times.len(), spans.numbers.len()], [SPANS_MAX; 2]);
        let first_of = |span| spans.time_of(Version(span * SPAN_VERSIONS + 1));
        assert_eq!([0, 1].map(first_of), [None, Some(SystemTime(1))]);
    }
}
