//! The task of a server that finishes what has to wait.

use std::sync::Arc;
use std::time::{Duration, Instant};

use retrograph_errors::chain;
use retrograph_extension::{Registry, Schedule};
use retrograph_server::Database;

use crate::Custody;

/// How often the task looks whether `system` has changed.
const TICK: Duration = Duration::from_millis(250);

/// How long it takes at most until the next upkeep: after a failure, and otherwise.
const RETRY: Duration = Duration::from_secs(2);
const PERIOD: Duration = Duration::from_secs(30);

/// How long a stop waits for a store that is silent.
const STOP_PATIENCE: Duration = Duration::from_secs(5);

/// Calls [`Custody::maintain`] whenever that may have something to do.
pub(crate) fn start(registry: &mut Registry<'_>, custody: Arc<Custody>) -> std::io::Result<()> {
    let schedule = Schedule::every("custody", TICK)
        .left_after(STOP_PATIENCE)
        .warns("holds, erasures or the keyring need attention");
    let (mut seen, mut next, mut outcome) = (None, Instant::now(), Ok(()));
    registry.task(schedule, move |database, _| {
        let state = Some((counts(database), database.leads()));
        if state != seen || Instant::now() >= next {
            outcome = custody.maintain().map_err(|error| chain(&error));
            seen = state;
            next = Instant::now() + if outcome.is_ok() { PERIOD } else { RETRY };
        }
        outcome.clone()
    })
}

/// Changes with what calls for a round at once. Other commits of `system`, such as those of privacy budgets, do not.
fn counts(database: &Database) -> [u64; 5] {
    let read = database.system_graph().read_latest();
    let count = |name| {
        read.catalog()
            .label(name)
            .and_then(|label| read.count_nodes(Some(label)).ok())
    };
    ["Keyring", "KeyDestruction", "Member", "Graph", "Hold"].map(|label| count(label).unwrap_or(0))
}
