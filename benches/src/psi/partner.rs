//! One call of a tenant in the mode `stream`. It sends points that were blinded beforehand, and verifies a sample.

use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Result, bail, ensure};
use retrograph_client::Client;
use retrograph_client::psi::{
    PsiClose, PsiOpen, PsiPoints, Request, Requests, Response, Responses,
};
use retrograph_psi::lookup::{Blinded, Evaluation};
use retrograph_psi::{EvaluatedSet, Reply, Signed};
use tokio::sync::mpsc;
use tokio::task::JoinHandle;

/// One batch in this many is verified.
const SAMPLE: u64 = 100;

/// The requests that are sent in turn. Half of the elements of each are in the responder's set.
pub(super) type Pool = Arc<Vec<Blinded>>;

/// What became of the requests of a call.
#[derive(Default)]
pub(super) struct Tally {
    /// For each answered request, the time from when it was due.
    pub(super) latencies: Vec<Duration>,
    pub(super) deferred: u64,
    pub(super) batches: u64,
    pub(super) verified: u64,
}

pub(super) struct Partner {
    requests: Requests,
    pool: Pool,
    sequence: u64,
    due: mpsc::UnboundedSender<Instant>,
    tally: JoinHandle<Result<Tally>>,
}

impl Partner {
    pub(super) async fn open(client: &Client, commitment: String, pool: &Pool) -> Result<Self> {
        let (requests, mut responses) = client
            .intersect(PsiOpen {
                commitment,
                ..PsiOpen::default()
            })
            .await?;
        let Response::Opened(opened) = responses.next().await? else {
            bail!("the run was not opened")
        };
        let (reply, mut bytes) = (
            Signed::<Reply>::read(&opened.commitment)?.statement,
            Vec::new(),
        );
        while bytes.len() < reply.set_bytes()? {
            let Response::Entries(part) = responses.next().await? else {
                bail!("the set is incomplete")
            };
            bytes.extend(part.entries);
        }
        let verifier = Verifier {
            set: EvaluatedSet::received(bytes, &reply)?,
            key: reply.key()?,
            pool: Arc::clone(pool),
        };
        let (due, times) = mpsc::unbounded_channel();
        Ok(Self {
            requests,
            pool: Arc::clone(pool),
            sequence: 0,
            due,
            tally: tokio::spawn(listen(responses, times, Arc::new(verifier))),
        })
    }

    /// Sends a request without waiting for earlier answers.
    pub(super) fn ask(&mut self, due: Instant) {
        // If the listener has failed, `close` tells why.
        let _ = self.due.send(due);
        let points = self.pool[self.sequence as usize % self.pool.len()]
            .points()
            .to_vec();
        self.requests.send(Request::Points(PsiPoints {
            sequence: self.sequence,
            points,
            path: Vec::new(),
        }));
        self.sequence += 1;
    }

    pub(super) async fn close(self) -> Result<Tally> {
        self.requests.send(Request::Close(PsiClose {}));
        let tally = self.tally.await??;
        ensure!(
            tally.latencies.len() as u64 + tally.deferred == self.sequence,
            "some requests got no answer"
        );
        Ok(tally)
    }
}

async fn listen(
    mut responses: Responses,
    mut times: mpsc::UnboundedReceiver<Instant>,
    verifier: Arc<Verifier>,
) -> Result<Tally> {
    let (mut tally, mut due, mut checks) = (Tally::default(), Vec::new(), Vec::new());
    loop {
        match responses.next().await? {
            Response::Evaluated(answer) => {
                due.extend(std::iter::from_fn(|| times.try_recv().ok()));
                tally.latencies.extend(
                    answer
                        .sequences
                        .iter()
                        .filter_map(|sequence| Some(due.get(*sequence as usize)?.elapsed())),
                );
                if tally.batches.is_multiple_of(SAMPLE) {
                    let (verifier, evaluation) = (
                        Arc::clone(&verifier),
                        Evaluation {
                            points: answer.points,
                            proof: answer.proof,
                        },
                    );
                    checks.push(tokio::task::spawn_blocking(move || {
                        verifier.verify(&answer.sequences, &evaluation)
                    }));
                }
                tally.batches += 1;
            }
            Response::Deferred(deferred) => tally.deferred += deferred.sequences.len() as u64,
            Response::Closed(_) => break,
            _ => bail!("a message is out of order"),
        }
    }
    for check in checks {
        check.await??;
        tally.verified += 1;
    }
    Ok(tally)
}

struct Verifier {
    set: EvaluatedSet,
    key: Vec<u8>,
    pool: Pool,
}

impl Verifier {
    fn verify(&self, sequences: &[u64], evaluation: &Evaluation) -> Result<()> {
        let mut batch = Blinded::default();
        sequences
            .iter()
            .for_each(|sequence| batch.extend(&self.pool[*sequence as usize % self.pool.len()]));
        for (place, output) in batch.finalize(evaluation, &self.key)?.iter().enumerate() {
            ensure!(
                self.set.find(output)?.is_some() == place.is_multiple_of(2),
                "an element has the wrong answer"
            );
        }
        Ok(())
    }
}
