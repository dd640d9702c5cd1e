//! Servers of ours: one alone, or the members of a cluster.

use std::fs;
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context as _, bail, ensure};
use retrograph_bolt::client::{Client, ClientError};
use retrograph_bolt::message::request::{AuthToken, Extra, Mode, Run};
use retrograph_bolt::value::map;
use retrograph_bolt::{Value, Version};
use tempfile::TempDir;

use super::Caller;

/// How long a server may take to start.
const PATIENCE: Duration = Duration::from_secs(60);

/// How long a client waits that was turned away.
const TURNED_AWAY: Duration = Duration::from_millis(20);

/// Processes that end with this.
pub(super) struct Processes(pub(super) Vec<Child>);

impl Drop for Processes {
    fn drop(&mut self) {
        for process in &mut self.0 {
            // It has ended already if this fails.
            let _ = process.kill();
            let _ = process.wait();
        }
    }
}

/// An address that nobody has at the moment.
pub(super) fn free_address() -> anyhow::Result<SocketAddr> {
    Ok(TcpListener::bind("127.0.0.1:0")?.local_addr()?)
}

/// Waits until somebody listens.
pub(super) fn await_listener(address: SocketAddr) -> anyhow::Result<()> {
    let begun = Instant::now();
    while TcpStream::connect(address).is_err() {
        ensure!(begun.elapsed() < PATIENCE, "nobody listens on {address}");
        thread::sleep(Duration::from_millis(20));
    }
    Ok(())
}

fn serve(
    program: &Path,
    data: &Path,
    bolt: SocketAddr,
    options: &[String],
) -> anyhow::Result<Child> {
    let mut command = Command::new(program);
    command.args(["serve", "--listen", &bolt.to_string(), "--data"]);
    command
        .arg(data)
        .args(options)
        .stdout(Stdio::null())
        .stderr(Stdio::null());
    let process = command.spawn();
    process.with_context(|| format!("{} cannot be run", program.display()))
}

pub(super) struct Servers {
    processes: Processes,
    directory: TempDir,
    /// Where drivers reach them. The first leads.
    bolt: Vec<SocketAddr>,
    /// Further options of `retrograph serve`.
    options: Vec<String>,
}

impl Servers {
    /// Starts so many members of a cluster, or for none a server that belongs to no cluster.
    pub(super) fn start(program: &Path, members: usize) -> anyhow::Result<Self> {
        Self::with_options(program, members, Vec::new())
    }

    /// The same with further options of `retrograph serve`.
    pub(super) fn with_options(
        program: &Path,
        members: usize,
        options: Vec<String>,
    ) -> anyhow::Result<Self> {
        let directory = tempfile::tempdir()?;
        let mut processes = Processes(Vec::new());
        // Where the others reach the first, and where drivers reach each.
        let (mut first, mut addresses) = (None::<String>, Vec::new());
        for number in 0..members.max(1) {
            let data = directory.path().join(number.to_string());
            if members > 0 {
                let address = free_address()?.to_string();
                let mut command = Command::new(program);
                command.arg("cluster");
                match &first {
                    None => command.arg("init"),
                    Some(first) => {
                        let authority = directory.path().join("0/cluster/authority.pem");
                        command.args(["join", first, "--authority"]).arg(authority)
                    }
                };
                command.args(["--address", &address, "--data"]).arg(&data);
                let made = command.output().context("retrograph cannot be run")?;
                let said = String::from_utf8_lossy(&made.stderr);
                ensure!(made.status.success(), "{command:?}: {said}");
                first.get_or_insert(address);
            }
            let bolt = free_address()?;
            processes.0.push(serve(program, &data, bolt, &options)?);
            await_listener(bolt)?;
            addresses.push(bolt);
        }
        let servers = Self {
            processes,
            directory,
            bolt: addresses,
            options,
        };
        servers.await_members(members)?;
        Ok(servers)
    }

