//! The tester: runs the scenarios, and is also the worker processes that they start.

use std::io::BufRead;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::Result;
use clap::{Parser, Subcommand, ValueEnum};
use retrograph_jepsen::cluster::{self, Fault, Kind, Matrix, Trial};
use retrograph_jepsen::contention::{Contention, Work};
use retrograph_jepsen::features::{self, Script};
use retrograph_jepsen::history::{self, History};
use retrograph_jepsen::scenario::{Outcome, Tester};
use retrograph_jepsen::soak::Soak;
use retrograph_jepsen::violation::Violation;
use retrograph_jepsen::{graphs, import, room, schema, worker};
use retrograph_testing::skip;

/// Crash tests of the database: kill, power cut, full disk, bit rot.
#[derive(Parser)]
struct Arguments {
    /// Draws the moments at which faults strike; printed, so that a run can be repeated.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// How often each fault strikes.
    #[arg(long, default_value_t = 30)]
    cycles: u32,
    #[command(subcommand)]
    command: Option<Command>,
}

/// What the tester starts itself.
#[derive(Subcommand)]
enum Command {
    /// Many clients against a server that is killed and started again, then left alone.
    Soak {
        #[arg(long, default_value_t = 30.0)]
        minutes: f64,
        #[arg(long, default_value_t = 64)]
        clients: usize,
        /// Seconds until the server is killed again.
        #[arg(long, default_value_t = 30.0)]
        kill_seconds: f64,
        /// The program `retrograph`; by default the one beside this one.
        #[arg(long)]
        retrograph: Option<PathBuf>,
    },
    /// Three members of a cluster under faults, with clients whose histories are judged; as root on Linux.
    Cluster {
        /// Seconds in which there are faults.
        #[arg(long, default_value_t = 60.0)]
        seconds: f64,
        /// What clients do, all at the same time; everything unless said.
        #[arg(long, value_enum, value_delimiter = ',')]
        workloads: Vec<Kind>,
        /// What happens to members; everything unless said.
        #[arg(long, value_enum, value_delimiter = ',')]
        faults: Vec<Fault>,
        /// The program `retrograph`; by default the one beside this one.
        #[arg(long)]
        retrograph: Option<PathBuf>,
        /// Runs each fault by itself, and prints a table of what held.
        #[arg(long)]
        matrix: bool,
        /// Whether this process has namespaces of its own.
        #[arg(long, hide = true)]
        apart: bool,
    },
    /// All features at once against a model, on one server or three members under faults; needs no root.
    Features {
        /// How many seeds are run, from --seed on.
        #[arg(long, default_value_t = 1)]
        seeds: u64,
        /// Runs a script that a failure has printed, in place of a seed.
        #[arg(long, value_name = "FILE", conflicts_with = "seeds")]
        script: Option<PathBuf>,
        /// For how many minutes the script of a failure is shrunk.
        #[arg(long, default_value_t = 10.0)]
        shrink_minutes: f64,
        /// Prints each request.
        #[arg(long)]
        verbose: bool,
        /// The program `retrograph`; by default the one beside this one.
        #[arg(long)]
        retrograph: Option<PathBuf>,
    },
    /// Many clients that increment one counter at a server, this one's or any other that speaks Bolt.
    Contend {
        /// The Bolt address of the server.
        #[arg(long, default_value = "127.0.0.1:7687")]
        address: String,
        /// Another server that is measured in turn with the first, without users; how they compare is told at the end.
        #[arg(long, value_name = "ADDRESS")]
        beside: Option<String>,
        /// The graph; the server's choice if none is named.
        #[arg(long)]
        graph: Option<String>,
        /// Who logs in, if the server asks; the password is read from the environment variable PASSWORD.
        #[arg(long)]
        user: Option<String>,
        #[arg(long, default_value_t = 16)]
        clients: usize,
        /// How many increments they make together.
        #[arg(long, default_value_t = 1000)]
        increments: i64,
        /// How they increment.
        #[arg(long, value_enum, default_value = "statement")]
        work: Work,
    },
    /// Commits until it is killed.
    #[command(hide = true)]
    Worker {
        #[arg(long)]
        data: PathBuf,
        #[arg(long)]
        threads: u64,
        #[arg(long)]
        first: u64,
        #[arg(long)]
        transactions: u64,
    },
    /// Imports until it is killed.
    #[command(hide = true)]
    Import {
        #[arg(long)]
        data: PathBuf,
        #[arg(long)]
        input: PathBuf,
        /// As a history, whose commits share syncs.
        #[arg(long)]
        history: bool,
    },
    /// Creates and drops indexes and constraints beside writers until it is killed.
    #[command(hide = true)]
    Schema {
        #[arg(long)]
        data: PathBuf,
        #[arg(long)]
        seed: u64,
    },
    /// Makes, renames and drops graphs until it is killed.
    #[command(hide = true)]
    Graphs {
        #[arg(long)]
        data: PathBuf,
        #[arg(long)]
        seed: u64,
    },
    /// Checks a directory against the history on the standard input.
    #[command(hide = true)]
    Check {
        #[arg(long)]
        data: PathBuf,
    },
}

