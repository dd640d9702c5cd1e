//! The asker's calls to the responder. A call that breaks off is followed by one that resumes the run.

use std::time::{Duration, Instant};

use retrograph_client::psi::{
    PsiClose, PsiOpen, PsiPoints, Request, Requests, Response, Responses,
};
use retrograph_client::{Error, Retry};
use retrograph_errors::ErrorCode;
use retrograph_keys::VerifierKey;
use retrograph_psi::lookup::Evaluation;
use retrograph_psi::{
    Asker, CHUNK_POINTS, EvaluatedSet, Mode, POINT_BYTES, PsiError, Question, Reply, Signed,
};
use retrograph_verify::{PublicKey, check_commit};

use super::journal::Journal;
use super::of_peer;
use crate::failure::Failure;
use crate::progress::Progress;
use crate::remote::{Connection, failure};

/// For how long without progress a responder is called again, and the pause between such calls.
const PATIENCE: Duration = Duration::from_secs(30);
const PAUSE: Duration = Duration::from_millis(500);

/// How long a message may take. The first waits until the responder's whole set is evaluated.
const SILENCE_MAX: Duration = Duration::from_secs(30 * 60);

/// The longest wait after a deferral, whatever the responder asks for.
const DEFERRAL_MAX: Duration = Duration::from_secs(60);

/// A committed question, and whom it is for.
pub struct Exchange<'e> {
    pub peer: &'e Connection,
    pub asker: &'e Asker,
    pub question: &'e Question,
    pub commitment: &'e str,
    /// The keys that may sign for the responder; any if absent.
    pub trusted: Option<&'e [VerifierKey]>,
}

/// What a run ends with. The matches of a lookup are in the journal.
pub struct Outcome {
    /// The responder's commitment.
    pub commitment: String,
    pub receipt: Vec<u8>,
    pub metadata: Vec<String>,
    pub count: Option<u64>,
}

/// Why a call has ended early.
enum Stop {
    Peer(Error),
    Here(Failure),
}

impl From<Failure> for Stop {
    fn from(failure: Failure) -> Self {
        Self::Here(failure)
    }
}

impl From<PsiError> for Stop {
    fn from(error: PsiError) -> Self {
        Self::Here(error.into())
    }
}

fn out_of_order() -> Stop {
    Failure::new("the partner has sent a message out of order").into()
}

struct Call {
    requests: Requests,
    responses: Responses,
    sequence: u64,
}

impl Call {
    async fn next(&mut self) -> Result<Response, Stop> {
        let next = tokio::time::timeout(SILENCE_MAX, self.responses.next()).await;
        next.map_err(|_| Failure::new("the partner has stopped answering"))?
            .map_err(Stop::Peer)
    }

    /// Sends a chunk until it is not deferred.
    async fn evaluate(&mut self, points: &[u8], path: &[Vec<u8>]) -> Result<Evaluation, Stop> {
        loop {
            let sequence = self.sequence;
            self.sequence += 1;
            self.requests.send(Request::Points(PsiPoints {
                sequence,
                points: points.to_vec(),
                path: path.to_vec(),
            }));
            match self.next().await? {
                Response::Evaluated(answer) if answer.sequences == [sequence] => {
                    return Ok(Evaluation {
                        points: answer.points,
                        proof: answer.proof,
                    });
                }
                Response::Deferred(deferred) => {
                    tokio::time::sleep(
                        Duration::from_millis(deferred.retry_after_ms).min(DEFERRAL_MAX),
                    )
                    .await
                }
                _ => return Err(out_of_order()),
            }
        }
    }
}

