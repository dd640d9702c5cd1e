//! The two tasks that keep the configured repository current. One archives the log, and the other makes and prunes backups.

use std::collections::{HashMap, HashSet};
use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::{Condvar, Mutex};
use retrograph_engine::CancelToken;
use retrograph_errors::chain;
use retrograph_runtime::{Backoff, Round, Task, Waker};
use retrograph_server::{BackupStatistics, Database};
use tracing::{error, info, warn};

use crate::archive::{Archiver, Run};
use crate::backups::Backups;
use crate::catalog::Catalog;
use crate::error::{BackupError, Result};
use crate::index::line_of;
use crate::name::{self, Time};
use crate::reach::Reach;
use crate::repository::Repository;

/// How long a drop or a restore waits for the archive.
pub(crate) const ARCHIVE_PATIENCE: Duration = Duration::from_secs(10);

/// How often the progress of a working archive is written to the data directory.
const NOTING_PERIOD: Time = 30_000_000;

/// How soon another round is asked for after one that has not brought the archive far enough.
const ROUND_PAUSE: Duration = Duration::from_millis(100);
/// How often the scheduler looks whether a backup is due.
const TICK: Duration = Duration::from_millis(250);
/// How often it looks for the backups of others.
const REFRESH_PERIOD: Duration = Duration::from_secs(60);
/// The pauses after failed backups.
const RETRY: Backoff = Backoff {
    first: Duration::from_secs(1),
    max: Duration::from_secs(300),
};
/// How long a stop waits for a repository that is silent.
const STOP_PATIENCE: Duration = Duration::from_secs(5);
/// How long the chunks that no backup names are kept, for a backup that is being made.
pub(crate) const PRUNE_GRACE: Duration = Duration::from_secs(24 * 3_600);

/// What a server does with its repository by itself.
#[derive(Clone, Debug)]
pub struct Schedule {
    /// The URL of the repository.
    pub url: String,
    /// A backup is made once in each period of this length.
    pub interval: Duration,
    /// By how much the periods are shifted from midnight UTC.
    pub offset: Duration,
    /// After a backup, what is not needed to restore this far back is pruned.
    pub keep: Option<Duration>,
    /// How often the log is uploaded; none for no archive.
    pub archive_interval: Option<Duration>,
    /// How much log of one graph may wait for the archive.
    pub log_bytes_max: u64,
}

#[derive(Default)]
struct State {
    is_stopping: bool,
    /// How many rounds of the archiver were asked for, and how many of those have ended.
    rounds_asked: u64,
    rounds_ended: u64,
    /// The archive has all that this member committed before this time.
    archived: Time,
    runs: HashMap<u64, Run>,
    /// When the last complete backup began.
    backed_up: Option<Time>,
    gaps: u64,
    failures: u64,
}

/// What the tasks share with each other and with the database.
pub(crate) struct Status {
    pub(crate) schedule: Schedule,
    /// When the database was made, from when on it has lacked a backup.
    created: Time,
    state: Mutex<State>,
    /// Tells that a round of the archiver has ended.
    changed: Condvar,
    archiver: Waker,
    reach: Arc<Reach>,
    cancel: CancelToken,
}

impl Status {
    pub(crate) fn statistics(&self) -> BackupStatistics {
        let state = self.state.lock();
        BackupStatistics {
            age: name::age(state.backed_up.unwrap_or(self.created)),
            interval: self.schedule.interval,
            archive_lag: self
                .schedule
                .archive_interval
                .map(|_| name::age(state.archived)),
            archive_reach: self.reach.state(),
            archive_gaps: state.gaps,
            failures: state.failures,
        }
    }

    /// Waits for a round of the archiver that begins now. Returns whether it has ended in time.
    pub(crate) fn await_round(&self, deadline: Instant) -> bool {
        let mut state = self.state.lock();
        state.rounds_asked += 1;
        let asked = state.rounds_asked;
        self.archiver.wake();
        !self
            .changed
            .wait_while_until(&mut state, |state| state.rounds_ended < asked, deadline)
            .timed_out()
    }

