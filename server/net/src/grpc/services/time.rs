//! `Time`: versions, what differs between them, and the history of an element.
//!
//! Each call runs statements that anybody may run; what they yield is told in messages.

use std::sync::Arc;

use prost::Message as _;
use retrograph_cluster::bookmark;
use retrograph_engine::{AsOf, CancelToken, Control, Parameters, RunOptions};
use retrograph_errors::ErrorCode;
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::value::Value;
use retrograph_proto::v1;
use retrograph_proto::v1::changes_request::Start;
use retrograph_proto::v1::time_server::Time;
use tonic::{Request, Response, Status};

use crate::grpc::api::Api;
use crate::grpc::caller::Call;
use crate::grpc::elements::{change, check_id, commit, element, time};
use crate::grpc::internal_queries::Reading;
use crate::grpc::responses::{RequestStream, ResponseSender, lost};
use crate::grpc::{page, status, transaction_options};

/// Elements are sent once they have this many bytes.
const BATCH_BYTES: usize = 64 << 10;

const COMMITS: &str = "CALL graph.commits($from, $to, $limit, $ascending) YIELD commit";
const DIFF: &str = "CALL graph.diff($from, $to) YIELD id, before, after";
const HISTORY: &str = "CALL graph.history($id, true) YIELD version, time, after";

/// They read nothing but which version the view has.
pub(crate) const VIEW: &str = "RETURN null AS nothing";
const VIEW_OF_NOW: &str = "AS OF datetime() RETURN null AS nothing";

/// A number as a statement takes it.
pub fn integer(number: u64) -> Value {
    Value::Int(i64::try_from(number).unwrap_or(i64::MAX))
}

/// The parameters of a statement.
pub fn given<const N: usize>(parameters: [(&str, Value); N]) -> Parameters {
    let parameters = parameters.into_iter();
    parameters
        .map(|(name, value)| (name.to_owned(), value))
        .collect()
}

/// A graph that is read for the client at an responses.
fn read_for<T>(reading: Reading, responses: &ResponseSender<T>) -> Reading {
    Reading {
        options: RunOptions {
            cancel: Some(responses.cancel().clone()),
            ..reading.options
        },
        ..reading
    }
}

impl Api {
    /// The version that a moment has, and its time; the latest if none is named.
    pub fn version_of(
        &self,
        reading: &Reading,
        as_of: Option<AsOf>,
    ) -> Result<(Version, SystemTime), Status> {
        let reading = Reading {
            target: reading.target.clone(),
            options: RunOptions {
                as_of,
                ..reading.options.clone()
            },
        };
        self.view(&reading, VIEW)
    }

    fn view(&self, reading: &Reading, text: &str) -> Result<(Version, SystemTime), Status> {
        let summary = self.read(reading, text, &Parameters::new(), &mut |_, _| {
            Ok(Control::Continue)
        })?;
        summary.version.zip(summary.time).ok_or_else(lost)
    }
}

#[tonic::async_trait]
impl Time for Api {
    type DiffStream = RequestStream<v1::DiffResponse>;
    type HistoryStream = RequestStream<v1::HistoryResponse>;
    type ChangesStream = RequestStream<v1::ChangesResponse>;

    async fn list_versions(
        self: Arc<Self>,
        request: Request<v1::ListVersionsRequest>,
    ) -> Result<Response<v1::ListVersionsResponse>, Status> {
        let call = Call::of(&request)?;
        let request = request.into_inner();
        let listed = self.work(move |api| {
            let reading = api.reading(&call, &request.graph)?;
            versions(api, &reading, &request)
        });
        Ok(Response::new(listed.await?))
    }

    async fn resolve(
        self: Arc<Self>,
        request: Request<v1::ResolveRequest>,
    ) -> Result<Response<v1::ResolveResponse>, Status> {
        let call = Call::of(&request)?;
        let request = request.into_inner();
        let resolved = self.work(move |api| {
            let reading = api.reading(&call, &request.graph)?;
            let (version, time) = match &request.time {
                Some(time) => {
                    let instant = transaction_options::instant("time", time)?;
                    api.version_of(&reading, Some(AsOf::Time(instant)))?
                }
                None => api.view(&reading, VIEW_OF_NOW)?,
            };
            Ok(v1::ResolveResponse {
                version: version.0,
                time: Some(transaction_options::timestamp(time)),
                bookmark: bookmark::of(&reading.target.graph, version).unwrap_or_default(),
            })
        });
        Ok(Response::new(resolved.await?))
    }

    async fn diff(
        self: Arc<Self>,
        request: Request<v1::DiffRequest>,
    ) -> Result<Response<Self::DiffStream>, Status> {
        let call = Call::of(&request)?;
        let request = request.into_inner();
        if request.from.is_none() {
            return Err(status::invalid("from", "say what to compare with"));
        }
        let called = call.clone();
        self.stream(&called, CancelToken::new(), move |api, responses| {
            let reading = read_for(api.reading(&call, &request.graph)?, responses);
            let (from, _) =
                api.version_of(&reading, transaction_options::as_of("from", request.from)?)?;
            let (to, _) =
                api.version_of(&reading, transaction_options::as_of("to", request.to)?)?;
            diff(api, &reading, [from, to], responses)
        })
        .await
    }

