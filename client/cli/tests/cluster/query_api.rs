//! The HTTP Query API at a member that does not lead.

use retrograph_testing::http::Request;
use serde_json::{Value, json};

use crate::cluster::{Cluster, Member, eventually};

#[test]
fn a_follower_forwards_writes_transactions_and_receipts_also_after_a_failover() {
    let mut first = Member::new();
    first.flags.push("--http-console".to_owned());
    let mut cluster = Cluster::around(first);
    let leader = cluster.leader(0);
    let address = cluster.members[(leader + 1) % 3].running().http.clone();
    let (user, password) = cluster.user();
    let post = |path: &str, body: Value| {
        let request = Request::post(&format!("/db/neo4j/query/v2{path}"), &body);
        request
            .basic(&user, &password)
            .send(&address)
            .expect("answered")
            .json()
    };
    let written = post(
        "",
        json!({"statement": "CREATE (a:A) RETURN a.n", "includeCounters": true}),
    );
    assert_eq!(written["counters"]["nodesCreated"], 1, "{written}");
    let begun = post("/tx", json!({"statement": "CREATE (:A)"}));
    let id = begun["transaction"]["id"].as_str().expect("it is open");
    let bookmarks = post(&format!("/tx/{id}/commit"), json!({}))["bookmarks"].clone();
    let count = "MATCH (a:A) RETURN count(a)";
    let read = post(
        "",
        json!({"statement": count, "accessMode": "Read", "bookmarks": bookmarks, "txMetadata": {"receipt": true}}),
    );
    assert!(
        read["data"]["values"] == json!([[2]]) && read["receipt"].is_string(),
        "{read}"
    );
    let mistake = post("", json!({"statement": "RETURN missing"}));
    assert_eq!(mistake["errors"][0]["position"]["length"], 7, "{mistake}");

    cluster.members[leader].kill();
    eventually("a write succeeds", || {
        post("", json!({"statement": "MERGE (:A {n: 3})"}))["version"].as_i64()
    });
    assert_eq!(
        post("", json!({"statement": count}))["data"]["values"],
        json!([[3]])
    );
}