    /// See [`Repositories::probe_archive`](retrograph_server::Repositories::probe_archive).
    pub(crate) fn probe(&self) {
        self.reach.want_probe();
        self.archiver.wake();
    }

    /// Whether the log is being archived.
    pub(crate) fn is_archiving(&self) -> bool {
        self.schedule.archive_interval.is_some() && !self.state.lock().is_stopping
    }

    /// The stretch of the archive of a group that this member is writing.
    pub(crate) fn run_of(&self, group: u64) -> Option<Run> {
        self.state.lock().runs.get(&group).cloned()
    }

    /// Waits until this member has archived the log of a group up to an index. Returns whether it has.
    pub(crate) fn await_index(&self, group: u64, index: u64) -> bool {
        let deadline = Instant::now() + ARCHIVE_PATIENCE;
        let is_archived = || {
            self.state
                .lock()
                .runs
                .get(&group)
                .is_some_and(|run| run.last >= index)
        };
        while self.await_round(deadline) && !is_archived() && Instant::now() < deadline {
            std::thread::sleep(ROUND_PAUSE);
        }
        is_archived()
    }
}

/// The tasks. Dropping the service cancels a backup that runs, and archives the rest of the log.
pub struct Service {
    status: Arc<Status>,
    archiver: Option<Task>,
    scheduler: Task,
}

impl Service {
    /// Starts the tasks. They wait for a repository that cannot be reached.
    ///
    /// # Errors
    /// The system starts no thread.
    pub fn start(backups: &Arc<Backups>, schedule: Schedule) -> io::Result<Self> {
        let now = name::now();
        let is_archived = schedule.archive_interval.is_some();
        let known = backups.successes.update(&schedule.url, |it| {
            it.archived = it.archived.or(Some(now)).filter(|_| is_archived)
        });
        let status = Status {
            schedule,
            created: backups
                .database
                .system_graph()
                .identity()
                .map_or(now, |identity| identity.created.0),
            state: Mutex::new(State {
                backed_up: known.backed_up,
                archived: known.archived.unwrap_or(now),
                ..State::default()
            }),
            changed: Condvar::new(),
            archiver: Waker::default(),
            reach: Arc::default(),
            cancel: CancelToken::new(),
        };
        let status = Arc::new(status);
        backups.status.get_or_init(|| Arc::clone(&status));
        let archiver = status.schedule.archive_interval.map(|interval| {
            backups.database.hold_logs(status.schedule.log_bytes_max);
            start_archiver(backups, &status, interval)
        });
        Ok(Self {
            archiver: archiver.transpose()?,
            scheduler: start_scheduler(backups, &status)?,
            status,
        })
    }
}

impl Drop for Service {
    fn drop(&mut self) {
        self.status.state.lock().is_stopping = true;
        self.status.cancel.cancel();
        if self
            .archiver
            .as_mut()
            .is_some_and(|archiver| !archiver.stop())
        {
            let archived = name::shown(self.status.state.lock().archived);
            warn!(
                "the repository does not answer; the commits since {archived} stay in the log, and are archived after the next start"
            );
        }
        self.scheduler.stop();
    }
}

/// The repository of a task. It is opened again after a failure, which reads new credentials.
struct Connection {
    backups: Arc<Backups>,
    status: Arc<Status>,
    repository: Option<Repository>,
    /// What the task does, as the log says it.
    work: &'static str,
    /// The same as the kind of a job.
    kind: &'static str,
    has_failed: bool,
}

impl Connection {
    fn new(
        backups: &Arc<Backups>,
        status: &Arc<Status>,
        kind: &'static str,
        work: &'static str,
    ) -> Self {
        Self {
            backups: Arc::clone(backups),
            status: Arc::clone(status),
            repository: None,
            work,
            kind,
            has_failed: false,
        }
    }

