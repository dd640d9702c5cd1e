//! Shows the progress of a backup or a restore, in this process or at a server. Ctrl-C cancels it.

use std::num::NonZeroU64;
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::thread;
use std::time::Duration;

use indicatif::HumanBytes;
use retrograph_backup::{BackupError, Backups, Job};
use retrograph_client::{Error, Query, Row};
use retrograph_engine::CancelToken;
use retrograph_server::Repositories;
use retrograph_server::RepositoryError;

use crate::failure::{Failure, chain};
use crate::interrupt::interruptible;
use crate::options::Location;
use crate::progress::Progress;
use crate::remote::Connection;
use crate::terminal;

const PERIOD: Duration = Duration::from_millis(500);

fn show(progress: &mut Progress, (done, total): (u64, u64)) {
    progress.set(done, total, || HumanBytes(done).to_string());
}

/// Does work on this thread while another one shows how far it is.
fn watched<T>(
    what: &str,
    cancel: &CancelToken,
    look: impl Fn() -> (u64, u64) + Send,
    work: impl FnOnce() -> T,
) -> T {
    let interrupt = cancel.clone();
    let _interruptible = interruptible(move || interrupt.cancel());
    let (running, ended) = channel::<()>();
    thread::scope(|scope| {
        // Without the thread there is only no progress.
        let _ = thread::Builder::new().spawn_scoped(scope, move || {
            let mut progress = Progress::new(what);
            while ended.recv_timeout(PERIOD) == Err(RecvTimeoutError::Timeout) {
                show(&mut progress, look());
            }
            progress.finish();
        });
        let result = work();
        drop(running);
        result
    })
}

/// Runs work on a repository.
pub fn job<T>(
    what: &str,
    rate: Option<NonZeroU64>,
    work: impl FnOnce(&Job) -> Result<T, BackupError>,
) -> Result<T, Failure> {
    let cancel = CancelToken::new();
    let job = Job::new(cancel.clone(), rate);
    Ok(watched(what, &cancel, || job.progress(), || work(&job))?)
}

/// Runs a job of a database of this process.
pub fn here<T>(
    backups: &Backups,
    what: &str,
    work: impl FnOnce(&CancelToken) -> Result<T, RepositoryError>,
) -> Result<T, Failure> {
    let cancel = CancelToken::new();
    let look = || {
        backups
            .jobs()
            .last()
            .map(|job| (job.done, job.total))
            .unwrap_or_default()
    };
    let result = watched(what, &cancel, look, || work(&cancel));
    if let Some(Ok(summary)) = backups.jobs().pop().and_then(|job| job.outcome) {
        terminal::remark(&summary);
    }
    result.map_err(|error| match error.downcast::<BackupError>() {
        Ok(error) => (*error).into(),
        Err(error) => Failure::new(chain(&*error)),
    })
}

/// What a server is asked for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Work {
    /// It is done by the member that is asked.
    Backup,
    /// It is done by the member that leads.
    Restore,
}

/// Has a server run a call, and returns its rows.
pub fn there(
    connection: &Connection,
    work: Work,
    location: &Location,
    call: &str,
) -> Result<Vec<Row>, Failure> {
    let system = connection.client().graph("system");
    let query = |text: &str| -> Query {
        match work {
            Work::Backup => system.query(text).read_only(),
            Work::Restore => system.query(text),
        }
    };
    let Location::Repository(url) = location else {
        return Ok(connection.wait(query(call).fetch_all())?.0);
    };
    let (kind, what) = if work == Work::Backup {
        ("backup", "backing up")
    } else {
        ("restore", "restoring")
    };
    let last_job = async |state: &str| -> Result<Option<Row>, Error> {
        let (jobs, _) = query("CALL backup.jobs()").fetch_all().await?;
        let has = |job: &Row, column: &str, text: &str| {
            job.get::<String>(column).is_ok_and(|found| found == text)
        };
        Ok(jobs.into_iter().rfind(|job| {
            has(job, "kind", kind) && has(job, "repository", url) && has(job, "state", state)
        }))
    };
    let mut progress = Progress::new(what);
    let answer = connection.wait(async {
        let follow = async {
            loop {
                tokio::time::sleep(PERIOD).await;
                // The call itself reports what goes wrong.
                if let Ok(Some(job)) = last_job("running").await {
                    show(
                        &mut progress,
                        (
                            job.get("doneBytes").unwrap_or(0),
                            job.get("totalBytes").unwrap_or(0),
                        ),
                    );
                }
            }
        };
        let (rows, _) = tokio::select! {
            answer = query(call).fetch_all() => answer?,
            never = follow => never,
        };
        Ok((rows, last_job("done").await.ok().flatten()))
    });
    progress.finish();
    let (rows, job) = answer?;
    if let Some(summary) = job.and_then(|job| job.get::<String>("message").ok()) {
        terminal::remark(&summary);
    }
    Ok(rows)
}
