//! Has another member upload a graph of which this one has no copy. The member uses its own key and credentials.
//!
//! The same question starts the upload and asks for its progress, so no request is long.

use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use retrograph_engine::CancelToken;
use retrograph_errors::chain;
use retrograph_graph::background;
use retrograph_server::{DatabaseError, GraphInfo, RepositoryError};
use serde::{Deserialize, Serialize};

use crate::archive::Run;
use crate::backups::Backups;
use crate::catalog::Catalog;
use crate::chunks::Uploader;
use crate::error::{BackupError, Result};
use crate::index::Snapshot;
use crate::job::{Job, POLL};
use crate::name;
use crate::repository::{Repository, to_json};
use crate::service::Status;

/// An upload that nobody has asked about for so long is cancelled when the next question comes.
const ABANDONED_AFTER: Duration = Duration::from_secs(60);

/// The topic of the questions that [`Backups::answer_member`] answers.
pub(crate) const TOPIC: &str = "backup";

/// How long another member may take over an answer.
const ANSWER_TIME: Duration = Duration::from_secs(30);

#[derive(Serialize, Deserialize)]
struct Question {
    id: String,
    url: String,
    group: u64,
    name: String,
}

/// Asks the leader of a graph to archive all of its log.
#[derive(Serialize, Deserialize)]
struct ArchiveQuestion {
    archive: u64,
    needs_backup: bool,
}

#[derive(Serialize, Deserialize)]
struct Answer {
    done: u64,
    total: u64,
    snapshot: Option<Snapshot>,
}

/// An upload for another member.
pub(crate) struct Upload {
    job: Arc<Job>,
    thread: JoinHandle<Result<Snapshot>>,
    asked: Instant,
}

impl Backups {
    /// Tries the members that hold a graph, one after the other.
    pub(crate) fn upload_elsewhere(
        &self,
        repository: &Repository,
        info: &GraphInfo,
        job: &Job,
    ) -> Result<Snapshot> {
        let question = Question {
            id: name::unique(name::now()),
            url: repository.url().to_owned(),
            group: info.group,
            name: info.name.to_string(),
        };
        let mut reasons = Vec::new();
        for member in self
            .database
            .holders()?
            .remove(&info.name)
            .unwrap_or_default()
        {
            match self.await_upload(member.0, &question, job)? {
                Ok(snapshot) => return Ok(snapshot),
                Err(reason) => reasons.push(format!("member {member}: {reason}")),
            }
        }
        Err(BackupError::Unreachable {
            graph: info.name.to_string(),
            reasons: reasons.join("; "),
        })
    }

    fn await_upload(
        &self,
        member: u64,
        question: &Question,
        job: &Job,
    ) -> Result<Result<Snapshot, String>> {
        let Some(members) = &self.members else {
            return Ok(Err("it can only be asked by a running member".to_owned()));
        };
        let (mut done, mut total) = (0, 0);
        loop {
            job.check()?;
            let answer = members.ask(member, TOPIC, to_json(question), ANSWER_TIME);
            let answer: Answer = match answer
                .and_then(|answer| serde_json::from_slice(&answer).map_err(|error| chain(&error)))
            {
                Ok(answer) => answer,
                Err(reason) => return Ok(Err(reason)),
            };
            job.expect(answer.total.saturating_sub(total));
            job.advance(answer.done.saturating_sub(done));
            (done, total) = (done.max(answer.done), total.max(answer.total));
            match answer.snapshot {
                Some(snapshot) => return Ok(Ok(snapshot)),
                None => thread::sleep(POLL),
            }
        }
    }

    /// Waits until the archive has all commits of a graph, and asks the members that hold it unless this one leads it.
    pub(crate) fn archive_all_of(
        &self,
        info: &GraphInfo,
        needs_backup: bool,
    ) -> Result<(), RepositoryError> {
        let mut failure = match self.archive_own(info.group, needs_backup) {
            Err(error) => return Err(error),
            Ok(true) => return Ok(()),
            Ok(false) => "no member leads the graph".to_owned(),
        };
        let question = to_json(&ArchiveQuestion {
            archive: info.group,
            needs_backup,
        });
        for member in self
            .database
            .holders()?
            .remove(&info.name)
            .unwrap_or_default()
        {
            match self
                .members
                .as_ref()
                .map(|members| members.ask(member.0, TOPIC, question.clone(), ANSWER_TIME))
            {
                Some(Ok(answer)) if answer == to_json(&true) => return Ok(()),
                Some(Err(reason)) => failure = format!("member {member}: {reason}"),
                _ => {}
            }
        }
        Err(failure.into())
    }

