//! The gRPC service `Psi`: the order of the messages of a run.
//!
//! A call holds no thread while it waits for its asker. However the call ends, its run is ended after the last batch, so
//! the quota keeps exactly the elements that were evaluated.

use std::sync::Arc;
use std::time::Duration;

use retrograph_engine::{CancelToken, QueryError};
use retrograph_errors::ErrorCode;
use retrograph_extension::Registry;
use retrograph_net::grpc::extension::{self, Calls, RequestStream, ResponseSender, lost, status};
use retrograph_proto::v1;
use retrograph_proto::v1::intersect_request::Part as Asked;
use retrograph_proto::v1::intersect_response::Part;
use retrograph_proto::v1::psi_server::{Psi, PsiServer};
use tokio::task::{JoinError, JoinHandle, spawn_blocking};
use tokio::time::timeout;
use tonic::{Request, Response, Status, Streaming};
use tracing::warn;

use crate::Partners;
use crate::opening::{Opened, Opening};
use crate::run::{Run, Step};

/// The largest message of an asker: a chunk with its path fits several times.
const REQUEST_BYTES_MAX: usize = 64 << 10;

/// The size of the parts in which sets are sent. It is a multiple of the size of a point.
const PART_BYTES: usize = 256 << 10;

pub(crate) fn register(registry: &mut Registry<'_>, partners: Arc<Partners>) {
    extension::register(registry, move |calls| {
        let partners = Arc::clone(&partners);
        PsiServer::new(Service { calls, partners }).max_decoding_message_size(REQUEST_BYTES_MAX)
    });
}

struct Service {
    calls: Calls,
    partners: Arc<Partners>,
}

#[tonic::async_trait]
impl Psi for Service {
    type IntersectStream = RequestStream<v1::IntersectResponse>;

    async fn intersect(
        self: Arc<Self>,
        request: Request<Streaming<v1::IntersectRequest>>,
    ) -> Result<Response<Self::IntersectStream>, Status> {
        let call = self.calls.of(&request)?;
        let Some((principal, directory)) = call.user() else {
            return Err(status::of_call(
                ErrorCode::Forbidden,
                "private set intersection needs a server whose users log in",
            ));
        };
        let mut requests = request.into_inner();
        let Asked::Open(open) = next(&mut requests, self.calls.first_message_time()).await? else {
            return Err(status::invalid("part", "the first message must be `open`"));
        };
        let opening = Opening {
            commitment: open.commitment,
            is_resumed: open.resume,
            first_chunk: open.first_chunk,
        };
        let cancel = CancelToken::new();
        let (responses, stream) = call.responses(cancel.clone());
        // In a task of its own, a run is ended even if the call is dropped.
        tokio::spawn(async move {
            let (partners, tenant) = (Arc::clone(&self.partners), Arc::clone(&principal.tenant));
            let open = move || {
                partners
                    .open(&directory, &principal, &opening, &cancel)
                    .map_err(refused)
            };
            let mut exchange = Exchange {
                requests,
                responses,
                partners: Arc::clone(&self.partners),
                tenant,
                batch: None,
            };
            let result = match self.calls.work(open).await {
                Ok(opened) => exchange.serve(opened).await,
                Err(status) => Err(status),
            };
            exchange.responses.end(result);
        });
        Ok(Response::new(stream))
    }
}

fn refused(error: QueryError) -> Status {
    status::of_query(&error, "")
}

fn joined<T>(result: Result<Result<T, QueryError>, JoinError>) -> Result<T, Status> {
    result.map_err(|_| lost())?.map_err(refused)
}

/// The next message of the asker.
async fn next(
    requests: &mut Streaming<v1::IntersectRequest>,
    patience: Duration,
) -> Result<Asked, Status> {
    let silent = |_| {
        status::of_call(
            ErrorCode::TimedOut,
            format!(
                "the asker has sent nothing for {} s",
                patience.as_secs_f64()
            ),
        )
    };
    let message = timeout(patience, requests.message())
        .await
        .map_err(silent)??;
    let message =
        message.ok_or_else(|| status::invalid("part", "the last message must be `close`"))?;
    message
        .part
        .ok_or_else(|| status::invalid("part", "the message is empty"))
}

