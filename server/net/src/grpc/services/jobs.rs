//! `Jobs`: the rows of `job.list`, and the transactions that run.
//!
//! The id of a transaction is `transaction:<id>`, with `@<member>` in a cluster. That of any other job is `<kind>:<graph>:<name>`.

use std::sync::Arc;

use retrograph_engine::{Output, Parameters};
use retrograph_errors::ErrorCode;
use retrograph_graph::value::Value;
use retrograph_proto::v1;
use retrograph_proto::v1::jobs_server::Jobs;
use retrograph_proto::v1::{JobKind, JobState};
use retrograph_server::{Leader, job_kinds};
use tonic::{Code, Request, Response, Status};

use super::schema::text;
use super::time::given;
use crate::failures;
use crate::grpc::api::{Api, MEMBER_MARK};
use crate::grpc::caller::Call;
use crate::grpc::responses::RequestStream;
use crate::grpc::{elements, page, running, status};
use crate::target::Terms;

/// The graph on which the jobs of the server are asked for. Every member has it, and every user may open it.
const SYSTEM: &str = "system";

const LIST: &str = "CALL job.list($kinds, $name) \
    YIELD id, kind, graph, state, subject, user, started, percent, steps, lastVersion, error, member";

/// The kinds that have names of their own. All other names are those of [`JobKind::Server`].
const KINDS: [(JobKind, &str); 8] = [
    (JobKind::Transaction, "transaction"),
    (JobKind::IndexBuild, job_kinds::INDEX),
    (JobKind::Import, job_kinds::IMPORT),
    (JobKind::Export, job_kinds::EXPORT),
    (JobKind::Query, job_kinds::QUERY),
    (JobKind::Verification, job_kinds::VERIFICATION),
    (JobKind::Adapter, job_kinds::ADAPTER),
    (JobKind::Staging, job_kinds::STAGING),
];

fn kind_named(name: &str) -> JobKind {
    let found = KINDS.into_iter().find(|(_, known)| *known == name);
    found.map_or(JobKind::Server, |(kind, _)| kind)
}

/// The id of a job, in its parts.
pub(crate) struct JobId<'i> {
    pub kind: JobKind,
    pub kind_name: &'i str,
    /// The graph that knows of the job.
    pub graph: &'i str,
    pub name: &'i str,
}