    /// Does work on the repository. Failures are counted, and the log tells when they begin and end.
    fn attempt<T>(&mut self, work: impl FnOnce(&Repository) -> Result<T>) -> Result<T, String> {
        let opened = self
            .repository
            .take()
            .map_or_else(|| self.backups.open_to_write(&self.status.schedule.url), Ok);
        let cause = match opened.and_then(|repository| work(self.repository.insert(repository))) {
            Ok(value) => {
                if std::mem::take(&mut self.has_failed) {
                    info!("{} works again", self.work);
                }
                return Ok(value);
            }
            Err(error @ BackupError::Cancelled) => return Err(chain(&error)),
            Err(error) => chain(&error),
        };
        self.repository = None;
        self.status.state.lock().failures += 1;
        self.backups
            .list_failure(self.kind, &self.status.schedule.url, &cause);
        if !std::mem::replace(&mut self.has_failed, true) {
            error!(cause, "{} has failed, and is tried again", self.work);
        }
        Err(cause)
    }
}

/// A member that has just joined does not know yet which database it is, and a restored database may be a copy for a drill.
fn may_write(database: &Database) -> bool {
    database.system_graph().identity().is_some() && !database.is_unconfirmed()
}

fn start_archiver(
    backups: &Arc<Backups>,
    status: &Arc<Status>,
    interval: Duration,
) -> io::Result<Task> {
    let schedule = retrograph_runtime::Schedule::every("archive", interval)
        .first_after(Duration::ZERO)
        .at_fixed_rate()
        .with_last_round()
        .left_after(STOP_PATIENCE);
    let mut archiver = Archiver::new(Arc::clone(&status.reach));
    let mut connection = Connection::new(backups, status, "archive", "archiving the log");
    let work = move |round: &Round<'_>| archive(&mut connection, &mut archiver, round.is_last);
    backups
        .database
        .tasks()
        .start_with(&status.archiver, schedule, work)
}

/// One round of the archiver, which goes on until it has archived all that there is, or fails.
fn archive(
    connection: &mut Connection,
    archiver: &mut Archiver,
    is_last: bool,
) -> Result<(), String> {
    let (backups, status) = (
        Arc::clone(&connection.backups),
        Arc::clone(&connection.status),
    );
    loop {
        let asked = {
            let state = status.state.lock();
            if is_last || state.rounds_asked > state.rounds_ended {
                archiver.force_heartbeat();
            }
            state.rounds_asked
        };
        let begun = name::now();
        let outcome = may_write(&backups.database).then(|| {
            status.reach.begin(0);
            // A graph that cannot be opened, or that has another history, is no fault of the way to the repository.
            let mut is_own_fault = false;
            let outcome = connection.attempt(|repository| {
                let round = archiver.round(&backups.database, repository);
                round.inspect_err(|error| is_own_fault = !matches!(error, BackupError::Store(_)))
            });
            status.reach.end(outcome.is_err() && !is_own_fault);
            outcome
        });
        let mut state = status.state.lock();
        (state.runs, state.gaps) = (archiver.runs.clone(), archiver.gaps);
        match outcome {
            Some(Ok(false)) => continue,
            Some(Ok(true)) => state.archived = begun,
            _ => {}
        }
        state.rounds_ended = asked;
        status.changed.notify_all();
        let (archived, is_urgent) = (state.archived, is_last || outcome != Some(Ok(true)));
        drop(state);
        backups.successes.update(&status.schedule.url, |it| {
            if is_urgent
                || it
                    .archived
                    .is_none_or(|noted| archived - noted > NOTING_PERIOD)
            {
                it.archived = Some(archived);
            }
        });
        return outcome.transpose().map(drop);
    }
}

/// A backup that is due.
enum Due {
    Everything,
    /// The archive of these groups begins after their last backup.
    Groups(HashSet<u64>),
}

