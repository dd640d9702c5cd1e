//! `Jobs`: transactions that run, indexes that are being built, imports, exports, long queries and verifications.
//!
//! The names say what they are: `transaction:<id>`, else `<kind>:<graph>:<name>`.

use std::collections::BTreeMap;
use std::sync::Arc;

use retrograph_engine::{Output, Parameters};
use retrograph_errors::ErrorCode;
use retrograph_graph::ids::Version;
use retrograph_graph::value::Value;
use retrograph_graph::value::temporal::DateTime;
use retrograph_graph::{Graph, GraphError};
use retrograph_proto::v1;
use retrograph_proto::v1::jobs_server::Jobs;
use retrograph_proto::v1::{JobKind, JobState};
use tonic::{Code, Request, Response, Status};

use super::schema::text;
use super::time::{given, integer};
use crate::failures;
use crate::grpc::api::Api;
use crate::grpc::caller::Call;
use crate::grpc::responses::RequestStream;
use crate::grpc::{elements, page, status, transaction_options};
use crate::target::{Terms, instant_of};

/// The last commit, for those who may see commits.
const LAST_COMMIT: &str = "CALL graph.commits(null, null, 1) YIELD version RETURN version";

/// Some jobs, with what the first commit of each says.
const IMPORTS: &str = "\
    UNWIND $jobs AS job CALL graph.commits(job.first, job.first) YIELD source, actor, actorName, time \
    RETURN job.name, source, coalesce(actorName, actor), time, job.steps, job.last";

/// The jobs that state their steps in the ledger, of one kind.
const STATED: &str = "\
    CALL graph.jobs() YIELD kind, job, state, subject, user, started, steps, done, total, remark WHERE kind = $kind \
    RETURN job, state, subject, user, started, steps, done, total, remark";

/// The kinds, with what their names begin with.
const KINDS: [(JobKind, &str); 6] = [
    (JobKind::Transaction, "transaction"),
    (JobKind::IndexBuild, "index"),
    (JobKind::Import, "import"),
    (JobKind::Export, "export"),
    (JobKind::Query, "query"),
    (JobKind::Verification, "verification"),
];

pub(crate) fn name_of(kind: JobKind) -> &'static str {
    let found = KINDS.iter().find(|(known, _)| *known == kind);
    found.map_or("", |(_, name)| name)
}

pub(crate) fn number(row: &[Output], at: usize) -> Option<u64> {
    match row.get(at) {
        Some(Output::Value(Value::Int(number))) => u64::try_from(*number).ok(),
        _ => None,
    }
}

pub(crate) fn not_found(id: &str) -> Status {
    let message = format!("there is no job `{id}` that you may see");
    status::of_call(ErrorCode::JobNotFound, message)
}

/// The kind, graph and name of a job; the graph of a transaction is not known by its id.
pub(crate) fn parts(id: &str) -> Option<(JobKind, &str, &str)> {
    let (kind, rest) = id.split_once(':')?;
    let (kind, _) = KINDS.into_iter().find(|(_, name)| *name == kind)?;
    match kind {
        JobKind::Transaction => Some((kind, "", rest)),
        _ => rest
            .split_once(':')
            .map(|(graph, name)| (kind, graph, name)),
    }
}

impl Api {
    /// The names of the graphs that a caller may do anything with.
    pub fn graphs_of(&self, call: &Call) -> Result<Vec<Arc<str>>, Status> {
        let graphs = self.shared.database.graphs();
        let graphs = graphs.map_err(|error| status::of(&failures::of_database(&error)))?;
        let names = graphs.into_iter().map(|graph| graph.name);
        Ok(call.session.caller.identity.usable(names.collect()))
    }

