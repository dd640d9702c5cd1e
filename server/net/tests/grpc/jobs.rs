//! `Jobs`.

use retrograph_engine::{Collected, Parameters, RunOptions};
use retrograph_graph::commit::{CommitInfo, JobStep};
use retrograph_proto::v1;
use retrograph_proto::v1::jobs_client::JobsClient;
use retrograph_proto::v1::query_client::QueryClient;
use tonic::Code;

use crate::grpc::call::{all_of, line, reason, run, with_grpc};

#[tokio::test(flavor = "multi_thread")]
async fn jobs_are_listed_and_ended() {
    let fixture = with_grpc(|_| {});
    let line = line(&fixture).await;
    let stream = QueryClient::new(line.clone())
        .run(run("UNWIND range(1, 100000000) AS n RETURN n"))
        .await
        .unwrap();
    let mut stream = stream.into_inner();
    assert!(stream.message().await.unwrap().is_some());
    let mut client = JobsClient::new(line.clone());
    let listed = client
        .list_jobs(v1::ListJobsRequest::default())
        .await
        .unwrap();
    let jobs = listed.into_inner().jobs;
    let job = jobs
        .iter()
        .find(|job| job.subject.starts_with("UNWIND"))
        .unwrap();
    assert_eq!(
        (job.kind(), job.state()),
        (v1::JobKind::Transaction, v1::JobState::Running)
    );
    assert_eq!(job.graph, "g");
    assert!(job.started.is_some());
    let request = v1::GetJobRequest {
        job_id: job.job_id.clone(),
    };
    let found = client.get_job(request.clone()).await.unwrap().into_inner();
    assert_eq!(found.job.unwrap().subject, job.subject);
    let cancel = v1::CancelJobRequest {
        job_id: job.job_id.clone(),
    };
    client.cancel_job(cancel).await.unwrap();
    let ended = all_of(&mut stream).await.unwrap_err();
    assert_eq!(
        (ended.code(), reason(&ended)),
        (Code::Cancelled, "TERMINATED".into())
    );
    for id in [&*job.job_id, "import:g:none", "index:g:none", "no job"] {
        let request = v1::GetJobRequest {
            job_id: id.to_owned(),
        };
        let status = client.get_job(request).await.unwrap_err();
        assert_eq!(
            (status.code(), reason(&status)),
            (Code::NotFound, "JOB_NOT_FOUND".into())
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn imports_are_told_by_their_commits_among_others() {
    let fixture = with_grpc(|_| {});
    let graph = fixture.database.graph("g").unwrap();
    for (sequence, job) in (1..).zip([None, Some("b"), Some("a"), None, Some("b"), None]) {
        let commit = CommitInfo {
            source: Some(format!("file {sequence}").into()),
            job: job.map(|id| JobStep {
                id: id.into(),
                sequence,
                watermark: Vec::new().into(),
            }),
            ..CommitInfo::default()
        };
        let options = RunOptions {
            commit,
            ..RunOptions::default()
        };
        let made = || {
            fixture.database.engine().run(
                &graph,
                "CREATE ()",
                &Parameters::new(),
                &options,
                &mut Collected::default(),
            )
        };
        tokio::task::block_in_place(made).unwrap();
    }
    let request = v1::ListJobsRequest {
        kinds: vec![v1::JobKind::Import.into()],
        ..v1::ListJobsRequest::default()
    };
    let listed = JobsClient::new(line(&fixture).await)
        .list_jobs(request)
        .await
        .unwrap()
        .into_inner();
    let told = listed
        .jobs
        .iter()
        .map(|job| (&*job.job_id, &*job.subject, job.steps, job.last_version));
    assert_eq!(
        Vec::from_iter(told),
        [
            ("import:g:a", "file 3", Some(1), Some(3)),
            ("import:g:b", "file 2", Some(2), Some(5))
        ]
    );
}
