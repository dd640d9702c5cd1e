//! Whether this member can write to the archive. In a cluster, another member takes over from one that cannot.

use std::time::{Duration, Instant};

use parking_lot::Mutex;
use retrograph_server::ArchiveReach;

/// A member fails once its attempts have failed for this long.
const FAILING_TIME: Duration = Duration::from_secs(4);

/// A write counts for this long. That is shorter, so a write that counts has followed the first failure of the other member.
const WRITING_TIME: Duration = Duration::from_secs(3);

/// An attempt has no answer after this time, and the time for its bytes at the slowest rate that is expected of a link.
const SILENT_TIME: Duration = Duration::from_secs(15);
const BYTES_PER_SECOND_MIN: u64 = 32 << 10;

#[derive(Default)]
struct Times {
    written: Option<Instant>,
    /// The first failure since then.
    failed: Option<Instant>,
    /// When the attempt that is under way should have ended.
    overdue: Option<Instant>,
    is_probe_wanted: bool,
}

/// See the module.
#[derive(Default)]
pub(crate) struct Reach(Mutex<Times>);

impl Reach {
    /// Notes an attempt that uploads so many bytes.
    pub(crate) fn begin(&self, bytes: usize) {
        let upload = Duration::from_secs(bytes as u64 / BYTES_PER_SECOND_MIN);
        self.0.lock().overdue = Some(Instant::now() + SILENT_TIME + upload);
    }

    /// Notes that the attempt has ended, and whether the repository has let it down.
    pub(crate) fn end(&self, has_failed: bool) {
        let mut times = self.0.lock();
        let first = times
            .overdue
            .take()
            .map_or_else(Instant::now, |at| at.min(Instant::now()));
        times.failed = times.failed.or(has_failed.then_some(first));
    }

    pub(crate) fn note_written(&self) {
        *self.0.lock() = Times {
            written: Some(Instant::now()),
            ..Times::default()
        };
    }

    pub(crate) fn want_probe(&self) {
        self.0.lock().is_probe_wanted = true;
    }

    /// Whether a segment is to be written even without entries. A repository that can be read may still refuse writes, so only a write
    /// ends a failure.
    pub(crate) fn is_in_doubt(&self) -> bool {
        let times = self.0.lock();
        times.is_probe_wanted || times.failed.is_some()
    }

    pub(crate) fn state(&self) -> ArchiveReach {
        let (times, now) = (self.0.lock(), Instant::now());
        let is_older = |at: Option<Instant>, age| at.is_some_and(|at| now > at + age);
        if is_older(times.failed, FAILING_TIME) || is_older(times.overdue, Duration::ZERO) {
            ArchiveReach::Fails
        } else if times.failed.is_none()
            && times.written.is_some()
            && !is_older(times.written, WRITING_TIME)
        {
            ArchiveReach::Writes
        } else {
            ArchiveReach::Unknown
        }
    }
}