    fn jobs(&self, call: &Call, graph: &str, kinds: &[JobKind]) -> Result<Vec<v1::Job>, Status> {
        let is_named = !graph.is_empty();
        let graphs = match is_named {
            true => vec![Arc::from(graph)],
            false => {
                // Of graphs that others hold, their leaders know the jobs.
                let held = self.shared.database.held_graphs();
                let held = held.map_err(|error| status::of(&failures::of_database(&error)))?;
                let mut graphs = self.graphs_of(call)?;
                graphs.retain(|name| held.iter().any(|held| held.name == *name));
                graphs
            }
        };
        let mut jobs = Vec::new();
        if kinds.contains(&JobKind::Transaction)
            && let Some(any) = graphs.first()
        {
            let running = self.running_transactions(call, any)?;
            let wanted = running
                .into_iter()
                .filter(|job| !is_named || job.graph == graph);
            jobs.extend(wanted);
        }
        for name in &graphs {
            for kind in kinds {
                let found = match kind {
                    JobKind::IndexBuild => self.index_builds(call, name),
                    JobKind::Import => self.imports(call, name),
                    JobKind::Transaction | JobKind::Unspecified => continue,
                    _ => self.stated_jobs(call, name, *kind),
                };
                match found {
                    Ok(found) => jobs.extend(found),
                    // Of all graphs, those that one may look into.
                    Err(status) if status.code() == Code::PermissionDenied && !is_named => {}
                    Err(status) => return Err(status),
                }
            }
        }
        Ok(jobs)
    }

    fn running_transactions(&self, call: &Call, graph: &str) -> Result<Vec<v1::Job>, Status> {
        let (target, options) = self.target(call, graph, read_only())?;
        let statement = "SHOW TRANSACTIONS YIELD transactionId, database, username, currentQuery, startTime, \
                         status";
        let rows = self.rows(&target, &options, statement, &Parameters::new())?;
        let job = |row: Vec<Output>| v1::Job {
            job_id: format!("transaction:{}", text(&row, 0)),
            kind: JobKind::Transaction.into(),
            state: match &*text(&row, 5) {
                "Terminated" => JobState::Ending.into(),
                _ => JobState::Running.into(),
            },
            graph: graph_of(&text(&row, 1)),
            subject: text(&row, 3),
            user: text(&row, 2),
            started: DateTime::parse(&text(&row, 4))
                .ok()
                .and_then(|time| instant_of(&time).ok())
                .map(transaction_options::timestamp),
            ..v1::Job::default()
        };
        Ok(rows.into_iter().map(job).collect())
    }

    fn index_builds(&self, call: &Call, graph: &str) -> Result<Vec<v1::Job>, Status> {
        let (target, options) = self.target(call, graph, read_only())?;
        let statement = "SHOW INDEXES YIELD name, populationPercent, state, failureMessage \
                         WHERE state <> 'ONLINE'";
        let rows = self.rows(&target, &options, statement, &Parameters::new())?;
        let trouble = self.shared.database.index_trouble(&target.graph);
        let job = |row: Vec<Output>| {
            let failure = text(&row, 3);
            let trouble = match (failure.is_empty(), &trouble) {
                (false, _) => failure,
                (true, Some(trouble)) => trouble.clone(),
                (true, None) => String::new(),
            };
            let state = match trouble.is_empty() {
                true => JobState::Running,
                false => JobState::Stalled,
            };
            v1::Job {
                job_id: format!("index:{graph}:{}", text(&row, 0)),
                kind: JobKind::IndexBuild.into(),
                state: state.into(),
                graph: graph.to_owned(),
                subject: text(&row, 0),
                percent: match row.get(1) {
                    Some(Output::Value(Value::Float(percent))) => Some(*percent),
                    _ => None,
                },
                trouble,
                ..v1::Job::default()
            }
        };
        Ok(rows.into_iter().map(job).collect())
    }

