//! A test that runs in a process of its own can fail.

use retrograph_testing::process::run_alone;

#[test]
#[should_panic(expected = "no test is named")]
fn a_wrong_name_does_not_pass() {
    run_alone("process::misspelt", &[], || {});
}

#[test]
#[should_panic(expected = "failed in its own process")]
fn a_failure_in_the_new_process_is_a_failure() {
    run_alone(
        "process::a_failure_in_the_new_process_is_a_failure",
        &[],
        || std::process::exit(3),
    );
}
