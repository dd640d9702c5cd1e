//! The tasks of a server that finish what has to wait.

use std::sync::Arc;
use std::time::{Duration, Instant};

use retrograph_engine::QueryError;
use retrograph_errors::chain;
use retrograph_extension::{Registry, Schedule};
use retrograph_server::Database;

use crate::Custody;
use crate::erasure::{Stage, job, member, progress};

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

/// Starts the tasks that take erasures through their stages. They are two, so that values become unreadable at once while files are
/// being rewritten for an earlier erasure.
pub(crate) fn start_erasing(
    registry: &mut Registry<'_>,
    custody: &Arc<Custody>,
) -> std::io::Result<()> {
    let schedule = |name| {
        let schedule = Schedule::every(name, TICK).left_after(STOP_PATIENCE);
        schedule.warns("an erasure cannot go on")
    };
    let (own, mut pace) = (Arc::clone(custody), Pace::default());
    registry.task(schedule("erasure"), move |database, _| {
        pace.run(&own, database, || {
            let stages = || member::pending(&own, database).map(|all| all.len());
            let before = stages()?;
            progress::advance(&own, database)?;
            if stages()? < before && database.leads() {
                let _changing = own.changing.lock();
                job::record_all(database)?;
            }
            Ok(())
        })
    })?;
    let (own, mut pace) = (Arc::clone(custody), Pace::default());
    registry.task(schedule("scrub"), move |database, round| {
        pace.run(&own, database, || {
            member::scrub(&own, database, &|| !round.is_stopping())
        })
    })
}

/// Decides when a task for erasures has its next round.
#[derive(Default)]
struct Pace {
    /// When the last round ended, and why it failed.
    last: Option<(Instant, Option<String>)>,
}

impl Pace {
    fn run(
        &mut self,
        custody: &Custody,
        database: &Database,
        round: impl FnOnce() -> Result<(), QueryError>,
    ) -> Result<(), String> {
        let pending = member::pending(custody, database).map_err(|error| chain(&error))?;
        let is_waiting =
            |it: &member::Pending| it.stage == Stage::Copies && it.erasure.remainders.is_some();
        let is_due = self.last.as_ref().is_none_or(|(time, failure)| {
            time.elapsed()
                >= match failure {
                    Some(_) => RETRY,
                    None if pending.is_empty() => PERIOD,
                    None if pending.iter().all(is_waiting) => 4 * TICK,
                    None => Duration::ZERO,
                }
        });
        if is_due {
            let failure = round().err().map(|error| chain(&error));
            self.last = Some((Instant::now(), failure));
        }
        self.last
            .as_ref()
            .and_then(|(_, failure)| failure.clone())
            .map_or(Ok(()), Err)
    }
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
