//! The checks of the fuzz targets, on their saved inputs.

#[path = "../../engine/fuzz/checks/run.rs"]
mod run;

use retrograph_testing::fuzz::replay;

#[test]
fn saved_inputs_of_run_pass() {
    replay(include_str!("../../engine/fuzz/saved/run.hex"), run::check);
}
