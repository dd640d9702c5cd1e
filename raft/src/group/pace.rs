//! When a leader sends to a follower: at once what a commit or a read waits for, the rest a moment later and together.
//!
//! openraft tells every follower of every commit, and sends every entry to all as soon as it can. With small entries most of
//! the work of a cluster is then in messages and syncs that nobody waits for. So
//!
//! - that the log is committed further is said with the next entries, if these come soon;
//! - a follower whose answer came when a majority had the entries already gets the next ones after a few pauses, but as
//!   soon as an entry has waited through a whole pause for its majority. If one of the quicker members has stalled, this
//!   follower is among the quick from then on.
//!
//! Neither holds while a read at another member waits for entries.
//!
//! A follower is sent one request at a time, so what is proposed while entries wait for their majority could not be sent
//! anyway. The leader [collects](collect) it meanwhile, and has one sync for it in place of many.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use futures_util::{Stream, StreamExt, stream};
use openraft::raft::AppendEntriesRequest;
use tokio::sync::Notify;

use super::log::{Commits, GroupRows};
use super::types::{self, Types};
use crate::types::{LogEntry, LogIndex};

/// For how long something is held back at a time, and how often.
const PAUSE: Duration = Duration::from_millis(2);
const PAUSES_MAX: u32 = 6;

/// A follower that is sent so many entries or bytes at once has no time to lose.
const MANY_ENTRIES: usize = 128;
const MANY_BYTES: usize = 128 << 10;

type Append = AppendEntriesRequest<Types>;

/// Waits until the entries in the log have their majority, or for as long as a follower may be kept waiting.
pub(crate) async fn collect(commits: &Commits) {
    // Without a majority the next are appended all the same.
    let _ = tokio::time::timeout(PAUSE * PAUSES_MAX, commits.until_all()).await;
}

/// What reads at other members wait for.
#[derive(Default)]
pub(crate) struct Awaited {
    index: AtomicU64,
    raised: Notify,
}

impl Awaited {
    /// Says that a member waits to hear that the log is committed up to an entry.
    pub(crate) fn raise(&self, index: LogIndex) {
        self.index.fetch_max(index.0, Ordering::AcqRel);
        self.raised.notify_waiters();
    }

    /// Pauses, but not while a read waits for more than a follower was told. Returns whether one does.
    async fn pause(&self, told: LogIndex) -> bool {
        let is_awaited = async {
            loop {
                let raised = self.raised.notified();
                if self.index.load(Ordering::Acquire) > told.0 {
                    return;
                }
                raised.await;
            }
        };
        tokio::time::timeout(PAUSE, is_awaited).await.is_ok()
    }
}

/// The pace of one follower.
pub(crate) struct Pace {
    rows: GroupRows,
    awaited: Arc<Awaited>,
    /// Whether nobody waited for its last answer.
    is_spare: AtomicBool,
}

impl Pace {
    pub(crate) fn new(rows: GroupRows, awaited: Arc<Awaited>) -> Arc<Self> {
        let is_spare = AtomicBool::new(false);
        Arc::new(Self {
            rows,
            awaited,
            is_spare,
        })
    }

    /// The last of some entries that are sent, if they are so few that the next may wait.
    pub(crate) fn last_of_few(entries: &[LogEntry]) -> Option<LogIndex> {
        let bytes: usize = entries.iter().map(|entry| entry.payload.len()).sum();
        let are_few = entries.len() < MANY_ENTRIES && bytes < MANY_BYTES;
        entries.last().filter(|_| are_few).map(|last| last.index)
    }

    /// Notes that the follower has just acknowledged entries, with the [last](Self::last_of_few) if they were few.
    pub(crate) fn note(&self, last_of_few: Option<LogIndex>) {
        let is_spare = last_of_few.is_some_and(|last| last <= self.rows.committed());
        self.is_spare.store(is_spare, Ordering::Relaxed);
    }

    /// The requests that are to be sent. Each is asked for when the one before it was answered.
    pub(crate) fn of(
        self: Arc<Self>,
        requests: impl Stream<Item = Append> + Send + Unpin + 'static,
    ) -> impl Stream<Item = Append> + Send + Unpin + 'static {
        let first = (self, requests.fuse(), None);
        Box::pin(stream::unfold(
            first,
            |(pace, mut requests, told)| async move {
                let request = match told {
                    None => requests.next().await?,
                    Some(told) => pace.next(&mut requests, told).await?,
                };
                let entries = request.entries.last().map(|last| last.log_id);
                let last = types::position(entries.or(request.prev_log_id));
                let told = types::position(request.leader_commit).index.min(last.index);
                Some((request, (pace, requests, Some(told))))
            },
        ))
    }

    async fn next(
        &self,
        requests: &mut (impl Stream<Item = Append> + Unpin),
        told: LogIndex,
    ) -> Option<Append> {
        if self.is_spare.swap(false, Ordering::Relaxed) {
            for _ in 0..PAUSES_MAX {
                let last = self.rows.appended();
                if self.awaited.pause(told).await || self.rows.committed() < last {
                    break;
                }
            }
            return requests.next().await;
        }
        let mut request = requests.next().await?;
        let mut paused = std::pin::pin!(self.awaited.pause(told));
        // A later request says all that an empty one does, and openraft takes its answer for that to both.
        while request.entries.is_empty() {
            tokio::select! {
                biased;
                later = requests.next() => match later {
                    Some(later) => request = later,
                    None => break,
                },
                _ = &mut paused => break,
            }
        }
        Some(request)
    }
}
