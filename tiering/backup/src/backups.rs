//! The backups and restores of one database, as jobs.

use std::collections::{HashMap, HashSet, VecDeque};
use std::fs;
use std::num::NonZeroU64;
use std::path::{Path, PathBuf};
use std::sync::mpsc;
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;
use std::time::Instant;

use parking_lot::{Mutex, MutexGuard};
use retrograph_engine::CancelToken;
use retrograph_errors::chain;
use retrograph_extension::Members;
use retrograph_graph::CommitInfo;
use retrograph_graph::background;
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_objects::{Credentials, Objects};
use retrograph_server::{
    BackupJob, BackupRequest, BackupStatistics, CHECKPOINTS_FOLDER, Database, DatabaseError,
    GraphInfo, HoldInfo, JobKind, JobStart, Remainder, Repositories, RepositoryError,
    RestoreRequest,
};
use tempfile::TempDir;
use tracing::{info, warn};

use crate::SYSTEM_GROUP;
use crate::error::{BackupError, Result};
use crate::index::{Backup, Snapshot};
use crate::job::{Job, POLL};
use crate::key::RepositoryKey;
use crate::name;
use crate::remote::Upload;
use crate::repository::Repository;
use crate::service::ARCHIVE_PATIENCE;
use crate::service::Status;
use crate::successes::Successes;

/// The key in a data directory, which is used unless another one is named.
pub(crate) const KEY_FILE: &str = "backup.key";
/// How many jobs that have ended are remembered.
const JOBS_KEPT: usize = 20;

/// How repositories are reached. The files are read each time, so that they can be replaced while a server runs.
#[derive(Clone, Debug, Default)]
pub struct Access {
    /// The file of the key; by default `backup.key` in the data directory.
    pub key_file: Option<PathBuf>,
    /// The credentials of the environment.
    pub credentials: Credentials,
    /// A file with more credentials, which take precedence.
    pub credentials_file: Option<PathBuf>,
}

impl Access {
    /// The file of the key, for a data directory.
    #[must_use]
    pub fn key_path(&self, data: &Path) -> PathBuf {
        self.key_file.clone().unwrap_or_else(|| data.join(KEY_FILE))
    }

    /// Checks that a URL is valid and that there are credentials for it. No request is sent.
    ///
    /// # Errors
    /// It is not, or there are none.
    pub fn check(&self, url: &str) -> Result<()> {
        Ok(Objects::check(url, &self.credentials()?)?)
    }

    /// All credentials.
    ///
    /// # Errors
    /// The file cannot be read.
    pub fn credentials(&self) -> Result<Credentials> {
        let credentials = self.credentials.clone();
        match &self.credentials_file {
            Some(path) => Ok(credentials.with_file(path)?),
            None => Ok(credentials),
        }
    }
}

/// How backups and restores run.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// How repositories are reached.
    pub access: Access,
    /// The rate at which one job transfers files at most.
    pub bytes_per_second: Option<NonZeroU64>,
    /// A chunk of this age is uploaded again, so that a new backup does not rest on an object whose lock ends soon.
    pub renew_after: Option<Duration>,
}

/// A job, as it is listed.
struct Listed {
    job: Arc<Job>,
    shown: BackupJob,
}

/// Backs a database up to repositories, and restores graphs into it.
pub struct Backups {
    pub(crate) this: Weak<Self>,
    pub(crate) database: Arc<Database>,
    pub(crate) options: Options,
    pub(crate) members: Option<Members>,
    pub(crate) uploads: Mutex<HashMap<String, Upload>>,
    pub(crate) status: OnceLock<Arc<Status>>,
    pub(crate) successes: Successes,
    jobs: Mutex<VecDeque<Listed>>,
    backing_up: Queue,
    restoring: Queue,
}

/// The jobs of one kind. A member runs one backup and one restore at a time, and the others wait.
struct Queue {
    name: &'static str,
    kind: JobKind,
    turn: Mutex<()>,
}

