//! `retrograph drill`: prepares a copy of a backup, runs the drill on it, and prints the results.

use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use clap::{Args, value_parser};
use retrograph_config::parse_duration;
use retrograph_drill::{DrillError, Fault, Options, Phase, Request, SHIPPED_RULES};
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;
use retrograph_identity::{Directory, Existing, Secret, UserChanges, new_password};

use crate::evidence::{read_text, write_file};
use crate::failure::{Failure, Kind, chain};
use crate::interrupt::interruptible;
use crate::options::{Location, location};
use crate::output::{Format, print_table};
use crate::remote::sent;
use crate::{scratch, terminal};

/// The administrator that the copy gets.
const ADMIN: &str = "drill-admin";

/// `retrograph drill`
#[derive(Debug, Args)]
#[command(
    after_help = "The faults are leader, follower, majority, pause, jitter, spike, skew and quota. They reach only the drill's own \
    processes, which work on a copy in a temporary folder.\n\nExample: retrograph drill --from backup/ --faults leader,spike --report drill.html"
)]
pub struct DrillArguments {
    /// A backup directory, or the URL of a repository
    #[arg(long, value_name = "BACKUP", value_parser = location())]
    pub from: Location,
    /// The key of an encrypted repository
    #[arg(long, value_name = "FILE")]
    pub key: Option<PathBuf>,
    /// The faults in their order, or `none` [default: all, in an order that the seed decides]
    #[arg(long, value_name = "NAME,…", value_parser = parse_faults)]
    pub faults: Option<Faults>,
    /// How many recorded reads are sent in a second
    #[arg(long, value_name = "COUNT", default_value_t = 20, value_parser = value_parser!(u32).range(1..=100_000))]
    pub rate: u32,
    /// Further rates to hold before the faults, such as 50,100,200
    #[arg(long, value_name = "COUNT,…", value_delimiter = ',', value_parser = value_parser!(u32).range(1..=100_000))]
    pub steps: Vec<u32>,
    /// How long each fault and each step lasts
    #[arg(long, value_name = "TIME", default_value = "15s", value_parser = parse_duration)]
    pub hold: Duration,
    /// Decides all random choices [default: a new one, which is printed]
    #[arg(long)]
    pub seed: Option<u64>,
    /// How many receipts of each graph are taken at most
    #[arg(long, value_name = "COUNT", default_value_t = 500)]
    pub sample: u64,
    /// The region of the members, for graphs with a residency rule
    #[arg(long, value_name = "NAME")]
    pub region: Option<String>,
    /// The program that judges the alerts [default: prometheus, if it is installed]
    #[arg(long, value_name = "PROGRAM")]
    pub prometheus: Option<PathBuf>,
    /// Your alert rules [default: those that come with Retrograph]
    #[arg(long, value_name = "FILE")]
    pub rules: Option<PathBuf>,
    /// By what factor the durations in the rules are shortened
    #[arg(long, value_name = "FACTOR", default_value_t = 30, value_parser = value_parser!(u32).range(1..=3_600))]
    pub speedup: u32,
    /// Write the report with its plots to this HTML file
    #[arg(long, value_name = "FILE")]
    pub report: Option<PathBuf>,
    /// The address of the runbook, to which the report links
    #[arg(long, value_name = "URL", default_value = "docs/operations/runbook.md")]
    pub runbook: String,
    /// How the results are printed
    #[arg(long, value_enum, default_value_t = Format::Table)]
    pub output: Format,
}

/// The faults that `--faults` lists.
#[derive(Clone, Debug)]
pub struct Faults(pub Vec<Fault>);

fn parse_faults(text: &str) -> Result<Faults, String> {
    let names = text.split(',').map(str::trim).filter(|_| text != "none");
    names.map(str::parse).collect::<Result<_, _>>().map(Faults)
}

