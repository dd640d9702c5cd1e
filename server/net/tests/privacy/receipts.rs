//! The receipts of private queries.

use retrograph_bolt::Value;
use retrograph_bolt::message::request::{Request, Run};
use retrograph_bolt::value::map;

use super::{User, older, server};

#[test]
fn every_private_query_has_a_receipt_that_states_its_spend_and_replays() {
    let (fixture, mut root) = server("{epsilon: 1}");
    root.rows("DENY READ {name} ON GRAPH g NODES Person TO analyst");
    root.rows("CREATE (:Person {age: 50})");
    let mut ana = User::of(&fixture, "ana");
    let text = "PRIVATE EPSILON 0.01 MATCH (p:Person) RETURN p.city, sum(p.age)";
    ana.rows(text);
    ana.extra.metadata.insert("receipt".to_owned(), true.into());
    let (_, summary) = ana.ask(text).unwrap();
    assert!(
        summary["version"] == Value::Int(1) && summary.contains_key("receipt"),
        "{summary:?}"
    );
    let stated = root.rows(
        "CALL graph.receipts() YIELD id, version, parameters, answeredAt WITH *, parameters['retrograph.privacy'] AS s \
         CALL graph.replay(id) YIELD verdict \
         RETURN version, s.epsilon, s.repeat, s.analyst, s.tenant, s.release, size(s.policies), verdict ORDER BY answeredAt",
    );
    let compared = root.text(
        "CALL graph.receipts() YIELD id, parameters WHERE parameters['retrograph.privacy'] IS NOT NULL \
         CALL graph.replay(id, {against: 'now'}) YIELD verdict, reason RETURN verdict + ': ' + reason",
    );
    assert!(
        compared.starts_with("failed") && compared.contains("cannot be compared"),
        "{compared}"
    );
    let expected = |epsilon: f64, is_repeat: bool| {
        vec![
            Value::Int(1),
            epsilon.into(),
            is_repeat.into(),
            "ana".into(),
            "main".into(),
            "first".into(),
            Value::Int(1),
            "identical".into(),
        ]
    };
    assert_eq!(stated, [expected(0.01, false), expected(0.0, true)]);
    assert_eq!(root.spent(), 0.01);
}

#[test]
fn a_spend_cannot_be_forged_by_a_parameter() {
    let (fixture, _) = server("{epsilon: 1}");
    let mut ana = User::of(&fixture, "ana");
    ana.client.send(&[Request::Run(Run {
        query: older(0.1, 0),
        parameters: map([("retrograph.privacy", map([("epsilon", 0.0)]))]),
        extra: ana.extra.clone(),
    })]);
    assert!(ana.client.failure_message().contains("reserved"));
}