impl Queue {
    fn new(database: &Database, name: &'static str) -> Self {
        Self {
            name,
            kind: database.job_kind(name),
            turn: Mutex::default(),
        }
    }
}

impl Backups {
    /// Lets the procedures of a database use repositories for as long as the result lives. In a cluster, `members` reaches the
    /// members that hold the graphs which this one does not.
    #[must_use]
    pub fn attach(
        database: Arc<Database>,
        options: Options,
        members: Option<Members>,
    ) -> Arc<Self> {
        if !database.is_read_only() {
            // A killed process may have left some. If they cannot be removed, they only take room.
            let _ = fs::remove_dir_all(database.path().join(CHECKPOINTS_FOLDER));
        }
        Arc::new_cyclic(|this: &Weak<Self>| {
            database.use_repositories(Weak::<Self>::clone(this));
            Self {
                this: Weak::clone(this),
                successes: Successes::of(&database),
                backing_up: Queue::new(&database, "backup"),
                restoring: Queue::new(&database, "restore"),
                database,
                options,
                members,
                uploads: Mutex::default(),
                status: OnceLock::new(),
                jobs: Mutex::default(),
            }
        })
    }

    /// Cancels all jobs.
    pub fn cancel_all(&self) {
        self.jobs
            .lock()
            .iter()
            .filter(|listed| listed.shown.outcome.is_none())
            .for_each(|listed| listed.job.cancel());
        self.end_uploads();
    }

    pub(crate) fn new_job(&self, cancel: CancelToken) -> Job {
        Job::new(cancel, self.options.bytes_per_second)
    }

    pub(crate) fn database_id(&self) -> String {
        self.database
            .system_graph()
            .identity()
            .map(|identity| hex::encode(identity.graph))
            .unwrap_or_default()
    }

    pub(crate) fn holds(&self) -> Result<Vec<HoldInfo>> {
        Ok(self.database.holds().map_err(DatabaseError::from)?)
    }

    /// A directory for a checkpoint. On the volume of the data, the checkpoint consists of hard links.
    pub(crate) fn scratch(&self) -> Result<TempDir> {
        let parent = match self.database.is_read_only() {
            true => std::env::temp_dir(),
            false => self.database.path().join(CHECKPOINTS_FOLDER),
        };
        let made = fs::create_dir_all(&parent).and_then(|()| tempfile::tempdir_in(&parent));
        made.map_err(BackupError::file("write into", &parent))
    }

    pub(crate) fn open_to_write(&self, url: &str) -> Result<Repository> {
        self.open_with_new_key(url)
            .map(|(repository, _)| repository)
    }

    /// Opens a repository for writing, unless it was deleted. The configured one is made if it is missing.
    pub(crate) fn open_existing(&self, url: &str) -> Result<Option<Repository>> {
        let is_there = Repository::exists(url, &self.options.access.credentials()?)?;
        let is_configured = self
            .status
            .get()
            .is_some_and(|it| it.schedule.url.trim_end_matches('/') == url);
        (is_there || is_configured)
            .then(|| self.open_to_write(url))
            .transpose()
    }

    /// Opens a repository for writing. If it is new and there is no key, this makes one and returns its file.
    fn open_with_new_key(&self, url: &str) -> Result<(Repository, Option<PathBuf>)> {
        self.database.check_confirmed("writes to no repository")?;
        let (access, mut new_key) = (&self.options.access, None);
        let path = access.key_path(self.database.path());
        let repository = Repository::open_to_write(
            url,
            &access.credentials()?,
            &self.database_id(),
            |is_new| {
                if !is_new
                    || access.key_file.is_some()
                    || path.exists()
                    || self.database.is_read_only()
                {
                    return RepositoryKey::read(&path);
                }
                warn!(file = %path.display(), "a key for backups was made; keep a copy of it off this machine");
                RepositoryKey::generate(new_key.insert(path))
            },
        )?;
        Ok((repository, new_key))
    }