struct Scheduler {
    backups: Arc<Backups>,
    status: Arc<Status>,
    catalog: Catalog,
    refreshed: Option<Instant>,
}

fn start_scheduler(backups: &Arc<Backups>, status: &Arc<Status>) -> io::Result<Task> {
    let schedule = retrograph_runtime::Schedule::every("backup", TICK)
        .retried(RETRY)
        .left_after(STOP_PATIENCE);
    let mut scheduler = Scheduler {
        backups: Arc::clone(backups),
        status: Arc::clone(status),
        catalog: Catalog::default(),
        refreshed: None,
    };
    let mut connection = Connection::new(backups, status, "backup", "the scheduled backup");
    backups.database.tasks().start(schedule, move |_| {
        match may_write(&scheduler.backups.database) {
            true => connection.attempt(|repository| scheduler.step(repository)),
            false => Ok(()),
        }
    })
}

impl Scheduler {
    fn step(&mut self, repository: &Repository) -> Result<()> {
        // Another member may have made the backup that seems due.
        if self.due().is_some()
            || self
                .refreshed
                .is_none_or(|at| at.elapsed() > REFRESH_PERIOD)
        {
            self.refresh(repository)?;
        }
        let status = Arc::clone(&self.status);
        let (schedule, cancel) = (&status.schedule, &status.cancel);
        match self.due() {
            None => return Ok(()),
            Some(Due::Groups(groups)) => {
                drop(
                    self.backups
                        .run_backup(&schedule.url, Some(&groups), false, None, cancel)?,
                )
            }
            Some(Due::Everything) => {
                // One graph without a member must not leave the others without a backup. The age of the last complete one shows it.
                self.backups
                    .run_backup(&schedule.url, None, true, None, cancel)?;
                if let Some(keep) = schedule.keep {
                    repository.record_holds(&self.backups.holds()?)?;
                    let pruned = repository.prune(keep, PRUNE_GRACE, false)?;
                    info!(
                        backups = pruned.backups.len(),
                        chunks = pruned.chunks,
                        held_by = pruned.held.join(", "),
                        "the repository is pruned"
                    );
                }
            }
        }
        self.refresh(repository)
    }

    fn refresh(&mut self, repository: &Repository) -> Result<()> {
        self.catalog = self.catalog.refreshed(repository)?;
        self.refreshed = Some(Instant::now());
        let complete = self
            .catalog
            .backups
            .iter()
            .rfind(|backup| backup.is_complete);
        let backed_up = complete.map(|backup| backup.begun);
        self.status.state.lock().backed_up = backed_up;
        self.backups
            .successes
            .update(&self.status.schedule.url, |it| it.backed_up = backed_up);
        Ok(())
    }

    fn due(&self) -> Option<Due> {
        let (database, schedule) = (&self.backups.database, &self.status.schedule);
        let period = |time: Time| {
            (time - name::micros(schedule.offset))
                .div_euclid(name::micros(schedule.interval).max(1))
        };
        let timeline = line_of(database.system_graph());
        let mut backups = self
            .catalog
            .backups
            .iter()
            .filter(|backup| backup.is_of_all && backup.timeline == timeline);
        if database.leads()
            && backups
                .next_back()
                .is_none_or(|last| period(last.begun) < period(name::now()))
        {
            return Some(Due::Everything);
        }
        let runs = self.status.state.lock().runs.clone();
        let has_base = |group: u64, run: &Run| {
            self.catalog
                .latest_of(group, &run.line)
                .is_some_and(|snapshot| snapshot.index >= run.since)
        };
        let is_open = |group: u64| {
            database
                .local_graph(group)
                .is_ok_and(|graph| graph.is_some())
        };
        let groups: HashSet<_> = runs
            .iter()
            .filter(|(group, run)| !has_base(**group, run) && is_open(**group))
            .map(|(group, _)| *group)
            .collect();
        (!groups.is_empty()).then_some(Due::Groups(groups))
    }
}