impl<'i> JobId<'i> {
    pub(crate) fn parse(id: &'i str) -> Result<Self, Status> {
        let (kind_name, rest) = id.split_once(':').ok_or_else(|| not_found(id))?;
        let kind = kind_named(kind_name);
        let (graph, name) = match (kind, rest.split_once(':')) {
            (JobKind::Transaction, _) => (SYSTEM, rest),
            (JobKind::Server, Some((_, name))) => (SYSTEM, name),
            (_, parts) => parts.ok_or_else(|| not_found(id))?,
        };
        Ok(Self {
            kind,
            kind_name,
            graph,
            name,
        })
    }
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

/// A row of [`LIST`].
fn job_of(row: &[Output]) -> v1::Job {
    let state = match &*text(row, 3) {
        "running" => JobState::Running,
        "stalled" => JobState::Stalled,
        "ending" => JobState::Ending,
        "complete" => JobState::Complete,
        "cancelled" => JobState::Cancelled,
        "failed" => JobState::Failed,
        _ => JobState::AtRest,
    };
    v1::Job {
        job_id: text(row, 0),
        kind: kind_named(&text(row, 1)).into(),
        graph: text(row, 2),
        state: state.into(),
        subject: text(row, 4),
        user: text(row, 5),
        started: match row.get(6) {
            Some(Output::Value(time)) => elements::time(time),
            _ => None,
        },
        percent: match row.get(7) {
            Some(Output::Value(Value::Float(percent))) => Some(*percent),
            _ => None,
        },
        steps: number(row, 8),
        last_version: number(row, 9),
        trouble: text(row, 10),
        member: number(row, 11),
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
                // A graph without a leader cannot be read, and must not hold up the list of the others.
                if let Some(cluster) = &self.shared.cluster {
                    let leaders = self.shared.database.leaders();
                    graphs.retain(|name| match leaders.get(name) {
                        Some(Leader::Unknown) => false,
                        Some(Leader::Elsewhere(leader)) => !cluster.is_down(*leader),
                        Some(Leader::Here) | None => true,
                    });
                }
                graphs
            }
        };
        let mut jobs = Vec::new();
        if kinds.contains(&JobKind::Transaction) {
            let running = running::list(&self.shared, &call.session.caller)?;
            let wanted = running
                .into_iter()
                .filter(|job| !is_named || job.graph == graph);
            jobs.extend(wanted);
        }
        let of_graphs = KINDS[1..].iter().filter(|(kind, _)| kinds.contains(kind));
        let of_graphs = Vec::from_iter(of_graphs.map(|(_, name)| *name));
        for name in graphs.iter().filter(|_| !of_graphs.is_empty()) {
            match self.listed(call, name, &of_graphs, None) {
                Ok(found) => jobs.extend(found),
                // Of all graphs, those that one may look into.
                Err(status) if status.code() == Code::PermissionDenied && !is_named => {}
                Err(status) => return Err(status),
            }
        }
        if kinds.contains(&JobKind::Server) {
            let database = &self.shared.database;
            let found = self.listed(call, SYSTEM, &database.job_kinds(), None)?;
            let name = database.graph_name(graph);
            let is_wanted = |job: &v1::Job| !is_named || *job.graph == *name;
            jobs.extend(found.into_iter().filter(is_wanted));
        }
        Ok(jobs)
    }

    /// The jobs of some kinds that `job.list` shows on a graph.
    fn listed(
        &self,
        call: &Call,
        graph: &str,
        kinds: &[&str],
        name: Option<&str>,
    ) -> Result<Vec<v1::Job>, Status> {
        let (target, options) = self.target(call, graph, read_only())?;
        let parameters = given([
            (
                "kinds",
                Value::List(kinds.iter().copied().map(Value::string).collect()),
            ),
            ("name", name.map_or(Value::Null, Value::string)),
        ]);
        let rows = self.rows(&target, &options, LIST, &parameters)?;
        Ok(rows.iter().map(|row| job_of(row)).collect())
    }

    pub(crate) fn job(&self, call: &Call, id: &str) -> Result<v1::Job, Status> {
        let JobId {
            kind,
            kind_name,
            graph,
            name,
        } = JobId::parse(id)?;
        let found = match kind {
            JobKind::Transaction => {
                // An id without a member is that of `SHOW TRANSACTIONS` on this member.
                let here = format!("{id}{MEMBER_MARK}{}", self.shared.database.member_id());
                let running = self.jobs(call, "", &[kind])?;
                running
                    .into_iter()
                    .find(|job| job.job_id == id || job.job_id == here)
            }
            _ => self.listed(call, graph, &[kind_name], Some(name))?.pop(),
        };
        found.ok_or_else(|| not_found(id))
    }
}

fn read_only() -> Terms {
    Terms {
        is_read_only: true,
        ..Terms::default()
    }
}

#[tonic::async_trait]
impl Jobs for Api {
    type FollowJobStream = RequestStream<v1::FollowJobResponse>;

    async fn follow_job(
        self: Arc<Self>,
        request: Request<v1::FollowJobRequest>,
    ) -> Result<Response<Self::FollowJobStream>, Status> {
        let call = Call::of(&request)?;
        Ok(self.manifest(call, request.into_inner()))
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
            kinds.push(JobKind::Server);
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
            let JobId {
                kind, graph, name, ..
            } = JobId::parse(&id)?;
            let (statement, parameters) = match kind {
                JobKind::Transaction => {
                    return running::terminate(&api.shared, &call.session.caller, name, &job.graph);
                }
                JobKind::IndexBuild => {
                    let name = name.replace('`', "``");
                    (format!("DROP INDEX `{name}`"), Parameters::new())
                }
                _ => (
                    "CALL job.cancel($id)".to_owned(),
                    given([("id", id.as_str().into())]),
                ),
            };
            let (target, options) = api.target(&call, graph, Terms::default())?;
            api.rows(&target, &options, &statement, &parameters)
                .map(drop)
        });
        cancelled.await?;
        Ok(Response::new(v1::CancelJobResponse {}))
    }
}
