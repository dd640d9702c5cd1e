//! `Imports`: data that a client reads and this server loads.
//!
//! The loader takes the changes of a client like those of a file. Where it needs them once more, for an import that
//! goes on or for relationships that came before their nodes, it has the client begin again.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use retrograph_engine::ViewRequest;
use retrograph_engine::plan::Access;
use retrograph_engine::{CancelToken, RequiredPrivileges, RunOptions};
use retrograph_errors::{ErrorCode, chain};
use retrograph_graph::ids::Version;
use retrograph_graph::{CommitError, GraphError};
use retrograph_ingest::{
    ExistingSpace, JobName, LoadError, LoadOptions, LoadReport, Observer, Progress, Reject, Source,
    checksum_of, load, other_loads,
};
use retrograph_proto::v1;
use retrograph_proto::v1::import_request::Part as Sent;
use retrograph_proto::v1::import_response::Part;
use retrograph_proto::v1::imports_server::Imports;
use retrograph_server::DatabaseError;
use tonic::{Request, Response, Status, Streaming};

use super::admin::{author, database};
use super::query::may_manage_others;
use crate::failures;
use crate::grpc::api::Api;
use crate::grpc::caller::Call;
use crate::grpc::import_source::ImportedSource;
use crate::grpc::responses::{RequestStream, ResponseSender, cancelled};
use crate::grpc::{status, transaction_options};
use crate::identity::of_refusal;
use crate::target::{Target, Terms};

/// The level of entries that members have to be able to apply for a load in bulk.
const BULK_LEVEL: u32 = 1;

type Responses = ResponseSender<v1::ImportResponse>;

fn response(part: Part) -> v1::ImportResponse {
    v1::ImportResponse { part: Some(part) }
}

fn told(report: &LoadReport, progress: Progress) -> v1::ImportProgress {
    v1::ImportProgress {
        nodes_created: report.nodes_created,
        relationships_created: report.relationships_created,
        schema_created: report.schema_created,
        updated: report.updated,
        deleted: report.deleted,
        rejects: report.rejects,
        suppressed: report.suppressed,
        commits: report.commits,
        changes_resumed: report.events_resumed,
        nodes_removed: report.nodes_removed,
        relationships_removed: report.relationships_removed,
        times_moved: report.times_moved,
        last_version: report.last_version.map(|Version(version)| version),
        done: progress.done,
        total: progress.total,
    }
}

/// Why an import stopped, as its client is told.
fn stopped(error: LoadError) -> Status {
    match error {
        // The same call goes on at the member that leads then.
        LoadError::Graph(GraphError::NotLeading { .. })
        | LoadError::Commit(CommitError::NotLeading) => {
            status::of_call(ErrorCode::Unavailable, chain(&error))
        }
        LoadError::Graph(error) => status::of_query(&error.into(), ""),
        LoadError::Commit(error) => status::of_query(&error.into(), ""),
        LoadError::Source(_) | LoadError::Rejects { .. } => {
            status::of_call(ErrorCode::Cancelled, chain(&error))
        }
        LoadError::TooManyRejects { .. } => {
            status::of_call(ErrorCode::TooManyRejects, chain(&error))
        }
        error => status::of_call(ErrorCode::JobRefused, chain(&error)),
    }
}

/// Tells the client how its import comes on.
struct Teller<'r> {
    responses: &'r Responses,
    job: Arc<str>,
    other_loads: Vec<String>,
    /// Set when nobody hears it any more.
    is_cancelled: &'r AtomicBool,
}

impl Teller<'_> {
    fn tell(&self, part: Part) -> Result<(), Status> {
        let told = self.responses.send(response(part));
        if told.is_err() || self.responses.cancel().is_cancelled() {
            self.is_cancelled.store(true, Ordering::Relaxed);
        }
        told
    }
}

impl Observer for Teller<'_> {
    fn begins(&mut self, report: &LoadReport) {
        let begun = v1::ImportBegun {
            job: self.job.to_string(),
            before: Some(told(report, Progress::default())),
            other_loads: std::mem::take(&mut self.other_loads),
            takes_tables: true,
        };
        // The import ends if it cannot be told.
        let _ = self.tell(Part::Begun(begun));
    }

    fn progress(&mut self, report: &LoadReport, progress: Progress) {
        let _ = self.tell(Part::Progress(told(report, progress)));
    }

    fn reject(&mut self, reject: &Reject) -> std::io::Result<()> {
        let reject = v1::ImportReject {
            file: reject.place.file.to_string(),
            line: reject.place.line,
            column: reject.place.column,
            reason: reject.reason.clone(),
            text: reject.text.clone(),
        };
        let told = self.tell(Part::Reject(reject));
        told.map_err(|status| std::io::Error::other(status.message().to_owned()))
    }
}

