//! The servers of one run: the real program, each at a loopback address of its own, with a clock, a disk and a way to the stores
//! that the run can change.

use std::collections::HashMap;
use std::fs::{self, File};
use std::io::Write as _;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::thread;
use std::time::{Duration, Instant, SystemTime};

use anyhow::{Context as _, Result, ensure};
use parking_lot::Mutex;
use retrograph_bolt::message::request::AuthToken;

use super::invariant::{Invariant, require};
use super::relay::{Links, Relay};
use super::{Script, Trial};
use crate::cluster::preload::Preload;
use crate::cluster::session::{Protocol, Session};
use crate::fault;
use crate::soak::CACHES;

/// The ports at which the other members reach the relay, and the relay reaches its member.
const RELAY: u16 = 17_690;
const MEMBERS: u16 = 17_691;

/// How long a server may take to start, to stop or to recover, and a command to end.
pub(super) const PATIENCE: Duration = Duration::from_secs(60);

/// How often something that is awaited is looked at.
pub(super) const PAUSE: Duration = Duration::from_millis(100);

/// For how long the repository keeps backups.
const BACKUPS_KEPT: &str = "2d";

/// Idle sessions, by the secret of their user and the time for which they wait for an answer.
type Pool = HashMap<(Option<String>, Duration), Vec<Session>>;

/// One of the servers.
pub(super) struct Member {
    ip: IpAddr,
    folder: PathBuf,
    pub preload: Preload,
    /// Bolt connections that are kept for the next request, as a driver keeps them.
    pub sessions: Mutex<Pool>,
    process: Mutex<Option<Child>>,
    _relay: Relay,
}

impl Member {
    pub(super) const fn address(&self, protocol: Protocol) -> SocketAddr {
        SocketAddr::new(self.ip, 17_687 + protocol as u16)
    }

    pub(super) fn data(&self) -> PathBuf {
        self.folder.join("data")
    }

    /// Sends the process a signal.
    pub(super) fn signal(&self, name: &str) -> Result<()> {
        let id = self.process.lock().as_ref().map(Child::id);
        fault::signal(id.context("the member does not run")?, name)
    }

    /// Sends the process a signal that ends it, and waits for that.
    pub(super) fn end(&self, signal: &str) -> Result<()> {
        let Some(mut process) = self.process.lock().take() else {
            return Ok(());
        };
        let begun = Instant::now();
        fault::signal(process.id(), signal)?;
        while process.try_wait()?.is_none() {
            if begun.elapsed() > PATIENCE {
                process.kill()?;
                return Err(
                    Invariant::Command.broken(format!("a member does not end after SIG{signal}"))
                );
            }
            thread::sleep(PAUSE / 10);
        }
        Ok(())
    }
}

/// How a command has ended.
#[derive(Debug)]
pub(super) struct Ended {
    pub code: Option<i32>,
    pub output: String,
    pub errors: String,
}

/// See the module.
pub(super) struct Site {
    program: PathBuf,
    pub folder: PathBuf,
    pub members: Vec<Member>,
    /// Whether the members spread the leaders of graphs.
    pub is_spread: bool,
    /// Whether they stage every transaction.
    is_staged: bool,
    links: Arc<Links>,
    /// That of the commands.
    preload: Preload,
    /// By how many seconds all clocks are ahead.
    ahead: AtomicI64,
    trace: Mutex<File>,
    is_verbose: bool,
    begun: Instant,
}

