//! The endpoints below `/db/GRAPH/query/v2`: turns a request into Bolt messages.

use hyper::body::Incoming;
use hyper::header::{ACCEPT, HeaderMap, USER_AGENT};
use hyper::http::request::Parts;
use hyper::{Method, StatusCode};
use retrograph_bolt::message::request::{Extra, Portion, Request, Run};
use retrograph_bolt::{Failure, Map, Value};
use retrograph_engine::{QueryError, Reservation, Tickets};
use retrograph_query_api::{MediaType, QueryRequest, ResponseWriter};

use super::api::Connection;
use super::body;
use super::exchange::{Ending, Exchange};
use super::link::Link;
use super::responses::{self, Rejection, Response};
use super::route::Step;
use super::transactions::Owner;
use crate::failures;
use crate::identity::Identity;

/// A body up to this size needs no reservation of memory, and is parsed without another thread.
const SMALL_BODY_BYTES: usize = 256 << 10;

/// How many characters of `User-Agent` are recorded.
const USER_AGENT_MAX: usize = 256;

pub(super) async fn answer(
    connection: &Connection,
    database: String,
    step: Step,
    head: &Parts,
    body: Incoming,
) -> Result<Response, Rejection> {
    let identity = connection.identify(&head.headers).await?;
    let accept = head
        .headers
        .get_all(ACCEPT)
        .iter()
        .filter_map(|line| line.to_str().ok());
    let Some(media) = MediaType::of_response(&accept.collect::<Vec<_>>().join(",")) else {
        let message = "Accept must allow application/json, application/jsonl, application/vnd.neo4j.query or \
            application/vnd.neo4j.query.v1.0+jsonl";
        return Err(Rejection::invalid(StatusCode::NOT_ACCEPTABLE, message));
    };
    let call = Call {
        connection,
        identity,
        database,
        media,
    };
    let answered = match step {
        Step::Continue(id) if head.method == Method::DELETE => call.roll_back(id).await,
        step => call.run(step, &head.headers, body).await,
    };
    Ok(answered.unwrap_or_else(|rejection| rejection.into_response(media)))
}

/// A request whose sender is known.
struct Call<'c> {
    connection: &'c Connection,
    identity: Identity,
    database: String,
    /// The media type of the response.
    media: MediaType,
}

impl Call<'_> {
    fn owner(&self) -> Owner {
        Owner {
            actor: self.identity.actor(),
            database: self.database.clone(),
        }
    }

    async fn roll_back(&self, id: String) -> Result<Response, Rejection> {
        let (mut link, _lease) = self.connection.api.transactions.borrow(id, &self.owner())?;
        link.ask(Request::Rollback).await?;
        let mut writer = ResponseWriter::new(self.media);
        writer.summary(Map::new(), false, None);
        Ok(responses::text(
            StatusCode::OK,
            self.media.name,
            writer.take(),
        ))
    }

    async fn run(
        &self,
        step: Step,
        headers: &HeaderMap,
        body: Incoming,
    ) -> Result<Response, Rejection> {
        let mut request = self.read(headers, body).await?;
        if matches!(step, Step::Continue(_) | Step::Commit(_))
            && !request.options.metadata.is_empty()
        {
            return Err(Failure::invalid(
                "`txMetadata` can only be sent with the request that begins a transaction",
            )
            .into());
        }
        let mut options = Extra {
            database: Some(self.database.clone()),
            ..request.options
        };
        for name in ["traceparent", "tracestate"] {
            if let Some(text) = headers.get(name).and_then(|value| value.to_str().ok()) {
                options
                    .metadata
                    .entry(name.to_owned())
                    .or_insert_with(|| Value::from(text));
            }
        }
        let transactions = &self.connection.api.transactions;
        let (mut link, extra, ending) = match step {
            Step::Autocommit if request.statement.is_none() => {
                return Err(Failure::invalid("the field `statement` is missing or empty").into());
            }
            Step::Autocommit => (self.open(headers).await?, options, Ending::Autocommit),
            Step::Begin => {
                let lease = transactions.register(self.owner())?;
                let mut link = self.open(headers).await?;
                link.ask(Request::Begin(options)).await?;
                (link, Extra::default(), Ending::KeepOpen(lease))
            }
            Step::Continue(id) => {
                let (link, lease) = transactions.borrow(id, &self.owner())?;
                (link, Extra::default(), Ending::KeepOpen(lease))
            }
            Step::Commit(id) => {
                let (link, lease) = transactions.borrow(id, &self.owner())?;
                (link, Extra::default(), Ending::Commit(lease))
            }
        };
        let mut opened = None;
        if let Some(query) = request.statement.take() {
            let parameters = request.parameters;
            let run = Run {
                query,
                parameters,
                extra,
            };
            link.send(vec![Request::Run(run), Request::Pull(Portion::ALL)])
                .await;
            opened = Some(link.success().await?);
        }
        Exchange::new(link, opened, ending, self.media, request.includes_counters)
            .respond()
            .await
    }

    async fn open(&self, headers: &HeaderMap) -> Result<Link, Failure> {
        let agent = headers
            .get(USER_AGENT)
            .and_then(|value| value.to_str().ok());
        let agent = agent.filter(|agent| !agent.is_empty()).unwrap_or("http");
        let agent = &agent[..agent.floor_char_boundary(USER_AGENT_MAX)];
        Link::open(self.connection, self.identity.clone(), agent).await
    }

    /// Reads the body, within the limits of a Bolt message and the memory that the user may take.
    async fn read(&self, headers: &HeaderMap, body: Incoming) -> Result<QueryRequest, Rejection> {
        let api = &self.connection.api;
        let (format, limits) = (
            body::media_type(headers, &body)?.format,
            api.bolt.message_limits(),
        );
        let mut memory: Option<Reservation> = None;
        let mut reserve = |bytes: usize| -> Result<(), QueryError> {
            if memory.is_none() && bytes > SMALL_BODY_BYTES {
                let client = api.shared.turns.client(&self.identity, &"".into());
                memory = Some(Reservation::of(client.ticket()?));
            }
            Ok(memory
                .iter()
                .try_for_each(|memory| memory.cover("The body of the request", bytes))?)
        };
        let reserve = |bytes| reserve(bytes).map_err(|error| failures::of_query(&error, ""));
        let body = body::read(body, limits.bytes_max, api.client_time, reserve).await?;
        let parse = || QueryRequest::parse(&body, format, limits.memory_bytes_max);
        Ok(match body.len() > SMALL_BODY_BYTES {
            true => tokio::task::block_in_place(parse)?,
            false => parse()?,
        })
    }
}
