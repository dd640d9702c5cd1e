//! The last entries of a log, kept at hand: each is read again at once, to be sent to the others and to be applied.

use std::collections::VecDeque;
use std::ops::Range;

use crate::types::{LogEntry, LogIndex};

/// How many bytes of payloads are kept at most. Large entries take long to write, and little longer to read.
const BYTES_MAX: usize = 256 << 10;

/// See the module. The entries are dense.
#[derive(Default)]
pub(crate) struct Recent {
    entries: VecDeque<LogEntry>,
    bytes: usize,
    /// Up to where the log was committed last.
    committed: LogIndex,
    last: LogIndex,
}

impl Recent {
    pub(crate) fn append(&mut self, entries: &[LogEntry]) {
        for entry in entries {
            if self.last.next() != entry.index {
                self.clear();
            }
            self.last = entry.index;
            self.bytes += entry.payload.len();
            self.entries.push_back(entry.clone());
        }
        while self.bytes > BYTES_MAX {
            self.drop_first();
        }
    }

    /// Notes how far the log is committed. What was so before has been read for applying by now.
    pub(crate) fn commit(&mut self, index: LogIndex) {
        let before = std::mem::replace(&mut self.committed, index);
        self.drop_to(before);
    }

    pub(crate) fn committed(&self) -> LogIndex {
        self.committed
    }

    /// The last entry that was appended.
    pub(crate) fn last(&self) -> LogIndex {
        self.last
    }

    pub(crate) fn drop_to(&mut self, index: LogIndex) {
        while self.entries.front().is_some_and(|it| it.index <= index) {
            self.drop_first();
        }
    }

    pub(crate) fn clear(&mut self) {
        self.entries.clear();
        self.bytes = 0;
    }

    /// The entries of a range, if all are here.
    pub(crate) fn get(&self, Range { start, end }: Range<LogIndex>) -> Option<Vec<LogEntry>> {
        let first = self.entries.front()?.index;
        let place = |index: LogIndex| usize::try_from(index.0.checked_sub(first.0)?).ok();
        let (start, end) = (place(start)?, place(end)?);
        (start <= end && end <= self.entries.len())
            .then(|| self.entries.range(start..end).cloned().collect())
    }

    fn drop_first(&mut self) {
        let first = self.entries.pop_front();
        self.bytes -= first.map_or(0, |first| first.payload.len());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::Term;

    fn entries(indexes: Range<u64>, bytes: usize) -> Vec<LogEntry> {
        let entry = |index| LogEntry {
            index: LogIndex(index),
            term: Term(1),
            payload: vec![7; bytes].into(),
        };
        indexes.map(entry).collect()
    }

    #[test]
    fn a_range_is_given_whole_or_not_at_all() {
        let mut recent = Recent::default();
        let get = |recent: &Recent, start, end| recent.get(LogIndex(start)..LogIndex(end));
        recent.append(&entries(1..6, 10));
        assert_eq!(get(&recent, 2, 6), Some(entries(2..6, 10)));
        assert_eq!(get(&recent, 2, 7), None);
        recent.commit(LogIndex(3));
        assert_eq!(get(&recent, 1, 4), Some(entries(1..4, 10)));
        recent.commit(LogIndex(5));
        assert_eq!(get(&recent, 3, 6), None);
        assert_eq!(get(&recent, 4, 6), Some(entries(4..6, 10)));
        // The log goes on behind an image.
        recent.append(&entries(20..22, 10));
        assert_eq!(get(&recent, 4, 6), None);
        recent.append(&entries(22..24, BYTES_MAX));
        assert_eq!(get(&recent, 22, 24), None);
        assert_eq!(get(&recent, 23, 24), Some(entries(23..24, BYTES_MAX)));
    }
}
