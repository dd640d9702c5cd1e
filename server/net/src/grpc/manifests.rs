//! The manifest of a job as a stream: its steps while they are taken, with their proofs either at once or at the end.
//!
//! Each look at the job is a statement, so whether its reader may still read is asked each time.

use std::sync::Arc;
use std::time::Duration;

use retrograph_engine::{CancelToken, Output};
use retrograph_graph::value::Value;
use retrograph_proto::v1::follow_job_response::Part;
use retrograph_proto::v1::{self, JobKind, JobState};
use retrograph_server::JobStep;
use tonic::{Response, Status};

use super::api::Api;
use super::caller::Call;
use super::responses::{RequestStream, ResponseSender, pair};
use super::services::jobs::{JobId, not_found, number};
use super::services::schema::text;
use super::services::time::{given, integer};

/// How often a job is looked at.
const PERIOD: Duration = Duration::from_millis(250);

/// A job that is followed, and how far.
struct Followed {
    call: Call,
    id: String,
    /// Whether each step is proven when it is told, and not at the end.
    proves_each_step: bool,
    /// How many steps were told.
    told: usize,
    /// The last of them, unless it is a commit.
    last: Option<JobStep>,
}

fn bytes(output: &Output) -> Vec<u8> {
    match output {
        Output::Value(Value::Bytes(bytes)) => bytes.to_vec(),
        _ => Vec::new(),
    }
}

fn is_unfinished(step: &JobStep) -> bool {
    step.state == retrograph_server::JobState::Unfinished
}

fn proof(row: &[Output]) -> Part {
    let hashes = match row.get(2) {
        Some(Output::List(hashes)) => hashes.iter().map(bytes).collect(),
        Some(Output::Value(Value::List(hashes))) => {
            let hashes = hashes.iter().cloned();
            hashes.map(|hash| bytes(&Output::Value(hash))).collect()
        }
        _ => Vec::new(),
    };
    Part::Proof(v1::ManifestProof { hashes })
}

impl Followed {
    /// Whether steps are still to be expected.
    fn runs(&self, api: &Api, kind: JobKind) -> bool {
        match kind {
            // It is listed only after its first commit.
            JobKind::Import if api.shared.database.running_imports().contains_key(&self.id) => true,
            // The server goes on with it, and states its end a moment after the index answers.
            JobKind::IndexBuild if self.told > 0 => self.last.as_ref().is_some_and(is_unfinished),
            _ => api.job(&self.call, &self.id).is_ok_and(|job| {
                matches!(
                    job.state(),
                    JobState::Running | JobState::Stalled | JobState::Ending
                )
            }),
        }
    }

    /// The next parts, and whether they are the last.
    fn next(&mut self, api: &Api) -> Result<(Vec<Part>, bool), Status> {
        let id = JobId::parse(&self.id)?;
        let procedure = match id.kind {
            JobKind::Transaction | JobKind::Staging => return Err(not_found(&self.id)),
            JobKind::Server => "job.manifest",
            _ => "graph.manifest",
        };
        let reading = api.reading(&self.call, id.graph)?;
        let runs = self.runs(api, id.kind);
        // Another index may get the name meanwhile.
        let job = self.last.as_ref().map_or(id.name, |last| &last.job);
        // Proofs at the end lead to one tree head, so all steps are read again.
        let skipped = if runs || self.proves_each_step {
            self.told
        } else {
            0
        };
        let parameters = given([
            ("job", job.into()),
            ("kind", id.kind_name.into()),
            ("from", integer(skipped as u64 + 1)),
        ]);
        let statement =
            format!("CALL {procedure}($job, $kind, $from) YIELD leaf, entry, proof, head");
        let rows = api.rows(&reading.target, &reading.options, &statement, &parameters)?;
        let head = rows.first().map(|row| Part::TreeHead(text(row, 3)));
        let mut found = Vec::from_iter(head.clone().filter(|_| self.proves_each_step));
        for row in rows.iter().skip(self.told - skipped) {
            let entry = row.get(1).map(bytes).unwrap_or_default();
            self.last = JobStep::decode(&entry);
            self.told += 1;
            let leaf = number(row, 0).unwrap_or_default();
            found.push(Part::Step(v1::ManifestStep { leaf, entry }));
            found.extend(self.proves_each_step.then(|| proof(row)));
        }
        if runs || self.runs(api, id.kind) {
            return Ok((found, false));
        }
        if self.told == 0 {
            return Err(not_found(&self.id));
        }
        if !self.proves_each_step {
            found.extend(head);
            found.extend(rows.iter().map(|row| proof(row)));
        }
        Ok((found, true))
    }
}

impl Api {
    /// Tells of the job of a name.
    pub fn manifest(
        self: Arc<Self>,
        call: Call,
        request: v1::FollowJobRequest,
    ) -> Response<RequestStream<v1::FollowJobResponse>> {
        let (responses, stream) = pair(
            &call.session.caller.connection,
            CancelToken::new(),
            call.deadline.map(|(at, _)| at),
            self.options.stall,
        );
        let job = Followed {
            call,
            id: request.job_id,
            proves_each_step: request.prove_each_step,
            told: 0,
            last: None,
        };
        tokio::spawn(async move {
            let result = self.follow(job, &responses).await;
            responses.end(result);
        });
        Response::new(stream)
    }

    async fn follow(
        self: &Arc<Self>,
        mut job: Followed,
        responses: &ResponseSender<v1::FollowJobResponse>,
    ) -> Result<(), Status> {
        loop {
            responses.check()?;
            let looked = self.work(move |api| Ok((job.next(api)?, job)));
            let ((found, are_last), behind) = looked.await?;
            job = behind;
            for part in found {
                let part = Some(part);
                responses.deliver(v1::FollowJobResponse { part }).await?;
            }
            if are_last {
                return Ok(());
            }
            tokio::time::sleep(PERIOD).await;
        }
    }
}
