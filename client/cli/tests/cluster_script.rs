//! `make cluster`: three members on this machine with one command.

#![cfg(target_os = "linux")]

use std::io::{BufRead, BufReader};
use std::net::TcpListener;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use crate::support::{Outcome, terminate};

const PROGRAM: &str = env!("CARGO_BIN_EXE_retrograph");

/// The first of as many ports as the script takes, none of which anybody has at the moment.
fn free_ports() -> u16 {
    const TAKEN: u16 = 9;
    // Below those that the system gives to connections.
    let mut firsts = (20_000..32_000).step_by(usize::from(TAKEN));
    let offset = std::process::id() as usize % 1_000;
    let first = firsts.by_ref().skip(offset).find(|first| {
        let ports = *first..first + TAKEN;
        let sockets: Result<Vec<_>, _> = ports
            .map(|port| TcpListener::bind(("127.0.0.1", port)))
            .collect();
        sockets.is_ok()
    });
    first.expect("there are free ports")
}

/// The script while all members run.
struct Running {
    script: Child,
    said: String,
}

impl Running {
    fn start(directory: &Path, port: u16) -> Self {
        let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../scripts/cluster.sh");
        let mut script = Command::new(script)
            .arg(PROGRAM)
            .arg(directory)
            .arg(port.to_string())
            .stdout(Stdio::piped())
            .spawn()
            .expect("the script starts");
        let mut said = String::new();
        let mut stdout = BufReader::new(script.stdout.take().expect("it is piped"));
        while !said.contains("Ctrl-C ends all three") {
            let read = stdout.read_line(&mut said).expect("it is text");
            assert!(read > 0, "the script ended: {said}");
        }
        // It has a last word when it is stopped.
        std::thread::spawn(move || stdout.lines().count());
        Self { script, said }
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        terminate(&self.script);
        let ended = self.script.wait().expect("it ends");
        assert!(ended.success() || std::thread::panicking());
    }
}

/// Asks a member, and returns the rows.
fn ask(directory: &Path, member: &str, text: &str) -> String {
    let asked = Command::new(PROGRAM)
        .args(["query", text, "--output", "csv", "--data"])
        .arg(directory.join(member))
        .arg("--credential")
        .arg(directory.join("1/admin.credential"))
        .output();
    Outcome::of(asked.expect("the command starts")).success()
}

#[test]
fn three_members_are_made_and_started_again_with_what_they_had() {
    let directory = tempfile::tempdir().expect("a directory can be made");
    let directory = directory.path();
    let port = free_ports();
    for kept in ["1", "2"] {
        let running = Running::start(directory, port);
        assert_eq!(
            running.said.matches("│ true │").count(),
            3,
            "{}",
            running.said
        );
        ask(directory, "2", "CREATE (:Kept)");
        let count = ask(directory, "3", "MATCH (k:Kept) RETURN count(k)");
        assert_eq!(count.lines().last(), Some(kept), "{count}");
    }
}