/// How a load is to go on, as its client says.
fn options_of(sent: &v1::ImportOptions, job: JobName) -> Result<LoadOptions, Status> {
    let mut options = LoadOptions::new(job.name, "");
    options.origin = Some(job.origin);
    options.restart = sent.restart;
    options.source = (!sent.source.is_empty()).then(|| sent.source.as_str().into());
    if sent.changes_per_commit > 0 {
        options.batch_events = usize::try_from(sent.changes_per_commit).unwrap_or(usize::MAX);
    }
    options.history = sent.history;
    let default_time = sent.default_time.as_ref();
    options.default_time = default_time
        .map(|time| transaction_options::instant("default_time", time))
        .transpose()?;
    options.create_ends = sent.create_ends.as_deref().map(Arc::from);
    options.existing = sent
        .existing
        .iter()
        .map(|nodes| ExistingSpace {
            space: nodes.space.as_str().into(),
            label: nodes.label.as_str().into(),
            key: nodes.key.as_str().into(),
        })
        .collect();
    options.rejects_max = sent.rejects_max;
    Ok(options)
}

impl Api {
    /// The graph of an import. It is made if there is none and the client may make it.
    fn import_target(&self, call: &Call, name: &str) -> Result<(Target, RunOptions), Status> {
        if name.is_empty() {
            return Err(status::invalid("graph", "an import names its graph"));
        }
        let base = &self.shared.database;
        if matches!(base.graph(name), Err(DatabaseError::NoSuchGraph { .. }))
            && may_manage_others(&call.session.caller.identity)
        {
            let made = base.create_graph_by(name, author(call));
            made.map_err(|error| database(&error))?;
        }
        let (target, options) = self.target(call, name, Terms::default())?;
        if target.is_past() || target.is_system() {
            let problem = "nothing can be written there";
            return Err(status::invalid("graph", problem));
        }
        // The loader writes past transactions, and looks for existing elements in the whole graph.
        let restriction = options
            .authorizer
            .as_ref()
            .map(|it| it.view(&ViewRequest::WRITING))
            .transpose();
        let restriction = restriction.map_err(|refusal| status::of(&of_refusal(&refusal)))?;
        if restriction.is_some_and(|restriction| restriction.visibility.is_some()) {
            return Err(status::of(&failures::of_graph(&GraphError::Restricted(
                "an import",
            ))));
        }
        Ok((target, options))
    }

    fn import(
        &self,
        call: &Call,
        sent: &v1::ImportOptions,
        requests: Streaming<v1::ImportRequest>,
        responses: &Responses,
    ) -> Result<(), Status> {
        let (target, options) = self.import_target(call, &sent.graph)?;
        let schema = RequiredPrivileges::only(Access::Schema);
        let authorizer = options.authorizer.as_ref();
        let may_change_schema = authorizer.is_none_or(|it| it.authorize(&schema).is_ok());
        let mut source = ImportedSource::new(sent, requests, responses, may_change_schema);
        let origin = Path::new(&sent.origin);
        let job = match &*sent.job {
            "" => {
                let mut is_read = false;
                let mut read = || {
                    is_read = true;
                    checksum_of(&mut source)
                };
                let named = JobName::of_file(&target.graph, origin, &sent.fingerprint, &mut read);
                let named = named.map_err(stopped)?;
                if is_read {
                    source.restart().map_err(|error| stopped(error.into()))?;
                }
                named
            }
            name => JobName::given(name, origin),
        };
        let actor = call.session.caller.identity.actor();
        let (database, named) = (&self.shared.database, (&**target.graph_name(), &*job.name));
        let running = database.begin_import(named, Arc::clone(&actor), responses.cancel());
        let _running = running.map_err(|error| status::of_query(&error, ""))?;
        let others = other_loads(&target.graph, &job.name, origin);
        let others = others.map_err(|error| stopped(error.into()))?;
        let is_cancelled = AtomicBool::new(false);
        let mut teller = Teller {
            responses,
            job: Arc::clone(&job.name),
            other_loads: others
                .iter()
                .map(|(name, loaded)| format!("job `{name}`: {loaded}"))
                .collect(),
            is_cancelled: &is_cancelled,
        };
        let authorizer = options.authorizer.clone();
        let mut options = options_of(sent, job)?;
        options.authorizer = authorizer;
        options.actor = actor;
        let mut cluster = self.shared.cluster.iter();
        options.in_bulk = cluster.all(|cluster| cluster.can_apply(BULK_LEVEL));
        let graph = &target.graph;
        let report = load(graph, &mut source, &options, &mut teller, &is_cancelled);
        let report = report.map_err(stopped)?;
        match report.is_complete {
            true => teller.tell(Part::Complete(told(&report, source.progress()))),
            false => Err(cancelled()),
        }
    }
}

#[tonic::async_trait]
impl Imports for Api {
    type ImportStream = RequestStream<v1::ImportResponse>;

    async fn import(
        self: Arc<Self>,
        request: Request<Streaming<v1::ImportRequest>>,
    ) -> Result<Response<Self::ImportStream>, Status> {
        let call = Call::of(&request)?;
        let mut requests = request.into_inner();
        let first = requests.message().await?;
        let Some(Sent::Options(options)) = first.and_then(|first| first.part) else {
            let problem = "the first message says how to import";
            return Err(status::invalid("options", problem));
        };
        let called = call.clone();
        let work = move |api: &Arc<Self>, responses: &Responses| {
            Self::import(api, &call, &options, requests, responses)
        };
        self.stream(&called, CancelToken::new(), work).await
    }
}
