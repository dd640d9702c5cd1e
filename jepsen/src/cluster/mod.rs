//! Three members of a cluster under faults, and clients of all of them whose histories are judged.
//!
//! The members are the real program, each on a host of its own: a network namespace. Clients speak Bolt or gRPC with
//! any member, and never try again what may have been done. Faults strike one member at a time, drawn from the seed, the
//! leader half of the time. In the end all members run and hear each other, must have the same state, and each workload
//! judges what its clients noted.

mod append;
mod bank;
mod bookmarks;
mod counter;
mod faults;
mod links;
mod long_fork;
mod matrix;
mod members;
mod network;
mod past;
pub(crate) mod preload;
mod register;
pub(crate) mod session;
mod set;
mod unique;
mod workload;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, anyhow};
use clap::ValueEnum;
use parking_lot::Mutex;
use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;
use retrograph_bolt::client::ClientError;
use retrograph_bolt::message::request::{AuthToken, Mode};
use retrograph_bolt::value::Map;
use retrograph_testing::skip;

pub use faults::Fault;
pub use matrix::Matrix;
pub use network::{enter, obstacle};

use append::Place;
use members::{Members, Own};
use network::{Host, Network};
use session::{Session, extra};
use workload::{Outcome, Workload};

use crate::fault::power_cut_obstacle;
use crate::violation::hold;

const HOSTS: [Host; 3] = [1, 2, 3];

/// Clients of each workload.
const CLIENTS: u64 = 5;

/// How long a client waits between two requests, in milliseconds, so that the machine is not the fault.
const REST_MS: std::ops::Range<u64> = 5..40;

/// How long a fault lasts, and how long there is none after it, in milliseconds.
const FAULT_MS: std::ops::Range<u64> = 1_000..7_000;
const QUIET_MS: std::ops::Range<u64> = 1_000..5_000;

/// How many clients speak gRPC; the others speak Bolt.
const GRPC_SHARE: f64 = 0.3;

/// How much of a message is told.
const MESSAGE_MAX: usize = 200;

/// Which workload.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Kind {
    /// Elements are added to a set.
    Set,
    /// Transactions read lists, and append to them.
    Append,
    /// Registers are read, written, and changed if they hold what is expected.
    Register,
    /// The past is read again and again.
    Past,
    /// Money moves between accounts.
    Bank,
    /// Transactions read lists on relationships, and append to them.
    Rings,
    /// Several claim the same unique name.
    Unique,
    /// A counter is increased.
    Counter,
    /// Keys are written once, and read together.
    LongFork,
    /// Nodes are deleted while others are linked to them.
    Links,
    /// Programs pass on their bookmarks between writes and reads of the present and of the past.
    Bookmarks,
}

impl Kind {
    fn workload(self) -> Box<dyn Workload> {
        match self {
            Self::Set => Box::<set::Set>::default(),
            Self::Append => Box::new(append::Append::new(Place::Node)),
            Self::Register => Box::<register::Register>::default(),
            Self::Past => Box::<past::Past>::default(),
            Self::Bank => Box::<bank::Bank>::default(),
            Self::Rings => Box::new(append::Append::new(Place::Relationship)),
            Self::Unique => Box::<unique::Unique>::default(),
            Self::Counter => Box::<counter::Counter>::default(),
            Self::LongFork => Box::<long_fork::LongFork>::default(),
            Self::Links => Box::<links::Links>::default(),
            Self::Bookmarks => Box::<bookmarks::Bookmarks>::default(),
        }
    }
}