struct Exchange {
    requests: Streaming<v1::IntersectRequest>,
    responses: ResponseSender<v1::IntersectResponse>,
    partners: Arc<Partners>,
    tenant: Arc<str>,
    /// The batch that waits for its turn or is being evaluated.
    batch: Option<JoinHandle<Result<Step, QueryError>>>,
}

impl Exchange {
    async fn serve(
        &mut self,
        Opened {
            run,
            commitment,
            set,
        }: Opened,
    ) -> Result<(), Status> {
        let run = Arc::new(run);
        let answered = async {
            self.send(Part::Opened(v1::PsiOpened { commitment }))
                .await?;
            for entries in set.bytes().chunks(PART_BYTES) {
                self.send(Part::Entries(v1::PsiEntries {
                    entries: entries.to_vec(),
                }))
                .await?;
            }
            drop(set);
            self.answer(&run).await
        };
        let answered = answered.await;
        if let Some(batch) = self.batch.take() {
            self.responses.cancel().cancel();
            // Its answer is not sent any more.
            let _ = batch.await;
        }
        let is_closed = answered.is_ok();
        let ended = joined(spawn_blocking(move || run.end(is_closed)).await);
        if let Err(status) = &ended {
            warn!(
                reason = status.message(),
                "the end of a PSI run is not recorded, so all its elements stay charged"
            );
        }
        answered?;
        self.responses.send_last(v1::IntersectResponse {
            part: Some(Part::Closed(v1::PsiClosed { receipt: ended? })),
        });
        Ok(())
    }

    /// Answers requests until the asker closes the run.
    async fn answer(&mut self, run: &Arc<Run>) -> Result<(), Status> {
        let mut is_closed = false;
        loop {
            if self.batch.is_none() && run.has_work() {
                let (run, cancel) = (Arc::clone(run), self.responses.cancel().clone());
                self.batch = Some(spawn_blocking(move || run.work(&cancel)));
            }
            let is_idle = self.batch.is_none();
            if is_closed && is_idle {
                return Ok(());
            }
            let batch = async {
                match &mut self.batch {
                    Some(batch) => batch.await,
                    None => std::future::pending().await,
                }
            };
            let step = tokio::select! {
                biased;
                status = self.responses.abandoned() => return Err(status),
                error = run.cancelled() => return Err(refused(error)),
                step = batch => {
                    self.batch = None;
                    Some(joined(step)?)
                }
                asked = next(&mut self.requests, self.responses.stall()), if !is_closed && (is_idle || run.is_pipelined()) => match asked? {
                    Asked::Points(asked) => run.accept(asked.sequence, asked.points, &asked.path).map_err(refused)?,
                    Asked::Close(_) => {
                        is_closed = true;
                        None
                    }
                    Asked::Open(_) => return Err(status::invalid("part", "`open` is repeated; a call has one run")),
                },
            };
            if let Some(step) = step {
                self.tell(step).await?;
            }
        }
    }

    async fn tell(&self, step: Step) -> Result<(), Status> {
        match step {
            Step::Deferred {
                sequences,
                elements,
                retry_after,
            } => {
                self.partners
                    .counts
                    .change(&self.tenant, |count| count.deferred += elements);
                let retry_after_ms = u64::try_from(retry_after.as_millis()).unwrap_or(u64::MAX);
                self.send(Part::Deferred(v1::PsiDeferred {
                    sequences,
                    retry_after_ms,
                }))
                .await
            }
            Step::Evaluated {
                sequences,
                elements,
                evaluation,
                shuffled,
            } => {
                self.partners.counts.change(&self.tenant, |count| {
                    count.evaluated += elements;
                    count.batches += 1;
                });
                self.send(Part::Evaluated(v1::PsiEvaluated {
                    sequences,
                    points: evaluation.points,
                    proof: evaluation.proof,
                }))
                .await?;
                for points in shuffled.chunks(PART_BYTES) {
                    self.send(Part::Shuffled(v1::PsiShuffled {
                        points: points.to_vec(),
                    }))
                    .await?;
                }
                Ok(())
            }
        }
    }

    fn send(&self, part: Part) -> impl Future<Output = Result<(), Status>> + use<'_> {
        self.responses
            .deliver(v1::IntersectResponse { part: Some(part) })
    }
}