/// How often two servers are compared.
const ROUNDS: usize = 5;

/// The exit code of a wrong answer.
const VIOLATION: u8 = 3;

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    match run(&arguments) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            #[allow(clippy::print_stderr, reason = "the report of a command")]
            {
                eprintln!("error: {error:#}");
            }
            if error.is::<Violation>() {
                ExitCode::from(VIOLATION)
            } else {
                ExitCode::FAILURE
            }
        }
    }
}

/// The program `retrograph` in the folder of this one.
fn beside() -> std::io::Result<PathBuf> {
    std::env::current_exe().map(|it| it.with_file_name("retrograph"))
}

fn all_unless_said<T: ValueEnum + Clone>(said: &[T]) -> Vec<T> {
    match said {
        [] => T::value_variants().to_vec(),
        said => said.to_vec(),
    }
}

#[allow(clippy::print_stdout, reason = "the report of a command")]
fn cluster(trial: Trial, is_matrix: bool, is_apart: bool) -> Result<bool> {
    let tell = &mut |line: String| println!("{line}");
    if !is_apart {
        if let Some(obstacle) = cluster::obstacle() {
            skip::note("cluster faults", &obstacle, skip::NEEDS_ROOT_AND_TOOLS)?;
            return Ok(true);
        }
        if is_matrix {
            return Matrix(trial).run(tell);
        }
        cluster::enter("--apart")?;
    }
    println!("again: {}", trial.command());
    trial.run(tell)?;
    Ok(true)
}

