//! A short run with a fixed seed.

use retrograph_differential::run::{Settings, run};
use retrograph_engine::Rule;

#[test]
fn engine_and_reference_agree() {
    let settings = Settings {
        seed: 2026,
        first: 0,
        count: 1_000,
        differences_max: 3,
    };
    let report = run(settings, &mut |_| {}).expect("the generator writes what the parser reads");
    assert!(report.findings.is_empty(), "{report}");
    // A run that compares nothing proves nothing.
    assert!(report.of("same rows: ") > 450, "{report}");
    assert!(report.stated > 100, "{report}");
    assert!(report.forms.values().all(|count| *count >= 10), "{report}");
    assert!(report.applied.len() > Rule::ALL.len() / 2, "{report}");
}

#[test]
fn a_seed_names_its_queries() {
    let settings = Settings {
        seed: 7,
        first: 0,
        count: 100,
        differences_max: 1,
    };
    let one = run(settings, &mut |_| {}).expect("it runs");
    let other = run(settings, &mut |_| {}).expect("it runs");
    assert_eq!(one.outcomes, other.outcomes);
}
