//! Policies that are refused, and what is said about them.

#![allow(clippy::unwrap_used)]

use retrograph_policy::{Decision, Policy, PolicyError, TEXT_BYTES_MAX};

use crate::fixture::{ana, policies};

fn forbidding(condition: &str) -> String {
    format!("forbid (principal, action == Action::\"read\", resource)\nwhen {{ {condition} }};")
}

#[test]
fn a_mistake_is_named_with_its_position() {
    let cases = [
        ("resource.level >", "line 2, column 25", "unexpected token"),
        (
            "resource has level && resource.level > \"5\"",
            "line 2, column",
            "Long",
        ),
        (
            "resource.level > 5",
            "line 2, column 8",
            "optional attribute",
        ),
        (
            "resource.levl > 5",
            "line 2, column 17",
            "@properties(\"levl",
        ),
        ("resource has leve", "line 2, column 21", "is not declared"),
    ];
    for (condition, position, cause) in cases {
        let message = policies(&forbidding(condition)).unwrap_err().to_string();
        assert!(
            message.contains(position) && message.contains(cause),
            "{message}"
        );
    }
}

#[test]
fn a_test_of_a_property_that_is_not_declared_is_refused() {
    // Cedar takes such a test to be false, which would switch the `forbid` off.
    for condition in [
        "resource has levl",
        "principal has clearence",
        "context has purpos",
    ] {
        let message = policies(&forbidding(condition)).unwrap_err().to_string();
        assert!(message.contains("is not declared"), "{message}");
    }
}

#[test]
fn what_the_store_cannot_evaluate_is_refused_for_every_principal() {
    let conditions = [
        "resource has level && resource.level + 1 > 5",
        "resource has level && resource.level == resource.level",
        "resource has region && resource has teams && resource.teams.contains(resource.region)",
        "resource.labels.isEmpty()",
        "resource.labels == [\"A\"]",
        "principal.name == \"bo\" && {a: resource}.a.labels.contains(\"A\")",
        "context.property like \"secret*\"",
        "principal.roles.contains(context.property)",
        "{all: context}.all.property == \"a\"",
    ];
    for condition in conditions {
        let message = policies(&forbidding(condition)).unwrap_err().to_string();
        assert!(
            message.contains("cannot be evaluated") || message.contains("can only be compared"),
            "{message}"
        );
    }
    for text in [
        "",
        "// nothing",
        "permit (principal == ?principal, action, resource);",
        "forbid (principal, action, resource == Node::\"1\");",
    ] {
        assert!(
            matches!(
                Policy::parse("test", text),
                Err(PolicyError::Invalid { .. })
            ),
            "{text}"
        );
    }
}

#[test]
fn the_deepest_texts_are_evaluated_or_refused_without_a_crash() {
    let room = TEXT_BYTES_MAX - 400;
    let conditions = [
        format!("{}true{}", "(".repeat(room / 2), ")".repeat(room / 2)),
        format!("{}1{}==[]", "[".repeat(room / 2), "]".repeat(room / 2)),
        format!("{}1>0", "1+".repeat(room / 2)),
        format!(
            "{}resource has level{}",
            "if ".repeat(190),
            " then true else false".repeat(190)
        ),
        "x".repeat(TEXT_BYTES_MAX),
    ];
    for condition in conditions {
        match policies(&forbidding(&condition)) {
            Ok(accepted) => assert!(
                !Decision::new(&ana(), [&accepted])
                    .unwrap()
                    .visibility()
                    .hides_nothing()
            ),
            Err(error) => assert!(matches!(error, PolicyError::Invalid { .. })),
        }
    }
}

#[test]
fn a_wrong_declaration_is_refused() {
    for (annotation, cause) in [
        (r#"@properties("level")"#, "expected `name: Type`"),
        (r#"@properties("level: Float")"#, "unknown type `Float`"),
        (r#"@properties("`level: Long")"#, "expected `name: Type`"),
        (r#"@properties("level: Long, level: String")"#, "two types"),
        (r#"@properties("labels: String")"#, "built-in attribute"),
        (r#"@attributes("tenant: String")"#, "built-in attribute"),
        (r#"@attributes("badge: Any")"#, "only properties"),
    ] {
        let text = format!("{annotation} forbid (principal, action, resource);");
        let message = Policy::parse("test", &text).unwrap_err().to_string();
        assert!(message.contains(cause), "{message}");
    }
}
