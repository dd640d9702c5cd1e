//! Three members under faults, with clients whose histories are judged. `make jepsen` runs it for longer.

use std::env;
use std::process::Command;
use std::time::Duration;

use clap::ValueEnum as _;
use retrograph_jepsen::cluster::{Fault, Kind, Trial, obstacle};
use retrograph_jepsen::skip;

/// Says to this program that it has network namespaces of its own.
const APART: &str = "RETROGRAPH_TEST_APART";

#[test]
fn what_clients_saw_holds_whatever_happens_to_members() {
    if env::var_os(APART).is_some() {
        let trial = Trial {
            program: env!("CARGO_BIN_EXE_retrograph").into(),
            seed: 1,
            time: Duration::from_secs(30),
            workloads: Kind::value_variants().to_vec(),
            faults: vec![
                Fault::Kill,
                Fault::Pause,
                Fault::Partition,
                Fault::Loss,
                Fault::Ahead,
                Fault::PowerCut,
            ],
        };
        if let Err(error) = trial.run(&mut |line| println!("{line}")) {
            panic!("{error:#}");
        }
        return;
    }
    if let Some(obstacle) = obstacle() {
        skip::note("cluster faults", &obstacle, skip::NEEDS_ROOT_AND_TOOLS).expect("it is noted");
        return;
    }
    let test = "what_clients_saw_holds_whatever_happens_to_members";
    let run = Command::new("unshare")
        .args(["--net", "--mount", "--"])
        .arg(env::current_exe().expect("the test has a path"))
        .args([test, "--exact", "--nocapture"])
        .env(APART, "1")
        .status();
    assert!(run.expect("unshare runs").success());
}