impl Site {
    /// Starts one server, or a cluster.
    pub(super) fn start(trial: &Trial, folder: &Path, script: &Script) -> Result<Self> {
        let (folder, count) = (folder.canonicalize()?, script.members);
        let mut site = Self {
            program: trial
                .program
                .canonicalize()
                .with_context(|| format!("there is no {}", trial.program.display()))?,
            members: Vec::new(),
            is_spread: script.is_spread,
            is_staged: script.is_staged,
            links: Arc::default(),
            preload: Preload::new(&folder)?,
            ahead: AtomicI64::new(0),
            trace: Mutex::new(File::create(folder.join("trace.log"))?),
            is_verbose: trial.is_verbose,
            begun: Instant::now(),
            folder,
        };
        site.prepare(&["backup", "key", "backup.key"])?;
        // Runs side by side have different addresses.
        let network = [rand::random_range(1..255), rand::random()];
        for place in 0..count {
            let (ip, folder) = (
                Ipv4Addr::new(127, network[0], network[1], place as u8 + 1).into(),
                site.folder.join(format!("member{}", place + 1)),
            );
            fs::create_dir(&folder)?;
            let [relay, own] = [RELAY, MEMBERS].map(|port| SocketAddr::new(ip, port));
            let (preload, _relay) = (
                Preload::new(&folder)?,
                Relay::start(relay, own, &site.links)?,
            );
            site.members.push(Member {
                ip,
                folder,
                preload,
                sessions: Mutex::default(),
                process: Mutex::default(),
                _relay,
            });
            let (first, data) = (
                SocketAddr::new(site.members[0].ip, RELAY).to_string(),
                format!("member{}/data", place + 1),
            );
            let own = ["--address", &relay.to_string(), "--data", &data];
            match place {
                _ if count == 1 => {}
                0 => site.prepare(&[&["cluster", "init"][..], &own].concat())?,
                _ => site.prepare(
                    &[
                        &[
                            "cluster",
                            "join",
                            &first,
                            "--authority",
                            "member1/data/cluster/authority.pem",
                        ][..],
                        &own,
                    ]
                    .concat(),
                )?,
            }
            site.serve(place)?;
        }
        Ok(site)
    }

    /// The URL of an object store, all of which lie in one folder.
    pub(super) fn store(&self, name: &str) -> String {
        format!("file://{}/stores/{name}", self.folder.display())
    }

    /// Starts a member that does not run, and waits until it listens. The member ends with the calling thread.
    pub(super) fn serve(&self, place: usize) -> Result<()> {
        let member = &self.members[place];
        member.sessions.lock().clear();
        let log = File::options()
            .create(true)
            .append(true)
            .open(member.folder.join("log"))?;
        let mut command = Command::new("setpriv");
        command
            .args(["--pdeathsig", "KILL"])
            .arg(&self.program)
            .arg("--data")
            .arg(member.data());
        command.args([
            "serve",
            "--http-console",
            "--graph",
            "main",
            "--cold-interval",
            "1s",
            "--backup-keep",
            BACKUPS_KEPT,
        ]);
        for (flag, protocol) in [
            ("--listen", Protocol::Bolt),
            ("--grpc-listen", Protocol::Grpc),
            ("--http-listen", Protocol::Http),
        ] {
            command.args([flag, &member.address(protocol).to_string()]);
        }
        if member.data().join("cluster").exists() {
            command.args([
                "--cluster-listen",
                &SocketAddr::new(member.ip, MEMBERS).to_string(),
                &format!("--cluster-balance-leaders={}", self.is_spread),
            ]);
        }
        command.args(self.is_staged.then_some("--engine-staging-bytes=0"));
        command.args([
            "--backup-repository",
            &self.store("repository"),
            "--backup-key-file",
            "backup.key",
        ]);
        command
            .envs(CACHES)
            .envs(member.preload.environment())
            .env("PRELOAD_SOURCE", member.ip.to_string());
        command
            .env("PRELOAD_DISK", member.data())
            .env("PRELOAD_STORE", self.folder.join("stores"));
        command
            .current_dir(&self.folder)
            .stdin(Stdio::null())
            .stdout(log.try_clone()?)
            .stderr(log);
        *member.process.lock() = Some(
            command
                .spawn()
                .with_context(|| format!("cannot run {command:?}"))?,
        );
        let begun = Instant::now();
        while TcpStream::connect(member.address(Protocol::Bolt)).is_err() {
            self.check()?;
            require!(
                Invariant::Survival,
                begun.elapsed() < PATIENCE,
                "member {} does not begin to listen",
                place + 1
            );
            thread::sleep(PAUSE / 4);
        }
        Ok(())
    }

