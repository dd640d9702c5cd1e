//! The task that makes graphs durable in the background, so that a restart replays little.
//!
//! It also finds out whether a store that met an error in the background, such as of a full disk, can still be
//! written, before the next commit does; and lets a group go on once its store has room again.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use retrograph_errors::chain;
use retrograph_raft::GroupId;
use retrograph_runtime::{Schedule, Task, Tasks};

use crate::group::Group;
use crate::health::{UNWRITTEN, report, tell};

/// A group is flushed once this much of its log is not in its store: what a restart replays.
const UNFLUSHED_BYTES_MAX: u64 = 64 << 20;

/// The same for all groups together. Beyond it those with the most are flushed.
const ALL_UNFLUSHED_BYTES_MAX: u64 = 4 * UNFLUSHED_BYTES_MAX;

/// How often the groups are looked at.
const PERIOD: Duration = Duration::from_secs(1);

/// After a group could not be written, it is tried again when this has passed.
const RETRY: Duration = Duration::from_secs(5);

/// A bulk load counts as over when no batch has come for so long.
const LOAD_IDLE: Duration = Duration::from_secs(10);

/// The open groups of a member.
pub(crate) type Groups = Arc<Mutex<HashMap<GroupId, Arc<Group>>>>;

pub(crate) fn start(tasks: &Tasks, groups: Groups) -> std::io::Result<Task> {
    let mut seen = HashMap::new();
    tasks.start(Schedule::every("flush", PERIOD), move |_| {
        round(&groups, &mut seen)
    })
}

/// What is known of a group's flushes.
#[derive(Default)]
struct Seen {
    /// How many errors its store had met.
    errors: u64,
    failed: Option<Instant>,
}

impl Seen {
    /// Whether the group is to be flushed now.
    fn is_due(&mut self, group: &Group, due_bytes: u64) -> bool {
        if group.flush_failure().is_some() {
            return self.failed.is_none_or(|at| at.elapsed() >= RETRY);
        }
        let statistics = group.graph().store().statistics();
        let errors = statistics.map_or(0, |store| store.background_errors);
        let is_new = errors > std::mem::replace(&mut self.errors, errors);
        is_new || group.unflushed_bytes() >= due_bytes
    }
}

/// From how many unflushed bytes on a group is flushed, by those of all groups.
fn due_bytes(mut unflushed: Vec<u64>) -> u64 {
    unflushed.sort_unstable();
    let mut sum = 0;
    let first_beyond = unflushed.into_iter().find(|bytes| {
        sum += bytes;
        sum > ALL_UNFLUSHED_BYTES_MAX
    });
    first_beyond.unwrap_or(u64::MAX).min(UNFLUSHED_BYTES_MAX)
}

fn round(groups: &Groups, seen: &mut HashMap<GroupId, Seen>) -> Result<(), String> {
    let mut outcome = Ok(());
    let open = groups.lock().clone();
    seen.retain(|id, _| open.contains_key(id));
    let due_bytes = due_bytes(open.values().map(|group| group.unflushed_bytes()).collect());
    for (id, group) in open {
        group.clean();
        group.graph().end_idle_load(LOAD_IDLE);
        let seen = seen.entry(id).or_default();
        if group.write_failure().is_some() {
            let is_early = seen.failed.is_some_and(|at| at.elapsed() < RETRY);
            if !is_early {
                seen.failed = Some(Instant::now());
                if group.recover() {
                    seen.failed = None;
                    tell(&group.name(), "takes writes again");
                }
            }
            continue;
        }
        if !seen.is_due(&group, due_bytes) {
            continue;
        }
        // Nothing is lost: the log keeps what the store does not have.
        match group.flush() {
            Ok(()) => seen.failed = None,
            Err(error) => {
                if seen.failed.replace(Instant::now()).is_none() {
                    let cause = format!("{}; {UNWRITTEN}", chain(&error));
                    report(&group.name(), "cannot write its files", &cause);
                }
                outcome = Err(chain(&error));
            }
        }
    }
    outcome
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_largest_are_flushed_until_the_others_fit() {
        let due = |sizes: &[u64]| due_bytes(sizes.iter().map(|size| size << 20).collect()) >> 20;
        assert_eq!(due(&[]), 64);
        assert_eq!(due(&[63, 63, 63, 63, 4]), 64);
        assert_eq!(due(&[1, 900, 70]), 64);
        assert_eq!(due(&[61, 0, 50, 52, 60, 51, 53]), 60);
    }
}