    /// Imports are what commits say of themselves.
    fn imports(&self, call: &Call, graph: &str) -> Result<Vec<v1::Job>, Status> {
        let (target, options) = self.target(call, graph, read_only())?;
        let last = self.rows(&target, &options, LAST_COMMIT, &Parameters::new())?;
        let last = last.first().and_then(|row| number(row, 0)).unwrap_or(0);
        let jobs =
            jobs_up_to(&target.graph, last).map_err(|error| status::of_query(&error.into(), ""))?;
        let rows = self.rows(&target, &options, IMPORTS, &given([("jobs", jobs)]))?;
        let mut running = self.running_imports();
        if let Some(cluster) = self
            .shared
            .cluster
            .as_ref()
            .filter(|_| !target.graph.is_leading())
        {
            running.extend(cluster.imports_elsewhere().map_err(Status::unavailable)?);
        }
        let state = |id: &String| match running.get(id) {
            None => JobState::AtRest,
            Some(true) => JobState::Ending,
            Some(false) => JobState::Running,
        };
        let job = |row: Vec<Output>| v1::Job {
            job_id: format!("import:{graph}:{}", text(&row, 0)),
            kind: JobKind::Import.into(),
            state: state(&format!("import:{graph}:{}", text(&row, 0))).into(),
            graph: graph.to_owned(),
            subject: text(&row, 1),
            user: text(&row, 2),
            started: match row.get(3) {
                Some(Output::Value(time)) => elements::time(time),
                _ => None,
            },
            steps: number(&row, 4),
            last_version: number(&row, 5),
            ..v1::Job::default()
        };
        Ok(rows.into_iter().map(job).collect())
    }

    fn stated_jobs(&self, call: &Call, graph: &str, kind: JobKind) -> Result<Vec<v1::Job>, Status> {
        let (target, options) = self.target(call, graph, read_only())?;
        let parameters = given([("kind", Value::string(name_of(kind)))]);
        let rows = self.rows(&target, &options, STATED, &parameters)?;
        let job = |row: Vec<Output>| {
            let (state, trouble) = match &*text(&row, 1) {
                "running" => (JobState::Running, String::new()),
                "complete" => (JobState::Complete, String::new()),
                "cancelled" => (JobState::Cancelled, String::new()),
                "failed" => (JobState::Failed, text(&row, 8)),
                _ => (JobState::AtRest, String::new()),
            };
            let progress = number(&row, 6).zip(number(&row, 7));
            v1::Job {
                job_id: format!("{}:{graph}:{}", name_of(kind), text(&row, 0)),
                kind: kind.into(),
                state: state.into(),
                graph: graph.to_owned(),
                subject: text(&row, 2),
                user: text(&row, 3),
                started: match row.get(4) {
                    Some(Output::Value(time)) => elements::time(time),
                    _ => None,
                },
                percent: progress.map(|(done, total)| 100.0 * done as f64 / total.max(1) as f64),
                steps: number(&row, 5),
                last_version: None,
                trouble,
            }
        };
        Ok(rows.into_iter().map(job).collect())
    }

    pub(crate) fn job(&self, call: &Call, id: &str) -> Result<v1::Job, Status> {
        let (kind, graph, _) = parts(id).ok_or_else(|| not_found(id))?;
        let jobs = self.jobs(call, graph, &[kind])?;
        let found = jobs.into_iter().find(|job| job.job_id == id);
        found.ok_or_else(|| not_found(id))
    }
}

/// The jobs that have made commits up to a version, by name. The other commits are not looked at.
fn jobs_up_to(graph: &Graph, end: u64) -> Result<Value, GraphError> {
    let mut jobs = BTreeMap::new();
    graph.visit_job_steps(|Version(version), step| {
        if version <= end {
            let [_, last, steps] = jobs.entry(step.id).or_insert([version, version, 0]);
            (*last, *steps) = (version, *steps + 1);
        }
    })?;
    let jobs = jobs.into_iter().map(|(name, numbers)| {
        let [first, last, steps] = numbers.map(integer);
        Value::map([
            ("name", Value::String(name)),
            ("first", first),
            ("last", last),
            ("steps", steps),
        ])
    });
    Ok(Value::List(jobs.collect()))
}

