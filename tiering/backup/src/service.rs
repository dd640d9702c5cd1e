//! The two threads that keep the configured repository current. One archives the log, and the other makes and prunes backups.

use std::collections::{HashMap, HashSet};
use std::io;
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use parking_lot::{Condvar, Mutex, MutexGuard};
use retrograph_engine::CancelToken;
use retrograph_errors::chain;
use retrograph_graph::background;
use retrograph_server::BackupStatistics;
use tracing::{error, info, warn};

use crate::archive::{Archiver, Run};
use crate::backups::Backups;
use crate::catalog::Catalog;
use crate::error::{BackupError, Result};
use crate::index::line_of;
use crate::name::{self, Time};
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
/// The longest pause after a failed backup. Pauses begin at a second and double.
const RETRY_PAUSE_MAX: Duration = Duration::from_secs(300);
/// How long the chunks that no backup names are kept, for a backup that is being made.
const PRUNE_GRACE: Duration = Duration::from_secs(24 * 3_600);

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

/// What the threads share with each other and with the database.
pub(crate) struct Status {
    pub(crate) schedule: Schedule,
    /// When the database was made, from when on it has lacked a backup.
    created: Time,
    state: Mutex<State>,
    changed: Condvar,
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
            archive_gaps: state.gaps,
            failures: state.failures,
        }
    }

    /// Waits for a round of the archiver that begins now. Returns whether it has ended in time.
    pub(crate) fn await_round(&self, deadline: Instant) -> bool {
        let mut state = self.state.lock();
        state.rounds_asked += 1;
        let asked = state.rounds_asked;
        self.changed.notify_all();
        !self
            .changed
            .wait_while_until(&mut state, |state| state.rounds_ended < asked, deadline)
            .timed_out()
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

/// The threads. Dropping the service cancels a backup that runs, and archives the rest of the log.
pub struct Service {
    status: Arc<Status>,
    threads: Vec<JoinHandle<()>>,
}

impl Service {
    /// Starts the threads. They wait for a repository that cannot be reached.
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
            cancel: CancelToken::new(),
        };
        let mut service = Self {
            status: Arc::new(status),
            threads: Vec::new(),
        };
        backups.status.get_or_init(|| Arc::clone(&service.status));
        if let Some(interval) = service.status.schedule.archive_interval {
            backups
                .database
                .hold_logs(service.status.schedule.log_bytes_max);
            let (backups, status) = (Arc::clone(backups), Arc::clone(&service.status));
            service
                .threads
                .push(background::start("retrograph-archive", move || {
                    archive(&backups, &status, interval)
                })?);
        }
        let (backups, status) = (Arc::clone(backups), Arc::clone(&service.status));
        service
            .threads
            .push(background::start("retrograph-schedule", move || {
                keep_schedule(&backups, &status)
            })?);
        Ok(service)
    }
}

impl Drop for Service {
    fn drop(&mut self) {
        self.status.state.lock().is_stopping = true;
        self.status.cancel.cancel();
        self.status.changed.notify_all();
        if !background::join_or_leave(self.threads.drain(..))
            && self.status.schedule.archive_interval.is_some()
        {
            let archived = name::shown(self.status.state.lock().archived);
            warn!(
                "the repository does not answer; the commits since {archived} stay in the log, and are archived after the next start"
            );
        }
    }
}

/// The repository of a thread. It is opened again after a failure, which reads new credentials.
struct Connection<'a> {
    backups: &'a Backups,
    status: &'a Status,
    repository: Option<Repository>,
    /// What the thread does, as the log says it.
    work: &'static str,
    /// The same as the kind of a job.
    kind: &'static str,
    has_failed: bool,
}

impl<'a> Connection<'a> {
    const fn new(
        backups: &'a Backups,
        status: &'a Status,
        kind: &'static str,
        work: &'static str,
    ) -> Self {
        Self {
            backups,
            status,
            repository: None,
            work,
            kind,
            has_failed: false,
        }
    }

