//! Where Cedar by itself would allow because of an error, the element is hidden.

#![allow(clippy::unwrap_used)]

use retrograph_graph::value::Value;
use retrograph_graph::visibility::Predicate;
use retrograph_policy::{Decision, Standing};
use retrograph_policy::{PolicyError, Request};

use crate::fixture::{ana, graph_of, policies, view};

const ABOVE_CLEARANCE: &str = r#"forbid (principal, action, resource) when {
    resource.labels.contains("Report") && resource has level && principal has clearance && resource.level > principal.clearance };"#;

#[test]
fn a_value_of_another_type_hides_the_element_that_a_forbid_reads() {
    let levels = [
        Value::Int(1),
        Value::Int(5),
        Value::string("1"),
        Value::Float(1.0),
        Value::list(vec![Value::Int(1)]),
    ];
    let mut nodes = Vec::from_iter(levels.map(|level| (vec!["Report"], vec![("level", level)])));
    nodes.extend([
        (vec!["Report"], Vec::new()),
        (vec!["Floor"], vec![("level", Value::string("ground"))]),
    ]);
    let (graph, ids) = graph_of(&nodes);
    let read = view(&graph, &policies(ABOVE_CLEARANCE).unwrap(), &ana());
    let shown = Vec::from_iter(ids.iter().map(|id| read.node_exists(*id).unwrap()));
    assert_eq!(shown, [true, false, false, false, false, true, true]);
}

#[test]
fn a_value_of_another_type_permits_nothing() {
    let (graph, ids) = graph_of(
        &[Value::string("EU"), Value::Int(1)].map(|region| (Vec::new(), vec![("region", region)])),
    );
    let text = r#"permit (principal, action, resource) unless { resource has region && resource.region == "US" };"#;
    let read = view(
        &graph,
        &policies(text).unwrap(),
        &Request {
            reading: Standing::ByPermit,
            ..ana()
        },
    );
    assert_eq!(
        Vec::from_iter(ids.iter().map(|id| read.node_exists(*id).unwrap())),
        [true, false]
    );
}

#[test]
fn a_user_whose_attribute_has_another_type_is_refused() {
    let mut request = ana();
    request
        .attributes
        .insert("clearance".to_owned(), Value::string("9"));
    let refused = Decision::new(&request, [&policies(ABOVE_CLEARANCE).unwrap()]);
    assert!(
        matches!(refused, Err(PolicyError::MistypedAttribute { name, .. }) if name == "clearance")
    );
}

#[test]
fn the_right_to_write_does_not_include_changing_what_policies_read() {
    let reclassify = |text: &str| {
        Decision::new(&ana(), [&policies(text).unwrap()])
            .unwrap()
            .visibility()
            .reclassify
    };
    let hidden = r#"forbid (principal, action == Action::"traverse", resource) when { resource.labels.contains("Informant") };"#;
    assert_eq!(reclassify(hidden), Predicate::FALSE);
    let permitted =
        format!(r#"{hidden} permit (principal, action == Action::"reclassify", resource);"#);
    assert_eq!(reclassify(&permitted), Predicate::TRUE);
}
