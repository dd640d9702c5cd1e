//! `retrograph policy`, on files.

use crate::support::Retrograph;

fn example(name: &str) -> String {
    format!(
        "{}/../../examples/policies/{name}",
        env!("CARGO_MANIFEST_DIR")
    )
}

/// A copy of the example with one text replaced in one file; the path of its test file.
fn changed(retrograph: &Retrograph, file: &str, from: &str, to: &str) -> String {
    let [_, _, suite] = ["harbor.cypher", "clearance.cedar", "harbor.toml"].map(|name| {
        let text = std::fs::read_to_string(example(name)).expect("it is there");
        assert!(name != file || text.contains(from), "{from}");
        retrograph.file(
            name,
            &if name == file {
                text.replace(from, to)
            } else {
                text
            },
        )
    });
    suite
}

#[test]
fn the_example_is_valid_passes_its_tests_and_is_explained() {
    let (retrograph, suite) = (Retrograph::empty(), example("harbor.toml"));
    let valid = retrograph.run(&[
        "policy",
        "validate",
        &example("harbor.cypher"),
        &example("clearance.cedar"),
        "--output",
        "csv",
    ]);
    assert!(valid.success().contains("harbor.cypher,4"));
    let tested = retrograph
        .run(&["policy", "test", &suite, "--output", "csv"])
        .success();
    assert_eq!(tested.matches(",true,").count(), 4, "{tested}");
    let why = |query| {
        retrograph
            .run(&[
                "policy", "why", &suite, "--query", query, "--for", "ana", "--output", "csv",
            ])
            .success()
    };
    let people = why("MATCH (p:Person) RETURN p // both");
    assert!(
        people.contains("DENY TRAVERSE ON GRAPH harbor NODES Informant TO analyst"),
        "{people}"
    );
    assert!(people.contains("ana,passport,false"), "{people}");
    assert!(why("MATCH (d {id: 'D-3'}) RETURN d;").contains("clearance"));
}

#[test]
fn a_test_fails_if_a_policy_hides_too_little_or_a_query_is_wrong() {
    let retrograph = Retrograph::empty();
    for (file, from, to, problem) in [
        ("harbor.cypher", "{passport}", "{pasport}", "P-1"),
        (
            "harbor.toml",
            "SET a.region = 'US'",
            "SET a.note = 1",
            "expected a refusal",
        ),
        (
            "harbor.toml",
            "SET a.region = 'US'",
            "SET b.region = 'US'",
            "the query failed",
        ),
    ] {
        let tested = retrograph.run(&[
            "policy",
            "test",
            &changed(&retrograph, file, from, to),
            "--output",
            "csv",
        ]);
        assert!(tested.out.contains(problem), "{}", tested.out);
        assert!(tested.failure(1).contains("1 of 4 cases failed"));
    }
}

#[test]
fn a_mistake_in_a_file_is_told_with_its_place() {
    let retrograph = Retrograph::empty();
    for (file, from, to, code, told) in [
        (
            "clearance.cedar",
            "has level",
            "has levl",
            1,
            "line 6, column 23",
        ),
        (
            "clearance.cedar",
            "\"analyst\"",
            "\"anaylst\"",
            1,
            "there is no role `anaylst`",
        ),
        (
            "harbor.cypher",
            "{passport}",
            "{passport",
            1,
            "harbor.cypher:4",
        ),
        (
            "harbor.cypher",
            "<> 'EU'",
            "<> 1.5",
            1,
            "harbor.cypher, line 5",
        ),
        (
            "harbor.toml",
            "refused = true",
            "refuse = true",
            2,
            "unknown field `refuse`",
        ),
        ("harbor.toml", "refused = true", "", 2, "needs either"),
    ] {
        let said = retrograph
            .run(&["policy", "test", &changed(&retrograph, file, from, to)])
            .failure(code);
        assert!(said.contains(told), "{said}");
    }
}

#[test]
fn files_saved_on_windows_are_read_alike() {
    let retrograph = Retrograph::empty();
    let [_, _, suite] = ["harbor.cypher", "clearance.cedar", "harbor.toml"].map(|name| {
        let text = std::fs::read_to_string(example(name)).expect("it is there");
        retrograph.file(name, &format!("\u{feff}{}", text.replace('\n', "\r\n")))
    });
    retrograph.run(&["policy", "test", &suite]).success();
}
