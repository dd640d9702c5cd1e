//! The transactions that run on all members, as jobs. Each member decides by itself which of its own a caller may see and end.

use std::sync::Arc;

use prost::Message as _;
use retrograph_cluster::Cluster;
use retrograph_engine::{Collected, Output, Parameters};
use retrograph_graph::value::temporal::DateTime;
use retrograph_proto::v1::{self, JobKind, JobState};
use retrograph_raft::MemberId;
use retrograph_server::Scope;
use serde::{Deserialize, Serialize};
use tonic::Status;

use super::api::{MEMBER_MARK, member_of};
use super::services::schema::text;
use super::services::time::given;
use super::{status, transaction_options};
use crate::identity::{Identity, Recognised};
use crate::server::Shared;
use crate::target::{Caller, Targets, Terms, instant_of};

const LIST: &str =
    "SHOW TRANSACTIONS YIELD transactionId, database, username, currentQuery, startTime, status";

/// What a member asks another one in the name of a client. The answer is a `ListJobsResponse`.
#[derive(Serialize, Deserialize)]
struct Question {
    client: Recognised,
    /// The graphs whose statements may not go to the region of the member that asks.
    withheld: Vec<Arc<str>>,
    /// The transaction to end, with its graph.
    terminate: Option<[String; 2]>,
}

fn rows(
    shared: &Arc<Shared>,
    caller: &Caller,
    graph: &str,
    (statement, parameters): (&str, &Parameters),
) -> Result<Vec<Vec<Output>>, Status> {
    let refused = |failure| status::of(&failure);
    let target = Targets::new(Arc::clone(shared))
        .find(Some(graph), &caller.identity)
        .map_err(refused)?;
    let terms = Terms {
        is_read_only: statement == LIST,
        ..Terms::default()
    };
    let (options, mut rows) = (
        target.options(terms, caller).map_err(refused)?,
        Collected::default(),
    );
    let ran = shared.database.run(
        Scope::Alone(&target.graph),
        statement,
        parameters,
        &options,
        false,
        &mut rows,
    );
    ran.map_err(|error| status::of_query(&error, statement))?;
    Ok(rows.rows)
}

fn list_here(shared: &Arc<Shared>, caller: &Caller) -> Result<Vec<v1::Job>, Status> {
    let member = shared.cluster.as_ref().map(|cluster| cluster.member());
    let suffix = member
        .map(|member| format!("{MEMBER_MARK}{member}"))
        .unwrap_or_default();
    let job = |row: &Vec<Output>| v1::Job {
        job_id: format!("transaction:{}{suffix}", text(row, 0)),
        kind: JobKind::Transaction.into(),
        state: match &*text(row, 5) {
            "Terminated" => JobState::Ending.into(),
            _ => JobState::Running.into(),
        },
        // The name of a database may have an instant after the graph.
        graph: text(row, 1)
            .split('@')
            .next()
            .unwrap_or_default()
            .to_owned(),
        subject: text(row, 3),
        user: text(row, 2),
        started: DateTime::parse(&text(row, 4))
            .ok()
            .and_then(|time| instant_of(&time).ok())
            .map(transaction_options::timestamp),
        member: member.map(|member| member.0),
        ..v1::Job::default()
    };
    let rows = rows(shared, caller, "system", (LIST, &Parameters::new()))?;
    Ok(rows
        .iter()
        .map(job)
        .filter(|job| job.subject != LIST)
        .collect())
}

fn terminate_here(
    shared: &Arc<Shared>,
    caller: &Caller,
    [id, graph]: &[String; 2],
) -> Result<(), Status> {
    let parameters = given([("id", id.as_str().into())]);
    rows(
        shared,
        caller,
        graph,
        ("TERMINATE TRANSACTIONS $id", &parameters),
    )
    .map(drop)
}

fn ask(
    (cluster, member): (&Cluster, MemberId),
    shared: &Shared,
    caller: &Caller,
    terminate: Option<[String; 2]>,
) -> Result<Vec<v1::Job>, Status> {
    let database = &shared.database;
    let graphs = database
        .graphs()
        .map_err(|error| status::of(&crate::failures::of_database(&error)))?;
    let names = graphs.into_iter().map(|graph| graph.name);
    let question = Question {
        client: caller
            .identity
            .recognised()
            .map_err(|failure| status::of(&failure))?,
        withheld: names
            .filter(|name| !database.is_in_region_of(name))
            .collect(),
        terminate,
    };
    let asked = || {
        let question = serde_json::to_vec(&question).map_err(|error| error.to_string())?;
        let answer = cluster.ask_listeners(member, question)?;
        v1::ListJobsResponse::decode(&answer[..]).map_err(|error| error.to_string())
    };
    asked()
        .map(|answer| answer.jobs)
        .map_err(Status::unavailable)
}

/// Answers what another member asks in the name of a client.
pub(crate) fn answer(shared: &Arc<Shared>, question: &[u8]) -> Result<Vec<u8>, String> {
    let question: Question = serde_json::from_slice(question).map_err(|error| error.to_string())?;
    let identity = Identity::of_recognised(&shared.access, question.client);
    let caller = Caller {
        protocol: "grpc",
        connection: "".into(),
        peer: "".into(),
        identity: identity.map_err(|failure| failure.message)?,
        user_agent: "".into(),
    };
    let jobs = match &question.terminate {
        Some(transaction) => terminate_here(shared, &caller, transaction).map(|()| Vec::new()),
        None => list_here(shared, &caller),
    };
    let mut answer = v1::ListJobsResponse {
        jobs: jobs.map_err(|status| status.message().to_owned())?,
        ..v1::ListJobsResponse::default()
    };
    answer.jobs.retain(|job| {
        !question
            .withheld
            .contains(&shared.database.graph_name(&job.graph))
    });
    Ok(answer.encode_to_vec())
}

/// The transactions that a caller may see. A member that does not answer adds none. On a thread that may wait.
pub(crate) fn list(shared: &Arc<Shared>, caller: &Caller) -> Result<Vec<v1::Job>, Status> {
    let mut jobs = list_here(shared, caller)?;
    if let Some(cluster) = &shared.cluster {
        let members = cluster.members().map_err(Status::unavailable)?;
        for member in members
            .iter()
            .filter(|it| it.is_up && it.id != cluster.member())
        {
            jobs.extend(ask((cluster, member.id), shared, caller, None).unwrap_or_default());
        }
    }
    Ok(jobs)
}

/// Ends a transaction of the [list]. `name` is its id without the kind. On a thread that may wait.
pub(crate) fn terminate(
    shared: &Arc<Shared>,
    caller: &Caller,
    name: &str,
    graph: &str,
) -> Result<(), Status> {
    let id = name.rsplit_once(MEMBER_MARK).map_or(name, |(id, _)| id);
    let transaction = [id, graph].map(str::to_owned);
    match shared.cluster.as_deref().zip(member_of(name)) {
        Some((cluster, member)) if member != cluster.member() => {
            ask((cluster, member), shared, caller, Some(transaction)).map(drop)
        }
        _ => terminate_here(shared, caller, &transaction),
    }
}
