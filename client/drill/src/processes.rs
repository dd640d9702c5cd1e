//! The processes of a drill, which end with it however it ends.

use std::fs::{self, OpenOptions};
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::{DrillError, cannot};

/// A process group. Its leader kills the group when its standard input closes, which happens even if the drill is killed.
pub(crate) struct Group {
    leader: Child,
    folder: PathBuf,
}

impl Group {
    /// A group whose logs are written to a folder.
    pub(crate) fn new(folder: &Path) -> Result<Self, DrillError> {
        let mut command = Command::new("sh");
        command
            .args(["-c", "trap '' HUP; read -r _; kill -s KILL 0"])
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null());
        let leader = command
            .process_group(0)
            .spawn()
            .map_err(cannot("start sh"))?;
        Ok(Self {
            leader,
            folder: folder.to_owned(),
        })
    }

    /// Starts a program. It gets nothing of the environment, so no setting or credential of production reaches it.
    pub(crate) fn start(
        &self,
        name: &str,
        program: &Path,
        arguments: &[String],
    ) -> Result<Process, DrillError> {
        let log = self.folder.join(format!("{name}.log"));
        let open = || {
            OpenOptions::new()
                .create(true)
                .append(true)
                .open(&log)
                .map_err(cannot(format!("write {}", log.display())))
        };
        let mut command = Command::new(program);
        command
            .args(arguments)
            .env_clear()
            .current_dir(&self.folder)
            .stdin(Stdio::null())
            .stdout(open()?)
            .stderr(open()?);
        let child = command
            .process_group(self.leader.id().cast_signed())
            .spawn();
        Ok(Process {
            child: child.map_err(cannot(format!("start {}", program.display())))?,
            name: name.to_owned(),
            log,
        })
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        // Waiting closes its standard input.
        let _ = self.leader.wait();
    }
}

/// A child of the drill. Dropping it kills it.
pub(crate) struct Process {
    child: Child,
    name: String,
    log: PathBuf,
}

impl Process {
    /// Stops the process, or lets it continue.
    pub(crate) fn pause(&self, is_paused: bool) -> Result<(), DrillError> {
        let signal = if is_paused {
            Signal::SIGSTOP
        } else {
            Signal::SIGCONT
        };
        kill(Pid::from_raw(self.child.id().cast_signed()), signal)
            .map_err(|errno| cannot(format!("signal {}", self.name))(errno.into()))
    }

    /// Whether it has succeeded and ended. Its failure is an error.
    pub(crate) fn has_ended(&mut self) -> Result<bool, DrillError> {
        match self
            .child
            .try_wait()
            .map_err(cannot(format!("wait for {}", self.name)))?
        {
            Some(status) if !status.success() => {
                let log = fs::read_to_string(&self.log).unwrap_or_default();
                let lines = Vec::from_iter(log.lines());
                Err(DrillError::Process {
                    what: self.name.clone(),
                    log: lines[lines.len().saturating_sub(3)..].join("\n"),
                })
            }
            status => Ok(status.is_some()),
        }
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Listens on a free port below those that the system gives to outgoing connections, so the port stays free while a member is down.
pub(crate) fn listen() -> Result<(TcpListener, SocketAddr), DrillError> {
    let bind = || {
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, rand::random_range(10_000..20_000)));
        TcpListener::bind(address).map(|listener| (listener, address))
    };
    (0..100)
        .find_map(|_| bind().ok())
        .map_or_else(bind, Ok)
        .map_err(cannot("find a free port on 127.0.0.1"))
}