/// Runs a drill. It fails if a commit is lost or the cluster does not come back.
pub fn run(arguments: &DrillArguments) -> Result<(), Failure> {
    if arguments.hold < Duration::from_secs(1) {
        return Err(Failure::of(Kind::Usage, "--hold is at least 1s"));
    }
    let rules = arguments
        .rules
        .as_deref()
        .map_or_else(|| Ok(SHIPPED_RULES.to_owned()), read_text)?;
    let prometheus = find_program(arguments.prometheus.as_deref())?;
    if let Some(path) = &arguments.report {
        // A wrong path is told before the drill, and not after it.
        std::fs::File::options()
            .create(true)
            .append(true)
            .open(path)
            .map_err(|error| Failure::new(format!("cannot write {}: {error}", path.display())))?;
    }
    let (folder, is_stopped) = (
        scratch::folder("retrograph-drill")?,
        Arc::new(AtomicBool::new(false)),
    );
    let stop = Arc::clone(&is_stopped);
    let _interruptible = interruptible(move || stop.store(true, Ordering::Relaxed));
    let program = std::env::current_exe()
        .map_err(|error| Failure::new(format!("cannot find this program: {error}")))?;
    let (copy, password) = (folder.path().join("1"), new_password());
    let source = restore(&program, arguments, &copy)?;
    let options = Options {
        requests: prepare(&copy, &password, arguments.sample)?,
        program,
        folder: folder.path().to_owned(),
        admin: (ADMIN.to_owned(), password.expose().to_owned()),
        region: arguments.region.clone(),
        rate: arguments.rate,
        steps: arguments.steps.clone(),
        faults: arguments.faults.clone().map(|faults| faults.0),
        hold: arguments.hold,
        seed: arguments
            .seed
            .unwrap_or_else(|| rand::random::<u32>().into()),
        prometheus,
        rules,
        speedup: arguments.speedup,
        is_stopped,
    };
    terminal::remark(&format!("seed {}", options.seed));
    let report =
        retrograph_drill::run(&options, &terminal::remark).map_err(|error| match error {
            DrillError::Stopped => error.into(),
            error => with_logs(error.into(), folder.path()),
        })?;
    if report.usable == 0 {
        terminal::complain(
            "warning: the backup has no receipt that could be replayed, so the load was the drill's own; see `retrograph receipts keep`",
        );
    }
    if let Some(path) = &arguments.report {
        write_file(
            path,
            report
                .to_html(&options, &source, &arguments.runbook)?
                .as_bytes(),
        )?;
    }
    let columns = [
        "phase",
        "requests",
        "failed",
        "lostCommits",
        "p99Seconds",
        "alertSeconds",
        "recoverySeconds",
        "alerts",
        "runbook",
    ];
    print_table(
        arguments.output,
        &columns,
        report
            .phases
            .iter()
            .map(|phase| row(phase, &arguments.runbook)),
    )?;
    match report.failure() {
        None => Ok(()),
        Some(failure) => Err(with_logs(Failure::new(failure), folder.path())),
    }
}

/// Saves the logs of a failed drill from its folder, which is removed with its copies of the data, and names their place.
fn with_logs(failure: Failure, folder: &Path) -> Failure {
    let save = || -> Result<PathBuf, Failure> {
        let kept = scratch::folder("retrograph-drill-logs")?;
        let failed = |error| Failure::new(format!("{error}"));
        for entry in std::fs::read_dir(folder).map_err(failed)? {
            let entry = entry.map_err(failed)?;
            if entry.path().extension().is_some_and(|end| end == "log") {
                std::fs::copy(entry.path(), kept.path().join(entry.file_name())).map_err(failed)?;
            }
        }
        Ok(kept.keep())
    };
    match save() {
        Ok(kept) => terminal::complain(&format!(
            "the logs of the members are in {}",
            kept.display()
        )),
        Err(error) => terminal::complain(&format!(
            "warning: the logs of the members cannot be kept: {error}"
        )),
    }
    failure
}

impl From<DrillError> for Failure {
    fn from(error: DrillError) -> Self {
        match error {
            DrillError::Stopped => Self::interrupted(error.to_string()),
            _ => Self::new(chain(&error)),
        }
    }
}

