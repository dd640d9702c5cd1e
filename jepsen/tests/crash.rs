//! A few cycles of every scenario; `make crash` runs many.

use retrograph_jepsen::scenario::{Outcome, Tester};
use retrograph_testing::skip;

fn tester(seed: u64, cycles: u32) -> Tester {
    Tester::new(env!("CARGO_BIN_EXE_retrograph-jepsen").into(), seed, cycles)
}

fn report(outcome: anyhow::Result<Outcome>) {
    match outcome {
        Ok(Outcome::Held(_)) => {}
        Ok(Outcome::Skipped(why)) => {
            let test = std::thread::current();
            let name = test.name().unwrap_or("a crash test");
            if let Err(error) = skip::note(name, &why, skip::NEEDS_ROOT_AND_TOOLS) {
                panic!("the test cannot run ({why}), and that cannot be noted: {error}");
            }
        }
        Err(error) => panic!("{error:#}"),
    }
}

#[test]
fn commits_survive_kill() {
    report(tester(11, 5).kill_during_commits());
}

#[test]
fn an_import_survives_kill() {
    report(tester(12, 5).kill_during_import());
}

#[test]
fn indexes_and_constraints_survive_kill() {
    report(tester(16, 4).kill_during_schema());
}

#[test]
fn graphs_are_whole_or_gone_after_kill() {
    report(tester(17, 6).kill_during_graphs());
}

#[test]
fn commits_survive_a_power_cut() {
    report(tester(13, 4).power_cut());
}

#[test]
fn a_full_disk_loses_nothing() {
    report(tester(14, 1).full_disk());
}

#[test]
fn a_graph_whose_volume_was_full_goes_on_once_it_has_room() {
    report(retrograph_jepsen::room::full_and_again());
}

#[test]
fn bit_rot_never_gives_a_wrong_answer() {
    report(tester(15, 25).bit_rot());
}
