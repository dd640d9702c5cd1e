//! `retrograph job`: the long work of a server.

use std::io::Write as _;
use std::time::Duration;

use clap::Subcommand;
use retrograph_client::{Error, Job, JobState, ManifestPart};
use retrograph_engine::Output;
use retrograph_errors::ErrorCode;
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;
use serde_json::Value as Json;

use crate::failure::{Failure, Kind};
use crate::manifest::{self, Manifest, ManifestForm, signed_head};
use crate::moment::format_instant;
use crate::options::ServerArguments;
use crate::output::{Format, Printer};
use crate::progress::Progress;
use crate::query::{QueryArguments, rows};
use crate::remote::{Connection, Place};
use crate::{query, terminal};

/// How often a job is looked at that is watched.
const PERIOD: Duration = Duration::from_millis(500);

/// `retrograph job …`
#[derive(Debug, Subcommand)]
pub enum JobAction {
    /// List transactions that run, indexes that are being built, imports, exports, long queries and verifications
    #[command(after_help = "Example: retrograph job list harbor")]
    List {
        /// The graph [default: all]
        graph: Option<String>,
        /// How it is printed
        #[arg(long, value_enum, default_value_t = Format::Table)]
        output: Format,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// Show one job
    #[command(after_help = "Example: retrograph job show import:harbor:people")]
    Show {
        /// Its id
        id: String,
        /// How it is printed
        #[arg(long, value_enum, default_value_t = Format::Table)]
        output: Format,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// Wait for a job to end, and show its progress meanwhile
    #[command(after_help = "Example: retrograph job watch index:harbor:names")]
    Watch {
        /// Its id
        id: String,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// Print the manifest of a job while the job runs, until it ends
    #[command(
        after_help = "Example: retrograph job manifest import:harbor:people > people.manifest"
    )]
    Manifest {
        /// Its id
        id: String,
        /// How it is written
        #[arg(long = "as", value_enum, default_value_t = ManifestForm::Lines)]
        form: ManifestForm,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// Check all that a graph stores while it is served; if that is stopped, the same command goes on with it
    #[command(after_help = "Example: retrograph job verify harbor january")]
    Verify {
        /// The graph
        graph: String,
        /// The name of the job
        job: String,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// End a job: a transaction is terminated, an index is dropped, the others stop behind the step that they are at
    #[command(after_help = "Example: retrograph job cancel import:harbor:people")]
    Cancel {
        /// Its id
        id: String,
        #[command(flatten)]
        server: ServerArguments,
    },
}

impl JobAction {
    /// The server that is asked.
    pub const fn server(&self) -> &ServerArguments {
        match self {
            Self::List { server, .. }
            | Self::Show { server, .. }
            | Self::Watch { server, .. }
            | Self::Manifest { server, .. }
            | Self::Verify { server, .. }
            | Self::Cancel { server, .. } => server,
        }
    }
}

/// Runs the action.
pub fn run(place: &Place, action: &JobAction) -> Result<(), Failure> {
    match action {
        JobAction::List { graph, output, .. } => {
            let connection = connect(place)?;
            let jobs = connection.client().jobs();
            let jobs = jobs.of_graph(graph.clone().unwrap_or_default());
            print(&connection.wait(jobs.fetch())?, *output)
        }
        JobAction::Show { id, output, .. } => {
            let connection = connect(place)?;
            print(&[connection.wait(connection.client().job(id))?], *output)
        }
        JobAction::Watch { id, .. } => watch(&connect(place)?, id),
        JobAction::Manifest { id, form, .. } => follow(&connect(place)?, id, *form),
        JobAction::Verify { graph, job, .. } => verify(place, graph, job),
        JobAction::Cancel { id, .. } => {
            let connection = connect(place)?;
            Ok(connection.wait(connection.client().cancel_job(id))?)
        }
    }
}

fn connect(place: &Place) -> Result<Connection, Failure> {
    let Place::There(server) = place else {
        let message =
            "jobs run at a server, and none has this data directory: name one with --server";
        return Err(Failure::of(Kind::Data, message));
    };
    Connection::open(server)
}

/// Takes the steps of a verification that are left.
fn verify(place: &Place, graph: &str, job: &str) -> Result<(), Failure> {
    let mut session = query::begin(place, &QueryArguments::default())?;
    session.use_graph(graph)?;
    session.parameters_mut().insert("job".into(), job.into());
    let step = "CALL graph.verify($job) YIELD state, done, total, remark \
                RETURN [state, done, total, coalesce(remark, '')]";
    let mut progress = Progress::new(job);
    let ended = loop {
        let found = match rows(&*session, step) {
            Ok(mut found) => found.pop().unwrap_or_default(),
            Err(failure) => break Err(failure),
        };
        use Value::{Int, String};
        match &found[..] {
            [String(state), Int(done), Int(total), _] if &**state == "unfinished" => {
                progress.set(done.cast_unsigned(), total.cast_unsigned(), || {
                    "commits".into()
                });
            }
            [String(state), _, _, String(remark)] if &**state == "complete" => {
                break Ok(format!("{graph}: {remark}"));
            }
            [_, _, _, String(remark)] => break Err(Failure::new(format!("{graph}: {remark}"))),
            _ => break Err(Failure::new("the server says something else than a step")),
        }
    };
    progress.finish();
    ended.map(|found| terminal::remark(&found))
}

/// Prints the manifest of a job. Its lines are printed as the job takes its steps, and the other forms at the end.
fn follow(connection: &Connection, id: &str, form: ManifestForm) -> Result<(), Failure> {
    let cut_short = || Failure::new(format!("the manifest of {id} is cut short"));
    let print_at_once = |line: Json| {
        let mut out = terminal::results();
        match form {
            ManifestForm::Lines => writeln!(out, "{line}").and_then(|()| out.flush()),
            _ => Ok(()),
        }
    };
    let graph = id.split(':').nth(1).unwrap_or_default();
    let mut stream = connection.wait(connection.client().follow_job_with_proofs(id))?;
    let (mut head, mut step, mut manifest) = (None, None, None::<Manifest>);
    while let Some(part) = connection.wait(stream.next())? {
        match part {
            ManifestPart::TreeHead(signed) => head = Some(signed_head(&signed)?),
            ManifestPart::Step { leaf, entry } => step = Some((leaf, entry)),
            ManifestPart::Proof(hashes) => {
                let (head, step) = head.as_ref().zip(step.take()).ok_or_else(cut_short)?;
                let grown = match &mut manifest {
                    Some(manifest) => manifest.push(head, (step, hashes)).map(|()| manifest)?,
                    None => {
                        let begun = manifest.insert(Manifest::new(graph, head, (step, hashes))?);
                        print_at_once(begun.first_line())?;
                        begun
                    }
                };
                print_at_once(grown.latest_step_line())?;
            }
            _ => {}
        }
    }
    let manifest = manifest.filter(|_| step.is_none()).ok_or_else(cut_short)?;
    match form {
        ManifestForm::Lines => Ok(print_at_once(manifest.last_line())?),
        _ => manifest::print(&manifest, form),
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
        let cancelled = (job.state == JobState::Cancelled).then(|| "it was cancelled".to_owned());
        Ok::<_, Error>(job.trouble.or(cancelled))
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
        "id", "state", "subject", "user", "started", "percent", "steps", "trouble", "member",
    ]);
    let text = |text: Option<&str>| text.map_or(Value::Null, Value::string);
    for job in jobs {
        let state = match job.state {
            JobState::Running => "running",
            JobState::Stalled => "stalled",
            JobState::Ending => "ending",
            JobState::AtRest => "at rest",
            JobState::Complete => "complete",
            JobState::Cancelled => "cancelled",
            JobState::Failed => "failed",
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
            job.member
                .map_or(Value::Null, |id| Value::Int(id.cast_signed())),
        ];
        printer.print(&row.map(Output::Value));
    }
    Ok(printer.finish()?)
}
