//! Long work at a server: transactions that run, indexes that are being built, imports, backups and so on.

use retrograph_proto::v1;
use retrograph_proto::v1::follow_job_response::Part;
use retrograph_proto::v1::jobs_client::JobsClient;
use tonic::Streaming;

use crate::client::{Client, Link, call, pages};
use crate::error::Error;
use crate::value::temporal::Timestamp;
use crate::wire;

/// What a job does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum JobKind {
    /// A transaction that runs.
    Transaction,
    /// An index that is being built.
    IndexBuild,
    /// Data that was imported in steps.
    Import,
    /// Something that this client does not know yet.
    Unknown,
    /// A version that a client writes to a file.
    Export,
    /// The answer of a query that a client writes to a file.
    Query,
    /// A check of all that a graph stores.
    Verification,
    /// A run of an adapter.
    Adapter,
    /// Work of the server, such as a backup. [`Job::id`] begins with the name of its kind.
    Server,
    /// A large transaction that is staged on disk.
    Staging,
}

/// How far a job is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum JobState {
    /// It runs.
    Running,
    /// It cannot go on at the moment; [`Job::trouble`] says why.
    Stalled,
    /// It has been told to end.
    Ending,
    /// It has taken all the steps that are recorded, and does not run at the server.
    AtRest,
    /// Something that this client does not know yet.
    Unknown,
    /// It has done all. Imports are at rest then.
    Complete,
    /// Somebody has ended it.
    Cancelled,
    /// It has ended with what [`Job::trouble`] says.
    Failed,
}

/// A job.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Job {
    /// Its name, such as `index:harbor:person_name`.
    pub id: String,
    /// What it does.
    pub kind: JobKind,
    /// How far it is.
    pub state: JobState,
    /// Its graph.
    pub graph: String,
    /// What it is about: the text of a query, the name of an index.
    pub subject: String,
    /// Who runs it; nobody if the server does.
    pub user: Option<String>,
    /// When it began.
    pub started: Option<Timestamp>,
    /// How much of it is done, from 0 to 100, where that is known.
    pub percent: Option<f64>,
    /// How many steps it has taken; not of transactions and indexes.
    pub steps: Option<u64>,
    /// Of an import: the version that its last step made.
    pub last_version: Option<u64>,
    /// Why it cannot go on, if it cannot.
    pub trouble: Option<String>,
    /// For work of the server: the member that runs it. Work that outlasts a restart has none.
    pub member: Option<u64>,
}

impl From<v1::Job> for Job {
    fn from(job: v1::Job) -> Self {
        let kind = match job.kind() {
            v1::JobKind::Transaction => JobKind::Transaction,
            v1::JobKind::IndexBuild => JobKind::IndexBuild,
            v1::JobKind::Import => JobKind::Import,
            v1::JobKind::Export => JobKind::Export,
            v1::JobKind::Query => JobKind::Query,
            v1::JobKind::Verification => JobKind::Verification,
            v1::JobKind::Adapter => JobKind::Adapter,
            v1::JobKind::Server => JobKind::Server,
            v1::JobKind::Staging => JobKind::Staging,
            v1::JobKind::Unspecified => JobKind::Unknown,
        };
        let state = match job.state() {
            v1::JobState::Running => JobState::Running,
            v1::JobState::Stalled => JobState::Stalled,
            v1::JobState::Ending => JobState::Ending,
            v1::JobState::AtRest => JobState::AtRest,
            v1::JobState::Complete => JobState::Complete,
            v1::JobState::Cancelled => JobState::Cancelled,
            v1::JobState::Failed => JobState::Failed,
            v1::JobState::Unspecified => JobState::Unknown,
        };
        let text = |text: String| (!text.is_empty()).then_some(text);
        Self {
            id: job.job_id,
            kind,
            state,
            graph: job.graph,
            subject: job.subject,
            user: text(job.user),
            started: job.started.map(wire::from_timestamp),
            percent: job.percent,
            steps: job.steps,
            last_version: job.last_version,
            trouble: text(job.trouble),
            member: job.member,
        }
    }
}

/// Which jobs are wanted; all that one may see unless it is said.
///
/// ```
/// # retrograph_client_harness::with_server(async |url| {
/// # let client = retrograph_client::Client::connect(url).await?;
/// # client.graph("harbor").query("CREATE (:Account {id: 'A-1177'})").run().await?;
/// use retrograph_client::JobKind;
///
/// client.graph("harbor").query("CREATE INDEX account_id FOR (a:Account) ON (a.id)").run().await?;
/// let building = client.jobs().of_graph("harbor").kind(JobKind::IndexBuild).fetch().await?;
/// for job in &building {
///     println!("{} {:?} {:?} %", job.id, job.state, job.percent);
/// }
/// # Ok(()) });
/// ```
#[derive(Clone, Debug)]
#[must_use]
pub struct Jobs {
    client: Client,
    graph: String,
    kinds: Vec<JobKind>,
}

impl Jobs {
    pub(crate) fn new(client: Client) -> Self {
        Self {
            client,
            graph: String::new(),
            kinds: Vec::new(),
        }
    }

