//! Neo4j's privileges as Cedar, and the record of a decision.

#![allow(clippy::unwrap_used)]

use retrograph_graph::value::Value;
use retrograph_policy::{
    Action, Cited, Condition, Decision, Element, Grounds, Layer, Operator, Policy, Privilege,
    PrivilegeAction, Reason,
};

use crate::fixture::{ana, graph_of, view};

fn denial(label: &str, property: &str, operator: &str, value: Value) -> Privilege {
    Privilege {
        is_denial: true,
        action: PrivilegeAction::Traverse,
        key: None,
        is_of_nodes: true,
        label: Some(label.to_owned()),
        condition: Some(Condition {
            property: property.to_owned(),
            operator: Operator::named(operator).unwrap(),
            value,
        }),
    }
}

#[test]
fn a_condition_hides_what_it_matches_and_values_of_other_types() {
    let values = [
        Value::Int(1),
        Value::Int(2),
        Value::Int(3),
        Value::Null,
        Value::string("2"),
    ];
    let nodes = values.map(|value| {
        (
            vec!["A"],
            Vec::from_iter((!value.is_null()).then_some(("level", value))),
        )
    });
    let (graph, ids) = graph_of(&nodes);
    let (two, some) = (
        Value::Int(2),
        Value::list(vec![Value::Int(1), Value::Int(3)]),
    );
    for (operator, value, hidden) in [
        ("=", &two, ".x..x"),
        ("<>", &two, "x.x.x"),
        ("<", &two, "x...x"),
        ("<=", &two, "xx..x"),
        (">", &two, "..x.x"),
        (">=", &two, ".xx.x"),
        ("IN", &some, "x.x.x"),
        ("NOT IN", &some, ".x..x"),
        ("IS NULL", &Value::Null, "...x."),
        ("IS NOT NULL", &Value::Null, "xxx.x"),
    ] {
        let text = denial("A", "level", operator, value.clone())
            .to_cedar()
            .unwrap();
        let read = view(&graph, &Policy::parse("test", &text).unwrap(), &ana());
        let found = ids.iter().map(|id| {
            if read.node_exists(*id).unwrap() {
                '.'
            } else {
                'x'
            }
        });
        assert_eq!(String::from_iter(found), hidden, "{text}");
    }
}

#[test]
fn names_and_values_stay_text() {
    for name in [
        "a\": Long, \"b",
        "x`: Long, `y",
        "größe",
        "two words",
        "back\\slash",
        "it's",
        "line\nbreak",
        "\") || true",
    ] {
        let text = denial(name, name, "=", Value::string(name))
            .to_cedar()
            .unwrap();
        let decision = Decision::new(&ana(), [&Policy::parse("test", &text).unwrap()]).unwrap();
        let reason = |value: &str| {
            let element = Element {
                is_node: true,
                labels: vec![name.into()],
                properties: [(name.into(), Value::string(value))].into(),
            };
            decision.explain(Action::Traverse, None, &element)
        };
        assert_eq!(
            reason(name),
            Reason::Forbidden(vec!["test".into()]),
            "{text}"
        );
        assert_eq!(reason("other"), Reason::Granted, "{text}");
    }
}

#[test]
fn values_that_cannot_be_compared_are_refused() {
    for (operator, value, cause) in [
        ("=", Value::Float(1.5), "privileges compare"),
        ("=", Value::Null, "privileges compare"),
        ("<", Value::string("a"), "asks for an order"),
        ("IN", Value::Int(1), "needs a list"),
        (
            "IN",
            Value::list(vec![Value::Int(1), Value::string("a")]),
            "several types",
        ),
    ] {
        let message = denial("A", "level", operator, value)
            .to_cedar()
            .unwrap_err()
            .to_string();
        assert!(message.contains(cause), "{message}");
    }
}

#[test]
fn grounds_are_read_back_and_no_part_of_them_passes_for_the_whole() {
    let layer = Layer {
        request: ana(),
        policies: vec![Cited {
            name: "own_cases".into(),
            digest: [7; 32],
        }],
    };
    let alone = Grounds {
        own: layer.clone(),
        past: None,
    }
    .encode()
    .unwrap();
    assert!((0..alone.len()).all(|length| Grounds::decode(&alone[..length]).is_err()));
    let grounds = Grounds {
        own: layer.clone(),
        past: Some(layer),
    };
    let read = Grounds::decode(&grounds.encode().unwrap()).unwrap();
    assert_eq!(format!("{read:?}"), format!("{grounds:?}"));
}
