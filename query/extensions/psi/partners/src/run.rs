//! An open run at the responder: it accepts requests, evaluates them in batches, and settles the quota at its end.

use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use retrograph_admission::Requester;
use retrograph_engine::{CancelToken, QueryError};
use retrograph_errors::ErrorCode;
use retrograph_extension::RunningJob;
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::value::Value;
use retrograph_identity::{Author, Directory, Principal};
use retrograph_psi::lookup::Evaluation;
use retrograph_psi::{
    CHUNK_POINTS, Mode, POINT_BYTES, PsiError, Question, Queue, Request, Signed, count, lookup,
};

use crate::access::{permitted, require_leader};
use crate::history::{self, Answered, COMPLETE, RESPONDER, STOPPED};
use crate::offer::Offer;
use crate::opening::Place;
use crate::quota::Quota;
use crate::source::Source;
use crate::{failure, invalid, refused, stored};

/// How often the right to ask is checked while `system` does not change, for flags and logins that expire.
const CHECK_PERIOD: Duration = Duration::from_secs(1);

/// How soon a run that waits notices that it was cancelled.
const CANCEL_PERIOD: Duration = Duration::from_millis(250);

pub(crate) enum Key {
    Lookup(lookup::Key),
    Count(count::Key),
}

/// What a run depends on. It cannot go on if any of this changes.
pub(crate) struct Terms {
    pub(crate) revision: Arc<str>,
    pub(crate) rights: Arc<str>,
    pub(crate) started: SystemTime,
}

impl Terms {
    pub(crate) fn check(&self, source: &Source) -> Result<(), QueryError> {
        if source.offer.revision != self.revision || *source.rights != *self.rights {
            return Err(failure(
                ErrorCode::JobRefused,
                "the offer or its policy has changed since this run began; start a new run",
            ));
        }
        match MachineClock.now() < source.offer.deadline(self.started) {
            true => Ok(()),
            false => Err(failure(
                ErrorCode::JobRefused,
                "the key of this run has expired; start a new run",
            )),
        }
    }
}

/// What the opening of this call has charged.
pub(crate) struct Reservation {
    /// How many calls have opened the run. Only the latest may refund anything.
    pub(crate) attempt: u64,
    /// What earlier calls had been charged. One that never ended counts in full.
    pub(crate) paid: u64,
    pub(crate) time: SystemTime,
}

pub(crate) struct Progress {
    requester: Requester,
    /// The version of `system` at which the right to ask was checked, and when.
    checked: Option<(Version, Instant)>,
    next_sequence: u64,
    /// How many of the run's elements are accepted, and how many of them are evaluated.
    accepted: u64,
    evaluated: u64,
    /// The evaluated points of a count, until all are there.
    withheld: Vec<u8>,
}

impl Progress {
    pub(crate) const fn at(position: u64, requester: Requester) -> Self {
        Self {
            requester,
            checked: None,
            next_sequence: 0,
            accepted: position,
            evaluated: position,
            withheld: Vec::new(),
        }
    }
}

/// What the asker is told about some requests.
#[derive(Debug)]
pub enum Step {
    /// They are evaluated. A count withholds the evaluation.
    Evaluated {
        /// The requests.
        sequences: Vec<u64>,
        /// The number of their points.
        elements: u64,
        /// The answer of a lookup.
        evaluation: Evaluation,
        /// The whole answer of a count, with its last request.
        shuffled: Vec<u8>,
    },
    /// They are not evaluated, and may be sent again.
    Deferred {
        /// The requests.
        sequences: Vec<u64>,
        /// The number of their points.
        elements: u64,
        /// When that makes sense.
        retry_after: Duration,
    },
}