/// Prometheus as it was named, or else as it is installed.
fn find_program(named: Option<&Path>) -> Result<Option<PathBuf>, Failure> {
    let (name, folders) = (
        named.unwrap_or(Path::new("prometheus")),
        std::env::var_os("PATH").unwrap_or_default(),
    );
    let places = named
        .map(Path::to_owned)
        .into_iter()
        .chain(std::env::split_paths(&folders).map(|folder| folder.join(name)));
    let found = places
        .filter(|path| path.is_file())
        .find_map(|path| std::path::absolute(path).ok());
    match (&found, named) {
        (None, Some(_)) => {
            return Err(Failure::of(
                Kind::Usage,
                format!("there is no program {}", name.display()),
            ));
        }
        (None, None) => terminal::complain(
            "warning: Prometheus is not installed, so the time to an alert is not measured",
        ),
        _ => {}
    }
    Ok(found)
}

/// Makes the copy, and returns what the report calls its source.
fn restore(program: &Path, arguments: &DrillArguments, copy: &Path) -> Result<String, Failure> {
    let url = match &arguments.from {
        Location::Directory(path) => {
            return scratch::copy(path, copy).map(|()| path.display().to_string());
        }
        Location::Repository(url) => url.clone(),
    };
    let mut command = Command::new(program);
    command
        .args(["restore", &url, "--data"])
        .arg(copy)
        .env_remove("RETROGRAPH_SERVER")
        .stdout(Stdio::null());
    if let Some(key) = &arguments.key {
        command.arg("--key").arg(key);
    }
    match command.status() {
        Ok(status) if status.success() => Ok(url),
        _ => Err(Failure::of(Kind::Data, format!("cannot restore {url}"))),
    }
}

/// Gives the copy an administrator, and returns the reads that its receipts record.
fn prepare(copy: &Path, password: &Secret, sample: u64) -> Result<Vec<Request>, Failure> {
    let database = scratch::detach(copy)?;
    let directory = Directory::open(Arc::clone(&database))?;
    let settings = UserChanges {
        password: Some(password),
        must_change: Some(false),
        ..UserChanges::default()
    };
    directory.make_user(ADMIN, ADMIN, &settings, Existing::Replace)?;
    directory.assign(ADMIN, ADMIN, "admin")?;
    let users = HashMap::<_, _>::from_iter(
        directory
            .users()?
            .into_iter()
            .map(|user| (user.id, user.name)),
    );
    let mut requests = Vec::new();
    for [name, _] in database.names_in_service()? {
        let traffic = database
            .traffic(&database.graph(&name)?, SystemTime(0), sample)
            .map_err(|error| Failure::new(chain(&error)))?;
        for request in traffic
            .requests
            .iter()
            .filter(|request| request.is_repeatable())
        {
            let parameters = request
                .parameters
                .iter()
                .map(|(name, value)| Ok((name.clone(), sent(value)?)));
            requests.push(Request {
                graph: name.to_string(),
                text: request.opening.text.to_string(),
                parameters: parameters.collect::<Result<_, Failure>>()?,
                user: users
                    .get(&request.opening.principal)
                    .map(ToString::to_string),
                purpose: request.opening.purpose.as_deref().map(str::to_owned),
                past: request.past.map(|version| version.0),
                valid_at: request.valid_at.map(|instant| instant.0),
            });
        }
    }
    database.flush()?;
    Ok(requests)
}

fn row(phase: &Phase, runbook: &str) -> [Value; 9] {
    let count = |count: u64| Value::Int(count.cast_signed());
    let seconds = |time: Option<f64>| {
        time.map_or(Value::Null, |time| Value::Float((time * 1e3).round() / 1e3))
    };
    [
        phase.name.as_str().into(),
        count(phase.requests),
        count(phase.failed),
        phase.lost_commits.map_or(Value::Null, count),
        seconds(Some(phase.p99)),
        seconds(phase.time_to_alert().map(|[time, _]| time)),
        seconds(phase.recovery),
        Value::List(
            phase
                .alerts
                .iter()
                .map(|alert| alert.name.as_str().into())
                .collect(),
        ),
        phase.runbook_anchor().map_or(Value::Null, |anchor| {
            Value::string(format!("{runbook}#{anchor}"))
        }),
    ]
}