    /// Runs work as a listed job, once no other job of its kind runs. The work returns its result and a summary.
    fn run<T>(
        &self,
        queue: &Queue,
        url: &str,
        start: JobStart<'_>,
        work: impl FnOnce(&Job) -> Result<(T, String)>,
    ) -> Result<T> {
        let (kind, shown) = (queue.name, begun(queue.name, url));
        let registered = queue.kind.begin(JobStart {
            subject: &shown.url,
            // The token of a scheduled backup is that of the whole service.
            cancel: CancelToken::within([start.cancel]),
            ..start
        });
        let job = self.new_job(registered.cancel_token().clone());
        let job = Arc::new(job.counted_by(registered.counter().clone()));
        self.jobs.lock().push_back(Listed {
            job: Arc::clone(&job),
            shown,
        });
        let result = await_turn(&queue.turn, &job).and_then(|_turn| work(&job));
        let outcome = result
            .as_ref()
            .map(|(_, summary)| summary.clone())
            .map_err(|error| chain(error));
        registered.end(outcome.as_ref());
        match &outcome {
            Ok(summary) => info!(summary, "a {kind} has ended"),
            Err(cause) => warn!(cause, "a {kind} has failed"),
        }
        let mut jobs = self.jobs.lock();
        if let Some(listed) = jobs
            .iter_mut()
            .find(|listed| Arc::ptr_eq(&listed.job, &job))
        {
            listed.shown.outcome = Some(outcome);
        }
        forget_oldest(&mut jobs);
        result.map(|(value, _)| value)
    }

    /// Lists a failure of the service, which may come before any job begins. It takes the place of an equal one.
    /// A new failure of the scheduled backup is also a failed job.
    pub(crate) fn list_failure(&self, kind: &'static str, url: &str, reason: &str) {
        let shown = BackupJob {
            outcome: Some(Err(reason.to_owned())),
            ..begun(kind, url)
        };
        let mut jobs = self.jobs.lock();
        let before = jobs.len();
        jobs.retain(|it| {
            (it.shown.kind, &it.shown.url, &it.shown.outcome) != (kind, &shown.url, &shown.outcome)
        });
        if kind == self.backing_up.name && jobs.len() == before {
            let start = JobStart {
                subject: &shown.url,
                ..JobStart::default()
            };
            self.backing_up
                .kind
                .begin(start)
                .end(Err::<&str, _>(reason));
        }
        jobs.push_back(Listed {
            job: Arc::default(),
            shown,
        });
        forget_oldest(&mut jobs);
    }

    /// Makes a backup of the graphs of some groups, or of all, as a job.
    pub(crate) fn run_backup(
        &self,
        url: &str,
        groups: Option<&HashSet<u64>>,
        is_partial: bool,
        actor: Option<&str>,
        cancel: &CancelToken,
    ) -> Result<Backup> {
        let start = JobStart {
            actor,
            cancel: cancel.clone(),
            ..JobStart::default()
        };
        self.run(&self.backing_up, url, start, |job| {
            let (repository, new_key) = self.open_with_new_key(url)?;
            repository.record_holds(&self.holds()?)?;
            self.successes.note(url)?;
            let backup = self.create(&repository, groups, is_partial, job)?;
            if backup.is_complete {
                self.successes.update(url, |it| it.backed_up = it.backed_up.max(Some(backup.begun)));
            }
            let sum = |of: fn(&Snapshot) -> u64| backup.snapshots.iter().map(of).sum::<u64>();
            let mut summary = format!("backup {} has {} bytes, of which {} were uploaded", backup.id, sum(|it| it.bytes), sum(|it| it.uploaded));
            if groups.is_none() && !backup.is_complete {
                summary.push_str("; it lacks graphs whose members did not upload them");
            }
            if let Some(path) = new_key {
                summary += &format!("; it is encrypted with the new key {}: keep a copy off this machine, because nothing can be restored without it", path.display());
            }
            Ok((backup, summary))
        })
    }
}

