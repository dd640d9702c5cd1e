//! Exports as jobs.

use std::fs;
use std::process::Command;

use crate::support::Retrograph;
use crate::{run, verify};

#[test]
fn an_export_that_is_killed_goes_on_and_its_manifest_proves_the_file() {
    let retrograph = Retrograph::with_graph();
    // JSON takes six bytes for such a character, so that the export is larger than any file of the store.
    let texts = "WITH reduce(text = '', i IN range(1, 750) | text + '\\u0001') AS text \
                 UNWIND range(1, 3000) AS i CREATE (:Page {i: i, text: text})";
    retrograph.query(texts).success();
    run(&retrograph, "export g --to whole.jsonl").success();
    let export = "export g --to g.jsonl --job january";
    for mebibytes in [3, 5, 5, 13] {
        // The system kills it at that size.
        let program = env!("CARGO_BIN_EXE_retrograph");
        let line = format!(
            "ulimit -f {}; exec \"$0\" {export} --data data",
            mebibytes * 2048
        );
        let mut command = Command::new("sh");
        let ended = command
            .args(["-c", &line, program])
            .current_dir(retrograph.directory())
            .output();
        assert!(!ended.expect("there is a shell").status.success());
        if mebibytes > 4 {
            retrograph.query("CREATE (:Later)").success();
        }
    }
    let path = |name: &str| retrograph.directory().join(name);
    let written = fs::read(path("g.jsonl")).expect("it is there");
    fs::write(path("g.jsonl"), &written[1..]).expect("room");
    assert!(
        run(&retrograph, export)
            .failure(1)
            .contains("something else")
    );
    fs::write(path("g.jsonl"), written).expect("room");
    run(&retrograph, export).success();
    assert!(fs::read(path("g.jsonl")).ok() == fs::read(path("whole.jsonl")).ok());
    assert!(run(&retrograph, export).failure(1).contains("is complete"));

    let manifest = run(&retrograph, "manifest g january").success();
    retrograph.file("g.manifest", &manifest);
    let checked = verify(&retrograph, "--manifest g.manifest --file g.jsonl");
    assert!(checked.err.contains("is complete: 4 steps"), "{checked:#?}");
    let other = verify(&retrograph, "--manifest g.manifest --file g.manifest");
    assert!(other.failure(1).contains("is not what `january` wrote"));
    retrograph.file(
        "g.manifest",
        &manifest.replace("\"version\":1", "\"version\":2"),
    );
    verify(&retrograph, "--manifest g.manifest").failure(1);
    run(&retrograph, "verify --store").success();
}