/// See the module. After any error, the run must be [ended](Self::end).
pub struct Run {
    pub(crate) place: Place,
    pub(crate) job: RunningJob,
    pub(crate) directory: Arc<Directory>,
    pub(crate) user: Principal,
    pub(crate) question: Signed<Question>,
    /// The digest of the responder's commitment.
    pub(crate) reply: String,
    pub(crate) terms: Terms,
    pub(crate) key: Key,
    pub(crate) reservation: Reservation,
    pub(crate) progress: Mutex<Progress>,
    pub(crate) queue: Queue,
}

impl Run {
    /// Whether requests may be accepted while earlier ones are unanswered. A chunk of a committed set may not, because
    /// the chunk before it could still be deferred.
    pub fn is_pipelined(&self) -> bool {
        self.question.statement.mode == Mode::Stream
    }

    /// Waits until somebody cancels the run's job.
    pub async fn cancelled(&self) -> QueryError {
        while !self.job.cancel_token().is_cancelled() {
            tokio::time::sleep(CANCEL_PERIOD).await;
        }
        failure(
            ErrorCode::JobRefused,
            "the run was cancelled at the responder",
        )
    }

    /// Whether there is [work](Self::work).
    pub fn has_work(&self) -> bool {
        !self.queue.is_empty()
    }

    /// Queues a request, or returns the step that defers it. It does not block.
    ///
    /// # Errors
    /// The request is out of order, has a wrong size, is not committed, or exceeds the run's elements.
    pub fn accept(
        &self,
        sequence: u64,
        points: Vec<u8>,
        path: &[Vec<u8>],
    ) -> Result<Option<Step>, QueryError> {
        let (asked, mut progress) = (&self.question.statement, self.progress.lock());
        if sequence != progress.next_sequence {
            let expected = progress.next_sequence;
            return Err(refused(format!(
                "request {sequence} is replayed or out of order; request {expected} was expected"
            )));
        }
        let size = points.len() / POINT_BYTES;
        if !points.len().is_multiple_of(POINT_BYTES) || !(1..=CHUNK_POINTS).contains(&size) {
            return Err(invalid(PsiError::BadSize));
        }
        let elements = size as u64;
        if progress.accepted + elements > asked.elements {
            return Err(refused(format!(
                "the run has declared {} elements, and this request exceeds them",
                asked.elements
            )));
        }
        if !self.is_pipelined() {
            asked
                .check_chunk(progress.accepted / CHUNK_POINTS as u64, &points, path)
                .map_err(invalid)?;
        }
        progress.next_sequence += 1;
        match self
            .place
            .partners
            .planner
            .accept(&progress.requester, sequence, points)
        {
            Ok(request) => {
                progress.accepted += elements;
                self.queue.push(request);
                Ok(None)
            }
            Err(retry_after) => Ok(Some(Step::Deferred {
                sequences: vec![sequence],
                elements,
                retry_after,
            })),
        }
    }

    /// Waits for the tenant's turn, and evaluates the next batch. Only one thread at a time may call it.
    ///
    /// # Errors
    /// A point is invalid, the user may no longer ask, or the token is cancelled.
    pub fn work(&self, cancel: &CancelToken) -> Result<Step, QueryError> {
        let requester = self.check_access()?;
        let evaluated =
            self.place
                .partners
                .planner
                .evaluate(&requester, cancel, &self.queue, |points| match &self.key {
                    Key::Lookup(key) => key.evaluate(points),
                    Key::Count(key) => key.evaluate(points).map(|points| Evaluation {
                        points,
                        proof: Vec::new(),
                    }),
                });
        let (batch, evaluation) = match evaluated {
            Ok(evaluated) => evaluated,
            Err(rejected) => {
                let retry_after = rejected.retry_after().ok_or(QueryError::Cancelled)?;
                let (sequences, elements) = summary(&self.queue.take(usize::MAX));
                self.progress.lock().accepted -= elements;
                return Ok(Step::Deferred {
                    sequences,
                    elements,
                    retry_after,
                });
            }
        };
        let ((sequences, elements), mut evaluation) =
            (summary(&batch), evaluation.map_err(invalid)?);
        let (mut progress, mut shuffled) = (self.progress.lock(), Vec::new());
        if self.question.statement.mode == Mode::Count {
            progress.withheld.append(&mut evaluation.points);
            if progress.evaluated + elements == self.question.statement.elements {
                shuffled = std::mem::take(&mut progress.withheld);
                count::shuffle(&mut shuffled).map_err(invalid)?;
            }
        }
        progress.evaluated += elements;
        self.job.counter().reach(progress.evaluated);
        Ok(Step::Evaluated {
            sequences,
            elements,
            evaluation,
            shuffled,
        })
    }

