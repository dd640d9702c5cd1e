//! A short run of the leak test, and a check that it can fail.

use retrograph_differential::leaks::{Plant, run};
use retrograph_differential::run::Settings;

const SHORT: Settings = Settings {
    seed: 1,
    first: 0,
    count: 2_000,
    differences_max: 1,
};

#[test]
fn a_restricted_caller_cannot_tell_a_graph_from_its_twin() {
    let report = run(SHORT, None).unwrap();
    assert!(report.leaks.is_empty(), "{report}");
    assert!(report.restricted > report.queries / 5, "{report}");
}

#[test]
fn each_planted_leak_is_found() {
    for plant in Plant::ALL {
        assert_eq!(run(SHORT, Some(plant)).unwrap().leaks.len(), 1, "{plant:?}");
    }
}
