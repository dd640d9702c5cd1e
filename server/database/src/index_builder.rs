//! The thread that builds indexes (see [`retrograph_graph::build`]): step after step, in turn for
//! every open graph that has some to build.

use std::collections::HashMap;
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use parking_lot::{Condvar, Mutex};
use retrograph_errors::chain;
use retrograph_graph::background;
use retrograph_graph::ids::IndexId;
use retrograph_graph::{BuildWaker, CommitError, Graph, StepBounds};
use retrograph_raft::GroupId;

use crate::maintenance::Groups;
use crate::receipts::record_builds;

/// After a step that failed, the next one is tried when this has passed.
const RETRY: Duration = Duration::from_secs(1);

/// How often it is stated in the ledger how far indexes have come.
const RECORD_PERIOD: Duration = Duration::from_secs(5);

/// Wakes the thread, and says what it met.
#[derive(Clone, Default)]
pub(crate) struct Notifier(Arc<Shared>);

#[derive(Default)]
struct Shared {
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Default)]
struct State {
    stop: bool,
    /// Whether there may be something to build.
    is_rung: bool,
    /// Why the last step of a group failed.
    troubles: HashMap<GroupId, String>,
}

impl Notifier {
    /// Has the thread look for indexes to build.
    pub(crate) fn ring(&self) {
        self.0.state.lock().is_rung = true;
        self.0.changed.notify_all();
    }

    /// What a graph calls when it has an index to build.
    pub(crate) fn waker(&self) -> BuildWaker {
        let notifier = self.clone();
        Arc::new(move || notifier.ring())
    }

    /// Why indexes of a group are not being built, if they are not.
    pub(crate) fn trouble(&self, group: GroupId) -> Option<String> {
        self.0.state.lock().troubles.get(&group).cloned()
    }

    fn is_stopped(&self) -> bool {
        self.0.state.lock().stop
    }

    /// Sleeps until there is something to do. Returns whether the thread goes on.
    fn wait(&self) -> bool {
        let mut state = self.0.state.lock();
        while !state.stop && !state.is_rung {
            if state.troubles.is_empty() {
                self.0.changed.wait(&mut state);
            } else if self.0.changed.wait_for(&mut state, RETRY).timed_out() {
                break;
            }
        }
        state.is_rung = false;
        !state.stop
    }
}

/// The thread; it ends when this is dropped, with the step it is at.
pub(crate) struct IndexBuilder {
    notifier: Notifier,
    thread: Option<JoinHandle<()>>,
}

impl IndexBuilder {
    pub(crate) fn start(groups: Groups, notifier: Notifier) -> std::io::Result<Self> {
        let heard = notifier.clone();
        let thread = background::start("retrograph-index", move || run(&groups, &heard))?;
        Ok(Self {
            notifier,
            thread: Some(thread),
        })
    }
}

impl Drop for IndexBuilder {
    fn drop(&mut self) {
        self.notifier.0.state.lock().stop = true;
        self.notifier.0.changed.notify_all();
        if let Some(thread) = self.thread.take() {
            // It has nothing to say but that it panicked, which it has said already.
            let _ = thread.join();
        }
    }
}

fn run(groups: &Groups, notifier: &Notifier) {
    while notifier.wait() {
        // Round after round, until a round finds nothing that can be built.
        let mut recorded = HashMap::new();
        while build_round(groups, notifier, &mut recorded) {}
    }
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
fn build_round(
    groups: &Groups,
    notifier: &Notifier,
    recorded: &mut HashMap<GroupId, Recorded>,
) -> bool {
    let open: Vec<_> = groups
        .lock()
        .iter()
        .map(|(&id, group)| (id, group.clone()))
        .collect();
    let mut is_more = false;
    for (id, group) in open {
        if notifier.is_stopped() {
            return false;
        }
        if group.is_led_elsewhere() {
            continue;
        }
        match recorded.entry(id).or_default().step(group.graph()) {
            Ok(was_taken) => {
                is_more |= was_taken;
                notifier.0.state.lock().troubles.remove(&id);
            }
            Err(error) => {
                let error = chain(&error);
                let known = notifier.0.state.lock().troubles.insert(id, error.clone());
                if known.is_none() {
                    eprintln!("retrograph: an index of group {id} cannot be built: {error}");
                }
            }
        }
    }
    is_more
}