    /// Checks the right to ask unless that was just done, and returns the tenant's present limits.
    fn check_access(&self) -> Result<Requester, QueryError> {
        let (version, checked) = (
            self.directory.database().system_graph().latest(),
            self.progress.lock().checked,
        );
        if checked.is_none_or(|(at, when)| at != version || when.elapsed() > CHECK_PERIOD) {
            self.terms.check(&permitted(
                &self.directory,
                &self.user,
                &self.question.statement.offer,
            )?)?;
            let (requester, mut progress) =
                (self.directory.requester(&self.user)?, self.progress.lock());
            (progress.requester, progress.checked) = (requester, Some((version, Instant::now())));
        }
        Ok(self.progress.lock().requester.clone())
    }

    /// Returns the elements that were not evaluated to the quota, and returns the receipt. `is_closed` says that the asker
    /// has ended the run itself. No [work](Self::work) may be in progress or follow.
    ///
    /// # Errors
    /// The end cannot be committed. Then all elements stay charged, and a committed run can be resumed for free.
    pub fn end(&self, is_closed: bool) -> Result<Vec<u8>, QueryError> {
        require_leader(&self.directory)?;
        let (
            asked,
            Reservation {
                attempt,
                paid,
                time,
            },
        ) = (&self.question.statement, &self.reservation);
        let evaluated = self.progress.lock().evaluated.min(asked.elements);
        let is_whole = evaluated == asked.elements;
        // A count reveals nothing before its last chunk.
        let charged = if asked.mode == Mode::Count && !is_whole {
            0
        } else {
            evaluated
        }
        .max(*paid);
        let state = if is_closed && (is_whole || self.is_pipelined()) {
            COMPLETE
        } else {
            STOPPED
        };
        let summary = format!("{charged} of {} elements are charged", asked.elements);
        self.job.end(match state {
            COMPLETE => Ok(summary),
            _ => Err(format!("the run has stopped; {summary}")),
        });
        let activity = format!(
            "PSI run {} is {state}: {} by tenant `{}` in offer `{}`; {charged} of {} elements charged; question {} signed by {}; reply {}",
            asked.run,
            asked.mode.name(),
            self.user.tenant,
            asked.offer,
            asked.elements,
            self.question.digest,
            self.question.key,
            self.reply
        );
        let (_, version) =
            self.directory
                .change_records(&Author::from(&*self.user.id), &activity, |records| {
                    if history::find::<Answered>(records, RESPONDER, &asked.run)?
                        .is_none_or(|(_, run)| run.attempt != *attempt)
                    {
                        return Err(refused("another call has resumed this run"));
                    }
                    // An offer that was withdrawn and made again has another account.
                    let offer =
                        Offer::find(records, &asked.offer)?.filter(|offer| offer.created <= *time);
                    if let Some(offer) = offer {
                        Quota::of(&offer, MachineClock.now()).refund(
                            records,
                            asked.elements - charged,
                            *time,
                        )?;
                    }
                    history::update(
                        records,
                        RESPONDER,
                        &asked.run,
                        Value::map([("state", state.into()), ("charged", stored(charged))]),
                    )
                })?;
        history::receipt(&self.directory, version)
    }
}

fn summary(requests: &[Request]) -> (Vec<u64>, u64) {
    (
        requests.iter().map(|request| request.sequence).collect(),
        requests.iter().map(|request| request.size() as u64).sum(),
    )
}