    /// Does work on the repository. Failures are counted, and the log tells when they begin and end.
    fn attempt<T>(&mut self, work: impl FnOnce(&Repository) -> Result<T>) -> Option<T> {
        let opened = self
            .repository
            .take()
            .map_or_else(|| self.backups.open_to_write(&self.status.schedule.url), Ok);
        match opened.and_then(|repository| work(self.repository.insert(repository))) {
            Ok(value) => {
                if std::mem::take(&mut self.has_failed) {
                    info!("{} works again", self.work);
                }
                return Some(value);
            }
            Err(BackupError::Cancelled) => {}
            Err(cause) => {
                self.repository = None;
                self.status.state.lock().failures += 1;
                self.backups
                    .list_failure(self.kind, &self.status.schedule.url, chain(&cause));
                if !std::mem::replace(&mut self.has_failed, true) {
                    error!(
                        cause = chain(&cause),
                        "{} has failed, and is tried again", self.work
                    );
                }
            }
        }
        None
    }
}

fn archive(backups: &Backups, status: &Status, interval: Duration) {
    let (mut archiver, mut connection) = (
        Archiver::default(),
        Connection::new(backups, status, "archive", "archiving the log"),
    );
    loop {
        let (asked, is_last) = {
            let state = status.state.lock();
            if state.is_stopping || state.rounds_asked > state.rounds_ended {
                archiver.force_heartbeat();
            }
            (state.rounds_asked, state.is_stopping)
        };
        let (begun, next) = (name::now(), Instant::now() + interval);
        // A member that has just joined does not know yet which database it is.
        let is_known = backups.database.system_graph().identity().is_some();
        let is_complete = is_known
            .then(|| connection.attempt(|repository| archiver.round(&backups.database, repository)))
            .flatten();
        let mut state = status.state.lock();
        (state.runs, state.gaps) = (archiver.runs.clone(), archiver.gaps);
        match is_complete {
            Some(false) => continue,
            Some(true) => state.archived = begun,
            None => {}
        }
        state.rounds_ended = asked;
        status.changed.notify_all();
        let (archived, is_urgent) = (state.archived, is_last || is_complete.is_none());
        MutexGuard::unlocked(&mut state, || {
            backups.successes.update(&status.schedule.url, |it| {
                if is_urgent
                    || it
                        .archived
                        .is_none_or(|noted| archived - noted > NOTING_PERIOD)
                {
                    it.archived = Some(archived);
                }
            })
        });
        if is_last {
            return;
        }
        status.changed.wait_while_until(
            &mut state,
            |state| !state.is_stopping && state.rounds_asked == asked,
            next,
        );
    }
}

/// A backup that is due.
enum Due {
    Everything,
    /// The archive of these groups begins after their last backup.
    Groups(HashSet<u64>),
}

struct Scheduler<'a> {
    backups: &'a Backups,
    status: &'a Status,
    catalog: Catalog,
    refreshed: Option<Instant>,
}

fn keep_schedule(backups: &Backups, status: &Status) {
    let mut scheduler = Scheduler {
        backups,
        status,
        catalog: Catalog::default(),
        refreshed: None,
    };
    let (mut connection, mut pause) = (
        Connection::new(backups, status, "backup", "the scheduled backup"),
        TICK,
    );
    loop {
        let mut state = status.state.lock();
        status
            .changed
            .wait_while_for(&mut state, |state| !state.is_stopping, pause);
        if state.is_stopping {
            return;
        }
        drop(state);
        if backups.database.system_graph().identity().is_some() {
            pause = match connection.attempt(|repository| scheduler.step(repository)) {
                Some(()) => TICK,
                None => (pause * 2).clamp(Duration::from_secs(1), RETRY_PAUSE_MAX),
            };
        }
    }
}

impl Scheduler<'_> {
    fn step(&mut self, repository: &Repository) -> Result<()> {
        // Another member may have made the backup that seems due.
        if self.due().is_some()
            || self
                .refreshed
                .is_none_or(|at| at.elapsed() > REFRESH_PERIOD)
        {
            self.refresh(repository)?;
        }
        let Status {
            schedule, cancel, ..
        } = self.status;
        match self.due() {
            None => return Ok(()),
            Some(Due::Groups(groups)) => {
                drop(
                    self.backups
                        .run_backup(&schedule.url, Some(&groups), false, cancel)?,
                )
            }
            Some(Due::Everything) => {
                // One graph without a member must not leave the others without a backup. The age of the last complete one shows it.
                self.backups.run_backup(&schedule.url, None, true, cancel)?;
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