    /// Those of one graph.
    pub fn of_graph(mut self, graph: impl Into<String>) -> Self {
        self.graph = graph.into();
        self
    }

    /// Those of a kind, or of several when it is said several times. Imports are found by reading what is recorded
    /// of every commit, so leave them out of many graphs.
    pub fn kind(mut self, kind: JobKind) -> Self {
        self.kinds.push(kind);
        self
    }

    /// The jobs, by name.
    ///
    /// # Errors
    /// If the server cannot be reached or refuses.
    pub async fn fetch(self) -> Result<Vec<Job>, Error> {
        let kinds = self.kinds.iter().map(|kind| match kind {
            JobKind::Transaction => v1::JobKind::Transaction,
            JobKind::IndexBuild => v1::JobKind::IndexBuild,
            JobKind::Import => v1::JobKind::Import,
            JobKind::Export => v1::JobKind::Export,
            JobKind::Query => v1::JobKind::Query,
            JobKind::Verification => v1::JobKind::Verification,
            JobKind::Adapter => v1::JobKind::Adapter,
            JobKind::Server => v1::JobKind::Server,
            JobKind::Staging => v1::JobKind::Staging,
            JobKind::Unknown => v1::JobKind::Unspecified,
        });
        let message = v1::ListJobsRequest {
            graph: self.graph,
            kinds: kinds.map(i32::from).collect(),
            ..v1::ListJobsRequest::default()
        };
        let jobs = pages!(&self.client, JobsClient, list_jobs, message, jobs)?;
        Ok(jobs.into_iter().map(Job::from).collect())
    }
}

/// A part of the manifest of a job.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ManifestPart {
    /// The next step.
    Step {
        /// Which leaf of the ledger of the graph it is.
        leaf: u64,
        /// The data of that leaf: the header of a commit for an import, else JSON.
        entry: Vec<u8>,
    },
    /// The signed tree head that the following proofs lead to.
    TreeHead(String),
    /// The hashes beside the way from a step to the root; they come in the order of the steps.
    Proof(Vec<Vec<u8>>),
}

/// The manifest of a job, as it grows.
pub struct FollowedJob {
    link: Link,
    answer: Streaming<v1::FollowJobResponse>,
}

impl FollowedJob {
    /// The next part; nothing at the end.
    ///
    /// # Errors
    /// If there is no such job that one may see, or the connection breaks.
    pub async fn next(&mut self) -> Result<Option<ManifestPart>, Error> {
        let message = self.answer.message().await;
        let Some(message) = message.map_err(|status| self.link.error(status))? else {
            return Ok(None);
        };
        Ok(Some(match message.part {
            Some(Part::Step(v1::ManifestStep { leaf, entry })) => {
                ManifestPart::Step { leaf, entry }
            }
            Some(Part::TreeHead(head)) => ManifestPart::TreeHead(head),
            Some(Part::Proof(proof)) => ManifestPart::Proof(proof.hashes),
            None => return Err(wire::not_understood("a part of a manifest is empty")),
        }))
    }
}

impl Client {
    /// The steps of a job from the first on, while they are taken, and their proofs once it has ended or is at rest.
    ///
    /// # Errors
    /// If the server cannot be reached or refuses.
    pub async fn follow_job(&self, id: impl Into<String>) -> Result<FollowedJob, Error> {
        self.follow(id.into(), false).await
    }

    /// The steps of a job from the first on, each followed by its proof at once. A tree head comes before the steps whose proofs
    /// lead to it.
    ///
    /// # Errors
    /// If the server cannot be reached or refuses.
    pub async fn follow_job_with_proofs(
        &self,
        id: impl Into<String>,
    ) -> Result<FollowedJob, Error> {
        self.follow(id.into(), true).await
    }

    async fn follow(&self, job_id: String, prove_each_step: bool) -> Result<FollowedJob, Error> {
        let message = v1::FollowJobRequest {
            job_id,
            prove_each_step,
        };
        let answer = call!(self, true, JobsClient, follow_job, message)?;
        let link = self.link();
        Ok(FollowedJob { link, answer })
    }

    /// What runs, is being built, and was done as a job.
    pub fn jobs(&self) -> Jobs {
        Jobs::new(self.clone())
    }

    /// One job.
    ///
    /// # Errors
    /// If there is none that one may see, as when it has ended.
    pub async fn job(&self, id: impl Into<String>) -> Result<Job, Error> {
        let message = v1::GetJobRequest { job_id: id.into() };
        let answer = call!(self, true, JobsClient, get_job, message)?;
        let job = answer.job.map(Job::from);
        job.ok_or_else(|| wire::not_understood("a job was found, but it is not told"))
    }

    /// Ends a job: a transaction is terminated, an index that is being built is dropped, others take no further step.
    ///
    /// # Errors
    /// If there is none that one may end.
    pub async fn cancel_job(&self, id: impl Into<String>) -> Result<(), Error> {
        let message = v1::CancelJobRequest { job_id: id.into() };
        call!(self, false, JobsClient, cancel_job, message).map(drop)
    }
}