/// A job that begins now.
fn begun(kind: &'static str, url: &str) -> BackupJob {
    // A URL with credentials is refused later, and is not to be listed.
    let url = if url.contains(['@', '?']) {
        String::new()
    } else {
        url.to_owned()
    };
    BackupJob {
        kind,
        url,
        begun: SystemTime(name::now()),
        done: 0,
        total: 0,
        outcome: None,
    }
}

fn forget_oldest(jobs: &mut VecDeque<Listed>) {
    if let Some(oldest) = jobs
        .iter()
        .position(|listed| listed.shown.outcome.is_some())
        .filter(|_| jobs.len() > JOBS_KEPT)
    {
        jobs.remove(oldest);
    }
}

fn await_turn<'a>(turn: &'a Mutex<()>, job: &Job) -> Result<MutexGuard<'a, ()>> {
    loop {
        job.check()?;
        if let Some(turn) = turn.try_lock_for(POLL) {
            return Ok(turn);
        }
    }
}

/// How long a hold or an erasure waits until the repositories list it.
const LISTING_PATIENCE: Duration = Duration::from_secs(5);

impl Backups {
    /// The state of the configured repository, unless the database is a restored copy that leaves it alone.
    pub(crate) fn configured(&self) -> Option<&Arc<Status>> {
        self.status
            .get()
            .filter(|_| !self.database.is_unconfirmed())
    }

    /// Writes to all known repositories. A store that is silent must not hold up a statement, so the write goes on behind it.
    fn write_to_all(
        &self,
        write: impl Fn(&Repository) -> Result<()> + Send + 'static,
    ) -> Result<(), RepositoryError> {
        let urls = self.known_repositories();
        let Some(backups) = self.this.upgrade().filter(|_| !urls.is_empty()) else {
            return Ok(());
        };
        let (done, outcome) = mpsc::channel();
        background::start("retrograph-lists", move || {
            let write = |url: &String| backups.open_existing(url)?.as_ref().map_or(Ok(()), &write);
            let written = urls.iter().map(write).fold(Ok(()), Result::and);
            // The database must be free to close once the caller goes on.
            drop(backups);
            let _ = done.send(written);
        })?;
        Ok(outcome
            .recv_timeout(LISTING_PATIENCE)
            .map_err(|_| "the repository does not answer")??)
    }

    /// Brings the archive up to date before a graph is restored from it.
    fn archive_for(&self, request: &RestoreRequest) -> Result<(), RepositoryError> {
        let Some(status) = self
            .status
            .get()
            .filter(|it| self.has_archive() && it.schedule.url == request.url)
        else {
            return Ok(());
        };
        status.await_round(Instant::now() + ARCHIVE_PATIENCE);
        let listed = self
            .database
            .graphs()?
            .into_iter()
            .find(|info| *info.name == *request.graph);
        // A graph that is broken is restored as far as the archive goes, and the job says how far that is.
        let is_usable = |info: &GraphInfo| {
            !self.database.stopped_graphs().contains(&info.name)
                && (self.database.recalled_graph(&info.name).is_ok()
                    || self.database.is_elsewhere_with_majority(&info.name))
        };
        // A new graph may have no backup yet.
        match listed
            .filter(is_usable)
            .map(|info| self.archive_all_of(&info, true))
        {
            Some(Err(cause)) if request.as_of.is_none() && request.backup.is_none() => {
                let message = format!(
                    "the archive lacks the last commits of graph `{}`: {cause}; name a moment or a backup",
                    request.graph
                );
                Err(retrograph_server::Passing(message.into()).into())
            }
            _ => Ok(()),
        }
    }
}

