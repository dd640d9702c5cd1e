//! Which version an instant names, for the instants that were asked for lately.
//!
//! A version holds from its commit up to the next one, which never changes once there is a next one. So a stretch of
//! time, once found in the rows, answers for every instant in it, and tells when its version was committed.

use std::collections::BTreeMap;

use foldhash::fast::RandomState;
use hashbrown::HashMap;
use parking_lot::RwLock;

use crate::ids::{SystemTime, Version};

/// How many stretches are remembered; when there are more, all are forgotten and read again.
const REMEMBERED_MAX: usize = 1 << 16;

/// The stretches that are known.
#[derive(Default)]
pub(crate) struct Moments {
    known: RwLock<Known>,
}

#[derive(Default)]
struct Known {
    /// By the time of the commit: that of the next one, and the version.
    stretches: BTreeMap<SystemTime, (SystemTime, Version)>,
    times: HashMap<Version, SystemTime, RandomState>,
    /// The latest version whose time is known. Its stretch has no end yet.
    latest: Option<(Version, SystemTime)>,
}

impl Moments {
    /// The version at an instant.
    pub fn version_at(&self, time: SystemTime) -> Option<Version> {
        let known = self.known.read();
        let (_, (end, version)) = known.stretches.range(..=time).next_back()?;
        (time < *end).then_some(*version)
    }

    /// When a version was committed.
    pub fn time_of(&self, version: Version) -> Option<SystemTime> {
        let known = self.known.read();
        match known.latest {
            Some((latest, time)) if latest == version => Some(time),
            _ => known.times.get(&version).copied(),
        }
    }

    /// Remembers when a version was committed, unless that is known of a later one.
    pub fn note_latest(&self, version: Version, time: SystemTime) {
        let latest = &mut self.known.write().latest;
        *latest = (*latest).max(Some((version, time)));
    }

    /// Remembers when an earlier version was committed.
    pub fn note_time(&self, version: Version, time: SystemTime) {
        let times = &mut self.known.write().times;
        if times.len() >= REMEMBERED_MAX {
            times.clear();
        }
        times.insert(version, time);
    }

    /// Remembers that a version held from its commit up to the next one.
    pub fn note(&self, version: Version, from: SystemTime, to: SystemTime) {
        let mut known = self.known.write();
        if known.stretches.len() >= REMEMBERED_MAX {
            *known = Known::default();
        }
        known.stretches.insert(from, (to, version));
        known.times.insert(version, from);
    }

    /// Forgets everything.
    pub fn clear(&self) {
        *self.known.write() = Known::default();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{CommitInfo, Graph, Isolation, Reads, Sequence};

    #[test]
    fn an_instant_from_the_last_commit_on_takes_no_row() {
        let graph = Graph::in_memory().unwrap();
        let [first, last] = [(); 2].map(|()| {
            let transaction = graph.begin(Isolation::Snapshot);
            transaction.create_node(Sequence(0), &[], vec![]).unwrap();
            transaction.commit(CommitInfo::default()).unwrap()
        });
        let at = |later| graph.reached_at(SystemTime(last.time.0 + later)).unwrap();
        let before = Reads::of_thread();
        assert_eq!([at(0), at(1)], [Some(last.version); 2]);
        assert_eq!(Reads::of_thread(), before);
        assert_eq!(at(-1), Some(first.version));
        assert_ne!(Reads::of_thread(), before);
    }

    #[test]
    fn a_stretch_answers_for_the_instants_in_it() {
        let moments = Moments::default();
        moments.note(Version(3), SystemTime(30), SystemTime(40));
        moments.note(Version(5), SystemTime(50), SystemTime(51));
        let at = |time| {
            moments
                .version_at(SystemTime(time))
                .map(|version| version.0)
        };
        let found = [29, 30, 39, 40, 49, 50, 51].map(at);
        assert_eq!(found, [None, Some(3), Some(3), None, None, Some(5), None]);
        assert_eq!(moments.time_of(Version(5)), Some(SystemTime(50)));
        assert_eq!(moments.time_of(Version(4)), None);
        for number in 0..=REMEMBERED_MAX as i64 {
            let version = Version(number.unsigned_abs());
            moments.note(version, SystemTime(2 * number), SystemTime(2 * number + 1));
        }
        assert!(moments.known.read().stretches.len() < REMEMBERED_MAX);
        moments.clear();
        assert_eq!(at(30), None);
    }
}
