//! Runs a test in a process of its own.
//!
//! All integration tests of a crate share one process. A test that changes the state of the process, for example by
//! installing the global log subscriber, must not share it.

use std::env;
use std::process::Command;

/// Tells a test program that it was started for a single test.
const ALONE: &str = "RETROGRAPH_TEST_ALONE";

/// Runs `body` in a new process of this test program. `name` is the full name of the calling test, such as
/// `log::no_secret_is_logged`. `wrapper` is a command that starts the process, such as `["unshare", "--net", "--"]`,
/// and may be empty.
///
/// # Panics
/// If the test fails in the new process, or if no test has that name.
#[allow(
    clippy::print_stdout,
    reason = "the harness shows it if the test fails"
)]
pub fn run_alone(name: &str, wrapper: &[&str], body: impl FnOnce()) {
    if env::var_os(ALONE).is_some() {
        return body();
    }
    let program = env::current_exe().expect("the test program has a path");
    let mut command = match wrapper.split_first() {
        None => Command::new(program),
        Some((first, rest)) => {
            let mut command = Command::new(first);
            command.args(rest).arg(program);
            command
        }
    };
    command
        .args([name, "--exact", "--nocapture"])
        .env(ALONE, "1");
    let output = command.output().expect("the test program starts");
    let printed = String::from_utf8_lossy(&output.stdout);
    println!("{printed}{}", String::from_utf8_lossy(&output.stderr));
    assert!(output.status.success(), "{name} failed in its own process");
    assert!(printed.contains(" 1 passed;"), "no test is named {name}");
}