fn read_only() -> Terms {
    Terms {
        is_read_only: true,
        ..Terms::default()
    }
}

/// The graph of a database, without an instant.
fn graph_of(database: &str) -> String {
    let (graph, _) = database.split_once('@').unwrap_or((database, ""));
    graph.to_owned()
}

#[tonic::async_trait]
impl Jobs for Api {
    type FollowJobStream = RequestStream<v1::FollowJobResponse>;

    async fn follow_job(
        self: Arc<Self>,
        request: Request<v1::FollowJobRequest>,
    ) -> Result<Response<Self::FollowJobStream>, Status> {
        let call = Call::of(&request)?;
        Ok(self.manifest(call, request.into_inner().job_id))
    }

    async fn list_jobs(
        self: Arc<Self>,
        request: Request<v1::ListJobsRequest>,
    ) -> Result<Response<v1::ListJobsResponse>, Status> {
        let call = Call::of(&request)?;
        let request = request.into_inner();
        let kinds = request
            .kinds
            .iter()
            .map(|kind| match JobKind::try_from(*kind) {
                Ok(JobKind::Unspecified) | Err(_) => {
                    Err(status::invalid("kinds", "not one that is known"))
                }
                Ok(kind) => Ok(kind),
            });
        let mut kinds = kinds.collect::<Result<Vec<_>, _>>()?;
        if kinds.is_empty() {
            kinds.extend(KINDS.map(|(kind, _)| kind));
        }
        let listed = self.work(move |api| {
            let jobs = api.jobs(&call, &request.graph, &kinds)?;
            let size = page::size(request.page_size, 100, 1_000);
            page::of(jobs, &request.page_token, size, |job| &job.job_id)
        });
        let (jobs, next_page_token) = listed.await?;
        Ok(Response::new(v1::ListJobsResponse {
            jobs,
            next_page_token,
        }))
    }

    async fn get_job(
        self: Arc<Self>,
        request: Request<v1::GetJobRequest>,
    ) -> Result<Response<v1::GetJobResponse>, Status> {
        let call = Call::of(&request)?;
        let id = request.into_inner().job_id;
        let job = self.work(move |api| api.job(&call, &id)).await?;
        Ok(Response::new(v1::GetJobResponse { job: Some(job) }))
    }

    async fn cancel_job(
        self: Arc<Self>,
        request: Request<v1::CancelJobRequest>,
    ) -> Result<Response<v1::CancelJobResponse>, Status> {
        let call = Call::of(&request)?;
        let id = request.into_inner().job_id;
        let cancelled = self.work(move |api| {
            let job = api.job(&call, &id)?;
            let (kind, _, name) = parts(&id).ok_or_else(|| not_found(&id))?;
            let (target, options) = api.target(&call, &job.graph, Terms::default())?;
            let (statement, parameters) = match kind {
                JobKind::Transaction => {
                    let parameters = [("id".to_owned(), Value::string(name))].into();
                    ("TERMINATE TRANSACTIONS $id".to_owned(), parameters)
                }
                JobKind::IndexBuild => {
                    let name = name.replace('`', "``");
                    (format!("DROP INDEX `{name}`"), Parameters::new())
                }
                JobKind::Import => return api.cancel_import(&call, &id),
                _ => {
                    let parameters = given([("job", name.into()), ("kind", name_of(kind).into())]);
                    ("CALL graph.cancelJob($job, $kind)".to_owned(), parameters)
                }
            };
            let rows = api.rows(&target, &options, &statement, &parameters)?;
            let is_gone = kind == JobKind::Transaction
                && rows.first().is_none_or(|row| text(row, 1).is_empty());
            match is_gone {
                true => Err(not_found(&id)),
                false => Ok(()),
            }
        });
        cancelled.await?;
        Ok(Response::new(v1::CancelJobResponse {}))
    }
}