/// What some faults need, which they are, and why that cannot be had here.
type Need = (&'static str, fn(Fault) -> bool, fn() -> Option<String>);

/// What to run.
#[derive(Clone, Debug)]
pub struct Trial {
    /// The program `retrograph`.
    pub program: PathBuf,
    /// Draws everything.
    pub seed: u64,
    /// How long there are faults.
    pub time: Duration,
    /// What clients do, all at the same time.
    pub workloads: Vec<Kind>,
    /// What happens to members.
    pub faults: Vec<Fault>,
}

/// What the clients share.
struct Shared {
    user: AuthToken,
    is_over: AtomicBool,
    /// How many requests were done, refused, and neither for sure.
    counts: [AtomicU64; 3],
    /// How often requests failed with each code, and what was said first.
    failures: Mutex<BTreeMap<String, (u64, String)>>,
}

impl Trial {
    /// The arguments of this program that run the same again.
    fn arguments(&self) -> Vec<String> {
        let mut arguments = vec![
            "--seed".to_owned(),
            self.seed.to_string(),
            "cluster".to_owned(),
            "--seconds".to_owned(),
            self.time.as_secs_f64().to_string(),
            "--workloads".to_owned(),
            names(&self.workloads),
        ];
        if !self.faults.is_empty() {
            arguments.extend(["--faults".to_owned(), names(&self.faults)]);
        }
        let program = self.program.display().to_string();
        arguments.extend(["--retrograph".to_owned(), program]);
        arguments
    }

    /// The command that runs the same again.
    #[must_use]
    pub fn command(&self) -> String {
        let program = std::env::current_exe().unwrap_or_else(|_| "retrograph-jepsen".into());
        format!("{} {}", program.display(), self.arguments().join(" "))
    }

    /// Runs it, in namespaces that were [entered](enter), and tells of each fault and each verdict.
    ///
    /// # Errors
    /// If something does not hold; what the members wrote is kept then, and the error says where.
    pub fn run(&self, tell: &mut dyn FnMut(String)) -> Result<()> {
        let directory = tempfile::Builder::new().prefix("jepsen-").tempdir()?;
        let run = self.possible()?.run_in(directory.path(), tell);
        run.map_err(|error| {
            let kept = directory.keep();
            error.context(format!("the members' files are in {}", kept.display()))
        })
    }

    /// The same without the faults that cannot be made here, which are reported as skipped.
    fn possible(&self) -> Result<Self> {
        let mut trial = self.clone();
        let needs: [Need; 3] = [
            (
                "power cut and full disk",
                Fault::needs_disk,
                power_cut_obstacle,
            ),
            (
                "clocks that jump and syncs that fail",
                Fault::needs_preload,
                preload::obstacle,
            ),
            ("late packets", Fault::needs_line, network::line_obstacle),
        ];
        for (what, is_needed, obstacle) in needs {
            if trial.faults.iter().any(|fault| is_needed(*fault))
                && let Some(obstacle) = obstacle()
            {
                let name = format!("cluster faults: {what}");
                skip::note(&name, &obstacle, skip::NEEDS_ROOT_AND_TOOLS)?;
                trial.faults.retain(|fault| !is_needed(*fault));
            }
        }
        Ok(trial)
    }

    fn run_in(&self, directory: &Path, tell: &mut dyn FnMut(String)) -> Result<()> {
        let network = Network::new(HOSTS.to_vec())?;
        let has = |need: fn(Fault) -> bool| self.faults.iter().any(|fault| need(*fault));
        let own = Own {
            disks: has(Fault::needs_disk),
            preloads: has(Fault::needs_preload),
        };
        let mut members = Members::start(self.program.clone(), directory, &HOSTS, own)?;
        let workloads = self.workloads.iter().map(|kind| kind.workload());
        let workloads: Vec<_> = workloads.collect();
        let mut session = Session::open(network::bolt(HOSTS[0]), &members.user)?;
        for workload in &workloads {
            let prepared = workload.prepare(&mut session);
            prepared.with_context(|| format!("{} cannot begin", workload.name()))?;
        }
        let shared = Shared {
            user: members.user.clone(),
            is_over: AtomicBool::new(false),
            counts: Default::default(),
            failures: Mutex::default(),
        };
        thread::scope(|scope| {
            let mut seeds = ChaCha8Rng::seed_from_u64(self.seed);
            for workload in &workloads {
                for _ in 0..CLIENTS {
                    let random = ChaCha8Rng::from_rng(&mut seeds);
                    let (workload, shared) = (workload.as_ref(), &shared);
                    scope.spawn(move || client(workload, shared, random));
                }
            }
            let disturbed = self.disturb(&network, &mut members, tell);
            shared.is_over.store(true, Ordering::Relaxed);
            disturbed
        })?;
        members.await_all()?;
        let [done, refused, unknown] = shared.counts.map(AtomicU64::into_inner);
        tell(format!(
            "{done} requests done, {refused} refused, {unknown} not known"
        ));
        for (code, (count, first)) in shared.failures.into_inner() {
            let first: String = first.chars().take(MESSAGE_MAX).collect();
            tell(format!("  {count} times {code}: {first}"));
        }
        let sessions = HOSTS.map(|host| Session::open(network::bolt(host), &shared.user));
        let sessions: Result<Vec<_>, ClientError> = sessions.into_iter().collect();
        let mut sessions = sessions?;
        compare(&mut sessions)?;
        for workload in &workloads {
            let held = workload.judge(&mut sessions);
            let held = held.with_context(|| format!("the workload {} fails", workload.name()))?;
            tell(format!("{}: {held}", workload.name()));
        }
        members.check()
    }

    /// Has faults strike until the time is over, and ends them all.
    fn disturb(
        &self,
        network: &Network,
        members: &mut Members,
        tell: &mut dyn FnMut(String),
    ) -> Result<()> {
        let mut random = ChaCha8Rng::seed_from_u64(self.seed);
        let begun = Instant::now();
        let rest = |random: &mut ChaCha8Rng, range| {
            thread::sleep(Duration::from_millis(random.random_range(range)));
        };
        while begun.elapsed() < self.time {
            rest(&mut random, QUIET_MS);
            members.check()?;
            let Some(fault) = self
                .faults
                .get(random.random_range(0..self.faults.len().max(1)))
            else {
                continue;
            };
            let leader = members.leader();
            let victim = faults::victim(&mut random, leader, &HOSTS);
            let at = begun.elapsed();
            let victims = fault.victims(victim, &HOSTS);
            for &victim in &victims {
                fault.strike(victim, members, network)?;
            }
            rest(&mut random, FAULT_MS);
            for &victim in &victims {
                fault.end(victim, members, network)?;
            }
            let leader = leader.map_or("nobody".to_owned(), |leader| leader.to_string());
            tell(format!(
                "{:5.1} s to {:5.1} s: {} of {victims:?}, led by {leader}",
                at.as_secs_f64(),
                begun.elapsed().as_secs_f64(),
                names(&[*fault])
            ));
        }
        Ok(())
    }
}

/// How values are named on the command line.
fn names(values: &[impl ValueEnum]) -> String {
    let names = values.iter().filter_map(ValueEnum::to_possible_value);
    let names: Vec<_> = names.map(|name| name.get_name().to_owned()).collect();
    names.join(",")
}

/// A client, which goes to any member, and to any other when it loses that one.
fn client(workload: &dyn Workload, shared: &Shared, mut random: ChaCha8Rng) {
    let mut session = None;
    while !shared.is_over.load(Ordering::Relaxed) {
        thread::sleep(Duration::from_millis(random.random_range(REST_MS)));
        let Some(open) = &mut session else {
            let host = HOSTS[random.random_range(0..HOSTS.len())];
            session = match random.random_bool(GRPC_SHARE) {
                true => Session::open_grpc(network::grpc(host), &shared.user).ok(),
                false => Session::open(network::bolt(host), &shared.user).ok(),
            };
            continue;
        };
        let outcome = workload.step(open, &mut random);
        shared.counts[outcome as usize].fetch_add(1, Ordering::Relaxed);
        if let Some(session::Failure { code, message, .. }) = open.failure.take() {
            let mut failures = shared.failures.lock();
            failures.entry(code).or_insert((0, message)).0 += 1;
        }
        // One that refuses may go on doing so for long.
        if open.is_lost || outcome != Outcome::Done && random.random_bool(0.3) {
            session = None;
        }
    }
}

/// Every member has the same elements, with the same properties, at the same version.
fn compare(members: &mut [Session]) -> Result<()> {
    let mut first = None;
    for (member, host) in members.iter_mut().zip(HOSTS) {
        let mut state = Vec::new();
        for text in [
            "MATCH (n) RETURN id(n), labels(n), properties(n) ORDER BY id(n)",
            "MATCH (a)-[r]->(b) RETURN id(r), id(a), id(b), type(r), properties(r) ORDER BY id(r)",
        ] {
            let (rows, summary) = member.run(text, Map::new(), extra(Mode::Read))?;
            let version = summary.get("version").cloned();
            state.push((rows, version.ok_or_else(|| anyhow!("no version is told"))?));
        }
        let first = first.get_or_insert_with(|| state.clone());
        hold!(
            *first == state,
            "members {} and {host} differ: versions {:?} and {:?}, {:?} and {:?} rows",
            HOSTS[0],
            first[0].1,
            state[0].1,
            first.iter().map(|part| part.0.len()).collect::<Vec<_>>(),
            state.iter().map(|part| part.0.len()).collect::<Vec<_>>()
        );
    }
    Ok(())
}