impl Repositories for Backups {
    fn back_up(
        &self,
        request: &BackupRequest,
        cancel: &CancelToken,
    ) -> Result<Vec<(Arc<str>, Version)>, RepositoryError> {
        let backup = self
            .run_backup(
                &request.url,
                self.chosen(request)?.as_ref(),
                request.is_partial,
                request.actor.as_deref(),
                cancel,
            )
            .map_err(BackupError::reported)?;
        let mut graphs = backup.snapshots;
        graphs.retain(|snapshot| snapshot.group != SYSTEM_GROUP);
        graphs.sort_unstable_by(|one, other| one.name.cmp(&other.name));
        Ok(graphs
            .into_iter()
            .map(|snapshot| (snapshot.name.into(), Version(snapshot.version)))
            .collect())
    }

    fn restore(
        &self,
        request: &RestoreRequest,
        by: CommitInfo,
        cancel: &CancelToken,
    ) -> Result<(), RepositoryError> {
        self.database.check_new_name(&request.into)?;
        self.database.check_restorable_here(&request.graph)?;
        self.archive_for(request)?;
        let actor = Arc::clone(&by.actor);
        let start = JobStart {
            graph: Some(&request.into),
            actor: Some(&actor),
            cancel: cancel.clone(),
            ..JobStart::default()
        };
        self.run(&self.restoring, &request.url, start, |job| {
            let access = &self.options.access;
            let key = RepositoryKey::read(&access.key_path(self.database.path()))?;
            let repository = Repository::open(&request.url, &access.credentials()?, key)?;
            let restored = repository.restore_graph(&self.database, request, by, job)?;
            Ok((
                (),
                format!(
                    "graph {} is restored as of version {} and {}",
                    request.into,
                    restored.version,
                    name::shown(restored.through.0)
                ),
            ))
        })
        .map_err(BackupError::reported)
    }

    fn record_erasures(&self) -> Result<(), RepositoryError> {
        let orders = self.database.erasure_orders()?;
        self.write_to_all(move |repository| repository.record_erasures(&orders))
    }

    fn listed_erasures(&self) -> Result<Vec<retrograph_graph::redaction::Order>, RepositoryError> {
        let (access, mut orders) = (&self.options.access, Vec::new());
        for url in self.all_repositories() {
            if Repository::exists(&url, &access.credentials()?)? {
                let key = RepositoryKey::read(&access.key_path(self.database.path()))?;
                orders.extend(Repository::open(&url, &access.credentials()?, key)?.erasures()?);
            }
        }
        Ok(orders)
    }

    fn remainders(&self, before: SystemTime) -> Vec<Remainder> {
        let urls = self.known_repositories().into_iter();
        urls.filter_map(|url| self.remainder_in(&url, before))
            .collect()
    }

    fn has_archive(&self) -> bool {
        self.configured()
            .is_some_and(|status| status.is_archiving())
    }

    fn await_archive(&self, graph: &GraphInfo, needs_backup: bool) -> Result<(), RepositoryError> {
        self.archive_all_of(graph, needs_backup)
    }

    fn probe_archive(&self) {
        self.configured().inspect(|status| status.probe());
    }

    fn record_holds(&self) -> Result<(), RepositoryError> {
        let database = Arc::downgrade(&self.database);
        self.write_to_all(move |repository| {
            // They are read last, so that a write which has waited does not put a released hold back.
            let holds = database.upgrade().map(|it| it.holds()).transpose();
            repository.record_holds(&holds.map_err(DatabaseError::from)?.unwrap_or_default())
        })
    }

    fn jobs(&self) -> Vec<BackupJob> {
        let shown = |listed: &Listed| {
            let (done, total) = listed.job.progress();
            BackupJob {
                done,
                total,
                ..listed.shown.clone()
            }
        };
        self.jobs.lock().iter().map(shown).collect()
    }

    fn statistics(&self) -> Option<BackupStatistics> {
        self.status.get().map(|status| status.statistics())
    }
}
