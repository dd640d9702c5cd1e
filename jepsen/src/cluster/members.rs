//! The members: the real program, each on a host of its own.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, bail, ensure};
use retrograph_bolt::Value;
use retrograph_bolt::message::request::{AuthToken, Extra, Mode};
use retrograph_bolt::value::Map;

use super::network::{self, Host};
use super::preload::Preload;
use super::session::{GRAPH, Session, extra};
use crate::fault::{self, Mounted};
use crate::soak::CACHES;
use crate::violation::hold;

/// A member that nothing disturbs has all that the others have within this.
const PATIENCE: Duration = Duration::from_secs(60);

const PAUSE: Duration = Duration::from_millis(100);

/// How large the file system of a member is.
const DISK_MIB: u64 = 1_024;

/// So many commits of a mebibyte are more than a member leaves unflushed. A follower purges its log at each flush.
const BALLAST: usize = 70;

/// How long a member may take to notice that it is to flush, and to do so.
const FLUSH_TIME: Duration = Duration::from_secs(3);

/// Waits until something is so.
fn await_that(what: &str, mut is_so: impl FnMut() -> Result<bool>) -> Result<()> {
    let begun = Instant::now();
    while !is_so()? {
        hold!(
            begun.elapsed() < PATIENCE,
            "not within {PATIENCE:?}: {what}"
        );
        thread::sleep(PAUSE);
    }
    Ok(())
}

/// A member, running or not.
pub(crate) struct Member {
    pub(crate) host: Host,
    /// The folder that only this member uses.
    folder: PathBuf,
    /// The file system in it, if it has one of its own.
    disk: Option<Mounted>,
    /// Its clock and syncs, if it has its own.
    preload: Option<Preload>,
    /// How many members were on this host before.
    predecessors: u32,
    process: Option<Child>,
}

impl Member {
    fn data(&self) -> PathBuf {
        let folder = self.disk.as_ref().map_or(&*self.folder, Mounted::point);
        folder.join(format!("data{}", self.predecessors))
    }

    fn log(&self) -> PathBuf {
        self.folder.join("log")
    }

    pub(crate) fn disk(&self) -> Result<&Mounted> {
        let disk = self.disk.as_ref();
        disk.context("the member has no file system of its own")
    }

    pub(crate) fn preload(&self) -> Result<&Preload> {
        let preload = self.preload.as_ref();
        preload.context("the member has no clock and syncs of its own")
    }

    /// The stores that it has in place of those it made itself: each image gives a new one.
    fn images(&self) -> Result<BTreeSet<String>> {
        let mut images = BTreeSet::new();
        for file in fs::read_dir(self.data().join("groups"))? {
            let path = file?.path();
            if path.extension().is_some_and(|end| end == "store") {
                images.insert(fs::read_to_string(path)?);
            }
        }
        Ok(images)
    }

    /// Ends the process, without a chance to write anything.
    fn end(&mut self) -> Result<()> {
        if let Some(mut process) = self.process.take() {
            process.kill()?;
            process.wait()?;
        }
        Ok(())
    }
}

/// What members do not share with the machine.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Own {
    /// Each has a file system.
    pub(crate) disks: bool,
    /// Each has a clock and syncs.
    pub(crate) preloads: bool,
}

/// What a member says about one of all.
#[derive(Debug)]
struct Said {
    id: i64,
    address: String,
    role: String,
    is_up: bool,
    is_behind: bool,
}

/// All members.
pub(crate) struct Members {
    program: PathBuf,
    all: Vec<Member>,
    pub(crate) user: AuthToken,
}

impl Members {
    /// Makes a cluster with a member on each host, and starts them.
    pub(crate) fn start(
        program: PathBuf,
        directory: &Path,
        hosts: &[Host],
        own: Own,
    ) -> Result<Self> {
        let mut members = Self {
            program,
            all: Vec::new(),
            user: AuthToken::default(),
        };
        for &host in hosts {
            let folder = directory.join(format!("member{host}"));
            fs::create_dir(&folder)?;
            let disk = own.disks.then(|| Mounted::ext4_image(&folder, DISK_MIB));
            let preload = own.preloads.then(|| Preload::new(&folder));
            members.all.push(Member {
                host,
                folder,
                disk: disk.transpose()?,
                preload: preload.transpose()?,
                predecessors: 0,
                process: None,
            });
            members.make(host)?;
            members.resume(host)?;
            members.await_bolt(host)?;
            if members.all.len() == 1 {
                members.user = members.credential()?;
            }
        }
        members.await_all()?;
        Ok(members)
    }

    /// Makes a data directory: that of the first member, or of one that joins.
    fn make(&self, host: Host) -> Result<()> {
        let mut command = network::command(host, &self.program);
        command.arg("cluster");
        let address = network::between(host).to_string();
        match self.all.iter().find(|other| other.host != host) {
            None => command.arg("init"),
            Some(other) => {
                let authority = other.data().join("cluster/authority.pem");
                let other = network::between(other.host).to_string();
                command.args(["join", &other, "--authority"]).arg(authority)
            }
        };
        command.args(["--address", &address, "--data"]);
        command.arg(self.member(host)?.data());
        let output = command.output()?;
        ensure!(
            output.status.success(),
            "{command:?}: {}",
            String::from_utf8_lossy(&output.stderr).trim()
        );
        Ok(())
    }

