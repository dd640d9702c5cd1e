//! `retrograph job`: the long work of a server.

use std::io::Write as _;
use std::sync::Arc;
use std::time::Duration;

use clap::Subcommand;
use retrograph_client::{Error, Job, JobState, ManifestPart};
use retrograph_engine::Output;
use retrograph_errors::ErrorCode;
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;
use retrograph_heads::SignedHead;

use crate::failure::{Failure, Kind};
use crate::manifest::{self, Manifest, ManifestForm, Proven, signed_head};
use crate::moment::format_instant;
use crate::options::ServerArguments;
use crate::output::{Format, Printer};
use crate::progress::Progress;
use crate::query::{QueryArguments, rows};
use crate::remote::{Connection, Place, failure};
use crate::{query, terminal};

/// How often the stream of a manifest is opened again without a new step.
const ATTEMPTS_MAX: u32 = 20;

/// How often a job is looked at that is watched.
const PERIOD: Duration = Duration::from_millis(500);

/// `retrograph job …`
#[derive(Debug, Subcommand)]
pub enum JobAction {
    /// List the long work of all members: imports, backups, erasures, index builds, transactions and so on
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

/// A manifest that grows while its job runs.
struct Follower<'f> {
    connection: &'f Connection,
    id: &'f str,
    /// Whether each line is printed as soon as it is known.
    is_printed: bool,
    manifest: Option<Manifest>,
}

impl Follower<'_> {
    fn cut_short(&self) -> Failure {
        Failure::new(format!("the manifest of {} is cut short", self.id))
    }

    fn step_count(&self) -> u64 {
        self.manifest.as_ref().map_or(0, Manifest::step_count)
    }

    fn add(&mut self, head: &Arc<SignedHead>, step: Proven) -> Result<(), Failure> {
        let lines = match &mut self.manifest {
            Some(manifest) => {
                manifest.push(head, step)?;
                vec![manifest.latest_step_line()]
            }
            None => {
                let graph = self.id.split(':').nth(1).unwrap_or_default();
                let manifest = self.manifest.insert(Manifest::new(graph, head, step)?);
                vec![manifest.first_line(), manifest.latest_step_line()]
            }
        };
        let mut out = terminal::results();
        for line in lines.iter().filter(|_| self.is_printed) {
            writeln!(out, "{line}")?;
        }
        Ok(out.flush()?)
    }

    /// Reads one stream, and adds the steps that are new. The inner error is that with which the stream broke.
    fn read(&mut self) -> Result<Result<(), Error>, Failure> {
        let (connection, mut head, mut step) = (self.connection, None, None);
        let opened = connection.client().follow_job_with_proofs(self.id);
        let mut stream = match connection.wait(async { Ok::<_, Error>(opened.await) })? {
            Ok(stream) => stream,
            Err(error) => return Ok(Err(error)),
        };
        let mut known = self.step_count();
        loop {
            match connection.wait(async { Ok::<_, Error>(stream.next().await) })? {
                Err(error) => return Ok(Err(error)),
                Ok(None) if step.is_some() => return Err(self.cut_short()),
                Ok(None) => return Ok(Ok(())),
                Ok(Some(ManifestPart::TreeHead(signed))) => head = Some(signed_head(&signed)?),
                Ok(Some(ManifestPart::Step { leaf, entry })) => step = Some((leaf, entry)),
                Ok(Some(ManifestPart::Proof(hashes))) => {
                    let (head, step) = head
                        .as_ref()
                        .zip(step.take())
                        .ok_or_else(|| self.cut_short())?;
                    match known.checked_sub(1) {
                        Some(left) => known = left,
                        None => self.add(head, (step, hashes))?,
                    }
                }
                Ok(Some(_)) => {}
            }
        }
    }
}

/// Prints the manifest of a job. Its lines are printed as the job takes its steps, and the other forms at the end.
fn follow(connection: &Connection, id: &str, form: ManifestForm) -> Result<(), Failure> {
    let mut follower = Follower {
        connection,
        id,
        is_printed: form == ManifestForm::Lines,
        manifest: None,
    };
    // The job outlasts a change of leader, so the stream is opened again.
    let (mut attempts, mut steps) = (0, 0);
    while let Err(error) = follower.read()? {
        attempts = if follower.step_count() > steps {
            1
        } else {
            attempts + 1
        };
        steps = follower.step_count();
        if steps == 0 || attempts > ATTEMPTS_MAX {
            return Err(failure(&error));
        }
        std::thread::sleep(PERIOD);
    }
    let manifest = follower
        .manifest
        .as_ref()
        .ok_or_else(|| follower.cut_short())?;
    match form {
        ManifestForm::Lines => Ok(writeln!(terminal::results(), "{}", manifest.last_line())?),
        _ => manifest::print(manifest, form),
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
