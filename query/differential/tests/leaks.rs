//! A short run of the leak test, and a check that it can fail.

use retrograph_differential::leaks::run;
use retrograph_differential::run::Settings;
use retrograph_graph::visibility::{Predicate, Visibility};

const SHORT: Settings = Settings {
    seed: 1,
    first: 0,
    count: 2_000,
    differences_max: 1,
};

#[test]
fn a_restricted_caller_cannot_tell_a_graph_from_its_twin() {
    let report = run(SHORT, |_| {}).unwrap();
    assert!(report.leaks.is_empty(), "{report}");
    assert!(report.restricted > report.queries / 5, "{report}");
}

#[test]
fn a_policy_that_hides_too_little_is_noticed() {
    let leaks: [fn(&mut Visibility); 3] = [
        |policy| policy.read.named.clear(),
        |policy| policy.traverse = Predicate::any([policy.traverse.clone(), Predicate::IsNode]),
        |policy| policy.traverse = Predicate::any([policy.traverse.clone(), !Predicate::IsNode]),
    ];
    for weaken in leaks {
        assert_eq!(run(SHORT, weaken).unwrap().leaks.len(), 1);
    }
}