    /// The user that the first member made.
    fn credential(&self) -> Result<AuthToken> {
        let path = self.all[0].data().join("admin.credential");
        let text = fs::read_to_string(&path);
        let text = text.with_context(|| format!("cannot read {}", path.display()))?;
        let (name, password) = text.trim().split_once(':').context("no credential")?;
        Ok(AuthToken {
            scheme: "basic".to_owned(),
            principal: Some(name.to_owned()),
            credentials: Some(password.to_owned()),
            ..AuthToken::default()
        })
    }

    pub(crate) fn member(&self, host: Host) -> Result<&Member> {
        let found = self.all.iter().find(|member| member.host == host);
        found.with_context(|| format!("there is no member on host {host}"))
    }

    fn member_mut(&mut self, host: Host) -> Result<&mut Member> {
        let found = self.all.iter_mut().find(|member| member.host == host);
        found.with_context(|| format!("there is no member on host {host}"))
    }

    /// Starts a member, or has one that is paused go on.
    pub(crate) fn resume(&mut self, host: Host) -> Result<()> {
        let mut command = network::command(host, &self.program);
        let member = self.member_mut(host)?;
        if let Some(process) = &member.process {
            return fault::signal(process.id(), "CONT");
        }
        let mut log = File::options();
        let log = log.create(true).append(true).open(member.log())?;
        command
            .arg("--data")
            .arg(member.data())
            .args(["serve", "--allow-plaintext", "--graph", GRAPH, "--listen"])
            .arg(network::bolt(host).to_string())
            .arg("--grpc-listen")
            .arg(network::grpc(host).to_string())
            .envs(CACHES)
            .envs(member.preload.iter().flat_map(Preload::environment))
            .stdin(Stdio::null())
            .stdout(log.try_clone()?)
            .stderr(log);
        let process = command.spawn();
        member.process = Some(process.with_context(|| format!("cannot run {command:?}"))?);
        Ok(())
    }

    /// Kills a member.
    pub(crate) fn kill(&mut self, host: Host) -> Result<()> {
        self.check()?;
        self.member_mut(host)?.end()
    }

    /// Has a member do nothing until it is [resumed](Self::resume), while its connections stay.
    pub(crate) fn pause(&self, host: Host) -> Result<()> {
        match &self.member(host)?.process {
            Some(process) => fault::freeze(process.id()),
            None => bail!("there is no member on host {host} that runs"),
        }
    }

    /// Waits until another member does not count on one any more whose log has failed.
    pub(crate) fn await_stop(&self, host: Host) -> Result<()> {
        let address = network::between(host).to_string();
        await_that("a member whose syncs fail stops", || {
            let others = self.all.iter().filter(|other| other.host != host);
            let mut said = others.flat_map(|other| self.ask(other.host)).flatten();
            Ok(said.any(|member| member.address == address && !member.is_up))
        })
    }

    /// Starts a member once what it lacks is gone from the log of the leader, and waits until it has been sent an image.
    pub(crate) fn resume_by_image(&mut self, host: Host) -> Result<()> {
        let mut leader = None;
        await_that("another member leads", || {
            leader = self.leader().filter(|leader| *leader != host);
            Ok(leader.is_some())
        })?;
        let mut hosts = self.all.iter().map(|member| member.host);
        let follower = hosts.find(|other| *other != host && Some(*other) != leader);
        let follower = follower.context("there is no third member")?;
        let mut session = Session::open(network::bolt(follower), &self.user)?;
        let mut written = 0;
        await_that("ballast is written", || {
            while written < BALLAST {
                let text = format!("{written:08}").repeat(1 << 17);
                let parameters = Map::from([("text".to_owned(), Value::String(text))]);
                let write = "MERGE (b:Ballast) SET b.text = $text";
                if session.run(write, parameters, extra(Mode::Write)).is_err() {
                    return Ok(false);
                }
                written += 1;
            }
            Ok(true)
        })?;
        thread::sleep(FLUSH_TIME);
        // A leader keeps what a member lacks; this one did not lead when it flushed.
        let address = network::between(follower).to_string();
        await_that("the follower leads", || {
            self.have_done(Some(host), |said| {
                let found = said.iter().find(|member| member.address == address)?;
                Some(format!("CALL cluster.transferLeader({})", found.id))
            })?;
            Ok(self.leader() == Some(follower))
        })?;
        // The graph follows `system`.
        thread::sleep(FLUSH_TIME / 3);
        let before = self.member(host)?.images()?;
        self.resume(host)?;
        await_that("it is sent an image", || {
            Ok(self.member(host)?.images()? != before)
        })
    }

    /// Takes a member that does not run out of the cluster.
    pub(crate) fn remove(&self, host: Host) -> Result<()> {
        let address = network::between(host).to_string();
        let removed = self.have_done(Some(host), |said| {
            let found = said.iter().find(|member| member.address == address)?;
            Some(format!("CALL cluster.remove({})", found.id))
        });
        removed.context("a dead member cannot be removed")
    }

