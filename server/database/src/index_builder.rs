//! The task that builds indexes (see [`retrograph_graph::build`]): step after step, in turn for
//! every open graph that has some to build.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use retrograph_errors::chain;
use retrograph_graph::ids::IndexId;
use retrograph_graph::{BuildWaker, CommitError, Graph, StepBounds};
use retrograph_raft::GroupId;
use retrograph_runtime::{Backoff, Round, Schedule, Task, Tasks, Waker};

use crate::jobs::record_builds;
use crate::maintenance::Groups;

/// After a step that failed, the next one is tried when this has passed.
const RETRY: Duration = Duration::from_secs(1);

/// How often it is stated in the ledger how far indexes have come.
const RECORD_PERIOD: Duration = Duration::from_secs(5);

/// Wakes the task, and says what it met.
#[derive(Clone, Default)]
pub(crate) struct Notifier {
    waker: Waker,
    /// Why the last step of a group failed.
    troubles: Arc<Mutex<HashMap<GroupId, String>>>,
}

impl Notifier {
    /// Has the task look for indexes to build.
    pub(crate) fn ring(&self) {
        self.waker.wake();
    }

    /// What a graph calls when it has an index to build.
    pub(crate) fn waker(&self) -> BuildWaker {
        let waker = self.waker.clone();
        Arc::new(move || waker.wake())
    }

    /// Why indexes of a group are not being built, if they are not.
    pub(crate) fn trouble(&self, group: GroupId) -> Option<String> {
        self.troubles.lock().get(&group).cloned()
    }
}

/// Starts the task. A stop waits for the step that it is at.
pub(crate) fn start(tasks: &Tasks, groups: Groups, notifier: &Notifier) -> std::io::Result<Task> {
    let schedule = Schedule::when_woken("index").retried(Backoff::constant(RETRY));
    let heard = notifier.clone();
    tasks.start_with(&notifier.waker, schedule, move |round| {
        let mut recorded = HashMap::new();
        while step_in_each(&groups, &heard, &mut recorded, round) {}
        let trouble = heard.troubles.lock().values().next().cloned();
        trouble.map_or(Ok(()), Err)
    })
}

/// When the builds of a graph were last recorded, and which indexes were populating then.
#[derive(Default)]
struct Recorded(Option<(Instant, Vec<IndexId>)>);

impl Recorded {
    /// Records them if that is due. Returns whether an index is populating.
    fn update(&mut self, graph: &Graph) -> Result<bool, CommitError> {
        let builds = graph.index_builds().into_iter();
        let builds = builds.filter(|index| index.failure.is_none());
        let populating: Vec<_> = builds.map(|index| index.id).collect();
        let (is_populating, last) = (!populating.is_empty(), self.0.as_ref());
        if last.is_none_or(|(at, then)| at.elapsed() >= RECORD_PERIOD || *then != populating) {
            record_builds(graph)?;
            self.0 = Some((Instant::now(), populating));
        }
        Ok(is_populating)
    }

    /// Takes a step, if there is one to take, between the records that are due.
    fn step(&mut self, graph: &Graph) -> Result<bool, CommitError> {
        let was_taken = self.update(graph)? && graph.build_step(StepBounds::default())?;
        self.update(graph)?;
        Ok(was_taken)
    }
}

/// Takes one step in every group. Returns whether there may be more to do.
#[allow(
    clippy::print_stderr,
    reason = "the embedded member has no log to write to"
)]
fn step_in_each(
    groups: &Groups,
    notifier: &Notifier,
    recorded: &mut HashMap<GroupId, Recorded>,
    round: &Round<'_>,
) -> bool {
    let open: Vec<_> = groups
        .lock()
        .iter()
        .map(|(&id, group)| (id, group.clone()))
        .collect();
    let mut is_more = false;
    for (id, group) in open {
        if round.is_stopping() {
            return false;
        }
        if group.is_led_elsewhere() {
            continue;
        }
        match recorded.entry(id).or_default().step(group.graph()) {
            Ok(was_taken) => {
                is_more |= was_taken;
                notifier.troubles.lock().remove(&id);
            }
            Err(error) => {
                let error = chain(&error);
                let known = notifier.troubles.lock().insert(id, error.clone());
                if known.is_none() {
                    eprintln!("retrograph: an index of group {id} cannot be built: {error}");
                }
            }
        }
    }
    is_more
}