    /// Archives all commits of a graph. Returns false if this member does not lead it.
    fn archive_own(&self, group: u64, needs_backup: bool) -> Result<bool, RepositoryError> {
        let status = self.status.get().filter(|status| status.is_archiving());
        let status = status.ok_or("this member archives no log")?;
        match self
            .database
            .local_graph(group)?
            .filter(|graph| graph.is_leading())
        {
            None => Ok(false),
            Some(graph) if status.await_index(group, graph.applied().index) => {
                if needs_backup && graph.latest().0 > 0 {
                    self.complete_run(status, group)?;
                }
                Ok(true)
            }
            Some(_) => {
                Err("the repository cannot be written, and the server's log says why".into())
            }
        }
    }

    /// Backs a graph up unless a backup lies within the present stretch of its archive.
    fn complete_run(&self, status: &Status, group: u64) -> Result<()> {
        let url = &status.schedule.url;
        let catalog = Catalog::read(&self.open_to_write(url)?)?;
        let has_base = |run: Run| {
            catalog
                .latest_of(group, &run.line)
                .is_some_and(|snapshot| snapshot.index >= run.since)
        };
        if !status.run_of(group).is_some_and(has_base) {
            self.run_backup(url, Some(&[group].into()), false, None, &CancelToken::new())?;
        }
        Ok(())
    }

    pub(crate) fn answer_member(&self, question: &[u8]) -> Result<Vec<u8>, RepositoryError> {
        if let Ok(ArchiveQuestion {
            archive,
            needs_backup,
        }) = serde_json::from_slice(question)
        {
            return Ok(to_json(&self.archive_own(archive, needs_backup)?));
        }
        let question: Question = serde_json::from_slice(question)?;
        let mut uploads = self.uploads.lock();
        for (_, abandoned) in
            uploads.extract_if(|_, upload| upload.asked.elapsed() > ABANDONED_AFTER)
        {
            abandoned.job.cancel();
        }
        let id = question.id.clone();
        let upload = uploads
            .remove(&id)
            .map_or_else(|| self.start_upload(question), Ok)?;
        let ((done, total), mut snapshot) = (upload.job.progress(), None);
        match upload.thread.is_finished() {
            true => {
                snapshot = Some(
                    upload
                        .thread
                        .join()
                        .map_err(|_| "the upload has panicked")??,
                )
            }
            false => drop(uploads.insert(
                id,
                Upload {
                    asked: Instant::now(),
                    ..upload
                },
            )),
        }
        Ok(to_json(&Answer {
            done,
            total,
            snapshot,
        }))
    }

    fn start_upload(&self, question: Question) -> Result<Upload, RepositoryError> {
        let backups = self.this.upgrade().ok_or("this member is stopping")?;
        let job = Arc::new(self.new_job(CancelToken::new()));
        let progress = Arc::clone(&job);
        let thread = background::start("retrograph-backup", move || {
            let repository = backups.open_to_write(&question.url)?;
            let uploader = Uploader::new(&repository, &progress, backups.options.renew_after)?;
            Ok(backups
                .upload(&uploader, question.group, &question.name)?
                .ok_or(DatabaseError::NoCopy)?)
        })?;
        Ok(Upload {
            job,
            thread,
            asked: Instant::now(),
        })
    }

    /// Ends the uploads for other members.
    pub(crate) fn end_uploads(&self) {
        let uploads = std::mem::take(&mut *self.uploads.lock());
        // The member that asked tries another one.
        uploads.values().for_each(|upload| upload.job.cancel());
        background::join_or_leave(uploads.into_values().map(|upload| upload.thread));
    }
}