    async fn history(
        self: Arc<Self>,
        request: Request<v1::HistoryRequest>,
    ) -> Result<Response<Self::HistoryStream>, Status> {
        let call = Call::of(&request)?;
        let request = request.into_inner();
        check_id(&request.element_id)?;
        let called = call.clone();
        self.stream(&called, CancelToken::new(), move |api, responses| {
            let mut reading = read_for(api.reading(&call, &request.graph)?, responses);
            reading.options.as_of = transaction_options::as_of("until", request.until)?;
            history(api, &reading, &request.element_id, responses)
        })
        .await
    }

    async fn changes(
        self: Arc<Self>,
        request: Request<v1::ChangesRequest>,
    ) -> Result<Response<Self::ChangesStream>, Status> {
        let call = Call::of(&request)?;
        let request = request.into_inner();
        let Some(start) = request.start else {
            let problem = "say after which version, bookmark or time to begin";
            return Err(status::invalid("start", problem));
        };
        let called = call.clone();
        let begun = self.work(move |api| {
            let reading = api.reading(&called, &request.graph)?;
            let after = match start {
                Start::AfterVersion(version) => AsOf::Version(Version(version)),
                Start::AfterBookmark(text) => {
                    let version = bookmark::version_in(&reading.target.graph, &text);
                    AsOf::Version(version.map_err(|failure| status::of(&failure))?)
                }
                Start::AfterTime(time) => {
                    AsOf::Time(transaction_options::instant("after_time", &time)?)
                }
            };
            let (after, _) = api.version_of(&reading, Some(after))?;
            Ok((reading, after))
        });
        let (reading, after) = begun.await?;
        let has_states = !request.without_states;
        Ok(self.feed(&call, reading, after, request.follow, has_states))
    }
}

fn versions(
    api: &Api,
    reading: &Reading,
    request: &v1::ListVersionsRequest,
) -> Result<v1::ListVersionsResponse, Status> {
    let after = page::after(&request.page_token)?;
    let after = after
        .map(|text| text.parse::<u64>())
        .transpose()
        .map_err(|_| status::invalid("page_token", "not a token of this list"))?;
    let mut first = request.from_version;
    let mut last = match request.to_version {
        0 => u64::MAX,
        version => version,
    };
    match after {
        Some(after) if request.ascending => first = first.max(after.saturating_add(1)),
        Some(after) => last = last.min(after.saturating_sub(1)),
        None => {}
    }
    let size = page::size(request.page_size, 100, 1_000);
    let parameters = given([
        ("from", integer(first)),
        ("to", integer(last)),
        // One more tells whether there is another page.
        ("limit", integer(size as u64 + 1)),
        ("ascending", Value::Bool(request.ascending)),
    ]);
    let mut commits = Vec::new();
    let graph = &reading.target.graph;
    api.read(reading, COMMITS, &parameters, &mut |row, _| {
        commits.extend(row.first().map(|recorded| commit(graph, recorded)));
        Ok(Control::Continue)
    })?;
    let has_more = commits.len() > size;
    commits.truncate(size);
    let next_page_token = match commits.last() {
        Some(commit) if has_more => page::token(&commit.version.to_string()),
        _ => String::new(),
    };
    Ok(v1::ListVersionsResponse {
        commits,
        next_page_token,
    })
}

fn diff(
    api: &Api,
    reading: &Reading,
    [from, to]: [Version; 2],
    responses: &ResponseSender<v1::DiffResponse>,
) -> Result<(), Status> {
    let answer = |changes| v1::DiffResponse {
        from_version: from.0,
        to_version: to.0,
        changes,
    };
    let parameters = given([("from", integer(from.0)), ("to", integer(to.0))]);
    let (mut changes, mut bytes) = (Vec::new(), 0);
    api.read(reading, DIFF, &parameters, &mut |row, running| {
        let [id, before, after] = row else {
            return Err(lost());
        };
        if let Some(change) = change(id, before, after) {
            bytes += change.encoded_len();
            changes.push(change);
        }
        if bytes >= BATCH_BYTES {
            running.send(responses, answer(std::mem::take(&mut changes)))?;
            bytes = 0;
        }
        Ok(Control::Continue)
    })?;
    responses.send(answer(changes))
}

fn history(
    api: &Api,
    reading: &Reading,
    id: &str,
    responses: &ResponseSender<v1::HistoryResponse>,
) -> Result<(), Status> {
    let parameters = given([("id", Value::string(id))]);
    let (mut states, mut bytes, mut is_known) = (Vec::new(), 0, false);
    // The state that the next change ends.
    let mut last: Option<v1::ElementState> = None;
    let summary = api.read(reading, HISTORY, &parameters, &mut |row, running| {
        let [Value::Int(version), at, after] = row else {
            return Err(lost());
        };
        is_known = true;
        let version = version.unsigned_abs();
        if let Some(mut ended) = last.take() {
            (ended.to_version, ended.to_time) = (Some(version), time(at));
            bytes += ended.encoded_len();
            states.push(ended);
        }
        if bytes >= BATCH_BYTES {
            let states = std::mem::take(&mut states);
            running.send(responses, v1::HistoryResponse { states })?;
            bytes = 0;
        }
        last = element(id, after).map(|element| v1::ElementState {
            from_version: version,
            from_time: time(at),
            to_version: None,
            to_time: None,
            element: Some(element),
        });
        Ok(Control::Continue)
    })?;
    if !is_known {
        let until = summary.version.unwrap_or_default();
        return Err(status::of_call(
            ErrorCode::ElementNotFound,
            format!("there was no such element up to version {until}"),
        ));
    }
    states.extend(last);
    match states.is_empty() {
        true => Ok(()),
        false => responses.send(v1::HistoryResponse { states }),
    }
}