    /// Runs a command in the folder of the run, at a member and as a user if these are given.
    pub(super) fn command(
        &self,
        at: Option<(usize, &AuthToken)>,
        arguments: &[&str],
    ) -> Result<Ended> {
        let mut command = Command::new("timeout");
        command
            .args(["--signal", "KILL", &PATIENCE.as_secs().to_string()])
            .arg(&self.program)
            .args(arguments);
        if let Some((place, user)) = at {
            let [name, secret] =
                [&user.principal, &user.credentials].map(|it| it.as_deref().unwrap_or_default());
            fs::write(self.folder.join("credential"), format!("{name}:{secret}"))?;
            // The server of a private set intersection is that of a partner.
            let [server, credential] = match arguments {
                ["psi", "run", ..] => ["--peer", "--peer-credential"],
                _ => ["--server", "--credential"],
            };
            command.args([
                server,
                &format!("http://{}", self.members[place].address(Protocol::Grpc)),
                credential,
                "credential",
            ]);
        }
        let output = command
            .envs(self.preload.environment())
            .current_dir(&self.folder)
            .stdin(Stdio::null())
            .output()?;
        let ended = Ended {
            code: output.status.code(),
            output: String::from_utf8_lossy(&output.stdout).into_owned(),
            errors: String::from_utf8_lossy(&output.stderr).trim().to_owned(),
        };
        let place = at.map_or_else(String::new, |(place, _)| format!(" at {}", place + 1));
        self.note(&format!(
            "  retrograph {}{place}: {:?} {}",
            arguments.join(" "),
            ended.code,
            ended
                .errors
                .lines()
                .filter(|_| ended.code != Some(0))
                .collect::<Vec<_>>()
                .join(" ")
        ));
        Ok(ended)
    }

    /// Runs a command that needs no server, and that only prepares the run.
    pub(super) fn prepare(&self, arguments: &[&str]) -> Result<()> {
        let ended = self.command(None, arguments)?;
        ensure!(
            ended.code == Some(0),
            "retrograph {}: {}",
            arguments.join(" "),
            ended.errors
        );
        Ok(())
    }

    /// Adds a line to the trace.
    #[allow(clippy::print_stdout, reason = "the report of a command")]
    pub(super) fn note(&self, text: &str) {
        let line = format!("{:6.2} {text}", self.begun.elapsed().as_secs_f64());
        // The run goes on without a trace.
        let _ = writeln!(self.trace.lock(), "{line}");
        if self.is_verbose {
            println!("{line}");
        }
    }

    /// What the clocks show, in microseconds since 1970.
    pub(super) fn now(&self) -> i64 {
        let real = SystemTime::UNIX_EPOCH
            .elapsed()
            .unwrap_or_default()
            .as_micros() as i64;
        real + self.ahead.load(Ordering::SeqCst) * 1_000_000
    }

    /// Sets all clocks ahead by some seconds.
    pub(super) fn pass(&self, seconds: i64) -> Result<()> {
        let ahead = self.ahead.fetch_add(seconds, Ordering::SeqCst) + seconds;
        let mut all = self
            .members
            .iter()
            .map(|member| &member.preload)
            .chain([&self.preload]);
        all.try_for_each(|preload| preload.set_clock(ahead))
    }

    pub(super) fn cut(&self, one: usize, other: usize) {
        self.links.cut(self.members[one].ip, self.members[other].ip);
    }

    pub(super) fn heal(&self) {
        self.links.heal();
    }

    /// That no member has ended by itself or panicked.
    pub(super) fn check(&self) -> Result<()> {
        for (number, member) in (1..).zip(&self.members) {
            let ended = member
                .process
                .lock()
                .as_mut()
                .map(Child::try_wait)
                .transpose()?
                .flatten();
            let log = fs::read_to_string(member.folder.join("log")).unwrap_or_default();
            let last = log.lines().next_back().unwrap_or_default();
            require!(
                Invariant::Survival,
                ended.is_none(),
                "member {number} has ended with {ended:?} after: {last}"
            );
            let panic = log.lines().find(|line| line.contains(" panicked at "));
            require!(
                Invariant::Survival,
                panic.is_none(),
                "member {number} has logged {panic:?}"
            );
        }
        Ok(())
    }
}

impl Drop for Site {
    fn drop(&mut self) {
        for member in &self.members {
            // It may have ended; there is nobody to tell.
            let _ = member.end("KILL");
        }
        self.heal();
    }
}
