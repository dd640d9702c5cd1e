//! Data directories from before: that of a release, and an older copy of a member's.

use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::Value as Json;

use crate::cluster::{Cluster, Member, eventually};

#[test]
fn a_member_that_is_started_from_an_older_copy_takes_no_part() {
    let mut cluster = Cluster::of_three();
    let copied = (cluster.leader(0) + 1) % 3;
    let other = (copied + 1) % 3;
    let directory = cluster.members[copied].retrograph.directory().to_owned();
    let (data, copy) = (directory.join("data"), directory.join("copy"));
    cluster.members[copied].kill();
    let made = Command::new("cp").arg("-a").args([&data, &copy]).status();
    assert!(made.expect("cp runs").success());
    cluster.members[copied].start();
    for _ in 0..3 {
        cluster.query(other, "CREATE (:N)").success();
        let read = "CALL db.labels()";
        cluster.query(copied, read).success();
    }
    let status = |cluster: &Cluster| {
        let listed = cluster.run(other, &["cluster", "status", "--output", "csv"]);
        let mut rows = listed.out.lines();
        let row = rows.find(|row| row.contains(&cluster.members[copied].address));
        row.unwrap_or_default().to_owned()
    };
    eventually("the others have heard that it has all", || {
        let row = status(&cluster);
        (row.contains(",true,") && row.contains("{}")).then_some(())
    });

    cluster.members[copied].kill();
    fs::remove_dir_all(&data).expect("it is removed");
    fs::rename(&copy, &data).expect("it is put back");
    cluster.members[copied].start();
    eventually("it says what is wrong", || {
        let said = cluster.members[copied].health();
        (said.contains(" 503 ") && said.contains("an older copy") && said.contains("join anew"))
            .then_some(())
    });
    eventually("the others do without it", || {
        status(&cluster).contains(",false,").then_some(())
    });
    cluster.query(other, "CREATE (:N)").success();
    let member = &mut cluster.members[copied];
    member.kill();
    let refused = member.retrograph.run(&["serve"]).failure(3);
    assert!(refused.contains("an older copy"), "{refused}");

    // It can still be all that is left.
    member.retrograph.run(&["cluster", "recover"]).success();
    member.start();
    cluster.query(copied, "CREATE (:N)").success();
}

/// Whether an answer holds what it held: a map may have gained keys.
fn is_same(then: &Json, now: &Json) -> bool {
    match (then, now) {
        (Json::Object(then), Json::Object(now)) => then
            .iter()
            .all(|(key, then)| now.get(key).is_some_and(|now| is_same(then, now))),
        (Json::Array(then), Json::Array(now)) => {
            then.len() == now.len() && then.iter().zip(now).all(|(then, now)| is_same(then, now))
        }
        _ => then == now,
    }
}

#[test]
#[ignore = "slow: make test-long"]
fn the_store_of_the_first_release_becomes_a_cluster_with_the_same_answers() {
    let stores = std::env::var_os("COMPAT_DIR").map_or_else(
        || Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../shared/compat"),
        Into::into,
    );
    let release = stores.join("format-1");
    let Ok(answers) = fs::read_to_string(release.join("answers.jsonl")) else {
        let reason = format!("There is no store in {}.", release.display());
        let remedy = "Set COMPAT_DIR to the folder with the stores of released versions.";
        retrograph_testing::skip::note("cluster from format 1", &reason, remedy)
            .expect("it is noted");
        return;
    };
    let first = Member::new();
    let unpacked = Command::new("tar")
        .arg("-xzf")
        .arg(release.join("data.tar.gz"))
        .current_dir(first.retrograph.directory())
        .status();
    assert!(unpacked.expect("tar runs").success());
    let passwords = fs::read(release.join("credentials.json")).expect("it is there");
    let passwords: Json = serde_json::from_slice(&passwords).expect("it is JSON");
    let password = passwords["admin"].as_str().expect("it is text");
    // The one in the directory was changed since.
    let credential = first.retrograph.directory().join("data/admin.credential");
    fs::write(credential, format!("admin:{password}")).expect("it is written");
    let cluster = Cluster::around(first);
    assert!(!answers.is_empty());
    for line in answers.lines() {
        let then: Json = serde_json::from_str(line).expect("it is JSON");
        let text = |key: &str| then[key].as_str().expect("it is text");
        let version = then["version"].as_u64().map(|version| version.to_string());
        let mut arguments = vec!["query", text("graph"), text("query"), "--output", "json"];
        if let Some(version) = &version {
            arguments.extend(["--as-of-version", version]);
        }
        for member in 0..3 {
            let rows = cluster.run(member, &arguments).success();
            let rows = rows.lines().map(serde_json::from_str);
            let now = Json::Array(rows.collect::<Result<_, _>>().expect("they are JSON"));
            assert!(
                is_same(&then["rows"], &now),
                "member {member}: {line}\n{now}"
            );
        }
    }
}
