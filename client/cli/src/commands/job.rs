//! `retrograph job`: the long work of a server.

use std::time::Duration;

use retrograph_client::{Error, Job, JobState};
use retrograph_engine::Output;
use retrograph_errors::ErrorCode;
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;

use crate::args::JobAction;
use crate::failure::{Failure, Kind};
use crate::moment::format_instant;
use crate::output::{Format, Printer};
use crate::progress::Progress;
use crate::remote::{Connection, Place};
use crate::terminal;

/// How often a job is looked at that is watched.
const PERIOD: Duration = Duration::from_millis(500);

/// Runs the action.
pub fn run(place: &Place, action: &JobAction) -> Result<(), Failure> {
    let Place::There(server) = place else {
        let message =
            "jobs run at a server, and none has this data directory: name one with --server";
        return Err(Failure::of(Kind::Data, message));
    };
    let connection = Connection::open(server)?;
    let client = connection.client();
    match action {
        JobAction::List { graph, output, .. } => {
            let jobs = client.jobs().of_graph(graph.clone().unwrap_or_default());
            print(&connection.wait(jobs.fetch())?, *output)
        }
        JobAction::Show { id, output, .. } => print(&[connection.wait(client.job(id))?], *output),
        JobAction::Watch { id, .. } => watch(&connection, id),
        JobAction::Cancel { id, .. } => Ok(connection.wait(client.cancel_job(id))?),
    }
}

fn watch(connection: &Connection, id: &str) -> Result<(), Failure> {
    let client = connection.client();
    let mut progress = Progress::new(id);
    let watched = connection.wait(async {
        let mut job = client.job(id).await?;
        while matches!(job.state, JobState::Running | JobState::Ending) {
            let steps = || {
                job.steps
                    .map(|steps| terminal::count(steps, "step"))
                    .unwrap_or_default()
            };
            progress.set(job.percent.unwrap_or(0.0) as u64, 100, steps);
            tokio::time::sleep(PERIOD).await;
            job = match client.job(id).await {
                // Transactions that have ended and indexes that are built are jobs no more.
                Err(error) if error.code() == Some(ErrorCode::JobNotFound.reason()) => {
                    return Ok(None);
                }
                found => found?,
            };
        }
        Ok::<_, Error>(job.trouble)
    });
    progress.finish();
    match watched? {
        None => Ok(()),
        Some(trouble) => Err(Failure::new(format!("{id} cannot go on: {trouble}"))),
    }
}

fn print(jobs: &[Job], format: Format) -> Result<(), Failure> {
    let mut out = terminal::results();
    let mut printer = Printer::new(format, &mut out, terminal::width());
    printer.head(&[
        "id", "state", "subject", "user", "started", "percent", "steps", "trouble",
    ]);
    let text = |text: Option<&str>| text.map_or(Value::Null, Value::string);
    for job in jobs {
        let state = match job.state {
            JobState::Running => "running",
            JobState::Stalled => "stalled",
            JobState::Ending => "ending",
            JobState::AtRest => "at rest",
            _ => "unknown",
        };
        let started = job
            .started
            .map(|time| format_instant(SystemTime(time.micros)));
        let row = [
            text(Some(&job.id)),
            text(Some(state)),
            text(Some(&job.subject)),
            text(job.user.as_deref()),
            text(started.as_deref()),
            job.percent.map_or(Value::Null, Value::Float),
            job.steps
                .map_or(Value::Null, |steps| Value::Int(steps.cast_signed())),
            text(job.trouble.as_deref()),
        ];
        printer.print(&row.map(Output::Value));
    }
    Ok(printer.finish()?)
}