fn run(arguments: &Arguments) -> Result<bool> {
    match &arguments.command {
        Some(Command::Worker {
            data,
            threads,
            first,
            transactions,
        }) => {
            worker::run(data, *threads, *first, *transactions)?;
        }
        Some(Command::Import {
            data,
            input,
            history,
        }) => import::run(data, input, *history)?,
        Some(Command::Schema { data, seed }) => schema::run(data, *seed)?,
        Some(Command::Graphs { data, seed }) => graphs::run(data, *seed)?,
        Some(Command::Check { data }) => {
            let mut history = History::default();
            for line in std::io::stdin().lock().lines() {
                history.record(&line?);
            }
            history::check(data, &history)?;
        }
        Some(Command::Cluster {
            seconds,
            workloads,
            faults,
            retrograph,
            matrix,
            apart,
        }) => {
            let trial = Trial {
                program: retrograph.clone().map_or_else(beside, Ok)?,
                seed: arguments.seed,
                time: Duration::from_secs_f64(*seconds),
                workloads: all_unless_said(workloads),
                faults: all_unless_said(faults),
            };
            return cluster(trial, *matrix, *apart);
        }
        Some(Command::Features {
            seeds,
            script,
            shrink_minutes,
            verbose,
            retrograph,
        }) => {
            let trial = features::Trial {
                program: retrograph.clone().map_or_else(beside, Ok)?,
                shrinking: Duration::from_secs_f64(shrink_minutes * 60.0),
                is_verbose: *verbose,
            };
            let scripts = match script {
                Some(file) => vec![(
                    file.display().to_string(),
                    std::fs::read_to_string(file)?.parse()?,
                )],
                None => Vec::from_iter(
                    (arguments.seed..)
                        .take(*seeds as usize)
                        .map(|seed| (format!("seed {seed}"), Script::of_seed(seed))),
                ),
            };
            return trial.run(&scripts);
        }
        Some(Command::Soak {
            minutes,
            clients,
            kill_seconds,
            retrograph,
        }) => {
            let soak = Soak {
                program: retrograph.clone().map_or_else(beside, Ok)?,
                time: Duration::from_secs_f64(minutes * 60.0),
                clients: *clients,
                kill_period: Duration::from_secs_f64(*kill_seconds),
                seed: arguments.seed,
            };
            #[allow(clippy::print_stdout, reason = "the report of a command")]
            {
                println!("{}", soak.run()?);
            }
        }
        Some(Command::Contend {
            address,
            beside,
            graph,
            user,
            clients,
            increments,
            work,
        }) => {
            let password = || std::env::var("PASSWORD").unwrap_or_default();
            let contention = Contention {
                address: address.clone(),
                graph: graph.clone(),
                user: user.clone().map(|user| (user, password())),
                clients: *clients,
                increments: *increments,
                work: *work,
            };
            contend(&contention, beside.as_ref())?;
        }
        None => return scenarios(arguments.seed, arguments.cycles),
    }
    Ok(true)
}

#[allow(clippy::print_stdout, reason = "the report of a command")]
fn contend(contention: &Contention, beside: Option<&String>) -> Result<()> {
    let Some(beside) = beside else {
        println!("{}", contention.run()?);
        return Ok(());
    };
    let other = Contention {
        address: beside.clone(),
        graph: None,
        user: None,
        ..contention.clone()
    };
    let mut ratios = Vec::new();
    for _ in 0..ROUNDS {
        let (ours, theirs) = (contention.run()?, other.run()?);
        println!("{}: {ours}", contention.address);
        println!("{}: {theirs}", other.address);
        ratios.push(ours.per_second() / theirs.per_second());
    }
    ratios.sort_by(f64::total_cmp);
    println!("ratio {:.2} (median of {ROUNDS})", ratios[ROUNDS / 2]);
    Ok(())
}

#[allow(clippy::print_stdout, reason = "the report of a command")]
fn scenarios(seed: u64, cycles: u32) -> Result<bool> {
    println!("seed {seed}, {cycles} cycles");
    let program = std::env::current_exe()?;
    let mut tester = Tester::new(program, seed, cycles);
    let (mut passed, mut failed, mut skipped) = (0, 0, 0);
    let mut report = |name: &str, outcome: Result<Outcome>| match outcome {
        Ok(Outcome::Held(what)) => {
            passed += 1;
            println!("{name}: held; {what}");
        }
        Ok(Outcome::Skipped(why)) => {
            skipped += 1;
            println!("{name}: skipped; {why}");
        }
        Err(error) => {
            failed += 1;
            println!("{name}: FAILED; {error:#}");
        }
    };
    report("kill during commits", tester.kill_during_commits());
    report("kill during an import", tester.kill_during_import());
    report(
        "kill during changes of the schema",
        tester.kill_during_schema(),
    );
    report("kill while graphs come and go", tester.kill_during_graphs());
    report("power cut", tester.power_cut());
    report("full disk", tester.full_disk());
    report("room again", room::full_and_again());
    report("bit rot", tester.bit_rot());
    println!("{passed} passed, {failed} failed, {skipped} skipped");
    Ok(failed == 0)
}