impl Exchange<'_> {
    /// Takes the run to its end. Ctrl-C stops it.
    pub fn run(&self, journal: &mut Journal) -> Result<Outcome, Failure> {
        let mut progress = Progress::new("asking");
        let calls = async {
            let mut stalled = None;
            loop {
                let (was_known, before) = (journal.is_known(), journal.chunks());
                let error = match self.call(journal, &mut progress).await {
                    Ok(outcome) => return Ok(outcome),
                    Err(Stop::Here(failure)) => return Err(failure),
                    Err(Stop::Peer(error)) => error,
                };
                if error.code() == Some(ErrorCode::JobRefused.reason()) {
                    // The run can never go on.
                    journal.set_known(false);
                }
                let since = stalled
                    .filter(|_| journal.chunks() == before && was_known)
                    .unwrap_or_else(Instant::now);
                if error.retry() == Retry::Never || since.elapsed() > PATIENCE {
                    return Err(of_peer(failure(&error)));
                }
                stalled = Some(since);
                tokio::time::sleep(PAUSE).await;
            }
        };
        let ended = self.peer.wait(async { Ok(calls.await) });
        progress.finish();
        ended.map_err(|_| Failure::interrupted("the run was interrupted"))?
    }

    async fn call(&self, journal: &mut Journal, progress: &mut Progress) -> Result<Outcome, Stop> {
        let (mut call, commitment) = self.open(journal).await?;
        let (question, reply) = (
            Signed::<Question>::read(self.commitment)?,
            Signed::<Reply>::read(&commitment)?,
        );
        if self
            .trusted
            .is_some_and(|trusted| !trusted.contains(&reply.key))
        {
            return Err(Failure::new(format!(
                "the partner has signed with the key {}, which --peer-key does not list",
                reply.key
            ))
            .into());
        }
        if reply.statement.question != question.digest {
            return Err(PsiError::BadAnswer.into());
        }
        let set = receive_set(&mut call, &reply.statement).await?;
        let is_count = self.question.mode == Mode::Count;
        for (index, chunk) in
            (journal.chunks()..).map_while(|index| Some((index, self.asker.chunk(index)?)))
        {
            let answer = call.evaluate(&chunk.points, &chunk.path).await?;
            if !is_count {
                journal.record(self.asker.matches(index, &answer, &reply.statement, &set)?)?;
            }
            progress.set(index + 1, self.question.chunks(), String::new);
        }
        let count = match is_count {
            true => Some(self.count(&mut call, &set, progress).await?),
            false => None,
        };
        call.requests.send(Request::Close(PsiClose {}));
        let Response::Closed(closed) = call.next().await? else {
            return Err(out_of_order());
        };
        check_receipt(&closed.receipt, &question, &reply)?;
        Ok(Outcome {
            commitment,
            receipt: closed.receipt,
            metadata: reply.statement.metadata,
            count,
        })
    }

    /// Opens a call, and returns the responder's commitment.
    async fn open(&self, journal: &mut Journal) -> Result<(Call, String), Stop> {
        let resume = journal.is_known();
        journal.set_known(true);
        let open = PsiOpen {
            commitment: self.commitment.to_owned(),
            resume,
            first_chunk: journal.chunks(),
        };
        let opened = async {
            let (requests, responses) = self
                .peer
                .client()
                .intersect(open)
                .await
                .map_err(Stop::Peer)?;
            let mut call = Call {
                requests,
                responses,
                sequence: 0,
            };
            match call.next().await? {
                Response::Opened(opened) => Ok((call, opened.commitment)),
                _ => Err(out_of_order()),
            }
        };
        let opened = opened.await;
        if matches!(&opened, Err(Stop::Peer(error)) if error.retry() == Retry::Never) {
            journal.set_known(resume);
        }
        opened
    }

    async fn count(
        &self,
        call: &mut Call,
        set: &EvaluatedSet,
        progress: &mut Progress,
    ) -> Result<u64, Stop> {
        let (mut received, mut matches) = (0, 0);
        while received < self.question.elements {
            let Response::Shuffled(part) = call.next().await? else {
                return Err(out_of_order());
            };
            received += (part.points.len() / POINT_BYTES) as u64;
            if received > self.question.elements || part.points.len() < POINT_BYTES {
                return Err(PsiError::BadAnswer.into());
            }
            matches += self.asker.count(&part.points, set)?;
            progress.set(
                received.div_ceil(CHUNK_POINTS as u64),
                self.question.chunks(),
                || "comparing".to_owned(),
            );
        }
        Ok(matches)
    }
}

async fn receive_set(call: &mut Call, reply: &Reply) -> Result<EvaluatedSet, Stop> {
    let mut bytes = Vec::new();
    while bytes.len() < reply.set_bytes()? {
        match call.next().await? {
            Response::Entries(part) if !part.entries.is_empty() => bytes.extend(part.entries),
            _ => return Err(out_of_order()),
        }
    }
    Ok(EvaluatedSet::received(bytes, reply)?)
}

/// Checks that the key of the responder's commitment has signed a receipt that names both commitments.
fn check_receipt(
    receipt: &[u8],
    question: &Signed<Question>,
    reply: &Signed<Reply>,
) -> Result<(), Failure> {
    let checked = PublicKey::new(reply.key.id().to_be_bytes(), &reply.key.public().to_bytes())
        .and_then(|key| {
            let keys = [key];
            check_commit(receipt, &keys, &keys)
        });
    let committed = checked.map_err(|refusal| {
        Failure::new(format!("the partner's receipt proves nothing: {refusal}"))
    })?;
    let activity = committed.header.activity.unwrap_or_default();
    match [&question.statement.run, &question.digest, &reply.digest]
        .iter()
        .all(|part| activity.contains(*part))
    {
        true => Ok(()),
        false => Err(Failure::new("the partner's receipt is of another run")),
    }
}