    /// Has all members hold the graph, or all but one.
    pub(crate) fn move_graph(&self, from: Option<Host>) -> Result<()> {
        let address = from.map(|host| network::between(host).to_string());
        let moved = self.have_done(from, |said| {
            let others = said
                .iter()
                .filter(|member| Some(&member.address) != address.as_ref());
            let others: Vec<_> = others
                .filter(|_| from.is_some())
                .map(|member| member.id)
                .collect();
            Some(format!("CALL cluster.moveGraph('{GRAPH}', {others:?})"))
        });
        moved.context("the graph cannot be moved")
    }

    /// Runs a statement about the cluster at any member but one, until it is done. It is made of what that member says
    /// about all; none if there is nothing to do.
    fn have_done(
        &self,
        but: Option<Host>,
        statement: impl Fn(&[Said]) -> Option<String>,
    ) -> Result<()> {
        let asked = self.all.iter().find(|member| Some(member.host) != but);
        let asked = asked.context("there is no other member")?.host;
        let begun = Instant::now();
        loop {
            let done = self.ask(asked).and_then(|said| match statement(&said) {
                Some(text) => self.system(asked, &text, Mode::Write).map(drop),
                None => Ok(()),
            });
            match done {
                Ok(()) => return Ok(()),
                // Another is to be elected first, perhaps, or something before is not complete.
                Err(error) if begun.elapsed() > PATIENCE => return Err(error),
                Err(_) => thread::sleep(PAUSE),
            }
        }
    }

    /// Has a new member join on a host whose member was [removed](Self::remove).
    pub(crate) fn join(&mut self, host: Host) -> Result<()> {
        self.member_mut(host)?.predecessors += 1;
        self.make(host)?;
        self.resume(host)
    }

    /// That no member has ended by itself or panicked.
    pub(crate) fn check(&mut self) -> Result<()> {
        for member in &mut self.all {
            let host = member.host;
            if let Some(process) = &mut member.process {
                let ended = process.try_wait()?;
                hold!(ended.is_none(), "member {host} ended by itself: {ended:?}");
            }
            let log = fs::read_to_string(member.log()).unwrap_or_default();
            let panic = log.lines().find(|line| line.contains(" panicked at "));
            hold!(panic.is_none(), "member {host} panicked: {panic:?}");
        }
        Ok(())
    }

    fn await_bolt(&mut self, host: Host) -> Result<()> {
        await_that("a member listens", || {
            self.check()?;
            Ok(std::net::TcpStream::connect(network::bolt(host)).is_ok())
        })
    }

    /// Who leads, if anybody knows.
    pub(crate) fn leader(&self) -> Option<Host> {
        let mut said = self.all.iter().filter_map(|one| self.ask(one.host).ok());
        let leader = said.find_map(|said| said.into_iter().find(|one| one.role == "leader"))?;
        let mut hosts = self.all.iter().map(|member| member.host);
        hosts.find(|host| network::between(*host).to_string() == leader.address)
    }

    /// Waits until every member says that one leads, all are up, and none lacks anything.
    pub(crate) fn await_all(&mut self) -> Result<()> {
        let begun = Instant::now();
        loop {
            self.check()?;
            let said: Vec<_> = self.all.iter().map(|one| self.ask(one.host)).collect();
            let are_well = said.iter().all(|said| {
                said.as_ref().is_ok_and(|said| {
                    said.len() == self.all.len()
                        && said.iter().any(|member| member.role == "leader")
                        && said.iter().all(|member| member.is_up && !member.is_behind)
                })
            });
            if are_well {
                return Ok(());
            }
            hold!(
                begun.elapsed() < PATIENCE,
                "not all members are well {PATIENCE:?} after the last fault: {said:?}"
            );
            thread::sleep(PAUSE);
        }
    }

    /// Asks a member about the cluster.
    fn system(&self, host: Host, text: &str, mode: Mode) -> Result<Vec<Vec<Value>>> {
        let mut session = Session::open(network::bolt(host), &self.user)?;
        let extra = Extra {
            mode,
            database: Some("system".to_owned()),
            ..Extra::default()
        };
        Ok(session.run(text, Map::new(), extra)?.0)
    }

    /// What a member says about all.
    fn ask(&self, host: Host) -> Result<Vec<Said>> {
        let text = "CALL cluster.members() YIELD id, address, role, isUp, behind";
        let rows = self.system(host, text, Mode::Read)?.into_iter();
        let said = rows.map(|row| match row.as_slice() {
            [
                Value::Int(id),
                Value::String(address),
                Value::String(role),
                Value::Bool(is_up),
                behind,
            ] => Ok(Said {
                id: *id,
                address: address.clone(),
                role: role.clone(),
                is_up: *is_up,
                is_behind: *behind != Value::Map(Map::new()),
            }),
            row => bail!("what is said about a member is {row:?}"),
        });
        said.collect()
    }
}

impl Drop for Members {
    fn drop(&mut self) {
        for member in &mut self.all {
            // It may have ended; there is nobody to tell.
            let _ = member.end();
        }
    }
}
