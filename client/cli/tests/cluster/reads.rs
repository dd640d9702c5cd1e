//! What reads at a member see, and what they say of it.

use retrograph_bolt::Value;
use retrograph_bolt::message::request::{Mode, Run};
use retrograph_client::Consistency;

use crate::cluster::{Cluster, only, run};

const COUNT: &str = "MATCH (n:N) RETURN count(n)";

/// The follower is paused while each commit is made, so it lacks that when it is asked.
#[test]
fn a_member_that_is_behind_gets_what_a_read_is_to_see() {
    let cluster = Cluster::of_three();
    let leader = cluster.leader(0);
    let follower = (leader + 1) % 3;
    let (mut writer, mut reader) = (cluster.connect(leader), cluster.connect(follower));
    let mut count = 0;
    let mut check = |expected: &str, read: &dyn Fn(&Value, &str) -> Run| {
        cluster.members[follower].pause(true);
        let large = "UNWIND range(1, 10000) AS i CREATE (:N)";
        writer.ask(run(large, Mode::Write)).expect("sent");
        let (_, written) = writer.answer().expect("it is written");
        count += 10_000;
        let Value::String(bookmark) = &written["bookmark"] else {
            panic!("no bookmark in {written:?}");
        };
        let read = read(&written["version"], bookmark);
        let text = read.query.clone();
        reader.ask(read).expect("sent");
        cluster.members[follower].pause(false);
        let (rows, summary) = reader.answer().expect("it is read");
        assert_eq!(only(&rows), Some(&Value::Int(count)), "{text}");
        assert_eq!(summary["version"], written["version"], "{text}");
        assert_eq!(summary["consistency"], expected.into(), "{text}");
        // Now it has the version.
        let mut again = run(COUNT, Mode::Read);
        again.extra.bookmarks = vec![bookmark.clone()];
        reader.ask(again).expect("sent");
        let (_, summary) = reader.answer().expect("it is read");
        assert_eq!(summary["consistency"], "bookmark".into());
    };
    check("linearizable", &|_, _| run(COUNT, Mode::Read));
    check("linearizable", &|_, _| {
        let text = format!("FOR VALID_TIME AS OF datetime('2999-01-01T00:00Z') {COUNT}");
        run(&text, Mode::Read)
    });
    check("as_of", &|version, _| {
        let mut read = run(&format!("AS OF VERSION $v {COUNT}"), Mode::Read);
        read.parameters.insert("v".to_owned(), version.clone());
        read
    });
    check("as_of", &|version, bookmark| {
        let mut read = run(COUNT, Mode::Read);
        read.extra.bookmarks = vec![bookmark.to_owned()];
        let metadata = &mut read.extra.metadata;
        metadata.insert("as_of".to_owned(), version.clone());
        read
    });
    // A bookmark that the member has reached does not keep it from fetching a later version.
    check("as_of", &|version, bookmark| {
        let mut read = run(&format!("AS OF VERSION $v {COUNT}"), Mode::Read);
        read.parameters.insert("v".to_owned(), version.clone());
        let (graph, _) = bookmark.rsplit_once(':').expect("it ends with a version");
        read.extra.bookmarks = vec![format!("{graph}:1")];
        read
    });
}

#[test]
fn a_read_of_the_past_never_takes_a_bookmark_back() {
    let cluster = Cluster::of_three();
    let mut client = cluster.connect((cluster.leader(0) + 1) % 3);
    let mut ask = |text: &str, mode, metadata: &[(&str, Value)], sent: Option<&Value>| {
        let mut statement = run(text, mode);
        let metadata = metadata
            .iter()
            .map(|(key, value)| ((*key).to_owned(), value.clone()));
        statement.extra.metadata.extend(metadata);
        if let Some(Value::String(bookmark)) = sent {
            statement.extra.bookmarks = vec![bookmark.clone()];
        }
        client.ask(statement).expect("sent");
        client
            .answer()
            .expect("it is answered")
            .1
            .get("bookmark")
            .cloned()
    };
    let token = [("token", "first".into())];
    ask("CREATE (:N)", Mode::Write, &token, None);
    let latest = ask("CREATE (:N)", Mode::Write, &[], None);
    assert!(latest.is_some());
    let in_text = format!("AS OF VERSION 1 {COUNT}");
    for sent in [latest.as_ref(), None] {
        for mode in [Mode::Read, Mode::Write] {
            assert_eq!(ask(&in_text, mode, &[], sent).as_ref(), sent);
            assert_eq!(
                ask(COUNT, mode, &[("as_of", Value::Int(1))], sent).as_ref(),
                sent
            );
        }
    }
    assert_eq!(ask("CREATE (:N)", Mode::Write, &token, None), latest);
}

#[tokio::test(flavor = "multi_thread")]
async fn answers_over_grpc_say_which_state_they_are_about() {
    let cluster = Cluster::of_three();
    let graph = cluster.grpc((cluster.leader(0) + 1) % 3).await;
    for (text, expected) in [
        ("CREATE (:N)", Consistency::Linearizable),
        ("AS OF VERSION 1 MATCH (n) RETURN n", Consistency::AsOf),
    ] {
        let summary = graph.query(text).run().await.expect("it is answered");
        assert_eq!(summary.consistency, Some(expected), "{text}");
    }
}

#[test]
fn a_way_to_the_leader_gives_the_right_answers_after_failures() {
    let cluster = Cluster::of_three();
    let mut client = cluster.connect((cluster.leader(0) + 1) % 3);
    let mut rows_of = |text: &str| {
        client.ask(run(text, Mode::Write)).expect("it is sent");
        client.answer().map(|(rows, _)| rows.len()).ok()
    };
    for (count, failing) in (1..).zip([
        "NO CYPHER",
        "UNWIND [1, 0] AS i RETURN 1 / i",
        "UNWIND [1, 0] AS i CREATE (:Passed {x: 1 / i})",
        "RETURN $missing",
    ]) {
        assert_eq!(rows_of(failing), None);
        assert_eq!(
            rows_of("CREATE (:Passed) WITH 1 AS one MATCH (n:Passed) RETURN n"),
            Some(count)
        );
    }
}
