//! Turns the Bolt messages that answer a statement into the body of a response.
//!
//! The body is produced as the client reads it. A single JSON document is held back up to [`CHUNK_BYTES`], so that a
//! small result that fails, for example at its commit, has the status of its error. A stream begins at once.

use std::convert::Infallible;

use futures_util::FutureExt as _;
use futures_util::stream::unfold;
use http_body_util::{BodyExt as _, StreamBody};
use hyper::StatusCode;
use hyper::body::{Bytes, Frame};
use retrograph_bolt::message::request::Request;
use retrograph_bolt::message::response::Received;
use retrograph_bolt::{Failure, Map};
use retrograph_query_api::{MediaType, OpenTransaction, ResponseWriter};

use super::link::Link;
use super::responses::{self, Rejection, Response};
use super::transactions::Lease;

/// How much of a body is collected before it is sent.
const CHUNK_BYTES: usize = 64 << 10;

/// What happens to the transaction after the statement.
pub(super) enum Ending {
    /// It has committed with the statement.
    Autocommit,
    KeepOpen(Lease),
    Commit(Lease),
}

/// See the module.
pub(super) struct Exchange {
    /// Absent once the response is complete.
    running: Option<(Link, Ending)>,
    has_rows: bool,
    /// What the server has said about the statement so far.
    metadata: Map,
    includes_counters: bool,
    media: MediaType,
    writer: ResponseWriter,
}

impl Exchange {
    /// `opened` is the answer to RUN, if the request has a statement.
    pub(super) fn new(
        link: Link,
        opened: Option<Map>,
        ending: Ending,
        media: MediaType,
        includes_counters: bool,
    ) -> Self {
        let (mut writer, has_rows) = (ResponseWriter::new(media), opened.is_some());
        let mut metadata = opened.unwrap_or_default();
        if let Some(fields) = metadata.remove("fields") {
            writer.header(fields);
        }
        Self {
            running: Some((link, ending)),
            has_rows,
            metadata,
            includes_counters: includes_counters && has_rows,
            media,
            writer,
        }
    }

    pub(super) async fn respond(mut self) -> Result<Response, Rejection> {
        let content_type = self.media.name;
        if !self.media.is_streamed || !self.has_rows {
            self.fill().await?;
        }
        if self.running.is_none() {
            return Ok(responses::text(
                StatusCode::ACCEPTED,
                content_type,
                self.writer.take(),
            ));
        }
        let chunks = unfold(self, |mut exchange| async move {
            let chunk = exchange.next_chunk().await?;
            Some((Ok::<_, Infallible>(Frame::data(chunk)), exchange))
        });
        let body = StreamBody::new(chunks).boxed_unsync();
        Ok(responses::with_body(
            StatusCode::ACCEPTED,
            content_type,
            body,
        ))
    }

    async fn next_chunk(&mut self) -> Option<Bytes> {
        if let Err(failure) = self.fill().await {
            self.running = None;
            self.writer.error(&failure);
        }
        Some(Bytes::from(self.writer.take())).filter(|chunk| !chunk.is_empty())
    }

    /// Writes until a chunk is full or the response is complete. A stream also stops when the next row is not ready.
    async fn fill(&mut self) -> Result<(), Failure> {
        while let Some((link, _)) = self.running.as_mut().filter(|_| self.has_rows) {
            let pending = self.writer.pending_bytes();
            let received = match pending {
                CHUNK_BYTES.. => None,
                1.. if self.media.is_streamed => link.receive().now_or_never(),
                _ => Some(link.receive().await),
            };
            match received.transpose()? {
                None => return Ok(()),
                Some(Received::Record(row)) => self.writer.record(&row),
                Some(Received::Success(metadata)) => {
                    self.metadata.extend(metadata);
                    self.has_rows = false;
                }
                // Only a failure makes the server ignore a request, and that has ended the exchange.
                Some(Received::Ignored | Received::Failure(_)) => {}
            }
        }
        self.finish().await
    }

    async fn finish(&mut self) -> Result<(), Failure> {
        let Some((mut link, mut ending)) = self.running.take() else {
            return Ok(());
        };
        let mut metadata = std::mem::take(&mut self.metadata);
        let transaction = match &mut ending {
            Ending::Autocommit => None,
            Ending::Commit(_lease) => {
                metadata.extend(link.ask(Request::Commit).await?);
                None
            }
            Ending::KeepOpen(lease) => {
                let expires = lease.keep(link);
                Some(OpenTransaction {
                    id: &lease.id,
                    expires,
                })
            }
        };
        self.writer
            .summary(metadata, self.includes_counters, transaction);
        Ok(())
    }
}
