//! Three members under faults, with clients whose histories are judged. `make jepsen` runs it for longer.

use std::time::Duration;

use clap::ValueEnum as _;
use retrograph_jepsen::cluster::{Fault, Kind, Trial, obstacle};
use retrograph_testing::process::run_alone;
use retrograph_testing::skip;

#[test]
fn what_clients_saw_holds_whatever_happens_to_members() {
    if let Some(obstacle) = obstacle() {
        skip::note("cluster faults", &obstacle, skip::NEEDS_ROOT_AND_TOOLS).expect("it is noted");
        return;
    }
    let name = "jepsen::what_clients_saw_holds_whatever_happens_to_members";
    run_alone(name, &["unshare", "--net", "--mount", "--"], || {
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
    });
}