    /// Waits until all members have what there is.
    fn await_members(&self, members: usize) -> anyhow::Result<()> {
        if members == 0 {
            return Ok(());
        }
        let mut client = self.connect(0)?;
        let begun = Instant::now();
        loop {
            client.ask(Run {
                query: "CALL cluster.members() YIELD isUp, behind, role WHERE isUp AND behind = {} AND role <> 'joining' RETURN isUp"
                    .to_owned(),
                ..Run::default()
            })?;
            if client.count_rows()? == members as u64 {
                return Ok(());
            }
            if begun.elapsed() > PATIENCE {
                bail!("the members do not come together");
            }
            thread::sleep(Duration::from_millis(100));
        }
    }

    pub(super) fn kill(&mut self, member: usize) -> std::io::Result<()> {
        let process = &mut self.processes.0[member];
        process.kill()?;
        process.wait().map(drop)
    }

    /// The hundredths of a second for which a member has used processors, as Linux tells them.
    pub(super) fn ticks(&self, member: usize) -> anyhow::Result<f64> {
        let stat = fs::read_to_string(format!("/proc/{}/stat", self.processes.0[member].id()))?;
        let (_, fields) = stat.rsplit_once(") ").context("no name of a process")?;
        let user_and_system = fields.split(' ').skip(11).take(2);
        Ok(user_and_system
            .map(str::parse::<f64>)
            .sum::<Result<_, _>>()?)
    }

    /// Kills a member, and starts it again.
    pub(super) fn restart(&mut self, program: &Path, member: usize) -> anyhow::Result<()> {
        self.kill(member)?;
        self.processes.0[member] = serve(
            program,
            &self.directory.path().join(member.to_string()),
            self.bolt[member],
            &self.options,
        )?;
        await_listener(self.bolt[member])
    }

    /// The disk that the first takes, with what its files have taken in advance.
    pub(super) fn disk_kib(&self) -> anyhow::Result<f64> {
        let told = Command::new("du")
            .arg("-sk")
            .arg(self.directory.path().join("0"))
            .output()?;
        let told = String::from_utf8(told.stdout)?;
        Ok(told.split('\t').next().unwrap_or_default().parse()?)
    }

    /// The administrator at a member.
    pub(super) fn connect(&self, member: usize) -> anyhow::Result<Client<TcpStream>> {
        let credential = fs::read_to_string(self.directory.path().join("0/admin.credential"))?;
        let (name, password) = credential.trim().split_once(':').context("no credential")?;
        self.log_in(member, name, password)
    }

    pub(super) fn log_in(
        &self,
        member: usize,
        name: &str,
        password: &str,
    ) -> anyhow::Result<Client<TcpStream>> {
        let user = AuthToken {
            scheme: "basic".to_owned(),
            principal: Some(name.to_owned()),
            credentials: Some(password.to_owned()),
            ..AuthToken::default()
        };
        let socket = TcpStream::connect(self.bolt[member])?;
        socket.set_nodelay(true)?;
        Ok(Client::open(
            socket,
            Version::new(5, 8),
            "retrograph-bench/1",
            user,
        )?)
    }

    /// One who writes a node at a member, or counts them.
    pub(super) fn caller(&self, member: usize, mode: Mode) -> anyhow::Result<Caller> {
        let (mut client, mut number) = (self.connect(member)?, 0);
        let query = match mode {
            Mode::Write => "CREATE (:Event {number: $number})",
            Mode::Read => "MATCH (e:Event) RETURN count(e)",
        };
        Ok(Box::new(move || {
            number += 1;
            loop {
                client.ask(Run {
                    query: query.to_owned(),
                    parameters: map([("number", Value::Int(number))]),
                    extra: Extra {
                        mode,
                        ..Extra::default()
                    },
                })?;
                match client.answer() {
                    // More wait than a tenant may have wait. A driver tries again, too; the time counts.
                    Err(ClientError::Failed { code, .. })
                        if code.ends_with("NoThreadsAvailable") =>
                    {
                        thread::sleep(TURNED_AWAY);
                    }
                    answered => return Ok(answered.map(drop)?),
                }
            }
        }))
    }
}
